//! The parts of a Cluster that order and report a change of its Kubernetes minor, and the rules for such an order.
//!
//! The minor is a record in the cluster's own store, and `spec.version` follows it. A tenant orders one step with an id, and never wishes for a
//! version: a system cluster that returns to an earlier state then has no wish that would roll a cluster back.
//!
//! Minors are strings in these objects, so that a build can update a Cluster whose minor only a newer build knows.

mod report;
#[cfg(test)]
mod tests;

use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::{Deserialize, Serialize};
use wheelhouse_base::{Timestamp, rfc3339};
use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_schema::Schema;

use super::backup::OriginKind;
use super::{Cluster, VERSIONS};
use crate::fleet::conditions::{self, READY, reason};
use crate::fleet::level::{self, NeedsLevel, ServiceLevel};
use crate::fleet::schema as shapes;
use crate::kind::Verdict;

pub use report::{Finding, MAX_FINDINGS, Report, Severity};
pub(crate) use wheelhouse_schema::Minor;

/// How long an upgrade can be rolled back.
pub const ROLLBACK_WINDOW: Duration = Duration::from_secs(7 * 86_400);

/// An order to change the minor by one step. A rollback has `to` below `from`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upgrade {
    /// Each id is carried out once.
    pub id: String,
    pub from: String,
    pub to: String,
    /// Passes findings of [`Severity::Blocks`]. A rollback then deletes the objects of kinds that vanish.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub force: bool,
}

/// The progress of the last [`Upgrade`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpgradeStatus {
    pub id: String,
    pub from: String,
    pub to: String,
    pub phase: UpgradePhase,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum UpgradePhase {
    /// On a Cluster: `spec.version` and all ready replicas have the new minor.
    Succeeded,
    /// The minor is unchanged. The message says why.
    Failed,
    /// The message names what delays it, if anything does.
    #[serde(other)]
    Running,
}

/// A cluster's minor as one replica has applied it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AppliedVersion {
    pub minor: String,
    /// The revision that wrote the record, or 0 without one. The report with the highest is the latest.
    #[serde(default)]
    pub revision: u64,
    /// Set if the last step was an upgrade. It may be in the past.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollback_until: Option<Time>,
}

impl Upgrade {
    /// `from` and `to`, unless this build does not offer one of them.
    pub fn minors(&self) -> Option<(Minor, Minor)> {
        Some((self.from.parse().ok()?, self.to.parse().ok()?))
    }

    pub fn is_rollback(&self) -> bool {
        self.minors().is_some_and(|(from, to)| to < from)
    }

    pub fn status(&self, phase: UpgradePhase, message: String) -> UpgradeStatus {
        UpgradeStatus { id: self.id.clone(), from: self.from.clone(), to: self.to.clone(), phase, message }
    }
}

impl Cluster {
    /// `spec.version`, unless only a newer build offers it.
    pub fn minor(&self) -> Option<Minor> {
        self.spec.version.parse().ok()
    }

    /// `spec.upgrade`, while it is still to be carried out.
    pub fn pending_upgrade(&self) -> Option<&Upgrade> {
        let status = self.status.as_ref().and_then(|status| status.upgrade.as_ref());
        self.spec.upgrade.as_ref().filter(|order| status.is_none_or(|status| status.id != order.id || status.phase == UpgradePhase::Running))
    }

    /// `status.rollbackUntil`. It stays when the time has passed.
    pub fn rollback_until(&self) -> Option<Timestamp> {
        self.status.as_ref()?.rollback_until.as_ref().map(|until| Timestamp::from_secs(until.0.as_second()))
    }
}

/// What a tenant asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// To this minor, or else to the next one.
    Upgrade(Option<Minor>),
    Rollback,
}

