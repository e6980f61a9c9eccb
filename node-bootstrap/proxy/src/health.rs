//! What load balancers ask: one port per service with the external policy `Local` ("has this node an endpoint?"), and one for the proxy as a whole.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::io;
use std::net::{Ipv6Addr, SocketAddr};
use std::time::{Duration, Instant};

use bytes::Bytes;
use http_body_util::Full;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use k8s_openapi::jiff;
use serde_json::{Value, json};
use socket2::{Domain, Socket, Type};
use tokio::net::TcpListener;
use tokio::sync::watch;
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_runtime::Tasks;
use wheelhouse_runtime::accept;

use crate::facts::ServiceName;

/// A request line and a few headers from a load balancer; who takes longer is cut off.
const HEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// Time for answers under way when a port closes.
const STOP_GRACE: Duration = Duration::from_secs(1);

/// How long rules may be out of date before the proxy is unhealthy, as in Kubernetes: a single failure must not take all nodes out at once.
const MAX_STALENESS: Duration = Duration::from_secs(60);

const BACKLOG: i32 = 1024;

/// What one port answers: status and document.
type Answer = (StatusCode, Value);

/// What the answers depend on (KEP-3836).
#[derive(Clone, Copy, Debug)]
pub struct ProxyHealth {
    pub rules: Rules,
    /// Time of the last successful sync; the epoch before the first.
    pub last_updated: Timestamp,
    /// False while the Node is being deleted or scaled down.
    pub is_node_eligible: bool,
}

#[derive(Clone, Copy, Debug)]
pub enum Rules {
    NeverSynced,
    Current,
    /// A sync began then, and none has succeeded since.
    StaleSince(Instant),
}

impl ProxyHealth {
    fn is_healthy(&self, now: Instant) -> bool {
        match self.rules {
            Rules::NeverSynced => false,
            Rules::Current => true,
            Rules::StaleSince(since) => now.duration_since(since) < MAX_STALENESS,
        }
    }

    /// `/livez` ignores the Node, so that a liveness probe does not restart the proxy of a node that drains. Every other path is `/healthz`.
    pub fn answer(&self, path: &str, now: Instant) -> Answer {
        let (is_healthy, is_synced) = (self.is_healthy(now), !matches!(self.rules, Rules::NeverSynced));
        let rfc3339 = |time: Timestamp| jiff::Timestamp::from_microsecond(time.as_micros()).unwrap_or_default().to_string();
        let document = json!({"healthy": is_healthy, "nodeEligible": self.is_node_eligible, "synced": is_synced,
            "lastUpdated": rfc3339(self.last_updated), "currentTime": rfc3339(SystemClock.now())});
        (status(is_healthy && (self.is_node_eligible || path == "/livez")), document)
    }
}

/// The listeners, one per port.
pub struct HealthServers {
    open: BTreeMap<u16, (watch::Sender<(ServiceName, usize)>, Tasks)>,
    proxy: watch::Receiver<ProxyHealth>,
}

impl HealthServers {
    pub fn new(proxy: watch::Receiver<ProxyHealth>) -> Self {
        Self { open: BTreeMap::new(), proxy }
    }

    /// Opens, updates and closes ports until they are `wanted`. A port that cannot be opened is logged and tried again at the next change.
    pub async fn update(&mut self, wanted: &BTreeMap<u16, (ServiceName, usize)>) {
        let gone: Vec<u16> = self.open.keys().filter(|port| !wanted.contains_key(port)).copied().collect();
        for port in gone {
            if let Some((_, tasks)) = self.open.remove(&port) {
                tasks.stop(STOP_GRACE).await;
            }
        }
        for (port, (service, endpoints)) in wanted {
            let state = (service.clone(), *endpoints);
            if let Some((sender, _)) = self.open.get(port) {
                sender.send_replace(state);
                continue;
            }
            match listen(SocketAddr::from(([0, 0, 0, 0], *port))).await {
                Ok(listener) => {
                    let (sender, receiver) = watch::channel(state);
                    let (tasks, proxy) = (Tasks::new("kube-proxy"), self.proxy.clone());
                    serve(&tasks, listener, move |_| {
                        let (service, endpoints) = &*receiver.borrow();
                        service_answer(service, *endpoints, proxy.borrow().is_healthy(Instant::now()))
                    });
                    self.open.insert(*port, (sender, tasks));
                }
                Err(error) => tracing::warn!(port, service = service.name, %error, "cannot open a health check port"),
            }
        }
    }
}

/// The document that upstream's proxy answers with.
fn service_answer(service: &ServiceName, endpoints: usize, is_proxy_healthy: bool) -> Answer {
    let document = json!({
        "service": {"namespace": service.namespace, "name": service.name},
        "localEndpoints": endpoints,
        "serviceProxyHealthy": is_proxy_healthy,
    });
    (status(endpoints > 0 && is_proxy_healthy), document)
}

fn status(is_good: bool) -> StatusCode {
    if is_good { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }
}

/// An unspecified address means both IP families, or IPv4 alone on a kernel without IPv6.
pub async fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let Some(socket) = address.ip().is_unspecified().then(|| Socket::new(Domain::IPV6, Type::STREAM, None).ok()).flatten() else {
        return TcpListener::bind(address).await;
    };
    socket.set_only_v6(false)?;
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&SocketAddr::from((Ipv6Addr::UNSPECIFIED, address.port())).into())?;
    socket.listen(BACKLOG)?;
    TcpListener::from_std(socket.into())
}

/// Answers every request on `listener` with the current answer for its path.
pub fn serve(tasks: &Tasks, listener: TcpListener, answer: impl Fn(&str) -> Answer + Clone + Send + Sync + 'static) {
    let owner = tasks.clone();
    let mut stop = tasks.stop_signal();
    tasks.spawn("health", async move {
        loop {
            let Some((stream, _)) = stop.or(accept::next(|| listener.accept())).await else { return };
            let answer = answer.clone();
            let service = service_fn(move |request: Request<hyper::body::Incoming>| {
                let (status, document) = answer(request.uri().path());
                async move { Ok::<_, Infallible>(response(status, &document)) }
            });
            owner.spawn("health connection", async move {
                let mut http = hyper::server::conn::http1::Builder::new();
                http.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT).keep_alive(false);
                // A connection's failure is its peer's matter.
                let _ = http.serve_connection(TokioIo::new(stream), service).await;
            });
        }
    });
}

fn response(status: StatusCode, document: &Value) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(Bytes::from(document.to_string())));
    *response.status_mut() = status;
    response.headers_mut().insert("content-type", hyper::header::HeaderValue::from_static("application/json"));
    if let Some(endpoints) = document["localEndpoints"].as_u64() {
        response.headers_mut().insert("x-load-balancing-endpoint-weight", endpoints.into());
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_that_stay_stale_fail_every_check() {
        let since = Instant::now();
        let health = ProxyHealth { rules: Rules::StaleSince(since), last_updated: Timestamp::from_secs(60), is_node_eligible: true };
        assert_eq!(health.answer("/healthz", since).1["lastUpdated"], "1970-01-01T00:01:00Z");
        for (now, expected) in [(since + MAX_STALENESS / 2, 200), (since + MAX_STALENESS, 503)] {
            let service = service_answer(&ServiceName { namespace: "d".into(), name: "s".into() }, 1, health.is_healthy(now));
            assert_eq!([health.answer("/healthz", now), health.answer("/livez", now), service].map(|(status, _)| status.as_u16()), [expected; 3]);
        }
    }
}
