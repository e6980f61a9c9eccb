//! The time from a request that removes a member or revokes a key until every replica has closed the caller's watch and answers 401.
//!
//! Meanwhile a writer and watches use a certificate, which none of this may disturb.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use futures::future::try_join_all;
use http::{Method, StatusCode};
use serde_json::json;
use tokio::runtime::Runtime;
use wheelhouse_client::{Client, ListOptions, Watcher};
use wheelhouse_tests::identity::Account;
use wheelhouse_tests::{Https, Kubectl, Request, Traffic};

use super::{CLUSTER, replica_clients};
use crate::figure::{Figure, percentile};

/// Each figure takes this many rounds, or as many as fit in [`TIME`].
const ROUNDS: usize = 100;
const TIME: Duration = Duration::from_secs(25);

/// A caller that keeps its access this long ends the part.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Between two requests to a replica that has closed the watch.
const PAUSE: Duration = Duration::from_millis(5);

const WATCHES: usize = 6;

pub fn run(runtime: &Runtime, account: &Account, certificate: &Kubectl) -> Result<()> {
    let server = certificate.https();
    let mut traffic = runtime.block_on(Traffic::start(&certificate.kubeconfig(), WATCHES))?;
    measure("member_removal", |round| {
        let user = format!("leaver-{round}");
        let member = account.add_user(&user, "viewer", &["*"]);
        time_to_refuse(runtime, account, &server, &account.log_in(&user, &[]), &format!("/v1/members/{member}"))
    })?;
    measure("key_revocation", |_| {
        let key = account.api.post("/v1/api-keys", json!({"role": "viewer", "clusters": ["*"]})).json();
        let field = |name: &str| key[name].as_str().context("a new key lacks a field");
        time_to_refuse(runtime, account, &server, &account.api.with_bearer(field("key")?), &format!("/v1/api-keys/{}", field("id")?))
    })?;
    let faults = runtime.block_on(traffic.faults());
    let faults = [faults.failed_requests, faults.broken_watches].concat();
    Figure::new("certificate_faults_during_removals", faults.len() as f64, "requests and watches").target("0").note(faults.first().cloned()).print();
    Ok(())
}

fn measure(name: &str, round: impl Fn(usize) -> Result<Duration>) -> Result<()> {
    let started = Instant::now();
    let times = (0..ROUNDS).take_while(|_| started.elapsed() < TIME).map(round).collect::<Result<Vec<_>>>()?;
    Figure::time(format!("{name}_p50"), percentile(&times, 50)).print();
    Figure::time(format!("{name}_p99"), percentile(&times, 99)).target("<= 2000").note(Some(format!("{} rounds", times.len()))).print();
    Ok(())
}

/// Opens a watch of `caller` on each replica, and then deletes `path` in the tenant API. The time includes the start of curl.
fn time_to_refuse(runtime: &Runtime, account: &Account, server: &Https, caller: &Https, path: &str) -> Result<Duration> {
    let options = ListOptions { field_selector: "metadata.name=absent".into(), ..ListOptions::default() };
    let mut replicas = Vec::new();
    for client in replica_clients(server, &account.cluster_token(caller, CLUSTER))? {
        let watcher = runtime.block_on(client.api("", "v1", "configmaps", "default").watch(&options)).context("opening a watch")?;
        replicas.push(runtime.spawn(until_refused(client, watcher)));
    }
    let started = Instant::now();
    let deleted = account.api.send(&Request::new("DELETE", path, ""));
    ensure!((200..300).contains(&deleted.status), "DELETE {path}: {deleted:?}");
    let ends =
        runtime.block_on(async { tokio::time::timeout(TIMEOUT, try_join_all(replicas)).await }).context("a replica still serves the caller")??;
    Ok(ends.into_iter().map(|end| end.saturating_duration_since(started)).max().unwrap_or_default())
}

async fn until_refused(client: Client, mut watcher: Watcher) -> Instant {
    while watcher.next().await.is_some_and(|event| event.is_ok()) {}
    let request = || client.send(Method::GET, "/api/v1/namespaces/default", None, Bytes::new());
    // The first request may meet the connection that is closing.
    while !request().await.is_ok_and(|response| response.status() == StatusCode::UNAUTHORIZED) {
        tokio::time::sleep(PAUSE).await;
    }
    Instant::now()
}
