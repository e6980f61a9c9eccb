//! The names that expressions may use, but for parameters and variables.

use serde_json::{Map, Value, json};
use wheelhouse_cel::authorization::{Authorizer, Question, Resource, Ruling, Target as Asked};
use wheelhouse_cel::{Bindings, Value as Cel};

use super::matching::requested;
use crate::admission::Request;
use crate::admission::pod::text;
use crate::admission::server::{Matched, Place};
use crate::attributes::{Attributes, Target};
use crate::field_selector;
use crate::lookups::Lookups;
use crate::user::User;

/// A request as it is seen at the place where a policy or a webhook matched it.
pub(in crate::admission) struct Environment<'r> {
    request: Request<'r>,
    described: Value,
    old: Value,
    namespace: Value,
}

impl<'r> Environment<'r> {
    /// `object` and `old` are as they are at the matched place.
    pub fn new(request: &Request<'r>, matched: Matched, object: Option<&Value>, old: Option<&Value>, lookups: &dyn Lookups) -> Self {
        let namespace = match request.attributes.namespace() {
            _ if request.is("", "namespaces") => None,
            "" => None,
            namespace => lookups.get("", "namespaces", "", namespace),
        };
        let described = describe(request, matched, object.or(old));
        Self { request: request.clone(), described, old: old.cloned().unwrap_or_default(), namespace: namespace.unwrap_or_default() }
    }

    pub fn bindings<'a>(&'a self, object: &'a Value) -> Bindings<'a> {
        Bindings::default()
            .with("object", Cel::json(object))
            .with("oldObject", Cel::json(&self.old))
            .with("request", Cel::json(&self.described))
            .with("namespaceObject", Cel::json(&self.namespace))
            .with("authorizer", Cel::authorizer(self, self.request_resource()))
    }

    /// What `authorizer.requestResource` asks about.
    fn request_resource(&self) -> Resource {
        let Target::Resource { group, resource, subresource, namespace, name, .. } = self.request.attributes.target else {
            return Resource::default();
        };
        let [group, resource, subresource, namespace, name] = [group, resource, subresource, namespace, name].map(str::to_owned);
        Resource { group, resource, subresource, namespace, name, ..Resource::default() }
    }
}

/// The fields of an `AdmissionRequest` that say what is asked for and by whom.
pub(in crate::admission) fn describe(request: &Request<'_>, matched: Matched, object: Option<&Value>) -> Value {
    let Some(own) = requested(request) else { return Value::Null };
    let there = match matched {
        Matched::Requested => own.clone(),
        Matched::Other(at) => request.server.others().get(at).cloned().unwrap_or_else(|| own.clone()),
    };
    let whole = object.unwrap_or(&Value::Null);
    let name = request.name_of(object);
    let kind = kind_of(whole, &there);
    let request_kind = match matched {
        Matched::Requested => kind.clone(),
        // A Scale is the same at every version of its parent.
        Matched::Other(_) if kind["group"] != there.group => kind.clone(),
        Matched::Other(_) => json!({"group": own.group, "version": own.version, "kind": kind["kind"]}),
    };
    let mut described = json!({
        "kind": kind, "resource": place(&there), "requestKind": request_kind, "requestResource": place(&own),
        "operation": request.operation.name(), "userInfo": user_info(request.attributes.user), "dryRun": request.dry_run,
        "options": request.server.options(),
    });
    let (subresource, namespace) = (request.subresource(), if request.is("", "namespaces") { name } else { request.attributes.namespace() });
    for (field, value) in [("name", name), ("namespace", namespace), ("subResource", subresource), ("requestSubResource", subresource)] {
        if !value.is_empty() {
            described[field] = value.into();
        }
    }
    described
}

fn place(Place { group, version, resource }: &Place) -> Value {
    json!({"group": group, "version": version, "resource": resource})
}

/// Subresources can have bodies of another group than their parent, as an Eviction has.
fn kind_of(object: &Value, place: &Place) -> Value {
    let api_version = text(object, "apiVersion");
    let (group, version) = match api_version.split_once('/') {
        Some((group, version)) => (group, version),
        None if api_version.is_empty() => (place.group.as_str(), place.version.as_str()),
        None => ("", api_version),
    };
    json!({"group": group, "version": version, "kind": text(object, "kind")})
}

fn user_info(user: &User) -> Value {
    let mut info = Map::new();
    info.insert("username".into(), user.name.as_str().into());
    for (field, value) in [("uid", json!(user.uid)), ("groups", json!(user.groups)), ("extra", json!(user.extra))] {
        if value.as_str() != Some("") && value.as_object().is_none_or(|map| !map.is_empty()) {
            info.insert(field.into(), value);
        }
    }
    info.into()
}

impl Authorizer for Environment<'_> {
    fn decide(&self, question: &Question) -> Ruling {
        let service_account = question.service_account.as_ref().map(|(namespace, name)| User {
            name: format!("system:serviceaccount:{namespace}:{name}"),
            groups: vec!["system:serviceaccounts".to_owned(), format!("system:serviceaccounts:{namespace}")],
            ..User::default()
        });
        let user = service_account.as_ref().unwrap_or(self.request.attributes.user);
        let (target, selector) = match &question.target {
            Asked::Path(path) => (Target::Path(path), ""),
            Asked::Resource(Resource { group, resource, subresource, namespace, name, field_selector, .. }) => {
                (Target::Resource { group, version: "*", resource, subresource, namespace, name }, field_selector.as_str())
            }
        };
        let field_selector = field_selector::parse(selector);
        let decision = self.request.server.authorize(&Attributes { user, verb: &question.verb, target, field_selector: &field_selector });
        Ruling { allowed: decision.allowed(), reason: decision.reason().to_owned() }
    }
}
