//! Audit logs, their destinations, metrics, notifications and usage.

#![allow(clippy::unwrap_used, reason = "helpers of tests may panic")]

mod account;
mod destinations;
mod log;
mod losses;
mod metrics;
mod operator;
pub mod prometheus;
mod support;
mod usage;

use std::time::Duration;

use serde_json::Value;
use wheelhouse_tests::{Https, until};

const SOON: Duration = Duration::from_secs(120);

/// All pages of a log of the tenant API, such as `/v1/audit` or `/v1/clusters/shop/audit?verb=delete`. Retries while it is unavailable.
fn events(api: &Https, path: &str) -> Vec<Value> {
    let (mut all, mut url) = (Vec::new(), path.to_owned());
    loop {
        let page = until("the log is readable", SOON, || Some(api.get(url.as_str())).filter(|answer| answer.status == 200)).json();
        all.extend(page["items"].as_array().cloned().unwrap_or_default());
        if page["more"] != true {
            return all;
        }
        url = format!("{path}{}after={}", if path.contains('?') { '&' } else { '?' }, page["after"]);
    }
}

/// Waits for the first event of a log that `is_wanted` accepts.
fn until_event(api: &Https, path: &str, what: &str, is_wanted: impl Fn(&Value) -> bool) -> Value {
    until(what, SOON, || events(api, path).into_iter().find(&is_wanted))
}

/// Waits for `count` changes by the operator in an account's log, and returns all that it has. Repeated events count once.
fn until_operator_changes(api: &Https, count: usize) -> Vec<Value> {
    until("the operator's changes are in the log", SOON, || {
        let mut all = events(api, "/v1/audit?user=wheelhouse:operator&resource=tenants");
        all.retain(|event| event["verb"] == "update");
        all.dedup_by_key(|event| event["auditID"].clone());
        (all.len() >= count).then(|| all.iter().map(|event| serde_json::from_str(annotation(event, "changes")).unwrap()).collect())
    })
}

/// An event's annotation `wheelhouse.dev/NAME`; empty if it is absent.
fn annotation<'a>(event: &'a Value, name: &str) -> &'a str {
    event["annotations"][format!("wheelhouse.dev/{name}")].as_str().unwrap_or_default()
}
