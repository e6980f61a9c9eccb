//! Writes the record, and deletes the objects of kinds that a rollback has removed.
//!
//! A CustomResourceDefinition with the name of such a kind stores its objects under the same keys. Nothing is deleted there while it exists.

use bytes::Bytes;
use wheelhouse_kinds::fleet::cluster::upgrade::Report;
use wheelhouse_mvcc::{DeleteRange, Fence, KeyRange, KeyValue, Op, Snapshot, Txn};
use wheelhouse_objects::resource::{DEFAULT_NAMESPACE, Resource};
use wheelhouse_objects::version::{KEY, Record, Refusals, minor_of};
use wheelhouse_objects::{definition, frozen};
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_schema::Minor;

use super::check::{self, Check, Depth};
use super::{BootstrapError, Error, commit, newest, require_unfrozen};
use crate::{Catalogues, Cluster};

/// Keeps a transaction of the sweep as small as a client's write.
const DELETES_AT_ONCE: usize = 256;

/// An upgrade or a rollback.
pub struct Order<'a> {
    pub id: &'a str,
    pub from: Minor,
    pub to: Minor,
    pub force: bool,
    pub fence: Option<Fence>,
}

/// Writes the record of a new cluster, and returns the cluster's minor. Does nothing to a cluster that has a record or objects.
pub fn found(cluster: Cluster<'_>, minor: Minor) -> BoxFuture<'_, Result<Minor, Error>> {
    Box::pin(async move {
        let state = newest(cluster).await?;
        let is_new = [KEY, DEFAULT_NAMESPACE].iter().all(|key| state.get(key.as_bytes()).is_none());
        if !is_new || minor == Minor::UNRECORDED {
            return Ok(minor_of(&state)?);
        }
        let txn = Txn::default().if_mod_revision(KEY, 0).if_mod_revision(DEFAULT_NAMESPACE, 0);
        commit(cluster, txn.put(KEY, Record::new(minor, cluster.clock.now()).encode()), None).await?;
        Ok(minor_of(&newest(cluster).await?)?)
    })
}

/// Changes the cluster's minor by one step, unless the check blocks. Returns when this replica has applied the record.
///
/// It is idempotent by `order`, so a new leader calls it again. `add_roles` adds the policy of the new minor, once the check has passed.
pub fn switch<'a>(
    cluster: Cluster<'a>,
    refusals: &'a Refusals,
    add_roles: BoxFuture<'a, Result<(), BootstrapError>>,
    order: Order<'a>,
) -> BoxFuture<'a, Result<Record, Error>> {
    let Order { id: order, from, to, force, fence } = order;
    Box::pin(async move {
        let state = newest(cluster).await?;
        if let Some(done) = carried_out(&state, order, from, to)? {
            return Ok(done);
        }
        let report = check::run(cluster, refusals, &state, to, Depth::Blocking).await?;
        if report.blocks(force) {
            return Err(Error::Blocked(report));
        }
        add_roles.await.map_err(Error::Roles)?;

        let record = Record { minor: to, previous: Some(from), at: cluster.clock.now(), order: order.to_owned() };
        let mut txn = while_record_stays(&state).put(KEY, record.encode());
        for resource in cluster.catalogues.kinds_added(from, to) {
            // What a rollback has left may have outlived its namespace.
            txn = txn.if_mod_revision(definition_key(resource), 0);
            txn.success.push(Op::Delete(DeleteRange { range: KeyRange::prefix(resource.key_prefix("")), prev_kv: false }));
        }
        commit(cluster, txn, fence).await?;
        carried_out(&newest(cluster).await?, order, from, to)?.ok_or_else(overtaken)
    })
}

/// The record, if the order has written it. Fails if the order cannot start from this state.
fn carried_out(state: &Snapshot, order: &str, from: Minor, to: Minor) -> Result<Option<Record>, Error> {
    let record = Record::of(state)?;
    if record.order == order && record.minor == to && record.previous == Some(from) {
        return Ok(Some(record));
    }
    if record.minor != from {
        return Err(Error::Changed { expected: from, found: record.minor });
    }
    require_unfrozen(state).map(|()| None)
}

/// Deletes the objects of kinds that the cluster's minor lacks: those of controllers and kubelets, and with `force` those of users.
///
/// After a rollback, returns warnings about the users' objects that remain hidden or use a gate that is now off.
pub fn sweep(cluster: Cluster<'_>, force: bool, fence: Option<Fence>) -> BoxFuture<'_, Result<Report, Error>> {
    Box::pin(async move {
        let state = newest(cluster).await?;
        require_unfrozen(&state)?;
        let record = Record::of(&state)?;
        for resource in hidden(cluster.catalogues, &state, record.minor) {
            let mut keys: Vec<Bytes> = Vec::new();
            let collect = |object: &KeyValue| keys.extend((force || !check::is_requested(resource, object)).then(|| object.key.clone()));
            check::scan(cluster, &state, &resource.key_prefix(""), collect).await;
            for keys in keys.chunks(DELETES_AT_ONCE) {
                let txn = keys.iter().cloned().fold(while_record_stays(&state).if_mod_revision(definition_key(resource), 0), Txn::delete);
                if !commit(cluster, txn, fence).await? {
                    return Err(overtaken());
                }
            }
        }
        let state = newest(cluster).await?;
        let from = record.previous.unwrap_or(record.minor).max(record.minor);
        let mut check = Check::new(cluster, &state, from, record.minor);
        if from > record.minor {
            check.newer_objects().await;
        }
        Ok(check.warnings())
    })
}

/// The key prefixes of the kinds that `minor` lacks, unless a definition in `state` has their name.
pub fn hidden_prefixes(catalogues: &dyn Catalogues, state: &Snapshot, minor: Minor) -> Vec<String> {
    hidden(catalogues, state, minor).iter().map(|resource| resource.key_prefix("")).collect()
}

fn hidden<'a>(catalogues: &'a dyn Catalogues, state: &Snapshot, minor: Minor) -> Vec<&'a Resource> {
    let mut kinds = catalogues.kinds_added(minor, Minor::NEWEST);
    kinds.retain(|resource| state.get(&definition_key(resource)).is_none());
    kinds
}

fn definition_key(resource: &Resource) -> Bytes {
    definition::key(resource.info().plural, resource.info().group)
}

/// A transaction that fails if the record has changed since `state`, or if the cluster is frozen.
fn while_record_stays(state: &Snapshot) -> Txn {
    frozen::unless_frozen(Txn::default().if_mod_revision(KEY, state.get(KEY.as_bytes()).map_or(0, |record| record.mod_revision)))
}

fn overtaken() -> Error {
    Error::Store("the cluster changed at the same time".to_owned())
}
