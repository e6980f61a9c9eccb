//! Calls and the key cache against HTTPS listeners on loopback. The resolver is the test's, so no name is looked up.

use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_pki::{AltName, Authority, Leaf, Subject, Usage, Validity};

use super::issuers::{Discovery, IssuerError, KeyCache, Source};
use super::*;

const NAME: &str = "login.test";
const WELL_KNOWN: &str = "/.well-known/openid-configuration";

/// Answers each path with its response. A path without one never gets an answer.
struct Server {
    address: SocketAddr,
    authority: String,
    responses: Arc<Mutex<HashMap<String, String>>>,
    connections: Arc<AtomicUsize>,
    /// The heads of the requests so far.
    requests: watch::Receiver<Vec<String>>,
}

impl Server {
    async fn start() -> Self {
        let validity = Validity::lasting(SystemClock.now(), Duration::from_secs(600));
        let authority = Authority::create("test", validity).unwrap();
        let leaf = Leaf { subject: Subject::new(NAME, &[]), alt_names: vec![AltName::Dns(NAME.to_owned())], usage: Usage::Server, validity };
        let (certificate, key) = authority.issue_with_key(&leaf).unwrap();
        let acceptor = TlsAcceptor::from(tls::api_server_config(tls::CertificateSlot::from_pem(&certificate, &key).unwrap(), &[]).unwrap());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (log, requests) = watch::channel(Vec::new());
        let address = listener.local_addr().unwrap();
        let server = Self { address, authority: authority.certificate_pem(), responses: Arc::default(), connections: Arc::default(), requests };
        let (responses, connections) = (Arc::clone(&server.responses), Arc::clone(&server.connections));
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                connections.fetch_add(1, Ordering::SeqCst);
                let (acceptor, responses, log) = (acceptor.clone(), Arc::clone(&responses), log.clone());
                tokio::spawn(async move {
                    let mut stream = acceptor.accept(stream).await?;
                    let mut head = String::new();
                    while !head.ends_with("\r\n\r\n") {
                        head.push(char::from(stream.read_u8().await?));
                    }
                    let response = responses.lock().get(head.split(' ').nth(1).unwrap()).cloned().unwrap_or_default();
                    log.send_modify(|heads| heads.push(head));
                    stream.write_all(response.as_bytes()).await?;
                    stream.flush().await?;
                    if response.starts_with("HTTP/1.0") {
                        return Ok(0);
                    }
                    stream.read_to_end(&mut Vec::new()).await
                });
            }
        });
        server
    }

    /// With a discovery document and the key set `first`.
    async fn issuer() -> Self {
        let server = Self::start().await;
        server.answer(WELL_KNOWN, "200 OK", &format!(r#"{{"issuer": "{}", "jwks_uri": "{}"}}"#, server.url(""), server.url("/keys")));
        server.answer("/keys", "200 OK", "first");
        server
    }

    fn answer(&self, path: &str, status: &str, body: &str) {
        self.responses.lock().insert(path.to_owned(), format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\n\r\n{body}", body.len()));
    }

    fn url(&self, path: &str) -> String {
        format!("https://{NAME}:{}{path}", self.address.port())
    }

    fn source(&self, account: &str) -> Source {
        Source { account: account.to_owned(), url: self.url(""), discovery_url: String::new(), authority: self.authority.clone() }
    }

    fn exception(&self) -> Filter {
        Filter::from_flags(&[], &[format!("{NAME}:{}", self.address.port())]).unwrap()
    }

    /// Resolves every name to this server, and has an exception for its own name.
    fn egress(&self) -> Egress {
        let address = self.address;
        Egress::with_resolver(self.exception(), Box::new(move |_, _| Ok(vec![address])))
    }

    fn cache(&self) -> KeyCache<String> {
        KeyCache::new(self.egress(), |body| Ok(String::from_utf8_lossy(body).into_owned()))
    }

    async fn get(&self, egress: &Egress, account: &str, path: &str) -> Result<Bytes, EgressError> {
        egress.get(self.source(account).target(&self.url(path))).await
    }

    fn count(&self, path: &str) -> usize {
        self.requests.borrow().iter().filter(|head| head.split(' ').nth(1) == Some(path)).count()
    }

    async fn has_seen(&self, requests: usize) {
        self.requests.clone().wait_for(|heads| heads.len() >= requests).await.unwrap();
    }
}

async fn pass(seconds: u64) {
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(seconds)).await;
    tokio::time::resume();
}

#[test]
fn only_plain_https_urls_are_called() {
    for url in ["https://a.example", "https://a.example:8443/x?y=z", "https://[2001:db8::1]/", "https://[2001:db8::1]:1"] {
        assert!(https_url(url).is_ok(), "{url}");
    }
    let long = format!("https://a.example/{}", "x".repeat(MAX_URL_BYTES));
    for url in ["", "a.example", "http://a.example", "https://", "https://u@a.example:1", "https://a.example:70000", "https://a.example/#x", &long] {
        assert!(https_url(url).is_err(), "{url}");
    }
}

#[tokio::test]
async fn a_name_that_resolves_to_loopback_is_not_dialled() {
    let server = Server::issuer().await;
    let url = format!("https://other.test:{}/keys", server.address.port());
    let error = server.egress().get(server.source("a").target(&url)).await.unwrap_err();
    assert!(matches!(error, EgressError::Refused { .. }) && error.to_string().contains("--egress-allow other.test:"), "{error}");
    assert_eq!(server.get(&server.egress(), "a", "/keys").await.unwrap(), "first");
    assert_eq!(server.connections.load(Ordering::SeqCst), 1);
}

#[tokio::test]
async fn a_name_is_resolved_once_for_a_call() {
    let (first, second) = (Server::issuer().await, Server::issuer().await);
    let answers = Mutex::new(vec![second.address, first.address]);
    let egress = Egress::with_resolver(first.exception(), Box::new(move |_, _| Ok(answers.lock().pop().into_iter().collect())));
    assert_eq!(first.get(&egress, "a", "/keys").await.unwrap(), "first");
    assert_eq!(second.connections.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn redirects_large_bodies_and_foreign_certificates_are_errors_without_the_body() {
    let server = Server::issuer().await;
    let egress = server.egress();
    server.answer("/moved", &format!("302 Found\r\nlocation: {}", server.url("/keys")), "private");
    let error = server.get(&egress, "a", "/moved").await.unwrap_err();
    assert_eq!(error.to_string(), "the server answered with status 302; redirects are not followed");
    assert_eq!(server.count("/keys"), 0);

    server.answer("/large", "200 OK", &"x".repeat(MAX_BODY_BYTES + 1));
    assert!(matches!(server.get(&egress, "a", "/large").await, Err(EgressError::TooLarge)));

    let distrusting = Source { authority: Server::start().await.authority, ..server.source("a") };
    assert!(matches!(egress.get(distrusting.target(&server.url("/keys"))).await, Err(EgressError::Tls(_))));
}

#[tokio::test]
async fn a_form_is_posted_with_its_credentials_and_any_status_is_returned() {
    let server = Server::start().await;
    server.answer("/token?p=1", "400 Bad Request", "{}");
    let (source, url) = (server.source("a"), server.url("/token?p=1"));
    let reply = server.egress().post_form(source.target(&url), "a=b".to_owned(), Some(HeaderValue::from_static("Basic eDp5"))).await.unwrap();
    assert_eq!((reply.status, &reply.body[..]), (StatusCode::BAD_REQUEST, &b"{}"[..]));
    let head = server.requests.borrow()[0].clone();
    for line in ["POST /token?p=1 HTTP/1.1", "authorization: Basic eDp5", "content-length: 3", "x-www-form-urlencoded", "host: login.test:"] {
        assert!(head.contains(line), "{line}: {head}");
    }
}

#[tokio::test]
async fn calls_that_hang_hold_four_connections_and_delay_no_other_account() {
    let server = Arc::new(Server::issuer().await);
    let egress = server.egress();
    let hanging = [(); 6].map(|()| {
        let (server, egress) = (Arc::clone(&server), egress.clone());
        tokio::spawn(async move { server.get(&egress, "a", "/hangs").await })
    });
    server.has_seen(CALLS_PER_ACCOUNT).await;
    assert_eq!(server.get(&egress, "b", "/keys").await.unwrap(), "first");
    assert_eq!(server.count("/hangs"), CALLS_PER_ACCOUNT);
    pass(TIMEOUT.as_secs() + 1).await;
    for call in hanging {
        assert!(matches!(call.await.unwrap(), Err(EgressError::Timeout)));
    }
}

#[tokio::test]
async fn unknown_keys_cause_one_fetch_a_minute_for_each_account() {
    let server = Server::issuer().await;
    let (cache, source) = (server.cache(), server.source("a"));
    let is_second = |keys: &String| keys == "second";
    let (one, other) = tokio::join!(cache.keys(&source, is_second), cache.keys(&source, is_second));
    assert_eq!((one.unwrap().as_str(), other.unwrap().as_str()), ("first", "first"));
    server.answer("/keys", "200 OK", "second");
    assert_eq!(*cache.keys(&source, is_second).await.unwrap(), "first");
    assert_eq!(server.count("/keys"), 1);

    assert_eq!(*cache.keys(&server.source("b"), |_| true).await.unwrap(), "second");
    pass(60).await;
    assert_eq!(*cache.keys(&source, |_| true).await.unwrap(), "first");
    assert_eq!(*cache.keys(&source, is_second).await.unwrap(), "second");
    server.answer("/keys", "200 OK", "third");
    assert_eq!(*cache.keys_now(&source, |keys| keys == "third").await.unwrap(), "third");
    assert_eq!(server.count("/keys"), 4);
}

#[tokio::test]
async fn known_keys_serve_for_a_day_while_the_issuer_fails() {
    let server = Server::issuer().await;
    let (cache, source) = (server.cache(), server.source("a"));
    cache.keys(&source, |_| true).await.unwrap();
    server.answer(WELL_KNOWN, "500 Oops", "");
    pass(23 * 3600).await;
    assert!(cache.keys(&source, |_| false).await.unwrap_err().to_string().ends_with("status 500"));
    assert_eq!(*cache.keys(&source, |_| true).await.unwrap(), "first");
    assert_eq!(server.count(WELL_KNOWN), 2);
    pass(3600).await;
    assert!(cache.keys(&source, |_| true).await.is_err());
}

#[tokio::test]
async fn a_fetch_continues_when_its_caller_is_cancelled() {
    let server = Server::issuer().await;
    let (cache, source) = (server.cache(), server.source("a"));
    tokio::select! {
        biased;
        _ = cache.keys(&source, |_| true) => panic!("nothing was fetched yet"),
        () = std::future::ready(()) => {}
    }
    server.has_seen(2).await;
    assert_eq!(*cache.keys(&source, |_| true).await.unwrap(), "first");
    assert_eq!(server.count("/keys"), 1);
}

#[tokio::test]
async fn the_url_of_the_keys_passes_the_filter_too() {
    let server = Server::issuer().await;
    let keys = format!("https://other.test:{}/keys", server.address.port());
    server.answer(WELL_KNOWN, "200 OK", &format!(r#"{{"issuer": "{}", "jwks_uri": "{keys}"}}"#, server.url("")));
    let error = server.cache().keys(&server.source("a"), |_| true).await.unwrap_err();
    assert!(matches!(*error, IssuerError::Keys(EgressError::Refused { .. })), "{error}");
    assert_eq!(server.connections.load(Ordering::SeqCst), 1);
}

#[test]
fn a_discovery_document_must_name_its_issuer_and_https_urls() {
    let parse = |json: &str| Discovery::parse(json.as_bytes(), "https://a.example").map_err(|error| error.to_string());
    let document = r#"{"issuer": "https://a.example", "jwks_uri": "https://a.example/k", "authorization_endpoint": "javascript:x",
        "token_endpoint": "https://a.example/t", "token_endpoint_auth_methods_supported": ["client_secret_post"]}"#;
    let discovery = parse(document).unwrap();
    assert_eq!((discovery.authorization_endpoint, discovery.token_endpoint.as_deref()), (None, Some("https://a.example/t")));
    assert!(discovery.wants_secret_in_form && !discovery.sends_iss);
    assert!(parse(&document.replacen("a.example", "a.example/", 1)).unwrap_err().ends_with("trailing slash"));
    assert!(parse(&document.replacen("a.example", "b.example", 1)).unwrap_err().ends_with("exactly"));
    assert!(parse(&document.replace("https://a.example/k", "http://a.example/k")).unwrap_err().starts_with("`jwks_uri`"));
    assert!(!parse(r#"{"issuer": ["private"]}"#).unwrap_err().contains("private"));
}

#[tokio::test]
async fn a_response_may_end_without_close_notify_unless_it_is_truncated() {
    let server = Server::start().await;
    for (header, expected) in [("server: python", Some("{}")), ("content-length: 3", None)] {
        server.responses.lock().insert("/".to_owned(), format!("HTTP/1.0 200 OK\r\n{header}\r\n\r\n{{}}"));
        assert_eq!(server.get(&server.egress(), "a", "/").await.ok(), expected.map(Bytes::from));
    }
}
