//! Groups that belong to the Kubernetes community need an annotation that says whether it approved the API (KEP-2337).

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_meta::gotext::quote;
use wheelhouse_meta::strfmt;

const PROTECTED: [&str; 2] = [".k8s.io", ".kubernetes.io"];
const ANNOTATION: &str = "api-approved.kubernetes.io";

/// What the annotation says.
pub enum Approval<'a> {
    Approved(&'a str),
    Unapproved(&'a str),
    Invalid(&'a str),
    Missing,
}

impl<'a> Approval<'a> {
    /// `None` for a group that is not protected.
    pub fn of(group: &str, metadata: &'a ObjectMeta) -> Option<Self> {
        let has_host = |url: &str| url.split_once("://").is_some_and(|(_, rest)| !rest.is_empty() && !rest.starts_with('/'));
        let approval = match metadata.annotations.as_ref().and_then(|annotations| annotations.get(ANNOTATION)).map_or("", String::as_str) {
            "" => Self::Missing,
            reason if reason.starts_with("unapproved") => Self::Unapproved(reason),
            url if has_host(url) && strfmt::is_valid("uri", url) => Self::Approved(url),
            other => Self::Invalid(other),
        };
        PROTECTED.iter().any(|suffix| format!(".{group}").ends_with(suffix)).then_some(approval)
    }

    /// Status, reason and message of the condition `KubernetesAPIApprovalPolicyConformant`.
    pub fn condition(&self) -> (bool, &'static str, String) {
        let policy = "https://github.com/kubernetes/enhancements/pull/1111";
        let demand = |detail: &str| format!("protected groups must have approval annotation \"{ANNOTATION}\"{detail}, see {policy}");
        match self {
            Self::Approved(url) => (true, "ApprovedAnnotation", format!("approved in {url}")),
            Self::Unapproved(reason) => (false, "UnapprovedAnnotation", format!("not approved: {}", quote(reason))),
            Self::Invalid(_) => (false, "InvalidAnnotation", demand(" with either a URL or a reason starting with \"unapproved\"")),
            Self::Missing => (false, "MissingAnnotation", demand("")),
        }
    }
}

pub fn check(definition: &CustomResourceDefinition) -> Option<FieldError> {
    let approval = Approval::of(&definition.spec.group, &definition.metadata)?;
    let (_, _, message) = approval.condition();
    let annotations = Path::new("metadata.annotations");
    match approval {
        Approval::Missing => Some(FieldError::required(&annotations.key(ANNOTATION), message)),
        Approval::Invalid(value) => Some(FieldError::invalid(&annotations.key(ANNOTATION), value, message)),
        Approval::Approved(_) | Approval::Unapproved(_) => None,
    }
}
