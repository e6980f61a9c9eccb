//! Calls.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use http::header::{HeaderName, HeaderValue, RETRY_AFTER};
use http::{Method, Response};
use http_body_util::BodyExt;
use rustls::pki_types::CertificateDer;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use wheelhouse_base::release::Release;
use wheelhouse_base::text::trim;
use wheelhouse_client::{Client, ClientError, HttpsTransport, ResponseBody, Target, TlsOptions, TransportError};
use wheelhouse_pki::{certificates_from_pem, saved_certificates};
use wheelhouse_tenant_types::url::with_query;
use wheelhouse_tenant_types::{PageQuery, Problem, WaitQuery, consent, oauth};

use crate::download::{Download, IDLE_TIMEOUT, idle};
use crate::error::ApiError;
use crate::profile::Profile;
use crate::reply::Reply;
use crate::routes::{All, One};

/// A single wait on the server's side, below its own limit.
const WAIT_SLICE: Duration = Duration::from_secs(30);

/// What any answer may take: the longest wait on the server's side, and room for a busy service.
const ANSWER_LIMIT: Duration = Duration::from_secs(60);

/// Between two tries of a wait while nobody answers.
const RETRY: Duration = Duration::from_millis(500);

const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// A client of one tenant API with one API key. Cloning is cheap, and clones share a connection.
#[derive(Clone)]
pub struct Api {
    client: Client,
    address: String,
}

impl Api {
    pub fn with_profile(profile: &Profile) -> Result<Self, ApiError> {
        let settings = |detail: String| ApiError::Settings(detail);
        if profile.endpoint.is_empty() {
            return Err(settings("no tenant API is known: run `wheelhouse up` on this machine, or give --endpoint and --ca".into()));
        }
        let address = trim(&profile.endpoint).strip_prefix("https://").map(|rest| rest.trim_end_matches('/').to_owned());
        let address = address.ok_or_else(|| settings(format!("the endpoint {:?} must begin with https://", profile.endpoint)))?;
        let address = with_port(address);
        let host = address.rsplit_once(':').map_or(address.as_str(), |(host, _)| host).trim_matches(['[', ']']).to_owned();
        if profile.ca.is_empty() {
            return Err(settings("no CA certificate of the tenant API is known: give --ca FILE".into()));
        }
        let roots = saved_certificates(profile.ca.as_bytes()).map_err(|error| settings(format!("the CA is not usable: {error}")))?;
        let roots = certificates_from_pem(&roots).into_iter().map(CertificateDer::from).collect();
        let transport = HttpsTransport::new(Target { address: address.clone(), server_name: host }, TlsOptions { roots, identity: None });
        let transport = transport.map_err(|error| settings(format!("the endpoint or its CA is not usable: {error}")))?;
        let mut client = Client::new(Arc::new(transport)).user_agent(concat!("wheelhouse-cli/", env!("CARGO_PKG_VERSION")));
        if !profile.api_key.is_empty() {
            client = client.bearer(trim(&profile.api_key)).ok_or_else(|| settings("the API key contains invalid characters".into()))?;
        }
        Ok(Self { client, address })
    }

    /// `PROGRAM/VERSION`. The audit log shows it, and the tenant API refuses a release that is too old.
    pub fn user_agent(self, name: &'static str) -> Self {
        Self { client: self.client.user_agent(name), ..self }
    }

    pub fn address(&self) -> &str {
        &self.address
    }

    /// A client that sends `key` as the idempotency key, for one POST and its retries.
    pub fn once(&self, key: &str) -> Result<Self, ApiError> {
        let value = HeaderValue::from_str(key).map_err(|_| ApiError::Settings("the idempotency key fits no header".into()))?;
        Ok(Self { client: self.client.clone().header(IDEMPOTENCY_KEY, value), address: self.address.clone() })
    }

    /// A client whose requests give up only the volumes that [`consent::shown`] identifies, and fail with 409 if those have changed.
    pub fn showing(&self, shown: &str) -> Result<Self, ApiError> {
        let value = HeaderValue::from_str(shown).map_err(|_| ApiError::Settings("a node group's name contains invalid characters".into()))?;
        Ok(Self { client: self.client.clone().header(HeaderName::from_static(consent::SHOWN_HEADER), value), address: self.address.clone() })
    }

