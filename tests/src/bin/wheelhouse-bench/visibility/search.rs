//! The time to search the last hour of a log through the tenant API, over all pages. `SEARCH_EVENTS` sets the size of the log.
//!
//! The events come from real requests, two from each. They take a minute or two, so they are in fewer segments than those of a whole hour.
//! `SEARCH_SECONDS=3500` spreads them over that time.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use futures::{StreamExt, stream};
use serde_json::Value;
use tokio::runtime::Runtime;
use wheelhouse_base::{Clock, SystemClock, Timestamp, rfc3339};
use wheelhouse_client::kubeconfig;
use wheelhouse_tenant_types::AuditQuery;
use wheelhouse_tests::trail::author;
use wheelhouse_tests::{Service, observe, until};

use super::{CLUSTER, account_with_cluster, size};
use crate::account::Account;
use crate::figure::{Figure, percentile};

const RUNS: usize = 3;

/// One of this many requests is the rare user's.
const RARE: u64 = 20_000;
const STORED_LIMIT: Duration = Duration::from_secs(60);

pub fn run(runtime: &Runtime) -> Result<()> {
    let wanted = size("SEARCH_EVENTS", 1_000_000)? as u64;
    let service = Service::start();
    let account = account_with_cluster(runtime, &service, Some("Metadata"))?;
    // Each kubeconfig is a user of its own.
    let rare = account.kubectl(CLUSTER).kubeconfig();
    let (usual, rarely) = (kubeconfig::client(&account.kubectl(CLUSTER).kubeconfig())?, kubeconfig::client(&rare)?);
    let (requests, seconds, began) = (wanted.div_ceil(2), size("SEARCH_SECONDS", 1)? as f64, tokio::time::Instant::now());
    let request = async |number: u64| {
        tokio::time::sleep_until(began + Duration::from_secs_f64(seconds * number as f64 / requests as f64)).await;
        let is_rare = number.is_multiple_of(RARE);
        let answer = if is_rare { &rarely } else { &usual }.read::<Value>("/api/v1/namespaces/default").await;
        (2 * u64::from(answer.is_ok()), usize::from(is_rare))
    };
    let sum = async |total: (u64, usize), (events, rare): (u64, usize)| (total.0 + events, total.1 + rare);
    let (events, rare_requests) = runtime.block_on(stream::iter(0..requests).map(request).buffer_unordered(64).fold((0, 0), sum));
    let took = began.elapsed();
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
        let note = format!("{stored} events of {took:.0?}, {pages} pages, {found} requests found; runs: {times:.2?}");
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
