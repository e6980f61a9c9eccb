//! Data source `wheelhouse_cluster_backups`: the periods to which a cluster can be restored.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use wheelhouse_base::{Revision, Span, rfc3339};

use crate::framework::{Attribute, Context, DataSource, Diagnostic, Failure, Kind, Schema};
use crate::resources::cluster::CLUSTER_NAME;
use crate::service::{self, SHORT, explain, patiently};

pub struct ClusterBackupsData;

#[derive(Serialize, Deserialize)]
pub struct ClusterBackups {
    cluster: String,
    enabled: Option<bool>,
    lag_seconds: Option<i64>,
    periods: Option<Vec<Period>>,
}

#[derive(Serialize, Deserialize)]
struct Period {
    from_time: String,
    from_revision: Revision,
    to_time: String,
    to_revision: Revision,
}

#[async_trait]
impl DataSource for ClusterBackupsData {
    const NAME: &'static str = "cluster_backups";
    type State = ClusterBackups;

    fn schema() -> Schema {
        let period = vec![
            Attribute::text("from_time", "Start of the period in RFC 3339 format.").computed(),
            Attribute::number("from_revision", "First revision of the period.").computed(),
            Attribute::text("to_time", "End of the period in RFC 3339 format.").computed(),
            Attribute::number("to_revision", "Last revision of the period.").computed(),
        ];
        Schema::new(
            "Lists the periods to which a cluster can be restored or from which it can be cloned.",
            vec![
                Attribute::text("cluster", "Name of the cluster.").required().check(CLUSTER_NAME),
                Attribute::new("enabled", Kind::Bool, "Whether the service keeps backups.").computed(),
                Attribute::number("lag_seconds", "Age of the oldest change that is not archived yet, rounded up.").computed(),
                Attribute::new("periods", Kind::Objects(period), "Oldest first. Both ends belong to a period. Empty while the cluster is suspended.")
                    .computed(),
            ],
        )
    }

    async fn read(cx: &Context, wanted: ClusterBackups) -> Result<ClusterBackups, Failure<ClusterBackups>> {
        let summary = format!("Failed to list the backups of cluster {}", wanted.cluster);
        let failed = |error| explain(cx, &summary, error);
        if service::cluster(cx, &wanted.cluster).await.map_err(failed)?.suspended {
            cx.warn(Diagnostic::warning(format!("Cluster {} is suspended", wanted.cluster), "Its backups cannot be listed until it is resumed."));
            return Ok(ClusterBackups { periods: Some(Vec::new()), ..wanted });
        }
        let status = patiently(cx, SHORT, || cx.api.backup(&wanted.cluster)).await.map_err(failed)?.value;
        Ok(ClusterBackups {
            cluster: wanted.cluster,
            enabled: Some(status.enabled),
            lag_seconds: Some(status.lag_seconds.ceil() as i64),
            periods: Some(status.spans.into_iter().map(Period::from).collect()),
        })
    }
}

impl From<Span> for Period {
    fn from(Span { from, to }: Span) -> Self {
        Self { from_time: rfc3339(from.time), from_revision: from.revision, to_time: rfc3339(to.time), to_revision: to.revision }
    }
}
