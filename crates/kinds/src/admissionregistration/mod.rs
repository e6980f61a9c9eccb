//! `admissionregistration.k8s.io/v1`: webhooks and policies that look at requests.
//!
//! Both say with the same rules which requests they look at; both policies have parameters, conditions and variables in common.

mod binding;
pub mod client_config;
mod expressions;
pub(crate) mod params;
mod policy;
mod rules;
mod webhook;

pub mod mutatingadmissionpolicy;
pub mod mutatingadmissionpolicybinding;
pub mod mutatingwebhookconfiguration;
pub mod validatingadmissionpolicy;
pub mod validatingadmissionpolicybinding;
pub mod validatingwebhookconfiguration;

use crate::prelude::*;

pub use crate::framework::review_versions;

/// The group's name.
pub const GROUP: &str = "admissionregistration.k8s.io";

/// What all kinds of the group have in common.
const STRATEGY: Strategy = Strategy {
    metadata_on_update: MetadataCheck::Create,
    warnings: Some(crate::warnings::reserved_suffix),
    backup: Some(Backup::intent(Rank::Guard)),
    ..Strategy::DEFAULT
};

const fn info(kind: &'static str, plural: &'static str, singular: &'static str) -> KindInfo {
    KindInfo {
        categories: &["api-extensions"],
        generation: true,
        unconditional_update: false,
        ..KindInfo::cluster(GROUP, "v1", kind, plural, singular)
    }
}

/// Kubernetes keeps a suffix for the configurations that it reads from files.
pub(crate) fn reserved_name(object: &Value) -> Option<FieldError> {
    const WHY: &str = r#"names ending with ".static.k8s.io" are reserved for static manifest-based configurations and cannot be managed via the API"#;
    let name = object["metadata"]["name"].as_str().filter(|name| name.ends_with(".static.k8s.io"))?;
    Some(FieldError::invalid(&Path::new("metadata.name"), name, WHY))
}

fn gated_rules(object: &Value) -> Vec<GatedError> {
    Vec::from_iter(reserved_name(object).map(|error| GatedError::With(Gate::ManifestBasedAdmissionControlConfig, error)))
}
