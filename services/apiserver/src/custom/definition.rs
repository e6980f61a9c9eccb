//! One stored definition, read as late and as little as possible.
//!
//! ```text
//! stored bytes --discovery--> names, and schemas as shared, compressed text --first request to a version--> Resource with a compiled schema
//! ```

use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use wheelhouse_kinds::apiextensions::customresource::entries_with_schemas;
use wheelhouse_kinds::apiextensions::names::Allowance;
use wheelhouse_kinds::registry::Entry;
use wheelhouse_mvcc::HeldValue;
use wheelhouse_objects::resource::Resource;
use wheelhouse_objects::stored;
use wheelhouse_schema::Minor;

use super::cache::Cache;
use super::openapi::Description;
use crate::encode::inputs;

/// One revision of a definition. Creating it parses nothing.
pub struct Stored {
    value: HeldValue,
    /// For each minor.
    parsed: [OnceLock<Option<Arc<Definition>>>; Minor::COUNT],
    /// Keeps the shared schemas of an earlier revision alive until this one is parsed, so that a status write compiles nothing.
    earlier: Mutex<Option<Arc<Definition>>>,
}

impl Stored {
    pub fn new(value: HeldValue, replaced: Option<&Self>) -> Self {
        let earlier = replaced.and_then(|old| old.parsed.iter().find_map(OnceLock::get).cloned().unwrap_or_else(|| old.earlier.lock().clone()));
        Self { value, parsed: Default::default(), earlier: Mutex::new(earlier) }
    }

    /// `None` if the definition is not established or cannot be read.
    pub fn definition(&self, minor: Minor, cache: &Cache, names: &Allowance) -> Option<&Definition> {
        let parse = || {
            let definition = Definition::parse(minor, &self.value.load(), cache, names);
            let _earlier = self.earlier.lock().take();
            definition.map(Arc::new)
        };
        self.parsed[minor.index()].get_or_init(parse).as_deref()
    }

    /// A served version, if earlier requests have compiled what reading its objects needs.
    pub fn compiled(&self, minor: Minor, version: &str) -> Option<&Arc<Resource>> {
        let served = self.parsed[minor.index()].get()?.as_ref()?.versions.iter().find(|served| served.entry.version == version)?;
        served.resource.get().filter(|_| served.description.schema.has_tree())
    }
}

pub struct Definition {
    pub versions: Vec<ServedVersion>,
    /// The storage version of a terminating definition that serves none. The finalizer deletes the objects through it.
    pub for_finalizer: Option<ServedVersion>,
    /// The definition is being deleted, so no objects may be created.
    pub terminating: bool,
}

pub struct ServedVersion {
    pub entry: Entry,
    pub description: Arc<Description>,
    list_kind: Option<String>,
    inputs: Option<Vec<String>>,
    minor: Minor,
    index: usize,
    storage_index: usize,
    resource: OnceLock<Arc<Resource>>,
}

impl ServedVersion {
    /// Compiles the schema, unless a version or cluster with the same schema already has.
    pub fn resource(&self) -> &Arc<Resource> {
        self.resource.get_or_init(|| {
            let mut resource = Resource::custom(self.minor, self.index, self.storage_index, &self.entry).with_list_kind(self.list_kind.clone());
            resource.inputs.clone_from(&self.inputs);
            Arc::new(resource)
        })
    }
}

impl Definition {
    fn parse(minor: Minor, value: &[u8], cache: &Cache, names: &Allowance) -> Option<Self> {
        let mut text = Vec::new();
        stored::push_item(&mut text, 0, value);
        let parsed = serde_json::from_slice(&text).inspect_err(|error| tracing::error!(%error, "failed to read a stored CustomResourceDefinition"));
        let Outline { metadata, mut spec, status } = parsed.ok()?;
        status["conditions"].as_array()?.iter().find(|condition| condition["type"] == "Established" && condition["status"] == "True")?;
        let terminating = metadata.deletion_timestamp.is_some();
        let is_hidden = terminating && !spec.versions.iter().any(|version| version.is("served"));
        if is_hidden {
            spec.versions.iter_mut().find(|version| version.is("storage"))?.rest.insert("served".to_owned(), true.into());
        }
        let share = |version: &VersionOutline<'_>| cache.schema(version.schema.as_ref().and_then(|schema| schema.json).map_or("null", RawValue::get));
        let (schemas, digests): (Vec<_>, Vec<_>) = spec.versions.iter().map(share).unzip();
        let storage_index = cache.reserve_indexes(schemas.len());
        // Entries come in the order of their versions.
        let mut declared = spec.versions.iter().enumerate();
        let versions = entries_with_schemas(minor, &json!({"spec": spec, "status": status}), &schemas, names).into_iter().filter_map(|entry| {
            let (at, version) = declared.find(|(_, version)| version.name == entry.version)?;
            Some(ServedVersion {
                description: Description::shared(minor, &entry, &schemas[at], &digests[at], version.selectable_fields(), cache),
                list_kind: status["acceptedNames"]["listKind"].as_str().map(str::to_owned),
                inputs: inputs::fields(&version.json_paths()),
                minor,
                index: storage_index + at,
                storage_index,
                resource: OnceLock::new(),
                entry,
            })
        });
        let mut versions: Vec<_> = versions.collect();
        Some(Self { for_finalizer: versions.pop_if(|_| is_hidden), versions, terminating })
    }
}

/// A definition whose schemas stay text.
#[derive(Deserialize)]
struct Outline<'a> {
    metadata: Metadata,
    #[serde(borrow)]
    spec: SpecOutline<'a>,
    #[serde(default)]
    status: Value,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Metadata {
    deletion_timestamp: Option<String>,
}

#[derive(Deserialize, Serialize)]
struct SpecOutline<'a> {
    #[serde(borrow)]
    versions: Vec<VersionOutline<'a>>,
    #[serde(flatten)]
    rest: Map<String, Value>,
}

#[derive(Deserialize, Serialize)]
struct VersionOutline<'a> {
    name: String,
    #[serde(borrow, skip_serializing)]
    schema: Option<SchemaText<'a>>,
    #[serde(flatten)]
    rest: Map<String, Value>,
}

impl VersionOutline<'_> {
    fn is(&self, flag: &str) -> bool {
        self.rest.get(flag) == Some(&Value::Bool(true))
    }

    /// The paths of the columns and the selectable fields.
    fn json_paths(&self) -> Vec<&str> {
        let lists = ["additionalPrinterColumns", "selectableFields"].into_iter().filter_map(|list| self.rest.get(list)?.as_array());
        lists.flatten().map(|entry| entry["jsonPath"].as_str().unwrap_or_default()).collect()
    }

    /// The names that a field selector uses, such as `spec.color`.
    fn selectable_fields(&self) -> Vec<String> {
        let fields = self.rest.get("selectableFields").and_then(Value::as_array).into_iter().flatten();
        fields.filter_map(|field| field["jsonPath"].as_str()).map(|path| path.trim_start_matches('.').to_owned()).collect()
    }
}

#[derive(Deserialize)]
struct SchemaText<'a> {
    #[serde(borrow, rename = "openAPIV3Schema")]
    json: Option<&'a RawValue>,
}
