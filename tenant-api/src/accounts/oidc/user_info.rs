//! Calls a provider's UserInfo endpoint during a login (OpenID Connect Core, 5.3).
//!
//! Some endpoints never serve a client: AD FS and Entra ID refuse an access token that is for
//! another resource, and a private CA or `--egress-allow` may cover only the issuer's host. The ID
//! token alone decides then. But a user can provoke a failure too, by revoking the access token, so
//! a login never continues without a verdict on its address that the endpoint might have given.

use axum::http::HeaderValue;
use wheelhouse_access::authn::jwt::{Token, UserInfo};
use wheelhouse_kinds::fleet::account_settings::Provider;
use wheelhouse_runtime::egress::{EgressError, Target};

use super::{source, unavailable};
use crate::problem::Problem;
use crate::state::App;

#[derive(Debug, thiserror::Error)]
enum FetchError {
    #[error("the token endpoint sent no usable access token")]
    AccessToken,
    #[error(transparent)]
    Call(EgressError),
    #[error("the response is neither a JSON object nor a signed JWT")]
    Malformed,
}

/// `None` if the ID token alone decides.
pub async fn read(app: &App, account: &str, provider: &Provider, token: &Token, access_token: Option<&str>) -> Result<Option<UserInfo>, Problem> {
    let source = source(account, provider);
    let endpoint = app.oidc.keys.user_info_endpoint(&source).await.map_err(|error| unavailable(&provider.name, &error))?;
    let Some(endpoint) = endpoint else { return Ok(None) };
    let failed = |cause: String| unavailable(&provider.name, &format!("failed to read UserInfo: {cause}"));
    match fetch(app, source.target(&endpoint.url), access_token).await {
        Ok(info) => Ok(Some(info)),
        // This passes, whereas a login without its groups would last for hours.
        Err(error @ FetchError::Call(EgressError::Status(429 | 500..))) => Err(failed(format!("{error}; log in again"))),
        Err(error) if endpoint.may_verify_email && UserInfo::must_verify_email(provider, token) => {
            Err(failed(format!("{error}; a login without UserInfo needs email_verified in the ID token")))
        }
        Err(error) => {
            tracing::info!(account, provider = %provider.name, %error, "failed to read UserInfo; using only the ID token");
            Ok(None)
        }
    }
}

async fn fetch(app: &App, target: Target<'_>, access_token: Option<&str>) -> Result<UserInfo, FetchError> {
    let mut bearer = access_token.and_then(|token| HeaderValue::try_from(format!("Bearer {token}")).ok()).ok_or(FetchError::AccessToken)?;
    bearer.set_sensitive(true);
    let body = app.oidc.egress.get_authorized(target, Some(bearer)).await.map_err(FetchError::Call)?;
    UserInfo::parse(&body).ok_or(FetchError::Malformed)
}
