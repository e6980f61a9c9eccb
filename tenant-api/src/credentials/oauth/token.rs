//! The token endpoint: redeems a code (RFC 6749, 4.1.3), or exchanges a provider's token (RFC 8693).

use std::time::Duration;

use aws_lc_rs::hmac;
use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::header::{AUTHORIZATION, CACHE_CONTROL, CONTENT_TYPE, PRAGMA, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use wheelhouse_access::authn::jwt::{self, Purpose};
use wheelhouse_tenant_types::oauth::{self as wire, AUTHORIZATION_CODE, CLIENT_ID, ID_TOKEN, TOKEN_EXCHANGE, Token, TokenRequest};
use wheelhouse_tenant_types::parse::TENANT_ID_LENGTH;

use super::request::{NO_SCOPES, is_verifier};
use super::{Code, Error};
use crate::accounts::oidc;
use crate::accounts::oidc::sealed::Sealed;
use crate::auth::{Caller, NewKey};
use crate::credentials::logins::{self, Login, MadeLogin, log_in};
use crate::draw::Draw;
use crate::problem::Problem;
use crate::state::App;

/// Of a CI job's key.
const EXCHANGE_LIFE: Duration = Duration::from_secs(3600);

const JWT: &str = "urn:ietf:params:oauth:token-type:jwt";
const ACCESS_TOKEN: &str = "urn:ietf:params:oauth:token-type:access_token";

pub async fn issue(State(app): State<App>, headers: HeaderMap, body: Bytes) -> Response {
    let uncached = [(CACHE_CONTROL, "no-store"), (PRAGMA, "no-cache")];
    match grant(&app, &headers, &body).await {
        Ok(token) => (uncached, Json(token)).into_response(),
        Err(Error { code, description, retry }) => {
            let body = Json(wire::Error { error: code.to_owned(), error_description: description });
            match retry {
                Some(retry) => (retry.status, uncached, [(RETRY_AFTER, retry.seconds.to_string())], body).into_response(),
                // RFC 6749, 5.2.
                None if code == "invalid_client" && headers.get(AUTHORIZATION).is_some_and(|value| value.as_bytes().starts_with(b"Basic ")) => {
                    (StatusCode::UNAUTHORIZED, uncached, [(WWW_AUTHENTICATE, r#"Basic realm="wheelhouse""#)], body).into_response()
                }
                None => (StatusCode::BAD_REQUEST, uncached, body).into_response(),
            }
        }
    }
}

async fn grant(app: &App, headers: &HeaderMap, body: &[u8]) -> Result<Token, Error> {
    let public_url = app.oidc.public_url().map_err(|problem| Error::of(&problem, "invalid_request"))?;
    let kind = headers.get(CONTENT_TYPE).and_then(|kind| kind.to_str().ok()?.split(';').next()).unwrap_or_default();
    if !kind.trim().eq_ignore_ascii_case("application/x-www-form-urlencoded") {
        return Err(invalid_request("send application/x-www-form-urlencoded"));
    }
    let request = parse(body, public_url)?;
    if request.grant_type == AUTHORIZATION_CODE {
        redeem(app, &request).await.map_err(|problem| Error::of(&problem, "invalid_grant"))
    } else {
        // RFC 8693, 2.2.2 has this code also for a token that is refused.
        exchange(app, &request).await.map_err(|problem| Error::of(&problem, "invalid_request"))
    }
}

fn invalid_request(description: &str) -> Error {
    Error::new("invalid_request", description)
}

/// A request for one of the two grants, with all that it requires.
fn parse(body: &[u8], public_url: &str) -> Result<TokenRequest, Error> {
    let malformed = |error: serde_urlencoded::de::Error| invalid_request(&format!("invalid form: {error}"));
    let request: TokenRequest = serde_urlencoded::from_bytes(body).map_err(malformed)?;
    let required = match request.grant_type.as_str() {
        AUTHORIZATION_CODE => {
            vec![
                ("client_id", &request.client_id),
                ("code", &request.code),
                ("redirect_uri", &request.redirect_uri),
                ("code_verifier", &request.code_verifier),
            ]
        }
        TOKEN_EXCHANGE => vec![("subject_token", &request.subject_token), ("account", &request.account)],
        "" => return Err(invalid_request("grant_type is required")),
        _ => return Err(Error::new("unsupported_grant_type", &format!("grant_type must be {AUTHORIZATION_CODE} or {TOKEN_EXCHANGE}"))),
    };
    if let Some((name, _)) = required.iter().find(|(_, value)| value.is_empty()) {
        return Err(invalid_request(&format!("{name} is required")));
    }
    if !["", CLIENT_ID].contains(&request.client_id.as_str()) {
        return Err(Error::new("invalid_client", &format!("client_id must be {CLIENT_ID}")));
    }
    if request.grant_type == TOKEN_EXCHANGE {
        if ![ID_TOKEN, JWT].contains(&request.subject_token_type.as_str()) {
            return Err(invalid_request(&format!("subject_token_type must be {ID_TOKEN} or {JWT}")));
        }
        let pairs: Vec<(String, String)> = serde_urlencoded::from_bytes(body).map_err(malformed)?;
        pairs.iter().try_for_each(|(name, value)| check_option(name, value, public_url, &request.account))?;
    }
    Ok(request)
}

/// Refuses the options of RFC 8693, 2.1 that ask for another token than the one that is issued.
fn check_option(name: &str, value: &str, public_url: &str, account: &str) -> Result<(), Error> {
    let is_ours = value.strip_prefix(public_url).is_some_and(|path| ["", account].contains(&path.strip_prefix('/').unwrap_or(path)));
    match name {
        _ if value.is_empty() => Ok(()),
        "actor_token" | "actor_token_type" => Err(invalid_request("delegation is not supported")),
        "requested_token_type" if value != ACCESS_TOKEN => Err(invalid_request(&format!("requested_token_type must be {ACCESS_TOKEN}"))),
        "audience" | "resource" if !is_ours => Err(Error::new("invalid_target", &format!("a key works only at {public_url}"))),
        "scope" => Err(Error::new("invalid_scope", NO_SCOPES)),
        _ => Ok(()),
    }
}

async fn redeem(app: &App, request: &TokenRequest) -> Result<Token, Problem> {
    let code = Code::open(&request.code, &app.session_key, app.clock.now()).ok_or_else(|| oidc::refused("the code is invalid or has expired"))?;
    if code.redirect_uri != request.redirect_uri {
        return Err(oidc::refused("redirect_uri is not that of the authorization request"));
    }
    if !is_verifier(&request.code_verifier) || wheelhouse_tenant_types::oauth::challenge_of(&request.code_verifier) != code.challenge {
        return Err(oidc::refused("code_verifier does not match the code_challenge"));
    }
    let account = &code.ticket.id[..TENANT_ID_LENGTH];
    // The key follows from the ticket, so a second use can find it.
    let mut draw = Draw::of_key(hmac::sign(&app.form_key, format!("login\0{}", code.ticket.hash).as_bytes()).as_ref());
    let Some(ticket) = app.oidc.in_turn(account, code.take_ticket(app)).await? else {
        // RFC 6749, 4.1.2: the first use may have been a thief's.
        let first = NewKey::with_role(account, &mut draw).key_id();
        if let Ok(caller) = Caller::of(app, &first).await {
            logins::end(app, &caller).await?;
        }
        return Err(oidc::refused("the code was used before, or its login was revoked"));
    };
    if ticket.tenant.spec.suspended {
        return Err(Problem::suspended());
    }
    let (user, groups) = (ticket.user().to_owned(), ticket.stored_key().spec.groups.clone());
    let login = Login { user, groups, lifetime: code.lifetime, description: format!("CLI login with {}", code.provider) };
    let made = log_in(app, account, &login, &mut draw).await?;
    Ok(response(app, account, login, made))
}

async fn exchange(app: &App, request: &TokenRequest) -> Result<Token, Problem> {
    let (account, name) = (request.account.as_str(), request.provider.as_str());
    let token = jwt::Token::parse(request.subject_token.trim()).map_err(|refusal| oidc::refused(refusal.to_string()))?;
    let providers = oidc::providers_of(app, account).await?;
    let provider = providers.iter().find(|provider| if name.is_empty() { provider.issuer.url == token.issuer() } else { provider.name == name });
    let provider = provider.ok_or_else(|| {
        let which = if name.is_empty() { "for the token's issuer" } else { "of this name" };
        oidc::refused(format!("the account does not exist, or has no provider {which}"))
    })?;
    let audience = app.oidc.audience(account)?;
    let verified = oidc::verify(app, account, provider, &token, None, Purpose::Exchange { audience: &audience }).await;
    let user = verified.map_err(|failure| failure.into_problem(&provider.name))?;
    let login = Login { user: user.name, groups: user.groups, lifetime: EXCHANGE_LIFE, description: format!("CI login with {}", provider.name) };
    let made = log_in(app, account, &login, &mut Draw::fresh()).await?;
    Ok(Token { issued_token_type: ACCESS_TOKEN.to_owned(), ..response(app, account, login, made) })
}

fn response(app: &App, account: &str, login: Login, made: MadeLogin) -> Token {
    Token {
        access_token: made.key.text,
        token_type: "Bearer".to_owned(),
        expires_in: made.expires_at.since(app.clock.now()).as_secs(),
        issued_token_type: String::new(),
        account: account.to_owned(),
        user: login.user,
        groups: login.groups,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_malformed_request_gets_the_code_that_the_rfcs_name() {
        let code = "grant_type=authorization_code&code=c&redirect_uri=r&code_verifier=v";
        let exchange = format!("grant_type={TOKEN_EXCHANGE}&subject_token=t&account=a");
        let typed = format!("{exchange}&subject_token_type={JWT}");
        for (form, expected) in [
            (format!("{code}&client_id={CLIENT_ID}&unknown=1"), ""),
            (format!("{typed}&audience=https://w/a&resource=https://w/&scope=&requested_token_type={ACCESS_TOKEN}"), ""),
            (String::new(), "invalid_request"),
            ("grant_type=password".to_owned(), "unsupported_grant_type"),
            (code.to_owned(), "invalid_request"),
            (format!("{code}&client_id=other"), "invalid_client"),
            (format!("{code}&client_id={CLIENT_ID}&code=again"), "invalid_request"),
            (exchange, "invalid_request"),
            (format!("{typed}&actor_token=t"), "invalid_request"),
            (format!("{typed}&requested_token_type={ID_TOKEN}"), "invalid_request"),
            (format!("{typed}&audience=https://w/b"), "invalid_target"),
            (format!("{typed}&scope=read"), "invalid_scope"),
        ] {
            assert_eq!(parse(form.as_bytes(), "https://w").err().map_or("", |error| error.code), expected, "{form}");
        }
    }
}
