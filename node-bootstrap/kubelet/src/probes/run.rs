//! One probe or hook carried out: a command, an HTTP request, a connection, a gRPC health check.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use http_body_util::{BodyExt, Empty, Limited};
use hyper_util::rt::TokioIo;
use k8s_openapi::api::core::v1::{Container, ExecAction, HTTPGetAction, LifecycleHandler, Probe};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use rustls::AlertDescription::{HandshakeFailure, InsufficientSecurity};
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;

use crate::cri::{CriError, Runtime};
use crate::spec::NodeFacts;
use crate::spec::env::Environment;

/// Of an answer's body; upstream's limit.
const MAX_BODY: usize = 10 << 10;

/// As upstream's client.
const MAX_REDIRECTS: usize = 10;

/// Of a response. hyper's default is 100, and Go limits only their size.
const MAX_HEADERS: usize = 1000;

const CIPHERS: &str = "check that the server offers a cipher with ECDHE and AES-GCM or ChaCha20, because probes have no CBC ciphers";

const NOT_TLS: &str = "server gave HTTP response to HTTPS client";

/// Where a request goes.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{}://{}{path}", if self.https { "https" } else { "http" }, self.authority())]
struct Place {
    https: bool,
    host: String,
    port: u16,
    path: String,
}

impl Place {
    fn authority(&self) -> String {
        if self.host.contains(':') { format!("[{}]:{}", self.host, self.port) } else { format!("{}:{}", self.host, self.port) }
    }

    /// Where a `Location` leads from here; `None` when that is another host.
    fn follow(&self, location: &str) -> Option<Self> {
        let path_of = |uri: &http::Uri| uri.query().map_or_else(|| uri.path().to_owned(), |query| format!("{}?{query}", uri.path()));
        if location.contains("://") {
            let uri: http::Uri = location.parse().ok()?;
            let https = uri.scheme_str() == Some("https");
            let host = uri.host()?.trim_matches(['[', ']']).to_owned();
            let port = uri.port_u16().unwrap_or(if https { 443 } else { 80 });
            return (host == self.host).then(|| Self { https, host, port, path: path_of(&uri) });
        }
        let path = if location.starts_with('/') {
            location.to_owned()
        } else {
            let folder = self.path.split('?').next().and_then(|path| path.rsplit_once('/')).map_or("", |(folder, _)| folder);
            format!("{folder}/{location}")
        };
        Some(Self { path, ..self.clone() })
    }
}

struct HttpResponse {
    status: u16,
    location: Option<String>,
    /// Empty if it is too long or broken.
    body: Bytes,
}

/// Where a probe goes.
#[derive(Clone)]
pub struct Target {
    pub container: Container,
    pub container_id: String,
    pub pod_ip: Option<IpAddr>,
}

/// Why a probe did not succeed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProbeError {
    /// The container gave a bad answer, or none in time.
    #[error("{0}")]
    Failed(String),
    /// The probe could not run, so it counts toward neither threshold.
    #[error("{0}")]
    Unknown(String),
}

/// Carries probes and hooks out.
#[derive(Clone)]
pub struct Prober {
    runtime: Runtime,
    tls: Arc<rustls::ClientConfig>,
    facts: Arc<ArcSwap<NodeFacts>>,
}

impl Prober {
    /// `tls` accepts any certificate: a probe asks whether somebody answers, not who.
    pub fn new(runtime: Runtime, tls: Arc<rustls::ClientConfig>) -> Self {
        Self { runtime, tls, facts: Arc::default() }
    }

    /// Names this node's minor in the user agent.
    pub fn on_node(self, facts: Arc<ArcSwap<NodeFacts>>) -> Self {
        Self { facts, ..self }
    }

