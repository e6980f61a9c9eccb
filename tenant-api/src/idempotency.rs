//! `Idempotency-Key`: a creation that is repeated answers what it made.
//!
//! The key lies in an annotation of what was made, so it holds for as long as that lives, on every instance of this service, and only for its tenant.
//! What has no name of its own takes id and secret from the key (`draw`), so that a repeated request finds the first one's work where it would put its own.

use std::net::IpAddr;

use aws_lc_rs::hmac;
use axum::body::Bytes;
use axum::http::HeaderMap;
use serde::de::DeserializeOwned;
use serde_json::Value;
use wheelhouse_client::{Api, ClientError, ListOptions};
use wheelhouse_kinds::fleet::annotations::{IDEMPOTENCY_KEY, REQUEST_HASH};

use crate::auth::{Caller, lineage, settings_of};
use crate::draw::{Draw, sha256};
use crate::problem::Problem;
use crate::state::App;

/// The Terraform provider derives these keys from the object's name, to adopt what an interrupted apply created. Its configuration
/// may have changed since, so the bodies need not match.
const ADOPTING_PREFIX: &str = "terraform/";
/// RFC draft and common practice: long enough for a UUID with a prefix.
const MAX_LENGTH: usize = 128;

/// The key of a request, if it has one.
#[derive(Default)]
pub struct Idempotency {
    key: Option<String>,
    /// The hash of the request body that a retry must match.
    fingerprint: Option<String>,
}

impl Idempotency {
    pub fn of(headers: &HeaderMap) -> Result<Self, Problem> {
        let Some(value) = headers.get("idempotency-key") else { return Ok(Self::default()) };
        match value.to_str().ok().filter(|text| !text.is_empty() && text.len() <= MAX_LENGTH) {
            Some(text) => Ok(Self { key: Some(text.to_owned()), fingerprint: None }),
            None => Err(Problem::bad_request(format!("Idempotency-Key must be 1 to {MAX_LENGTH} printable characters"))),
        }
    }

    /// The key of a request, bound to its JSON body. Whitespace and the order of fields do not matter.
    pub fn of_request(headers: &HeaderMap, body: &Bytes) -> Result<Self, Problem> {
        let mut idempotency = Self::of(headers)?;
        if idempotency.key.as_ref().is_some_and(|key| !key.starts_with(ADOPTING_PREFIX)) {
            let mut body: Value = crate::pages::body(body)?;
            body.sort_all_objects();
            idempotency.fingerprint = Some(sha256(&body.to_string()));
        }
        Ok(idempotency)
    }

    /// The key that a form of the console goes by.
    pub fn of_form(key: String) -> Self {
        Self { key: Some(key), fingerprint: None }
    }

    /// Where ids and secrets of the caller's request for something of the kind `what` come from.
    pub fn draw(&self, app: &App, caller: &Caller, what: &str) -> Draw {
        let Some(key) = &self.key else { return Draw::fresh() };
        // No part holds the byte between them, so ("a", "bc") is not ("ab", "c").
        let text = ["idempotency", caller.id(), what, key].join("\0");
        // Reusing another member's Idempotency-Key must not return that member's result. API keys without a role are owners, and share one scope.
        let text = if caller.has_role_key() { [caller.user(), &text].join("\0") } else { text };
        Draw::of_key(hmac::sign(&app.form_key, text.as_bytes()).as_ref()).with_fingerprint(self.fingerprint.clone())
    }

    /// [`Self::draw`] for a credential. It draws another one after each revocation that may have ended the first, and for each API key.
    pub async fn draw_credential(&self, app: &App, caller: &Caller, what: &str) -> Result<Draw, Problem> {
        if self.key.is_none() {
            return Ok(Draw::fresh());
        }
        let settings = settings_of(app, caller.id()).await?.spec;
        let creators = lineage::of_new(caller, &settings);
        let revoked = settings.ended.iter().rev().find(|ended| creators.contains(&ended.source)).map_or(0, |ended| ended.at.as_micros());
        Ok(self.draw(app, caller, &format!("{what} by {} after {revoked}", caller.key().id)))
    }

