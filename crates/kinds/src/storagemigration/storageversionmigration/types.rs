//! The typed form of a StorageVersionMigration.

use std::fmt;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, ObjectMeta};
use serde::{Deserialize, Serialize};

use crate::framework::own_type::resource;

pub(super) const RUNNING: &str = "Running";
pub(super) const SUCCEEDED: &str = "Succeeded";
pub(super) const FAILED: &str = "Failed";

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct StorageVersionMigration {
    pub metadata: ObjectMeta,
    pub spec: StorageVersionMigrationSpec,
    pub status: Option<StorageVersionMigrationStatus>,
}

resource!(StorageVersionMigration, "storagemigration.k8s.io", "storageversionmigrations", k8s_openapi::ClusterResourceScope, status);

/// Immutable.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StorageVersionMigrationSpec {
    pub resource: GroupResource,
}

/// Displays as `deployments.apps`, which is also the name of a custom resource's definition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct GroupResource {
    /// Empty for the core group.
    pub group: String,
    pub resource: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StorageVersionMigrationStatus {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub conditions: Option<Vec<Condition>>,
    /// The cluster's revision when the migration began. Immutable once it is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource_version: Option<String>,
}

impl StorageVersionMigration {
    pub fn conditions(&self) -> &[Condition] {
        self.status.as_ref().and_then(|status| status.conditions.as_deref()).unwrap_or_default()
    }

    /// Whether the condition of this type is true.
    pub fn is(&self, condition_type: &str) -> bool {
        self.conditions().iter().any(|condition| condition.type_ == condition_type && condition.status == "True")
    }

    pub(super) fn has_ended(&self) -> bool {
        self.is(SUCCEEDED) || self.is(FAILED)
    }

    pub(super) fn resource_version(&self) -> &str {
        self.status.as_ref().and_then(|status| status.resource_version.as_deref()).unwrap_or_default()
    }
}

impl fmt::Display for GroupResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.group.is_empty() { f.write_str(&self.resource) } else { write!(f, "{}.{}", self.resource, self.group) }
    }
}