/// Why an order is not allowed. The messages are for the tenant.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("the system cluster stays on {}", Minor::UNRECORDED)]
    System,
    #[error("the cluster is being deleted")]
    Deleting,
    #[error("the cluster is already changing from {from} to {to}; wait until that has ended")]
    AnotherOrder { from: String, to: String },
    #[error("the cluster is suspended; resume it first")]
    Suspended,
    #[error("the cluster is being restored; wait until that has ended")]
    Restoring,
    #[error("the cluster is being imported; finish the import first")]
    Importing,
    #[error("the cluster is starting; wait until it is ready")]
    Starting,
    #[error("the cluster has Kubernetes {0}, which this build of the service does not know")]
    UnknownMinor(String),
    #[error("the cluster already has Kubernetes {0}")]
    Unchanged(Minor),
    #[error("the cluster already has Kubernetes {0}, the newest that is offered")]
    Newest(Minor),
    #[error("cannot upgrade from {from} to the older {to}; a rollback goes one minor back")]
    Older { from: Minor, to: Minor },
    #[error("cannot upgrade from {from} to {to} in one step; upgrade to {next} first")]
    Jump { from: Minor, to: Minor, next: Minor },
    #[error(transparent)]
    NotOffered(#[from] NeedsLevel),
    #[error("the cluster has no upgrade to roll back")]
    NoUpgrade,
    #[error("the upgrade could be rolled back only until {}", rfc3339(*.0))]
    TooLate(Timestamp),
}

impl Refusal {
    /// Whether the cluster's state refuses the order (409). Otherwise the order names a wrong minor.
    pub fn is_conflict(&self) -> bool {
        !matches!(self, Self::Unchanged(_) | Self::Newest(_) | Self::Older { .. } | Self::Jump { .. })
    }
}

/// The order to write into `spec.upgrade`, with the id `id`. If the same order is running already, returns that one, with its own id.
pub fn decide(cluster: &Cluster, direction: Direction, force: bool, id: &str, level: ServiceLevel, now: Timestamp) -> Result<Upgrade, Refusal> {
    if let Some(running) = cluster.pending_upgrade() {
        let is_same = match direction {
            Direction::Upgrade(to) => !running.is_rollback() && to.is_none_or(|to| to.name() == running.to),
            Direction::Rollback => running.is_rollback(),
        };
        let another = || Refusal::AnotherOrder { from: running.from.clone(), to: running.to.clone() };
        return if is_same && running.force == force { Ok(running.clone()) } else { Err(another()) };
    }
    takes_orders(cluster)?;
    let from = cluster.minor().ok_or_else(|| Refusal::UnknownMinor(cluster.spec.version.clone()))?;
    let to = match (direction, from.next()) {
        (Direction::Rollback, _) => match cluster.rollback_until().zip(from.previous()) {
            None => return Err(Refusal::NoUpgrade),
            Some((until, _)) if now > until => return Err(Refusal::TooLate(until)),
            Some((_, previous)) => previous,
        },
        (Direction::Upgrade(Some(to)), _) if to == from => return Err(Refusal::Unchanged(from)),
        (Direction::Upgrade(Some(to)), _) if to < from => return Err(Refusal::Older { from, to }),
        (Direction::Upgrade(Some(to)), Some(next)) if to != next => return Err(Refusal::Jump { from, to, next }),
        (Direction::Upgrade(_), next) => next.ok_or(Refusal::Newest(from))?,
    };
    level.require(format_args!("Kubernetes {to}"), level::release_of(to))?;
    Ok(Upgrade { id: id.to_owned(), from: from.name().to_owned(), to: to.name().to_owned(), force })
}

/// A cluster need not be ready: a rollback may be what repairs it.
fn takes_orders(cluster: &Cluster) -> Result<(), Refusal> {
    let status = cluster.status.as_ref();
    let ready = status.and_then(|status| conditions::find(&status.conditions, READY));
    let is_import = cluster.spec.origin.as_ref().is_some_and(|origin| origin.kind == OriginKind::Import);
    if cluster.is_system() {
        Err(Refusal::System)
    } else if cluster.is_deleting() {
        Err(Refusal::Deleting)
    } else if cluster.spec.suspended || ready.is_some_and(|ready| ready.reason == reason::SUSPENDED) {
        Err(Refusal::Suspended)
    } else if cluster.is_restoring() {
        Err(Refusal::Restoring)
    } else if status.is_none_or(|status| status.proven.is_empty()) {
        Err(if is_import { Refusal::Importing } else { Refusal::Starting })
    } else {
        Ok(())
    }
}

