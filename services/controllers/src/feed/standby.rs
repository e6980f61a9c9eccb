//! Keeps the bulk of a view ready on a replica that does not lead.
//!
//! Decoding and indexing 150,000 pods takes many seconds, and a new leader schedules nothing until it is done. A standby does that work ahead of
//! time. It need not be current: the new leader's first list compares every revision, and decodes what differs.

use std::collections::BTreeSet;
use std::sync::Arc;

use wheelhouse_base::Revision;
use wheelhouse_client::resources::Resources;
use wheelhouse_kinds::registry::Registry;
use wheelhouse_kinds::view::{ObjectRef, View};
use wheelhouse_mvcc::{KeyRange, Snapshot};

use super::{decode, parse_key};

/// The resources that grow with a cluster. Definitions must not be among them: the feed learns of custom resources by decoding them itself.
const KEPT: [&str; 7] = [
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
    refreshed_at: Option<Revision>,
}

impl Standby {
    /// Decodes the last version of each object that changed since the last call. It may compute for seconds.
    pub fn refresh(&mut self, state: &Snapshot, registry: Arc<Registry>) {
        let keys: BTreeSet<&[u8]> = match self.refreshed_at.and_then(|revision| state.history_since(revision).ok()) {
            Some(history) => {
                let changed = history.flat_map(|batch| &batch.events).map(|event| &event.kv.key[..]);
                changed.filter(|key| KEPT.iter().any(|prefix| key.starts_with(prefix.as_bytes()))).collect()
            }
            None => {
                self.view = View::default();
                KEPT.into_iter().flat_map(|prefix| state.records(&KeyRange::prefix(prefix))).map(|record| &record.key[..]).collect()
            }
        };
        let resources = Resources::new(registry);
        for stored_key in keys {
            let Some((resource, key)) = parse_key(&resources, stored_key) else { continue };
            let reference = ObjectRef { resource, key };
            let record = state.get(stored_key).and_then(|stored| decode(&resources, reference.clone(), stored));
            self.view.apply(reference, record);
        }
        self.refreshed_at = Some(state.revision());
    }
}

#[cfg(test)]
mod tests {
    use parking_lot::Mutex;
    use wheelhouse_kinds::registry::Profile;
    use wheelhouse_kinds::view::{ObjectChange, ResourceName};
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

    #[tokio::test]
    async fn a_feed_that_starts_from_a_stale_standby_reports_what_a_cold_one_does() {
        let (store, registry) = (Arc::new(MemoryStore::new(State::new())), Arc::new(Registry::new(Profile::Tenant)));
        let mut standby = Standby::default();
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
                standby.refresh(&store.snapshot(), registry.clone());
                let pods = store.snapshot().records(&KeyRange::prefix("/registry/core/pods/")).count();
                assert_eq!(standby.view.count(&ResourceName::new("", "pods")), pods);
            }
            let first_list = |view: View| {
                let seen = Arc::new(Seen::default());
                let mut feed =
                    Feed::new(store.clone(), Resources::new(registry.clone()), vec![seen.clone()]).with_standby(Standby { view, refreshed_at: None });
                feed.load(&store.snapshot());
                seen.0.lock().clone()
            };
            assert_eq!(first_list(standby.view.clone()), first_list(View::default()), "step {step}");
        }
    }
}
