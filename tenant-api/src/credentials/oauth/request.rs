//! The CLI's authorization request (RFC 6749, 4.1.1), with PKCE (RFC 7636) and a redirect to its own machine (RFC 8252, 7.3).

use aws_lc_rs::digest::SHA256;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};
use wheelhouse_tenant_types::oauth::CLIENT_ID;
use wheelhouse_tenant_types::url::with_query;

use super::Error;

/// Not `localhost`, which a machine may resolve to something else (RFC 8252, 8.3).
const LOOPBACK: &str = "http://127.0.0.1";

/// Only the port may vary (RFC 8252, 8.4), so a code cannot be sent to another page of a local server.
const CALLBACK: &str = "/callback";

/// With this limit, a request fits into a cookie.
const MAX_STATE_BYTES: usize = 512;

/// The query. An empty parameter is an omitted one, and unknown ones are ignored (RFC 6749, 3.1).
#[derive(Default, Deserialize)]
#[serde(default)]
struct Parameters {
    response_type: String,
    client_id: String,
    redirect_uri: String,
    state: String,
    scope: String,
    code_challenge: String,
    code_challenge_method: String,
    account: String,
    provider: String,
}

/// A client that waits for the browser, and where.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waiting {
    pub redirect_uri: String,
    pub challenge: String,
    state: String,
}

/// A valid request.
#[derive(Debug, PartialEq, Eq)]
pub struct Authorization {
    pub client: Waiting,
    pub account: String,
    /// Empty if the person chooses.
    pub provider: String,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Invalid {
    /// The browser must not be redirected (RFC 6749, 4.1.2.1).
    ForPerson(String),
    ForClient(Box<(Waiting, Error)>),
}

impl Authorization {
    pub fn parse(query: &str) -> Result<Self, Invalid> {
        let sent: Parameters = serde_urlencoded::from_str(query).map_err(|error| Invalid::ForPerson(format!("invalid query: {error}")))?;
        if sent.client_id != CLIENT_ID {
            return Err(Invalid::ForPerson(format!("client_id must be {CLIENT_ID}")));
        }
        if !is_loopback(&sent.redirect_uri) {
            return Err(Invalid::ForPerson(format!("redirect_uri must be {LOOPBACK}:PORT{CALLBACK}")));
        }
        if sent.state.len() > MAX_STATE_BYTES || !sent.state.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
            return Err(Invalid::ForPerson(format!("state must be at most {MAX_STATE_BYTES} printable ASCII characters")));
        }
        let error = sent.error();
        let client = Waiting { redirect_uri: sent.redirect_uri, challenge: sent.code_challenge, state: sent.state };
        match error {
            Some(error) => Err(Invalid::ForClient(Box::new((client, error)))),
            None => Ok(Self { client, account: sent.account, provider: sent.provider }),
        }
    }
}

impl Parameters {
    fn error(&self) -> Option<Error> {
        let is_digest = URL_SAFE_NO_PAD.decode(&self.code_challenge).is_ok_and(|bytes| bytes.len() == SHA256.output_len());
        let (code, description) = if self.response_type != "code" {
            (if self.response_type.is_empty() { "invalid_request" } else { "unsupported_response_type" }, "response_type must be code")
        } else if self.code_challenge_method != "S256" || !is_digest {
            ("invalid_request", "PKCE is required: send code_challenge, and code_challenge_method=S256")
        } else if !self.scope.is_empty() {
            ("invalid_scope", NO_SCOPES)
        } else if self.account.is_empty() {
            ("invalid_request", "account is required")
        } else {
            return None;
        };
        Some(Error::new(code, description))
    }
}

pub(super) const NO_SCOPES: &str = "there are no scopes: a login has the roles of its user";

impl Waiting {
    /// `http://127.0.0.1:PORT`
    pub fn origin(&self) -> &str {
        self.redirect_uri.strip_suffix(CALLBACK).unwrap_or_default()
    }

    /// Where the browser brings the code or the error. `issuer` is the service's public URL (RFC 9207).
    pub fn response(&self, result: Result<&str, &Error>, issuer: &str) -> String {
        let mut query = match result {
            Ok(code) => vec![("code", code)],
            Err(error) => vec![("error", error.code), ("error_description", error.description.as_str())],
        };
        query.extend((!self.state.is_empty()).then_some(("state", self.state.as_str())));
        query.push(("iss", issuer));
        with_query(&self.redirect_uri, &query)
    }
}

