//! The time to search the last hour of a log through the tenant API, over all pages. `SEARCH_EVENTS` sets the size of the log.
//!
//! The events come from real requests, two from each. They take a minute or two, so they are in fewer segments than those of a whole hour.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::Value;
use tokio::runtime::Runtime;
use wheelhouse_base::{Clock, SystemClock, Timestamp, rfc3339};
use wheelhouse_client::kubeconfig;
use wheelhouse_tenant_client::types::AuditQuery;
use wheelhouse_tests::trail::author;
use wheelhouse_tests::{Service, observe, until};

use super::{CLUSTER, account_with_cluster, size};
use crate::account::Account;
use crate::figure::{Figure, percentile};
use crate::go_load::GoLoad;

const RUNS: usize = 3;
const STORED_LIMIT: Duration = Duration::from_secs(60);

pub fn run(runtime: &Runtime) -> Result<()> {
    let wanted = size("SEARCH_EVENTS", 1_000_000)? as u64;
    let service = Service::start();
    let account = account_with_cluster(runtime, &service, Some("Metadata"))?;
    // Each kubeconfig is a user of its own.
    let rare = account.kubectl(CLUSTER).kubeconfig();
    let mut load = GoLoad::start(&[account.kubectl(CLUSTER).path().to_owned()], &["-time=3s".to_owned()])?;
    load.flawless_step("prepare get")?;
    let (client, mut events, mut rare_requests) = (kubeconfig::client(&rare)?, 0, 0);
    while events < wanted {
        runtime.block_on(client.read::<Value>("/api/v1/namespaces/default"))?;
        rare_requests += 1;
        events += 2 * load.flawless_step("get")?.operations;
    }
    let stored = until("the log has all events", STORED_LIMIT, || {
        let end = runtime.block_on(account.api().audit(Some(CLUSTER), &AuditQuery { last: Some(1), ..AuditQuery::default() })).map(|page| page.after);
        observe(|| format!("{end:?} of {events}"));
        end.ok().filter(|end| *end >= events)
    });

    let hour = AuditQuery { from: Some(rfc3339(Timestamp::from_secs(SystemClock.now().as_secs() - 3600))), ..AuditQuery::default() };
    // Blocks have marks for users, and none for groups.
    let searches = [
        ("rare_user", AuditQuery { user: Some(author(&rare)), ..hour.clone() }, rare_requests),
        ("unmarked_filter", AuditQuery { group: Some("nobody".to_owned()), ..hour }, 0),
    ];
    for (name, query, expected) in searches {
        let (mut times, mut outcome) = (Vec::new(), (0, 0));
        for _ in 0..RUNS {
            let started = Instant::now();
            outcome = runtime.block_on(search(&account, query.clone()))?;
            times.push(started.elapsed());
        }
        let (found, pages) = outcome;
        let note = format!("{stored} events, {pages} pages, {found} requests found; runs: {times:.2?}");
        Figure::time(format!("audit_search_{name}_p50"), percentile(&times, 50)).target("<= 2000").note(Some(note)).print();
        ensure!(found == expected, "the search {name} found {found} requests instead of {expected}");
    }
    Ok(())
}

/// Returns the numbers of completed requests and of pages.
async fn search(account: &Account, mut query: AuditQuery) -> Result<(usize, usize)> {
    let (mut found, mut pages) = (0, 0);
    loop {
        let page = account.api().audit(Some(CLUSTER), &query).await?;
        found += page.events().iter().filter(|event| event.stage == "ResponseComplete").count();
        pages += 1;
        if !page.more {
            return Ok((found, pages));
        }
        query.after = Some(page.after);
    }
}
