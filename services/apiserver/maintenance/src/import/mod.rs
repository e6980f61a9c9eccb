//! Fills a new cluster with the records of another cluster's etcd.
//!
//! ```text
//! empty store --open (the leader)--> frozen --start--> attempt --objects…--> finish --> bootstrap, controllers, clients
//!                                                ^--------'  a new start discards what was sent
//! ```
//!
//! The marker of [`wheelhouse_objects::frozen`] is the only state. The routes exist only while it says `"import":true`, and only an empty store gets that value.
//! So they never open on a cluster that is not an import, and never again once it has finished. Every write is conditional on the marker, so a
//! late request of an earlier attempt changes nothing.
//!
//! The cluster has no RBAC objects yet, or only some. So the routes are authorized by the group of the administrators' certificates.

mod custom;
mod dry_run;
mod skip;
mod translate;
mod validate;
mod versions;

use std::collections::BTreeMap;

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use http::Method;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;
use wheelhouse_access::{Answer, User};
use wheelhouse_base::Revision;
use wheelhouse_meta::{GroupResource, Status};
use wheelhouse_mvcc::{Command, DeleteRange, KeyRange, Op, Snapshot, Txn};
use wheelhouse_objects::frozen::{self, ImportMarker};
use wheelhouse_objects::resource::{DEFAULT_NAMESPACE, ROOT};
use wheelhouse_objects::status::{read_status, txn_outcome};
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_store::{CommitError, Store};

use crate::{Cluster, Reply};
use translate::{Outcome, Record, Translator};

pub use dry_run::DryRun;
pub use translate::Target;
pub(crate) use validate::errors_as_new;

pub const PATH: &str = "/wheelhouse/import/";

/// The group of the tenant's credentials.
const ADMINS_GROUP: &str = "wheelhouse:cluster-admins";

/// The source may have run on after the snapshot, and its clients remember those resource versions. This covers 49 days at 1,000 writes a second.
const REVISION_GAP: Revision = 1 << 32;
/// Keeps revisions exact in JSON numbers.
const MAX_REVISION: Revision = 1 << 52;

/// Bounds the work of a request, and the size of its response.
const MAX_RECORDS: usize = 1000;
/// Other clusters get their turn at the CPU slots after this many.
const RECORDS_PER_SLOT: usize = 16;
/// Each object gets its own transaction and resource version, as in any cluster. This many share a Raft entry.
const CONCURRENT_COMMITS: usize = 128;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Start {
    /// The snapshot's.
    revision: Revision,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Batch {
    attempt: String,
    records: Vec<Record>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Finish {
    attempt: String,
}

/// What became of the records of one batch.
#[derive(Default, Serialize)]
pub struct Report {
    pub imported: usize,
    /// Counts by reason.
    pub skipped: BTreeMap<String, usize>,
    /// Messages by key.
    pub invalid: BTreeMap<String, String>,
}

impl Report {
    /// Counts a record, and returns its transaction if it is imported.
    fn add(&mut self, key: &str, outcome: Result<Outcome, String>) -> Option<Txn> {
        match outcome {
            Ok(Outcome::Write(txn)) => {
                self.imported += 1;
                return Some(txn);
            }
            Ok(Outcome::Skip(reason)) => *self.skipped.entry(reason).or_default() += 1,
            Err(message) => drop(self.invalid.insert(key.to_owned(), message)),
        }
        None
    }
}

/// Freezes an empty store until it is imported. Does nothing to a store that is frozen or has objects, so every leader of an import calls it first.
pub async fn open(store: &dyn Store) -> Result<(), CommitError> {
    let state = store.snapshot();
    if frozen::is_frozen(&state) || state.get(DEFAULT_NAMESPACE.as_bytes()).is_some() {
        return Ok(());
    }
    let txn = Txn::default().if_mod_revision(frozen::KEY, 0).if_mod_revision(DEFAULT_NAMESPACE, 0).put(frozen::KEY, marker(""));
    store.commit(Command::Txn { txn, fence: None }).await.map(drop)
}

pub fn authorize(user: &User) -> Answer<()> {
    let refusal = || Status::forbidden(&resource(), "", format!("only the group {ADMINS_GROUP} may import")).into();
    if user.in_group(ADMINS_GROUP) { Ok(()) } else { Err(refusal()) }
}

/// Answers an [authorized](authorize) request. Fails with 410 unless an import is open, and with 409 if a newer attempt has started.
///
/// Each attempt begins with the key and value in `first`, an object that the imported ones depend on.
pub fn serve<'a>(
    cluster: Cluster<'a>,
    target: Target<'a>,
    first: Option<(Bytes, Bytes)>,
    method: &'a Method,
    path: &'a str,
    body: &'a Bytes,
) -> BoxFuture<'a, Answer<Reply>> {
    Box::pin(async move {
        if method != Method::POST {
            return Err(Status::method_not_allowed().into());
        }
        let import = Import::current(cluster).await?;
        Reply::json(&match path.strip_prefix(PATH) {
            Some("start") => json!({"attempt": import.start(parse(body)?, first).await?}),
            Some("objects") => json!(import.write(target, cluster.cpu.compute("import", || parse(body)).await?).await?),
            Some("finish") => import.finish(parse(body)?).await.map(|()| json!({}))?,
            _ => return Err(Status::path_not_found().into()),
        })
    })
}

