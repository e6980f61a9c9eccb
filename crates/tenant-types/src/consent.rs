//! The record of the volumes that a user has given up. A node group lets go of no others. Pure.
//!
//! ```text
//! controller ─▶ Inventory ─▶ tenant API, with a user's request ─▶ Consent ─▶ controller's gate
//! ```
//!
//! Both are JSON annotations of the NodeGroup, which tenants can neither read nor write. The
//! controller stores the inventory with the status, and removes each entry of the record once it
//! is used. A missing or unreadable record gives up nothing.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wheelhouse_base::fnv;
use wheelhouse_kinds::fleet::{Annotation, NodeGroup, annotations, conditions};

use crate::group_volumes::HOLDS_VOLUMES;
use crate::scaling;

pub const RECORD: Annotation<Consent> = annotations::CONSENT.of();
pub const INVENTORY: Annotation<Inventory> = annotations::VOLUMES.of();
/// The request header that carries [`shown`].
pub const SHOWN_HEADER: &str = "wheelhouse-shown-volumes";

/// For the names in one annotation: about 500 volumes. All annotations may total 256 KiB.
const MAX_NAME_BYTES: usize = 20 * 1024;

/// A machine with volumes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Holder {
    pub node: String,
    /// Names of PersistentVolumes, or one digest of them if they are too many.
    pub volumes: BTreeSet<String>,
    /// Whether any of them is not deleted.
    pub has_claims: bool,
}

/// What the controller last found on a group's machines.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Inventory {
    pub holders: Vec<Holder>,
    /// The [`retention`](crate::group_volumes::retention) of each retained machine, by its ID.
    pub retentions: BTreeMap<String, String>,
    /// The nodes of terminated machines whose PersistentVolumes still exist, oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub terminated: Vec<String>,
}

/// What a group's users have given up, and the controller has not removed yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Consent {
    /// Whether `removals` are for a deletion of the group or its cluster, and not for `size`.
    pub deletion: bool,
    /// The size that has no place for `removals`.
    pub size: i64,
    /// The machines that may leave the group, the least valuable first.
    pub removals: Vec<Holder>,
    /// The machines to erase at once.
    pub discards: Vec<Holder>,
    /// Whether the deletion is an expiry, which also gives up the volumes that `removals` lacks.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub expiry: bool,
}

/// A user's request that may cost data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request<'a> {
    /// The new size. One above the group's present size only takes consent back.
    Size(i64),
    /// Of the group, its cluster or its account.
    Deletion,
    /// The end of the cluster's time to live.
    Expiry,
    /// Of the machine with this ID.
    Discard(&'a str),
}

/// Updates the group's record for `request`, with the volumes in its inventory.
pub fn record(group: &mut NodeGroup, request: Request<'_>) {
    let mut consent = Consent::of(group);
    let holders = Inventory::of(group).unwrap_or_default().holders;
    let status = group.status.clone().unwrap_or_default();
    match request {
        Request::Size(_) if group.is_deleting() => {}
        Request::Size(size) if size > group.spec.wanted() => consent.follow(size),
        Request::Size(size) => {
            // The size has no place for these anyway, and no user chose them.
            let named = scaling::removals(group);
            let staying = status.instances.iter().filter(|machine| machine.state != "Terminating" && !named.contains(machine.id.as_str()));
            let mut ranked: Vec<_> = staying.filter_map(|machine| Some((find(&holders, &machine.node)?, machine))).collect();
            ranked.sort_by_key(|(holder, it)| (holder.has_claims, it.state != "Draining", it.updated, it.state == "Ready", -it.ordinal));
            ranked.truncate(ranked.len().saturating_sub(usize::try_from(size).unwrap_or(usize::MAX)));
            let removals = ranked.into_iter().map(|(holder, _)| holder.clone()).collect();
            consent = Consent { deletion: false, expiry: false, size, removals, ..consent };
        }
        // A group that has been suspended since release 0.4.0 has the condition and no inventory.
        Request::Deletion => {
            consent = Consent { deletion: conditions::is_true(&status.conditions, HOLDS_VOLUMES), expiry: false, removals: holders, ..consent }
        }
        Request::Expiry => consent = Consent { deletion: true, expiry: true, removals: holders, ..consent },
        Request::Discard(id) => {
            if let Some(holder) = status.instances.iter().find(|machine| machine.id == id).and_then(|machine| find(&holders, &machine.node)) {
                consent.discards.retain(|earlier| earlier.node != holder.node);
                consent.discards.push(holder.clone());
            }
        }
    }
    consent.store(group);
}

/// Identifies the volumes that a client shows of these groups: `GROUP=TIME,…`, or `none`.
///
/// `TIME` is the transition time of `HoldsVolumes`, which the controller advances whenever the
/// inventory changes. So it also tells apart volumes that the message only counts.
pub fn shown<'a>(groups: impl IntoIterator<Item = &'a crate::NodeGroup>) -> String {
    let item =
        |group: &crate::NodeGroup| Some(format!("{}={}", group.name, conditions::find(&group.conditions, HOLDS_VOLUMES)?.last_transition_time.0));
    let items: Vec<String> = groups.into_iter().filter_map(item).collect();
    if items.is_empty() { "none".to_owned() } else { items.join(",") }
}