/// `old` is `None` at creation.
pub(super) fn validate(new: &Cluster, old: Option<&Cluster>, now: Timestamp, verdict: &mut Verdict) {
    let spec = Path::new("spec");
    let (version, upgrade) = (spec.child("version"), spec.child("upgrade"));
    let Some(old) = old else {
        if new.minor().is_none() {
            verdict.errors.push(FieldError::not_supported(&version, &new.spec.version, VERSIONS));
        }
        if new.spec.upgrade.is_some() {
            verdict.errors.push(FieldError::forbidden(&upgrade, "a new cluster cannot be upgraded"));
        }
        return;
    };
    // Only the fleet writes the status, so only the fleet decides the version.
    if new.spec.version != old.spec.version && old.status.as_ref().is_none_or(|status| status.version != new.spec.version) {
        verdict.errors.push(FieldError::forbidden(&version, "follows the cluster; order an upgrade or a rollback with spec.upgrade"));
    }
    let starts_restore = new.spec.restore != old.spec.restore && new.spec.restore.as_ref().is_some_and(|restore| !restore.lost);
    if starts_restore && (old.pending_upgrade().is_some() || new.spec.upgrade != old.spec.upgrade) {
        verdict.errors.push(FieldError::forbidden(&spec.child("restore"), "an upgrade or a rollback is running"));
    }
    // A suspended cluster would carry the order out when it resumes, which may be weeks later.
    if let Some(Upgrade { from, to, .. }) = new.pending_upgrade().filter(|_| new.spec.suspended && !old.spec.suspended) {
        let detail = format!("cannot suspend cluster {:?} while it changes from {from} to {to}; wait until that has ended", new.name());
        verdict.errors.push(FieldError::forbidden(&spec.child("suspended"), detail));
    }
    let is_refounded = new.spec.origin != old.spec.origin && new.spec.upgrade.is_none();
    if new.spec.upgrade != old.spec.upgrade
        && !is_refounded
        && let Err(detail) = may_replace(new.spec.upgrade.as_ref(), old, now)
    {
        verdict.errors.push(FieldError::forbidden(&upgrade, detail));
    }
}

/// The level is not known here. The fleet fails an order that a member's host cannot prepare for.
fn may_replace(order: Option<&Upgrade>, old: &Cluster, now: Timestamp) -> Result<(), String> {
    if let Some(running) = old.pending_upgrade() {
        return Err(Refusal::AnotherOrder { from: running.from.clone(), to: running.to.clone() }.to_string());
    }
    let Some(order) = order else { return Ok(()) };
    let last = old.status.as_ref().and_then(|status| status.upgrade.as_ref());
    if order.id.is_empty() || order.id.len() > 63 || last.is_some_and(|last| last.id == order.id) {
        return Err("the id must have 1 to 63 characters, and differ from that of the last order".to_owned());
    }
    let to = order.to.parse::<Minor>().map_err(|error| error.to_string())?;
    let direction = if order.is_rollback() { Direction::Rollback } else { Direction::Upgrade(Some(to)) };
    let allowed = decide(old, direction, order.force, &order.id, ServiceLevel::NEWEST, now);
    match allowed {
        Ok(allowed) if allowed == *order => Ok(()),
        Ok(_) => Err(format!("must go one minor from {}", old.spec.version)),
        Err(refusal) => Err(refusal.to_string()),
    }
}

pub(in crate::fleet) fn order_schema() -> Schema {
    shapes::structure([("id", shapes::string()), ("from", shapes::string()), ("to", shapes::string()), ("force", shapes::boolean())])
}

pub(in crate::fleet) fn status_schema() -> Schema {
    shapes::structure(["id", "from", "to", "phase", "message"].map(|name| (name, shapes::string())))
}

pub(in crate::fleet) fn applied_schema() -> Schema {
    shapes::structure([("minor", shapes::string()), ("revision", shapes::int()), ("rollbackUntil", shapes::time())])
}
