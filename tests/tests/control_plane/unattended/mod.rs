//! Times to live, maintenance windows and reserved memory. `workloads/unattended.rs` has the parts that need nodes.

#![allow(clippy::unwrap_used, reason = "helpers of tests may panic")]

mod expiry;
mod memory;
mod terraform;
mod versions;

use std::time::Duration;

use serde_json::Value;
use wheelhouse_tests::{Tenant, observe, until};

const SOON: Duration = Duration::from_secs(120);

/// Waits for the last event of an automatic act in the account's log, and returns its user.
fn author_of_act(tenant: &Tenant, text: &str) -> String {
    let is_wanted = |event: &&Value| event["stage"] == "ResponseComplete" && event["annotations"].to_string().contains(text);
    until(&format!("the account's log has {text:?}"), SOON, || {
        let page = tenant.api().get("/v1/audit?limit=1000").json();
        observe(|| page.to_string());
        Some(page["items"].as_array()?.iter().find(is_wanted)?["user"]["username"].as_str()?.to_owned())
    })
}

fn until_notified(tenant: &Tenant, kind: &str) {
    until(&format!("{kind} fires"), SOON, || tenant.run(&["notification", "list"]).out.contains(kind).then_some(()));
}
