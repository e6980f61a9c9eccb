//! ResourceClaims, and which devices they use.
//!
//! A decision *holds* its devices from the moment it is made. The hold ends when the write is over and the informer has caught up with its result,
//! so at no time is a device in neither the hold nor the stored claim. Holds need not survive a change of leader: the old leader's writes are
//! fenced, and the new one has applied all that were committed.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use k8s_openapi::api::resource::v1::{AllocationResult, ResourceClaim};
use wheelhouse_base::Revision;
use wheelhouse_controllers::resource_claim::references;
use wheelhouse_kinds::view::Key;
use wheelhouse_schema::quantity::Quantity;

use super::capacity::amount;
use super::inventory::device_id;

#[derive(Default)]
pub struct Claims {
    entries: HashMap<Key, Entry>,
    /// By device id. Admin access does not count.
    usage: HashMap<String, Usage>,
    /// The newest revision that the informer has delivered.
    revision: Revision,
    /// Holds whose writes are over, and the revision at which each ends.
    ending: BTreeSet<(Revision, Key)>,
}

#[derive(Clone, Default)]
struct Entry {
    stored: Option<Arc<ResourceClaim>>,
    hold: Option<Hold>,
}

/// A write of the scheduler that the informer may not show yet.
#[derive(Clone)]
enum Hold {
    Allocating(Arc<AllocationResult>),
    Releasing,
}

/// How one device is used.
#[derive(Debug, Default)]
pub(super) struct Usage {
    /// Allocations that have the whole device. More than one only if others allocate too.
    pub(super) exclusive: isize,
    shares: isize,
    /// What the shares consume, by the name of the capacity.
    pub(super) consumed: BTreeMap<String, Quantity>,
}

impl Claims {
    pub fn get(&self, key: &Key) -> Option<&Arc<ResourceClaim>> {
        self.entries.get(key)?.stored.as_ref()
    }

    /// Returns whether devices became free.
    pub fn set(&mut self, key: &Key, claim: Option<Arc<ResourceClaim>>) -> bool {
        self.update(key, |entry| entry.stored = claim)
    }

    pub fn hold_allocation(&mut self, key: &Key, allocation: Arc<AllocationResult>) {
        self.update(key, |entry| entry.hold = Some(Hold::Allocating(allocation)));
    }

    /// Keeps pods from using a claim that is about to lose its allocation.
    pub fn hold_release(&mut self, key: &Key) {
        self.update(key, |entry| entry.hold = Some(Hold::Releasing));
    }

    /// The writes of a hold are over, and `revision` shows their result.
    pub fn end_hold_at(&mut self, key: Key, revision: Revision) {
        self.ending.insert((revision, key));
    }

    pub fn observe(&mut self, revision: Revision) {
        self.revision = self.revision.max(revision);
    }

    /// Ends one hold that is due. Returns its claim, and whether devices became free.
    pub fn end_next_hold(&mut self) -> Option<(Key, bool)> {
        self.ending.first().filter(|(revision, _)| *revision <= self.revision)?;
        let (_, key) = self.ending.pop_first()?;
        let freed = self.update(&key, |entry| entry.hold = None);
        Some((key, freed))
    }

    pub(super) fn is_held(&self, key: &Key) -> bool {
        self.entries.get(key).is_some_and(|entry| entry.hold.is_some())
    }

    /// Whether the stored claim is about to get or lose its allocation.
    pub(super) fn is_changing(&self, key: &Key) -> bool {
        self.entries.get(key).is_some_and(|entry| match entry.hold {
            Some(Hold::Allocating(_)) => entry.stored.as_deref().and_then(references::allocation).is_none(),
            Some(Hold::Releasing) => true,
            None => false,
        })
    }

    /// `None` for a device that is not in use.
    pub(super) fn usage(&self, device: &str) -> Option<&Usage> {
        self.usage.get(device)
    }

    fn update(&mut self, key: &Key, change: impl FnOnce(&mut Entry)) -> bool {
        let old = self.entries.remove(key).unwrap_or_default();
        let mut new = old.clone();
        change(&mut new);
        old.allocations().for_each(|allocation| self.count(allocation, -1));
        new.allocations().for_each(|allocation| self.count(allocation, 1));
        let freed = old.allocations().any(|before| !new.allocations().any(|after| same_devices(before, after)));
        if new.stored.is_some() || new.hold.is_some() {
            self.entries.insert(key.clone(), new);
        }
        freed
    }

    fn count(&mut self, allocation: &AllocationResult, sign: isize) {
        for result in references::results(allocation).iter().filter(|result| result.admin_access != Some(true)) {
            let id = device_id(&result.driver, &result.pool, &result.device);
            let usage = self.usage.entry(id.clone()).or_default();
            if result.share_id.is_some() {
                usage.shares += sign;
            } else {
                usage.exclusive += sign;
            }
            for (name, consumed) in result.consumed_capacity.iter().flatten() {
                let total = usage.consumed.entry(name.clone()).or_default();
                if sign > 0 { total.add(&amount(consumed)) } else { total.sub(&amount(consumed)) }
            }
            if usage.shares == 0 && usage.exclusive == 0 {
                self.usage.remove(&id);
            }
        }
    }
}

impl Entry {
    /// The stored allocation, and the held one unless that is the same.
    fn allocations(&self) -> impl Iterator<Item = &AllocationResult> {
        let stored = self.stored.as_deref().and_then(references::allocation);
        let held = match &self.hold {
            Some(Hold::Allocating(held)) if !stored.is_some_and(|stored| same_devices(stored, held)) => Some(&**held),
            _ => None,
        };
        stored.into_iter().chain(held)
    }
}

/// Whether two allocations give the same devices and shares to the same requests.
pub fn same_devices(a: &AllocationResult, b: &AllocationResult) -> bool {
    let [a, b] = [a, b].map(|allocation| references::results(allocation).iter().map(|r| (&r.request, &r.driver, &r.pool, &r.device, &r.share_id)));
    a.eq(b)
}