/// Whether a deleted cluster must go on serving for this group: one of its machines has claims, or its volumes are just being read.
pub fn may_need_last_copy(group: &NodeGroup) -> bool {
    let machines = group.status.iter().flat_map(|status| &status.instances).filter(|machine| machine.state != "Terminating");
    let holders = Inventory::of(group).unwrap_or_default().holders;
    let is_refreshing = group.annotation(annotations::REFRESH_VOLUMES.key).is_some();
    machines.into_iter().any(|machine| is_refreshing || find(&holders, &machine.node).is_some_and(|holder| holder.has_claims))
}

/// The entry of `node`.
pub fn find<'a>(holders: &'a [Holder], node: &str) -> Option<&'a Holder> {
    holders.iter().find(|holder| holder.node == node)
}

impl Holder {
    /// One of `count` holders, which share the room for names.
    pub fn new(node: &str, volumes: BTreeSet<String>, has_claims: bool, count: usize) -> Self {
        let fits = volumes.iter().map(String::len).sum::<usize>() * count <= MAX_NAME_BYTES;
        Self { node: node.to_owned(), volumes: if fits { volumes } else { [digest(&volumes)].into() }, has_claims }
    }

    /// Whether this entry names all of `volumes`. A digest stands only for exactly the same ones.
    pub fn covers(&self, volumes: &BTreeSet<String>) -> bool {
        volumes.is_subset(&self.volumes) || self.volumes.contains(&digest(volumes))
    }
}

impl Inventory {
    /// `None` until a controller that writes it has reconciled the group.
    pub fn of(group: &NodeGroup) -> Option<Self> {
        INVENTORY.get(&group.metadata)
    }
}

impl Consent {
    pub fn of(group: &NodeGroup) -> Self {
        RECORD.get(&group.metadata).unwrap_or_default()
    }

    /// Takes back one machine for each place that `size` adds, the most valuable first.
    pub fn follow(&mut self, size: i64) {
        if let (false, Ok(places)) = (self.deletion, usize::try_from(size.saturating_sub(self.size))) {
            self.removals.truncate(self.removals.len().saturating_sub(places));
            self.size = size;
        }
    }

    /// Sets the annotation, or removes it if nothing is given up.
    pub fn store(&self, group: &mut NodeGroup) {
        let gives_up = self.deletion || !self.removals.is_empty() || !self.discards.is_empty();
        RECORD.set(&mut group.metadata, gives_up.then_some(self));
    }
}

/// No volume has such a name.
fn digest(volumes: &BTreeSet<String>) -> String {
    format!("{} volumes #{:016x}", volumes.len(), fnv::hash64(volumes.iter().flat_map(|name| name.bytes().chain([b' ']))))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Four machines. `n-1` and `n-3` have claims, and `n-2` has only a deleted volume.
    fn group() -> NodeGroup {
        let holders = [1, 2, 3].map(|n| json!({"node": format!("n-{n}"), "volumes": [format!("pvc-{n}")], "hasClaims": n != 2}));
        let instances = [1, 2, 3, 4].map(|n| json!({"id": format!("i-{n}"), "node": format!("n-{n}"), "ordinal": n, "state": "Ready"}));
        let condition = json!({"type": HOLDS_VOLUMES, "status": "True", "reason": "R", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"});
        let metadata = json!({"annotations": {INVENTORY.key: json!({"holders": holders}).to_string()}});
        serde_json::from_value(json!({"metadata": metadata, "spec": {"desired": 4}, "status": {"instances": instances, "conditions": [condition]}}))
            .unwrap()
    }

    fn removals(requests: &[Request<'_>]) -> Vec<String> {
        let mut group = group();
        for request in requests {
            record(&mut group, *request);
            if let Request::Size(size) = request {
                group.spec.desired = Some(*size);
            }
        }
        Consent::of(&group).removals.into_iter().map(|holder| holder.node).collect()
    }

    #[test]
    fn a_lower_size_gives_up_only_the_holders_without_a_place_and_deleted_volumes_first() {
        assert_eq!(removals(&[Request::Size(3)]), [""; 0]);
        assert_eq!(removals(&[Request::Size(1)]), ["n-2", "n-3"]);
        assert_eq!(removals(&[Request::Size(-1)]), [""; 0]);
        assert_eq!(removals(&[Request::Deletion]), ["n-1", "n-2", "n-3"]);
    }

    #[test]
    fn a_higher_size_takes_back_the_most_valuable_and_gives_up_nothing() {
        assert_eq!(removals(&[Request::Size(0), Request::Size(2)]), ["n-2"]);
        let mut group = group();
        group.spec.desired = Some(0);
        record(&mut group, Request::Size(1));
        assert_eq!(group.annotation(RECORD.key), None);
    }

    #[test]
    fn too_many_names_become_a_digest_that_covers_no_other_volume() {
        let mut volumes: BTreeSet<String> = (0..300).map(|n| format!("pvc-{n:036}")).collect();
        let holder = Holder::new("n", volumes.clone(), true, 100);
        assert!(holder.volumes.len() == 1 && holder.covers(&volumes));
        volumes.pop_first();
        volumes.insert("pvc-new".to_owned());
        assert!(!holder.covers(&volumes));
    }

    #[test]
    fn an_unreadable_record_gives_up_nothing() {
        let mut group = group();
        group.metadata.annotations.get_or_insert_default().insert(RECORD.key.to_owned(), r#"{"deletion": true, "removals": 7}"#.to_owned());
        assert_eq!(Consent::of(&group), Consent::default());
    }
}
