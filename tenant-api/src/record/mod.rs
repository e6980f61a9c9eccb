//! Records every call: as a metric and a span, as a line of this process's log if it is a change, and in the log of its account.
//!
//! ```text
//! observe ─▶ a Call for the request's task ─▶ authenticated ─▶ admit ─▶ handler ─▶ difference, access_changed ─▶ the Call ends
//!                                                                └─ a change waits until its RequestReceived is on a replica's disk
//! ```
//!
//! The response waits for the last event too, briefly; see sender.rs.
//!
//! The call is task-local, so the code that REST, console and GitOps share reports what it did without knowing who called it. No handler can
//! skip the wait, because it is part of the check of the caller's role. Outside a request these functions do nothing.

mod call;
mod connection;
mod difference;
mod route;
mod sender;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Instant;

use axum::extract::{ConnectInfo, FromRequestParts, MatchedPath, RawPathParams, Request, State};
use axum::http::Method;
use axum::http::header::USER_AGENT;
use axum::middleware::Next;
use axum::response::Response;
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::{Value, json};
use tracing::Instrument;
use tracing::field::Empty;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_kinds::fleet;
use wheelhouse_runtime::trace_context::{self, TRACEPARENT};
use wheelhouse_tenant_types::parse::TENANT_ID_LENGTH;

use self::call::{Call, Origin};
use self::route::{Effect, Target};
pub(crate) use self::sender::Sender;
use self::sender::{Class, Queued};
use crate::problem::Problem;

/// The status of a request whose client left before the response, as nginx logs it.
const CLIENT_LEFT: u16 = 499;

const SECONDS: [f64; 10] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1.0, 2.5, 10.0, 60.0];

/// Others count as one label value, because clients can invent methods.
const METHODS: [&str; 6] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"];

tokio::task_local! {
    static CURRENT: Arc<Current>;
}

struct Current {
    log: Arc<Sender>,
    call: Mutex<Call>,
}

/// Ends the call when it is dropped, which also happens if the client leaves.
struct Ending {
    current: Arc<Current>,
    span: tracing::Span,
    method: &'static str,
    route: String,
    started: Instant,
    code: u16,
    is_recorded: bool,
}

/// Middleware. It must see a response while that still carries its [`Problem`].
pub(crate) async fn observe(State(log): State<Arc<Sender>>, request: Request, next: Next) -> Response {
    let (mut parts, body) = request.into_parts();
    let route = parts.extensions.get::<MatchedPath>().map_or("none", MatchedPath::as_str).to_owned();
    let parameters = RawPathParams::from_request_parts(&mut parts, &()).await.ok();
    let method = METHODS.into_iter().find(|method| *method == parts.method.as_str()).unwrap_or("OTHER");
    let span = tracing::debug_span!("request", method, route = route.as_str(), account = Empty, cluster = Empty, status = Empty);
    if let Some(parent) = parts.headers.get(TRACEPARENT).and_then(|value| value.to_str().ok()) {
        trace_context::adopt(&span, parent);
    }
    let call = {
        let parameters: Vec<(&str, &str)> = parameters.iter().flat_map(RawPathParams::iter).collect();
        let is_read = [Method::GET, Method::HEAD].contains(&parts.method);
        let origin = Origin {
            path: parts.uri.path(),
            query: parts.uri.query().unwrap_or_default(),
            address: parts.extensions.get::<ConnectInfo<SocketAddr>>().map(|peer| peer.0.ip().to_canonical()),
            user_agent: parts.headers.get(USER_AGENT).and_then(|value| value.to_str().ok()).unwrap_or_default(),
        };
        Call::new(Target::of(if is_read { "GET" } else { method }, &route, &parameters), &origin, SystemClock.now())
    };
    let current = Arc::new(Current { log, call: Mutex::new(call) });
    let mut ending =
        Ending { current: Arc::clone(&current), span: span.clone(), method, route, started: Instant::now(), code: CLIENT_LEFT, is_recorded: false };
    let response = CURRENT.scope(current, next.run(Request::from_parts(parts, body))).instrument(span).await;
    ending.end_with(&response);
    if let Some(event) = ending.record() {
        event.attempted().await;
    }
    response
}

impl Ending {
    fn end_with(&mut self, response: &Response) {
        self.code = response.status().as_u16();
        if let Some(problem) = response.extensions().get::<Problem>() {
            self.current.call.lock().fail(problem);
        }
    }

    /// Queues the call's last event, once.
    fn record(&mut self) -> Option<Queued> {
        let (log, call) = (&self.current.log, self.current.call.lock());
        if std::mem::replace(&mut self.is_recorded, true) || call.account.is_empty() || (call.is_repeated && self.code < 400) {
            return None;
        }
        if call.class() == Class::Change {
            call.log(self.code);
        }
        Some(log.queue(&call.account, call.class(), &call.completed(self.code, SystemClock.now())))
    }
}

