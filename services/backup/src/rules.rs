//! Which records a restore, a clone or a recovery ends with. Pure.
//!
//! A restore in place takes intent from then and observations from now: Deployments and Services as they were, but Pods, Nodes, volumes and
//! credentials as they are. Kubelets then restart nothing without need, and a revoked kubeconfig stays revoked. Each kind says in its strategy what
//! its objects mean ([`wheelhouse_kinds::backup`]).

mod oldest_copy;
mod pods;
#[cfg(test)]
mod tests;
mod volumes;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_apiserver::security::ledger;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::backup::{self, Backup, Meaning};
use wheelhouse_kinds::core::secret::account_token;
use wheelhouse_kinds::fleet::node_group::FIELD_MANAGER;
use wheelhouse_maintenance::backup::rewinds;
use wheelhouse_mvcc::{KeyValue, Snapshot};
use wheelhouse_objects::resource::ROOT;
use wheelhouse_objects::stored;

pub use self::oldest_copy::oldest_copy;
pub(crate) use self::pods::drop_those_on;
pub use self::volumes::{awaited_copies, derived_uid, fill_claims, note_broken_copies};
use crate::keys;

#[derive(Clone, Debug, PartialEq)]
pub struct Record {
    pub value: Bytes,
    /// It has a lease, as Events do.
    pub expires: bool,
}

pub type Records = BTreeMap<Bytes, Record>;

/// The result of a restore in place.
pub struct InPlace {
    pub records: Records,
    /// What the tenant must know about the data of its claims, and about replaced tokens.
    pub warnings: Vec<String>,
}

/// Keys that a load neither writes nor deletes.
pub fn is_untouched(key: &[u8]) -> bool {
    [keys::FROZEN, keys::FOUNDED, keys::RESTORED, keys::UPGRADED].iter().any(|own| key == own.as_bytes())
        || ["/registry/writes/", wheelhouse_store::STRIKES].iter().any(|prefix| key.starts_with(prefix.as_bytes()))
}

/// Applying the records and calling this again gives the same records, so the next leader can continue a half-done restore.
pub fn in_place(past: &Snapshot, present: &Snapshot, now: Timestamp) -> InPlace {
    let mut records = Records::new();
    for entry in copied(past).filter_map(Entry::parse).filter(|entry| entry.meaning.is_rewound()) {
        // What pods used then, others may have now.
        let mut record = if entry.is_in_use() { entry.detached() } else { Record::of(entry.record) };
        if let Some((keep_progress, live)) = entry.rules.keep_progress.zip(present.get(&entry.record.key)) {
            record.edit(|object| keep_progress(object, &Record::of(live).object()));
        }
        records.insert(entry.record.key.clone(), record);
    }
    for record in copied(present) {
        let stays = Entry::parse(record).is_none_or(|entry| match entry.meaning {
            _ if !entry.has_namespace_in(past) => false,
            // A controller has taken over the name of a user's object, such as the Endpoints of a Service that has gained a selector.
            Meaning::Observation => !records.contains_key(&record.key),
            meaning => !meaning.is_rewound() || entry.is_in_use(),
        });
        if stays {
            records.insert(record.key.clone(), Record::of(record));
        }
    }
    let mut warnings = volumes::reconcile(&mut records, past, present);
    warnings.extend(pods::follow_claims(&mut records, present, now));
    warnings.extend(replace_withdrawn_tokens(&mut records, present));
    InPlace { records, warnings }
}

/// Deleting a token Secret revokes its token, so the Secret returns with another. Returns a warning that names some.
fn replace_withdrawn_tokens(records: &mut Records, present: &Snapshot) -> Option<String> {
    const NAMED: usize = 10;
    let prefix = Bytes::from(format!("{ROOT}core/secrets/"));
    let mut names = Vec::new();
    for (key, record) in records.range_mut(prefix.clone()..).take_while(|(key, _)| key.starts_with(&prefix)) {
        if ledger::may_grant_access("secrets", &record.value)
            && account_token::withdrawal_key(&record.object()).is_some_and(|mark| present.get(mark.as_bytes()).is_some())
        {
            let live = present.get(key).map(|live| Record::of(live).object()).unwrap_or_default();
            record.edit(|secret| account_token::replace_token(secret, &live));
            names.push(String::from_utf8_lossy(&key[prefix.len()..]).into_owned());
        }
    }
    let more = names.len().checked_sub(NAMED + 1).map(|more| format!(" and {} more", more + 1)).unwrap_or_default();
    names.truncate(NAMED);
    (!names.is_empty()).then(|| format!("these token Secrets have a new token, because their old one was deleted: {}{more}", names.join(", ")))
}

