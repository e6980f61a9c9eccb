//! Where a clone comes from, and its release.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The source of a clone, and the age of what it got.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct ClonedFrom {
    /// ID of the source.
    #[schema(required)]
    pub id: String,
    /// Name of the source. Only reads of clusters have it, while the source exists or can be undeleted.
    pub cluster: Option<String>,
    /// The last change of the source that the clone has. Null until the clone is loaded, and after a restore of it.
    #[schema(format = DateTime)]
    pub objects_as_of: Option<String>,
    /// When the source's volumes had the files of the oldest copy that the clone's claims get. Null in the same cases, and without copies.
    #[schema(format = DateTime)]
    pub volumes_as_of: Option<String>,
}

/// How to release a cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct ReleaseRequest {
    /// Also resumes the CronJobs and unfinished Jobs that the clone has suspended. It works after an earlier release too.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub resume_jobs: bool,
}

/// What runs in a cluster once it is released.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ReleasePlan {
    /// The workloads, LoadBalancer Services and webhook configurations.
    pub items: Vec<ReleaseItem>,
    /// The cluster has more objects than were read.
    pub truncated: bool,
}

/// One object that acts once its cluster is released.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ReleaseItem {
    /// Such as `Deployment`.
    pub kind: String,
    /// Empty for a webhook configuration.
    pub namespace: String,
    /// Name of the object.
    pub name: String,
    /// The clone has suspended it, and it starts only with `resumeJobs`.
    pub suspended: bool,
}

impl ClonedFrom {
    /// The source's name, or else its ID.
    pub fn source(&self) -> &str {
        self.cluster.as_deref().unwrap_or(&self.id)
    }
}

impl ReleaseItem {
    /// `deployment/shop/web`
    pub fn path(&self) -> String {
        let parts = [self.kind.to_lowercase(), self.namespace.clone(), self.name.clone()];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/")
    }

    /// What the release does to it.
    pub fn fate(&self, resume_jobs: bool) -> &'static str {
        if self.suspended && !resume_jobs { "stays suspended" } else { "starts" }
    }
}