    /// Success, possibly with a warning, or why not.
    pub async fn probe(&self, target: &Target, probe: &Probe) -> Result<Option<String>, ProbeError> {
        let limit = super::timeout(probe);
        let work = async {
            if let Some(exec) = &probe.exec {
                self.exec(target, &expanded(exec, &target.container), limit).await.map(|()| None)
            } else if let Some(get) = &probe.http_get {
                address(target, get.host.as_deref(), &get.port).map_err(ProbeError::Unknown)?;
                let response = self.http(target, get, "kube-probe").await.map_err(ProbeError::Failed)?;
                match response.status {
                    200..300 => Ok(None),
                    300..400 => Ok(Some(format!("Probe terminated redirects, Response body: {}", String::from_utf8_lossy(&response.body)))),
                    status => Err(ProbeError::Failed(format!("HTTP probe failed with statuscode: {status}"))),
                }
            } else if let Some(socket) = &probe.tcp_socket {
                let (host, port) = address(target, socket.host.as_deref(), &socket.port).map_err(ProbeError::Unknown)?;
                let connected = TcpStream::connect((host.as_str(), port)).await;
                connected.map(|_| None).map_err(|error| ProbeError::Failed(dial_failure(&host, port, &error)))
            } else if let Some(grpc) = &probe.grpc {
                self.grpc(target, u16::try_from(grpc.port).unwrap_or(0), grpc.service.as_deref().unwrap_or_default())
                    .await
                    .map(|()| None)
                    .map_err(ProbeError::Failed)
            } else {
                Ok(None)
            }
        };
        let limit = if probe.exec.is_some() { limit + Duration::from_secs(1) } else { limit };
        tokio::time::timeout(limit, work).await.unwrap_or_else(|_| match &probe.exec {
            Some(_) => Err(ProbeError::Failed("command timed out: context deadline exceeded".to_owned())),
            None => Err(ProbeError::Failed(format!("timed out after {}s", limit.as_secs()))),
        })
    }

    /// A life-cycle hook, within `limit`. The warning says that an HTTPS hook reached a plain server, and was sent again without TLS.
    pub(crate) async fn hook(&self, target: &Target, hook: &LifecycleHandler, limit: Duration) -> Result<Option<String>, String> {
        let work = async {
            if let Some(exec) = &hook.exec {
                self.exec(target, exec, limit).await.map(|()| None).map_err(|error| error.to_string())
            } else if let Some(get) = &hook.http_get {
                // Whoever answered was told, whatever the answer.
                match self.http(target, get, "kube-lifecycle").await {
                    Err(error) if error.ends_with(NOT_TLS) => self.hook_without_tls(target, get).await.map(Some).map_err(|_| error),
                    answer => answer.map(|_| None),
                }
            } else if let Some(sleep) = &hook.sleep {
                tokio::time::sleep(Duration::from_secs(u64::try_from(sleep.seconds).unwrap_or(0))).await;
                Ok(None)
            } else {
                Err("a hook must be exec, httpGet or sleep".to_owned())
            }
        };
        tokio::time::timeout(limit, work).await.unwrap_or_else(|_| Err("the hook timed out".to_owned()))
    }

    async fn hook_without_tls(&self, target: &Target, get: &HTTPGetAction) -> Result<String, String> {
        let mut plain = HTTPGetAction { scheme: None, ..get.clone() };
        plain.http_headers.get_or_insert_default().retain(|header| !header.name.eq_ignore_ascii_case("authorization"));
        self.http(target, &plain, "kube-lifecycle").await?;
        let (host, port) = address(target, get.host.as_deref(), &get.port)?;
        Ok(format!("request to HTTPS lifecycle hook {host}:{port} got HTTP response, retry with HTTP succeeded"))
    }

    async fn exec(&self, target: &Target, exec: &ExecAction, limit: Duration) -> Result<(), ProbeError> {
        let command = exec.command.clone().unwrap_or_default();
        exec_result(self.runtime.exec_sync(&target.container_id, &command, limit).await)
    }

    /// The last response. Follows redirects as long as they stay with the host; one that leads elsewhere is an answer, and a good one.
    async fn http(&self, target: &Target, get: &HTTPGetAction, agent: &str) -> Result<HttpResponse, String> {
        let (host, port) = address(target, get.host.as_deref(), &get.port)?;
        let path = path_and_query(get.path.as_deref().unwrap_or_default());
        let mut at = Place { https: get.scheme.as_deref() == Some("HTTPS"), host, port, path };
        for _ in 0..MAX_REDIRECTS {
            let response = self.get(&at, get, agent).await.map_err(|error| format!("Get \"{at}\": {error}"))?;
            let next = response.location.as_deref().filter(|_| (300..400).contains(&response.status)).and_then(|location| at.follow(location));
            match next {
                Some(next) => at = next,
                None => return Ok(response),
            }
        }
        Err(format!("Get \"{at}\": stopped after {MAX_REDIRECTS} redirects"))
    }

