//! Servers behind this one: groups and versions that an APIService gives to a Service in the cluster.
//!
//! ```text
//! /apis/<group>/<version>…  --authenticated, authorized, limited here--> the Service's pod, through its node's tunnel
//!                              who asks goes along in X-Remote-* headers, which the front proxy's certificate vouches for
//! /apis                     --their resource lists, asked for and remembered for a moment--> discovery
//! ```
//!
//! A group and version that is built in, or that the cluster defined, stays this server's. Whether a server answers is found out by asking it: the
//! leader's `available-controller` reads its discovery through this very path. Their OpenAPI documents are part of this server's ([`openapi`]).

pub mod openapi;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::header::{HOST, HeaderName, HeaderValue};
use http::{HeaderMap, Request, StatusCode, request};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use parking_lot::Mutex;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use rustls::pki_types::ServerName;
use serde_json::Value;
use tokio::time::Instant;
use tokio_rustls::TlsConnector;
use wheelhouse_access::User;
use wheelhouse_client::Identity;
use wheelhouse_meta::Status;
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_runtime::lenient_eof::lenient_eof;
use wheelhouse_runtime::tls;

use crate::body::ProxyBody;
use crate::connect::{endpoints_of_service, upgrade};
use crate::discovery::extra::{ExtraGroup, ExtraGroups};
use crate::metrics::Availability;
use crate::nodes::reach::{self, is_fine, no_body, strip_credentials, strip_hop_by_hop};
use crate::request::Answer;
use crate::request::path::RequestInfo;
use crate::respond::Reply;
use crate::security::AuditTrail;
use crate::security::derived::Derived;
use crate::server::{ApiServer, Streaming};

/// How long an answer is remembered, and how long it is that there is none.
const FRESH: Duration = Duration::from_secs(30);
const FRESH_FAILURE: Duration = Duration::from_secs(3);

/// A server that takes longer is left out of discovery this time.
const DISCOVERY_TIME: Duration = Duration::from_secs(3);

/// A pod's handshake.
const HANDSHAKE: Duration = Duration::from_secs(10);

/// Who asks for discovery; upstream's name.
const AGGREGATOR: &str = "system:kube-aggregator";

/// A Service that answers for a group and version.
#[derive(Clone, Debug, PartialEq)]
pub struct Backend {
    pub group: String,
    pub version: String,
    namespace: String,
    service: String,
    port: u64,
    /// PEM of the authority of its certificate.
    authority: String,
    unverified: bool,
    /// Of the group, then of the version; greater is first.
    priority: (i64, i64),
    /// The last availability check failed.
    is_unavailable: bool,
}

/// All of them, by group and version.
#[derive(Default)]
pub struct Backends {
    by_version: BTreeMap<(String, String), Backend>,
    /// By the APIService's name.
    pub availability: BTreeMap<String, Availability>,
}

impl Availability {
    fn read(object: &Value) -> Self {
        const REASONS: [&str; 5] = ["ServiceNotFound", "ServicePortError", "EndpointsNotFound", "MissingEndpoints", "FailedDiscoveryCheck"];
        let condition = available_condition(object);
        Self {
            is_available: condition["status"] == "True",
            since: condition["lastTransitionTime"].as_str().unwrap_or_default().to_owned(),
            reason: REASONS.into_iter().find(|reason| condition["reason"] == *reason).unwrap_or("UnknownReason"),
        }
    }
}

fn available_condition(object: &Value) -> &Value {
    let mut conditions = object["status"]["conditions"].as_array().into_iter().flatten();
    conditions.find(|condition| condition["type"] == "Available").unwrap_or(&Value::Null)
}

impl Derived for Backends {
    const PREFIX: &'static str = "/registry/apiregistration.k8s.io/apiservices/";

    fn put(&mut self, key: &str, object: Option<Value>) {
        self.delete(key);
        if let Some(backend) = object.as_ref().and_then(Backend::read) {
            self.by_version.insert((backend.group.clone(), backend.version.clone()), backend);
            self.availability.extend(object.as_ref().map(|object| (key.to_owned(), Availability::read(object))));
        }
    }

    /// The key is `<version>.<group>`.
    fn delete(&mut self, key: &str) {
        self.availability.remove(key);
        if let Some((version, group)) = key.split_once('.') {
            self.by_version.remove(&(group.to_owned(), version.to_owned()));
        }
    }
}

