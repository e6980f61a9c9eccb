//! A stop in time: the pre-stop hook, SIGTERM, SIGKILL. The runtime here has no containers and keeps time alone, on the test's own clock.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use http::{HeaderMap, HeaderValue, Request, Response};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use prost::Message;
use serde_json::json;
use tokio::time::Instant;
use tonic::transport::{Endpoint, Uri};
use wheelhouse_base::{SystemClock, Timestamp};
use wheelhouse_client::events::EventRecorder;
use wheelhouse_client::{Client, ResponseBody, Transport, TransportError};

use super::executor::Executor;
use crate::cri::{Runtime, api};
use crate::lifecycle::{Action, Outcome, Why};
use crate::managers::Context;
use crate::node::object::tests::config;
use crate::observed::{Container, PodRuntime, State};

/// A container, and what it got and when, in seconds.
#[derive(Clone)]
struct Contained {
    start: Instant,
    heard: Arc<Mutex<Vec<(&'static str, u64)>>>,
    hook: Duration,
    /// From SIGTERM to its end by itself.
    winds_up: Duration,
    /// When the main container exits, if this one is its sidecar.
    main_exits: Option<u64>,
}

impl Contained {
    fn hear(&self, what: &'static str) {
        self.heard.lock().push((what, self.start.elapsed().as_secs()));
    }

    /// Does what CRI says of the call.
    async fn answer(&self, method: &str, message: &[u8]) -> Vec<u8> {
        match method {
            "ContainerStatus" => {
                let runs = Some(self.start.elapsed().as_secs()) < self.main_exits;
                let state = if runs { api::ContainerState::ContainerRunning } else { api::ContainerState::ContainerExited };
                let status = Some(api::ContainerStatus { state: state.into(), ..Default::default() });
                return api::ContainerStatusResponse { status, ..Default::default() }.encode_to_vec();
            }
            "ExecSync" => {
                self.hear("hook");
                tokio::time::sleep(self.hook).await;
            }
            "StopContainer" => {
                let timeout = api::StopContainerRequest::decode(message).unwrap().timeout;
                let grace = Duration::from_secs(u64::try_from(timeout).unwrap());
                if !grace.is_zero() {
                    self.hear("SIGTERM");
                    tokio::time::sleep(grace.min(self.winds_up)).await;
                }
                if self.winds_up > grace {
                    self.hear("SIGKILL");
                }
            }
            other => panic!("not expected: {other}"),
        }
        Vec::new()
    }