    /// Sends one request.
    async fn get(&self, at: &Place, get: &HTTPGetAction, agent: &str) -> Result<HttpResponse, String> {
        let Place { https, host, port, path } = at;
        let stream = TcpStream::connect((host.as_str(), *port)).await.map_err(|error| dial_failure(host, *port, &error))?;
        let mut request = http::Request::get(request_target(path));
        let headers = get.http_headers.as_deref().unwrap_or_default();
        let named = |name: &str| headers.iter().any(|header| header.name.eq_ignore_ascii_case(name));
        if !named("host") {
            request = request.header("host", at.authority());
        }
        if !named("accept") {
            request = request.header("accept", "*/*");
        }
        if !named("user-agent") {
            request = request.header("user-agent", format!("{agent}/1.{}", self.facts.load().minor.number()));
        }
        if !named("connection") {
            request = request.header("connection", "close");
        }
        // An empty one is how a probe says that it sends none.
        for header in
            headers.iter().filter(|header| !(header.value.is_empty() && ["accept", "user-agent"].contains(&header.name.to_lowercase().as_str())))
        {
            request = request.header(&header.name, &header.value);
        }
        let request = request.body(Empty::<Bytes>::new()).map_err(|error| error.to_string())?;
        if *https {
            let name = ServerName::try_from(host.clone()).map_err(|error| error.to_string())?;
            let stream =
                tokio_rustls::TlsConnector::from(Arc::clone(&self.tls)).connect(name, stream).await.map_err(|error| handshake_failure(&error))?;
            exchange(wheelhouse_runtime::lenient_eof::lenient_eof(stream), request).await
        } else {
            exchange(stream, request).await
        }
    }

    async fn grpc(&self, target: &Target, port: u16, service: &str) -> Result<(), String> {
        #[derive(Clone, PartialEq, prost::Message)]
        struct HealthCheckRequest {
            #[prost(string, tag = "1")]
            service: String,
        }
        #[derive(Clone, PartialEq, prost::Message)]
        struct HealthCheckResponse {
            /// 1 is SERVING.
            #[prost(int32, tag = "1")]
            status: i32,
        }
        let ip = target.pod_ip.ok_or("the pod has no IP address")?;
        let uri = format!("http://{}", std::net::SocketAddr::new(ip, port));
        let channel =
            tonic::transport::Endpoint::from_shared(uri).map_err(|error| error.to_string())?.connect().await.map_err(|error| error.to_string())?;
        let mut client = tonic::client::Grpc::new(channel);
        client.ready().await.map_err(|error| error.to_string())?;
        let codec = tonic_prost::ProstCodec::<HealthCheckRequest, HealthCheckResponse>::default();
        let path = http::uri::PathAndQuery::from_static("/grpc.health.v1.Health/Check");
        let request = tonic::Request::new(HealthCheckRequest { service: service.to_owned() });
        let answer = client.unary(request, path, codec).await.map_err(|status| status.message().to_owned())?;
        match answer.into_inner().status {
            1 => Ok(()),
            status => Err(format!("service unhealthy (responded with {status})")),
        }
    }
}

/// In Go's words, which people and alerts search for.
fn dial_failure(host: &str, port: u16, error: &std::io::Error) -> String {
    let address = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
    match error.to_string().split_once(" (os error") {
        Some((cause, _)) => format!("dial tcp {address}: connect: {}", cause.to_lowercase()),
        None => format!("dial tcp {address}: {error}"),
    }
}

fn handshake_failure(error: &std::io::Error) -> String {
    match error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()) {
        Some(rustls::Error::InvalidMessage(rustls::InvalidMessage::InvalidContentType)) => NOT_TLS.to_owned(),
        Some(rustls::Error::AlertReceived(HandshakeFailure | InsufficientSecurity)) => format!("{error}; {CIPHERS}"),
        // Some servers close the connection without an alert.
        None if error.kind() == std::io::ErrorKind::UnexpectedEof => format!("{error}; {CIPHERS}"),
        _ => error.to_string(),
    }
}

