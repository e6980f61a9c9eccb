//! Forms: what proves that a page of ours was sent, and by whom, and that it was sent once.
//!
//! Each form has its own hidden token: random bytes, the time, and a MAC over both and the session's id. The MAC prevents CSRF, and makes the token
//! invalid in other sessions. The server accepts a token once (`claim`). It also refuses requests that the browser marks as cross-site.
//!
//! Views get one token for their page, `<nonce and time>.<MAC>`, which never leaves the process. Its MAC is the key that signs each form's nonce.

mod claim;
pub mod result;

use aws_lc_rs::hmac;
use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::header::{CONTENT_TYPE, HOST, ORIGIN};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use wheelhouse_base::Timestamp;

use self::claim::Slot;
pub use self::claim::finish_forms;
use super::session::{Holder, Id, LIFE};
use crate::draw::{Draw, random_bytes};
use crate::idempotency::Idempotency;
use crate::problem::Problem;
use crate::state::App;

const NONCE_BYTES: usize = 16;

/// The name of the hidden field.
pub const TOKEN_FIELD: &str = "idempotency-key";

/// One submission of a form.
pub struct Once {
    /// A digest of the token.
    id: String,
    /// A digest of the form's action and fields.
    request: String,
    pub made: Timestamp,
    holder: Id,
    slot: Slot,
    /// The hidden value as it was sent. A form that carries it again repeats this submission.
    pub token: String,
}

/// A form that was sent from a page of ours by whom that page was made for. A session's form gets here once.
pub struct Submitted<H, T> {
    pub holder: H,
    pub fields: T,
    pub once: Once,
}

/// The token of a page, from which [`form_token`] makes those of its forms.
pub fn token(app: &App, holder: &impl Holder) -> String {
    mint(&app.form_key, holder.id(), app.clock.now())
}

fn mint(key: &hmac::Key, id: &Id, now: Timestamp) -> String {
    let mut bytes = random_bytes(NONCE_BYTES);
    bytes.extend_from_slice(&now.as_secs().to_be_bytes());
    let page = URL_SAFE_NO_PAD.encode(bytes);
    format!("{page}.{}", page_secret(key, id, &page))
}

fn page_secret(key: &hmac::Key, id: &Id, page: &str) -> String {
    URL_SAFE_NO_PAD.encode(hmac::sign(key, &[b"page".as_slice(), id, page.as_bytes()].concat()))
}

/// The value of one form's hidden field. Each call returns another.
pub fn form_token(page_token: &str) -> String {
    let (page, secret) = page_token.split_once('.').unwrap_or_default();
    let nonce = URL_SAFE_NO_PAD.encode(random_bytes(NONCE_BYTES));
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()), nonce.as_bytes());
    format!("{page}.{nonce}.{}", URL_SAFE_NO_PAD.encode(tag))
}

/// When the page of a form's token was made. `None` unless the token is this session's, and has not expired.
fn verify(token: &str, key: &hmac::Key, id: &Id, now: Timestamp) -> Option<Timestamp> {
    let [page, nonce, tag]: [&str; 3] = token.split('.').collect::<Vec<_>>().try_into().ok()?;
    let secret = hmac::Key::new(hmac::HMAC_SHA256, page_secret(key, id, page).as_bytes());
    hmac::verify(&secret, nonce.as_bytes(), &URL_SAFE_NO_PAD.decode(tag).ok()?).ok()?;
    let time = URL_SAFE_NO_PAD.decode(page).ok()?.get(NONCE_BYTES..)?.try_into().ok()?;
    Some(Timestamp::from_secs(i64::from_be_bytes(time))).filter(|made| now.since(*made) < LIFE)
}

/// Markup that is the same each time its view renders the same data.
pub fn without_tokens(markup: &str) -> String {
    let start = format!("name=\"{TOKEN_FIELD}\" value=\"");
    let mut parts = markup.split(start.as_str());
    parts.next().into_iter().chain(parts.map(|part| part.split_once('"').map_or(part, |(_, rest)| rest))).collect()
}

/// 96 bits in hexadecimal, from which the input cannot be guessed.
pub fn digest(app: &App, input: &[u8]) -> String {
    let tag = hmac::sign(&app.form_key, &[b"digest", input].concat());
    wheelhouse_pki::sha256_hex(tag.as_ref())[..24].to_owned()
}

impl Once {
    /// What this submission's creation goes by.
    pub fn idempotency(&self) -> Idempotency {
        Idempotency::of_form(format!("form-{}", self.id))
    }

    /// The same bytes for each repeat, for a visitor's form, whose token is not used up before it acts.
    pub fn draw(&self, app: &App, purpose: &str) -> Draw {
        let secret = hmac::sign(&app.form_key, &[b"draw".as_slice(), &self.holder, self.id.as_bytes(), purpose.as_bytes()].concat());
        Draw::of_form(secret.as_ref())
    }
}

pub fn stale() -> Problem {
    Problem::conflict("this page has been open for too long; reload it and submit the form again")
}

fn forged(detail: &'static str) -> Problem {
    Problem::new(StatusCode::FORBIDDEN, "forged-form", "The form could not be verified", detail)
}

#[derive(Deserialize)]
struct Hidden {
    #[serde(rename = "idempotency-key", default)]
    token: String,
}

