//! `wheelhouse_cluster_restore`: a restore in place.
//!
//! The resource records an action. A refresh never drops it from the state, even if its cluster is gone, because the next apply would then
//! restore again and undo every later write.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use wheelhouse_base::{Moment, rfc3339};
use wheelhouse_tenant_types::RestoreRequest;

use crate::framework::{Attribute, Check, Context, Diagnostic, Failure, Kind, Resource, Schema, Value};
use crate::resources::cluster::CLUSTER_NAME;
use crate::resources::timeouts::{BOUNDS, Timeouts};
use crate::service::{Clock, explain, patiently};

/// Ages and local times are not accepted: a configuration must name the same moment in every run.
pub const MOMENT: Check = Check::Rule(moment_problem);

/// A restore rewrites the whole cluster, so it gets longer than other operations.
const DEFAULT_TIMEOUT: &str = "30m";

pub struct ClusterRestoreResource;

#[derive(Serialize, Deserialize)]
pub struct ClusterRestore {
    cluster: String,
    at: String,
    timeouts: Option<Timeouts>,
    id: Option<String>,
    restored_time: Option<String>,
    restored_revision: Option<i64>,
}

#[async_trait]
impl Resource for ClusterRestoreResource {
    const NAME: &'static str = "cluster_restore";
    const IDENTITY: &'static [&'static str] = &[];
    type State = ClusterRestore;

    fn schema() -> Schema {
        let timeout = Attribute::text("create", "Timeout for the restore. Defaults to `30m`.").check(Check::Duration(BOUNDS.0, BOUNDS.1));
        Schema::new(
            "Returns a cluster to an earlier moment, in place. Creating or replacing the resource restores, and waits for the claims' data. Destroying it does nothing.",
            vec![
                Attribute::text("cluster", "Name of the cluster.").required().replaces().check(CLUSTER_NAME),
                Attribute::text("at", "The moment to return to: a time in RFC 3339 format, a revision, or `latest`.")
                    .required()
                    .replaces()
                    .check(MOMENT),
                Attribute::new("timeouts", Kind::Object(vec![timeout]), "Operation timeouts, such as `90s` or `10m`."),
                Attribute::text("id", "ID of the restore.").computed(),
                Attribute::text("restored_time", "Time of the last change that the restored state includes, in RFC 3339 format.").computed(),
                Attribute::number("restored_revision", "Revision of that change.").computed(),
            ],
        )
    }

    async fn create(cx: &Context, wanted: ClusterRestore) -> Result<ClusterRestore, Failure<ClusterRestore>> {
        let failed = |error| explain(cx, &format!("Failed to restore cluster {}", wanted.cluster), error);
        let timeout = wanted.timeouts.as_ref().and_then(|timeouts| timeouts.create.as_deref());
        let clock = Clock::start(timeout.or(Some(DEFAULT_TIMEOUT)));
        let body = RestoreRequest { at: Some(wanted.at.clone()), lost: false };
        let request = || async { cx.api.once(&cx.creation)?.restore(&wanted.cluster, &body).await };
        let accepted = patiently(cx, clock.patience(), request).await.map_err(failed)?;
        let cluster = patiently(cx, clock.patience(), || cx.api.follow_restore(&accepted, clock.left(), |_| {})).await.map_err(failed)?;
        let claims = || async { cx.api.follow_claims(&wanted.cluster, &mut None, (Instant::now(), clock.left()), |_| {}).await };
        patiently(cx, clock.patience(), claims).await.map_err(failed)?;
        let restored = cluster.restore.as_ref().and_then(|restore| restore.restored);
        Ok(ClusterRestore {
            id: cluster.value.restore.map(|restore| restore.id),
            restored_time: restored.map(|point| rfc3339(point.time)),
            restored_revision: restored.map(|point| point.revision as i64),
            ..wanted
        })
    }

    async fn read(_: &Context, state: ClusterRestore) -> Result<Option<ClusterRestore>, Failure<ClusterRestore>> {
        Ok(Some(state))
    }

    /// Only records new `timeouts`.
    async fn update(_: &Context, _: ClusterRestore, wanted: ClusterRestore) -> Result<ClusterRestore, Failure<ClusterRestore>> {
        Ok(wanted)
    }

    async fn delete(_: &Context, _: ClusterRestore) -> Result<(), Failure<ClusterRestore>> {
        Ok(())
    }

    async fn list(_: &Context, _: &Value) -> Result<Vec<ClusterRestore>, Vec<Diagnostic>> {
        Ok(Vec::new())
    }
}

fn moment_problem(text: &str) -> Option<String> {
    text.parse::<Moment>().err().map(|_| format!("must be a time like 2026-12-25T14:05:00Z, a revision or \"latest\", not {text:?}"))
}
