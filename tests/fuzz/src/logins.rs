//! What identity providers, browsers and CI jobs send during a login.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::Uri;
use proptest::prelude::*;
use serde_json::{Value, json};
use wheelhouse_access::authn::jwt::{KeySet, Token};
use wheelhouse_runtime::egress::https_url;
use wheelhouse_runtime::egress::issuers::Discovery;
use wheelhouse_tenant_api::credentials::oauth::request::{Authorization, Invalid};

use crate::Target;
use crate::inputs::soup;
use crate::requests::texts;

const ISSUER: &str = "https://login.example";
const URL_WORDS: &str = ":8443¦/a¦/¦?b=c¦@¦.example¦#¦\\¦[::1]¦%2F¦0";
const ALGORITHMS: &str = "ES256|RS256|PS512|ES384|HS256|none";

/// A public key of RFC 7517, appendix A.1.
fn key() -> Value {
    json!({"kty": "EC", "crv": "P-256", "kid": "1", "x": "MKBCTNIcKUSDii11ySs3526iDZ8AiTo7Tu6KPAqv7D4", "y": "4Etl6SRW2YiLUrN5vfvVHuhp7x8PxltmWWlbbM4IFyM"})
}

pub const TARGETS: &[Target] = &[
    Target {
        name: "jwt",
        seeds: || {
            texts(
                (ALGORITHMS, any::<i64>())
                    .prop_map(|(alg, exp)| format!("{}\n{}", json!({"alg": alg, "kid": "1"}), json!({"iss": ISSUER, "exp": exp}))),
            )
        },
        check: check_token,
    },
    Target {
        name: "key-set",
        seeds: || {
            let rsa = ("[a-zA-Z0-9]{344}", ALGORITHMS).prop_map(|(n, alg)| json!({"kty": "RSA", "alg": alg, "n": n, "e": "AQAB"}));
            texts(rsa.prop_map(|rsa| json!({"keys": [key(), rsa]}).to_string()))
        },
        check: check_key_set,
    },
    Target {
        name: "discovery",
        seeds: || {
            let urls = soup(URL_WORDS, 3).prop_map(|rest| format!("{ISSUER}{rest}"));
            texts(
                (urls.clone(), urls)
                    .prop_map(|(keys, login)| json!({"issuer": ISSUER, "jwks_uri": keys, "authorization_endpoint": login}).to_string()),
            )
        },
        check: check_discovery,
    },
    Target {
        name: "authorization-request",
        seeds: || {
            let fixed = "response_type=code&client_id=wheelhouse-cli&code_challenge_method=S256&account=a&state=s";
            texts(
                soup(URL_WORDS, 3)
                    .prop_map(move |rest| format!("{fixed}&code_challenge={}&redirect_uri=http://127.0.0.1{rest}/callback", "A".repeat(43))),
            )
        },
        check: |bytes| check_authorization(&String::from_utf8_lossy(bytes)),
    },
];

/// A token with this header and these claims, and a signature of no key.
fn unsigned(header: &[u8], claims: &[u8]) -> String {
    [header, claims, &[1; 64]].map(|part| URL_SAFE_NO_PAD.encode(part)).join(".")
}

/// No token verifies without the private key. The input is a token, and also a header and claims on a line each, so that changes reach the JSON.
fn check_token(bytes: &[u8]) -> Result<(), TestCaseError> {
    let keys = KeySet::parse(json!({"keys": [key()]}).to_string().as_bytes()).unwrap();
    let (header, claims) = bytes.split_at(bytes.iter().position(|byte| *byte == b'\n').unwrap_or(0));
    for text in [String::from_utf8_lossy(bytes).into_owned(), unsigned(header, claims)] {
        if let Ok(token) = Token::parse(&text) {
            prop_assert!(token.require_issuer(token.issuer()).is_ok());
            prop_assert!(keys.verify(&token).is_err());
        }
    }
    Ok(())
}

/// Any key that is accepted can be given to the verifier.
fn check_key_set(bytes: &[u8]) -> Result<(), TestCaseError> {
    let Ok(keys) = KeySet::parse(bytes) else { return Ok(()) };
    for algorithm in ["RS256", "PS512", "ES256", "ES384"] {
        let token = Token::parse(&unsigned(json!({"alg": algorithm}).to_string().as_bytes(), b"{}")).unwrap();
        prop_assert!(keys.verify(&token).is_err());
    }
    Ok(())
}

/// A URL that is called, or that a browser is sent to, is HTTPS and has one reading of its host.
fn check_discovery(bytes: &[u8]) -> Result<(), TestCaseError> {
    let Ok(discovery) = Discovery::parse(bytes, ISSUER) else { return Ok(()) };
    for text in [Some(discovery.jwks_uri), discovery.authorization_endpoint, discovery.token_endpoint].into_iter().flatten() {
        let authority = https_url(&text).unwrap().authority().unwrap().to_string();
        prop_assert!(text[.."https://".len()].eq_ignore_ascii_case("https://"));
        prop_assert_eq!(text["https://".len()..].split(['/', '?', '#', '\\']).next(), Some(authority.as_str()));
        prop_assert!(!authority.contains('@'));
    }
    Ok(())
}

/// A code or an error goes only to the browser's own machine.
fn check_authorization(query: &str) -> Result<(), TestCaseError> {
    let client = match Authorization::parse(query) {
        Ok(request) => request.client,
        Err(Invalid::ForClient(sent)) => sent.0,
        Err(Invalid::ForPerson(_)) => return Ok(()),
    };
    let url: Uri = client.response(Ok("c"), ISSUER).parse().unwrap();
    prop_assert_eq!((url.scheme_str(), url.host()), (Some("http"), Some("127.0.0.1")));
    prop_assert_eq!(client.origin().strip_prefix("http://"), url.authority().map(|authority| authority.as_str()));
    Ok(())
}
