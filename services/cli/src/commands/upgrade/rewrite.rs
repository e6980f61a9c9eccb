//! Rewrites every object of a cluster as a dry run, and compares two such passes.
//!
//! What a cluster refuses under both versions, for example by a policy, is not an effect of the upgrade. A pass keeps no object, only its outcome.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use futures::{StreamExt, TryStreamExt, stream};
use http::Method;
use serde::Serialize;
use serde_json::Value;
use wheelhouse_client::{Client, ClientError};
use wheelhouse_meta::uri::escape;

use crate::json::{elements, text};

/// Objects per request, as in kubectl.
const PAGE_SIZE: u32 = 500;
/// Dry runs in flight. More would only queue for the cluster's seats.
const CONCURRENCY: usize = 4;
/// Controllers count as finished once nothing was written for this long.
const QUIET: Duration = Duration::from_secs(1);
/// A cluster that keeps writing is read anyway.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(15);
/// They change all the time, whatever the version.
const SKIPPED: [&str; 3] = ["events", "events.events.k8s.io", "leases.coordination.k8s.io"];

/// The outcome of one pass.
#[derive(Default)]
pub struct Pass {
    /// By `resource.group/namespace/name`.
    objects: BTreeMap<String, Outcome>,
    /// Why a resource or a group version could not be listed.
    unread: BTreeMap<String, String>,
}

#[derive(Default)]
struct Outcome {
    resource_version: String,
    refusal: Option<String>,
    /// The fields that the write would change.
    altered: Vec<String>,
}

/// What differs between two passes: a note for each object.
#[derive(Debug, Default, PartialEq, Serialize)]
pub struct Effects {
    pub rewritten: usize,
    pub refused: BTreeMap<String, String>,
    pub altered: BTreeMap<String, String>,
    pub changed: BTreeMap<String, String>,
    pub unread: BTreeMap<String, String>,
}

/// A resource that can be listed and updated.
struct Resource {
    /// `/api/v1` or `/apis/apps/v1`
    base: String,
    plural: String,
    /// `deployments.apps`
    name: String,
}

/// Waits for the cluster's controllers, and then rewrites everything.
pub async fn all(client: &Client) -> Result<Pass, ClientError> {
    settle(client).await?;
    let mut pass = Pass::default();
    for resource in discover(client, &mut pass.unread).await? {
        match rewrite_resource(client, &resource, &mut pass.objects).await {
            // A conversion webhook or an aggregated API has no pods here.
            Err(error) if error.code() != 0 => drop(pass.unread.insert(resource.name, error.to_string())),
            rewritten => rewritten?,
        }
    }
    Ok(pass)
}

/// Also outlasts the moment in which a follower does not know a new kubeconfig.
async fn settle(client: &Client) -> Result<(), ClientError> {
    let (started, mut last) = (Instant::now(), None);
    loop {
        let revision = client.read::<Value>("/api/v1/namespaces?limit=1").await.map(|list| list["metadata"]["resourceVersion"].clone());
        if started.elapsed() > SETTLE_TIMEOUT || revision.as_ref().is_ok_and(|revision| Some(revision) == last.as_ref()) {
            return revision.map(drop);
        }
        last = revision.ok();
        tokio::time::sleep(QUIET).await;
    }
}

/// Each resource once, in the first version that has it. A group lists its preferred version first.
async fn discover(client: &Client, unread: &mut BTreeMap<String, String>) -> Result<Vec<Resource>, ClientError> {
    let groups: Value = client.read("/apis").await?;
    let mut versions = vec![("/api/v1".to_owned(), String::new())];
    for group in elements(&groups["groups"]) {
        let name = text(&group["name"]);
        let base = |version: &Value| format!("/apis/{}/{}", escape(name), escape(text(&version["version"])));
        versions.extend(elements(&group["versions"]).map(|version| (base(version), format!(".{name}"))));
    }
    let mut seen: BTreeSet<String> = SKIPPED.map(str::to_owned).into();
    let mut resources = Vec::new();
    for (base, suffix) in versions {
        let listed: Value = match client.read(&base).await {
            Err(error) if error.code() != 0 => {
                unread.insert(base, error.to_string());
                continue;
            }
            listed => listed?,
        };
        for resource in elements(&listed["resources"]) {
            let plural = text(&resource["name"]);
            let name = format!("{plural}{suffix}");
            let can = |verb: &str| elements(&resource["verbs"]).any(|known| known == verb);
            if can("list") && can("update") && seen.insert(name.clone()) {
                resources.push(Resource { base: base.clone(), plural: escape(plural).to_string(), name });
            }
        }
    }
    Ok(resources)
}

async fn rewrite_resource(client: &Client, resource: &Resource, outcomes: &mut BTreeMap<String, Outcome>) -> Result<(), ClientError> {
    let mut token = String::new();
    loop {
        let page: Value = client.read(&format!("{}/{}?limit={PAGE_SIZE}&continue={}", resource.base, resource.plural, escape(&token))).await?;
        let rewrites = stream::iter(elements(&page["items"])).map(|object| rewrite(client, resource, object));
        outcomes.extend(rewrites.buffer_unordered(CONCURRENCY).try_collect::<Vec<_>>().await?);
        text(&page["metadata"]["continue"]).clone_into(&mut token);
        if token.is_empty() {
            return Ok(());
        }
    }
}

