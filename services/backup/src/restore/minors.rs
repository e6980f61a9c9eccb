//! Which Kubernetes minor a cluster has after a load, and what of another minor's state it takes.
//!
//! | Load | Minor |
//! |---|---|
//! | A new cluster, an import | That of its Cluster |
//! | A restore in place | The present one. A moment of a newer minor must pass the rollback's check |
//! | A clone | That of its moment, or a newer one on request |
//! | An undeleted or recovered cluster | That of the archived record |

use wheelhouse_apiserver::version;
use wheelhouse_base::Point;
use wheelhouse_kinds::fleet::cluster::backup::{Origin, OriginKind};
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
use wheelhouse_maintenance::backup::RecallError;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::version::{KEY, minor_of};
use wheelhouse_schema::Minor;

use super::Restorer;
use crate::rules::{Record, Records};

impl Restorer<'_> {
    /// Writes the record of a cluster that starts empty. A cluster of 1.36 needs no record, and one with objects keeps its minor.
    pub(super) async fn found_minor(&self) {
        let minor = self.replica.orders().borrow().version.parse::<Minor>().unwrap_or_default();
        if minor == Minor::UNRECORDED || self.state().get(KEY.as_bytes()).is_some() {
            return;
        }
        Box::pin(self.persist("write the version record", None, || version::found(&self.replica.server, minor))).await;
    }

    /// Gives `wanted`, which was selected from the origin's `state` at `point`, its version record. Returns the minor.
    pub(super) async fn choose_minor(&self, origin: &Origin, point: Point, state: &Snapshot, wanted: &mut Records) -> Result<Minor, RecallError> {
        let then = minor_of(state).map_err(|error| RecallError::Unreachable(error.to_string()))?;
        if origin.kind != OriginKind::Clone {
            return Ok(then);
        }
        let minor = of_clone(then, &origin.version).map_err(RecallError::Unreachable)?;
        if minor != then {
            self.check_minor(state, minor).await?;
            self.drop_hidden(wanted, state, then);
        }
        if minor != Minor::UNRECORDED {
            wanted.insert(KEY.into(), Record { value: wheelhouse_objects::version::Record::new(minor, point.time).encode(), expires: false });
        }
        Ok(minor)
    }

    /// Fails if a cluster of `minor` cannot take the objects of `past`.
    pub(super) async fn check_minor(&self, past: &Snapshot, minor: Minor) -> Result<(), RecallError> {
        if minor_of(past) == Ok(minor) {
            return Ok(());
        }
        let report = version::check_state(&self.replica.server, past, minor).await.map_err(|error| RecallError::Unreachable(error.to_string()))?;
        if !report.blocks(false) {
            return Ok(());
        }
        let problem = format!(
            "that moment has Kubernetes {}, and {minor} cannot take its objects: {}; upgrade the cluster first, or clone that moment",
            report.from,
            report.summary(false)
        );
        Err(RecallError::Unreachable(problem))
    }

    /// Leaves out the objects of kinds that `minor` lacks. They would be hidden, and outlive their namespace.
    pub(super) fn drop_hidden(&self, wanted: &mut Records, past: &Snapshot, minor: Minor) {
        let hidden = version::hidden_prefixes(self.replica.server.shared(), past, minor);
        wanted.retain(|key, _| !hidden.iter().any(|prefix| key.starts_with(prefix.as_bytes())));
    }
}

/// Whether the leader may load an origin that has `minor`.
pub(super) fn may_load(orders: &ReplicaSpec, minor: Minor) -> bool {
    if minor == Minor::UNRECORDED { orders.other_minor().is_none() } else { orders.all_prepared && orders.target() == minor.name() }
}

/// `requested` is empty for the minor of the moment.
fn of_clone(then: Minor, requested: &str) -> Result<Minor, String> {
    if requested.is_empty() {
        return Ok(then);
    }
    let minor = requested.parse::<Minor>().map_err(|error| error.to_string())?;
    if minor < then {
        Err(format!("that moment has Kubernetes {then}, so its clone cannot have the older {minor}; leave the version out"))
    } else {
        Ok(minor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clone_has_the_minor_of_its_moment_or_a_newer_one() {
        let chosen = |requested| of_clone(Minor::UNRECORDED, requested).map(Minor::name);
        assert_eq!([chosen(""), chosen("v1.36"), chosen("v1.37")], [Ok("v1.36"), Ok("v1.36"), Ok("v1.37")]);
        assert_eq!(chosen("v1.35").unwrap_err(), "that moment has Kubernetes v1.36, so its clone cannot have the older v1.35; leave the version out");
    }

    #[test]
    fn origin_is_loaded_only_when_the_members_are_prepared_for_its_minor() {
        let orders = |version: &str, all_prepared| ReplicaSpec { version: version.into(), all_prepared, ..ReplicaSpec::default() };
        let all = [orders("", false), orders("v1.36", false), orders("v1.35", true), orders("v1.37", false), orders("v1.37", true)];
        assert_eq!(all.each_ref().map(|orders| may_load(orders, "v1.36".parse().unwrap())), [true, true, false, false, false]);
        assert_eq!(all.each_ref().map(|orders| may_load(orders, "v1.37".parse().unwrap())), [false, false, false, false, true]);
    }
}