impl Drop for Ending {
    fn drop(&mut self) {
        self.record();
        let (log, call) = (&self.current.log, self.current.call.lock());
        let (code, labels) = (self.code.to_string(), [("method", self.method), ("route", self.route.as_str())]);
        let counted = [labels[0], labels[1], ("code", code.as_str())];
        log.metrics.counter("wheelhouse_api_requests_total", "Requests to the tenant API and the console.", &counted).increment();
        let help = "Time until the tenant API starts a response. Some requests wait for a change on purpose.";
        log.metrics.histogram("wheelhouse_api_request_duration_seconds", help, &SECONDS, &labels).observe(self.started.elapsed().as_secs_f64());
        self.span.record("account", call.account.as_str()).record("cluster", call.target.cluster.as_str()).record("status", self.code);
    }
}

fn with(update: impl FnOnce(&mut Call)) {
    // Outside a request there is no call to update.
    let _ = CURRENT.try_with(|current| update(&mut current.call.lock()));
}

/// The request is about an account that exists. Its caller is anonymous until [`authenticated`].
pub(crate) fn concerns(account: &str) {
    with(|call| account.clone_into(&mut call.account));
}

pub(crate) fn authenticated(account: &str, user: &str, groups: &[String], key: &str) {
    with(|call| call.identify(account, user, groups, key));
}

/// The request has created a login, or an account with its first key.
pub(crate) fn logged_in(account: &str, user: &str, groups: &[String], key: &str) {
    with(|call| {
        call.identify(account, user, groups, key);
        call.is_admitted_change = true;
    });
}

/// The request looks like a login, but creates none.
pub(crate) fn trial_login() {
    with(|call| "trial".clone_into(&mut call.target.object.subresource));
}

/// Marks the request as denied, whatever status its response has.
pub(crate) fn refused(problem: &Problem) {
    with(|call| call.refusal = Some(problem.detail.clone()));
}

/// A key was refused. Its id names an account, but any client can invent one.
pub(crate) async fn refused_key(id: &str, problem: &Problem) {
    let (Some(account), Ok(current)) = (id.get(..TENANT_ID_LENGTH), CURRENT.try_with(Arc::clone)) else { return };
    let tenants = current.log.system.api(fleet::GROUP, fleet::VERSION, "tenants", "");
    if matches!(tenants.find::<Value>(account).await, Ok(Some(_))) {
        with(|call| call.refuse_key(account, id, &problem.detail));
    }
}

/// Lets a request run whose caller has the role for it. An [`Effect::Change`] fails with 503 unless its event is on a replica's disk.
pub(crate) async fn admit() -> Result<(), Problem> {
    let Ok(current) = CURRENT.try_with(Arc::clone) else { return Ok(()) };
    let (account, effect, event) = {
        let call = current.call.lock();
        // A request to a cluster that is starting is repeated within its call.
        if call.target.effect == Effect::Read || call.is_admitted_change {
            return Ok(());
        }
        (call.account.clone(), call.target.effect, call.received())
    };
    current.log.announce(&account, effect, &event).await?;
    current.call.lock().is_admitted_change = true;
    Ok(())
}

/// Names the cluster of a request whose path does not.
pub(crate) fn about_cluster(name: &str) {
    with(|call| call.target.name_cluster(name));
}

/// Names what the request has created.
pub(crate) fn created(name: &str) {
    with(|call| call.target.object.name = route::short(name));
}

/// Notes how the setting `name` has changed. Neither value may hold a secret.
pub(crate) fn difference(name: &str, before: &impl Serialize, after: &impl Serialize) {
    with(|call| difference::collect(&mut call.changes, name, &json!(before), &json!(after)));
}

/// Says what the request's body asks for, such as a moment or a version.
pub(crate) fn describe(order: String) {
    with(|call| call.order = Some(order));
}

/// Notes whether the request's body asks only for a preview.
pub(crate) fn dry_run(is_dry_run: bool) {
    with(|call| call.is_dry_run = is_dry_run);
}

/// Marks the event as the notification `AccessChanged`.
pub(crate) fn access_changed() {
    with(|call| call.changed_access = true);
}

/// The request polls a log. Those of one key for one log are recorded once a minute, or a follower would keep waking itself.
pub(crate) fn follows() {
    let _ = CURRENT.try_with(|current| {
        let mut call = current.call.lock();
        call.is_repeated = current.log.is_repeated_poll(&call.key, &call.target.cluster);
    });
}
