//! Records the operator's changes of an account's quota and suspension in its log, at the system cluster's leader.
//!
//! It follows the Tenants in the store, so it sees every way to change one. The ledger has what the logs show: the next leader replays the history
//! from there, and records the net change where the history is compacted. It appends first, so a crash repeats an event and never skips one.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use tokio::time::sleep;
use uuid::Uuid;
use wheelhouse_access::User;
use wheelhouse_access::audit::{Entry, EntryStatus, OPERATOR, ObjectRef, annotation};
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_kinds::fleet::tenant::Quota;
use wheelhouse_kinds::fleet::{API_VERSION, GROUP, Tenant};
use wheelhouse_mvcc::{EventKind, KeyRange, KeyValue, Snapshot};
use wheelhouse_objects::stored;

use crate::ledger::Ledger;
use crate::{Leading, Owner};

const RETRY: Duration = Duration::from_secs(5);

/// What the accounts' logs show.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Logged {
    /// No earlier change has to be replayed.
    revision: Revision,
    /// By the Tenant's uid. An account that is absent has the default quota, and is active.
    accounts: BTreeMap<String, Standing>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Standing {
    quota: Quota,
    suspended: bool,
}

impl Leading {
    /// Runs until it is dropped.
    pub(super) async fn log_account_changes(&self) {
        let (first, mut logged) = (Logged::of(&self.replica.store.snapshot()), None);
        loop {
            let Err(error) = self.follow_tenants(&first, &mut logged).await;
            tracing::debug!(%error, "failed to record the changes of accounts' quotas and suspensions; retrying");
            sleep(RETRY).await;
        }
    }

    /// `first` counts as logged if no leader has done this before. `known` outlives an attempt, so a failed save repeats no event.
    async fn follow_tenants(&self, first: &Logged, known: &mut Option<Box<Logged>>) -> anyhow::Result<Infallible> {
        let catch_up = |ledger: &mut Ledger| ledger.standings = known.clone().or(ledger.standings.take()).or_else(|| Some(Box::new(first.clone())));
        let saved = self.edit_ledger(catch_up).await?.standings;
        let (logged, state) = (known.insert(saved.unwrap_or_default()), self.replica.store.snapshot());
        logged.revision = logged.revision.max(state.history_start().saturating_sub(1)).min(state.revision());
        let mut watch = self.replica.store.watch(tenants(), logged.revision)?;
        let not_replayed: Vec<_> = state.records(&tenants()).filter(|record| record.mod_revision <= logged.revision).cloned().collect();
        drop(state);
        for record in not_replayed {
            self.log_change(logged, &record).await?;
        }
        loop {
            for event in watch.next().await?.events {
                if event.kind == EventKind::Put {
                    self.log_change(logged, &event.kv).await?;
                } else if let Some((deleted, _)) = event.prev.as_deref().and_then(decode)
                    && logged.accounts.remove(deleted.uid()).is_some()
                {
                    // At once, because the next leader may find the deletion compacted, and would keep the entry for good.
                    self.save_logged(logged, event.kv.mod_revision).await?;
                }
            }
        }
    }

    async fn log_change(&self, logged: &mut Logged, record: &KeyValue) -> anyhow::Result<()> {
        let Some((tenant, standing)) = decode(record) else { return Ok(()) };
        let before = logged.accounts.get(tenant.uid()).cloned().unwrap_or_default();
        if standing == before {
            return Ok(());
        }
        let owner = Owner::Account { id: tenant.name().to_owned(), uid: tenant.uid().to_owned() };
        self.append_to(&owner, &[entry(&tenant, record.mod_revision, &before, &standing, self.host.now())]).await?;
        logged.accounts.insert(tenant.uid().to_owned(), standing);
        self.save_logged(logged, record.mod_revision).await
    }

    async fn save_logged(&self, logged: &mut Logged, revision: Revision) -> anyhow::Result<()> {
        logged.revision = logged.revision.max(revision);
        self.edit_ledger(|ledger| ledger.standings = Some(Box::new(logged.clone()))).await?;
        Ok(())
    }
}

impl Logged {
    fn of(system: &Snapshot) -> Self {
        let changed = system.records(&tenants()).filter_map(|record| decode(record)).filter(|(_, standing)| *standing != Standing::default());
        Self { revision: system.revision(), accounts: changed.map(|(tenant, standing)| (tenant.uid().to_owned(), standing)).collect() }
    }
}

fn tenants() -> KeyRange {
    KeyRange::prefix(format!("/registry/{GROUP}/tenants/"))
}

fn decode(record: &KeyValue) -> Option<(Tenant, Standing)> {
    let tenant: Tenant = serde_json::from_value(stored::decode(&record.value, API_VERSION, "Tenant", 0).ok()?).ok()?;
    let standing = Standing { quota: tenant.spec.quota.clone(), suspended: tenant.spec.suspended };
    Some((tenant, standing))
}

/// Its changes have the tenant API's format. A repetition has the same audit id.
fn entry(tenant: &Tenant, revision: Revision, before: &Standing, after: &Standing, now: Timestamp) -> Entry {
    let values = |standing: &Standing| [json!(standing.quota.clusters), json!(standing.quota.nodes), json!(standing.suspended)];
    let fields = ["quota.clusters", "quota.nodes", "suspended"].into_iter().zip(values(before).into_iter().zip(values(after)));
    let changed = fields.filter(|(_, (from, to))| from != to).map(|(path, (from, to))| (path.to_owned(), json!({"from": from, "to": to})));
    let id = Uuid::from_u128(Uuid::parse_str(tenant.uid()).unwrap_or_default().as_u128() ^ u128::from(revision));
    let entry = Entry {
        request_uri: "/v1/tenants/me".to_owned(),
        object_ref: Some(ObjectRef { resource: "tenants".to_owned(), name: tenant.name().to_owned(), ..ObjectRef::default() }),
        response_status: Some(EntryStatus::new(200)),
        ..Entry::new(&id.to_string(), User { name: OPERATOR.to_owned(), ..User::default() }, "update", now)
    };
    entry.annotated(annotation::CHANGES, Value::Object(changed.collect::<Map<_, _>>()).to_string())
}
