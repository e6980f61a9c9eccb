//! Restores in place.
//!
//! A request sets `spec.restore` with a new id, and the cluster's leader carries out each id once. A request with an `Idempotency-Key` derives
//! the id from the key, so a retry finds its own restore.

use axum::Json;
use axum::http::{HeaderMap, StatusCode};
use serde_json::json;
use wheelhouse_base::Moment;
use wheelhouse_client::PatchKind;
use wheelhouse_kinds::fleet::cluster::backup::{Restore, RestorePhase};
use wheelhouse_kinds::fleet::{Cluster, annotations, conditions};
use wheelhouse_tenant_types::{Restore as PublicRestore, RestoreRequest};

use super::{has_archived_condition, past_moment, require_archive, require_not_deleting};
use crate::auth::Caller;
use crate::clusters::{Accepted, OnCluster, WRITE_ATTEMPTS, find, order_patch, public, ready_replicas};
use crate::idempotency::{Idempotency, reused};
use crate::pages::Sent;
use crate::problem::Problem;
use crate::record;
use crate::state::App;

const ID_LENGTH: usize = 16;

/// The cluster's last restore, or the loading of a clone or an undeleted cluster. One that the leader has not reported yet is already running.
pub(crate) fn progress(cluster: &Cluster) -> Option<PublicRestore> {
    let reported = cluster.status.as_ref().and_then(|status| status.restore.clone());
    let asked = cluster.spec.restore.as_ref().filter(|_| cluster.is_restoring()).map(|restore| restore.id.clone());
    match reported.filter(|reported| asked.as_ref().is_none_or(|id| *id == reported.id)) {
        Some(status) => Some(PublicRestore { id: status.id, phase: status.phase, restored: status.restored, message: status.message }),
        None => {
            // An import loads no archive, so the leader reports nothing about it.
            let loaded = cluster.spec.origin.as_ref().filter(|origin| origin.source.is_some());
            let id = asked.or_else(|| loaded.map(|origin| origin.id()))?;
            Some(PublicRestore { id, phase: RestorePhase::Running, restored: None, message: String::new() })
        }
    }
}

/// `POST /v1/clusters/{name}/restore`
pub async fn post(OnCluster(app, caller, cluster): OnCluster, headers: HeaderMap, sent: Sent<RestoreRequest>) -> Accepted {
    let request = sent.read()?;
    let at = match request.at {
        Some(at) => past_moment("at", &at, app.clock.now())?,
        None if request.lost => Moment::Latest,
        None => return Err(Problem::invalid("at", "is required: a time in RFC 3339, a revision, or \"latest\"")),
    };
    let cluster = start(&app, &caller, cluster, at, request.lost, &Idempotency::of(&headers)?).await?;
    Ok((StatusCode::ACCEPTED, Json(public(&app, &cluster))))
}

/// Orders the restore. The write is conditional on the version that was checked, so of two concurrent restores one gets a 409.
pub async fn start(app: &App, caller: &Caller, mut cluster: Cluster, at: Moment, lost: bool, idempotency: &Idempotency) -> Result<Cluster, Problem> {
    caller.check_address(&cluster)?;
    let name = cluster.name().to_owned();
    let restore = Restore { id: idempotency.draw(app, caller, "restore").id(ID_LENGTH), at, lost };
    record::describe(format!("restore to {at}{}", if lost { " on new replicas" } else { "" }));
    let mut attempt = 1;
    loop {
        if is_retry(&cluster, &restore)? {
            return Ok(cluster);
        }
        check(&cluster, lost)?;
        if attempt == 1 {
            require_archive(app, caller, &cluster).await?;
        }
        // A merge patch keeps the fields that it omits, so `lost` is spelled out.
        let spec = json!({"restore": {"id": restore.id, "at": at, "lost": lost}});
        let mut patch = order_patch(&cluster, &spec, &annotations::RESTORES, restore.id.clone());
        annotations::RESTORE_AUTHOR.set(&mut patch, format!("{}:{}", restore.id, caller.user()).as_str());
        match caller.clusters().patch(&name, "", PatchKind::Merge, "", &patch).await {
            Err(error) if error.is_conflict() && attempt < WRITE_ATTEMPTS => attempt += 1,
            patched => return patched.map_err(|error| Problem::from_client("cluster", &name, &error)),
        }
        cluster = find(caller, &name).await?;
    }
}

fn is_retry(cluster: &Cluster, restore: &Restore) -> Result<bool, Problem> {
    match &cluster.spec.restore {
        Some(last) if last == restore => Ok(true),
        Some(last) if last.id == restore.id => Err(reused()),
        _ if annotations::RESTORES.items(&cluster.metadata).any(|id| id == restore.id) => {
            Err(Problem::conflict("this request was already carried out, and another restore followed it; use a new Idempotency-Key"))
        }
        _ => Ok(false),
    }
}

