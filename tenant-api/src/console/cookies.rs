//! Cookies of the console. The `__Host-` prefix makes browsers take them from this host alone, over TLS alone and for every path (RFC 6265bis), so
//! that no other host of the domain can plant one.

use axum::http::header::COOKIE;
use axum::http::{HeaderMap, HeaderValue};

/// The sealed session.
pub const SESSION: &str = "__Host-wheelhouse-session";
/// Ties the forms of somebody who has not signed in to their browser.
pub const VISIT: &str = "__Host-wheelhouse-visit";
/// A sealed login that is waiting for its identity provider.
pub const LOGIN: &str = "__Host-wheelhouse-login";

/// Longer ones are not ours.
const MAX_LENGTH: usize = 4096;

/// The value of a cookie. Of several with one name the first counts, which is the one that a browser sends for the longest path.
pub fn read<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let pairs = headers.get_all(COOKIE).iter().filter_map(|value| value.to_str().ok()).flat_map(|value| value.split(';'));
    let value = pairs.filter_map(|pair| pair.trim().split_once('=')).find(|(found, _)| *found == name)?.1;
    (value.len() <= MAX_LENGTH).then_some(value)
}

/// `Set-Cookie` for a value of URL-safe characters. `Lax`, so that a link from elsewhere finds its reader signed in; what changes something is
/// protected by the forms' tokens.
pub fn set(name: &str, value: &str, seconds: u64) -> HeaderValue {
    let text = format!("{name}={value}; Path=/; Max-Age={seconds}; Secure; HttpOnly; SameSite=Lax");
    HeaderValue::from_str(&text).expect("names and base64url values are visible ASCII")
}

/// `Set-Cookie` that removes it.
pub fn clear(name: &str) -> HeaderValue {
    set(name, "", 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cookie_is_found_among_others() {
        let mut headers = HeaderMap::new();
        headers.append(COOKIE, HeaderValue::from_static("a=1; __Host-wheelhouse-session=first; b"));
        headers.append(COOKIE, HeaderValue::from_static("__Host-wheelhouse-session=second"));
        assert_eq!(read(&headers, SESSION), Some("first"));
        assert_eq!(read(&headers, VISIT), None);
        headers.insert(COOKIE, HeaderValue::from_str(&format!("{VISIT}={}", "x".repeat(MAX_LENGTH + 1))).unwrap());
        assert_eq!(read(&headers, VISIT), None);
    }

    #[test]
    fn cookies_are_out_of_reach_of_scripts_and_other_hosts() {
        let text = set(SESSION, "v", 60);
        assert_eq!(text, "__Host-wheelhouse-session=v; Path=/; Max-Age=60; Secure; HttpOnly; SameSite=Lax");
        assert!(clear(VISIT).to_str().unwrap().contains("=; Path=/; Max-Age=0;"));
    }
}
