//! One served resource and the router over all of them.
//!
//! A [`Catalogue`] is built once per [`Registry`] and shared by every cluster of its minor: it holds no state of a cluster.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use http::Method;
use rustc_hash::FxHashMap;
use serde_json::Value;
use wheelhouse_access::Answer;
use wheelhouse_kinds::backup::{self, Backup};
use wheelhouse_kinds::framework::strategy::Strategy;
use wheelhouse_kinds::kind::OtherVersion;
use wheelhouse_kinds::registry::{Entry, Registry};
use wheelhouse_kinds::{Kind, KindInfo, Scope, Subresource, Verb};
use wheelhouse_meta::Status;
use wheelhouse_meta::gvk::{GroupKind, GroupResource};
use wheelhouse_schema::{Minor, Schema, Wording, catalog_of};

use crate::path::RequestInfo;
use crate::stored;

/// Where the store keeps objects and what belongs to them.
pub const ROOT: &str = "/registry/";

/// Every cluster has this key and cannot delete it.
pub const DEFAULT_NAMESPACE: &str = "/registry/core/namespaces/default";

/// Each minor's resources have indexes of their own, so nothing that was cached for one minor is found under another.
const INDEXES_PER_MINOR: usize = 1 << 16;

/// A resource under one group and version, with everything that is derived from it.
pub struct Resource {
    /// The minor that serves it.
    pub minor: Minor,
    /// Names it in caches. No other resource of any minor has the same.
    pub index: usize,
    /// Resources that are one object in several versions share it.
    pub storage_index: usize,
    pub entry: Entry,
    /// As served: `apps/v1`.
    pub api_version: String,
    /// As stored.
    pub stored_api_version: String,
    /// `deployments.apps`, as served.
    pub group_resource: GroupResource,
    /// As stored: what validation errors name.
    pub group_kind: GroupKind,
    /// Whether its objects have a protobuf form: those of the schema table do.
    pub protobuf: bool,
    /// Whether its objects hold embedded ones, which keep their own words.
    embeds: bool,
    /// Of the served version; `Any` for a kind that has no schema.
    pub schema: Schema,
    pub stored_schema: Schema,
    /// The object with nothing set, which a create is compared with. Built at first use.
    pub empty: OnceLock<Value>,
    /// `/registry/apps/deployments/`
    prefix: String,
    /// Set where a definition names it.
    list_kind: Option<String>,
    /// The fields that a custom resource's columns and selectors read, if they are known.
    pub inputs: Option<Vec<String>>,
}

impl Resource {
    /// A custom resource's version. `index` is one that no other resource of the cluster has had, `storage_index` the same for all versions.
    pub fn custom(minor: Minor, index: usize, storage_index: usize, entry: &Entry) -> Self {
        Self { storage_index, ..Self::new(minor, index, entry) }
    }

    pub fn with_list_kind(self, list_kind: Option<String>) -> Self {
        Self { list_kind, ..self }
    }

    fn new(minor: Minor, index: usize, entry: &Entry) -> Self {
        let info = entry.info();
        let schema = |group: &str, version: &str| {
            let found = catalog_of(minor).kind(group, version, info.kind);
            // A kind outside the table (the fleet's, later a custom resource) brings its own.
            let own = || entry.kind().and_then(|kind| kind.schema()).unwrap_or(Schema::Any);
            found.map_or_else(own, |kind| kind.schema.clone())
        };
        let protobuf = catalog_of(minor).kind(entry.group, entry.version, info.kind).is_some();
        let stored_schema = schema(info.group, info.version);
        Self {
            minor,
            index,
            storage_index: index,
            api_version: api_version(entry.group, entry.version),
            stored_api_version: api_version(info.group, info.version),
            group_resource: GroupResource::new(entry.group, info.plural),
            group_kind: GroupKind::new(info.group, info.kind),
            protobuf,
            embeds: protobuf && wheelhouse_schema::embeds(&stored_schema),
            schema: schema(entry.group, entry.version),
            stored_schema,
            empty: OnceLock::new(),
            prefix: prefix_of(info),
            list_kind: None,
            inputs: None,
            entry: entry.clone(),
        }
    }

