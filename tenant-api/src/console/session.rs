//! Who looks at the console: somebody who signed in, or a visitor.
//!
//! ```text
//! sign in with a key -> Session {id: new, key id, hash of the key, since} -> sealed -> cookie
//! each request       -> cookie -> opened -> the key's object is read: same hash, so not revoked -> Caller
//! ```
//!
//! A session is its cookie: sealed under a key that follows from the operator's, so it survives restarts and every process opens it. The API key
//! itself is not in it. A session lasts as long as its key: revoking the key signs out everywhere at once, as the key is looked up each
//! time. Signing out puts the session's id on the account's list of ended sessions, which each request reads too. Each sign-in makes a new id, whatever cookie came with it, and a visitor's
//! id never becomes a session's, so there is nothing to fixate.

use std::time::Duration;

use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::HeaderValue;
use axum::http::request::Parts;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};
use wheelhouse_base::Timestamp;

use super::cookies;
use super::form::{digest, result};
use super::used::Place;
use super::used::list::Entry;
use crate::auth::{Caller, KeyId};
use crate::draw::{Draw, random_bytes};
use crate::problem::Problem;
use crate::state::App;

/// A working day: whoever comes back tomorrow shows the key again.
pub const LIFE: Duration = Duration::from_secs(12 * 3600);

/// How soon an open stream ends after its session.
const SIGN_OUT_POLL: Duration = Duration::from_secs(5);

/// 128 bits: not to be guessed.
const ID_BYTES: usize = 16;

const SEAL_CONTEXT: &str = "console session";
/// Release 0.5.0 seals the sessions of `whr_` keys with this.
const ROLE_SEAL_CONTEXT: &str = "console session with a role";

/// What a session or a visit is told apart by. Forms belong to one.
pub type Id = [u8; ID_BYTES];

/// What is sealed.
#[derive(Serialize, Deserialize)]
struct Sealed {
    id: Id,
    key: KeyId,
    /// Seconds since the Unix epoch.
    since: i64,
}

/// Somebody who signed in: proof that their key counts.
pub struct Session {
    pub app: App,
    pub id: Id,
    since: Timestamp,
    pub caller: Caller,
    /// `https://host:port` as the browser reached it, for commands that pages show.
    pub origin: String,
    /// The id of the result of the form that led here.
    pub result: Option<String>,
}

/// Somebody who has not signed in.
pub struct Visit {
    pub id: Id,
    /// Whether the id was made for this request, and so must be sent along.
    new: bool,
    /// As a session's.
    pub result: Option<String>,
}

/// A session whose key and account are not checked. That is enough to sign out, also of a suspended account.
pub struct SessionCookie {
    id: Id,
    pub key: KeyId,
}

impl Holder for SessionCookie {
    fn id(&self) -> &Id {
        &self.id
    }
}

impl FromRequestParts<App> for SessionCookie {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self, Problem> {
        open(app, &parts.headers, app.clock.now()).map(|opened| Self { id: opened.id, key: opened.key }).ok_or_else(|| Problem::unauthorized("sign in with an API key"))
    }
}

/// Whose forms they are.
pub trait Holder: Send {
    fn id(&self) -> &Id;

    /// Where a form's token is used up before its handler runs. `None` leaves repeats to the handler.
    fn forms(&self) -> Option<Place> {
        None
    }
}

impl Holder for Session {
    fn id(&self) -> &Id {
        &self.id
    }

    fn forms(&self) -> Option<Place> {
        Some(Place::of_forms(&self.caller))
    }
}

impl Holder for Visit {
    fn id(&self) -> &Id {
        &self.id
    }
}

fn new_id() -> Id {
    let mut id = [0; ID_BYTES];
    id.copy_from_slice(&random_bytes(ID_BYTES));
    id
}

/// `Set-Cookie` headers that begin a session under a new id and end the visit.
pub fn begin(app: &App, key: KeyId) -> Result<[HeaderValue; 2], Problem> {
    begin_as(app, key, new_id())
}

/// The same under the id that a form draws, so that a repeat gets the same session. `None` if that has ended since the form was `served`.
pub async fn begin_once(app: &App, caller: &Caller, mut draw: Draw, served: Timestamp) -> Result<Option<[HeaderValue; 2]>, Problem> {
    let mut id = [0; ID_BYTES];
    id.copy_from_slice(&draw.bytes(ID_BYTES));
    if has_ended(app, &Place::of_sessions(caller), &id, served).await? {
        return Ok(None);
    }
    begin_as(app, caller.key().clone(), id).map(Some)
}

