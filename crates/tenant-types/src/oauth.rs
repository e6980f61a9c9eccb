//! The messages of the tenant API as an OAuth authorization server. Their names and forms are the RFCs', so requests ignore unknown parameters.

use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};

pub const METADATA_PATH: &str = "/.well-known/oauth-authorization-server";
pub const TOKEN_PATH: &str = "/oauth/token";

/// The only client. It is public and has no secret.
pub const CLIENT_ID: &str = "wheelhouse-cli";

/// The `grant_type` of RFC 6749, 4.1.3.
pub const AUTHORIZATION_CODE: &str = "authorization_code";
/// The `grant_type` of RFC 8693, 2.1.
pub const TOKEN_EXCHANGE: &str = "urn:ietf:params:oauth:grant-type:token-exchange";
/// A `subject_token_type` of RFC 8693, 3.
pub const ID_TOKEN: &str = "urn:ietf:params:oauth:token-type:id_token";

/// The PKCE challenge of a verifier, by the method S256 of RFC 7636, 4.2.
pub fn challenge_of(verifier: &str) -> String {
    URL_SAFE_NO_PAD.encode(digest(&SHA256, verifier.as_bytes()))
}

/// What a client needs of RFC 8414's document.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Metadata {
    /// The service's public URL.
    pub issuer: String,
    pub authorization_endpoint: String,
    pub token_endpoint: String,
}

/// The form for [`TOKEN_PATH`]. An empty parameter is an omitted one (RFC 6749, 3.2). It has no `Debug`, so that it stays out of logs.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct TokenRequest {
    pub grant_type: String,
    pub client_id: String,
    pub code: String,
    pub code_verifier: String,
    pub redirect_uri: String,
    pub subject_token: String,
    pub subject_token_type: String,
    pub account: String,
    pub provider: String,
}

impl TokenRequest {
    /// Redeems the code of a browser login.
    pub fn of_code(code: &str, verifier: &str, redirect_uri: &str) -> Self {
        Self { code: code.into(), code_verifier: verifier.into(), redirect_uri: redirect_uri.into(), ..Self::of(AUTHORIZATION_CODE) }
    }

    /// Exchanges a CI job's ID token.
    pub fn of_id_token(token: &str, account: &str, provider: &str) -> Self {
        let exchange = Self { subject_token: token.into(), subject_token_type: ID_TOKEN.into(), ..Self::of(TOKEN_EXCHANGE) };
        Self { account: account.into(), provider: provider.into(), ..exchange }
    }

    fn of(grant_type: &str) -> Self {
        Self { grant_type: grant_type.into(), client_id: CLIENT_ID.into(), ..Self::default() }
    }
}

/// A new login (RFC 6749, 5.1).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Token {
    /// An API key.
    pub access_token: String,
    pub token_type: String,
    /// Seconds.
    #[serde(default)]
    pub expires_in: u64,
    /// Only an exchange has it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub issued_token_type: String,
    #[serde(default)]
    pub account: String,
    #[serde(default)]
    pub user: String,
    #[serde(default)]
    pub groups: Vec<String>,
}

/// A refusal (RFC 6749, 5.2).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Error {
    pub error: String,
    #[serde(default)]
    pub error_description: String,
}