    #[inline]
    pub fn info(&self) -> &KindInfo {
        self.entry.info()
    }

    /// The kind of a stored resource. Only virtual resources have none, and they never reach the registry.
    #[inline]
    pub fn kind(&self) -> &Arc<dyn Kind> {
        self.entry.kind().expect("the router hands only stored resources to the registry")
    }

    /// The kind's hooks; the defaults for a resource that stores nothing.
    #[inline]
    pub fn strategy(&self) -> &Strategy {
        self.entry.kind().map_or(&Strategy::DEFAULT, |kind| kind.strategy())
    }

    pub fn backup(&self) -> Backup {
        backup::of(self.info().group, self.info().plural)
    }

    pub fn is_stored(&self) -> bool {
        self.entry.kind().is_some()
    }

    #[inline]
    pub fn namespaced(&self) -> bool {
        self.info().scope == Scope::Namespaced
    }

    #[inline]
    pub fn other_version(&self) -> Option<&OtherVersion> {
        self.entry.other_version()
    }

    /// The words of what is embedded in a stored value; none for the kinds that embed nothing.
    pub fn wording(&self, value: &[u8]) -> Wording {
        if !self.embeds {
            return Wording::default();
        }
        let mut text = Vec::new();
        stored::push_item(&mut text, 0, value);
        Wording::of_json(&text, &self.stored_schema)
    }

    /// Whether there is anything that keeps its own words.
    pub fn embeds(&self) -> bool {
        self.embeds
    }

    /// Whether the cluster defined it.
    #[inline]
    pub fn is_custom(&self) -> bool {
        self.entry.kind().is_some_and(|kind| kind.is_custom())
    }

    /// Whether its versions differ by more than their names, so that a webhook converts them.
    pub fn has_conversion_webhook(&self) -> bool {
        self.entry.kind().is_some_and(|kind| kind.conversion().is_some())
    }

    /// Defaults of the served version.
    pub fn default(&self, object: &mut Value) {
        let Some(other) = self.other_version() else { return self.kind().default(object) };
        (other.default)(object);
        if self.is_custom() {
            self.kind().default(object);
        } else {
            // What this version cannot say otherwise is lost here already, as upstream's decoding goes through its internal form.
            self.to_stored(object);
            self.to_served(object);
        }
        // The stored version's typed struct leaves the canonical form behind; another version has none.
        wheelhouse_schema::normalise(object, &self.schema);
    }

    /// From the served version to the one that the registry works in, in place. That of custom resources is the served one.
    pub fn to_stored(&self, object: &mut Value) {
        if let Some(other) = self.other_version() {
            (other.to_stored)(object);
        }
    }

    /// The way back.
    pub fn to_served(&self, object: &mut Value) {
        if let Some(other) = self.other_version() {
            (other.from_stored)(object);
        }
    }

    /// `ConfigMapList`
    pub fn list_kind(&self) -> String {
        self.list_kind.clone().unwrap_or_else(|| format!("{}List", self.info().kind))
    }

    pub fn is(&self, group: &str, plural: &str) -> bool {
        let info = self.info();
        info.group == group && info.plural == plural
    }

    /// The prefix of all its keys, or of those in one namespace. An empty namespace means all.
    pub fn key_prefix(&self, namespace: &str) -> String {
        if self.namespaced() && !namespace.is_empty() { format!("{}{namespace}/", self.prefix) } else { self.prefix.clone() }
    }

    /// The prefix of its keys in Kubernetes' etcd, where only the kinds that Kubernetes does not define have a group.
    pub fn etcd_prefix(&self) -> String {
        match self.strategy().etcd_folder {
            Some(folder) => format!("{ROOT}{folder}/"),
            None if self.protobuf && !self.is_custom() => format!("{ROOT}{}/", self.info().plural),
            None => self.prefix.clone(),
        }
    }

