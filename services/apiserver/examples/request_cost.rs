//! Processor time of one request in the API server alone: no sockets, no TLS, a store in memory.
//!
//! ```text
//! cargo run --release -p wheelhouse-apiserver --example request_cost -- [requests]
//! ```
//!
//! Prints one JSON line per kind of request. What the whole service takes beyond these is connections and replication.
//! `tools/instructions` runs this program under callgrind and counts the instructions between each two calls of [`cpu`].

#[path = "request_cost/workloads.rs"]
mod workloads;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use bytes::Bytes;
use http::{Method, Request};
use http_body_util::{BodyExt, Full};
use serde_json::json;
use wheelhouse_access::token::{Issuer, SigningKey};
use wheelhouse_apiserver::{ApiServer, Config, Credentials, Origin, Security, Shared, bootstrap};
use wheelhouse_base::SystemClock;
use wheelhouse_client::Identity;
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_pki::EcKey;
use wheelhouse_store::{MemoryStore, Store};

const REQUESTS: usize = 20_000;
/// Of the figure `event`, which is the cost of one delivered event and its share of the write.
const WATCHERS: usize = 500;
/// `event` makes one write for this many requests of the other kinds.
const REQUESTS_PER_WRITE: usize = 50;
const MAPS: &str = "/api/v1/namespaces/default/configmaps";

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let requests = std::env::args().nth(1).map_or(Ok(REQUESTS), |text| text.parse()).context("the number of requests")?;
    let store: Arc<dyn Store> = Arc::new(MemoryStore::default());
    let url = "https://kubernetes.default.svc".to_owned();
    let signing = SigningKey::from_pem(EcKey::generate()?.to_pem().as_bytes())?;
    let issuer = Issuer { url: url.clone(), audiences: vec![url], signing, retired: Vec::new() };
    let security = Security::new(store.clone(), Arc::new(SystemClock), Credentials::new(Vec::new(), issuer));
    let server = ApiServer::new(
        Config::default(),
        store,
        Shared::new(Catalogue::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED))),
        security,
    );
    bootstrap::run(&server).await?;
    // Whom RBAC has to find out about: bound to cluster-admin by a group.
    send(
        &server,
        &Identity::loopback(),
        Method::POST,
        "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings",
        encode(&json!({
            "metadata": {"name": "admins"},
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"},
            "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "Group", "name": "admins"}],
        })),
    )
    .await?;
    let user = Identity { user: "somebody".to_owned(), groups: ["admins", "system:authenticated"].map(String::from).to_vec() };
    let body = |n: usize| json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": format!("m{n}")}, "data": {"k": "v".repeat(900)}});
    let bodies: Vec<_> = (0..requests).map(|n| encode(&body(n))).collect();
    let patch = encode(&json!({"data": {"other": "value"}}));
    let paths: Vec<_> = (0..requests).map(|n| format!("{MAPS}/m{n}")).collect();

    let clock = cpu();
    for body in &bodies {
        send(&server, &user, Method::POST, MAPS, body.clone()).await?;
    }
    tell("create", requests, cpu() - clock);
    let clock = cpu();
    for path in &paths {
        send(&server, &user, Method::GET, path, Bytes::new()).await?;
    }
    tell("get", requests, cpu() - clock);
    let clock = cpu();
    for path in &paths {
        send(&server, &user, Method::PATCH, path, patch.clone()).await?;
    }
    tell("merge_patch", requests, cpu() - clock);
    events(&server, &user, &paths[..requests.div_ceil(REQUESTS_PER_WRITE)]).await?;
    workloads::measure(&server, &user, requests.div_ceil(REQUESTS_PER_WRITE)).await
}

/// Patches each object, and reads its event from every watcher before the next write. Events are never batched, so each run does the same work.
async fn events(server: &Arc<ApiServer>, user: &Identity, paths: &[String]) -> anyhow::Result<()> {
    let list: serde_json::Value = serde_json::from_slice(&send(server, user, Method::GET, &format!("{MAPS}?limit=1"), Bytes::new()).await?)?;
    let from = list["metadata"]["resourceVersion"].as_str().context("the list has no resourceVersion")?;
    let mut watches = Vec::new();
    for _ in 0..WATCHERS {
        let request = Request::get(format!("{MAPS}?watch=true&resourceVersion={from}")).extension(user.clone()).body(Full::new(Bytes::new()))?;
        let response = server.handle(Origin::InProcess, request).await;
        ensure!(response.status().is_success(), "failed to watch: {}", response.status());
        watches.push(response.into_body());
    }
    let patch = encode(&json!({"data": {"other": "watched"}}));

    let clock = cpu();
    for path in paths {
        send(server, user, Method::PATCH, path, patch.clone()).await?;
        for watch in &mut watches {
            loop {
                let frame = watch.frame().await.context("a watch ended")?.map_err(|error| anyhow::anyhow!("a watch failed: {error:?}"))?;
                if frame.data_ref().is_some_and(|data| data.ends_with(b"\n")) {
                    break;
                }
            }
        }
    }
    tell("event", paths.len() * WATCHERS, cpu() - clock);
    Ok(())
}

fn encode(body: &serde_json::Value) -> Bytes {
    Bytes::from(body.to_string())
}

async fn send(server: &Arc<ApiServer>, user: &Identity, method: Method, path: &str, body: Bytes) -> anyhow::Result<Bytes> {
    let content_type = if method == Method::PATCH { "application/merge-patch+json" } else { "application/json" };
    exchange(server, Request::builder().method(method).uri(path).header("content-type", content_type).extension(user.clone()).body(Full::new(body))?)
        .await
}

async fn exchange(server: &Arc<ApiServer>, request: Request<Full<Bytes>>) -> anyhow::Result<Bytes> {
    let (parts, body) = server.handle(Origin::InProcess, request).await.into_parts();
    let answer = body.collect().await.map_err(|error| anyhow::anyhow!("an answer broke off: {error:?}"))?.to_bytes();
    ensure!(parts.status.is_success(), "{}: {}", parts.status, String::from_utf8_lossy(&answer));
    Ok(answer)
}

/// Processor time of this thread so far, which does all the work. Zero where the kernel does not tell.
#[inline(never)]
fn cpu() -> Duration {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    Duration::from_nanos(text.split(' ').next().and_then(|nanos| nanos.parse().ok()).unwrap_or(0))
}

fn tell(name: &str, requests: usize, spent: Duration) {
    let each = spent.as_secs_f64() * 1e6 / requests as f64;
    let value = (each * 100.0).round() / 100.0;
    println!("{}", json!({"name": format!("request_cost_{name}"), "unit": "us of processor time", "value": value, "operations": requests}));
}
