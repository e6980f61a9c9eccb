//! Services in a backup: intent. A load balancer belongs to the cluster that created it.

use serde_json::{Value, json};

use crate::framework::backup::{Backup, Meaning, Rank, names_api_server};

/// The API server's own Service stays together with its IPAddress.
pub const RULES: Backup =
    Backup::intent(Rank::Configuration).except(|service| names_api_server(service).then_some(Meaning::Allocation)).detached_by(forget_load_balancer);

fn forget_load_balancer(service: &mut Value) {
    if service["spec"]["type"] == "LoadBalancer" {
        service["status"] = json!({"loadBalancer": {}});
    }
}
