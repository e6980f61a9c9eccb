//! EndpointSlices in a backup: observations of pods, unless a user wrote them for a Service without a selector.

use wheelhouse_meta::object::ObjectMeta;

use crate::framework::backup::{Backup, Meaning, Rank, is_for_add_ons, names_api_server, observed_if_controlled};

pub const RULES: Backup = Backup::intent(Rank::Configuration).except(managed);

fn managed(slice: &ObjectMeta) -> Option<Meaning> {
    match slice.labels.get("endpointslice.kubernetes.io/managed-by").map(String::as_str) {
        _ if names_api_server(slice) => Some(Meaning::Identity),
        _ if is_for_add_ons(slice) => Some(Meaning::Allocation),
        Some("endpointslice-controller.k8s.io" | "endpointslicemirroring-controller.k8s.io") => Some(Meaning::Observation),
        _ => observed_if_controlled(slice),
    }
}
