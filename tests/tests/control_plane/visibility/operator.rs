//! What operators see of hosts and tenants, one trace across the programs, and what tenants are notified of.

use std::convert::Infallible;
use std::sync::Arc;

use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Response};
use http_body_util::{BodyExt, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use serde_json::{Value, json};
use wheelhouse_kinds::fleet::tenant_namespace;
use wheelhouse_tests::{Https, Kubectl, Options, Ran, Service, Tenant, until};

use super::{SOON, annotation, until_event, until_operator_changes};

/// Its trace ID is `wheelhouse-trace` in hexadecimal, so that it can be found in the exported bytes.
const TRACEPARENT: &str = "traceparent: 00-776865656c686f7573652d7472616365-00f067aa0ba902b7-01";

const HISTORY: &str = "/v1/audit?notifications=true";

struct World {
    service: Service,
    tenant: Tenant,
    api: Https,
    account: String,
    /// The ID of the cluster `shop`.
    cluster: String,
}

/// An OTLP collector that keeps each export as text. Protobuf leaves strings as they are.
struct Collector {
    url: String,
    exports: Arc<Mutex<Vec<String>>>,
    _runtime: tokio::runtime::Runtime,
}

#[test]
fn operator_sees_capacity_and_traces_and_tenant_is_notified() {
    let collector = Collector::start();
    let environment = vec![
        ("OTEL_EXPORTER_OTLP_ENDPOINT", collector.url.clone()),
        ("OTEL_TRACES_SAMPLER_ARG", "0".into()),
        ("OTEL_BSP_SCHEDULE_DELAY", "100".into()),
    ];
    let service = Service::start_with(Options { environment, ..Options::default() });
    let tenant = service.tenant("acme");
    tenant.create_cluster("shop");
    let api = tenant.api();
    let id_of = |path: &str| api.get(path).json()["id"].as_str().unwrap().to_owned();
    let (account, cluster) = (id_of("/v1/tenants/me"), id_of("/v1/clusters/shop"));
    let world = World { service, tenant, api, account, cluster };

    one_trace_crosses_tenant_api_endpoint_and_host(&world, &collector);
    hosts_report_their_capacity(&world);
    operators_access_is_notified(&world);
    expiring_key_fires_and_resolves(&world);
    quota_and_suspension_have_commands(&world);
}

impl World {
    fn as_operator(&self, arguments: &[&str]) -> Ran {
        let kubeconfig = self.service.operator().path().to_string_lossy().into_owned();
        self.tenant.run(&[arguments, &["--kubeconfig", kubeconfig.as_str()][..]].concat())
    }

    /// Waits until `notification list` has one of this type and state.
    fn until_listed(&self, kind: &str, state: &str) -> Value {
        until("the notification is listed", SOON, || {
            let list = self.tenant.run(&["notification", "list", "-o", "json"]).json();
            list["items"].as_array()?.iter().find(|item| item["type"] == kind && item["state"] == state).cloned()
        })
    }

    fn until_logged(&self, kind: &str, state: &str) -> Value {
        let is_wanted = |event: &Value| annotation(event, "notification") == kind && annotation(event, "state") == state;
        until_event(&self.api, HISTORY, "the notification is in the account's log", is_wanted)
    }
}

fn one_trace_crosses_tenant_api_endpoint_and_host(world: &World, collector: &Collector) {
    assert_eq!(world.api.adding_header(TRACEPARENT).get("/v1/clusters/shop/node-tokens").status, 200);
    // The attribute `cluster` with a string value.
    let length = u8::try_from(world.cluster.len()).unwrap();
    let of_cluster = format!("cluster\x12{}\n{}{}", char::from(length + 2), char::from(length), world.cluster);
    for (program, span) in [("wheelhouse-api", "node-tokens"), ("wheelhouse-endpoint", of_cluster.as_str()), ("wheelhouse-host", of_cluster.as_str())]
    {
        let is_wanted = |export: &String| [program, span, "wheelhouse-trace", "host.name"].iter().all(|text| export.contains(*text));
        until(&format!("{program} exports its span"), SOON, || collector.exports.lock().iter().any(is_wanted).then_some(()));
    }
    assert!(collector.exports.lock().iter().all(|export| export.contains("wheelhouse-trace")), "a ratio of 0 samples nothing else");
}

fn hosts_report_their_capacity(world: &World) {
    let list = world.as_operator(&["host", "list", "-o", "json"]).json();
    let (host, machine) = (&list["items"][0], &list["items"][0]["machine"]);
    for field in ["memoryBytes", "memoryLimitBytes", "diskBytes", "diskFreeBytes", "cpus"] {
        assert!(machine[field].as_u64() > Some(0), "{field}: {host}");
    }
    assert!(host["room"].as_u64() > Some(0) && host["spec"]["addresses"].is_object(), "{host}");
    assert!(world.tenant.run(&["--version"]).ok().contains(machine["version"].as_str().unwrap()));
    let table = world.as_operator(&["host", "list"]);
    assert!(table.out.lines().next().unwrap().ends_with("LARGEST") && table.err.contains("room for about"), "{table:?}");

    let info = format!(r#"wheelhouse_cluster_info{{cluster="{}",tenant="{}",name="shop"}} 1"#, world.cluster, world.account);
    let page = until("host-a runs the cluster", SOON, || Some(world.service.metrics("host-a")).filter(|page| page.contains(&info)));
    for series in [
        "wheelhouse_host_disk_free_bytes".to_owned(),
        "wheelhouse_host_disk_sync_duration_seconds_count".to_owned(),
        r#"wheelhouse_certificate_expiration_timestamp_seconds{certificate="host"}"#.to_owned(),
        r#"wheelhouse_certificate_expiration_timestamp_seconds{certificate="operator-ca"}"#.to_owned(),
        format!(r#"wheelhouse_cluster_ca_expiration_timestamp_seconds{{cluster="{}"}}"#, world.cluster),
    ] {
        let value = page.lines().find_map(|line| line.strip_prefix(series.as_str())?.trim().parse::<f64>().ok());
        assert!(value > Some(0.0), "{series} is {value:?}");
    }
    assert!(world.service.api_metrics().contains(r#"wheelhouse_certificate_expiration_timestamp_seconds{certificate="tenant-api"}"#));
}

fn operators_access_is_notified(world: &World) {
    assert_eq!(world.api.get("/v1/notifications").json()["items"], json!([]));
    let (host, file) = (world.service.data().join("host-a"), world.service.data().join("access.kubeconfig"));
    let (host_text, file_text) = (host.to_str().unwrap(), file.to_str().unwrap());
    world.service.host_tool(&["credentials", "cluster-admin", "--data-dir", host_text, "--cluster", world.cluster.as_str(), "--out", file_text]);
    Kubectl::with_kubeconfig(file).run(&["get", "--raw", "/api/v1/secrets"]).ok();
    assert_eq!(world.until_listed("OperatorAccess", "firing")["object"], "clusters/shop");
    assert_eq!(annotation(&world.until_logged("OperatorAccess", "firing"), "cluster"), "shop");
}

fn expiring_key_fires_and_resolves(world: &World) {
    let key = world.tenant.run(&["api-key", "create", "--role", "viewer", "--ttl", "3d", "-o", "json"]).json();
    let id = key["id"].as_str().unwrap();
    let listed = world.until_listed("KeyExpiring", "firing");
    assert_eq!(listed["object"], format!("api-keys/{id}"));
    assert_eq!(listed["message"], annotation(&world.until_logged("KeyExpiring", "firing"), "message"));

    assert_eq!(world.api.send(&wheelhouse_tests::Request::new("DELETE", format!("/v1/api-keys/{id}"), "")).status, 204);
    // Ends the ten minutes.
    let (name, namespace) = (listed["id"].as_str().unwrap(), tenant_namespace(&world.account));
    let long_ago = r#"{"spec":{"sentAt":"2020-01-01T00:00:00Z"}}"#;
    world.service.operator().run(&["patch", "notification", name, "-n", namespace.as_str(), "--type=merge", "-p", long_ago]).ok();
    world.until_listed("KeyExpiring", "resolved");
    world.until_logged("KeyExpiring", "resolved");
}

fn quota_and_suspension_have_commands(world: &World) {
    let id = world.account.as_str();
    let ending = || {
        let table = world.as_operator(&["tenant", "list"]).ok();
        table.lines().find(|line| line.starts_with(id)).unwrap().split_whitespace().skip(4).collect::<Vec<_>>().join(" ")
    };
    world.as_operator(&["tenant", "quota", id, "--nodes", "7"]).ok();
    world.as_operator(&["tenant", "quota", id, "--clusters", "1"]).ok();
    assert_eq!(ending(), "1/1 7 Active");
    assert_ne!(world.tenant.run(&["cluster", "create", "second"]).code, 0);
    let refused = [&["tenant", "suspend", "nobody"][..], &["tenant", "suspend", ""][..], &["tenant", "quota", id, "--nodes=-1"][..]];
    assert_eq!(refused.map(|arguments| world.as_operator(arguments).code), [3, 2, 2]);

    world.as_operator(&["tenant", "suspend", id]).ok();
    assert_eq!(ending(), "1/1 7 Suspended");
    until("the tenant is refused", SOON, || (world.api.get("/v1/clusters").status == 403).then_some(()));
    world.as_operator(&["tenant", "resume", id]).ok();
    until("the tenant is served", SOON, || (world.api.get("/v1/clusters").status == 200).then_some(()));

    let changed = |path: &str, from: Value, to: Value| json!({path: {"from": from, "to": to}});
    let quotas = [changed("quota.nodes", json!(20), json!(7)), changed("quota.clusters", json!(5), json!(1))];
    let suspensions = [true, false].map(|to| changed("suspended", json!(!to), json!(to)));
    assert_eq!(until_operator_changes(&world.api, 4), [quotas, suspensions].concat());
}

impl Collector {
    fn start() -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let (url, exports) = (format!("http://{}", listener.local_addr().unwrap()), Arc::new(Mutex::new(Vec::new())));
        let kept = Arc::clone(&exports);
        runtime.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let kept = Arc::clone(&kept);
                let service = hyper::service::service_fn(move |request| keep_export(Arc::clone(&kept), request));
                tokio::spawn(hyper::server::conn::http2::Builder::new(TokioExecutor::new()).serve_connection(TokioIo::new(stream), service));
            }
        });
        Self { url, exports, _runtime: runtime }
    }
}

type Frames = StreamBody<futures::stream::Iter<std::vec::IntoIter<Result<Frame<Bytes>, Infallible>>>>;

/// Responds with gRPC's empty message.
async fn keep_export(exports: Arc<Mutex<Vec<String>>>, request: http::Request<Incoming>) -> Result<Response<Frames>, hyper::Error> {
    let body = request.into_body().collect().await?.to_bytes();
    exports.lock().push(String::from_utf8_lossy(&body).into_owned());
    let mut trailers = HeaderMap::new();
    trailers.insert("grpc-status", HeaderValue::from_static("0"));
    let frames = vec![Ok(Frame::data(Bytes::from_static(&[0; 5]))), Ok(Frame::trailers(trailers))];
    Ok(Response::builder().header("content-type", "application/grpc").body(StreamBody::new(futures::stream::iter(frames))).unwrap())
}