impl Backend {
    /// `None` for what this server answers itself.
    fn read(object: &Value) -> Option<Self> {
        let spec = &object["spec"];
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        spec["service"].as_object()?;
        let authority = STANDARD.decode(text(&spec["caBundle"])).unwrap_or_default();
        Some(Self {
            group: text(&spec["group"]),
            version: text(&spec["version"]),
            namespace: text(&spec["service"]["namespace"]),
            service: text(&spec["service"]["name"]),
            port: spec["service"]["port"].as_u64().unwrap_or(443),
            authority: String::from_utf8_lossy(&authority).into_owned(),
            unverified: spec["insecureSkipTLSVerify"] == true,
            priority: (spec["groupPriorityMinimum"].as_i64().unwrap_or(0), spec["versionPriority"].as_i64().unwrap_or(0)),
            is_unavailable: available_condition(object)["status"] == "False",
        })
    }

    /// Refuses requests unless the last availability check passed, because the server might hang.
    /// The check acts as the API server's own user and still gets through.
    async fn admit(&self, server: &ApiServer, user: &User) -> Answer<()> {
        let name = format!("{}.{}", self.version, self.group);
        let is_available = || server.extensions.backends.current(&**server.store()).availability.get(&name).is_some_and(|last| last.is_available);
        if is_available() || user.name == Identity::loopback().user {
            return Ok(());
        }
        // Another replica may already have served this client.
        server.storage.linearizable().await?;
        if is_available() { Ok(()) } else { Err(Status::service_unavailable("service unavailable").into()) }
    }

    fn tls(&self, front_proxy: &tls::CertificateSlot) -> Result<Arc<rustls::ClientConfig>, String> {
        let config = if self.unverified {
            tls::unverified_client_config_with_identity(front_proxy.clone(), &[b"http/1.1"])
        } else {
            tls::tenant_client_config(&self.authority, Some(front_proxy.clone()), &[b"http/1.1"])
        };
        config.map_err(|error| error.to_string())
    }

    /// Sends a request to one of the Service's pods.
    async fn send(&self, server: &ApiServer, mut request: Request<ProxyBody>) -> Result<http::Response<Incoming>, String> {
        let access = server.nodes().access().ok_or("this API server does not accept node connections")?;
        let snapshot = server.storage.local();
        let found = endpoints_of_service(server, &snapshot, &self.namespace, &self.service, &self.port.to_string(), rand::random());
        let endpoints = found.map_err(|status| status.message.clone())?;
        let (_, stream) = server.nodes().dial_any(&endpoints).await.map_err(|error| error.to_string())?;
        let host = format!("{}.{}.svc", self.service, self.namespace);
        let name = ServerName::try_from(host.clone()).map_err(|error| error.to_string())?;
        let connecting = TlsConnector::from(self.tls(&access.front_proxy)?).connect(name, stream);
        let stream = tokio::time::timeout(HANDSHAKE, connecting).await.map_err(|_| "no TLS handshake in time")?.map_err(|error| error.to_string())?;
        request.headers_mut().insert(HOST, HeaderValue::try_from(host.as_str()).map_err(|error| error.to_string())?);
        reach::send(access, Box::new(lenient_eof(stream)), request, &host).await.map_err(|error| error.to_string())
    }
}

/// The server behind this one that a path belongs to, be it one of its own or of its description.
pub fn backend(server: &ApiServer, catalogue: &Catalogue, info: &RequestInfo) -> Option<Backend> {
    server.nodes().access()?;
    let path = info.path.strip_prefix("/openapi/v3").unwrap_or(&info.path);
    let mut parts = path.strip_prefix("/apis/")?.split('/');
    let (group, version) = (parts.next()?, parts.next().filter(|version| !version.is_empty())?);
    let found = server.extensions.backends.current(&**server.store()).by_version.get(&(group.to_owned(), version.to_owned())).cloned()?;
    let is_own = catalogue.serves(group, version) || server.custom(catalogue.minor()).discovery(&format!("/apis/{group}/{version}")).is_some();
    (!is_own).then_some(found)
}

/// Passes a request on as `user`. `body` is what was read of it, unless it streams.
pub async fn proxy(
    server: &ApiServer,
    backend: &Backend,
    user: &User,
    parts: &request::Parts,
    body: &Bytes,
    streaming: Option<&Streaming>,
    trail: &AuditTrail,
) -> Answer<Reply> {
    backend.admit(server, user).await?;
    let switching = upgrade::is_asked(&parts.headers);
    let mut headers = parts.headers.clone();
    let asked = headers.get(http::header::UPGRADE).cloned().filter(|_| switching);
    strip_hop_by_hop(&mut headers);
    strip_credentials(&mut headers);
    if let Some(asked) = asked {
        headers.insert(http::header::CONNECTION, HeaderValue::from_static("Upgrade"));
        headers.insert(http::header::UPGRADE, asked);
    }
    identify(&mut headers, user);
    reach::add_origin(&mut headers, trail, parts.uri.path());
    let streamed = streaming.filter(|_| !switching).and_then(|streaming| streaming.body.lock().take());
    let body =
        streamed.unwrap_or_else(|| if body.is_empty() { no_body() } else { Full::new(body.clone()).map_err(|never| match never {}).boxed_unsync() });
    let target = parts.uri.path_and_query().map_or("/", |path| path.as_str());
    let request = Request::builder().method(parts.method.clone()).uri(target).body(body);
    let mut request = request.map_err(|error| Box::new(Status::bad_request(error.to_string())))?;
    *request.headers_mut() = headers;
    let response = backend.send(server, request).await;
    let response = response.map_err(|why| Box::new(Status::service_unavailable(format!("error trying to reach service: {why}"))))?;
    server.extensions.answers.answered(backend);
    if response.status() != StatusCode::SWITCHING_PROTOCOLS {
        return Ok(reach::relay(response));
    }
    let client =
        parts.extensions.get::<hyper::upgrade::OnUpgrade>().cloned().ok_or_else(|| Box::new(Status::bad_request("Upgrade request required")))?;
    let headers = upgrade::headers_of(&response);
    upgrade::switch(server, streaming, client, response, headers, wheelhouse_streaming::carry::bytes)
}

