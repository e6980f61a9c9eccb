//! Aggregated discovery (`apidiscovery.k8s.io`, KEP-3352): every group in one document.
//!
//! A cluster's document is written for each request, without a tree. The structs below have the
//! names of Kubernetes' types.

use serde::{Serialize, Serializer};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};
use wheelhouse_kinds::Verb;
use wheelhouse_kinds::registry::Entry;
use wheelhouse_objects::resource::Catalogue;

use super::extra::aggregate;
use super::order::Listed;

/// The resources of one group and version.
pub enum Resources<'a> {
    Rendered(&'a RawValue),
    Entries(Vec<&'a Entry>),
    /// The `APIResource`s of another server; `None` if it does not answer.
    Extra(Option<&'a [Value]>),
}

/// A built-in group, whose resources are rendered once.
pub struct Builtin {
    name: &'static str,
    versions: Vec<(&'static str, Box<RawValue>)>,
}

impl Builtin {
    /// The core group, and the others.
    pub fn all(catalogue: &Catalogue) -> (Vec<Self>, Vec<Self>) {
        let render = |group: &str, version: &str| {
            let mut entries: Vec<&Entry> =
                catalogue.registry.entries().iter().filter(|entry| entry.group == group && entry.version == version).collect();
            entries.sort_by_key(|entry| entry.info().plural);
            to_raw_value(&Resources::Entries(entries)).expect("all keys are strings")
        };
        let groups = catalogue.registry.groups().into_iter().map(|group| {
            let versions = group.versions.iter().map(|&(version, _)| (version, render(group.name, version)));
            Self { name: group.name, versions: versions.collect() }
        });
        groups.partition(|group| group.name.is_empty())
    }

    pub fn listed(&self) -> Listed<'_> {
        Listed { name: self.name, versions: self.versions.iter().map(|(version, json)| (*version, Resources::Rendered(json))).collect() }
    }
}

/// The JSON of an APIGroupDiscoveryList.
pub fn document(groups: &[Listed<'_>]) -> Vec<u8> {
    let items = groups.iter().map(|group| {
        let versions = group.versions.iter().map(|(version, resources)| {
            let freshness = if matches!(resources, Resources::Extra(None)) { "Stale" } else { "Current" };
            VersionDiscovery { freshness, resources, version }
        });
        GroupDiscovery { metadata: Metadata { name: group.name }, versions: versions.collect() }
    });
    let mut out = br#"{"apiVersion":"apidiscovery.k8s.io/v2","items":"#.to_vec();
    serde_json::to_writer(&mut out, &items.collect::<Vec<_>>()).expect("a Vec takes every byte");
    out.extend_from_slice(br#","kind":"APIGroupDiscoveryList","metadata":{}}"#);
    out
}

impl Serialize for Resources<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Rendered(json) => json.serialize(serializer),
            Self::Entries(entries) => serializer.collect_seq(entries.iter().copied().map(resource_of)),
            Self::Extra(resources) => aggregate(resources.unwrap_or_default()).serialize(serializer),
        }
    }
}

/// One resource with its subresources.
fn resource_of(resource: &Entry) -> ResourceDiscovery {
    let info = resource.info();
    let texts = |verbs: &[Verb]| -> Vec<&'static str> { verbs.iter().map(|verb| verb.as_str()).collect() };
    let subresources = info.subresources.iter().map(|sub| {
        // A kind of the same group and version is named without them.
        let own = (resource.group, resource.version);
        let (group, version, kind) = sub.body.unwrap_or((own.0, own.1, info.kind));
        let (group, version) = if (group, version) == own { ("", "") } else { (group, version) };
        SubresourceDiscovery { response_kind: GroupVersionKind { group, kind, version }, subresource: sub.name, verbs: texts(sub.verbs) }
    });
    let mut subresources: Vec<_> = subresources.collect();
    subresources.sort_by_key(|sub| sub.subresource);
    ResourceDiscovery {
        categories: info.categories,
        resource: info.plural,
        response_kind: GroupVersionKind { group: "", kind: info.kind, version: "" },
        scope: if super::is_namespaced(resource) { "Namespaced" } else { "Cluster" },
        short_names: info.short_names,
        singular_resource: info.singular,
        subresources,
        verbs: texts(info.verbs),
    }
}

#[derive(Serialize)]
struct GroupDiscovery<'a> {
    metadata: Metadata<'a>,
    versions: Vec<VersionDiscovery<'a>>,
}

#[derive(Serialize)]
struct Metadata<'a> {
    #[serde(skip_serializing_if = "str::is_empty")]
    name: &'a str,
}

#[derive(Serialize)]
struct VersionDiscovery<'a> {
    freshness: &'static str,
    resources: &'a Resources<'a>,
    version: &'a str,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ResourceDiscovery {
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    categories: &'static [&'static str],
    resource: &'static str,
    response_kind: GroupVersionKind,
    scope: &'static str,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    short_names: &'static [&'static str],
    singular_resource: &'static str,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    subresources: Vec<SubresourceDiscovery>,
    verbs: Vec<&'static str>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct SubresourceDiscovery {
    response_kind: GroupVersionKind,
    subresource: &'static str,
    verbs: Vec<&'static str>,
}

#[derive(Serialize)]
struct GroupVersionKind {
    group: &'static str,
    kind: &'static str,
    version: &'static str,
}
