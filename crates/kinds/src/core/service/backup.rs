//! Services in a backup: intent. A load balancer belongs to the cluster that created it.

use serde_json::{Value, json};

use crate::framework::backup::{Backup, Meaning, Rank, is_for_add_ons, names_api_server};

/// The API server's own Services stay together with their IPAddresses.
pub const RULES: Backup = Backup::intent(Rank::Configuration)
    .except(|service| (names_api_server(service) || is_for_add_ons(service)).then_some(Meaning::Allocation))
    .detached_by(forget_load_balancer);

fn forget_load_balancer(service: &mut Value) {
    if service["spec"]["type"] == "LoadBalancer" {
        service["status"] = json!({"loadBalancer": {}});
    }
}