/// Without the original's machines, disks, addresses and credentials. The clone's leader publishes its own identity.
pub fn clone(past: &Snapshot) -> Records {
    let entries = copied(past).filter_map(Entry::parse).filter(|entry| entry.meaning.is_cloned());
    // Bindings and token Secrets keep their creators.
    let of_objects = ledger::key_of_object(ROOT.as_bytes());
    let creators = copied(past).filter(|record| record.key.starts_with(&of_objects)).map(|record| (record.key.clone(), Record::of(record)));
    entries.map(|entry| (entry.record.key.clone(), entry.detached())).chain(creators).collect()
}

pub fn recovery(past: &Snapshot) -> Records {
    let restores = past.get(rewinds::KEY.as_bytes()).map(|record| &**record);
    copied(past).chain(restores).map(|record| (record.key.clone(), Record::of(record))).collect()
}

/// The keys of the Nodes that a node group's controller has initialized. The group's label does not
/// identify them, because the machines of the Terraform module have it too.
pub(crate) fn nodes_of_groups(records: &Records) -> BTreeSet<Bytes> {
    let prefix = Bytes::from(format!("{ROOT}core/nodes/"));
    let nodes = records.range(prefix.clone()..).take_while(|(key, _)| key.starts_with(&prefix));
    let is_managed = |node: &Value| node["metadata"]["managedFields"].as_array().into_iter().flatten().any(|entry| entry["manager"] == FIELD_MANAGER);
    nodes.filter(|(_, record)| is_managed(&record.object())).map(|(key, _)| key.clone()).collect()
}

/// Without the quota ledgers: the first write in a namespace counts again.
fn copied(state: &Snapshot) -> impl Iterator<Item = &KeyValue> {
    let records = state.range(b"", None).map(|record| &**record);
    records.filter(|record| !is_untouched(&record.key) && !record.key.starts_with(b"/registry/ranges/quotas/"))
}

impl Record {
    fn of(record: &KeyValue) -> Self {
        Self { value: record.value.clone(), expires: record.lease != 0 }
    }

    /// `Null` for a value that is not JSON.
    fn object(&self) -> Value {
        stored::decode(&self.value, "v1", "Object", 0).unwrap_or_default()
    }

    /// Leaves the bytes alone unless `edit` changes the object.
    fn edit(&mut self, edit: impl FnOnce(&mut Value)) {
        let before = self.object();
        if !before.is_object() {
            return;
        }
        let mut after = before.clone();
        edit(&mut after);
        if after != before {
            // A custom resource's value names its version.
            self.value = if stored::api_version(&self.value).is_some() { stored::encode_versioned(&after) } else { stored::encode(&after) };
        }
    }
}

/// A record below `/registry/`. One that is not an object, such as a node port's reservation, counts as intent.
struct Entry<'a> {
    record: &'a KeyValue,
    rules: Backup,
    meaning: Meaning,
    namespace: Option<&'a str>,
}

impl<'a> Entry<'a> {
    fn parse(record: &'a KeyValue) -> Option<Self> {
        let mut path = std::str::from_utf8(&record.key).ok()?.strip_prefix(ROOT)?.splitn(3, '/');
        let [folder, plural, name] = [(); 3].map(|()| path.next().unwrap_or_default());
        let rules = backup::of(if folder == "core" { "" } else { folder }, plural);
        let meaning = stored::meaning(&rules, &record.value);
        Some(Self { record, rules, meaning, namespace: name.split_once('/').map(|(namespace, _)| namespace) })
    }

    fn is_in_use(&self) -> bool {
        self.rules.is_in_use(|| Record::of(self.record).object())
    }

    /// No controller would delete what is left in a namespace that does not exist.
    fn has_namespace_in(&self, state: &Snapshot) -> bool {
        self.namespace.is_none_or(|name| state.get(format!("{ROOT}core/namespaces/{name}").as_bytes()).is_some())
    }

    fn detached(&self) -> Record {
        let mut record = Record::of(self.record);
        if let Some(detach) = self.rules.detach {
            record.edit(detach);
        }
        record
    }
}
