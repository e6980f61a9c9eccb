//! What admission asks of this server: who may do what, what the request's options are, and its objects in other versions.
//!
//! Plugins are pure functions and cannot wait for a conversion webhook. They get whatever is at hand, what is missing is asked for, and they run again
//! ([`Surroundings::learn`]); that happens for custom resources only, and only if a policy's rules name another version than the request.

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use serde_json::{Value, json};
use wheelhouse_access::admission::server::{Matched, Place, Server};
use wheelhouse_access::admission::{Operation, Plugin, Request};
use wheelhouse_access::{Attributes, Decision};
use wheelhouse_objects::resource::Resource;
use wheelhouse_schema::{Minor, Schema};

use super::own_body::BodyType;
use super::{Call, delete_options, incoming};
use crate::conversion;
use crate::metrics::PodVerdict;
use crate::request::Answer;

use std::sync::Arc;

pub struct Surroundings<'a> {
    call: &'a Call<'a>,
    operation: Operation,
    /// Other versions of the request's resource, looked up when first asked for: most requests meet no rule that needs them.
    others: OnceLock<(Vec<Arc<Resource>>, Vec<Place>)>,
    converted: conversion::Memo,
    again: AtomicBool,
    /// The policy bindings that have applied a mutation.
    mutated_by: Mutex<BTreeSet<String>>,
    /// The last one of each mode, because a refused request is judged twice.
    pod_verdicts: Mutex<Vec<PodVerdict>>,
}

impl<'a> Surroundings<'a> {
    pub fn of(call: &'a Call<'a>, operation: Operation) -> Self {
        let converted = conversion::Memo::default();
        Self {
            call,
            operation,
            others: OnceLock::new(),
            converted,
            again: AtomicBool::new(false),
            mutated_by: Mutex::default(),
            pod_verdicts: Mutex::default(),
        }
    }

    pub fn request<'r>(&'r self, attributes: &'r Attributes<'r>, old: Option<&'r Value>, dry_run: bool) -> Request<'r> {
        Request { attributes, operation: self.operation, old, dry_run, now: self.call.now, seed: self.call.seed, server: self }
    }

    fn served(&self) -> &(Vec<Arc<Resource>>, Vec<Place>) {
        self.others.get_or_init(|| {
            let (resource, server) = (self.call.resource(), self.call.server);
            let all = if resource.is_custom() {
                server.custom(resource.minor).versions(resource.info().group, resource.info().plural)
            } else {
                self.call.catalogue().resources().iter().filter(|other| other.storage_index == resource.storage_index).cloned().collect()
            };
            let others: Vec<Arc<Resource>> = all.into_iter().filter(|other| other.index != resource.index).collect();
            let place = |other: &Arc<Resource>| {
                let [group, version, resource] = [other.entry.group, other.entry.version, other.info().plural].map(str::to_owned);
                Place { group, version, resource }
            };
            let places = others.iter().map(place).collect();
            (others, places)
        })
    }

    pub fn resource_at(&self, place: Matched) -> &Resource {
        match place {
            Matched::Other(at) => self.served().0.get(at).unwrap_or(self.call.resource()),
            Matched::Requested => self.call.resource(),
        }
    }

    /// From the version that one resource works in to that of another, both custom.
    fn converted(&self, object: Value, from: &Resource, to: &Resource) -> Value {
        if from.index == to.index {
            return object;
        }
        if conversion::is_needed(to) {
            return self.converted.convert(object, &to.api_version);
        }
        let mut object = object;
        to.kind().to_served(&mut object);
        object
    }

    /// Whether plugins have to be run again, since they lacked an object in another version that is known now.
    pub async fn learn(&self) -> Answer<bool> {
        self.converted.learn(self.call.server, self.call.resource()).await
    }

    /// An object at a place, for whoever can wait.
    pub async fn object_there(&self, object: &Value, place: Matched) -> Answer<Value> {
        loop {
            let there = self.object_at(object, place);
            if !self.learn().await? {
                return Ok(there);
            }
        }
    }

    /// The way back.
    pub async fn object_here(&self, object: Value, place: Matched) -> Answer<Value> {
        if !conversion::is_needed(self.call.resource()) {
            return Ok(self.object_from(object, place));
        }
        loop {
            let here = self.object_from(object.clone(), place);
            if !self.learn().await? {
                return Ok(here);
            }
        }
    }

