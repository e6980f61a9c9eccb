//! What a form has to show after its redirect: a report, a secret or a file.
//!
//! The result waits in the token's entry, and the redirect names it with `?result=`. It is sealed under the id of its session, which is only in the
//! cookie, so a backup of the system cluster reveals no secret. The first request for a secret removes it.

use std::time::Duration;

use axum::Extension;
use axum::http::Method;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::http::request::Parts;
use axum::response::{IntoResponse, Redirect, Response};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use maud::{Markup, PreEscaped, Render, html};
use serde::{Deserialize, Serialize};
use wheelhouse_pki::SealingKey;

use crate::auth::KeyId;
use crate::console::parts::warnings;
use crate::console::session::{Id, Session};
use crate::console::used::Place;
use crate::console::used::list::Kept;
use crate::problem::Problem;
use crate::state::App;

/// Long enough to read a report and reload it.
const KEPT_FOR: Duration = Duration::from_secs(600);
/// A table of several hundred rows.
const MAX_REPORT_BYTES: usize = 80 << 10;

const GONE: &str = "The result of this form is no longer available. A key, token or file is shown only once: if you have missed one, revoke it and \
                    create another.";

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Content {
    /// Markup that a reload shows again.
    Report(String),
    /// Markup that is shown once.
    Secret(String),
    /// The same for a new account's first key, which also begins a session.
    Welcome {
        markup: String,
        key: KeyId,
    },
    File {
        name: String,
        media_type: String,
        text: String,
    },
}

impl Content {
    /// Leaves out `details` if they are too large to store.
    pub fn report(summary: Markup, details: Markup) -> Self {
        let fits = summary.0.len() + details.0.len() <= MAX_REPORT_BYTES;
        Self::Report(html! { (summary) @if fits { (details) } @else { p.hint { "The details are too long for this page." } } }.into_string())
    }

    /// Redirects to the page that shows this.
    pub fn shown_at(self, location: &str) -> Response {
        (Extension(self), Redirect::to(location)).into_response()
    }

    pub(super) fn seal(&self, app: &App, holder: &Id, id: &str) -> Option<Kept> {
        let sealed = key_of(app, holder).seal(&serde_json::to_vec(self).expect("text serialises"), id).ok()?;
        Some(Kept { sealed: URL_SAFE_NO_PAD.encode(sealed), is_secret: !matches!(self, Self::Report(_)), until: app.clock.now().plus(KEPT_FOR) })
    }

    /// `None` if the result has expired, is another session's, or is a secret that was taken before.
    pub async fn take(app: &App, place: &Place, holder: &Id, id: &str) -> Result<Option<Self>, Problem> {
        let open = |kept: &Kept| -> Option<Self> {
            serde_json::from_slice(&key_of(app, holder).open(&URL_SAFE_NO_PAD.decode(&kept.sealed).ok()?, id).ok()?).ok()
        };
        let taken = place.update(app, |used| {
            let Some(kept) = used.find(id).and_then(|entry| entry.result.as_ref()) else { return Ok(None) };
            let content = open(kept);
            if content.is_some() && kept.is_secret {
                used.drop_result(id);
            }
            Ok(content)
        });
        taken.await
    }
}

fn key_of(app: &App, holder: &Id) -> SealingKey {
    app.session_key.derive(&format!("results of {}", URL_SAFE_NO_PAD.encode(holder)))
}

/// The id of the result that a request asks for. A HEAD would use a secret up without showing it.
pub fn wanted(parts: &Parts) -> Option<String> {
    let id = parts.uri.query()?.split('&').find_map(|pair| pair.strip_prefix("result="))?;
    (parts.method == Method::GET && id.bytes().all(|byte| byte.is_ascii_hexdigit())).then(|| id.to_owned())
}

/// The result of the form that led to a page.
#[derive(Default)]
pub enum Shown {
    /// The request names none.
    #[default]
    Nothing,
    Gone,
    Found(Content),
}

impl Session {
    /// Call it last, so that no later failure loses a secret.
    pub async fn take_result(&self) -> Result<Shown, Problem> {
        let Some(id) = &self.result else { return Ok(Shown::Nothing) };
        Ok(Content::take(&self.app, &Place::of_forms(&self.caller), &self.id, id).await?.map_or(Shown::Gone, Shown::Found))
    }
}

impl Shown {
    /// The download, which takes the place of the page.
    pub fn file(&self) -> Option<Response> {
        let Self::Found(Content::File { name, media_type, text }) = self else { return None };
        Some(([(CONTENT_TYPE, media_type.clone()), (CONTENT_DISPOSITION, format!("attachment; filename=\"{name}\""))], text.clone()).into_response())
    }

    /// For a page that shows either a result or its form.
    pub fn or_form(&self, form: Markup) -> Markup {
        html! { (self) @if !matches!(self, Self::Found(_)) { (form) } }
    }
}

impl Render for Shown {
    fn render(&self) -> Markup {
        match self {
            Self::Found(Content::Report(markup) | Content::Secret(markup)) => PreEscaped(markup.clone()),
            Self::Nothing => Markup::default(),
            Self::Gone | Self::Found(_) => warnings(&[GONE.to_owned()]),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_that_is_too_large_keeps_its_summary() {
        let shown = |bytes: usize| Shown::Found(Content::report(html! { "summary" }, html! { ("x".repeat(bytes)) })).render().into_string();
        assert_eq!(shown(2), "summaryxx");
        assert_eq!(shown(MAX_REPORT_BYTES), r#"summary<p class="hint">The details are too long for this page.</p>"#);
    }

    #[test]
    fn only_a_get_asks_for_a_result() {
        let asks = |method: &str| wanted(&axum::http::Request::builder().method(method).uri("/?a=b&result=0f").body(()).unwrap().into_parts().0);
        assert_eq!(["GET", "HEAD", "POST"].map(asks), [Some("0f".to_owned()), None, None]);
    }
}
