//! `POST /wheelhouse/backup/restore`: puts selected objects back as they were, and names what was created since, but does not delete it.
//!
//! ```text
//! past objects --`rules`: leave some out--> add missing namespaces and definitions --> sort into stages
//!     each object: `rules`, `owners` and its kind's hooks adapt it to the present --> `writer`: create, update, or delete and create
//! ```
//!
//! There is no transaction around the objects. Each is compared with the present and written by itself, so a restore that was interrupted or has
//! partly failed can be repeated. One that asks for copies first rehearses its claims, and writes nothing if one of them fails.

mod data;
mod object;
mod owners;
mod refill;
mod rules;
mod undo;
mod writer;

use std::collections::{BTreeSet, HashSet};
use std::sync::atomic::AtomicU64;

use bytes::Bytes;
use futures::future::try_join_all;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use wheelhouse_access::Answer;
use wheelhouse_base::{Moment, Point, Revision};
use wheelhouse_kinds::backup::Rank;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::reads::linearizable;

use super::Request;
use super::order::{self, Stage};
use super::selection::Selection;
use super::state::{State, Stored};
use super::types::Types;
use crate::Reply;
use crate::volume_copies::standing::{Standing, standings};
pub use rules::is_same_content;
pub use writer::Registry;

/// Writes in flight. They share Raft entries, and leave room for the cluster's other clients.
const CONCURRENT_WRITES: usize = 16;

/// Bounds the part of a report that the restored moment does not bound.
const MAX_CREATED_SINCE: usize = 1000;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Options {
    at: Moment,
    namespace: Option<String>,
    kinds: Option<Vec<String>>,
    /// Selects what the request that followed `at` did.
    undo: Option<undo::Target>,
    /// Delete and create an object whose immutable fields differ.
    #[serde(default)]
    replace: bool,
    /// Give the selected claims the files of their last copies.
    #[serde(default)]
    volumes: bool,
    /// With `volumes`, the copy for the one selected claim, in place of its last.
    copy: Option<String>,
    /// Accept claims whose data is gone.
    #[serde(default)]
    without_data: bool,
    /// The cluster's name, for the commands that the report suggests.
    cluster: Option<String>,
    #[serde(default)]
    dry_run: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Report<'a> {
    at: Point,
    dry_run: bool,
    objects: Vec<Line<'a>>,
    created_since: Vec<Name<'a>>,
    /// The selected claims that have not failed, as they are now. The restore is complete when none waits or is blocked.
    claims: Vec<Standing>,
}

#[derive(Serialize)]
struct Line<'a> {
    action: Action,
    #[serde(flatten)]
    object: Name<'a>,
    message: String,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Name<'a> {
    api_version: &'a str,
    kind: &'a str,
    namespace: &'a str,
    name: &'a str,
}

