//! OpenID Connect Discovery, and a cache of issuers' keys.
//!
//! ```text
//! issuer URL -> /.well-known/openid-configuration -> jwks_uri -> keys
//! ```
//!
//! Nothing is fetched before a token or a login needs it. Entries belong to an account: another account may name the same issuer with its own
//! discovery URL or CA, and so with its own keys.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::value::RawValue;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};
use wheelhouse_base::text;

use super::{Egress, EgressError, TIMEOUT, Target, https_url};

/// Between two fetches for one issuer, however many tokens name unknown keys.
const PAUSE: Duration = Duration::from_secs(60);

/// Older keys are fetched again at their next use, so a key that the issuer has withdrawn stops working.
const FRESH: Duration = Duration::from_secs(600);

/// How long known keys serve while the issuer fails.
const KEPT: Duration = Duration::from_secs(24 * 3600);

/// How long a fetch delays a token whose key is known.
const REFRESH_WAIT: Duration = Duration::from_secs(1);

/// Two calls, and a margin.
const FETCH_TIME: Duration = Duration::from_secs(2 * TIMEOUT.as_secs() + 1);

/// Twice an account's providers, as a changed provider leaves its old entry behind.
const ENTRIES_PER_ACCOUNT: usize = 16;

/// An issuer as one account has configured it. An empty string is unset.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Source {
    pub account: String,
    pub url: String,
    /// Replaces the well-known URL below `url`.
    pub discovery_url: String,
    /// The certificates to trust, in PEM.
    pub authority: String,
}

impl Source {
    /// A call to one of the issuer's URLs.
    pub fn target<'a>(&'a self, url: &'a str) -> Target<'a> {
        Target { account: &self.account, url, authority: &self.authority }
    }
}

/// What is used of an issuer's discovery document. All its URLs are valid HTTPS URLs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Discovery {
    pub jwks_uri: String,
    /// Issuers for workloads have neither endpoint.
    pub authorization_endpoint: Option<String>,
    pub token_endpoint: Option<String>,
    /// Whether the token endpoint takes a client secret in the form, and not in the header.
    pub wants_secret_in_form: bool,
    /// Whether authorization responses carry `iss` (RFC 9207).
    pub sends_iss: bool,
}

#[derive(Debug, thiserror::Error)]
pub enum IssuerError {
    #[error("failed to fetch the discovery document {url}: {cause}")]
    Discovery { url: String, cause: EgressError },
    #[error("the discovery document is not a JSON object with `issuer` and `jwks_uri`")]
    Malformed,
    #[error("the discovery document names another issuer; the URL must equal its `issuer` exactly")]
    OtherIssuer,
    #[error("the URL differs from `issuer` in the discovery document by a trailing slash")]
    TrailingSlash,
    #[error("`jwks_uri` in the discovery document is not a valid https URL")]
    KeysUrl,
    #[error("failed to fetch the keys from `jwks_uri`: {0}")]
    Keys(EgressError),
    #[error("the keys at `jwks_uri` are unusable: {0}")]
    UnusableKeys(String),
}

impl Discovery {
    /// Reads the document of `issuer` (OpenID Connect Discovery 1.0, sections 3 and 4.3).
    pub fn parse(json: &[u8], issuer: &str) -> Result<Self, IssuerError> {
        #[derive(Deserialize)]
        struct Document {
            issuer: String,
            jwks_uri: String,
            authorization_endpoint: Option<String>,
            token_endpoint: Option<String>,
            token_endpoint_auth_methods_supported: Option<Vec<String>>,
            authorization_response_iss_parameter_supported: Option<bool>,
        }
        let document: Document = serde_json::from_str(&text::decode_lossy(json)).map_err(|_| IssuerError::Malformed)?;
        if document.issuer != issuer {
            let is_close = document.issuer.trim_end_matches('/') == issuer.trim_end_matches('/');
            return Err(if is_close { IssuerError::TrailingSlash } else { IssuerError::OtherIssuer });
        }
        https_url(&document.jwks_uri).map_err(|_| IssuerError::KeysUrl)?;
        let methods = document.token_endpoint_auth_methods_supported.unwrap_or_default();
        let offers = |method: &str| methods.iter().any(|offered| offered == method);
        Ok(Self {
            jwks_uri: document.jwks_uri,
            // Some clusters' issuers put a URN here, and their tokens still verify.
            authorization_endpoint: document.authorization_endpoint.filter(|url| https_url(url).is_ok()),
            token_endpoint: document.token_endpoint.filter(|url| https_url(url).is_ok()),
            wants_secret_in_form: offers("client_secret_post") && !offers("client_secret_basic"),
            sends_iss: document.authorization_response_iss_parameter_supported.unwrap_or(false),
        })
    }
}