impl<H, T> FromRequest<App> for Submitted<H, T>
where
    H: Holder + FromRequestParts<App, Rejection = Problem>,
    T: DeserializeOwned + Send,
{
    /// A problem, or the redirect for a repeat.
    type Rejection = Response;

    async fn from_request(request: Request, app: &App) -> Result<Self, Response> {
        let form = Self::read(request, app).await.map_err(IntoResponse::into_response)?;
        let Some(place) = form.holder.forms() else { return Ok(form) };
        match form.once.claim(app, place).await {
            Ok(None) => Ok(form),
            Ok(Some(first)) => Err(first.into_response()),
            Err(problem) => Err(problem.into_response()),
        }
    }
}

impl<H: Holder + FromRequestParts<App, Rejection = Problem>, T: DeserializeOwned> Submitted<H, T> {
    async fn read(request: Request, app: &App) -> Result<Self, Problem> {
        let (mut parts, body) = request.into_parts();
        own_page(&parts)?;
        let holder = H::from_request_parts(&mut parts, app).await?;
        let form = parts.headers.get(CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"application/x-www-form-urlencoded"));
        if !form {
            return Err(Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "media-type", "Not a form", "send application/x-www-form-urlencoded"));
        }
        // The body's size and time were limited before.
        let bytes = axum::body::to_bytes(body, usize::MAX).await.map_err(|_| Problem::bad_request("the request body is incomplete"))?;
        let malformed = |error: serde_urlencoded::de::Error| Problem::bad_request(format!("cannot parse the form: {error}"));
        let hidden: Hidden = serde_urlencoded::from_bytes(&bytes).map_err(malformed)?;
        let made = verify(&hidden.token, &app.form_key, holder.id(), app.clock.now());
        let once = Once {
            made: made.ok_or_else(|| forged("reload the page and submit the form again"))?,
            id: digest(app, hidden.token.as_bytes()),
            request: digest(app, &[parts.uri.path_and_query().map_or("", |path| path.as_str()).as_bytes(), b" ", &bytes].concat()),
            holder: *holder.id(),
            slot: parts.extensions.remove().unwrap_or_default(),
            token: hidden.token,
        };
        let fields = serde_urlencoded::from_bytes(&bytes).map_err(malformed)?;
        Ok(Self { holder, fields, once })
    }
}

/// Refuses what a browser says comes from another site's page. Clients that say nothing are judged by the token alone.
fn own_page(parts: &Parts) -> Result<(), Problem> {
    let foreign = || forged("the form was submitted from another site");
    let text = |headers: &HeaderMap, name: &str| headers.get(name).map(|value| value.to_str().unwrap_or_default().to_owned());
    if text(&parts.headers, "sec-fetch-site").is_some_and(|site| site != "same-origin" && site != "none") {
        return Err(foreign());
    }
    let Some(origin) = text(&parts.headers, ORIGIN.as_str()) else { return Ok(()) };
    let host = parts.uri.authority().map(ToString::to_string).or_else(|| text(&parts.headers, HOST.as_str()));
    match host {
        Some(host) if origin.eq_ignore_ascii_case(&format!("https://{host}")) => Ok(()),
        _ => Err(foreign()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(text: &[u8]) -> hmac::Key {
        hmac::Key::new(hmac::HMAC_SHA256, text)
    }

    #[test]
    fn a_token_counts_in_its_session_for_its_time_only() {
        let (ours, now, id) = (key(b"ours"), Timestamp::from_secs(1000), [7; 16]);
        let page = mint(&ours, &id, now);
        let token = form_token(&page);
        assert_eq!(verify(&token, &ours, &id, now), Some(now));
        assert!(verify(&token, &ours, &[8; 16], now).is_none(), "another session");
        assert!(verify(&token, &key(b"theirs"), &id, now).is_none(), "another service");
        assert!(verify(&token, &ours, &id, now.plus(LIFE)).is_none(), "a day later");
        let other_nonce = token.replacen('.', ".A", 1);
        for bad in ["", "x", &page, &other_nonce, &token[1..], &format!("{token}A"), &token.replace(char::is_alphanumeric, "A")] {
            assert!(verify(bad, &ours, &id, now).is_none(), "{bad}");
        }
    }

    #[test]
    fn each_form_has_a_token_of_its_own() {
        let page = mint(&key(b"ours"), &[7; 16], Timestamp::from_secs(1));
        let form = |text: &str| format!("{}{text}", crate::console::parts::hidden(&page).into_string());
        assert_ne!(form("a"), form("a"));
        assert_eq!(["a", "b"].map(|text| without_tokens(&form(text)) == without_tokens(&form("a"))), [true, false]);
    }

    #[test]
    fn pages_of_other_sites_are_told_by_what_browsers_send() {
        let parts = |headers: &[(&str, &str)]| {
            let request = headers.iter().fold(Request::builder().uri("/x"), |request, (name, value)| request.header(*name, *value));
            request.body(axum::body::Body::empty()).unwrap().into_parts().0
        };
        for own in [
            &[("host", "a:1")][..],
            &[("host", "a:1"), ("origin", "https://a:1"), ("sec-fetch-site", "same-origin")],
            &[("host", "a:1"), ("origin", "https://A:1")],
        ] {
            assert!(own_page(&parts(own)).is_ok(), "{own:?}");
        }
        for foreign in [
            &[("host", "a:1"), ("origin", "https://b:1")][..],
            &[("host", "a:1"), ("origin", "http://a:1")],
            &[("host", "a:1"), ("origin", "null")],
            &[("host", "a:1"), ("sec-fetch-site", "cross-site")],
            &[("host", "a:1"), ("sec-fetch-site", "same-site")],
            &[("origin", "https://a:1")],
        ] {
            assert!(own_page(&parts(foreign)).is_err(), "{foreign:?}");
        }
    }
}
