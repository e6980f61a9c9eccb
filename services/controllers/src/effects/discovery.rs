//! Maps kinds to resources through API discovery, which covers built-in, custom and aggregated APIs alike.

use serde::Deserialize;
use serde_json::Value;
use wheelhouse_client::{Client, ClientError};
use wheelhouse_meta::uri::escape;

#[derive(Debug, thiserror::Error)]
pub enum LookupError {
    #[error("no matches for kind {kind:?} in group {group:?}")]
    NoMatch { group: String, kind: String },
    #[error("{0:?} is not a valid path segment")]
    InvalidSegment(String),
    #[error("the response from {0} is not an API object")]
    NotAnObject(String),
    #[error(transparent)]
    Request(#[from] ClientError),
}

/// A served resource.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Mapping {
    /// Path of the group version, such as `/apis/apps/v1`.
    #[serde(skip)]
    prefix: String,
    pub name: String,
    kind: String,
    pub namespaced: bool,
    verbs: Option<Vec<String>>,
}

type Matcher<'a> = &'a (dyn Fn(&Mapping) -> bool + Sync);

#[derive(Deserialize)]
struct ResourceList {
    resources: Option<Vec<Mapping>>,
}

impl Mapping {
    /// Finds the kind in exactly this version. Like client-go's RESTMapper, it also accepts the kind in lower case.
    pub async fn in_version(client: &Client, group: &str, version: &str, kind: &str) -> Result<Self, LookupError> {
        Self::find(client, group, version, &|resource: &Self| resource.has_kind(kind)).await?.ok_or_else(|| no_match(group, kind))
    }

    /// Finds the kind in the most preferred version of the group that serves it.
    pub async fn in_group(client: &Client, group: &str, kind: &str) -> Result<Self, LookupError> {
        Self::find_preferred(client, group, &|resource: &Self| resource.has_kind(kind)).await?.ok_or_else(|| no_match(group, kind))
    }

    /// Finds a resource by its plural, in the most preferred version of the group that serves it.
    pub async fn of_resource(client: &Client, group: &str, plural: &str) -> Result<Option<Self>, LookupError> {
        Self::find_preferred(client, group, &|resource: &Self| resource.name == plural).await
    }

    /// The resources of one version, without subresources. Empty if it is not served.
    pub async fn all(client: &Client, group: &str, version: &str) -> Result<Vec<Self>, LookupError> {
        let prefix =
            if group.is_empty() { format!("/api/{}", segment(version)?) } else { format!("/apis/{}/{}", segment(group)?, segment(version)?) };
        let resources = match client.read::<ResourceList>(&prefix).await {
            Err(error) if error.is_not_found() => None,
            list => list?.resources,
        };
        let resources = resources.into_iter().flatten().filter(|resource| !resource.name.contains('/'));
        Ok(resources.map(|resource| Self { prefix: prefix.clone(), ..resource }).collect())
    }

    async fn find(client: &Client, group: &str, version: &str, matches: Matcher<'_>) -> Result<Option<Self>, LookupError> {
        Ok(Self::all(client, group, version).await?.into_iter().find(matches))
    }

    async fn find_preferred(client: &Client, group: &str, matches: Matcher<'_>) -> Result<Option<Self>, LookupError> {
        if group.is_empty() {
            return Self::find(client, group, "v1", matches).await;
        }
        let document = match client.read::<Value>(&format!("/apis/{}", segment(group)?)).await {
            Err(error) if error.is_not_found() => Value::Null,
            document => document?,
        };
        let mut outcome = Ok(None);
        for version in document["versions"].as_array().map(Vec::as_slice).unwrap_or_default() {
            match Self::find(client, group, version["version"].as_str().unwrap_or_default(), matches).await {
                Ok(Some(mapping)) => return Ok(Some(mapping)),
                Ok(None) => {}
                Err(error) => outcome = Err(error),
            }
        }
        outcome
    }

    fn has_kind(&self, kind: &str) -> bool {
        self.kind == kind || self.kind.to_lowercase() == kind
    }

    pub fn version(&self) -> &str {
        self.prefix.rsplit('/').next().unwrap_or_default()
    }

    pub fn supports(&self, verb: &str) -> bool {
        self.verbs.iter().flatten().any(|supported| supported == verb)
    }

    /// The path of an object. An empty namespace addresses a cluster-scoped one.
    pub fn path(&self, namespace: &str, name: &str) -> Result<String, LookupError> {
        Ok(format!("{}/{}", self.collection(namespace)?, segment(name)?))
    }

    /// The path of the objects in a namespace, or of cluster-scoped ones.
    pub fn collection(&self, namespace: &str) -> Result<String, LookupError> {
        let scope = if namespace.is_empty() { String::new() } else { format!("/namespaces/{}", segment(namespace)?) };
        Ok(format!("{}{scope}/{}", self.prefix, segment(&self.name)?))
    }
}

fn no_match(group: &str, kind: &str) -> LookupError {
    LookupError::NoMatch { group: group.to_owned(), kind: kind.to_owned() }
}

/// Escapes one path segment. References are user input and must not steer a controller's request to another path.
fn segment(value: &str) -> Result<String, LookupError> {
    if matches!(value, "" | "." | "..") || value.contains(['/', '%']) {
        return Err(LookupError::InvalidSegment(value.to_owned()));
    }
    Ok(escape(value).to_string())
}