/// Ends a session in all processes.
pub async fn end(app: &App, caller: &Caller, id: &Id) -> Result<(), Problem> {
    let (place, now) = (Place::of_sessions(caller), app.clock.now());
    // No cookie with this id is newer than `now`, so the entry outlives them all.
    let entry = Entry { id: digest(app, id), key: place.key.clone(), issued: now, used: now, ..Entry::default() };
    let ended = place.update(app, |used| {
        if used.find(&entry.id).is_none() {
            place.charge(app, used)?;
            used.add(entry.clone());
        }
        Ok(())
    });
    ended.await
}

async fn has_ended(app: &App, place: &Place, id: &Id, since: Timestamp) -> Result<bool, Problem> {
    let ended = place.read(app).await?;
    Ok(ended.find(&digest(app, id)).is_some() || ended.has_forgotten(&place.key, since))
}

fn begin_as(app: &App, key: KeyId, id: Id) -> Result<[HeaderValue; 2], Problem> {
    let sealed = Sealed { id, key, since: app.clock.now().as_secs() };
    let plain = serde_json::to_vec(&sealed).expect("text and numbers serialise");
    let sealed = app.session_key.seal(&plain, SEAL_CONTEXT).map_err(|_| Problem::internal("failed to encrypt the session"))?;
    Ok([cookies::set(cookies::SESSION, &URL_SAFE_NO_PAD.encode(sealed), LIFE.as_secs()), cookies::clear(cookies::VISIT)])
}

fn open(app: &App, headers: &HeaderMap, now: Timestamp) -> Option<Sealed> {
    let sealed = URL_SAFE_NO_PAD.decode(cookies::read(headers, cookies::SESSION)?).ok()?;
    let plain = [SEAL_CONTEXT, ROLE_SEAL_CONTEXT].into_iter().find_map(|context| app.session_key.open(&sealed, context).ok())?;
    let session: Sealed = serde_json::from_slice(&plain).ok()?;
    (now.since(Timestamp::from_secs(session.since)) < LIFE).then_some(session)
}

impl FromRequestParts<App> for Session {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self, Problem> {
        let session = Self::of_request(app, parts).await?;
        Ok(Self { caller: session.caller.admit(parts).await?, ..session })
    }
}

impl Session {
    /// Resolves once the session is signed out, for a response that stays open.
    pub fn signed_out(&self) -> impl Future<Output = ()> + Send + use<> {
        let (app, place, id, since) = (self.app.clone(), Place::of_sessions(&self.caller), self.id, self.since);
        async move {
            let mut ticks = tokio::time::interval_at(tokio::time::Instant::now() + SIGN_OUT_POLL, SIGN_OUT_POLL);
            loop {
                ticks.tick().await;
                if has_ended(&app, &place, &id, since).await == Ok(true) {
                    return;
                }
            }
        }
    }

    /// The session of a request, whatever its route requires.
    pub async fn of_request(app: &App, parts: &Parts) -> Result<Self, Problem> {
        let opened = open(app, &parts.headers, app.clock.now()).ok_or_else(|| Problem::unauthorized("sign in with an API key"))?;
        let caller = Caller::of(app, &opened.key).await?;
        let since = Timestamp::from_secs(opened.since);
        if has_ended(app, &Place::of_sessions(&caller), &opened.id, since).await? {
            return Err(Problem::unauthorized("you have signed out; sign in again"));
        }
        if caller.tenant.spec.suspended {
            return Err(Problem::suspended());
        }
        let host = parts.uri.authority().map(|authority| authority.as_str()).or_else(|| parts.headers.get("host")?.to_str().ok());
        let host = host.filter(|host| host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.:[]".contains(&byte)));
        Ok(Self { app: app.clone(), id: opened.id, since, caller, origin: format!("https://{}", host.unwrap_or("HOST")), result: result::wanted(parts) })
    }
}

impl FromRequestParts<App> for Visit {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &App) -> Result<Self, Problem> {
        let known = cookies::read(&parts.headers, cookies::VISIT).and_then(|text| URL_SAFE_NO_PAD.decode(text).ok());
        let known = known.and_then(|bytes| Id::try_from(bytes).ok());
        Ok(Self { new: known.is_none(), id: known.unwrap_or_else(new_id), result: result::wanted(parts) })
    }
}

impl Visit {
    pub fn place(&self, app: &App) -> Place {
        Place::of_visit(&digest(app, &self.id))
    }

    /// `Set-Cookie`, where the browser does not have it yet.
    pub fn cookie(&self) -> Option<HeaderValue> {
        self.new.then(|| cookies::set(cookies::VISIT, &URL_SAFE_NO_PAD.encode(self.id), LIFE.as_secs()))
    }
}