/// Says who asks, in the headers that `extension-apiserver-authentication` announces.
fn identify(headers: &mut HeaderMap, user: &User) {
    let mut add = |name: &str, value: &str| {
        if let (Ok(name), Ok(value)) = (HeaderName::try_from(name), HeaderValue::try_from(value)) {
            headers.append(name, value);
        }
    };
    add("x-remote-user", &user.name);
    if !user.uid.is_empty() {
        add("x-remote-uid", &user.uid);
    }
    for group in &user.groups {
        add("x-remote-group", group);
    }
    for (key, values) in &user.extra {
        for value in values {
            add(&format!("x-remote-extra-{}", utf8_percent_encode(&key.to_lowercase(), TOKEN)), value);
        }
    }
}

/// What may stand in a header's name (RFC 9110, section 5.6.2) and does not begin an escape.
const TOKEN: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'!')
    .remove(b'#')
    .remove(b'$')
    .remove(b'&')
    .remove(b'\'')
    .remove(b'*')
    .remove(b'+')
    .remove(b'-')
    .remove(b'.')
    .remove(b'^')
    .remove(b'_')
    .remove(b'`')
    .remove(b'|')
    .remove(b'~');

/// Group, version and path.
type Asked = (String, String, String);

/// When, and what; `None` where the server did not answer.
type Answered = (Instant, Option<Arc<Value>>);

/// What the servers behind this one answered about themselves.
#[derive(Default)]
pub struct Answers(Mutex<HashMap<Asked, Answered>>);

impl Answers {
    /// A server that answers is asked for what it did not tell again, however lately that was.
    fn answered(&self, backend: &Backend) {
        let of_it = |(group, version, _): &Asked| *group == backend.group && *version == backend.version;
        self.0.lock().retain(|key, (_, answer)| answer.is_some() || !of_it(key));
    }
}

/// What the servers behind this one serve, the groups and versions of higher priority first.
pub async fn groups(server: &ApiServer) -> ExtraGroups {
    let backends = others(server);
    let lists = backends.iter().map(|backend| async move {
        let path = format!("/apis/{}/{}", backend.group, backend.version);
        answer(server, backend, &path).await
    });
    let lists = futures::future::join_all(lists).await;
    let mut groups: Vec<ExtraGroup> = Vec::new();
    for (backend, list) in backends.iter().zip(lists) {
        let resources = list.and_then(|list| list["resources"].as_array().cloned());
        let version = (backend.version.clone(), resources);
        let priority = [(backend.version.clone(), backend.priority)];
        match groups.iter_mut().find(|group| group.name == backend.group) {
            Some(group) => {
                group.versions.push(version);
                group.priorities.extend(priority);
            }
            None => groups.push(ExtraGroup { name: backend.group.clone(), versions: vec![version], priorities: priority.into() }),
        }
    }
    ExtraGroups(groups)
}

/// Every server behind this one, those of higher priority first.
fn others(server: &ApiServer) -> Vec<Backend> {
    if server.nodes().access().is_none() {
        return Vec::new();
    }
    let mut backends: Vec<Backend> = server.extensions.backends.current(&**server.store()).by_version.values().cloned().collect();
    backends.retain(|backend| server.catalogue().is_ok_and(|own| !own.serves(&backend.group, &backend.version)));
    backends.sort_by_key(|backend| (std::cmp::Reverse(backend.priority), backend.group.clone(), backend.version.clone()));
    backends
}

