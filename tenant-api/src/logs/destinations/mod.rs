//! An account's destinations. One is stored only after it has accepted a test event.
//!
//! A removal or a change marks the old entry instead of deleting it, so the hosts still deliver to it what happened before, the removal included.

mod convert;
mod hosts;

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::Destinations;
use wheelhouse_kinds::fleet::destinations::{Destination as Stored, DestinationsSpec, MAX_DESTINATIONS, MAX_ENTRIES, NAME, PLURAL};
use wheelhouse_tenant_types::{Destination, DestinationRequest, DestinationTest, Items};

use self::convert::public;
use crate::accounts::identity_providers::Mode;
use crate::auth::Caller;
use crate::draw::{Draw, random_bytes};
use crate::pages::{Page, Sent};
use crate::problem::Problem;
use crate::record;
use crate::state::{App, operator_key};

const WHAT: &str = "destination";

/// Enough for all of an account's destinations to be written at once.
const ATTEMPTS: usize = 16;

/// Sorted by name, with their status.
pub async fn all(app: &App, caller: &Caller) -> Result<Vec<Destination>, Problem> {
    let spec = read(caller).await?.spec;
    if spec.live().next().is_none() {
        return Ok(Vec::new());
    }
    let reports = hosts::reports(app, caller).await;
    let with_status = |entry: &Stored| Destination { status: Some(reports.status(entry, app.clock.now())), ..public(entry) };
    let mut all: Vec<Destination> = spec.live().map(with_status).collect();
    all.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(all)
}

pub async fn save(app: &App, caller: &Caller, request: DestinationRequest, mode: Mode) -> Result<Destination, Problem> {
    let mut spec = read(caller).await?.spec;
    let old = if mode == Mode::Replace { Some(find(&spec, &request.name)?.clone()) } else { None };
    let (mut new, secrets) = convert::stored(request)?;
    new.id = old.as_ref().map_or_else(|| Draw::fresh().id(16), |old| old.id.clone());
    let failed = |error: anyhow::Error| {
        tracing::error!(account = caller.id(), %error, "failed to encrypt a destination's secrets");
        Problem::internal("failed to encrypt the destination's secrets; ask the operator to check the log")
    };
    let key = operator_key::current(app).await.map_err(failed)?;
    new.seal(&secrets, &caller.namespace(), &key).map_err(|error| failed(error.into()))?;
    Problem::unless_empty(&new.validate())?;
    if mode == Mode::Create {
        record::created(&new.name);
    }
    let same_receiver = old.filter(|old| {
        (&old.webhook, &old.s3, &old.otlp) == (&new.webhook, &new.s3, &new.otlp)
            && old.open(&caller.namespace(), &key).is_ok_and(|old| old == secrets)
    });
    match same_receiver {
        Some(old) if (&old.send, &old.clusters, old.account) == (&new.send, &new.clusters, new.account) => return Ok(public(&old)),
        // The selection can be changed while the receiver is down.
        Some(_) => {}
        None => {
            // First, so that a request that cannot be stored sends nothing.
            place(&mut spec, new.clone(), mode, app.clock.now())?;
            if let Some(refusal) = hosts::test(app, caller, &new).await? {
                return Err(Problem::invalid(&refusal.field, refusal.message));
            }
        }
    }
    update(caller, |spec| place(spec, new.clone(), mode, app.clock.now())).await.map(|stored| public(&stored))
}

/// Adds an entry, and marks the one that it replaces. Returns it as it is stored.
fn place(spec: &mut DestinationsSpec, mut new: Stored, mode: Mode, now: Timestamp) -> Result<Stored, Problem> {
    spec.destinations.retain(|entry| entry.ends_at().is_none_or(|end| now < end));
    match (mode, spec.named(&new.name)) {
        (Mode::Create, Some(_)) => return Err(Problem::already_exists(WHAT, &new.name)),
        (Mode::Create, None) if spec.live().count() >= MAX_DESTINATIONS => {
            return Err(Problem::conflict(format!("an account can have at most {MAX_DESTINATIONS} destinations; remove one first")));
        }
        (Mode::Create, None) => new.generation = 1,
        (Mode::Replace, Some(old)) if old.id == new.id => new.generation = old.generation + 1,
        (Mode::Replace, _) => return Err(Problem::not_found(WHAT, &new.name)),
    }
    if spec.destinations.len() >= MAX_ENTRIES {
        return Err(Problem::conflict("destinations were changed or removed too often in the last hour; try again later"));
    }
    mark_removed(spec, &new.name, now);
    new.since = now;
    spec.destinations.push(new.clone());
    Ok(new)
}

fn mark_removed(spec: &mut DestinationsSpec, name: &str, now: Timestamp) {
    for entry in spec.destinations.iter_mut().filter(|entry| entry.name == name) {
        entry.removed.get_or_insert(now);
    }
}

pub async fn remove(app: &App, caller: &Caller, name: &str) -> Result<(), Problem> {
    let mark = |spec: &mut DestinationsSpec| {
        find(spec, name)?;
        mark_removed(spec, name, app.clock.now());
        Ok(())
    };
    update(caller, mark).await
}

pub async fn send_test(app: &App, caller: &Caller, name: &str) -> Result<DestinationTest, Problem> {
    let spec = read(caller).await?.spec;
    let refusal = hosts::test(app, caller, find(&spec, name)?).await?;
    Ok(DestinationTest { accepted: refusal.is_none(), message: refusal.map(|refusal| refusal.message).unwrap_or_default() })
}

