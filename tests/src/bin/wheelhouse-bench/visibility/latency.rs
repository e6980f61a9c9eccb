//! The time from a request until a follower of the log reads its event, and until a webhook has it. `LATENCY_SECONDS` is the length of the load.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::Value;
use tokio::runtime::Runtime;
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_tenant_types::AuditQuery;
use wheelhouse_tests::trail::{Acknowledged, Trail};

use super::traffic::Traffic;
use super::{CLUSTER, size, start};
use crate::account::Account;
use crate::figure::{Figure, percentile};

/// After the load. An event that has not arrived by then counts with this time.
const LIMIT: Duration = Duration::from_secs(30);

/// When each event was read, by verb and object name.
#[derive(Default)]
struct Follower {
    after: u64,
    read: HashMap<(String, String), Timestamp>,
}

pub fn run(runtime: &Runtime) -> Result<()> {
    let (length, mut trail) = (Duration::from_secs(size("LATENCY_SECONDS", 15)? as u64), Trail::start());
    let service = start(vec![trail.allowance()]);
    let tenant = service.tenant("bench");
    trail.subscribe(&tenant.api());
    let account = Account::of(tenant)?;
    runtime.block_on(account.create(CLUSTER))?;

    let (traffic, started, mut follower) = (Traffic::start(runtime, &account.kubectl(CLUSTER).kubeconfig()), Instant::now(), Follower::default());
    while started.elapsed() < length {
        runtime.block_on(follower.poll(&account))?;
    }
    let requests = runtime.block_on(traffic.stop())?;
    ensure!(!requests.is_empty(), "no request succeeded");
    while started.elapsed() < length + LIMIT {
        let log = trail.log(CLUSTER);
        if requests.iter().all(|request| follower.time_of(request).is_some() && log.event_of(request).is_some()) {
            break;
        }
        runtime.block_on(follower.poll(&account))?;
    }
    let log = trail.log(CLUSTER);
    report("audit_readable", &requests, |request| follower.time_of(request));
    report("audit_delivered", &requests, |request| log.event_of(request).map(|event| event.at));
    Ok(())
}

impl Follower {
    async fn poll(&mut self, account: &Account) -> Result<()> {
        let query = AuditQuery { after: Some(self.after), limit: Some(1000), wait: Some(1), ..AuditQuery::default() };
        let page = account.api().audit(Some(CLUSTER), &query).await?;
        let now = SystemClock.now();
        for item in &page.items {
            let event: Value = serde_json::from_str(item.get())?;
            let [verb, name] = [&event["verb"], &event["objectRef"]["name"]].map(|text| text.as_str().unwrap_or_default().to_owned());
            self.read.entry((verb, name)).or_insert(now);
        }
        self.after = page.after;
        Ok(())
    }

    fn time_of(&self, request: &Acknowledged) -> Option<Timestamp> {
        self.read.get(&(request.verb.to_owned(), request.name.clone())).copied()
    }
}

fn report(name: &str, requests: &[Acknowledged], arrival: impl Fn(&Acknowledged) -> Option<Timestamp>) {
    let times: Vec<Duration> = requests.iter().map(|request| arrival(request).map_or(LIMIT, |at| at.since(request.sent))).collect();
    let note = format!("{} requests, {} without an event", requests.len(), requests.iter().filter(|request| arrival(request).is_none()).count());
    Figure::time(format!("{name}_p50"), percentile(&times, 50)).print();
    Figure::time(format!("{name}_p99"), percentile(&times, 99)).target("<= 10000").note(Some(note)).print();
}
