//! The tenant API as a provider's client: the authorization code flow of OpenID Connect Core 3.1, with PKCE.
//!
//! The access token is used once, to read UserInfo. A refresh token is dropped.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use axum::http::HeaderValue;
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use serde::{Deserialize, Serialize};
use wheelhouse_access::User;
use wheelhouse_access::authn::jwt::{Purpose, Refusal, Token, UserInfo};
use wheelhouse_kinds::fleet::account_settings::{Login, Provider};
use wheelhouse_meta::uri::escape;
use wheelhouse_runtime::egress::issuers::Discovery;
use wheelhouse_tenant_types::oauth::challenge_of;
use wheelhouse_tenant_types::url::with_query;

use super::{Failure, refused, source, unavailable, user_info, verify};
use crate::draw::{random_bytes, sha256};
use crate::problem::Problem;
use crate::state::App;

/// The errors of RFC 6749, 5.2. Nothing else of a token endpoint's body is shown.
const TOKEN_ERRORS: [&str; 6] =
    ["invalid_request", "invalid_client", "invalid_grant", "unauthorized_client", "unsupported_grant_type", "invalid_scope"];

/// How much of a provider's error is shown.
const MAX_ERROR_CHARS: usize = 300;

/// What binds one browser's visit to one provider. It must stay secret.
#[derive(Serialize, Deserialize)]
pub struct Challenge {
    /// A digest of the account, the provider's name and its issuer.
    provider: String,
    state: String,
    nonce: String,
    verifier: String,
}

/// The query with which a provider sends the browser back.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Callback {
    state: String,
    code: String,
    iss: Option<String>,
    error: String,
    error_description: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct TokenResponse {
    id_token: String,
    access_token: Option<String>,
    token_type: Option<String>,
    error: String,
}

/// What a provider has sent about the person in this browser, and what the rules make of it.
pub struct Examined {
    pub token: Token,
    pub user_info: Option<UserInfo>,
    pub verdict: Result<User, Refusal>,
}

/// A provider that people log in with.
pub struct Application<'a> {
    account: &'a str,
    pub provider: &'a Provider,
    pub login: &'a Login,
}

impl Challenge {
    fn new(application: &Application<'_>) -> Self {
        let random = || URL_SAFE_NO_PAD.encode(random_bytes(32));
        Self { provider: application.digest(), state: random(), nonce: random(), verifier: random() }
    }

    /// Whether the response belongs to this browser's request (RFC 6749, 10.12).
    pub fn has_state_of(&self, callback: &Callback) -> bool {
        verify_slices_are_equal(self.state.as_bytes(), callback.state.as_bytes()).is_ok()
    }
}

impl<'a> Application<'a> {
    /// `None` for a provider without `login`.
    pub fn of(account: &'a str, provider: &'a Provider) -> Option<Self> {
        Some(Self { account, provider, login: provider.login.as_ref()? })
    }

    /// The URL to send the browser to, and what its return is checked against.
    pub async fn begin(&self, app: &App) -> Result<(String, Challenge), Problem> {
        let endpoint = self.discovery(app).await?.authorization_endpoint.ok_or_else(|| self.lacks("authorization_endpoint"))?;
        let challenge = Challenge::new(self);
        let others = self.login.scopes.iter().map(String::as_str).filter(|scope| *scope != "openid");
        let scope = ["openid"].into_iter().chain(others).collect::<Vec<_>>().join(" ");
        let redirect_uri = app.oidc.redirect_uri(self.account, &self.provider.name)?;
        let code_challenge = challenge_of(&challenge.verifier);
        let query = [
            ("response_type", "code"),
            ("client_id", self.login.client_id.as_str()),
            ("redirect_uri", redirect_uri.as_str()),
            ("scope", scope.as_str()),
            ("state", challenge.state.as_str()),
            ("nonce", challenge.nonce.as_str()),
            ("code_challenge", code_challenge.as_str()),
            ("code_challenge_method", "S256"),
        ];
        let url = with_query(&endpoint, &query);
        Ok((url, challenge))
    }

