//! Keeps the bulk of a view ready on a replica that does not lead.
//!
//! Decoding and indexing 150,000 pods takes many seconds, and a new leader schedules nothing until it is done. A standby does that work ahead of
//! time. It need not be current: the new leader's first list reads the history since the last refresh, and decodes what differs.

use std::collections::BTreeSet;
use std::sync::Arc;

use wheelhouse_base::Revision;
use wheelhouse_client::resources::Resources;
use wheelhouse_kinds::registry::Registry;
use wheelhouse_kinds::view::{ObjectChange, ObjectRef, View};
use wheelhouse_mvcc::{KeyRange, Snapshot};

use super::{decode, parse_key, remove_deleted};

/// The resources that grow with a cluster. Definitions must not be among them: the feed learns of custom resources by decoding them itself.
pub(super) const KEPT: [&str; 7] = [
    "/registry/apps/deployments/",
    "/registry/apps/replicasets/",
    "/registry/core/endpoints/",
    "/registry/core/nodes/",
    "/registry/core/pods/",
    "/registry/core/services/",
    "/registry/discovery.k8s.io/endpointslices/",
];

/// Empty until its first refresh.
#[derive(Default)]
pub struct Standby {
    /// Its own revision stays 0, which tells the feed that consumers have seen none of it.
    pub(super) view: View,
    pub(super) refreshed_at: Option<Revision>,
}

impl Standby {
    /// Decodes the last version of each object that changed since the last call, and reports it to `changed`. It may compute for seconds.
    pub fn refresh(&mut self, state: &Snapshot, registry: Arc<Registry>, changed: impl FnMut(ObjectChange)) {
        update(&mut self.view, self.refreshed_at, state, &Resources::new(registry), changed);
        self.refreshed_at = Some(state.revision());
    }
}

/// Takes a view that has only the [`KEPT`] resources from revision `since` to `state`. Without that history it compares every object.
pub(super) fn update(view: &mut View, since: Option<Revision>, state: &Snapshot, resources: &Resources, mut changed: impl FnMut(ObjectChange)) {
    let keys: BTreeSet<&[u8]> = match since.filter(|since| *since <= state.revision()).and_then(|since| state.history_since(since).ok()) {
        Some(history) => {
            let written = history.flat_map(|batch| &batch.events).map(|event| &event.kv.key[..]);
            written.filter(|key| KEPT.iter().any(|prefix| key.starts_with(prefix.as_bytes()))).collect()
        }
        None => {
            remove_deleted(view, state, &mut changed);
            KEPT.into_iter().flat_map(|prefix| state.records(&KeyRange::prefix(prefix))).map(|record| &record.key[..]).collect()
        }
    };
    for stored_key in keys {
        let Some((resource, key)) = parse_key(resources, stored_key) else { continue };
        let (reference, stored) = (ObjectRef { resource, key }, state.get(stored_key));
        if view.find(&reference).map(|record| record.revision) != stored.map(|stored| stored.mod_revision) {
            let record = stored.and_then(|stored| decode(resources, reference.clone(), stored, |kv| state.hold(kv)));
            changed(view.apply(reference, record));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use parking_lot::Mutex;
    use wheelhouse_kinds::registry::Profile;
    use wheelhouse_kinds::view::ResourceName;
    use wheelhouse_mvcc::{Command, State, Txn};
    use wheelhouse_store::{MemoryStore, Store};

    use super::*;
    use crate::feed::{Consumer, Feed};

    /// With the revisions before and after.
    type Change = (ObjectRef, [Option<Revision>; 2]);

    #[derive(Default)]
    struct Seen(Mutex<BTreeSet<Change>>);

    impl Consumer for Seen {
        fn changed(&self, _: &View, changes: &[ObjectChange]) {
            for ObjectChange { reference, old, new } in changes {
                let revisions = [old, new].map(|record| record.as_ref().map(|record| record.revision));
                assert!(self.0.lock().insert((reference.clone(), revisions)));
            }
        }
    }

    /// The revision of each object. Every change must continue from the last one, and none may be needless.
    #[derive(Default)]
    struct Mirror(Mutex<BTreeMap<ObjectRef, Revision>>);

    impl Mirror {
        fn apply(&self, ObjectChange { reference, old, new }: &ObjectChange) {
            let [old, new] = [old, new].map(|record| record.as_ref().map(|record| record.revision));
            let known = match new {
                Some(new) => self.0.lock().insert(reference.clone(), new),
                None => self.0.lock().remove(reference),
            };
            assert!(known == old && old != new, "{reference:?}");
        }
    }

    impl Consumer for Mirror {
        fn changed(&self, _: &View, changes: &[ObjectChange]) {
            changes.iter().for_each(|change| self.apply(change));
        }

        fn continues_standby(&self) -> bool {
            true
        }
    }

    #[tokio::test]
    async fn a_feed_that_starts_from_a_stale_standby_reports_what_a_cold_one_does() {
        let (store, registry) =
            (Arc::new(MemoryStore::new(State::new())), Arc::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)));
        let (mut standby, mirror) = (Standby::default(), Mirror::default());
        for step in 0..300_u64 {
            let draw = wheelhouse_base::fnv::hash64(step.to_string().bytes().chain(*b"seed")) >> 16;
            let key = format!("/registry/core/{}/a/o{}", if draw.is_multiple_of(5) { "secrets" } else { "pods" }, (draw >> 8) % 9);
            let value = format!(r#""uid":"{step}"}},"spec":{{"nodeName":"n{}"}}}}"#, (draw >> 16) % 2);
            let txn = if (draw >> 24).is_multiple_of(3) { Txn::default().delete(key) } else { Txn::default().put(key, value) };
            store.commit(Command::Txn { txn, fence: None }).await.unwrap();
            if step % 50 == 49 {
                store.commit(Command::Compact { revision: store.snapshot().revision() }).await.unwrap();
            }
            if step % 7 == 0 {
                standby.refresh(&store.snapshot(), registry.clone(), |change| mirror.apply(&change));
                let pods = store.snapshot().records(&KeyRange::prefix("/registry/core/pods/")).count();
                assert_eq!(standby.view.count(&ResourceName::new("", "pods")), pods);
            }
            let (warm, cold) = (Arc::new(Seen::default()), Arc::new(Seen::default()));
            let continued = Arc::new(Mirror(Mutex::new(mirror.0.lock().clone())));
            let feed = |consumers: Vec<Arc<dyn Consumer>>| Feed::new(store.clone(), Resources::new(registry.clone()), consumers);
            let stale = Standby { view: standby.view.clone(), refreshed_at: standby.refreshed_at };
            feed(vec![warm.clone(), continued.clone()]).with_standby(stale).load(&store.snapshot());
            feed(vec![cold.clone()]).load(&store.snapshot());
            let listed = cold.0.lock().clone();
            assert_eq!(*warm.0.lock(), listed, "step {step}");
            let mirrored: BTreeSet<Change> = continued.0.lock().iter().map(|(reference, at)| (reference.clone(), [None, Some(*at)])).collect();
            assert_eq!(mirrored, listed, "step {step}");
        }
    }
}
