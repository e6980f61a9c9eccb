//! `exec`, `attach` and `portForward`: the runtime is asked for a place where it serves the stream, and the client's connection is joined to it.
//!
//! ```text
//! client --upgrade to SPDY/3.1 or websocket--> kubelet --the same request--> the runtime's streaming server (on this machine)
//!        <----------- 101 and its headers ---         <-------- 101 -------
//!        <========= bytes, unchanged, both ways =========================>
//! ```
//!
//! What is spoken inside is between the two ends. The runtime ends streams that stay idle.

use std::sync::Arc;

use bytes::Bytes;
use http::header::{AUTHORIZATION, CONNECTION, COOKIE, HOST, UPGRADE};
use http::{HeaderValue, Request, StatusCode, Uri};
use http_body_util::{BodyExt, Empty, Limited};
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use tokio::io::copy_bidirectional_with_sizes;
use tokio::net::TcpStream;

use super::State;
use super::answer::{self, Answer};
use super::query::Query;
use super::route::Named;
use crate::cri::{CriError, api};
use crate::lifecycle;
use crate::pods::PodView;
use crate::pods::pauses::{self, Thawed};
use crate::spec::meta;

/// For each direction of a stream.
const BUFFER: usize = 16 << 10;
/// Of what the runtime says instead of a stream.
const MAX_REFUSAL: usize = 64 << 10;

/// Which streams of a command the client wants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Wanted {
    stdin: bool,
    stdout: bool,
    stderr: bool,
    tty: bool,
}

/// The parameters between API server and kubelet: `input`, `output`, `error`, `tty`. A terminal has one output.
fn wanted(query: &Query) -> Result<Wanted, &'static str> {
    let tty = query.flag("tty");
    let wanted = Wanted { stdin: query.flag("input"), stdout: query.flag("output"), stderr: query.flag("error") && !tty, tty };
    if !wanted.stdin && !wanted.stdout && !wanted.stderr {
        return Err("you must specify at least 1 of stdin, stdout, stderr");
    }
    Ok(wanted)
}

/// What a request for a stream leads to.
#[derive(Clone, Copy, Debug)]
pub(super) enum Kind {
    Exec,
    Attach,
    PortForward,
}

pub(super) async fn serve(state: &Arc<State>, kind: Kind, named: &Named, query: &Query, request: Request<Incoming>) -> Answer {
    let uid = state.shared.named(&named.namespace, &named.pod).map(|view| meta(&view.pod.metadata.uid).to_owned());
    let thawed = pauses::thawed(&uid.unwrap_or_default()).await;
    let url = match place(state, kind, named, query).await {
        Ok(url) => url,
        Err(refusal) => return *refusal,
    };
    if !is_upgrade(&request) {
        return answer::text(StatusCode::BAD_REQUEST, "Upgrade request required");
    }
    match join(state, request, &url, thawed).await {
        Ok(answer) => answer,
        Err(why) => {
            tracing::info!(?kind, pod = named.pod, why, "failed to connect to the runtime's streaming server");
            answer::text(StatusCode::BAD_GATEWAY, format!("error dialing backend: {why}"))
        }
    }
}

/// Where the runtime serves the stream.
async fn place(state: &State, kind: Kind, named: &Named, query: &Query) -> Result<String, Box<Answer>> {
    let refuse = |status, text: String| Box::new(answer::text(status, text));
    let streams = match kind {
        Kind::PortForward => None,
        _ => Some(wanted(query).map_err(|why| refuse(StatusCode::BAD_REQUEST, why.to_owned()))?),
    };
    let found = state.shared.named(&named.namespace, &named.pod);
    let Some(PodView { pod, runtime, .. }) = found else { return Err(refuse(StatusCode::NOT_FOUND, "pod does not exist".to_owned())) };
    let url = match streams {
        None => {
            let gone = || refuse(StatusCode::INTERNAL_SERVER_ERROR, format!("failed to find sandbox of pod {:?}", named.pod));
            let sandbox = runtime.ready_sandbox().ok_or_else(gone)?;
            // Over SPDY each stream names its port; the older WebSocket form names all of them here.
            let ports = query.all("port").flat_map(|list| list.split(',')).filter_map(|port| port.parse().ok()).collect();
            state.runtime.port_forward(&sandbox.id, ports).await
        }
        Some(streams) => {
            let name = &named.container;
            let missing = || refuse(StatusCode::INTERNAL_SERVER_ERROR, format!("container not found (\"{name}\")"));
            let container = runtime.latest(name).filter(|container| container.is_running()).ok_or_else(missing)?;
            let (container_id, Wanted { stdin, stdout, stderr, tty }) = (container.id.clone(), streams);
            if matches!(kind, Kind::Exec) {
                let cmd = query.all("command").map(str::to_owned).collect();
                state.runtime.exec(api::ExecRequest { container_id, cmd, tty, stdin, stdout, stderr }).await
            } else {
                // A terminal is the container's own or there is none.
                let tty = pod.spec.as_ref().and_then(|spec| lifecycle::find(spec, name)).is_some_and(|(container, _)| container.tty == Some(true));
                let stderr = stderr && !tty;
                state.runtime.attach(api::AttachRequest { container_id, stdin, tty, stdout, stderr }).await
            }
        }
    };
    url.map_err(|error| refuse(status_of(&error), error.to_string()))
}