    pub fn key(&self, namespace: &str, name: &str) -> Bytes {
        let (folder, separator) = if self.namespaced() && !namespace.is_empty() { (namespace, "/") } else { ("", "") };
        [self.prefix.as_str(), folder, separator, name].concat().into()
    }

    /// Namespace and name out of a key; `None` for a key of something else.
    pub fn names<'k>(&self, key: &'k [u8]) -> Option<(&'k str, &'k str)> {
        let rest = std::str::from_utf8(key).ok()?.strip_prefix(self.prefix.as_str())?;
        if self.namespaced() { rest.split_once('/') } else { Some(("", rest)) }
    }

    pub fn subresource(&self, name: &str) -> Option<&Subresource> {
        self.info().subresources.iter().find(|s| s.name == name)
    }

    /// The Go type that upstream's messages name: `*core.ConfigMap`.
    pub fn go_type(&self, list: bool) -> String {
        let package = go_package(self.info().group);
        format!("*{package}.{}{}", self.info().kind, if list { "List" } else { "" })
    }
}

/// The Go package of a group's internal types, which Kubernetes' errors name.
pub fn go_package(group: &str) -> &str {
    match group.split('.').next().unwrap_or("") {
        "" | "events" => "core",
        first => first,
    }
}

/// The prefix of a kind's keys: `/registry/apps/deployments/`.
pub fn prefix_of(info: &KindInfo) -> String {
    let folder = if info.group.is_empty() { "core" } else { info.group };
    format!("{ROOT}{folder}/{}/", info.plural)
}

pub fn api_version(group: &str, version: &str) -> String {
    if group.is_empty() { version.to_owned() } else { format!("{group}/{version}") }
}

/// Every resource of a registry, found by path.
pub struct Catalogue {
    pub registry: Registry,
    resources: Vec<Arc<Resource>>,
    /// Positions in `resources`, by plural.
    by_plural: FxHashMap<&'static str, Vec<usize>>,
}

/// What a resource request is about once its path is known to exist.
#[derive(Clone)]
pub struct Route {
    pub resource: Arc<Resource>,
    pub target: Target,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    Collection,
    Object,
    Subresource(Subresource),
}

impl Catalogue {
    pub fn new(registry: Registry) -> Self {
        let minor = registry.minor();
        let first = minor.index() * INDEXES_PER_MINOR;
        let mut resources: Vec<Resource> = (first..).zip(registry.entries()).map(|(index, entry)| Resource::new(minor, index, entry)).collect();
        let stored: HashMap<(&str, &str), usize> = registry
            .entries()
            .iter()
            .enumerate()
            .filter(|(_, e)| e.other_version().is_none())
            .map(|(index, e)| ((e.info().group, e.info().plural), index))
            .collect();
        for resource in &mut resources {
            let info = resource.entry.info();
            if let Some(index) = stored.get(&(info.group, info.plural)) {
                resource.storage_index = first + index;
            }
        }
        let resources: Vec<Arc<Resource>> = resources.into_iter().map(Arc::new).collect();
        let mut by_plural: FxHashMap<_, Vec<_>> = FxHashMap::default();
        resources.iter().for_each(|r| by_plural.entry(r.info().plural).or_default().push(r.index - first));
        Self { by_plural, resources, registry }
    }

    pub fn minor(&self) -> Minor {
        self.registry.minor()
    }

    pub fn resources(&self) -> &[Arc<Resource>] {
        &self.resources
    }

    /// Each stored kind once, in its stored version.
    pub fn stored_kinds(&self) -> impl Iterator<Item = &Arc<Resource>> {
        self.resources.iter().filter(|resource| resource.is_stored() && resource.other_version().is_none())
    }

    pub fn find(&self, group: &str, version: &str, plural: &str) -> Option<&Arc<Resource>> {
        self.by_plural.get(plural)?.iter().map(|index| &self.resources[*index]).find(|r| r.entry.group == group && r.entry.version == version)
    }

