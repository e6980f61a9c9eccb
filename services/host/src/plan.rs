//! What a host does about its replicas. Pure: what is assigned, what lies on disk and what runs in; actions out.
//!
//! The API is not needed to run: without its word (`None`) everything on disk that is not suspended is started and nothing is destroyed.
//!
//! A replica is destroyed only when its own object (same uid) is being deleted, or when its quarantine has expired. One that is merely missing from
//! the list is quarantined. An assignment or a file that this build cannot read is never overwritten.

pub mod assignments;

use std::collections::{BTreeMap, BTreeSet};

use wheelhouse_base::{ReplicaId, Term};
use wheelhouse_fleet::rotation::Revisions;
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;

/// A replica that the API assigns to this host.
#[derive(Clone, Debug, PartialEq)]
pub struct Assigned {
    /// The error says why this build cannot decode the spec.
    pub spec: Result<ReplicaSpec, String>,
    pub settings: ClusterSettings,
    pub uid: String,
    /// Its object is deleted and waits for this host to say that the data is destroyed.
    pub deleting: bool,
    pub keys: Revisions,
    /// The fleet has set its status to Unknown, because this host was silent.
    pub expired: bool,
    /// In this term, transfer the leadership to this replica.
    pub transfer: Option<(Term, ReplicaId)>,
}

/// A replica on disk.
#[derive(Clone, Debug, PartialEq)]
pub struct Stored {
    /// `None` if this build cannot read the file.
    pub spec: Option<ReplicaSpec>,
    pub settings: ClusterSettings,
    pub uid: String,
    pub place: Place,
}

/// Where a replica's file is; see [`crate::directory::inventory`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    Active,
    Quarantined { expired: bool },
}

#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Fetch the keys and write the file; starting follows in the next round.
    Adopt {
        name: String,
        spec: ReplicaSpec,
        uid: String,
    },
    /// The orders changed: keep them, and tell the running replica.
    Update {
        name: String,
        spec: ReplicaSpec,
        uid: String,
    },
    /// The same for the settings that the spec has no field for.
    Configure {
        name: String,
        settings: ClusterSettings,
    },
    Start {
        name: String,
    },
    Stop {
        name: String,
    },
    /// Stop the replica and keep its data.
    Quarantine {
        name: String,
    },
    /// End the quarantine; starting follows in the next round.
    Restore {
        name: String,
    },
    /// Stop, destroy data and keys; take the finalizer off if there is still an object.
    Destroy {
        name: String,
        release: bool,
    },
    /// Nothing is here any more: only the finalizer is left to take off.
    Release {
        name: String,
    },
}

/// One round. Repeating it after the actions were carried out plans nothing.
pub fn plan(assigned: Option<&BTreeMap<String, Assigned>>, stored: &BTreeMap<String, Stored>, running: &BTreeSet<String>) -> Vec<Action> {
    let mut actions = Vec::new();
    for (name, replica) in stored {
        let order = assigned.map(|a| a.get(name));
        if let Some(action) = order.and_then(|order| change_of_place(name, replica, order)) {
            actions.push(action);
            continue;
        }
        let (Place::Active, Some(spec)) = (replica.place, &replica.spec) else { continue };
        if let Some(Assigned { spec: Ok(ordered), uid, .. }) = order.flatten()
            && ordered.generation >= spec.generation
            && (ordered != spec || *uid != replica.uid)
        {
            actions.push(Action::Update { name: name.clone(), spec: ordered.clone(), uid: uid.clone() });
            // Whether a replica serves or founds is fixed when it starts. A start waits for the next round, which reads the updated file.
            if (ordered.suspended != spec.suspended || (ordered.founder && !spec.founder)) && running.contains(name) {
                actions.push(Action::Stop { name: name.clone() });
            }
            continue;
        }
        if let Some(Assigned { spec: Ok(ordered), settings, .. }) = order.flatten()
            && ordered.generation >= spec.generation
            && *settings != replica.settings
        {
            actions.push(Action::Configure { name: name.clone(), settings: settings.clone() });
            continue;
        }
        match (spec.suspended && !spec.moving, running.contains(name)) {
            (false, false) => actions.push(Action::Start { name: name.clone() }),
            (true, true) => actions.push(Action::Stop { name: name.clone() }),
            _ => {}
        }
    }
    for (name, order) in assigned.into_iter().flatten().filter(|(name, _)| !stored.contains_key(*name)) {
        if order.deleting {
            actions.push(Action::Release { name: name.clone() });
        } else if let Ok(spec) = &order.spec {
            actions.push(Action::Adopt { name: name.clone(), spec: spec.clone(), uid: order.uid.clone() });
        }
    }
    actions
}