impl<'a> Name<'a> {
    fn of(object: &'a Stored) -> Self {
        Self { api_version: object.api_version(), kind: &object.of.kind, namespace: object.namespace(), name: object.name() }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
enum Action {
    Create,
    Update,
    Replace,
    #[default]
    Unchanged,
    Failed,
}

/// What became of one object, or would in a dry run.
#[derive(Default)]
struct Outcome {
    action: Action,
    /// Why it failed, or how it differs from what it was.
    notes: Vec<String>,
    /// An owner comes later in the order, so the object needs a second pass.
    awaits_owner: bool,
}

impl Outcome {
    fn failed(why: String) -> Self {
        Self { action: Action::Failed, notes: vec![why], awaits_owner: false }
    }
}

pub async fn restore(request: &Request<'_>) -> Answer<Reply> {
    let options: Options = serde_json::from_slice(request.body).map_err(|error| Status::bad_request(format!("invalid restore request: {error}")))?;
    let writes = undo::Writes::read(request, &options).await?;
    let selection = writes.as_ref().map_or_else(|| select(&options, &Types::builtin(request.catalogue)), undo::Writes::selection)?;
    let types_now = Types::builtin(request.catalogue).with_definitions(&linearizable(request.cluster.store).await?);
    let namespaces = types_now.namespaces().map(|of| Bytes::from(of.key("", selection.namespace())));
    let extra: Vec<Bytes> = namespaces.into_iter().chain(refill::prefixes(&types_now)).collect();
    let then = State::recall(request, options.at, &selection, &types_now, &extra).await?;
    selection.check(&[&then.types, &types_now])?;
    request.audit(then.point);

    let (mut objects, _charge) = then.objects(&selection, request.memory)?;
    let now = linearizable(request.cluster.store).await?;
    let is_at_stake = |object: &&Stored| !writes.as_ref().is_some_and(|writes| writes.updates(object));
    let claims = data::Claims::among(objects.iter().filter(is_at_stake));
    let undo = match &writes {
        Some(writes) => undo::Plan::narrow(&mut objects, writes, &then.types, &now, options.replace),
        None => {
            objects.retain(rules::is_restored);
            undo::Plan::default()
        }
    };
    let files = refill::Files::new(&then, &options);
    files.check(&objects)?;
    objects.extend(missing_containers(&objects, &then, &now));
    let objects = order::sort(objects);
    let mut newer = if writes.is_some() { Vec::new() } else { created_since(&selection, &types_now, &then.snapshot, &now) };
    let mut restorer = Restorer {
        request,
        undo: &undo,
        is_undo: writes.is_some(),
        claims,
        files: &files,
        replace: options.replace,
        without_data: options.without_data,
        dry_run: options.dry_run,
        began: now.revision(),
        revision: AtomicU64::new(now.revision()),
        types: types_now.with_definitions(&then.snapshot),
        pending: objects.iter().map(|(_, object)| object.record.key.clone()).collect(),
        assumed: HashSet::new(),
        casualties: Mutex::default(),
    };
    drop(now);

    let refused = if files.wants_copies() && !options.dry_run { restorer.rehearse(&objects).await? } else { Vec::new() };
    if !refused.is_empty() {
        return Reply::json(&Report { at: then.point, dry_run: false, objects: refused, created_since: Vec::new(), claims: Vec::new() });
    }
    let outcomes = restorer.run(&objects).await?;
    let claims = restorer.standings(&objects, &outcomes, selection.namespace()).await?;
    newer.retain(|object| !restorer.casualties.lock().contains(&object.record.key));
    let lines = objects.iter().zip(outcomes).map(|((_, object), outcome)| Line {
        action: outcome.action,
        object: Name::of(object),
        message: outcome.notes.join("; "),
    });
    Reply::json(&Report {
        at: then.point,
        dry_run: options.dry_run,
        objects: lines.chain(undo.left_out()).collect(),
        created_since: newer.iter().map(Name::of).collect(),
        claims,
    })
}

/// The selected objects that users have created since. They stay, and may contradict the restored ones, as a later Helm release does.
fn created_since(selection: &Selection, types: &Types, then: &Snapshot, now: &Snapshot) -> Vec<Stored> {
    let ranges = selection.ranges(types);
    let selected = ranges.iter().flat_map(|(of, range)| now.records(range).map(|record| Stored::new(of, record)));
    let newer = selected.filter(|object| then.get(&object.record.key).is_none());
    newer.filter(|object| object.meaning().is_requested() && rules::is_restored(object)).take(MAX_CREATED_SINCE).collect()
}

fn select(options: &Options, builtin: &Types) -> Answer<Selection> {
    let kinds = options.kinds.iter().flatten().map(String::as_str);
    let selection = Selection::new(options.namespace.as_deref().unwrap_or_default(), kinds)?;
    if selection.is_everything() {
        return Err(Status::bad_request("name a namespace or a kind, or restore the whole cluster in place").into());
    }
    if let Some(named) = selection.named(builtin).find(|of| rules::is_observation(of)) {
        return Err(Status::bad_request(format!("{} cannot be restored: they report on the present state of the cluster", named.plural)).into());
    }
    Ok(selection.skipping(rules::is_observation))
}

/// The namespaces and definitions that `objects` need, and that neither exist nor are selected.
fn missing_containers(objects: &[Stored], then: &State, now: &Snapshot) -> Vec<Stored> {
    let namespaces: BTreeSet<&str> = objects.iter().map(Stored::namespace).filter(|namespace| !namespace.is_empty()).collect();
    let custom = objects.iter().filter(|object| object.of.builtin.is_none());
    let definitions: BTreeSet<(&str, &str)> = custom.map(|object| (object.of.plural.as_str(), object.of.group.as_str())).collect();
    let selected: HashSet<&Bytes> = objects.iter().map(|object| &object.record.key).collect();

    let namespaces = namespaces.into_iter().filter_map(|name| Stored::find(then.types.namespaces()?, &then.snapshot, "", name));
    let definitions = definitions
        .into_iter()
        .filter_map(|(plural, group)| Stored::find(then.types.definitions()?, &then.snapshot, "", &format!("{plural}.{group}")));
    let is_missing = |container: &Stored| !selected.contains(&container.record.key) && now.get(&container.record.key).is_none();
    namespaces.chain(definitions).filter(is_missing).filter(rules::is_restored).collect()
}

/// One restore in progress.
struct Restorer<'a> {
    request: &'a Request<'a>,
    /// Empty unless one request is undone.
    undo: &'a undo::Plan,
    is_undo: bool,
    claims: data::Claims,
    files: &'a refill::Files<'a>,
    replace: bool,
    without_data: bool,
    dry_run: bool,
    /// The revision before its first write.
    began: Revision,
    /// The newest revision that it has read.
    revision: AtomicU64,
    /// The kinds of the present, and those that existed only in the past.
    types: Types,
    /// The keys of the objects that have not had their turn.
    pending: HashSet<Bytes>,
    /// The keys of the objects that a dry run would have created by now.
    assumed: HashSet<Bytes>,
    /// The keys of the objects that controllers will delete because of this restore.
    casualties: Mutex<HashSet<Bytes>>,
}

impl Restorer<'_> {
    /// Makes a dry run of the claims and of what precedes them. Returns the lines of the claims that would fail.
    async fn rehearse<'o>(&mut self, objects: &'o [(Stage, Stored)]) -> Answer<Vec<Line<'o>>> {
        let end = objects.iter().rposition(|(_, object)| object.of.backup.rank == Rank::Claim).map_or(0, |last| last + 1);
        let pending = self.pending.clone();
        self.dry_run = true;
        let outcomes = self.first_pass(&objects[..end]).await?;
        (self.dry_run, self.pending) = (false, pending);
        self.assumed.clear();
        self.claims.forget_refills();
        self.files.checks.start_over();
        let failed =
            objects.iter().zip(outcomes).filter(|((_, object), outcome)| object.of.backup.rank == Rank::Claim && outcome.action == Action::Failed);
        let line = |((_, object), outcome): (&'o (Stage, Stored), Outcome)| Line {
            action: Action::Failed,
            object: Name::of(object),
            message: format!("{}; nothing was changed", outcome.notes.join("; ")),
        };
        Ok(failed.map(line).collect())
    }

    async fn standings(&self, objects: &[(Stage, Stored)], outcomes: &[Outcome], namespace: &str) -> Answer<Vec<Standing>> {
        let restored =
            objects.iter().zip(outcomes).filter(|((_, object), outcome)| outcome.action != Action::Failed && self.claims.past_of(object).is_some());
        let names: HashSet<(&str, &str)> = restored.map(|((_, object), _)| (object.namespace(), object.name())).collect();
        if self.dry_run || names.is_empty() {
            return Ok(Vec::new());
        }
        let mut all = standings(&self.snapshot().await?, namespace, self.request.cluster.clock.now());
        all.retain(|one| names.contains(&(one.namespace.as_str(), one.claim.as_str())));
        Ok(all)
    }

    /// Returns an outcome for each object. Fails only if the cluster cannot take writes.
    async fn run(&mut self, objects: &[(Stage, Stored)]) -> Answer<Vec<Outcome>> {
        let mut outcomes = self.first_pass(objects).await?;
        let interrupted = |status| interrupted(status, objects.len(), objects.len());
        for ((_, object), first) in objects.iter().zip(&mut outcomes) {
            if first.awaits_owner {
                first.merge(self.restore(object).await.map_err(interrupted)?);
            }
            self.judge_data(object, first).await.map_err(interrupted)?;
        }
        Ok(outcomes)
    }

    async fn first_pass(&mut self, objects: &[(Stage, Stored)]) -> Answer<Vec<Outcome>> {
        let mut outcomes: Vec<Outcome> = Vec::with_capacity(objects.len());
        let stages = objects.chunk_by(|(one, _), (other, _)| one == other);
        for batch in stages.flat_map(|stage| stage.chunks(CONCURRENT_WRITES)) {
            let writes: Vec<_> = batch.iter().map(|(_, object)| self.restore(object)).collect();
            let done = try_join_all(writes).await.map_err(|status| interrupted(status, outcomes.len(), objects.len()))?;
            for ((_, object), outcome) in batch.iter().zip(done) {
                self.pending.remove(&object.record.key);
                if self.dry_run && outcome.action == Action::Create {
                    self.assumed.insert(object.record.key.clone());
                }
                outcomes.push(outcome);
            }
            // A dry run never waits, and would otherwise keep its CPU slot until it is done.
            tokio::task::yield_now().await;
        }
        Ok(outcomes)
    }
}

fn interrupted(mut status: Box<Status>, done: usize, all: usize) -> Box<Status> {
    status.message = format!("the restore stopped after {done} of {all} objects and can be repeated: {}", status.message);
    status
}

impl Outcome {
    /// Adds the second pass, which has set the remaining owner references.
    fn merge(&mut self, second: Self) {
        if self.action == Action::Unchanged || second.action == Action::Failed {
            self.action = second.action;
        }
        for note in second.notes {
            if !self.notes.contains(&note) {
                self.notes.push(note);
            }
        }
    }
}