    fn runtime(&self) -> Runtime {
        let contained = self.clone();
        Runtime::over(Endpoint::from_static("http://runtime").connect_with_connector_lazy(tower::service_fn(move |_: Uri| {
            let (near, far) = tokio::io::duplex(1 << 16);
            let contained = contained.clone();
            let service = service_fn(move |request: Request<Incoming>| {
                let contained = contained.clone();
                async move {
                    let method = request.uri().path().rsplit('/').next().unwrap_or_default().to_owned();
                    // A message has five bytes before it; an empty one stands for any answer that says nothing.
                    let body = request.into_body().collect().await.unwrap().to_bytes();
                    let answer = contained.answer(&method, &body[5..]).await;
                    let framed = [vec![0, 0, 0, 0, u8::try_from(answer.len()).unwrap()], answer].concat();
                    let fine = HeaderMap::from_iter([("grpc-status".parse().unwrap(), HeaderValue::from_static("0"))]);
                    let body = Full::new(Bytes::from(framed)).with_trailers(async { Some(Ok::<_, Infallible>(fine)) });
                    Ok::<_, Infallible>(Response::builder().header("content-type", "application/grpc").body(body).unwrap())
                }
            });
            tokio::spawn(hyper::server::conn::http2::Builder::new(TokioExecutor::new()).serve_connection(TokioIo::new(far), service));
            async move { Ok::<_, std::io::Error>(TokioIo::new(near)) }
        })))
    }
}

struct NoApi;

#[async_trait::async_trait]
impl Transport for NoApi {
    async fn send(&self, _: http::Request<Bytes>) -> Result<http::Response<ResponseBody>, TransportError> {
        Err(TransportError::Stopped)
    }
}

fn executor(runtime: Runtime) -> Executor {
    let (client, clock) = (Client::new(Arc::new(NoApi)), Arc::new(SystemClock));
    // Its other half is dropped: nobody records.
    let (events, _) = EventRecorder::new(client.clone(), "kubelet", clock.clone()).queue();
    let context = Context {
        config: Arc::new(config()),
        client,
        instruments: runtime.instruments.clone(),
        runtime,
        events,
        clock,
        facts: Arc::new(ArcSwap::default()),
        shared: Arc::default(),
        commands: tokio::sync::mpsc::channel(1).0,
        plugins: Default::default(),
        status_changed: Arc::default(),
        tasks: wheelhouse_runtime::Tasks::new("test"),
    };
    Executor::new(context, Arc::default(), Default::default())
}

/// What a container gets and when; a hook of no length is none.
async fn stopped(grace: u64, hook: u64, winds_up: u64) -> Vec<(&'static str, u64)> {
    stopped_beside(None, grace, hook, winds_up).await
}

async fn stopped_beside(main_exits: Option<u64>, grace: u64, hook: u64, winds_up: u64) -> Vec<(&'static str, u64)> {
    let seconds = Duration::from_secs;
    let contained = Contained { start: Instant::now(), heard: Arc::default(), hook: seconds(hook), winds_up: seconds(winds_up), main_exits };
    let hooks = if hook == 0 { json!({}) } else { json!({"preStop": {"exec": {"command": ["x"]}}}) };
    let spec = match main_exits {
        None => json!({"containers": [{"name": "c", "image": "i", "lifecycle": hooks}]}),
        Some(_) => json!({"initContainers": [{"name": "c", "restartPolicy": "Always", "lifecycle": hooks}], "containers": [{"name": "main"}]}),
    };
    let pod = serde_json::from_value(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": spec})).unwrap();
    let at = Timestamp::from_secs(0);
    let container = Container {
        id: "c0".into(),
        sandbox_id: "s".into(),
        name: "c".into(),
        attempt: 0,
        created_at: at,
        state: State::Running { started_at: at },
        image: String::new(),
        image_id: String::new(),
        hash: String::new(),
        applied: None,
        round: 0,
        user: None,
    };
    let main = Container { id: "main0".into(), name: "main".into(), ..container.clone() };
    let runtime = PodRuntime { sandboxes: Vec::new(), containers: vec![container, main] };
    let stop = Action::StopContainer { id: "c0".into(), name: "c".into(), grace: seconds(grace), why: Why::Deleted };
    assert_eq!(executor(contained.runtime()).carry_out(&pod, &runtime, &stop).await, Outcome::Done);
    contained.heard.lock().clone()
}

#[tokio::test(start_paused = true)]
async fn sigterm_then_the_grace_period_then_sigkill() {
    const NEVER: u64 = 10_000;
    assert_eq!(stopped(30, 0, NEVER).await, [("SIGTERM", 0), ("SIGKILL", 30)]);
    assert_eq!(stopped(30, 0, 3).await, [("SIGTERM", 0)], "it ended by itself");
    assert_eq!(stopped(30, 10, NEVER).await, [("hook", 0), ("SIGTERM", 10), ("SIGKILL", 30)], "the hook's time is of the same period");
    assert_eq!(stopped(30, NEVER, NEVER).await, [("hook", 0), ("SIGTERM", 30), ("SIGKILL", 32)], "there is always time to hear the signal");
    assert_eq!(stopped(0, 10, NEVER).await, [("SIGTERM", 0), ("SIGKILL", 2)], "also after a forced deletion");
}

#[tokio::test(start_paused = true)]
async fn a_sidecar_gets_its_hook_at_once_and_sigterm_after_the_main_container() {
    assert_eq!(stopped_beside(Some(10), 30, 1, 99).await, [("hook", 0), ("SIGTERM", 10), ("SIGKILL", 30)]);
    assert_eq!(stopped_beside(Some(99), 30, 1, 99).await, [("hook", 0), ("SIGTERM", 30), ("SIGKILL", 32)]);
}
