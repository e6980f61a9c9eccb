//! The kinds that a cluster defines for itself.
//!
//! ```text
//! stored CustomResourceDefinitions --Derived--> one Resource for each served version --> routing, discovery, OpenAPI
//! ```
//!
//! The built-in catalogue is shared by all clusters of a process; this one belongs to one cluster's replica and follows the store, so a
//! definition is served on every replica as soon as that replica has applied it. A built-in group and version hides a custom one.
//!
//! Following the store only records bytes. A request takes a snapshot, and parses or compiles what it needs outside the view's lock.

mod cache;
mod definition;
mod openapi;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;
use wheelhouse_kinds::apiextensions::customresource::version_order;
use wheelhouse_kinds::apiextensions::names::Allowance;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::{HeldValue, KeyValue};
use wheelhouse_objects::resource::{Resource, Route};
use wheelhouse_objects::stored;
use wheelhouse_schema::Minor;
use wheelhouse_store::Store;

use crate::discovery;
use crate::discovery::Listed;
use crate::discovery::aggregated::Resources;
use crate::request::Answer;
use crate::request::path::RequestInfo;
use crate::security::derived::Derived;
pub use cache::Cache;
use definition::{Definition, ServedVersion, Stored};

/// Every stored definition, by name. A clone is a cheap snapshot.
#[derive(Clone, Default)]
pub struct CustomResources {
    definitions: Arc<BTreeMap<Arc<str>, Arc<Stored>>>,
    cache: Arc<Cache>,
    names: Arc<Allowance>,
    /// Whose built-in kinds hide custom ones.
    minor: Minor,
}

impl Derived for CustomResources {
    const PREFIX: &'static str = wheelhouse_objects::definition::PREFIX;

    fn put(&mut self, key: &str, object: Option<Value>) {
        match object {
            Some(object) => self.insert(key, stored::encode(&object).into()),
            None => self.delete(key),
        }
    }

    fn put_record(&mut self, key: &str, record: &KeyValue, store: &dyn Store) {
        self.insert(key, store.snapshot().hold(record));
    }

    fn delete(&mut self, key: &str) {
        Arc::make_mut(&mut self.definitions).remove(key);
    }

    fn clear(&mut self) {
        self.definitions = Arc::default();
    }
}

impl CustomResources {
    pub fn new(cache: Arc<Cache>) -> Self {
        Self { cache, ..Self::default() }
    }

    /// The same definitions as a minor serves them.
    pub fn in_minor(&self, minor: Minor) -> Self {
        Self { minor, ..self.clone() }
    }

    fn insert(&mut self, name: &str, value: HeldValue) {
        let stored = Stored::new(value, self.definitions.get(name).map(Arc::as_ref));
        Arc::make_mut(&mut self.definitions).insert(name.into(), Arc::new(stored));
    }

    fn definition(&self, group: &str, plural: &str) -> Option<&Definition> {
        self.definitions.get(format!("{plural}.{group}").as_str())?.definition(self.minor, &self.cache, &self.names)
    }

    /// False once the definition is being deleted.
    pub fn takes_objects(&self, group: &str, plural: &str) -> bool {
        self.definition(group, plural).is_some_and(|definition| !definition.terminating)
    }

    pub fn find(&self, group: &str, version: &str, plural: &str) -> Option<&Arc<Resource>> {
        let mut versions = self.definition(group, plural)?.versions.iter();
        versions.find(|served| (served.entry.group, served.entry.version) == (group, version)).map(ServedVersion::resource)
    }

    /// Like [`Self::find`], but neither compiles nor waits for a request that does.
    pub fn find_compiled(&self, group: &str, version: &str, plural: &str) -> Option<&Arc<Resource>> {
        let stored = self.definitions.get(format!("{plural}.{group}").as_str())?;
        stored.compiled(self.minor, version).filter(|resource| resource.entry.group == group)
    }

