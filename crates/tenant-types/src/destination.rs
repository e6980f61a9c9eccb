//! Destinations of audit events and notifications. Requests have the secrets, and responses do not.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::words::open_enum;

/// Where to deliver events, and which. Set one of `webhook`, `s3` and `otlp`. The receiver must accept a test event.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DestinationRequest {
    /// Unique in the account.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(max_length = 63, pattern = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$")]
    pub name: String,
    /// `audit`, `notifications` or both. Defaults to both, and for Slack to `notifications`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub send: Option<Vec<String>>,
    /// Names of clusters, in which `*` stands for any characters. Defaults to all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clusters: Option<Vec<String>>,
    /// Also the account's audit log, and the notifications that name no cluster. Defaults to true.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub account: Option<bool>,
    /// Posts events over HTTPS.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub webhook: Option<WebhookRequest>,
    /// Puts events into a bucket.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub s3: Option<S3Request>,
    /// Sends events as OpenTelemetry log records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub otlp: Option<OtlpRequest>,
}

/// A webhook.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct WebhookRequest {
    /// Starts with `https://`. Only its host and port are returned.
    #[schema(required)]
    pub url: String,
    /// CA certificates in PEM. Defaults to the public CAs.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub ca: String,
    /// Sent with each request. The values are never returned.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    /// Signs requests as in Standard Webhooks: `whsec_` and 24 to 64 bytes in base64. Never returned.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub secret: String,
    /// `EventList`, the default, or `Slack`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub format: String,
}

/// A bucket, and a key that may put objects into it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct S3Request {
    /// `s3://BUCKET/PREFIX`
    #[schema(required)]
    pub url: String,
    /// The bucket's region.
    #[schema(required)]
    pub region: String,
    /// A store other than Amazon S3, which the operator must have allowed.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub endpoint: String,
    /// ID of the key.
    #[serde(rename = "accessKeyID")]
    #[schema(required)]
    pub access_key_id: String,
    /// Its secret, which is never returned.
    #[schema(required)]
    pub secret_access_key: String,
}

/// A receiver of OTLP over HTTP with JSON.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OtlpRequest {
    /// Starts with `https://`. The path defaults to `/v1/logs`. Only its host and port are returned.
    #[schema(required)]
    pub url: String,
    /// CA certificates in PEM. Defaults to the public CAs.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub ca: String,
    /// Sent with each request. The values are never returned.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
}

/// A receiver of events, without its secrets.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Destination {
    /// Unique in the account.
    #[schema(required)]
    pub name: String,
    /// `audit`, `notifications` or both.
    pub send: Vec<String>,
    /// Names of clusters, in which `*` stands for any characters.
    pub clusters: Vec<String>,
    /// Whether it receives the account's own events.
    pub account: bool,
    /// Present for a webhook.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub webhook: Option<WebhookTarget>,
    /// Present for a bucket.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub s3: Option<S3Target>,
    /// Present for a receiver of OTLP.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub otlp: Option<OtlpTarget>,
    /// When it was added or last changed.
    pub updated: String,
    /// How delivery is going. Only reads report it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<DestinationStatus>,
}

/// A webhook, without its secrets.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct WebhookTarget {
    /// Without path and query, which may be secret.
    pub url: String,
    /// CA certificates in PEM.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub ca: String,
    /// Names of its headers.
    pub header_names: Vec<String>,
    /// `EventList` or `Slack`.
    pub format: String,
}

/// A bucket, without its secret.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct S3Target {
    /// `s3://BUCKET/PREFIX`
    pub url: String,
    /// The bucket's region.
    pub region: String,
    /// Absent for Amazon S3.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub endpoint: String,
    /// ID of the key.
    #[serde(rename = "accessKeyID")]
    pub access_key_id: String,
}

/// A receiver of OTLP, without its secrets.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct OtlpTarget {
    /// Without path and query, which may be secret.
    pub url: String,
    /// CA certificates in PEM.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub ca: String,
    /// Names of its headers.
    pub header_names: Vec<String>,
}

open_enum! {
    /// `Failing` if the last attempt of any log failed. `Unknown` if a host did not report.
    DestinationState { Healthy, Failing, Unknown }
}

/// The state of delivery, over all logs that the destination receives.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct DestinationStatus {
    /// Whether it accepts events.
    pub state: DestinationState,
    /// Age of the oldest event that waits for it.
    pub lag_seconds: u64,
    /// When it last accepted events from one of the current leaders.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_delivered: Option<String>,
    /// Why it fails.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub error: String,
}

/// The outcome of sending a test event.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct DestinationTest {
    /// Whether the destination accepted it.
    pub accepted: bool,
    /// Why it did not.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub message: String,
}

impl Destination {
    /// Its protocol and its URL, for a table.
    pub fn target(&self) -> (&str, &str) {
        match (&self.webhook, &self.s3, &self.otlp) {
            (Some(webhook), ..) => (if webhook.format == "Slack" { "Slack" } else { "Webhook" }, &webhook.url),
            (_, Some(s3), _) => ("S3", &s3.url),
            (.., Some(otlp)) => ("OTLP", &otlp.url),
            _ => ("", ""),
        }
    }
}
