//! The unaggregated documents: versions, groups, and the resources of each group and version.

use serde::Serialize;
use serde_json::{Value, json};
use wheelhouse_kinds::Subresource;
use wheelhouse_kinds::registry::Entry;
use wheelhouse_objects::resource::Catalogue;

use super::order::Listed;
use super::storage_version_hash;
use crate::config::{API_ADDRESS, API_PORT};

/// The documents that are the same in every cluster, with their paths.
pub fn documents(catalogue: &Catalogue) -> Vec<(String, Value)> {
    // The one address that clients inside any cluster reach it by.
    let address = json!({"clientCIDR": "0.0.0.0/0", "serverAddress": format!("{API_ADDRESS}:{API_PORT}")});
    let mut documents = vec![("/api".to_owned(), json!({"kind": "APIVersions", "versions": ["v1"], "serverAddressByClientCIDRs": [address]}))];
    for group in catalogue.registry.groups() {
        for (version, _) in &group.versions {
            let path = if group.name.is_empty() { format!("/api/{version}") } else { format!("/apis/{}/{version}", group.name) };
            documents.push((path, resources(catalogue, group.name, version)));
        }
    }
    documents
}

/// The JSON of `/apis`.
pub fn group_list(groups: &[Listed<'_>]) -> Vec<u8> {
    let mut out = br#"{"apiVersion":"v1","groups":"#.to_vec();
    serde_json::to_writer(&mut out, &groups.iter().map(describe).collect::<Vec<_>>()).expect("a Vec takes every byte");
    out.extend_from_slice(br#","kind":"APIGroupList"}"#);
    out
}

/// `/apis/<g>`.
pub fn group(group: &Listed<'_>) -> Value {
    let mut own = json!(describe(group));
    (own["kind"], own["apiVersion"]) = ("APIGroup".into(), "v1".into());
    own
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ApiGroup<'a> {
    name: &'a str,
    preferred_version: Option<GroupVersion<'a>>,
    versions: Vec<GroupVersion<'a>>,
}

#[derive(Clone, Serialize)]
#[serde(rename_all = "camelCase")]
struct GroupVersion<'a> {
    group_version: String,
    version: &'a str,
}

fn describe<'a>(group: &Listed<'a>) -> ApiGroup<'a> {
    let versions: Vec<_> =
        group.versions.iter().map(|&(version, _)| GroupVersion { group_version: [group.name, version].join("/"), version }).collect();
    ApiGroup { name: group.name, preferred_version: versions.first().cloned(), versions }
}

fn resources(catalogue: &Catalogue, group: &str, version: &str) -> Value {
    let here = catalogue.resources().iter().filter(|r| r.entry.group == group && r.entry.version == version);
    resource_list(here.map(|r| &r.entry), group, version)
}

/// The list of one group and version's resources.
pub fn resource_list<'a>(here: impl Iterator<Item = &'a Entry>, group: &str, version: &str) -> Value {
    let mut list = Vec::new();
    let mut custom = false;
    for resource in here {
        custom |= super::is_custom(resource);
        list.push((resource.info().plural.to_owned(), describe_resource(resource)));
        for sub in resource.info().subresources {
            list.push((format!("{}/{}", resource.info().plural, sub.name), describe_subresource(resource, sub)));
        }
    }
    // Subresources of custom resources come as the server knows them.
    if !custom {
        list.sort_by(|a, b| a.0.cmp(&b.0));
    }
    let group_version = if group.is_empty() { version.to_owned() } else { format!("{group}/{version}") };
    // The core group's list has no apiVersion, for clients older than groups.
    let resources: Vec<Value> = list.into_iter().map(|(_, value)| value).collect();
    if group.is_empty() {
        json!({"kind": "APIResourceList", "groupVersion": group_version, "resources": resources})
    } else {
        json!({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": group_version, "resources": resources})
    }
}

fn describe_resource(resource: &Entry) -> Value {
    let info = resource.info();
    let verbs: Vec<&str> = info.verbs.iter().map(|verb| verb.as_str()).collect();
    let mut value = json!({
        "name": info.plural, "singularName": info.singular, "namespaced": super::is_namespaced(resource), "kind": info.kind, "verbs": verbs,
    });
    if !info.short_names.is_empty() {
        value["shortNames"] = json!(info.short_names);
    }
    if !info.categories.is_empty() {
        value["categories"] = json!(info.categories);
    }
    if resource.kind().is_some() {
        value["storageVersionHash"] = storage_version_hash(resource).into();
    }
    value
}

fn describe_subresource(resource: &Entry, sub: &Subresource) -> Value {
    let info = resource.info();
    let verbs: Vec<&str> = sub.verbs.iter().map(|verb| verb.as_str()).collect();
    let kind = sub.body.map_or(info.kind, |(_, _, kind)| kind);
    let mut value = json!({
        "name": format!("{}/{}", info.plural, sub.name), "singularName": "", "namespaced": super::is_namespaced(resource),
        "kind": kind, "verbs": verbs,
    });
    if let Some((group, version, _)) = sub.body.filter(|(group, version, _)| (*group, *version) != (resource.group, resource.version)) {
        value["group"] = group.into();
        value["version"] = version.into();
    }
    value
}