    pub async fn read<T: DeserializeOwned>(&self, path: &str) -> One<T> {
        Reply::decode(self.call(Method::GET, path, None).await?)
    }

    pub async fn write<T: DeserializeOwned>(&self, method: Method, path: &str, request: &impl Serialize) -> One<T> {
        Reply::decode(self.call(method, path, Some(&json!(request))).await?)
    }

    pub async fn create<T: DeserializeOwned>(&self, path: &str, request: &impl Serialize) -> One<T> {
        self.write(Method::POST, path, request).await
    }

    pub(crate) async fn post_form<T: DeserializeOwned>(&self, path: &str, form: String) -> One<T> {
        Reply::decode(json(&self.bytes(Method::POST, path, Some(("application/x-www-form-urlencoded", form))).await?)?)
    }

    pub async fn delete(&self, path: &str) -> Result<(), ApiError> {
        self.call(Method::DELETE, path, None).await.map(drop)
    }

    /// Every item of a paged list.
    pub(crate) async fn read_all<T: DeserializeOwned>(&self, path: &str) -> All<T> {
        let mut items = Vec::new();
        let mut query = PageQuery { limit: Some(500), ..PageQuery::default() };
        loop {
            let page = self.call(Method::GET, &with_query(path, &query.pairs()), None).await?;
            items.extend(page["items"].as_array().into_iter().flatten().cloned());
            match page["continue"].as_str() {
                Some(next) if !next.is_empty() => query.continue_token = next.to_owned(),
                _ => return items.into_iter().map(Reply::decode).collect(),
            }
        }
    }