/// Fails with 409 unless the cluster can be restored now.
fn check(cluster: &Cluster, lost: bool) -> Result<(), Problem> {
    require_not_deleting(cluster)?;
    let name = cluster.name();
    let ready = cluster.status.as_ref().and_then(|status| conditions::find(&status.conditions, conditions::READY));
    let reason = ready.map_or("", |ready| ready.reason.as_str());
    let has_quorum = cluster.is_ready() || (reason != conditions::reason::NO_QUORUM && 2 * ready_replicas(cluster) > cluster.spec.members.len());
    let is_running = progress(cluster).is_some_and(|restore| restore.phase == RestorePhase::Running);
    let has_failed_to_load = reason == conditions::reason::RESTORE_FAILED;
    let detail = if cluster.spec.suspended {
        format!("cluster {name:?} is suspended and cannot be restored in place; resume it with `wheelhouse cluster resume {name}`, or clone it")
    } else if is_running && (has_quorum || !lost) {
        format!("another restore of cluster {name:?} is running; wait for it to finish")
    } else if !lost && cluster.pending_upgrade().is_some() {
        format!("an upgrade or a rollback of cluster {name:?} is running; wait for it to finish")
    } else if lost && has_quorum && !has_failed_to_load {
        format!("cluster {name:?} has not lost its quorum; restore it without `lost`")
    } else if lost && !has_archived_condition(cluster) {
        // The old replicas would be given up, with nothing to replace them.
        format!("cluster {name:?} has never reported an archive, so it cannot be rebuilt from one")
    } else if !lost && has_failed_to_load {
        format!("cluster {name:?} could not be loaded from its archive; see `wheelhouse cluster get {name}`")
    } else if !lost && reason == conditions::reason::NO_QUORUM {
        format!("cluster {name:?} has no quorum; wait for its replicas, or set `lost` to give them up and rebuild it from the archive")
    } else {
        return Ok(());
    };
    Err(Problem::conflict(detail))
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn cluster(spec: Value, ready_reason: &str, restore: Value) -> Cluster {
        let condition = |kind, status, reason| json!({"type": kind, "status": status, "reason": reason, "message": "", "lastTransitionTime": "2026-12-01T00:00:00Z"});
        let ready = condition("Ready", if ready_reason == "Proven" { "True" } else { "False" }, ready_reason);
        let status = json!({"conditions": [ready, condition("Archived", "True", "UpToDate")], "restore": restore});
        let metadata = json!({"name": "shop", "annotations": {annotations::RESTORES.key: "b,a"}});
        serde_json::from_value(json!({"metadata": metadata, "spec": spec, "status": status})).expect("a cluster")
    }

    #[test]
    fn restore_is_running_until_the_leader_reports_its_id() {
        let shown = |spec, status| progress(&cluster(spec, "Proven", status)).map(|restore| (restore.id, restore.phase));
        let (asked, done) = (json!({"restore": {"id": "b"}}), |id| json!({"id": id, "phase": "Succeeded"}));
        assert_eq!(shown(json!({}), Value::Null), None);
        assert_eq!(shown(asked.clone(), done("a")), Some(("b".into(), RestorePhase::Running)));
        assert_eq!(shown(asked, done("b")), Some(("b".into(), RestorePhase::Succeeded)));
        assert_eq!(
            shown(json!({"origin": {"kind": "Clone", "sourceID": "c-aaaaaaaaaa"}}), Value::Null),
            Some(("origin-0".into(), RestorePhase::Running))
        );
    }

    #[test]
    fn retry_of_an_older_restore_does_not_run_again() {
        let cluster = cluster(json!({"restore": {"id": "b", "at": "5"}}), "Proven", Value::Null);
        let retry = |id: &str, at| {
            is_retry(&cluster, &Restore { id: id.into(), at: Moment::Revision(at), lost: false }).map_err(|problem| problem.status.as_u16())
        };
        assert_eq!([retry("b", 5), retry("b", 6), retry("a", 5), retry("c", 5)], [Ok(true), Err(422), Err(409), Ok(false)]);
    }

    #[test]
    fn lost_is_only_for_an_archived_cluster_without_a_quorum() {
        let allowed = |cluster: &Cluster| [false, true].map(|lost| check(cluster, lost).is_ok());
        assert_eq!(allowed(&cluster(json!({}), "Proven", Value::Null)), [true, false]);
        assert_eq!(allowed(&cluster(json!({"suspended": true}), "Suspended", Value::Null)), [false, false]);
        assert_eq!(allowed(&cluster(json!({"restore": {"id": "b"}}), "Proven", Value::Null)), [false, false]);
        assert_eq!(allowed(&cluster(json!({"upgrade": {"id": "c", "from": "v1.36", "to": "v1.37"}}), "Proven", Value::Null)), [false, false]);
        let mut lost = cluster(json!({}), "NoQuorum", Value::Null);
        assert_eq!(allowed(&lost), [false, true]);
        lost.status.as_mut().expect("a status").conditions.pop();
        assert_eq!(allowed(&lost), [false, false]);
    }
}