/// An open import, as one request sees it. It uses the store directly, because other reads and writes refuse a frozen one.
struct Import<'a> {
    cluster: Cluster<'a>,
    state: Snapshot,
    attempt: String,
    marker_revision: Revision,
}

impl<'a> Import<'a> {
    async fn current(cluster: Cluster<'a>) -> Answer<Self> {
        let state = cluster.store.barrier().await.map_err(|error| read_status(&error))?;
        let Some((marker, marker_revision)) = ImportMarker::of(&state) else {
            // The first leader has not frozen the store yet.
            if state.get(DEFAULT_NAMESPACE.as_bytes()).is_none() {
                return Err(Status::service_unavailable("the cluster is starting; try again shortly").into());
            }
            return Err(Status::gone("the cluster is not being imported").into());
        };
        Ok(Self { cluster, state, attempt: marker.attempt, marker_revision })
    }

    async fn start(&self, Start { revision }: Start, first: Option<(Bytes, Bytes)>) -> Answer<String> {
        if revision > MAX_REVISION {
            return Err(Status::bad_request(format!("the revision must not exceed {MAX_REVISION}")).into());
        }
        let attempt = uuid::Uuid::new_v4().to_string();
        let mut txn = Txn::default().put(frozen::KEY, marker(&attempt));
        txn.success.push(Op::Delete(DeleteRange { range: KeyRange::prefix(ROOT), prev_kv: false }));
        self.commit(txn).await?;
        let rebase = self.cluster.store.commit(Command::Rebase { revision: revision + REVISION_GAP }).await;
        rebase.map_err(|error| Status::service_unavailable(error.to_string()))?;
        if let Some((key, value)) = first {
            let started = Import::current(self.cluster).await?;
            started.require(&attempt)?;
            started.commit(Txn::default().put(key, value)).await?;
        }
        Ok(attempt)
    }

    /// Sending a batch again has the same result.
    async fn write(&self, target: Target<'_>, batch: Batch) -> Answer<Report> {
        self.require(&batch.attempt)?;
        if batch.records.len() > MAX_RECORDS {
            return Err(Status::request_entity_too_large(format!("limit is {MAX_RECORDS} records")).into());
        }
        let mut translator = Translator::new(target, &self.state);
        let mut report = Report::default();
        let mut txns = Vec::new();
        let mut translate = |record: &Record| txns.extend(report.add(&record.key, translator.record(record)));
        for records in batch.records.chunks(RECORDS_PER_SLOT) {
            self.cluster.cpu.compute("import", || records.iter().for_each(&mut translate)).await;
        }
        stream::iter(txns).map(Ok).try_for_each_concurrent(CONCURRENT_COMMITS, |txn| self.commit(txn)).await?;
        Ok(report)
    }

    async fn finish(&self, Finish { attempt }: Finish) -> Answer<()> {
        self.require(&attempt)?;
        // Without it, the next leader would open the import again.
        if self.state.get(DEFAULT_NAMESPACE.as_bytes()).is_none() {
            return Err(Status::bad_request("the namespace default has not been imported").into());
        }
        self.commit(Txn::default().delete(frozen::KEY)).await
    }

    fn require(&self, attempt: &str) -> Answer<()> {
        if !attempt.is_empty() && attempt == self.attempt { Ok(()) } else { Err(superseded()) }
    }

    async fn commit(&self, txn: Txn) -> Answer<()> {
        let txn = txn.if_mod_revision(frozen::KEY, self.marker_revision);
        let outcome = txn_outcome(self.cluster.store.commit(Command::Txn { txn, fence: None }).await, &resource())?;
        if outcome.succeeded { Ok(()) } else { Err(superseded()) }
    }
}

fn marker(attempt: &str) -> String {
    json!(ImportMarker { import: true, attempt: attempt.to_owned() }).to_string()
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Answer<T> {
    serde_json::from_slice(body).map_err(|error| Status::bad_request(format!("the body is malformed: {error}")).into())
}

fn resource() -> GroupResource {
    GroupResource::new("", "import")
}

fn superseded() -> Box<Status> {
    Box::new(Status { message: "another attempt to import this cluster has started".to_owned(), ..Status::optimistic_lock(&resource(), "") })
}