    /// The text of a page that is not JSON, e.g. `/readyz`.
    pub async fn text(&self, path: &str) -> Result<String, ApiError> {
        let bytes = self.bytes(Method::GET, path, None).await?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// A GET, or a POST of `body`, whose response may be large or slow.
    pub async fn download(&self, path: &str, body: Option<&Value>) -> Result<Download, ApiError> {
        let method = if body.is_some() { Method::POST } else { Method::GET };
        let bytes = body.map(|body| Bytes::from(body.to_string())).unwrap_or_default();
        let exchange = async {
            let sent = self.client.send(method, path, body.map(|_| "application/json"), bytes).await;
            let response = sent.map_err(|error| self.unreachable(&error))?;
            if response.status().is_success() {
                return Ok(response.into_body());
            }
            self.answer(response).await.map(wheelhouse_client::full_body)
        };
        let body = tokio::time::timeout(IDLE_TIMEOUT, exchange).await.map_err(|_| idle(&self.address))??;
        Ok(Download { body, address: self.address.clone() })
    }

    async fn call(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Value, ApiError> {
        json(&self.bytes(method, path, body.map(|body| ("application/json", body.to_string()))).await?)
    }

    /// `body` is a media type and the content.
    async fn bytes(&self, method: Method, path: &str, body: Option<(&'static str, String)>) -> Result<Bytes, ApiError> {
        let (media_type, content) = body.unzip();
        let exchange = async {
            let sent = self.client.send(method, path, media_type, content.map(Bytes::from).unwrap_or_default()).await;
            self.answer(sent.map_err(|error| self.unreachable(&error))?).await
        };
        match tokio::time::timeout(ANSWER_LIMIT, exchange).await {
            Ok(answered) => answered,
            Err(_) => Err(ApiError::Slow { address: self.address.clone(), seconds: ANSWER_LIMIT.as_secs() }),
        }
    }

    async fn answer(&self, response: Response<ResponseBody>) -> Result<Bytes, ApiError> {
        let status = response.status();
        let retry_after = response.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
        let broken = |error| ApiError::Unreachable { address: self.address.clone(), reason: format!("the connection broke: {error}"), sent: true };
        let bytes = response.into_body().collect().await.map_err(broken)?.to_bytes();
        if status.is_success() {
            return Ok(bytes);
        }
        let mut problem: Problem = serde_json::from_slice(&bytes).unwrap_or_default();
        if let Ok(oauth::Error { error, error_description }) = serde_json::from_slice(&bytes) {
            problem.detail = if error_description.is_empty() { error } else { error_description };
        }
        if problem.detail.is_empty() {
            problem.detail = format!("{} answered HTTP {status}; is that the tenant API?", self.address);
        }
        if lacks_route_or_field(&problem) {
            // Not a refusal: callers would take its 404 for a missing object.
            let (address, oldest, own) = (&self.address, Release::PREVIOUS, Release::CURRENT);
            return Err(ApiError::Answer(format!(
                "the service at {address} is too old for this request ({}); this program is release {own} and needs {oldest} or later, \
                 so ask the operator to upgrade the service",
                problem.detail
            )));
        }
        Err(ApiError::Refused { code: status.as_u16(), problem: Box::new(problem), retry_after })
    }

    fn unreachable(&self, error: &ClientError) -> ApiError {
        let (reason, sent) = match error {
            ClientError::Transport(TransportError::Connect { source, .. }) => (source.to_string(), false),
            ClientError::Transport(TransportError::Broken { source, .. }) => (format!("the connection broke: {source}"), true),
            other => (other.to_string(), true),
        };
        ApiError::Unreachable { address: self.address.clone(), reason, sent }
    }

    /// Follows what lies at `path` until `done`; `None` stands for a thing that is gone. `progress` is told of every state on the way.
    pub(crate) async fn follow<T: DeserializeOwned>(
        &self,
        path: &str,
        limit: Duration,
        what: &str,
        mut progress: impl FnMut(&Reply<T>),
        done: impl Fn(Option<&Reply<T>>) -> bool,
    ) -> Result<Option<Reply<T>>, ApiError> {
        let started = Instant::now();
        let mut after = String::new();
        loop {
            let left = limit.saturating_sub(started.elapsed());
            if left.is_zero() {
                return Err(ApiError::TimedOut { what: what.to_owned(), seconds: limit.as_secs() });
            }
            let slice = left.min(WAIT_SLICE).as_secs().max(1);
            let query = WaitQuery { after: Some(after.clone()), timeout_seconds: Some(slice) };
            let thing = match self.read(&with_query(path, &query.pairs())).await {
                Ok(thing) => Some(thing),
                Err(error) if error.code() == 404 => None,
                // A host that dies under the tenant API is no reason to stop waiting; an API that never answered is.
                Err(error) if error.may_pass() && !after.is_empty() => {
                    tokio::time::sleep(RETRY.min(left)).await;
                    continue;
                }
                Err(error) => return Err(error),
            };
            if done(thing.as_ref()) {
                return Ok(thing);
            }
            let Some(thing) = thing else {
                let problem = Problem { detail: format!("{what}: it is not there"), ..Problem::default() };
                return Err(ApiError::Refused { code: 404, problem: Box::new(problem), retry_after: None });
            };
            progress(&thing);
            after = thing.json["resourceVersion"].as_str().unwrap_or_default().to_owned();
        }
    }
}

/// This client sends only what its own release knows, so such a refusal comes from an older service. Services do not report their release.
fn lacks_route_or_field(problem: &Problem) -> bool {
    problem.r#type.ends_with("/no-route") || problem.errors.iter().any(|error| error.field == "body" && error.message.starts_with("unknown field"))
}

fn json(body: &[u8]) -> Result<Value, ApiError> {
    if body.is_empty() {
        return Ok(Value::Null);
    }
    serde_json::from_slice(body).map_err(|error| ApiError::Answer(format!("the response is not JSON: {error}")))
}

fn with_port(address: String) -> String {
    if address.contains(':') && !address.ends_with(']') { address } else { format!("{address}:443") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_without_a_port_uses_443() {
        let addresses = ["api", "api:7443", "[::1]", "[::1]:7443"].map(|address| with_port(address.to_owned()));
        assert_eq!(addresses, ["api:443", "api:7443", "[::1]:443", "[::1]:7443"]);
    }

    struct CutInBody;

    #[async_trait::async_trait]
    impl wheelhouse_client::Transport for CutInBody {
        async fn send(&self, _: http::Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
            Ok(Response::new(ResponseBody::new(http_body_util::Limited::new(wheelhouse_client::full_body("{}"), 1))))
        }
    }

    /// Answers with the request line as the name, and a field that this release does not know.
    struct Echo;

    #[async_trait::async_trait]
    impl wheelhouse_client::Transport for Echo {
        async fn send(&self, request: http::Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
            let body = serde_json::json!({"name": format!("{} {}", request.method(), request.uri()), "newer": true});
            Ok(Response::new(wheelhouse_client::full_body(body.to_string())))
        }
    }

    #[tokio::test]
    async fn typed_call_escapes_names_and_keeps_the_servers_json() {
        let api = Api { client: Client::new(Arc::new(Echo)), address: "api:443".into() };
        let group = api.node_group("c1#", "a?b").await.unwrap();
        assert_eq!(group.name, "GET /v1/clusters/c1%23/node-groups/a%3Fb");
        assert_eq!(serde_json::json!(group), serde_json::json!({"name": group.name, "newer": true}));
        assert_eq!(api.delete_node_group("c1", "..").await.unwrap_err().to_string(), "node group \"..\" not found");
    }

    /// Refuses as an OAuth server does, and describes the request.
    struct RefusesGrants;

    #[async_trait::async_trait]
    impl wheelhouse_client::Transport for RefusesGrants {
        async fn send(&self, request: http::Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
            let seen = format!("{:?} {}", request.headers()[http::header::CONTENT_TYPE], String::from_utf8_lossy(request.body()));
            let body = serde_json::json!({"error": "invalid_grant", "error_description": seen});
            Ok(Response::builder().status(400).body(wheelhouse_client::full_body(body.to_string())).unwrap())
        }
    }

    #[tokio::test]
    async fn token_request_is_an_escaped_form_and_its_refusal_keeps_the_description() {
        let api = Api { client: Client::new(Arc::new(RefusesGrants)), address: "api:443".into() };
        let error = api.oauth_token(&oauth::TokenRequest::of_code("a&b=c", "v", "")).await.unwrap_err().to_string();
        assert!(error.contains("x-www-form-urlencoded") && error.contains("code=a%26b%3Dc") && !error.contains("redirect_uri"), "{error}");
    }

    struct Refuses(u16, Value);

    #[async_trait::async_trait]
    impl wheelhouse_client::Transport for Refuses {
        async fn send(&self, _: http::Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
            Ok(Response::builder().status(self.0).body(wheelhouse_client::full_body(self.1.to_string())).unwrap())
        }
    }

    #[tokio::test]
    async fn a_missing_route_or_field_reports_an_old_service_and_a_missing_object_does_not() {
        let failure = async |code, kind: &str, errors: Value| {
            let problem = serde_json::json!({"type": format!("https://wheelhouse.dev/problems/{kind}"), "detail": "why", "errors": errors});
            let api = Api { client: Client::new(Arc::new(Refuses(code, problem))), address: "api:443".into() };
            let error = api.maintenance("shop").await.unwrap_err();
            (error.code(), error.to_string().starts_with("the service at api:443 is too old for this request (why)"))
        };
        let in_body = |message: &str| serde_json::json!([{"field": "body", "message": message}]);
        assert_eq!(failure(404, "no-route", serde_json::json!([])).await, (0, true));
        assert_eq!(failure(422, "invalid", in_body("unknown field `ttlSeconds`")).await, (0, true));
        assert_eq!(failure(404, "not-found", serde_json::json!([])).await, (404, false));
        assert_eq!(failure(422, "invalid", in_body("must be a JSON object")).await, (422, false));
    }

    #[tokio::test]
    async fn connection_that_breaks_in_the_body_can_be_retried() {
        let api = Api { client: Client::new(Arc::new(CutInBody)), address: "api:443".into() };
        let error = api.read::<Value>("/v1/clusters").await.unwrap_err();
        assert!(matches!(error, ApiError::Unreachable { sent: true, .. }) && error.may_pass(), "{error:?}");
    }
}