/// As upstream's streaming library translates the runtime's answers.
fn status_of(error: &CriError) -> StatusCode {
    match error {
        CriError::Refused(status) => match status.code() {
            tonic::Code::NotFound => StatusCode::NOT_FOUND,
            tonic::Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        },
        CriError::Empty(_) => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

fn is_upgrade<B>(request: &Request<B>) -> bool {
    let values = request.headers().get_all(CONNECTION).iter().filter_map(|value| value.to_str().ok());
    let mut tokens = values.flat_map(|value| value.split(','));
    request.headers().contains_key(UPGRADE) && tokens.any(|token| token.trim().eq_ignore_ascii_case("upgrade"))
}

/// Sends the request on to `url` and joins the two connections once both have changed over.
async fn join(state: &Arc<State>, mut request: Request<Incoming>, url: &str, thawed: Thawed) -> Result<Answer, String> {
    let uri: Uri = url.parse().map_err(|error: http::uri::InvalidUri| error.to_string())?;
    let authority = uri.authority().ok_or("the runtime's streaming URL has no host")?.to_string();
    let stream = TcpStream::connect(&authority).await.map_err(|error| error.to_string())?;
    // Keystrokes are small and must not wait for one another.
    let _ = stream.set_nodelay(true);
    let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.map_err(|error| error.to_string())?;
    state.tasks.spawn("stream to the runtime", async move {
        // Its end is the stream's end, which the other side sees.
        let _ = connection.with_upgrades().await;
    });
    let mut onward = Request::new(Empty::<Bytes>::new());
    *onward.method_mut() = request.method().clone();
    *onward.uri_mut() = uri.path_and_query().map(|path| Uri::from(path.clone())).unwrap_or_default();
    *onward.headers_mut() = request.headers().clone();
    // Who the client is was settled here and is nobody else's business.
    for private in [AUTHORIZATION, COOKIE] {
        onward.headers_mut().remove(private);
    }
    onward.headers_mut().insert(HOST, HeaderValue::from_str(&authority).map_err(|error| error.to_string())?);
    let mut reply = sender.send_request(onward).await.map_err(|error| error.to_string())?;
    if reply.status() != StatusCode::SWITCHING_PROTOCOLS {
        let status = reply.status();
        let body = Limited::new(reply.into_body(), MAX_REFUSAL).collect().await.map(|body| body.to_bytes()).unwrap_or_default();
        return Ok(answer::text(status, body));
    }
    let (from_runtime, from_client) = (hyper::upgrade::on(&mut reply), hyper::upgrade::on(&mut request));
    let mut changed = answer::empty(StatusCode::SWITCHING_PROTOCOLS);
    *changed.headers_mut() = std::mem::take(reply.headers_mut());
    let mut stop = state.tasks.stop_signal();
    state.tasks.spawn("stream", async move {
        let relay = async {
            let (Ok(runtime), Ok(client)) = tokio::join!(from_runtime, from_client) else { return };
            let (mut runtime, mut client) = (TokioIo::new(runtime), TokioIo::new(client));
            // Either end may leave at any time.
            let _ = stop.or(copy_bidirectional_with_sizes(&mut client, &mut runtime, BUFFER, BUFFER)).await;
        };
        thawed.run(pauses::COMMAND, relay).await;
    });
    Ok(changed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_has_at_least_one_stream() {
        let of = |query: &str| wanted(&Query::parse(query));
        assert_eq!(of("input=1&output=1&error=1"), Ok(Wanted { stdin: true, stdout: true, stderr: true, tty: false }));
        assert_eq!(of("output=1&error=1&tty=1"), Ok(Wanted { stdin: false, stdout: true, stderr: false, tty: true }));
        assert!(of("command=ls").is_err());
    }

    #[test]
    fn an_upgrade_is_asked_for_in_both_headers() {
        let request = |connection: &str, upgrade: bool| {
            let mut request = Request::get("/").header(CONNECTION, connection);
            if upgrade {
                request = request.header(UPGRADE, "SPDY/3.1");
            }
            is_upgrade(&request.body(()).unwrap())
        };
        assert!(request("Upgrade", true) && request("keep-alive, upgrade", true));
        assert!(!request("Upgrade", false) && !request("keep-alive", true));
    }
}
