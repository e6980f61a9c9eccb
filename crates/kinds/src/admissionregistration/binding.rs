//! What both sorts of binding have in common: a policy's name, its parameters, and the requests that they narrow it to.

use k8s_openapi::api::admissionregistration::v1::{MatchResources, ParamRef};
use wheelhouse_meta::validation as names;

use super::{params, rules};
use crate::prelude::*;

pub const COLUMNS: &[Column] =
    &[table::NAME, table::text("PolicyName", "Name of the bound policy."), table::text("ParamRef", "Reference to the parameters."), table::AGE];

pub fn cells(policy: &str, parameters: &Option<ParamRef>) -> Vec<Value> {
    vec![policy.into(), params::cell(parameters)]
}

pub fn validate(policy: &str, parameters: &Option<ParamRef>, resources: &Option<MatchResources>) -> ErrorList {
    let mut errors = ErrorList::new();
    let path = Path::new("spec");
    // The policy need not exist.
    validation::required_name(policy, names::dns1123_subdomain, &path.child("policyName"), &mut errors);
    if let Some(reference) = parameters {
        params::validate(reference, &path.child("paramRef"), &mut errors);
    }
    if let Some(of) = resources {
        rules::match_resources(of, &path.child("matchResources"), &mut errors);
    }
    errors
}