/// What an issuer published at one moment.
#[derive(Debug)]
pub struct Published<K> {
    pub discovery: Discovery,
    pub keys: Arc<K>,
}

/// An issuer's UserInfo endpoint (OpenID Connect Core, 5.3).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserInfoEndpoint {
    /// As published. [`Egress`] refuses it unless it is a valid HTTPS URL.
    pub url: String,
    /// False if the issuer lists its claims, and `email_verified` is not among them.
    pub may_verify_email: bool,
}

impl UserInfoEndpoint {
    fn of(document: &[u8]) -> Option<Self> {
        // Not a `Value`, whose parser a tenant's server can make overflow the stack.
        let fields: HashMap<String, Box<RawValue>> = serde_json::from_str(&text::decode_lossy(document)).ok()?;
        let url = serde_json::from_str::<String>(fields.get("userinfo_endpoint")?.get()).ok().filter(|url| !url.is_empty())?;
        let claims = fields.get("claims_supported").and_then(|claims| serde_json::from_str::<Vec<String>>(claims.get()).ok());
        let may_verify_email = claims.is_none_or(|claims| claims.iter().any(|claim| claim == "email_verified"));
        Some(Self { url, may_verify_email })
    }
}

/// All that the cache keeps of an issuer.
struct Fetched<K> {
    discovery: Discovery,
    user_info: Option<UserInfoEndpoint>,
    keys: Arc<K>,
}

/// Reads a JWK Set. The error must not quote the input.
pub type ParseKeys<K> = fn(&[u8]) -> Result<K, String>;

/// Fetches an issuer's document and keys, without a cache.
pub async fn fetch<K>(egress: &Egress, source: &Source, parse: ParseKeys<K>) -> Result<Published<K>, IssuerError> {
    let Fetched { discovery, keys, .. } = fetch_all(egress, source, parse).await?;
    Ok(Published { discovery, keys })
}

async fn fetch_all<K>(egress: &Egress, source: &Source, parse: ParseKeys<K>) -> Result<Fetched<K>, IssuerError> {
    let url = match source.discovery_url.as_str() {
        "" => format!("{}/.well-known/openid-configuration", source.url.trim_end_matches('/')),
        url => url.to_owned(),
    };
    let document = egress.get(source.target(&url)).await.map_err(|cause| IssuerError::Discovery { url: url.clone(), cause })?;
    let discovery = Discovery::parse(&document, &source.url)?;
    let keys = egress.get(source.target(&discovery.jwks_uri)).await.map_err(IssuerError::Keys)?;
    Ok(Fetched { discovery, user_info: UserInfoEndpoint::of(&document), keys: Arc::new(parse(&keys).map_err(IssuerError::UnusableKeys)?) })
}

/// The keys of all accounts' issuers. `K` is a parsed key set.
pub struct KeyCache<K> {
    egress: Egress,
    parse: ParseKeys<K>,
    accounts: Mutex<HashMap<String, Vec<Arc<Entry<K>>>>>,
}

struct Entry<K> {
    source: Source,
    state: watch::Sender<State<K>>,
}

struct State<K> {
    /// The last success, and its time.
    known: Option<(Arc<Fetched<K>>, Instant)>,
    /// Set if the last fetch failed.
    error: Option<Arc<IssuerError>>,
    /// When the last fetch began.
    tried: Option<Instant>,
    is_fetching: bool,
}

impl<K> State<K> {
    fn younger_than(&self, age: Duration) -> Option<Arc<Fetched<K>>> {
        self.known.as_ref().filter(|(_, at)| at.elapsed() < age).map(|(published, _)| Arc::clone(published))
    }
}