    /// Every served version of a resource.
    pub fn versions(&self, group: &str, plural: &str) -> Vec<Arc<Resource>> {
        let versions = self.definition(group, plural).into_iter().flat_map(|definition| &definition.versions);
        versions.map(|served| Arc::clone(served.resource())).collect()
    }

    /// `None` for a path that names no custom resource: upstream's mux answers those.
    pub fn route(&self, info: &RequestInfo, method: &http::Method) -> Option<Answer<Route>> {
        let resource = self.find(&info.group, &info.version, &info.resource)?;
        // Namespaced objects have namespaced paths, but for lists of all of them.
        let across = resource.namespaced() && !info.namespaced_path && info.parts.len() == 1 && matches!(info.verb.as_str(), "list" | "watch");
        if info.namespaced_path != resource.namespaced() && !across {
            return None;
        }
        if info.parts.len() == 3 && resource.subresource(&info.subresource).is_none() {
            return Some(Err(Status::not_found(&resource.group_resource, info.path_name()).into()));
        }
        Some(Route::to(resource, info, method))
    }

    /// The route of a deletion in a terminating definition that serves no version.
    pub(crate) fn route_for_finalizer(&self, info: &RequestInfo, method: &http::Method) -> Option<Answer<Route>> {
        let version = self.definition(&info.group, &info.resource)?.for_finalizer.as_ref()?;
        (*method == http::Method::DELETE).then(|| Route::to(version.resource(), info, method))
    }

    fn served(&self) -> impl Iterator<Item = &ServedVersion> {
        self.definitions
            .values()
            .filter_map(|stored| stored.definition(self.minor, &self.cache, &self.names))
            .flat_map(|definition| &definition.versions)
    }

    /// The groups by name, each with its versions, the preferred first, and their resources by name.
    fn groups(&self) -> BTreeMap<&'static str, Vec<(&'static str, Vec<&ServedVersion>)>> {
        let mut groups: BTreeMap<&'static str, Vec<(&'static str, Vec<&ServedVersion>)>> = BTreeMap::new();
        for resource in self.served() {
            let versions = groups.entry(resource.entry.group).or_default();
            match versions.iter_mut().find(|(version, _)| *version == resource.entry.version) {
                Some((_, resources)) => resources.push(resource),
                None => versions.push((resource.entry.version, vec![resource])),
            }
        }
        for versions in groups.values_mut() {
            versions.sort_by_key(|(version, _)| std::cmp::Reverse(version_order(version)));
            versions.iter_mut().for_each(|(_, resources)| resources.sort_by_key(|resource| resource.entry.info().plural));
        }
        groups
    }

    /// The groups as `/apis` lists them.
    pub fn listed(&self) -> Vec<Listed<'_>> {
        let groups = self.groups().into_iter().map(|(name, versions)| {
            let versions =
                versions.into_iter().map(|(version, all)| (version, Resources::Entries(all.into_iter().map(|served| &served.entry).collect())));
            Listed { name, versions: versions.collect() }
        });
        groups.collect()
    }

    /// `/apis/<g>/<v>`.
    pub fn discovery(&self, path: &str) -> Option<Value> {
        let (group, version) = path.strip_prefix("/apis/")?.split_once('/')?;
        let mut entries: Vec<_> =
            self.served().map(|served| &served.entry).filter(|entry| entry.group == group && entry.version == version).collect();
        entries.sort_by_key(|entry| entry.info().plural);
        (!entries.is_empty()).then(|| discovery::legacy::resource_list(entries.into_iter(), group, version))
    }

    /// Paths of discovery, as `/` lists them.
    pub fn paths(&self) -> Vec<String> {
        let mut paths = Vec::new();
        for (group, versions) in self.groups() {
            paths.push(format!("/apis/{group}"));
            paths.extend(versions.iter().map(|(version, _)| format!("/apis/{group}/{version}")));
        }
        paths
    }

    pub fn is_empty(&self) -> bool {
        self.definitions.is_empty()
    }
}
