//! One replica's tunnel, kept up.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use http::{HeaderValue, Method, Request, Response, StatusCode};
use http_body_util::{BodyExt, Empty, Limited};
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use tokio::net::TcpStream;
use tokio::sync::watch;
use wheelhouse_base::tunnel::{CONNECTION_WINDOW, MAX_STREAMS, PATH, REASON_HEADER, REPLICAS_TARGET, Replicas, STREAM_WINDOW, replica_server_name};
use wheelhouse_base::{Backoff, ReplicaId};
use wheelhouse_runtime::{Stop, Tasks};

use crate::TunnelConfig;
use crate::dial;
use crate::gate::Gate;

/// Wait after the first failure; doubles up to [`MAX_WAIT`], so that a replica that is back is found within a second.
const MIN_WAIT: Duration = Duration::from_millis(50);
const MAX_WAIT: Duration = Duration::from_millis(800);

/// After this many failures in a row, which take about 15 s, the wait doubles on to [`LATE_MAX_WAIT`]: the replica is down for long, or thousands of
/// nodes keep it from finishing their handshakes.
const BRIEF_FAILURES: u32 = 25;
const LATE_MAX_WAIT: Duration = Duration::from_secs(8);

/// A tunnel that lasted so long did not fail: the next attempt comes at once.
const LASTED: Duration = Duration::from_secs(5);

/// A silent path is dead after both together. The ping also keeps the translations of NATs alive, which forget after 30 s at the earliest.
const PING: Duration = Duration::from_secs(15);
const PONG: Duration = Duration::from_secs(10);

/// What a stream holds for a control plane that does not read.
const SEND_BUFFER: usize = 64 * 1024;

/// A list of replicas is a few numbers.
const MAX_LIST: usize = 64 * 1024;

/// A handle: dropping it ends the tunnel.
pub struct Link {
    up: Arc<AtomicBool>,
    _end: watch::Sender<()>,
}

impl Link {
    pub fn start(replica: ReplicaId, config: Arc<TunnelConfig>, gate: Arc<Gate>, told: Arc<watch::Sender<Vec<ReplicaId>>>, tasks: &Tasks) -> Self {
        let (end, mut ended) = watch::channel(());
        let up = Arc::new(AtomicBool::new(false));
        let served = Served { config, gate, told, tasks: tasks.clone(), up: Arc::clone(&up) };
        let stop = tasks.stop_signal();
        tasks.spawn("link", async move {
            tokio::select! {
                // Only its end is ever heard.
                _ = ended.changed() => {}
                () = keep(replica, served, stop) => {}
            }
        });
        Self { up, _end: end }
    }

    pub fn is_up(&self) -> bool {
        self.up.load(Ordering::Relaxed)
    }
}

/// What a tunnel's requests need.
#[derive(Clone)]
struct Served {
    config: Arc<TunnelConfig>,
    gate: Arc<Gate>,
    told: Arc<watch::Sender<Vec<ReplicaId>>>,
    tasks: Tasks,
    up: Arc<AtomicBool>,
}

async fn keep(replica: ReplicaId, served: Served, mut stop: Stop) {
    let name = replica_server_name(replica, &served.config.server_name);
    let mut failures = 0_u32;
    loop {
        let began = tokio::time::Instant::now();
        match once(&name, &served, &mut stop).await {
            Ok(()) => tracing::debug!(%replica, "tunnel closed"),
            Err(error) => tracing::debug!(%replica, error = %error, "failed to connect the tunnel; retrying"),
        }
        let was_up = served.up.swap(false, Ordering::Relaxed);
        // An attempt that timed out has lasted too, but is a failure.
        failures = if was_up && began.elapsed() > LASTED { 0 } else { failures.saturating_add(1) };
        let max = Backoff { first: MAX_WAIT, max: LATE_MAX_WAIT }.delay(failures.saturating_sub(BRIEF_FAILURES));
        let wait = Backoff { first: MIN_WAIT, max }.delay(failures);
        // Hundreds of nodes lose the same replica at the same moment.
        let pause = wait.mul_f64(rand::random_range(0.5..1.0));
        if stop.or(tokio::time::sleep(pause)).await.is_none() {
            return;
        }
    }
}

/// Connects and serves until the connection ends.
async fn once(name: &str, served: &Served, stop: &mut Stop) -> Result<(), dial::DialError> {
    let stream = dial::upgraded(&served.config, name, PATH, None).await?;
    let mut builder = http2::Builder::new(TokioExecutor::new());
    builder
        .timer(TokioTimer::new())
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_concurrent_streams(MAX_STREAMS)
        .max_send_buf_size(SEND_BUFFER)
        .keep_alive_interval(PING)
        .keep_alive_timeout(PONG);
    tracing::info!(replica = name, "tunnel connected");
    served.up.store(true, Ordering::Relaxed);
    let serving = served.clone();
    let service = service_fn(move |request| {
        let served = serving.clone();
        async move { Ok::<_, Infallible>(answer(served, request).await) }
    });
    let connection = builder.serve_connection(stream.into_inner(), service);
    if let Some(Err(error)) = stop.or(connection).await {
        tracing::debug!(replica = name, %error, "tunnel connection failed");
    }
    Ok(())
}

async fn answer(served: Served, mut request: Request<Incoming>) -> Response<Empty<Bytes>> {
    match (request.method(), request.uri().path()) {
        (&Method::CONNECT, _) => {
            let destination = request.uri().authority().map(|authority| authority.as_str().to_owned()).unwrap_or_default();
            match served.gate.connect(&destination).await {
                Ok(stream) => {
                    served.tasks.spawn("carried", carry(hyper::upgrade::on(&mut request), stream));
                    Response::new(Empty::new())
                }
                Err(error) => refused(error.code(), &error.to_string()),
            }
        }
        (&Method::PUT, REPLICAS_TARGET) => {
            let body = Limited::new(request.into_body(), MAX_LIST).collect().await.map(|body| body.to_bytes()).unwrap_or_default();
            match serde_json::from_slice::<Replicas>(&body) {
                Ok(list) if !list.replicas.is_empty() => {
                    served.told.send_if_modified(|known| std::mem::replace(known, list.replicas.clone()) != list.replicas);
                    Response::new(Empty::new())
                }
                _ => refused(StatusCode::BAD_REQUEST, "invalid list of replicas"),
            }
        }
        _ => refused(StatusCode::NOT_FOUND, "unknown tunnel request"),
    }
}

fn refused(code: StatusCode, why: &str) -> Response<Empty<Bytes>> {
    let mut response = Response::new(Empty::new());
    *response.status_mut() = code;
    let text: String = why.chars().filter(|c| !c.is_control()).collect();
    if let Ok(why) = HeaderValue::try_from(text) {
        response.headers_mut().insert(REASON_HEADER, why);
    }
    response
}

/// Both ways, each ending by itself.
async fn carry(upgrade: OnUpgrade, mut stream: TcpStream) {
    let Ok(upgraded) = upgrade.await else { return };
    let mut upgraded = TokioIo::new(upgraded);
    if let Err(error) = tokio::io::copy_bidirectional(&mut upgraded, &mut stream).await {
        tracing::debug!(%error, "tunnelled connection failed");
    }
}
