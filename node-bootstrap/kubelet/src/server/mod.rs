//! The kubelet's own server: logs, commands, ports and metrics of the node's pods, over HTTPS under upstream's paths.
//!
//! ```text
//! TLS (the node's serving certificate) -> who (gate) -> may they (gate) -> where to (route)
//!     containerLogs: the log's file, followed      exec, attach, portForward: joined to the runtime's stream      the rest: pages
//! ```
//!
//! It speaks HTTP/1.1: upgrades to SPDY and WebSocket need it, and few clients ask for anything else. Only the health port on the loopback
//! interface has no authentication. Authorization comes before routing, so that a stranger does not learn which pods there are.

mod answer;
mod cadvisor;
mod checkpoint;
mod container_logs;
mod gate;
mod health;
mod images;
pub mod instruments;
mod journal;
mod log_query;
mod node_logs;
mod pages;
mod query;
mod route;
mod stats;
mod streams;
mod volume_stats;

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use arc_swap::ArcSwap;
use http::{Method, Request, StatusCode};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tracing::Instrument;
use wheelhouse_access::authn::x509::Verified;
use wheelhouse_base::{Clock, Timestamp};
use wheelhouse_runtime::accept;
use wheelhouse_runtime::tls::{self, CertificateSlot};
use wheelhouse_runtime::{Metrics, Tasks};

use crate::config::KubeletConfig;
use crate::cri::Runtime;
use crate::images::Images;
use crate::logs::FolderWatches;
use crate::managers::{Context, Managers};
use crate::pods::{PodView, Shared};
use crate::spec::NodeFacts;
use answer::Answer;
use gate::{Gate, Refused};
use instruments::Instruments;
use query::Query;
use route::{Lost, Page, Route};
use stats::Rates;
use volume_stats::VolumeStats;

/// Connections at once, long streams among them. A pod's logs are followed by few.
const MAX_CONNECTIONS: usize = 512;
/// For the handshake, and for the headers of a request; a client that opens a connection must say something.
const SPEAK: Duration = Duration::from_secs(30);
/// For a command of `/run`; upstream's timeout of calls to the runtime.
const COMMAND: Duration = Duration::from_secs(120);
/// A manager that has not gone round for so long hangs; upstream's least.
const ROUND: Duration = Duration::from_secs(120);

/// What requests are answered from.
struct State {
    config: Arc<KubeletConfig>,
    shared: Arc<Shared>,
    runtime: Runtime,
    images: Arc<Images>,
    facts: Arc<ArcSwap<NodeFacts>>,
    managers: Managers,
    instruments: Instruments,
    gate: Gate,
    watches: FolderWatches,
    metrics: Metrics,
    /// Renders the metrics of the program around the kubelet.
    included: OnceLock<Box<dyn Fn() -> String + Send + Sync>>,
    rates: Rates,
    volumes: VolumeStats,
    clock: Arc<dyn Clock>,
    started: Timestamp,
    tasks: Tasks,
}

/// A server that is not running yet.
#[derive(Clone)]
pub struct Server(Arc<State>);

impl Server {
    /// Connections and streams run among the tasks of `context`.
    pub fn new(context: Context, images: Arc<Images>, managers: Managers) -> Self {
        let Context { config, shared, runtime, facts, client, instruments, clock, tasks, .. } = context;
        let gate = Gate::new(client, &config.node_name, &config.authority, Arc::clone(&clock));
        let (watches, started) = (FolderWatches::new(), clock.now());
        tasks.spawn("watch logs", watches.clone().run(tasks.stop_signal()));
        let (metrics, rates) = (Metrics::default(), Rates::default());
        let (included, volumes) = (OnceLock::new(), VolumeStats::new());
        let state = State {
            config,
            shared,
            runtime,
            images,
            facts,
            managers,
            instruments,
            gate,
            watches,
            metrics,
            included,
            rates,
            volumes,
            clock,
            started,
            tasks,
        };
        Self(Arc::new(state))
    }

    /// Appends what `page` renders to `/metrics`. Only the first call counts.
    pub fn include(&self, page: impl Fn() -> String + Send + Sync + 'static) {
        self.0.included.get_or_init(|| Box::new(page));
    }

    /// Serves `/healthz` on the loopback interface until stopped. It needs no certificate.
    pub async fn run_health(self) {
        let mut stop = self.0.tasks.stop_signal();
        stop.or(health::serve(self.0)).await;
    }

    /// Whether `/healthz` succeeds.
    pub fn is_healthy(&self) -> bool {
        self.0.health().status().is_success()
    }

    /// Replaces the CAs (PEM) whose client certificates new connections may use.
    pub fn trust(&self, authorities: &str) {
        self.0.gate.trust(authorities);
    }