/// What a server says about itself at a path, as it was said a moment ago.
async fn answer(server: &ApiServer, backend: &Backend, path: &str) -> Option<Arc<Value>> {
    let key = (backend.group.clone(), backend.version.clone(), path.to_owned());
    if let Some((at, known)) = server.extensions.answers.0.lock().get(&key)
        && at.elapsed() < if known.is_some() { FRESH } else { FRESH_FAILURE }
    {
        return known.clone();
    }
    if backend.is_unavailable {
        return None;
    }
    let answer = tokio::time::timeout(DISCOVERY_TIME, ask(server, backend, path)).await.ok().flatten().map(Arc::new);
    server.extensions.answers.0.lock().insert(key, (Instant::now(), answer.clone()));
    answer
}

async fn ask(server: &ApiServer, backend: &Backend, path: &str) -> Option<Value> {
    let mut request = Request::get(path).body(no_body()).ok()?;
    request.headers_mut().insert(http::header::ACCEPT, HeaderValue::from_static("application/json"));
    let user = User { name: AGGREGATOR.to_owned(), groups: vec!["system:masters".to_owned(), "system:authenticated".to_owned()], ..User::default() };
    identify(request.headers_mut(), &user);
    let response = backend.send(server, request).await.ok()?;
    if !is_fine(response.status()) {
        return None;
    }
    let body = Limited::new(response.into_body(), openapi::MAX_DOCUMENT).collect().await.ok()?.to_bytes();
    wheelhouse_schema::untrusted::from_slice(&body).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use wheelhouse_base::{Clock, ClusterId, SystemClock};
    use wheelhouse_pki::{ClusterBundle, RsaKey, SERVING_LIFE};

    #[test]
    fn only_what_has_a_service_is_behind_this_server() {
        let mut backends = Backends::default();
        let object = |service: Value| json!({"spec": {"group": "x.io", "version": "v1", "service": service, "caBundle": STANDARD.encode("pem"), "versionPriority": 5}});
        backends.put("v1.x.io", Some(object(json!({"namespace": "n", "name": "s"}))));
        let found = backends.by_version[&("x.io".to_owned(), "v1".to_owned())].clone();
        assert_eq!((found.service.as_str(), found.port, found.authority.as_str(), found.priority), ("s", 443, "pem", (0, 5)));
        backends.put("v1.x.io", Some(object(Value::Null)));
        assert!(backends.by_version.is_empty());
    }

    #[test]
    fn a_server_that_answers_is_no_longer_known_to_be_silent() {
        let (answers, backend) = (Answers::default(), Backend::read(&json!({"spec": {"group": "x.io", "version": "v1", "service": {}}})).unwrap());
        let keep = |answer: Option<Value>| {
            let key = ("x.io".into(), "v1".into(), "/openapi/v2".into());
            answers.0.lock().insert(key, (Instant::now(), answer.map(Arc::new)));
            answers.answered(&backend);
            answers.0.lock().len()
        };
        assert_eq!((keep(None), keep(Some(json!({})))), (0, 1));
    }

    #[test]
    fn a_user_goes_along_in_headers() {
        let mut headers = HeaderMap::new();
        headers.insert("x-remote-user", HeaderValue::from_static("forged"));
        strip_credentials(&mut headers);
        let extra = [("Scope/x".to_owned(), vec!["a".to_owned(), "b".to_owned()])].into();
        identify(&mut headers, &User { name: "u".into(), uid: "1".into(), groups: vec!["g".into(), "h".into()], extra });
        let all = |name: &str| headers.get_all(name).iter().map(|value| value.to_str().unwrap()).collect::<Vec<_>>();
        assert_eq!((all("x-remote-user"), all("x-remote-uid"), all("x-remote-group")), (vec!["u"], vec!["1"], vec!["g", "h"]));
        assert_eq!(all("x-remote-extra-scope%2fx"), ["a", "b"]);
    }

    #[tokio::test]
    async fn a_server_with_insecure_skip_tls_verify_receives_the_client_certificate() {
        let now = SystemClock.now();
        let bundle = ClusterBundle::create(ClusterId::from_random(7), &RsaKey::generate().unwrap(), now).unwrap();
        let (certificate, key) = bundle.issue_serving("test", std::net::IpAddr::from([10, 96, 0, 1]), &[], SERVING_LIFE, now).unwrap();
        let slot = tls::CertificateSlot::from_pem(&certificate, &key).unwrap();
        let backend = Backend::read(&json!({"spec": {"service": {}, "insecureSkipTLSVerify": true}})).unwrap();
        let connector = TlsConnector::from(backend.tls(&slot).unwrap());
        let acceptor = tokio_rustls::TlsAcceptor::from(tls::api_server_config(slot.clone(), &[b"http/1.1"]).unwrap());
        let (near, far) = tokio::io::duplex(1 << 16);
        let (_client, server) = tokio::try_join!(connector.connect(ServerName::try_from("pod").unwrap(), near), acceptor.accept(far)).unwrap();
        assert_eq!(server.get_ref().1.peer_certificates().unwrap()[0].to_vec(), slot.leaf());
    }
}