    /// Redeems the code of a response whose state was checked, and verifies the ID token.
    pub async fn finish(&self, app: &App, challenge: &Challenge, callback: &Callback) -> Result<User, Problem> {
        self.examine(app, challenge, callback).await?.verdict.map_err(|refusal| Failure::Refused(refusal).into_problem(&self.provider.name))
    }

    /// Like [`Self::finish`], but a refusal by one of the account's rules is a result.
    pub async fn examine(&self, app: &App, challenge: &Challenge, callback: &Callback) -> Result<Examined, Problem> {
        let discovery = self.discovery(app).await?;
        self.check_response(challenge, callback, discovery.sends_iss)?;
        let tokens = self.redeem(app, &discovery, challenge, &callback.code).await?;
        let problem = |failure: Failure| failure.into_problem(&self.provider.name);
        let token = Token::parse(&tokens.id_token).map_err(|refusal| problem(Failure::Refused(refusal)))?;
        let purpose = Purpose::Login { client_id: &self.login.client_id, nonce: &challenge.nonce };
        let judge = |verified: Result<User, Failure>| match verified {
            // These rules run last. Until then, a response may be any server's, and must not be shown.
            Err(Failure::Refused(refusal)) if refusal.rule.starts_with("claim") || refusal.rule.starts_with("userValidation") => Ok(Err(refusal)),
            verified => verified.map(Ok).map_err(problem),
        };
        // The access token is not used before the nonce is checked (RFC 9700, 4.5.3.2), or if its
        // type is unknown (RFC 6749, 7.1).
        let mut verdict = judge(verify(app, self.account, self.provider, &token, None, purpose).await)?;
        let is_bearer = tokens.token_type.as_deref().is_none_or(|kind| kind.eq_ignore_ascii_case("bearer"));
        let user_info = user_info::read(app, self.account, self.provider, &token, tokens.access_token.as_deref().filter(|_| is_bearer)).await?;
        if user_info.is_some() {
            verdict = judge(verify(app, self.account, self.provider, &token, user_info.as_ref(), purpose).await)?;
        }
        Ok(Examined { token, user_info, verdict })
    }

    /// Refuses a mix-up of providers (RFC 9700, 4.4.2; RFC 9207, 2.4) before it believes an error or sends the code anywhere.
    fn check_response(&self, challenge: &Challenge, callback: &Callback, sends_iss: bool) -> Result<(), Problem> {
        let name = &self.provider.name;
        if challenge.provider != self.digest() {
            return Err(refused(format!("this login did not begin with provider {name:?}; log in again")));
        }
        if callback.iss.as_ref().map_or(sends_iss, |issuer| *issuer != self.provider.issuer.url) {
            return Err(refused(format!("the response's `iss` is not the issuer of provider {name:?}")));
        }
        if !callback.error.is_empty() {
            let error: String = format!("{} {}", callback.error, callback.error_description).chars().take(MAX_ERROR_CHARS).collect();
            return Err(refused(format!("provider {name:?} answered: {}", error.trim_end())));
        }
        if callback.code.is_empty() { Err(refused(format!("provider {name:?} sent no code"))) } else { Ok(()) }
    }