    /// Serves at the configured address until stopped. A port that is taken is waited for: pods run without.
    pub async fn run(self, certificate: CertificateSlot) {
        let state = self.0;
        let address = SocketAddr::new(state.config.bind_address, state.config.port);
        let mut stop = state.tasks.stop_signal();
        let Some(listener) = stop.or(accept::listen_when_free(address, "kubelet")).await else { return };
        let config = match tls::api_server_config(certificate, &[b"http/1.1"]) {
            Ok(config) => config,
            Err(error) => return tracing::error!(error = &error as &dyn std::error::Error, "failed to configure the kubelet's TLS"),
        };
        tracing::info!(%address, "kubelet is listening");
        let acceptor = tokio_rustls::TlsAcceptor::from(config);
        let connections = Arc::new(Semaphore::new(MAX_CONNECTIONS));
        loop {
            let Ok(permit) = Arc::clone(&connections).acquire_owned().await else { return };
            let Some((stream, _)) = stop.or(accept::next(|| listener.accept())).await else { return };
            let (state, acceptor) = (Arc::clone(&state), acceptor.clone());
            let tasks = state.tasks.clone();
            tasks.spawn("kubelet connection", async move {
                let _permit = permit;
                connection(state, acceptor, stream).await;
            });
        }
    }
}

async fn connection(state: Arc<State>, acceptor: tokio_rustls::TlsAcceptor, stream: TcpStream) {
    let _ = stream.set_nodelay(true);
    let Ok(Ok(stream)) = tokio::time::timeout(SPEAK, acceptor.accept(stream)).await else {
        return tracing::debug!("TLS handshake failed");
    };
    let chain: Vec<Vec<u8>> = stream.get_ref().1.peer_certificates().unwrap_or_default().iter().map(|c| c.as_ref().to_vec()).collect();
    let certificate = Arc::new(state.gate.certificate(&chain));
    let mut stop = state.tasks.stop_signal();
    let service = service_fn(move |request: Request<Incoming>| {
        let (state, certificate) = (Arc::clone(&state), Arc::clone(&certificate));
        async move { Ok::<_, Infallible>(state.answer(request, Option::as_ref(&certificate)).await) }
    });
    let builder = hyper::server::conn::http1::Builder::new().timer(TokioTimer::new()).header_read_timeout(SPEAK).clone();
    let serving = builder.serve_connection(TokioIo::new(stream), service).with_upgrades();
    if let Some(Err(error)) = stop.or(serving).await {
        tracing::debug!(%error, "client connection failed");
    }
}

impl State {
    async fn answer(self: &Arc<Self>, request: Request<Incoming>, certificate: Option<&Verified>) -> Answer {
        let (method, path) = (request.method().clone(), request.uri().path().to_owned());
        if let Err(refused) = self.gate.check(certificate, request.headers(), &method, &path).await {
            let status = match refused {
                Refused::Unauthenticated => StatusCode::UNAUTHORIZED,
                Refused::Forbidden(_) => StatusCode::FORBIDDEN,
                Refused::Unknown(_) => StatusCode::INTERNAL_SERVER_ERROR,
            };
            return answer::text(status, refused.to_string());
        }
        let route = Route::of(&method, &path);
        let label = route.as_ref().map_or("", Route::label);
        let is_long = matches!(route, Ok(Route::Exec(_) | Route::Attach(_) | Route::PortForward(_)));
        let labels =
            [("long_running", if is_long { "true" } else { "false" }), ("method", method.as_str()), ("path", label), ("server_type", "readwrite")];
        // Other methods than these lead nowhere and would be series without end.
        if matches!(method, Method::GET | Method::POST) {
            self.metrics
                .counter("kubelet_http_requests_total", "[ALPHA] Number of the http requests received since the server started", &labels)
                .increment();
        }
        match route {
            Ok(route) => {
                let span = crate::traces::of_request(&request);
                self.serve(route, request).instrument(span).await
            }
            Err(Lost::NotFound) => answer::text(StatusCode::NOT_FOUND, "404 page not found\n"),
            Err(Lost::MethodNotAllowed) => answer::text(StatusCode::METHOD_NOT_ALLOWED, "405: Method Not Allowed"),
            Err(Lost::Missing(what)) => answer::message(StatusCode::BAD_REQUEST, what),
        }
    }

