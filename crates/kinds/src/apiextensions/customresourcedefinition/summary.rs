//! What controllers read of a definition.

use std::sync::Arc;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceDefinitionNames, CustomResourceDefinitionStatus, CustomResourceSubresources,
};
use serde::Deserialize;

use super::reconcile::DEFINITIONS;
use crate::view::{Key, Record, View};

/// A CustomResourceDefinition without its schemas, whose typed form would keep megabytes in the view of every cluster that has it.
#[derive(Debug, Deserialize)]
pub struct Summary {
    pub spec: SummarySpec,
    #[serde(default)]
    pub status: CustomResourceDefinitionStatus,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct SummarySpec {
    pub group: String,
    pub names: CustomResourceDefinitionNames,
    pub versions: Vec<SummaryVersion>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct SummaryVersion {
    pub name: String,
    pub served: bool,
    pub storage: bool,
    pub subresources: Option<CustomResourceSubresources>,
}

impl Summary {
    /// The definition named `<plural>.<group>`.
    pub fn get(view: &View, name: &str) -> Option<Arc<Self>> {
        Self::of(view.record(&DEFINITIONS, &Key::cluster(name))?)
    }

    /// Decodes the record once. `None` if it is not a definition.
    pub fn of(record: &Record) -> Option<Arc<Self>> {
        record.partial()
    }
}