    /// The source of a new tenant's id and API key. No tenant scopes the idempotency key yet, so the client's address and the body do:
    /// a stranger who picks the same key gets another account.
    pub fn sign_up_draw(&self, app: &App, client: IpAddr) -> Draw {
        let (Some(key), Some(fingerprint)) = (&self.key, &self.fingerprint) else { return Draw::fresh() };
        let text = ["sign-up", &client.to_string(), fingerprint, key].join("\0");
        Draw::of_sign_up(hmac::sign(&app.form_key, text.as_bytes()).as_ref())
    }

    /// Fails with 422 if a request with this key and another body created one of the objects that `field_selector` selects.
    pub async fn check_reuse(&self, api: &Api<'_>, what: &str, field_selector: &str) -> Result<(), Problem> {
        let (Some(key), Some(fingerprint)) = (&self.key, &self.fingerprint) else { return Ok(()) };
        let options = ListOptions { field_selector: field_selector.to_owned(), ..ListOptions::default() };
        let list: Value = api.list(&options).await.map_err(|error| Problem::from_client(what, "", &error))?;
        let mut created = list["items"].as_array().into_iter().flatten().filter(|object| IDEMPOTENCY_KEY.text(*object) == Some(key.as_str()));
        created.try_for_each(|object| check_same_request(object, Some(fingerprint)))
    }

    /// What an earlier request with this key created under `name`. Fails with 422 if that request had another body.
    pub(crate) async fn made<T: DeserializeOwned>(&self, api: &Api<'_>, what: &str, name: &str) -> Result<Option<T>, Problem> {
        let Some(key) = &self.key else { return Ok(None) };
        let made = already_made::<Value>(api, name, key).await.map_err(|error| Problem::from_client(what, name, &error))?;
        let Some(made) = made else { return Ok(None) };
        check_same_request(&made, self.fingerprint.as_deref())?;
        Ok(serde_json::from_value(made).ok())
    }

    /// Creates `object`, or answers what a request with the same key made under that name.
    pub async fn create<T: DeserializeOwned>(&self, api: &Api<'_>, name: &str, object: &mut Value) -> Result<T, ClientError> {
        let Some(key) = &self.key else { return api.create(object).await };
        IDEMPOTENCY_KEY.set(object, key.as_str());
        stamp(object, self.fingerprint.as_deref());
        if let Some(made) = already_made(api, name, key).await? {
            return Ok(made);
        }
        match api.create(object).await {
            // Two requests with the same key met: the one that lost answers what the other made.
            Err(error) if error.is_already_exists() => already_made(api, name, key).await?.ok_or(error),
            other => other,
        }
    }
}

/// Records on a new object which request created it.
pub(crate) fn stamp(object: &mut Value, fingerprint: Option<&str>) {
    if let Some(fingerprint) = fingerprint {
        REQUEST_HASH.set(object, fingerprint);
    }
}

/// Fails with 422 if a request with another body created `stored`. An object without a fingerprint matches any request.
pub(crate) fn check_same_request(stored: &Value, fingerprint: Option<&str>) -> Result<(), Problem> {
    match (REQUEST_HASH.text(stored), fingerprint) {
        (Some(first), Some(second)) if first != second => Err(reused()),
        _ => Ok(()),
    }
}

pub(crate) fn reused() -> Problem {
    Problem::invalid("Idempotency-Key", "was already used with a different body; use a new key for a new request")
}

async fn already_made<T: DeserializeOwned>(api: &Api<'_>, name: &str, key: &str) -> Result<Option<T>, ClientError> {
    let found: Option<Value> = api.find(name).await?;
    let made = found.filter(|object| IDEMPOTENCY_KEY.text(object) == Some(key));
    Ok(made.and_then(|object| serde_json::from_value(object).ok()))
}
