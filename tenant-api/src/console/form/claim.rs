//! Uses a form's token up.
//!
//! ```text
//! claim ─ new ──▶ handler ─ redirect ─▶ stored, with its result
//!   │                     ─ 4xx ──────▶ the token is released, so the form can be corrected
//!   │                     ─ other ────▶ stored as a failure, since it may have taken effect
//!   └─ used ─▶ wait for the first request ─▶ its redirect
//! ```
//!
//! The claim is stored before the handler runs, so a form acts at most once even if its process dies.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Request, State};
use axum::http::Method;
use axum::http::header::LOCATION;
use axum::middleware::Next;
use axum::response::{IntoResponse, Redirect, Response};
use parking_lot::Mutex;

use super::result::Content;
use super::{Once, stale};
use crate::console::cookies;
use crate::console::session::Id;
use crate::console::used::Place;
use crate::console::used::list::{Ending, Entry, Used};
use crate::problem::Problem;
use crate::state::App;

/// How long after the first request began a repeat still waits for it.
const REPEAT_TIMEOUT: Duration = Duration::from_secs(60);
/// The first request may run in another process, so a repeat polls.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// A request extension, through which the claim reaches [`finish_forms`].
#[derive(Clone, Default)]
pub(super) struct Slot(Arc<Mutex<Option<Claim>>>);

struct Claim {
    place: Place,
    id: String,
    holder: Id,
}

/// Middleware that stores how a form ended. The request runs in its own task, because a double click drops the first connection.
pub async fn finish_forms(State(app): State<App>, mut request: Request, next: Next) -> Response {
    let has_cookie = [cookies::SESSION, cookies::VISIT].into_iter().any(|name| cookies::read(request.headers(), name).is_some());
    if request.method() != Method::POST || !has_cookie {
        return next.run(request).await;
    }
    let slot = Slot::default();
    request.extensions_mut().insert(slot.clone());
    let task = tokio::spawn(async move {
        let response = next.run(request).await;
        let Some(claim) = slot.0.lock().take() else { return response };
        claim.finish(&app, response).await
    });
    task.await.unwrap_or_else(|_| Problem::internal("failed to process the form; ask the operator to check the log").into_response())
}

impl Once {
    /// Uses the token up. For a repeat, returns the redirect of the first request instead.
    pub async fn claim(&self, app: &App, place: Place) -> Result<Option<Redirect>, Problem> {
        while let Some(first) = place.update(app, |used| self.add_to(app, &place, used)).await? {
            if let Some(redirect) = self.repeat_of(app, &first)? {
                return Ok(Some(redirect));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        *self.slot.0.lock() = Some(Claim { place, id: self.id.clone(), holder: self.holder });
        Ok(None)
    }

    /// The redirect of a finished request with this token. Writes nothing.
    pub async fn earlier(&self, app: &App, place: &Place) -> Result<Option<Redirect>, Problem> {
        place.read(app).await?.find(&self.id).map_or(Ok(None), |first| self.repeat_of(app, first))
    }

    /// Returns the token's entry if it has one already.
    fn add_to(&self, app: &App, place: &Place, used: &mut Used) -> Result<Option<Entry>, Problem> {
        if let Some(first) = used.find(&self.id) {
            return Ok(Some(first.clone()));
        }
        if used.has_forgotten(&place.key, self.made) {
            return Err(stale());
        }
        place.charge(app, used)?;
        let (id, request) = (self.id.clone(), self.request.clone());
        used.add(Entry { id, request, key: place.key.clone(), issued: self.made, used: app.clock.now(), ..Entry::default() });
        Ok(None)
    }

    /// `None` while the first request runs.
    fn repeat_of(&self, app: &App, first: &Entry) -> Result<Option<Redirect>, Problem> {
        let Some(ending) = &first.ending else {
            return if app.clock.now().since(first.used) < REPEAT_TIMEOUT { Ok(None) } else { Err(unfinished()) };
        };
        match ending {
            Ending::Failure => Err(unfinished()),
            Ending::Redirect(_) if first.request != self.request => {
                Err(Problem::conflict("this form was already submitted with other values; reload its page to submit it again"))
            }
            Ending::Redirect(location) => {
                crate::record::describe("repeat of a submitted form, which changed nothing".to_owned());
                Ok(Some(Redirect::to(location)))
            }
        }
    }
}

fn unfinished() -> Problem {
    Problem::conflict("this form was already submitted, and has failed or not finished; check whether it took effect before you fill it in again")
}

impl Claim {
    async fn finish(self, app: &App, mut response: Response) -> Response {
        let content = response.extensions_mut().remove::<Content>();
        let result = content.as_ref().and_then(|content| content.seal(app, &self.holder, &self.id));
        let mut location = response.headers().get(LOCATION).and_then(|location| location.to_str().ok()).map(str::to_owned);
        if let Some(location) = location.as_mut().filter(|_| content.is_some()) {
            *location = format!("{location}{}result={}", if location.contains('?') { '&' } else { '?' }, self.id);
            response = Redirect::to(location).into_response();
        }
        let (is_refused, ending) = (response.status().is_client_error(), location.map_or(Ending::Failure, Ending::Redirect));
        let change = |used: &mut Used| {
            if is_refused {
                used.release(&self.id);
            } else {
                used.end(&self.id, ending.clone(), result.clone());
            }
            Ok(())
        };
        if let Err(problem) = self.place.update(app, change).await {
            tracing::warn!(key = self.place.key, reason = problem.detail, "failed to store the result of a form; its token stays used");
        }
        response
    }
}