/// The kubelet reads `httpGet.path` as a URL and ignores its host. What is not a URL is all path.
fn path_and_query(text: &str) -> String {
    let is_escape = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    let path = if !text.split('?').next().unwrap_or(text).split('%').skip(1).all(is_escape) {
        text.replace('%', "%25").replace('?', "%3F").replace('#', "%23")
    } else if let Some(rest) = ["//", "http://", "https://"].into_iter().find_map(|prefix| text.strip_prefix(prefix)) {
        rest.trim_start_matches(|letter| letter != '/' && letter != '?').to_owned()
    } else {
        text.to_owned()
    };
    if path.starts_with('/') { path } else { format!("/{path}") }
}

/// Escapes what a request line cannot hold. Existing escapes and the query keep their meaning.
fn request_target(path: &str) -> String {
    const ESCAPED: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'<').add(b'>').add(b'`');
    utf8_percent_encode(path, ESCAPED).to_string()
}

/// Expands `$(NAME)` in a probe's command from the container's literal `env` values. As in Kubernetes, a `valueFrom` variable is empty here.
fn expanded(exec: &ExecAction, container: &Container) -> ExecAction {
    let mut environment = Environment::default();
    for variable in container.env.iter().flatten() {
        environment.set(&variable.name, variable.value.clone().unwrap_or_default());
    }
    ExecAction { command: Some(exec.command.iter().flatten().map(|word| environment.expand(word)).collect()) }
}

/// Only the command's exit code or its timeout is a failure of the container.
fn exec_result(answer: Result<(i32, String), CriError>) -> Result<(), ProbeError> {
    match answer {
        Ok((0, _)) => Ok(()),
        Ok((code, output)) if output.is_empty() => Err(ProbeError::Failed(format!("command exited with {code}"))),
        Ok((_, output)) => Err(ProbeError::Failed(output.chars().take(MAX_BODY).collect())),
        Err(error) if error.is_timeout() => Err(ProbeError::Failed(error.to_string())),
        Err(error) => Err(ProbeError::Unknown(error.to_string())),
    }
}

async fn exchange<S>(stream: S, request: http::Request<Empty<Bytes>>) -> Result<HttpResponse, String>
where
    S: tokio::io::AsyncRead + tokio::io::AsyncWrite + Unpin + Send + 'static,
{
    // Small servers match header names as Go writes them.
    let mut builder = hyper::client::conn::http1::Builder::new();
    builder.title_case_headers(true);
    // Go's client tolerates these malformed headers.
    builder.allow_spaces_after_header_name_in_responses(true).allow_obsolete_multiline_headers_in_responses(true);
    builder.ignore_invalid_headers_in_responses(true).max_headers(MAX_HEADERS);
    let (reader, writer) = tokio::io::split(stream);
    let handshake = builder.handshake(TokioIo::new(tokio::io::join(super::status_line::SingleSpace::new(reader), writer)));
    let (mut sender, connection) = handshake.await.map_err(|error| error.to_string())?;
    let talk = async {
        let response = sender.send_request(request).await.map_err(|error| error.to_string())?;
        let status = response.status().as_u16();
        let location = response.headers().get(http::header::LOCATION).and_then(|value| value.to_str().ok()).map(str::to_owned);
        // Read to the end so that the server sees a request that was taken, up to a limit.
        let body = Limited::new(response.into_body(), MAX_BODY).collect().await.map(|body| body.to_bytes()).unwrap_or_default();
        Ok(HttpResponse { status, location, body })
    };
    tokio::pin!(connection);
    tokio::pin!(talk);
    tokio::select! {
        answer = &mut talk => answer,
        ended = &mut connection => match ended {
            Ok(()) => talk.await,
            Err(error) => Err(error.to_string()),
        },
    }
}