    pub fn count_pod_verdicts(&self) {
        for verdict in &*self.pod_verdicts.lock() {
            self.call.server.metrics.pod_security_evaluated(verdict, self.call.minor(), self.operation, self.call.info);
        }
    }

    pub fn is_mutated_by_policy(&self) -> bool {
        !self.mutated_by.lock().is_empty()
    }

    /// From now on plugins run for the second time.
    pub fn begin_again(&self) {
        self.again.store(true, Ordering::Relaxed);
    }
}

impl Server for Surroundings<'_> {
    fn authorize(&self, attributes: &Attributes<'_>) -> Decision {
        self.call.server.security.authorize(attributes)
    }

    fn runs(&self, plugin: Plugin) -> bool {
        self.call.server.security.runs(plugin)
    }

    fn minor(&self) -> Minor {
        self.call.minor()
    }

    fn others(&self) -> &[Place] {
        &self.served().1
    }

    fn object_at(&self, object: &Value, place: Matched) -> Value {
        let resource = self.resource_at(place);
        let mut object = object.clone();
        if !self.call.admits_stored_object() {
            return object;
        }
        if resource.is_custom() {
            return self.converted(object, self.call.resource(), resource);
        }
        resource.to_served(&mut object);
        object
    }

    fn object_from(&self, object: Value, place: Matched) -> Value {
        if !self.call.admits_stored_object() {
            return object;
        }
        let resource = self.resource_at(place);
        if resource.is_custom() {
            return self.converted(object, resource, self.call.resource());
        }
        let mut object = object;
        resource.to_stored(&mut object);
        object
    }

    fn decode_mutated(&self, object: Value, place: Matched) -> Result<Value, String> {
        match BodyType::of(self.call.route) {
            Some(body_type) => body_type.decode_mutated(object),
            None => incoming::decode_mutated(self.resource_at(place), object),
        }
    }

    fn schema(&self, place: Matched) -> Option<&Schema> {
        Some(BodyType::of(self.call.route).map_or(&self.resource_at(place).schema, |body_type| body_type.schema))
    }

    fn has_public_issuer(&self) -> bool {
        self.call.server.security.has_public_issuer()
    }

    fn default_audiences(&self) -> Vec<String> {
        self.call.server.security.audiences()
    }

    fn resource_of_kind(&self, group: &str, version: &str, kind: &str) -> Option<(String, bool)> {
        if let Some(resource) = self.call.catalogue().by_kind(group, version, kind) {
            return Some((resource.info().plural.to_owned(), resource.namespaced()));
        }
        let served = self.call.server.custom(self.call.minor()).discovery(&format!("/apis/{group}/{version}"))?;
        served["resources"].as_array()?.iter().filter(|resource| resource["kind"] == kind).find_map(|resource| {
            let plural = resource["name"].as_str().filter(|name| !name.contains('/'))?;
            Some((plural.to_owned(), resource["namespaced"] == true))
        })
    }

    fn options(&self) -> Value {
        let call = self.call;
        let kind = match self.operation {
            Operation::Create => "CreateOptions",
            Operation::Update => "UpdateOptions",
            Operation::Delete => "DeleteOptions",
            Operation::Connect => return Value::Null,
        };
        let mut options = if self.operation == Operation::Delete { delete_options::options_object(call).unwrap_or_default() } else { json!({}) };
        for text in ["fieldManager", "fieldValidation"].into_iter().filter(|_| self.operation != Operation::Delete) {
            let value = call.query.text(text);
            if !value.is_empty() {
                options[text] = value.into();
            }
        }
        let dry: Vec<&str> = call.query.all("dryRun").collect();
        if !dry.is_empty() {
            options["dryRun"] = dry.into();
        }
        (options["kind"], options["apiVersion"]) = (kind.into(), "meta.k8s.io/v1".into());
        options
    }

    fn is_again(&self) -> bool {
        self.again.load(Ordering::Relaxed)
    }

    fn note_pod_security(&self, mode: &'static str, level: &'static str, minor: Option<u32>, is_allowed: bool) {
        let mut verdicts = self.pod_verdicts.lock();
        verdicts.retain(|verdict| verdict.mode != mode);
        verdicts.push(PodVerdict { mode, level, minor, is_allowed });
    }

    fn note_mutation(&self, binding: &str) {
        self.mutated_by.lock().insert(binding.to_owned());
    }

    fn has_mutated(&self, binding: &str) -> bool {
        self.mutated_by.lock().contains(binding)
    }
}
