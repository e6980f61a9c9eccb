//! Endpoints in a backup: observations of pods, unless a user wrote them for a Service without a selector.

use wheelhouse_meta::object::ObjectMeta;

use crate::framework::backup::{Backup, Meaning, Rank, is_for_add_ons, names_api_server, observed_if_controlled};

pub const RULES: Backup = Backup::intent(Rank::Configuration).except(managed);

fn managed(endpoints: &ObjectMeta) -> Option<Meaning> {
    if names_api_server(endpoints) {
        return Some(Meaning::Identity);
    }
    if is_for_add_ons(endpoints) {
        return Some(Meaning::Allocation);
    }
    let has_manager = endpoints.labels.contains_key("endpoints.kubernetes.io/managed-by");
    has_manager.then_some(Meaning::Observation).or_else(|| observed_if_controlled(endpoints))
}