/// Host and port: the pod's address unless the probe names another, the port by number or by the container's own name for it.
fn address(target: &Target, host: Option<&str>, port: &IntOrString) -> Result<(String, u16), String> {
    let host = match host.filter(|host| !host.is_empty()) {
        Some(host) => host.to_owned(),
        None => target.pod_ip.ok_or("the pod has no IP address")?.to_string(),
    };
    let number = match port {
        IntOrString::Int(number) => Some(*number),
        IntOrString::String(name) => {
            let named = target.container.ports.iter().flatten().find(|port| port.name.as_deref() == Some(name.as_str()));
            named.map(|port| port.container_port).or_else(|| name.parse().ok())
        }
    };
    let number = number.and_then(|number| u16::try_from(number).ok()).filter(|number| *number > 0);
    number.map(|number| (host, number)).ok_or_else(|| match port {
        IntOrString::Int(number) => format!("invalid port number: {number}"),
        IntOrString::String(name) => format!("the container has no port named {name:?}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    fn place() -> Place {
        Place { https: false, host: "10.0.0.5".into(), port: 8080, path: "/a/b?x=1".into() }
    }

    #[test]
    fn a_redirect_is_followed_to_the_same_host() {
        let path = |location: &str| place().follow(location).map(|place| (place.port, place.path));
        assert_eq!(path("/c"), Some((8080, "/c".into())));
        assert_eq!(path("c"), Some((8080, "/a/c".into())));
        assert_eq!(path("http://10.0.0.5:9/d?y"), Some((9, "/d?y".into())));
        assert_eq!(path("http://10.0.0.5:9?y"), Some((9, "/?y".into())));
        assert_eq!(place().follow("https://10.0.0.5/").map(|place| (place.https, place.port)), Some((true, 443)));
        assert_eq!(path("http://elsewhere/"), None);
    }

    /// Answers each request with the head that belongs to its path.
    async fn server(heads: &'static [(&'static str, &'static str)]) -> u16 {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let mut head = vec![0; 4096];
                let count = stream.read(&mut head).await.unwrap_or(0);
                let line = String::from_utf8_lossy(&head[..count]).into_owned();
                let path = line.split(' ').nth(1).unwrap_or_default();
                let answer = heads.iter().find(|(known, _)| *known == path).map_or("HTTP/1.1 404 Not Found", |(_, head)| head);
                let _ = stream.write_all(format!("{answer}\r\ncontent-length: 2\r\n\r\nhi").as_bytes()).await;
            }
        });
        port
    }

    #[tokio::test]
    async fn what_an_http_server_answers_decides() {
        let heads = &[
            ("/ok", "HTTP/1.1 200 OK"),
            ("/bad", "HTTP/1.1 500 Oops"),
            ("/to-bad", "HTTP/1.1 302 Found\r\nlocation: /bad"),
            ("/to-ok", "HTTP/1.1 301 Moved\r\nlocation: ok"),
            ("/away", "HTTP/1.1 302 Found\r\nlocation: http://elsewhere.example/bad"),
            ("/loop", "HTTP/1.1 302 Found\r\nlocation: /loop"),
            ("/sloppy", "HTTP/1.1  200  OK\r\nContent-Type : text/plain\r\nPowered By: a\r\nFolded: a\r\n b"),
        ];
        let port = server(heads).await;
        let prober = Prober::new(Runtime::new(std::path::Path::new("/nowhere")), crate::probes::accept_any());
        let target = Target { container: Container::default(), container_id: String::new(), pod_ip: Some([127, 0, 0, 1].into()) };
        let probe = |path: &str| serde_json::from_value::<Probe>(json!({"timeoutSeconds": 10, "httpGet": {"port": port, "path": path}})).unwrap();
        for (path, good) in
            [("/ok", true), ("ok", true), ("/bad", false), ("/to-bad", false), ("/to-ok", true), ("/away", true), ("/loop", false), ("/none", false)]
        {
            let answer = prober.probe(&target, &probe(path)).await;
            assert_eq!(answer.is_ok(), good, "{path}: {answer:?}");
        }
        assert_eq!(prober.probe(&target, &probe("/to-ok")).await, Ok(None));
        assert_eq!(prober.probe(&target, &probe("/sloppy")).await, Ok(None));
        assert_eq!(prober.probe(&target, &probe("/away")).await, Ok(Some("Probe terminated redirects, Response body: hi".to_owned())));
        let hook = |path: &str| serde_json::from_value::<LifecycleHandler>(json!({"httpGet": {"port": port, "path": path}})).unwrap();
        assert_eq!(prober.hook(&target, &hook("/bad"), Duration::from_secs(10)).await, Ok(None), "a hook is told and not asked");
        let https = serde_json::from_value(json!({"httpGet": {"port": port, "scheme": "HTTPS"}})).unwrap();
        let warning = prober.hook(&target, &https, Duration::from_secs(10)).await.unwrap();
        assert!(warning.unwrap().ends_with("retry with HTTP succeeded"));
        let tcp: Probe = serde_json::from_value(json!({"tcpSocket": {"port": port}})).unwrap();
        assert!(prober.probe(&target, &tcp).await.is_ok());
        let closed: Probe = serde_json::from_value(json!({"tcpSocket": {"port": 1}})).unwrap();
        assert!(prober.probe(&target, &closed).await.is_err());

        let nobody: Probe = serde_json::from_value(json!({"httpGet": {"port": 1, "path": "/ready"}})).unwrap();
        let why = prober.probe(&target, &nobody).await.unwrap_err().to_string();
        assert!(why.starts_with("Get \"http://127.0.0.1:1/ready\": dial tcp 127.0.0.1:1: connect: connection refused"), "{why}");
    }

    #[test]
    fn a_refused_handshake_names_the_ciphers() {
        assert!(handshake_failure(&std::io::Error::other(rustls::Error::AlertReceived(HandshakeFailure))).ends_with("no CBC ciphers"));
    }

    #[test]
    fn an_exec_probe_fails_only_by_exit_code_or_timeout() {
        let refused = |status: tonic::Status| exec_result(Err(status.into()));
        assert_eq!(exec_result(Ok((0, String::new()))), Ok(()));
        assert_eq!(exec_result(Ok((1, "down".into()))), Err(ProbeError::Failed("down".into())));
        assert_eq!(refused(tonic::Status::deadline_exceeded("slow")), Err(ProbeError::Failed("slow".into())));
        assert_eq!(refused(tonic::Status::unknown("no shim")), Err(ProbeError::Unknown("no shim".into())));
    }

    #[tokio::test]
    async fn a_probe_without_a_runtime_or_a_port_is_unknown() {
        let folder = tempfile::tempdir().unwrap();
        let prober = Prober::new(Runtime::new(&folder.path().join("absent")), crate::probes::accept_any());
        let target = Target { container: Container::default(), container_id: String::new(), pod_ip: Some([127, 0, 0, 1].into()) };
        let exec = json!({"timeoutSeconds": 10, "exec": {"command": ["true"]}});
        for probe in [exec, json!({"httpGet": {"port": "absent"}}), json!({"tcpSocket": {"port": "absent"}})] {
            let probe: Probe = serde_json::from_value(probe).unwrap();
            let answer = prober.probe(&target, &probe).await;
            assert!(matches!(answer, Err(ProbeError::Unknown(_))), "{answer:?}");
        }
    }

    #[test]
    fn a_path_is_escaped_once() {
        assert_eq!(request_target("/my app/ä%2F?full=1&a=b"), "/my%20app/%C3%A4%2F?full=1&a=b");
    }

    #[test]
    fn an_exec_probe_expands_literal_variables_once() {
        let container: Container = serde_json::from_value(json!({"name": "c", "env": [
            {"name": "USER", "value": "shop"}, {"name": "NESTED", "value": "$(USER)"},
            {"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}]}))
        .unwrap();
        let exec: ExecAction = serde_json::from_value(json!({"command": ["-U$(USER)", "$$(USER)", "$(NESTED)", "$(POD)", "$(date)"]})).unwrap();
        assert_eq!(expanded(&exec, &container).command.unwrap(), ["-Ushop", "$(USER)", "$(USER)", "", "$(date)"]);
    }

    #[test]
    fn a_path_is_read_as_a_url() {
        let paths = ["", "a?b=%", "//health", "http://app:80/health?x", "/100%?x"];
        assert_eq!(paths.map(path_and_query), ["/", "/a?b=%", "/", "/health?x", "/100%25%3Fx"]);
    }
}