    /// Returns a response that has an ID token.
    async fn redeem(&self, app: &App, discovery: &Discovery, challenge: &Challenge, code: &str) -> Result<TokenResponse, Problem> {
        let name = self.provider.name.as_str();
        let endpoint = discovery.token_endpoint.as_deref().ok_or_else(|| self.lacks("token_endpoint"))?;
        let (redirect_uri, secret) = (app.oidc.redirect_uri(self.account, name)?, self.secret(app).await?);
        let client_id = self.login.client_id.as_str();
        let mut form = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", redirect_uri.as_str()),
            ("code_verifier", challenge.verifier.as_str()),
        ];
        let mut authorization = None;
        match secret.as_deref() {
            None => form.push(("client_id", client_id)),
            Some(secret) if discovery.wants_secret_in_form => form.extend([("client_id", client_id), ("client_secret", secret)]),
            Some(secret) => authorization = Some(basic(client_id, secret)),
        }
        let form = serde_urlencoded::to_string(form).expect("pairs of strings serialise");
        let source = source(self.account, self.provider);
        let reply = app.oidc.egress.post_form(source.target(endpoint), form, authorization).await.map_err(|error| unavailable(name, &error))?;
        let response: TokenResponse = serde_json::from_slice(&reply.body).unwrap_or_default();
        match (reply.status.as_u16(), response.error.as_str()) {
            (200, _) if !response.id_token.is_empty() => Ok(response),
            (401, _) | (_, "invalid_client") => Err(refused(format!(
                "provider {name:?} refused the client (invalid_client); an owner must check login.clientID and login.clientSecret"
            ))),
            (_, error) if TOKEN_ERRORS.contains(&error) => Err(refused(format!("provider {name:?} refused the code ({error}); log in again"))),
            (status, _) => Err(unavailable(name, &format!("its token endpoint answered with status {status} and no ID token"))),
        }
    }

    async fn secret(&self, app: &App) -> Result<Option<String>, Problem> {
        let name = &self.provider.name;
        if let Ok(secret) = self.login.open_secret(self.account, name, &app.operator_key) {
            return Ok(secret);
        }
        let opened = crate::state::operator_key::current(app).await.and_then(|key| Ok(self.login.open_secret(self.account, name, &key)?));
        opened.map_err(|error| {
            tracing::error!(account = self.account, provider = %name, %error, "failed to decrypt a client secret");
            Problem::internal(format!("failed to decrypt the client secret of provider {name:?}; set it again, or ask the operator to check the log"))
        })
    }

    async fn discovery(&self, app: &App) -> Result<Discovery, Problem> {
        app.oidc.keys.discovery(&source(self.account, self.provider)).await.map_err(|error| unavailable(&self.provider.name, &error))
    }

    fn lacks(&self, endpoint: &str) -> Problem {
        unavailable(&self.provider.name, &format!("its discovery document has no https `{endpoint}`"))
    }

    fn digest(&self) -> String {
        sha256(&[self.account, self.provider.name.as_str(), self.provider.issuer.url.as_str()].join("\0"))
    }
}

/// RFC 6749, 2.3.1: both parts are URL-encoded first.
fn basic(client_id: &str, secret: &str) -> HeaderValue {
    let credentials = STANDARD.encode(format!("{}:{}", escape(client_id), escape(secret)));
    let mut value = HeaderValue::from_str(&format!("Basic {credentials}")).expect("base64 is visible ASCII");
    value.set_sensitive(true);
    value
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn provider(name: &str, url: &str) -> Provider {
        serde_json::from_value(json!({"name": name, "issuer": {"url": url}, "login": {"clientID": "app"}})).unwrap()
    }

    #[test]
    fn a_response_must_come_from_the_provider_that_the_login_began_with() {
        let acme = provider("acme", "https://a.example");
        let challenge = Challenge::new(&Application::of("one", &acme).unwrap());
        let check = |account: &str, provider: &Provider, query: &str, sends_iss: bool| {
            let callback: Callback = serde_urlencoded::from_str(query).unwrap();
            let checked = Application::of(account, provider).unwrap().check_response(&challenge, &callback, sends_iss);
            checked.err().map(|problem| problem.detail).unwrap_or_default()
        };
        assert_eq!([check("one", &acme, "code=c", false), check("one", &acme, "code=c&iss=https://a.example", true)], ["", ""]);
        for (account, provider) in [("two", &acme), ("one", &provider("other", "https://a.example")), ("one", &provider("acme", "https://b.example"))]
        {
            assert!(check(account, provider, "code=c", false).contains("did not begin"));
        }
        for (query, sends_iss) in [("code=c", true), ("code=c&iss=https://b.example", false), ("error=x&iss=", false)] {
            assert!(check("one", &acme, query, sends_iss).contains("`iss`"), "{query}");
        }
        assert!(check("one", &acme, "error=access_denied&code=c", false).ends_with("answered: access_denied"));
        assert!(!challenge.has_state_of(&Callback::default()));
    }

    #[test]
    fn client_credentials_are_url_encoded() {
        assert_eq!(basic("a:b", "c+d~").to_str().unwrap(), format!("Basic {}", STANDARD.encode("a%3Ab:c%2Bd~")));
    }
}