/// Decides whether a replica is destroyed, quarantined or restored. `order` is its entry in the API's complete list.
fn change_of_place(name: &str, replica: &Stored, order: Option<&Assigned>) -> Option<Action> {
    let name = name.to_owned();
    let readable = replica.spec.is_some();
    // A founder's own file is older than its object: the system cluster must first come up to have objects at all.
    let founder = readable && replica.uid.is_empty();
    match (order, replica.place) {
        (Some(order), _) if order.deleting && readable && (founder || order.uid == replica.uid) => Some(Action::Destroy { name, release: true }),
        // The deleted object is not known to be this replica's: keep the data, and do not block the deletion.
        (Some(order), Place::Active) => order.deleting.then_some(Action::Quarantine { name }),
        (Some(order), Place::Quarantined { .. }) if order.deleting => Some(Action::Release { name }),
        (Some(_), Place::Quarantined { .. }) => Some(Action::Restore { name }),
        (None, Place::Active) => (!founder).then_some(Action::Quarantine { name }),
        (None, Place::Quarantined { expired }) => (expired && readable).then_some(Action::Destroy { name, release: false }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec(generation: i64) -> ReplicaSpec {
        ReplicaSpec { generation, ..ReplicaSpec::default() }
    }

    fn assigned(list: &[(&str, i64, bool)]) -> BTreeMap<String, Assigned> {
        list.iter()
            .map(|(n, g, deleting)| {
                (
                    (*n).to_owned(),
                    Assigned {
                        transfer: None,
                        spec: Ok(spec(*g)),
                        settings: Default::default(),
                        uid: "u".into(),
                        deleting: *deleting,
                        keys: Revisions::default(),
                        expired: false,
                    },
                )
            })
            .collect()
    }

    fn stored(list: &[(&str, i64)]) -> BTreeMap<String, Stored> {
        list.iter()
            .map(|(n, g)| ((*n).to_owned(), Stored { spec: Some(spec(*g)), settings: Default::default(), uid: "u".into(), place: Place::Active }))
            .collect()
    }

    fn running(list: &[&str]) -> BTreeSet<String> {
        list.iter().map(|n| (*n).to_owned()).collect()
    }

    #[test]
    fn everything_on_disk_starts_without_the_api() {
        assert_eq!(plan(None, &stored(&[("a", 1), ("b", 1)]), &running(&["b"])), [Action::Start { name: "a".into() }]);
    }

    #[test]
    fn suspended_replicas_keep_their_data_and_do_not_run() {
        let mut on_disk = stored(&[("a", 1)]);
        on_disk.get_mut("a").unwrap().spec.as_mut().unwrap().suspended = true;
        assert_eq!(plan(None, &on_disk, &running(&[])), []);
        assert_eq!(plan(None, &on_disk, &running(&["a"])), [Action::Stop { name: "a".into() }]);
    }

    #[test]
    fn new_orders_are_adopted_then_started() {
        let orders = assigned(&[("a", 1, false)]);
        assert_eq!(plan(Some(&orders), &stored(&[]), &running(&[])), [Action::Adopt { name: "a".into(), spec: spec(1), uid: "u".into() }]);
        assert_eq!(plan(Some(&orders), &stored(&[("a", 1)]), &running(&[])), [Action::Start { name: "a".into() }]);
        assert_eq!(plan(Some(&orders), &stored(&[("a", 1)]), &running(&["a"])), []);
    }

    #[test]
    fn a_newer_generation_is_kept_and_an_older_refused() {
        let newer = plan(Some(&assigned(&[("a", 2, false)])), &stored(&[("a", 1)]), &running(&["a"]));
        assert_eq!(newer, [Action::Update { name: "a".into(), spec: spec(2), uid: "u".into() }]);
        assert_eq!(plan(Some(&assigned(&[("a", 1, false)])), &stored(&[("a", 2)]), &running(&["a"])), []);
    }

    #[test]
    fn settings_are_stored_before_the_start_unless_their_generation_is_older() {
        let settings: ClusterSettings = serde_json::from_str(r#"{"tier": "gold"}"#).unwrap();
        let mut orders = assigned(&[("a", 1, false)]);
        orders.get_mut("a").unwrap().settings = settings.clone();
        assert_eq!(plan(Some(&orders), &stored(&[("a", 1)]), &running(&[])), [Action::Configure { name: "a".into(), settings }]);
        assert_eq!(plan(Some(&orders), &stored(&[("a", 2)]), &running(&["a"])), []);
    }

    #[test]
    fn missing_replica_is_quarantined_until_it_returns_or_expires() {
        let mut on_disk = stored(&[("a", 1)]);
        assert_eq!(plan(Some(&assigned(&[])), &on_disk, &running(&["a"])), [Action::Quarantine { name: "a".into() }]);
        on_disk.get_mut("a").unwrap().place = Place::Quarantined { expired: false };
        assert_eq!(plan(Some(&assigned(&[])), &on_disk, &running(&[])), []);
        on_disk.get_mut("a").unwrap().place = Place::Quarantined { expired: true };
        assert_eq!(plan(None, &on_disk, &running(&[])), []);
        assert_eq!(plan(Some(&assigned(&[("a", 1, false)])), &on_disk, &running(&[])), [Action::Restore { name: "a".into() }]);
        assert_eq!(plan(Some(&assigned(&[])), &on_disk, &running(&[])), [Action::Destroy { name: "a".into(), release: false }]);
    }

    #[test]
    fn unreadable_assignment_leaves_the_replica_as_it_is() {
        let mut orders = assigned(&[("a", 2, false)]);
        orders.get_mut("a").unwrap().spec = Err("unknown variant".into());
        assert_eq!(plan(Some(&orders), &stored(&[("a", 1)]), &running(&["a"])), []);
        assert_eq!(plan(Some(&orders), &stored(&[("a", 1)]), &running(&[])), [Action::Start { name: "a".into() }]);
        assert_eq!(plan(Some(&orders), &stored(&[]), &running(&[])), []);
    }

    #[test]
    fn unreadable_file_is_neither_overwritten_nor_destroyed() {
        let at = |place| BTreeMap::from([("a".to_owned(), Stored { spec: None, settings: Default::default(), uid: String::new(), place })]);
        let expired = at(Place::Quarantined { expired: true });
        assert_eq!(plan(Some(&assigned(&[("a", 1, false)])), &at(Place::Active), &running(&[])), []);
        assert_eq!(plan(Some(&assigned(&[("a", 1, true)])), &at(Place::Active), &running(&[])), [Action::Quarantine { name: "a".into() }]);
        assert_eq!(plan(Some(&assigned(&[("a", 1, true)])), &expired, &running(&[])), [Action::Release { name: "a".into() }]);
        assert_eq!(plan(Some(&assigned(&[])), &expired, &running(&[])), []);
    }

    #[test]
    fn only_deletion_of_the_same_uid_destroys() {
        let mut other = assigned(&[("a", 1, true)]);
        other.get_mut("a").unwrap().uid = "another".into();
        assert_eq!(plan(Some(&other), &stored(&[("a", 1)]), &running(&["a"])), [Action::Quarantine { name: "a".into() }]);
        let deleted = plan(Some(&assigned(&[("a", 1, true)])), &stored(&[("a", 1)]), &running(&["a"]));
        assert_eq!(deleted, [Action::Destroy { name: "a".into(), release: true }]);
        let done = plan(Some(&assigned(&[("a", 1, true)])), &stored(&[]), &running(&[]));
        assert_eq!(done, [Action::Release { name: "a".into() }]);
    }

    #[test]
    fn a_founder_lives_before_its_object_does() {
        let mut founder = stored(&[("system-r1", 1)]);
        founder.get_mut("system-r1").unwrap().uid = String::new();
        assert_eq!(plan(Some(&assigned(&[])), &founder, &running(&["system-r1"])), []);
    }

    #[test]
    fn moving_replica_runs_and_restarts_from_the_new_spec_when_resumed() {
        let mut on_disk = stored(&[("a", 1)]);
        on_disk.get_mut("a").unwrap().spec = Some(ReplicaSpec { suspended: true, moving: true, ..spec(1) });
        assert_eq!(plan(None, &on_disk, &running(&[])), [Action::Start { name: "a".into() }]);
        let resumed = assigned(&[("a", 2, false)]);
        let update = Action::Update { name: "a".into(), spec: spec(2), uid: "u".into() };
        assert_eq!(plan(Some(&resumed), &on_disk, &running(&["a"])), [update.clone(), Action::Stop { name: "a".into() }]);
        assert_eq!(plan(Some(&resumed), &on_disk, &running(&[])), [update]);
    }
}
