//! An audit event that owns its data, for events that no Kubernetes request stands behind and for readers of a log.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};
use wheelhouse_base::Timestamp;

use super::{API_VERSION, EventStage, Level, SERVICE_USER, annotation};
use crate::time;
use crate::user::User;

/// An `audit.k8s.io/v1 Event`, in Kubernetes' field order.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Entry {
    pub kind: String,
    pub api_version: String,
    pub level: Level,
    #[serde(rename = "auditID")]
    pub audit_id: String,
    pub stage: EventStage,
    #[serde(rename = "requestURI")]
    pub request_uri: String,
    pub verb: String,
    pub user: User,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub impersonated_user: Option<User>,
    #[serde(rename = "sourceIPs", skip_serializing_if = "Vec::is_empty")]
    pub source_ips: Vec<String>,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub user_agent: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub object_ref: Option<ObjectRef>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub response_status: Option<EntryStatus>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request_object: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub response_object: Option<Value>,
    #[serde(rename = "requestReceivedTimestamp", serialize_with = "write_time", deserialize_with = "read_time")]
    pub received: Timestamp,
    #[serde(rename = "stageTimestamp", serialize_with = "write_time", deserialize_with = "read_time")]
    pub time: Timestamp,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
}

/// The object or collection that a request names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ObjectRef {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub resource: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub namespace: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub name: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub api_group: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub api_version: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub subresource: String,
}

/// An event's `responseStatus`. A success has only its code.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct EntryStatus {
    /// Always empty, as in Kubernetes.
    pub metadata: Map<String, Value>,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub status: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub message: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub reason: String,
    pub code: u16,
}

impl EntryStatus {
    pub fn new(code: u16) -> Self {
        Self { status: if code >= 400 { "Failure".to_owned() } else { String::new() }, code, ..Self::default() }
    }
}

impl Entry {
    /// An event at level `Metadata` and stage `ResponseComplete`. `id` is a UUID.
    pub fn new(id: &str, user: User, verb: &str, now: Timestamp) -> Self {
        let (kind, api_version) = ("Event".to_owned(), API_VERSION.to_owned());
        Self { kind, api_version, audit_id: id.to_owned(), verb: verb.to_owned(), user, received: now, time: now, ..Self::default() }
    }

    /// Reports that events were lost.
    pub fn gap(id: &str, message: &str, now: Timestamp) -> Self {
        Self::of_service(id, "gap", message, now).annotated(annotation::GAP, "true")
    }

    /// Reports that a condition of type `kind`, such as `ClusterDown`, began or ended.
    pub fn notification(id: &str, kind: &str, firing: bool, message: &str, now: Timestamp) -> Self {
        let state = if firing { "firing" } else { "resolved" };
        Self::of_service(id, "notify", message, now).annotated(annotation::NOTIFICATION, kind).annotated(annotation::STATE, state)
    }

    fn of_service(id: &str, verb: &str, message: &str, now: Timestamp) -> Self {
        Self::new(id, User { name: SERVICE_USER.to_owned(), ..User::default() }, verb, now).annotated(annotation::MESSAGE, message)
    }

    #[must_use]
    pub fn annotated(mut self, key: &str, value: impl Into<String>) -> Self {
        self.annotations.insert(key.to_owned(), value.into());
        self
    }

    /// The event as JSON on one line, without a line feed.
    pub fn to_line(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("an event has only string keys")
    }
}

fn write_time<S: Serializer>(at: &Timestamp, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&time::rfc3339_micro(*at))
}

fn read_time<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Timestamp, D::Error> {
    time::parse(&String::deserialize(deserializer)?).ok_or_else(|| serde::de::Error::custom("expected a time in RFC 3339"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn gap_is_a_kubernetes_event_and_reads_back() {
        let gap = Entry::gap("id", "3 events were lost", Timestamp::from_secs(1_767_225_600)).annotated(annotation::LOST, "3");
        let expected = json!({
            "kind": "Event", "apiVersion": "audit.k8s.io/v1", "level": "Metadata", "auditID": "id", "stage": "ResponseComplete",
            "requestURI": "", "verb": "gap", "user": {"username": "wheelhouse:service"},
            "requestReceivedTimestamp": "2026-01-01T00:00:00.000000Z", "stageTimestamp": "2026-01-01T00:00:00.000000Z",
            "annotations": {"wheelhouse.dev/gap": "true", "wheelhouse.dev/lost": "3", "wheelhouse.dev/message": "3 events were lost"},
        });
        assert_eq!(serde_json::from_slice::<Value>(&gap.to_line()).unwrap(), expected);
        assert_eq!(serde_json::from_value::<Entry>(expected).unwrap(), gap);
    }
}
