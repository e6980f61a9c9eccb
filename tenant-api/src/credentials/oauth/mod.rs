//! The tenant API as an OAuth authorization server for the CLI and for CI jobs. An access token is a login: an API key that expires.
//!
//! ```text
//! CLI  /oauth/authorize -> the provider -> ticket -> the person confirms -> code -> /oauth/token -> ticket deleted, key created
//! CI   the job's ID token -------------------------------------------------------> /oauth/token -> key created
//! ```
//!
//! A ticket is a login of a few minutes whose secret is discarded. It holds the user and the groups, so that a code stays short. It can be deleted
//! only once, so a code works once, whichever process receives it. The pages are in the console.

pub mod request;
mod token;

use std::time::Duration;

use axum::extract::State;
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_tenant_types::oauth::{AUTHORIZATION_CODE, METADATA_PATH, TOKEN_EXCHANGE, TOKEN_PATH};

use crate::accounts::oidc::sealed::Sealed;
use crate::auth::{Caller, KeyId};
use crate::problem::Problem;
use crate::state::App;

pub(crate) const AUTHORIZE_PATH: &str = "/oauth/authorize";

/// What an authorization code holds.
#[derive(Serialize, Deserialize)]
pub(crate) struct Code {
    pub ticket: KeyId,
    pub provider: String,
    /// Of the key.
    pub lifetime: Duration,
    pub redirect_uri: String,
    pub challenge: String,
}

impl Sealed for Code {
    const CONTEXT: &'static str = "authorization code";
    const LIFE: Duration = Duration::from_secs(60);
}

impl Code {
    /// Deletes the ticket, and returns who it stood for. `None` if it is gone, or its user has lost all roles.
    pub async fn take_ticket(&self, app: &App) -> Result<Option<Caller>, Problem> {
        let caller = match Caller::of(app, &self.ticket).await {
            Err(problem) if problem.status == 401 => return Ok(None),
            caller => caller?,
        };
        let deleted = caller.api_keys().delete(&self.ticket.id, &DeleteOptions::default()).await;
        match deleted {
            Ok(_) => Ok(Some(caller)),
            Err(error) if error.is_not_found() => Ok(None),
            Err(error) => Err(Problem::from_client("login", &self.ticket.id, &error)),
        }
    }
}

/// The routes that programs call.
pub(crate) fn router() -> Router<App> {
    Router::new().route(METADATA_PATH, get(metadata)).route(TOKEN_PATH, post(token::issue))
}

/// RFC 8414.
async fn metadata(State(app): State<App>) -> Result<Json<Value>, Problem> {
    let url = app.oidc.public_url()?;
    Ok(Json(json!({
        "issuer": url,
        "authorization_endpoint": format!("{url}{AUTHORIZE_PATH}"),
        "token_endpoint": format!("{url}{TOKEN_PATH}"),
        "response_types_supported": ["code"],
        "response_modes_supported": ["query"],
        "grant_types_supported": [AUTHORIZATION_CODE, TOKEN_EXCHANGE],
        "token_endpoint_auth_methods_supported": ["none"],
        "code_challenge_methods_supported": ["S256"],
        "authorization_response_iss_parameter_supported": true,
    })))
}

/// An error of RFC 6749, sections 4.1.2.1 and 5.2.
#[derive(Debug, PartialEq, Eq)]
pub struct Error {
    pub code: &'static str,
    /// Has only the characters that the RFC allows.
    pub description: String,
    /// Set if the same request may succeed later.
    retry: Option<Retry>,
}

#[derive(Debug, PartialEq, Eq)]
struct Retry {
    status: axum::http::StatusCode,
    seconds: u32,
}

impl Error {
    pub(crate) fn new(code: &'static str, description: &str) -> Self {
        let allowed = |letter: char| match letter {
            '"' => '\'',
            ' '..='[' | ']'..='~' => letter,
            _ => '?',
        };
        Self { code, description: description.chars().map(allowed).collect(), retry: None }
    }

    /// `code` is for a problem that the request itself has.
    pub(crate) fn of(problem: &Problem, code: &'static str) -> Self {
        let retry = Some(Retry { status: problem.status, seconds: problem.retry_after.unwrap_or(2) });
        match problem.status.as_u16() {
            429 | 503 | 504 => Self { retry, ..Self::new("temporarily_unavailable", &problem.detail) },
            500.. => Self { retry, ..Self::new("server_error", &problem.detail) },
            _ => Self::new(code, &problem.detail),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_description_keeps_to_the_characters_of_the_rfc() {
        assert_eq!(Error::new("x", "\"a\\b\"\né~").description, "'a?b'??~");
    }

    #[test]
    fn an_outage_is_not_blamed_on_the_request() {
        let problems = [Problem::too_many("", 1), Problem::unavailable(""), Problem::internal(""), Problem::suspended()];
        let codes = problems.map(|problem| Error::of(&problem, "invalid_grant").code);
        assert_eq!(codes, ["temporarily_unavailable", "temporarily_unavailable", "server_error", "invalid_grant"]);
    }
}