    async fn serve(self: &Arc<Self>, route: Route, request: Request<Incoming>) -> Answer {
        let query = Query::parse(request.uri().query().unwrap_or_default());
        match route {
            Route::Healthz => self.health(),
            Route::Pods => answer::json(&self.pods()),
            Route::RunningPods => self.running_pods(),
            Route::Configz => answer::json(&json!({"kubeletconfig": self.config.configz()})),
            Route::Summary => {
                volume_stats::refresh(self).await;
                answer::json(&stats::current(self).await)
            }
            Route::Metrics(Page::Kubelet) => {
                volume_stats::refresh(self).await;
                answer::metrics(pages::kubelet(self))
            }
            Route::Metrics(Page::Resource) => answer::metrics(pages::resource(&stats::read(self).await)),
            Route::Metrics(Page::Cadvisor) => {
                let images = self.runtime.images().await.unwrap_or_default();
                let pause = images.iter().filter(|image| crate::node::garbage::is_pause(image)).find_map(|image| image.tags.first());
                let (reading, machine) = (stats::read(self).await, crate::node::machine::read());
                answer::metrics(cadvisor::page(&reading, &machine, self.facts.load().cgroup_v2, pause.map_or("pause", String::as_str)))
            }
            Route::Metrics(Page::Probes) => answer::metrics(pages::probes(self)),
            Route::Metrics(Page::Slis) => answer::metrics(pages::slis(self, self.health().status().is_success())),
            Route::Logs(named) => container_logs::serve(self, &named, &query),
            Route::NodeLogs(path) => node_logs::serve(self, &path, &query),
            Route::Exec(named) => streams::serve(self, streams::Kind::Exec, &named, &query, request).await,
            Route::Attach(named) => streams::serve(self, streams::Kind::Attach, &named, &query, request).await,
            Route::PortForward(named) => streams::serve(self, streams::Kind::PortForward, &named, &query, request).await,
            Route::Run(named) => self.run_command(&named, &query).await,
            Route::Checkpoint(named) => checkpoint::serve(self, &named, &query).await,
            Route::Images(upload) => images::serve(self, upload, &query, request).await,
        }
    }

    fn health(&self) -> Answer {
        let since = self.clock.now().since(self.shared.last_round().max(self.started));
        if since < ROUND {
            return answer::text(StatusCode::OK, "ok");
        }
        let why = format!("[-]syncloop failed: sync Loop took longer than expected: {since:?}\nhealthz check failed\n");
        answer::text(StatusCode::INTERNAL_SERVER_ERROR, why)
    }

    /// A PodList of what this node runs, with the newest status.
    fn pods(&self) -> Value {
        let items = self.shared.pods().into_values().filter_map(|view| {
            let mut item = serde_json::to_value(&*view.pod).ok()?;
            // Items of a list carry no header.
            let fields = item.as_object_mut()?;
            fields.remove("kind");
            fields.remove("apiVersion");
            Some(item)
        });
        json!({"kind": "PodList", "apiVersion": "v1", "metadata": {}, "items": items.collect::<Vec<_>>()})
    }

    /// What the runtime runs, whoever asked for it.
    fn running_pods(&self) -> Answer {
        let views = self.shared.pods();
        let items = views.values().filter_map(|view| {
            let identity = &view.pod.metadata;
            let running = view.runtime.containers.iter().filter(|container| container.is_running());
            let containers: Vec<Value> =
                running.map(|container| json!({"name": container.name, "image": container.image_id, "resources": {}})).collect();
            let metadata = json!({"name": identity.name, "namespace": identity.namespace, "uid": identity.uid, "creationTimestamp": null});
            (!containers.is_empty()).then(|| json!({"metadata": metadata, "spec": {"containers": containers}, "status": {}}))
        });
        answer::json(&json!({"kind": "PodList", "apiVersion": "v1", "metadata": {}, "items": items.collect::<Vec<_>>()}))
    }

    /// One command without streams; its words are separated by single spaces, as upstream takes them.
    async fn run_command(&self, named: &route::Named, query: &Query) -> Answer {
        let Some(PodView { runtime, .. }) = self.shared.named(&named.namespace, &named.pod) else {
            return answer::text(StatusCode::NOT_FOUND, "pod does not exist");
        };
        let Some(container) = runtime.latest(&named.container).filter(|container| container.is_running()) else {
            return answer::text(StatusCode::INTERNAL_SERVER_ERROR, format!("container not found (\"{}\")", named.container));
        };
        let command: Vec<String> = query.text("cmd").unwrap_or_default().split(' ').map(str::to_owned).collect();
        match self.runtime.exec_sync(&container.id, &command, COMMAND).await {
            Ok((0, output)) => answer::text(StatusCode::OK, output),
            Ok((code, _)) => answer::text(StatusCode::INTERNAL_SERVER_ERROR, format!("command '{}' exited with {code}", command.join(" "))),
            Err(error) => answer::text(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()),
        }
    }
}
