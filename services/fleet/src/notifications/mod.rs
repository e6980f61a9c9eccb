//! Notifies tenants when a problem of theirs begins and ends.
//!
//! ```text
//! Cluster, NodeGroup, ApiKey ─▶ observe ─▶ decide ─▶ event in the account's log ─▶ Notification object
//!                                            ▲                                            │
//!                                            └──────────── what was sent last ────────────┘
//! ```
//!
//! The driver sends first and writes the object afterwards, so a crash repeats a notification and never skips one. Only objects with a problem
//! or a recent notification are queued, so healthy clusters cost no write and no timer.
//!
//! Memory: since when each problem has lasted. A new leader starts that count again.

mod decide;
mod driver;
mod observe;
#[cfg(test)]
mod tests;

pub use decide::QUIET;
pub use driver::{Driver, Sink};

use wheelhouse_kinds::fleet::notification::NotificationSpec;
use wheelhouse_kinds::fleet::{Notification, Object};

/// The name of the Notification of one type about the object `subject`. The subject is empty for the account itself.
pub fn object_name(kind: &str, subject: &str) -> String {
    let kind = kind.to_ascii_lowercase();
    if subject.is_empty() { kind } else { format!("{kind}.{subject}") }
}

/// The object that records `spec`. Writing it fails if `old` has been replaced meanwhile.
pub fn record(namespace: &str, name: &str, spec: NotificationSpec, old: Option<&Notification>) -> Notification {
    let mut object: Notification = Object::new("Notification", namespace, name, spec);
    object.metadata.resource_version = old.and_then(|old| old.metadata.resource_version.clone());
    object
}
