//! Destinations: where an account's audit events and notifications go. One object, named `destinations`, in the tenant's namespace.
//!
//! An entry is never edited. A removal marks it, so that it still receives the events up to that time, and a change is a removal and a new entry
//! with the same id. The fleet drops an entry [`REMOVED_FOR`] after its removal.

#[cfg(test)]
mod tests;
mod validate;

use std::collections::BTreeMap;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_pki::{SealError, SealingKey};
use wheelhouse_schema::Schema;

use super::api_key::NoStatus;
use super::object::{Object, resource};
use super::schema::{atomic_list, boolean, int, object, string, structure};
use super::{GROUP, VERSION, info, role, tenant_namespace};
use crate::kind::{Column, KindInfo, RequestContext, TypedKind, Verdict};
use crate::table;

pub type Destinations = Object<DestinationsSpec, NoStatus>;

resource!(Destinations, "Destinations", "destinations", k8s_openapi::NamespaceResourceScope);

/// The name of every account's object.
pub const NAME: &str = "destinations";
pub const PLURAL: &str = "destinations";

/// Entries that are not removed. Each costs every leader of the account's clusters a connection.
pub const MAX_DESTINATIONS: usize = 8;
/// All entries. A removal adds none, so this never prevents one.
pub const MAX_ENTRIES: usize = 32;
/// Of one entry as JSON, with its certificates and sealed secrets. A full object stays below the size that the store accepts.
pub const MAX_ENTRY_BYTES: usize = 32 << 10;
/// How long a removed destination is offered the events from before its removal.
pub const REMOVED_FOR: Duration = Duration::from_secs(3600);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct DestinationsSpec {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub destinations: Vec<Destination>,
}

/// Has exactly one of `webhook`, `s3` and `otlp`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Destination {
    pub name: String,
    /// Random. A change keeps it, and a later destination of the same name gets another.
    pub id: String,
    /// Counts the changes of this id.
    pub generation: u32,
    /// When this entry was written.
    pub since: Timestamp,
    /// When it was removed or replaced.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removed: Option<Timestamp>,
    pub send: Vec<Topic>,
    /// Names, in which `*` stands for any characters.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub clusters: Vec<String>,
    /// Whether it receives the events of the account itself.
    pub account: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub webhook: Option<Webhook>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub s3: Option<S3>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub otlp: Option<Otlp>,
    /// The names in [`Secrets::headers`].
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub header_names: Vec<String>,
    /// [`Secrets`], sealed with the operator key, in base64.
    pub sealed_secrets: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Topic {
    Audit,
    Notifications,
}

/// The body of a webhook's requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Format {
    #[default]
    EventList,
    Slack,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Webhook {
    /// The part of [`Secrets::url`] that may be shown.
    pub url: String,
    /// Certificate authorities, as PEM.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub ca: String,
    pub format: Format,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct S3 {
    /// `s3://BUCKET/PREFIX`
    pub url: String,
    pub region: String,
    /// Empty for Amazon S3.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub endpoint: String,
    #[serde(rename = "accessKeyID")]
    pub access_key_id: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Otlp {
    /// The part of [`Secrets::url`] that may be shown.
    pub url: String,
    /// Certificate authorities, as PEM.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub ca: String,
}

/// What no response or log may show.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, derive_more::Debug)]
#[serde(default, rename_all = "camelCase")]
#[debug("Secrets {{ .. }}")]
pub struct Secrets {
    /// The whole URL. The path of a chat service's webhook is its credential.
    pub url: String,
    pub headers: BTreeMap<String, String>,
    /// Signs a webhook's requests.
    pub secret: String,
    pub secret_access_key: String,
}

impl Destinations {
    /// The object to create for an account that has none.
    pub fn empty(tenant: &str) -> Self {
        Self::new("Destinations", &tenant_namespace(tenant), NAME, DestinationsSpec::default())
    }
}

impl DestinationsSpec {
    /// The entries that are not removed.
    pub fn live(&self) -> impl Iterator<Item = &Destination> {
        self.destinations.iter().filter(|destination| destination.removed.is_none())
    }

    /// Among [`DestinationsSpec::live`].
    pub fn named(&self, name: &str) -> Option<&Destination> {
        self.live().find(|destination| destination.name == name)
    }
}

impl Destination {
    /// Whether it receives the events of the cluster with this name.
    pub fn covers(&self, cluster: &str) -> bool {
        self.clusters.iter().any(|pattern| role::matches(pattern, cluster))
    }

    /// When a removed entry stops receiving events.
    pub fn ends_at(&self) -> Option<Timestamp> {
        self.removed.map(|removed| removed.plus(REMOVED_FOR))
    }

    /// Stores the secrets so that they open only in this namespace and for this id. Set `id` first.
    pub fn seal(&mut self, secrets: &Secrets, namespace: &str, operator_key: &SealingKey) -> Result<(), SealError> {
        self.sealed_secrets = STANDARD.encode(operator_key.seal(json!(secrets).to_string().as_bytes(), &self.context(namespace))?);
        Ok(())
    }

    pub fn open(&self, namespace: &str, operator_key: &SealingKey) -> Result<Secrets, SealError> {
        let sealed = STANDARD.decode(&self.sealed_secrets).map_err(|_| SealError::Format)?;
        serde_json::from_slice(&operator_key.open(&sealed, &self.context(namespace))?).map_err(|_| SealError::Format)
    }

    fn context(&self, namespace: &str) -> String {
        format!("destination/{namespace}/{}", self.id)
    }
}

pub struct DestinationsKind;

impl TypedKind for DestinationsKind {
    type Object = Destinations;

    const INFO: KindInfo = KindInfo { subresources: &[], ..info(KindInfo::namespaced(GROUP, VERSION, "Destinations", PLURAL, PLURAL)) };

    fn schema() -> Option<Schema> {
        Some(schema())
    }

    fn prepare_create(new: &mut Destinations, _: &RequestContext<'_>) -> Verdict {
        new.clear_status();
        validate::destinations(new, &DestinationsSpec::default())
    }

    fn prepare_update(new: &mut Destinations, old: &Destinations, _: &RequestContext<'_>) -> Verdict {
        new.clear_status();
        validate::destinations(new, &old.spec)
    }

    const COLUMNS: &'static [Column] = &[table::NAME, table::integer("Destinations", "Number of destinations that are not removed."), table::AGE];

    fn cells(all: &Destinations, _: Timestamp) -> Vec<Value> {
        vec![all.spec.live().count().into()]
    }
}

fn schema() -> Schema {
    let destination = structure([
        ("name", string()),
        ("id", string()),
        ("generation", int()),
        ("since", int()),
        ("removed", int()),
        ("send", atomic_list(string())),
        ("clusters", atomic_list(string())),
        ("account", boolean()),
        ("webhook", structure(["url", "ca", "format"].map(|name| (name, string())))),
        ("s3", structure(["url", "region", "endpoint", "accessKeyID"].map(|name| (name, string())))),
        ("otlp", structure(["url", "ca"].map(|name| (name, string())))),
        ("headerNames", atomic_list(string())),
        ("sealedSecrets", string()),
    ]);
    object(structure([("destinations", atomic_list(destination))]), None)
}
