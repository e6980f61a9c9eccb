//! What controllers read of a definition.

use std::sync::Arc;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{CustomResourceDefinitionNames, CustomResourceDefinitionStatus};
use serde::Deserialize;

use crate::view::Record;

/// A CustomResourceDefinition without its schemas, whose typed form would keep megabytes in the view of every cluster that has it.
#[derive(Debug, Deserialize)]
pub struct Summary {
    pub spec: SummarySpec,
    #[serde(default)]
    pub status: CustomResourceDefinitionStatus,
}

#[derive(Debug, Deserialize)]
pub struct SummarySpec {
    pub group: String,
    pub names: CustomResourceDefinitionNames,
}

impl Summary {
    /// Decodes the record once. `None` if it is not a definition.
    pub fn of(record: &Record) -> Option<Arc<Self>> {
        record.partial()
    }
}