impl<K: Send + Sync + 'static> KeyCache<K> {
    pub fn new(egress: Egress, parse: ParseKeys<K>) -> Self {
        Self { egress, parse, accounts: Mutex::default() }
    }

    /// The issuer's keys. If they are old or `suffice` is false, fetches them, at most once a minute. The result may still not suffice.
    pub async fn keys(&self, source: &Source, suffice: impl Fn(&K) -> bool) -> Result<Arc<K>, Arc<IssuerError>> {
        Ok(Arc::clone(&self.get(source, PAUSE, suffice).await?.keys))
    }

    /// Like [`Self::keys`] without the limit, for a token that the issuer itself has just sent.
    pub async fn keys_now(&self, source: &Source, suffice: impl Fn(&K) -> bool) -> Result<Arc<K>, Arc<IssuerError>> {
        Ok(Arc::clone(&self.get(source, Duration::ZERO, suffice).await?.keys))
    }

    pub async fn discovery(&self, source: &Source) -> Result<Discovery, Arc<IssuerError>> {
        Ok(self.get(source, PAUSE, |_| true).await?.discovery.clone())
    }

    /// `None` if the issuer publishes no such endpoint.
    pub async fn user_info_endpoint(&self, source: &Source) -> Result<Option<UserInfoEndpoint>, Arc<IssuerError>> {
        Ok(self.get(source, PAUSE, |_| true).await?.user_info.clone())
    }

    async fn get(&self, source: &Source, pause: Duration, suffice: impl Fn(&K) -> bool) -> Result<Arc<Fetched<K>>, Arc<IssuerError>> {
        let entry = self.entry(source);
        let usable = |age| entry.state.borrow().younger_than(age).filter(|published| suffice(&published.keys));
        if let Some(published) = usable(FRESH) {
            return Ok(published);
        }
        let began = self.begin_fetch(&entry, pause);
        let deadline = began + if usable(KEPT).is_some() { REFRESH_WAIT } else { FETCH_TIME };
        let mut changes = entry.state.subscribe();
        let _ = timeout_at(deadline, async { changes.wait_for(|state| !state.is_fetching).await.is_ok() }).await;
        if let Some(published) = usable(KEPT) {
            return Ok(published);
        }
        let state = entry.state.borrow();
        match &state.error {
            Some(error) => Err(Arc::clone(error)),
            None => state.younger_than(KEPT).ok_or_else(|| Arc::new(IssuerError::Keys(EgressError::Timeout))),
        }
    }

    /// Starts a fetch unless one runs or began within `pause`. Returns when the last one began.
    fn begin_fetch(&self, entry: &Arc<Entry<K>>, pause: Duration) -> Instant {
        let mut began = Instant::now();
        let is_due = entry.state.send_if_modified(|state| match state.tried {
            Some(tried) if tried.elapsed() < (if state.is_fetching { pause.max(FETCH_TIME) } else { pause }) => {
                began = tried;
                false
            }
            _ => {
                state.tried = Some(began);
                state.is_fetching = true;
                true
            }
        });
        if is_due {
            let (egress, parse, entry) = (self.egress.clone(), self.parse, Arc::clone(entry));
            // A task of its own, so that a client cannot cancel the minute's only fetch by disconnecting. It ends within FETCH_TIME.
            tokio::spawn(async move {
                let fetched = fetch_all(&egress, &entry.source, parse).await;
                if let Err(error) = &fetched {
                    tracing::info!(account = %entry.source.account, issuer = %entry.source.url, %error, "failed to fetch an issuer's keys");
                }
                entry.state.send_modify(|state| {
                    state.is_fetching = false;
                    state.error = None;
                    match fetched {
                        Ok(published) => state.known = Some((Arc::new(published), Instant::now())),
                        Err(error) => state.error = Some(Arc::new(error)),
                    }
                });
            });
        }
        began
    }

    fn entry(&self, source: &Source) -> Arc<Entry<K>> {
        let mut accounts = self.accounts.lock();
        if let Some(entry) = accounts.get(&source.account).and_then(|entries| entries.iter().find(|entry| entry.source == *source)) {
            return Arc::clone(entry);
        }
        accounts.retain(|_, entries| {
            entries.retain(|entry| entry.state.borrow().tried.is_none_or(|tried| tried.elapsed() < KEPT));
            !entries.is_empty()
        });
        let entries = accounts.entry(source.account.clone()).or_default();
        if entries.len() >= ENTRIES_PER_ACCOUNT {
            entries.sort_by_cached_key(|entry| entry.state.borrow().tried);
            entries.remove(0);
        }
        let state = watch::Sender::new(State { known: None, error: None, tried: None, is_fetching: false });
        let entry = Arc::new(Entry { source: source.clone(), state });
        entries.push(Arc::clone(&entry));
        entry
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn document_that_resets_the_recursion_limit_is_read_without_recursion() {
        let (open, close) = ("[".repeat(120), "]".repeat(120));
        let escaped = |text: String| text.replace('\\', r"\u005c").replace('"', r"\u0022");
        let nested = (0..100).fold("1".to_owned(), |inner, _| format!(r#"{open}{{"$serde_json::private::RawValue":"{}"}}{close}"#, escaped(inner)));
        let document = format!(r#"{{"userinfo_endpoint": "https://a.test", "claims_supported": {}, "other": {nested}}}"#, json!(["email"]));
        assert_eq!(UserInfoEndpoint::of(document.as_bytes()), Some(UserInfoEndpoint { url: "https://a.test".into(), may_verify_email: false }));
    }
}
