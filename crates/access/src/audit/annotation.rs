//! The keys of the service's own annotations on audit events.

/// The event's position in its log.
pub const SEQUENCE: &str = "wheelhouse.dev/sequence";
/// The revision just before the request's first write. Restoring it undoes the request.
pub const REVISION: &str = "wheelhouse.dev/revision";
/// The revision of the request's last write.
pub const COMMITTED: &str = "wheelhouse.dev/committed-revision";
/// `true` on an event that reports lost events.
pub const GAP: &str = "wheelhouse.dev/gap";
/// How many events a gap lost, if that is known.
pub const LOST: &str = "wheelhouse.dev/lost";
/// The id of the replica that the event is about.
pub const REPLICA: &str = "wheelhouse.dev/replica";
/// Describes a gap or a notification in a sentence.
pub const MESSAGE: &str = "wheelhouse.dev/message";
/// The type of a notification.
pub const NOTIFICATION: &str = "wheelhouse.dev/notification";
/// `firing` or `resolved`.
pub const STATE: &str = "wheelhouse.dev/state";
/// The name of the cluster that an event in an account's log is about.
pub const CLUSTER: &str = "wheelhouse.dev/cluster";
/// The API key of a call to the tenant API.
pub const KEY_ID: &str = "wheelhouse.dev/key-id";
/// How a call changed an account's settings.
pub const CHANGES: &str = "wheelhouse.dev/changes";
/// `true` on an event that was rebuilt from its write's receipt.
pub const RECOVERED: &str = "wheelhouse.dev/recovered";
/// How many requests this one event stands for.
pub const COUNT: &str = "wheelhouse.dev/count";
/// Which bodies the policy asked for and the event lacks, and why.
pub const OMITTED: &str = "wheelhouse.dev/omitted";
