//! Opens maintenance windows, reads what they did, and lets clusters expire within seconds.

use std::process::Command;
use std::time::Duration;

use serde_json::Value;
use wheelhouse_base::{Clock, SystemClock, Timestamp, rfc3339};

use crate::{Ran, Service, Tenant, binary, observe, until};

/// Covers an agent's trial on two nodes.
const LIMIT: Duration = Duration::from_secs(300);

/// The setting for a window that is in its second half at `now`, so every cluster starts at once.
pub fn open_window(now: Timestamp) -> String {
    let time = |hours: i64| {
        let minute = (now.as_secs() / 60 + 60 * hours).rem_euclid(24 * 60);
        format!("{:02}:{:02}", minute / 60, minute % 60)
    };
    format!("maintenanceWindow=daily {}-{} UTC", time(-3), time(1))
}

/// A task of the `last` or the `next` window, or null.
pub fn task(tenant: &Tenant, cluster: &str, window: &str, name: &str) -> Value {
    let shown: Value = serde_json::from_str(&tenant.run(&["cluster", "maintenance", cluster, "-o", "json"]).out).unwrap_or_default();
    observe(|| shown.to_string());
    shown[window]["tasks"].as_array().into_iter().flatten().find(|task| task["name"] == name).cloned().unwrap_or_default()
}

/// Waits until the last window's task has this state, and `text` in its message.
pub fn until_task(tenant: &Tenant, cluster: &str, name: &str, state: &str, text: &str) {
    let is_wanted = |task: &Value| task["state"] == state && task["message"].as_str().is_some_and(|message| message.contains(text));
    until(&format!("the task {name} of {cluster} is {state} with {text:?}"), LIMIT, || Some(task(tenant, cluster, "last", name)).filter(is_wanted));
}

/// Runs an operator's command.
pub fn operator(service: &Service, args: &[&str]) -> Ran {
    let output = Command::new(binary("wheelhouse")).args(args).env("WHEELHOUSE_SYSTEM_KUBECONFIG", service.operator().path()).output();
    Ran::of_output(output.expect("the CLI starts"))
}

/// Ends the three days of the agent with this digest, or of any.
pub fn approve_agent(service: &Service, sha256: &str) {
    until("the hosts offer the agent", LIMIT, || operator(service, &["host", "agents"]).out.contains(sha256).then_some(()));
    until("the agent is approved", LIMIT, || (operator(service, &["host", "agents", "--approve"]).code == 0).then_some(()));
}

/// Sets a setting as the operator does.
pub fn annotate(service: &Service, tenant: &Tenant, cluster: &str, setting: &str) -> Ran {
    let namespace = format!("tenant-{}", tenant.api().get("/v1/tenants/me").json()["id"].as_str().unwrap_or_default());
    service.operator().run(&["annotate", "cluster", cluster, "-n", &namespace, "--overwrite", &format!("settings.fleet.wheelhouse.dev/{setting}")])
}

/// A tenant cannot ask for less than a minute. Returns the expiry.
pub fn expire_in(service: &Service, tenant: &Tenant, cluster: &str, seconds: i64) -> Timestamp {
    until("the expiry is set", LIMIT, || {
        let at = Timestamp::from_secs(SystemClock.now().as_secs() + seconds);
        (annotate(service, tenant, cluster, &format!("expiresAt={}", rfc3339(at))).code == 0).then_some(at)
    })
}