fn is_loopback(uri: &str) -> bool {
    let Some(port) = uri.strip_prefix(LOOPBACK).and_then(|rest| rest.strip_suffix(CALLBACK)) else { return false };
    let is_port = |digits: &str| !digits.starts_with(['+', '0']) && digits.parse::<u16>().is_ok();
    port.is_empty() || port.strip_prefix(':').is_some_and(is_port)
}

/// RFC 7636, 4.1.
pub(super) fn is_verifier(text: &str) -> bool {
    (43..=128).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte))
}

#[cfg(test)]
mod tests {
    use wheelhouse_tenant_types::oauth::challenge_of;

    use super::*;

    /// The example of RFC 7636, appendix B.
    const VERIFIER: &str = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
    const CHALLENGE: &str = "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM";

    fn parse(name: &str, value: &str) -> Result<Authorization, Invalid> {
        let mut query = vec![
            ("response_type", "code"),
            ("client_id", CLIENT_ID),
            ("redirect_uri", "http://127.0.0.1:5000/callback"),
            ("state", "a&b"),
            ("code_challenge", CHALLENGE),
            ("code_challenge_method", "S256"),
            ("account", "abcdefghij"),
        ];
        query.retain(|(other, _)| *other != name);
        query.push((name, value));
        Authorization::parse(&serde_urlencoded::to_string(query).unwrap())
    }

    #[test]
    fn the_challenge_is_the_rfcs() {
        assert_eq!(challenge_of(VERIFIER), CHALLENGE);
        assert!(is_verifier(VERIFIER) && !is_verifier(&VERIFIER[1..]));
    }

    #[test]
    fn a_response_has_the_state_and_the_issuer() {
        let client = parse("unknown", "ignored").unwrap().client;
        assert_eq!(client.origin(), "http://127.0.0.1:5000");
        assert_eq!(client.response(Ok("c"), "https://w"), "http://127.0.0.1:5000/callback?code=c&state=a%26b&iss=https%3A%2F%2Fw");
        assert_eq!(with_query("https://a/b?p=1", &[("q", "2")]), "https://a/b?p=1&q=2");
    }

    #[test]
    fn the_browser_is_sent_only_to_its_own_machine() {
        for uri in ["http://127.0.0.1/callback", "http://127.0.0.1:1/callback", "http://127.0.0.1:65535/callback"] {
            assert!(parse("redirect_uri", uri).is_ok(), "{uri}");
        }
        for uri in [
            "",
            "http://localhost:1/callback",
            "https://127.0.0.1:1/callback",
            "http://127.0.0.10:1/callback",
            "http://127.0.0.1.example/callback",
            "http://127.0.0.1:1@a.example/callback",
            "http://127.0.0.1:65536/callback",
            "http://127.0.0.1:+1/callback",
            "http://127.0.0.1:1/other",
            "http://127.0.0.1:1/other/callback",
            "http://127.0.0.1:1/callback?a",
            "http://127.0.0.1:1; script-src */callback",
        ] {
            assert!(matches!(parse("redirect_uri", uri), Err(Invalid::ForPerson(_))), "{uri}");
        }
        assert!(matches!(parse("client_id", "other"), Err(Invalid::ForPerson(_))));
        assert!(matches!(Authorization::parse("state=a&state=b"), Err(Invalid::ForPerson(message)) if message.contains("duplicate")));
    }

    #[test]
    fn other_errors_go_to_the_client() {
        for (name, value, code) in [
            ("response_type", "token", "unsupported_response_type"),
            ("code_challenge_method", "plain", "invalid_request"),
            ("code_challenge_method", "", "invalid_request"),
            ("code_challenge", "", "invalid_request"),
            ("scope", "admin", "invalid_scope"),
            ("account", "", "invalid_request"),
        ] {
            assert!(matches!(parse(name, value), Err(Invalid::ForClient(sent)) if sent.1.code == code), "{name}={value}");
        }
    }
}