    /// The stored version of a resource.
    pub fn stored(&self, group: &str, plural: &str) -> Option<&Arc<Resource>> {
        self.stored_kinds().find(|r| r.is(group, plural))
    }

    pub fn by_kind(&self, group: &str, version: &str, kind: &str) -> Option<&Arc<Resource>> {
        self.resources.iter().find(|r| r.entry.group == group && r.entry.version == version && r.info().kind == kind)
    }

    /// Whether any version of a group is built in.
    pub fn knows(&self, group: &str) -> bool {
        self.resources.iter().any(|resource| resource.entry.group == group)
    }

    /// Whether a group and version has any resource.
    pub fn serves(&self, group: &str, version: &str) -> bool {
        self.resources.iter().any(|r| r.entry.group == group && r.entry.version == version)
    }

    /// Finds what a path names and checks the method: 404 for a path that is not there, 405 for a method that it does not take.
    pub fn route(&self, info: &RequestInfo, method: &Method) -> Answer<Route> {
        let resource = self.find(&info.group, &info.version, &info.resource).ok_or_else(|| Box::new(Status::path_not_found()))?;
        Route::to(resource, info, method)
    }
}

impl Route {
    /// What a path names below a resource. See [`Catalogue::route`].
    pub fn to(resource: &Arc<Resource>, info: &RequestInfo, method: &Method) -> Answer<Self> {
        let not_found = || Box::new(Status::path_not_found());
        let namespaced = resource.namespaced();
        if info.namespaced_path && !namespaced {
            return Err(not_found());
        }
        let depth = info.parts.len();
        let rest_is_free = depth > 3 && resource.subresource(&info.subresource).is_some_and(|s| s.name == "proxy");
        if (depth > 3 && !rest_is_free) || (info.watch_prefix && depth > 2) {
            return Err(not_found());
        }
        if namespaced && !info.namespaced_path && depth > 1 {
            return Err(not_found());
        }
        let target = match depth {
            1 => Target::Collection,
            // Bindings and reviews have no path with a name.
            2 if matches!(resource.info().verbs, [Verb::Create]) => return Err(not_found()),
            2 => Target::Object,
            _ => Target::Subresource(*resource.subresource(&info.subresource).ok_or_else(not_found)?),
        };
        let route = Self { resource: Arc::clone(resource), target };
        if !route.allows(info, method) {
            return Err(Status::method_not_allowed().into());
        }
        Ok(route)
    }

    fn allows(&self, info: &RequestInfo, method: &Method) -> bool {
        let has = |verb: Verb| self.resource.info().verbs.contains(&verb);
        if info.watch_prefix {
            return *method == Method::GET && has(Verb::Watch);
        }
        // Across all namespaces a namespaced resource can only be read.
        let writable = !self.resource.namespaced() || info.namespaced_path;
        match self.target {
            Target::Collection => match *method {
                Method::GET => has(Verb::List),
                Method::POST => writable && has(Verb::Create),
                Method::DELETE => writable && has(Verb::DeleteCollection),
                _ => false,
            },
            Target::Object => match *method {
                Method::GET => has(Verb::Get),
                Method::PUT => has(Verb::Update),
                Method::PATCH => has(Verb::Patch),
                Method::DELETE => has(Verb::Delete),
                _ => false,
            },
            Target::Subresource(sub) => match *method {
                // What is behind a proxy may know them.
                Method::HEAD | Method::OPTIONS => sub.name == "proxy",
                Method::GET => sub.verbs.contains(&Verb::Get),
                Method::PUT => sub.verbs.contains(&Verb::Update),
                Method::PATCH => sub.verbs.contains(&Verb::Patch),
                Method::POST => sub.verbs.contains(&Verb::Create),
                Method::DELETE => sub.verbs.contains(&Verb::Delete),
                _ => false,
            },
        }
    }

    pub fn subresource_name(&self) -> &'static str {
        match self.target {
            Target::Subresource(sub) => sub.name,
            _ => "",
        }
    }
}