async fn rewrite(client: &Client, resource: &Resource, object: &Value) -> Result<(String, Outcome), ClientError> {
    let [namespace, name, resource_version] = ["namespace", "name", "resourceVersion"].map(|field| text(&object["metadata"][field]));
    let scope = if namespace.is_empty() { String::new() } else { format!("/namespaces/{}", escape(namespace)) };
    let path = format!("{}{scope}/{}/{}?dryRun=All", resource.base, resource.plural, escape(name));
    let mut outcome = Outcome { resource_version: resource_version.to_owned(), ..Outcome::default() };
    match client.request::<Value>(Method::PUT, &path, Some("application/json"), object.to_string().into()).await {
        Ok(written) => differences("", object, &written, &mut outcome.altered),
        // A controller was faster.
        Err(error) if error.is_conflict() || error.is_not_found() => {}
        // An outage says nothing about the object.
        Err(error) if matches!(error.code(), 0 | 401 | 429 | 503 | 504) => return Err(error),
        Err(error) => outcome.refusal = Some(error.to_string()),
    }
    let parts: Vec<&str> = [resource.name.as_str(), namespace, name].into_iter().filter(|part| !part.is_empty()).collect();
    Ok((parts.join("/"), outcome))
}

/// Collects the paths at which two objects differ. A list's items have no type, and every write touches the metadata.
fn differences(path: &str, before: &Value, after: &Value, found: &mut Vec<String>) {
    match (before, after) {
        _ if before == after || matches!(path, ".apiVersion" | ".kind" | ".metadata") => {}
        (Value::Object(old), Value::Object(new)) => {
            let keys: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
            keys.into_iter().for_each(|key| differences(&format!("{path}.{key}"), &before[key], &after[key], found));
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            old.iter().zip(new).enumerate().for_each(|(index, (old, new))| differences(&format!("{path}[{index}]"), old, new, found));
        }
        _ => found.push(path.trim_start_matches('.').to_owned()),
    }
}

impl Pass {
    /// What is new in this pass.
    pub fn since(self, before: &Self) -> Effects {
        let mut effects = Effects { rewritten: self.objects.len(), ..Effects::default() };
        for (key, outcome) in &self.objects {
            let earlier = before.objects.get(key);
            if let Some(refusal) = outcome.refusal.as_ref().filter(|_| earlier.is_none_or(|earlier| earlier.refusal.is_none())) {
                effects.refused.insert(key.clone(), refusal.clone());
            }
            let is_new = |field: &&String| earlier.is_none_or(|earlier| !earlier.altered.contains(field));
            let fields: Vec<&str> = outcome.altered.iter().filter(is_new).map(String::as_str).collect();
            if !fields.is_empty() {
                effects.altered.insert(key.clone(), fields.join(", "));
            }
            if earlier.map_or(before.has_read(key), |earlier| earlier.resource_version != outcome.resource_version) {
                effects.changed.insert(key.clone(), if earlier.is_some() { "updated" } else { "created" }.to_owned());
            }
        }
        let gone = before.objects.keys().filter(|key| !self.objects.contains_key(*key) && self.has_read(key));
        effects.changed.extend(gone.map(|key| (key.clone(), "deleted".to_owned())));
        Effects { unread: self.unread, ..effects }
    }

    /// Whether this pass would have seen the object.
    fn has_read(&self, key: &str) -> bool {
        key.split('/').next().is_some_and(|resource| !self.unread.contains_key(resource))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn pass(objects: &[(&str, &str, Option<&str>)]) -> Pass {
        let outcome =
            |version: &str, refusal: Option<&str>| Outcome { resource_version: version.into(), refusal: refusal.map(Into::into), altered: vec![] };
        Pass { objects: objects.iter().map(|(key, version, refusal)| ((*key).to_owned(), outcome(version, *refusal))).collect(), ..Pass::default() }
    }

    #[test]
    fn only_what_the_upgrade_caused_is_reported() {
        let before =
            pass(&[("a/same", "1", Some("policy")), ("a/strict", "2", None), ("a/role", "3", None), ("a/gone", "4", None), ("b/x", "5", None)]);
        let mut after = pass(&[("a/same", "1", Some("policy")), ("a/strict", "2", Some("invalid")), ("a/role", "7", None), ("a/new", "8", None)]);
        after.unread.insert("b".into(), "no webhook".into());
        let expected = json!({
            "rewritten": 4, "refused": {"a/strict": "invalid"}, "altered": {}, "unread": {"b": "no webhook"},
            "changed": {"a/gone": "deleted", "a/new": "created", "a/role": "updated"},
        });
        assert_eq!(json!(after.since(&before)), expected);
    }

    #[test]
    fn new_defaults_and_dropped_fields_are_named_without_their_values() {
        let before = json!({"metadata": {"generation": 1}, "spec": {"old": 1, "list": [{"a": 1}]}});
        let after = json!({"kind": "Pod", "metadata": {"generation": 2}, "spec": {"list": [{"a": 1, "b": 2}]}});
        let mut found = Vec::new();
        differences("", &before, &after, &mut found);
        assert_eq!(found, ["spec.list[0].b", "spec.old"]);
    }
}
