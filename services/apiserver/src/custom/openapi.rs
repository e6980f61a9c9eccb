//! OpenAPI documents of custom resources.
//!
//! Each version of each definition is rendered once for the process, and a request joins the parts. The index needs only their digests.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use serde_json::{Value, json};
use wheelhouse_kinds::apiextensions::customresource::VersionSchema;
use wheelhouse_kinds::registry::Entry;
use wheelhouse_schema::Minor;
use wheelhouse_schema::openapi::{Document, Documents, Resource, SELECTABLE_FIELDS, V3Part};

use super::CustomResources;
use super::cache::Cache;
use super::definition::ServedVersion;
use crate::discovery::swagger::Deflated;
use crate::discovery::{digest, openapi_names};

/// One served version as the documents describe it.
pub struct Description {
    names: Resource,
    pub schema: Arc<VersionSchema>,
    /// Paths without the leading dot.
    selectable: Vec<String>,
    /// Of the fields above.
    digest: String,
    /// In JSON and in protobuf. Most clusters' clients ask for only one.
    v2: [OnceLock<Deflated>; 2],
    v3: OnceLock<V3Part>,
}

impl Description {
    pub fn shared(
        minor: Minor,
        entry: &Entry,
        schema: &Arc<VersionSchema>,
        schema_digest: &str,
        selectable: Vec<String>,
        cache: &Cache,
    ) -> Arc<Self> {
        let names = openapi_names(entry);
        let digest = digest(format!("{schema_digest}{names:?}{selectable:?}").as_bytes());
        let description = Self { names, schema: Arc::clone(schema), selectable, digest: digest.clone(), v2: Default::default(), v3: OnceLock::new() };
        // A part is rendered with the built-in types of one minor.
        cache.descriptions.share(&format!("{minor} {digest}"), description)
    }

    /// Lets other tasks run before it renders, because one request may render hundreds of parts.
    async fn part<'a, T>(&self, slot: &'a OnceLock<T>, render: impl FnOnce(Resource) -> T) -> &'a T {
        if slot.get().is_none() {
            tokio::task::yield_now().await;
        }
        slot.get_or_init(|| render(Resource { props: Some(self.props()), ..self.names.clone() }))
    }

    fn props(&self) -> Value {
        let mut props = self.schema.parse();
        if props.is_object() && !self.selectable.is_empty() {
            props[SELECTABLE_FIELDS] = self.selectable.iter().map(|path| json!({"fieldPath": path})).collect();
        }
        props
    }
}

impl CustomResources {
    /// What the definitions add to the `/openapi/v2` of `builtin`.
    pub async fn openapi_v2(&self, builtin: &Documents, protobuf: bool) -> Vec<&Deflated> {
        let versions: Vec<&ServedVersion> = self.served().collect();
        let mut parts = Vec::new();
        for ServedVersion { description, .. } in versions {
            let slot = &description.v2[usize::from(protobuf)];
            parts.push(description.part(slot, |resource| Deflated::new(&builtin.v2_part(resource), protobuf)).await);
        }
        parts
    }

    /// The document at a path below `/openapi/v3/`. Its body is empty if `is_cached` says that the client has its hash.
    pub async fn openapi_v3(&self, path: &str, builtin: &Documents, is_cached: impl Fn(&str) -> bool) -> Option<Document> {
        let rest = path.strip_prefix("apis/")?;
        let Some((group, version)) = rest.split_once('/') else {
            return self.groups().contains_key(rest).then(|| Document { json: builtin.v3_group(rest), hash: hash(path, &[], builtin) });
        };
        let (_, resources) = self.groups().remove(group)?.into_iter().find(|(name, _)| *name == version)?;
        let hash = hash(path, &resources, builtin);
        if is_cached(&hash) {
            return Some(Document { json: Bytes::new(), hash });
        }
        let mut parts = Vec::new();
        for ServedVersion { description, .. } in resources {
            parts.push(description.part(&description.v3, |resource| builtin.v3_part(resource)).await);
        }
        Some(Document { json: V3Part::join(&parts)?, hash })
    }

    /// The entries of `/openapi/v3`, by their paths below it.
    pub fn openapi_index(&self, builtin: &Documents) -> Vec<(String, Value)> {
        let documents = self.groups().into_iter().flat_map(|(group, versions)| {
            let versions = versions.into_iter().map(move |(version, resources)| (format!("apis/{group}/{version}"), resources));
            versions.chain([(format!("apis/{group}"), Vec::new())])
        });
        let entries = documents.filter(|(path, _)| builtin.v3_hash(path).is_none()).map(|(path, resources)| {
            let address = format!("/openapi/v3/{path}?hash={}", hash(&path, &resources, builtin));
            (path, json!({"serverRelativeURL": address}))
        });
        entries.collect()
    }
}

/// Covers everything that a document is rendered from, and is the same on every replica of one build.
fn hash(path: &str, resources: &[&ServedVersion], builtin: &Documents) -> String {
    let parts: String = resources.iter().map(|resource| resource.description.digest.as_str()).collect();
    digest(format!("{} {path} {parts}", builtin.index().hash).as_bytes())
}