fn find<'a>(spec: &'a DestinationsSpec, name: &str) -> Result<&'a Stored, Problem> {
    spec.named(name).ok_or_else(|| Problem::not_found(WHAT, name))
}

async fn read(caller: &Caller) -> Result<Destinations, Problem> {
    match caller.objects(PLURAL).get(NAME).await {
        Err(error) if error.is_not_found() => Ok(Destinations::empty(caller.id())),
        read => read.map_err(|error| Problem::from_client("list of destinations", "", &error)),
    }
}

fn by_name(spec: &DestinationsSpec) -> BTreeMap<String, Destination> {
    spec.live().map(|entry| (entry.name.clone(), public(entry))).collect()
}

/// `change` runs again after a conflict.
async fn update<T>(caller: &Caller, mut change: impl FnMut(&mut DestinationsSpec) -> Result<T, Problem>) -> Result<T, Problem> {
    let api = caller.objects(PLURAL);
    for _ in 0..ATTEMPTS {
        let mut object = read(caller).await?;
        let before = by_name(&object.spec);
        let result = change(&mut object.spec)?;
        let is_new = object.metadata.resource_version.is_none();
        let stored = if is_new { api.create::<Destinations>(&object).await } else { api.update(NAME, "", &object).await };
        match stored {
            Ok(_) => {
                record::difference("destinations", &before, &by_name(&object.spec));
                // A destination reads the audit log.
                record::access_changed();
                return Ok(result);
            }
            Err(error) if error.code() == 409 => tokio::time::sleep(Duration::from_millis((random_bytes(1)[0] / 4).into())).await,
            Err(error) => return Err(Problem::from_client("list of destinations", "", &error)),
        }
    }
    Err(Problem::too_many("other requests are changing the account's destinations; try again", 1))
}

pub async fn create(State(app): State<App>, caller: Caller, sent: Sent<DestinationRequest>) -> Result<(StatusCode, Json<Destination>), Problem> {
    Ok((StatusCode::CREATED, Json(save(&app, &caller, sent.read()?, Mode::Create).await?)))
}

pub async fn list(State(app): State<App>, caller: Caller, Query(query): Query<Page>) -> Result<Json<Items<Destination>>, Problem> {
    query.cut(all(&app, &caller).await?, |destination| &destination.name).map(Json)
}

pub async fn get(State(app): State<App>, caller: Caller, Path(name): Path<String>) -> Result<Json<Destination>, Problem> {
    all(&app, &caller).await?.into_iter().find(|destination| destination.name == name).map(Json).ok_or_else(|| Problem::not_found(WHAT, &name))
}

pub async fn replace(
    State(app): State<App>,
    caller: Caller,
    Path(name): Path<String>,
    sent: Sent<DestinationRequest>,
) -> Result<Json<Destination>, Problem> {
    let request = sent.read()?;
    if !request.name.is_empty() && request.name != name {
        return Err(Problem::invalid("name", "must be the name in the path; a destination cannot be renamed"));
    }
    save(&app, &caller, DestinationRequest { name, ..request }, Mode::Replace).await.map(Json)
}

pub async fn delete(State(app): State<App>, caller: Caller, Path(name): Path<String>) -> Result<StatusCode, Problem> {
    remove(&app, &caller, &name).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub async fn test(State(app): State<App>, caller: Caller, Path(name): Path<String>) -> Result<Json<DestinationTest>, Problem> {
    send_test(&app, &caller, &name).await.map(Json)
}

#[cfg(test)]
mod tests {
    use wheelhouse_kinds::fleet::destinations::REMOVED_FOR;

    use super::*;

    const NOW: Timestamp = Timestamp::from_secs(100);

    fn put(spec: &mut DestinationsSpec, name: &str, mode: Mode, now: Timestamp) -> Result<u32, u16> {
        let new = Stored { name: name.into(), id: name.into(), ..Stored::default() };
        place(spec, new, mode, now).map(|stored| stored.generation).map_err(|problem| problem.status.as_u16())
    }

    #[test]
    fn a_change_keeps_the_old_entry_for_an_hour() {
        let mut spec = DestinationsSpec::default();
        let outcomes = [Mode::Replace, Mode::Create, Mode::Create, Mode::Replace].map(|mode| put(&mut spec, "siem", mode, NOW));
        assert_eq!(outcomes, [Err(404), Ok(1), Err(409), Ok(2)]);
        assert_eq!(spec.destinations.iter().map(|entry| entry.removed).collect::<Vec<_>>(), [Some(NOW), None]);
        assert_eq!((0..40).filter(|_| put(&mut spec, "siem", Mode::Replace, NOW).is_ok()).count(), MAX_ENTRIES - 2);
        assert!(put(&mut spec, "siem", Mode::Replace, NOW.plus(REMOVED_FOR)).is_ok());
        assert_eq!(spec.destinations.len(), 2);
    }

    #[test]
    fn an_account_has_at_most_eight() {
        let mut spec = DestinationsSpec::default();
        assert_eq!((0..9).filter(|number| put(&mut spec, &format!("d{number}"), Mode::Create, NOW).is_ok()).count(), MAX_DESTINATIONS);
    }
}
