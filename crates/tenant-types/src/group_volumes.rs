//! What a node group reports about the data on its machines, and the warning that clients print
//! before they remove such a machine.
//!
//! Two conditions carry it, so that clients of every release show it. Their messages are lists
//! with `; ` between the machines, and only this module writes and parses them.

use crate::{Condition, NodeGroup};

/// Lists the machines with data that can still come back, as `NODE (NAMESPACE/CLAIM, deleted VOLUME, …)`.
pub const HOLDS_VOLUMES: &str = "HoldsVolumes";
/// Lists the removed machines that are stopped with their disks, as `ID until TIME (CLAIMS)`.
pub const MACHINES_RETAINED: &str = "MachinesRetained";
/// In `removeInstances`, precedes the ID of a retained machine. A plain ID never erases one,
/// because cluster-autoscaler sends those.
pub const RETAINED_PREFIX: &str = "retained/";
/// How long a removed machine keeps its disk.
pub const RETENTION_DAYS: i64 = 7;

const SEPARATOR: &str = "; ";
/// Claims that are named for each machine. With 100 machines, a status stays below 400 KiB.
const MAX_CLAIMS: usize = 10;

/// One machine in a condition's message.
pub fn entry(machine: &str, claims: &[String]) -> String {
    match claims.split_at_checked(MAX_CLAIMS) {
        _ if claims.is_empty() => machine.to_owned(),
        Some((named, rest)) if !rest.is_empty() => format!("{machine} ({} and {} more)", named.join(", "), rest.len()),
        _ => format!("{machine} ({})", claims.join(", ")),
    }
}

/// Identifies one retention of a machine, as a user's discard names it. With the deadline, a discard does not apply if the machine returns
/// and is retained again. `until` is in seconds since 1970.
pub fn retention(id: &str, until: i64) -> String {
    format!("{id} until {}", jiff::Timestamp::from_second(until).unwrap_or(jiff::Timestamp::MAX))
}

/// The message of [`HOLDS_VOLUMES`].
pub fn holders_message(entries: &[String]) -> String {
    entries.join(SEPARATOR)
}

/// The message of [`MACHINES_RETAINED`]. Its last item is advice.
pub fn retained_message(entries: &[String], cluster: &str, group: &str) -> String {
    let advice = format!("scale up to get a machine back, or erase it now with `wheelhouse node-group discard {cluster} {group} ID`");
    [entries.join(SEPARATOR), advice].join(SEPARATOR)
}

/// The [`retention`] of each retained machine, with the machine's ID before it.
pub fn retentions(conditions: &[Condition]) -> impl Iterator<Item = (&str, &str)> {
    entries(conditions, MACHINES_RETAINED).filter(|entry| !entry.contains('`')).filter_map(|entry| {
        let retention = entry.split_once(" (").map_or(entry, |(retention, _)| retention);
        Some((retention.split_once(" until ")?.0, retention))
    })
}

/// Whether a machine of the group has a volume that is not deleted. An entry names such a volume first.
pub fn holds_claims(group: &NodeGroup) -> bool {
    entries(&group.conditions, HOLDS_VOLUMES).any(|entry| !entry.split_once(" (").is_some_and(|(_, claims)| claims.starts_with("deleted ")))
}

/// The items in the message of the condition `kind`.
pub fn entries<'a>(conditions: &'a [Condition], kind: &'a str) -> impl Iterator<Item = &'a str> {
    conditions.iter().filter(move |condition| condition.type_ == kind).flat_map(|condition| condition.message.split(SEPARATOR))
}

/// Names the claims that lose their node if the group shrinks to `size`. Empty machines go first.
pub fn shrink_warning(group: &NodeGroup, size: i64) -> Option<String> {
    warning(group, usize::try_from(size).ok().filter(|_| size < group.desired)?, "scaling up brings it back")
}

/// Like [`shrink_warning`], also for the present size: a user who repeats that gives up the volumes that exceed it.
pub fn resize_warning(group: &NodeGroup, size: i64) -> Option<String> {
    shrink_warning(&NodeGroup { desired: group.desired + 1, ..group.clone() }, size)
}

/// Names the claims that lose their node if the group or its cluster is deleted.
pub fn deletion_warning(group: &NodeGroup) -> Option<String> {
    warning(group, 0, "only the operator can reach its disk")
}

fn warning(group: &NodeGroup, staying: usize, remedy: &str) -> Option<String> {
    let holders: Vec<&str> = entries(&group.conditions, HOLDS_VOLUMES).collect();
    let removed = holders.len().checked_sub(staying).filter(|removed| *removed > 0)?;
    let which = if staying == 0 { String::new() } else { format!("{removed} of ") };
    let fate = match (group.provider.as_str(), group.spot) {
        ("local", _) => "its files move to `nodes/volumes` in the service's data directory.".to_owned(),
        _ if group.conditions.iter().any(|condition| condition.type_ == crate::scaling::ALWAYS_ON) => {
            "this provider cannot stop machines, so the data is erased.".to_owned()
        }
        (_, true) => "Spot Instances cannot be stopped, so the data is erased.".to_owned(),
        _ => format!("its machine is stopped, and erased after {RETENTION_DAYS} days; until then, {remedy}."),
    };
    let holders = holders.join(SEPARATOR);
    let undo = if holders.contains("deleted ") { " An undo needs the machine to bring back a deleted volume." } else { "" };
    let copies = "If the service keeps backups, each node-disk claim first gets a last copy, and is filled from it when a pod next needs it.";
    let rest = format!("For any other volume, or one that has opted out: {fate}");
    Some(format!("This removes {which}the machines of node group {} that hold volumes: {holders}. {copies} {rest}{undo}", group.name))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn group(kind: &str, message: &str) -> NodeGroup {
        let condition = json!({"type": kind, "status": "True", "reason": "R", "message": message, "lastTransitionTime": "2026-01-01T00:00:00Z"});
        serde_json::from_value(json!({"name": "pool", "provider": "ec2", "desired": 3, "conditions": [condition]})).unwrap()
    }

    #[test]
    fn only_a_size_below_the_machines_with_volumes_warns() {
        let group = group(HOLDS_VOLUMES, &holders_message(&[entry("i-1", &["a/db".into()]), entry("i-2", &vec!["a/x".to_owned(); 12])]));
        assert_eq!([2, 3, -1].map(|size| shrink_warning(&group, size)), [None, None, None]);
        let warning = shrink_warning(&group, 1).unwrap();
        assert!(warning.contains("1 of the machines") && warning.contains("i-1 (a/db); i-2 (a/x") && warning.contains("and 2 more"), "{warning}");
        assert!(deletion_warning(&NodeGroup { spot: true, ..group }).unwrap().ends_with("the data is erased."));
        assert_eq!(deletion_warning(&NodeGroup::default()), None);
    }

    #[test]
    fn repeating_the_size_warns_of_the_excess_and_explains_deleted_volumes() {
        let group = NodeGroup { desired: 0, ..group(HOLDS_VOLUMES, "i-1 (a/db); i-2 (deleted pvc-1)") };
        let warning = resize_warning(&group, 0).unwrap();
        assert!(warning.contains("i-2 (deleted pvc-1).") && warning.ends_with("An undo needs the machine to bring back a deleted volume."));
        assert_eq!([shrink_warning(&group, 0), resize_warning(&group, 1)], [None, None]);
    }

    #[test]
    fn retentions_are_read_back_without_the_advice() {
        let [first, second] = [retention("i-1", 0), retention("i-2", 60)];
        let group = group(MACHINES_RETAINED, &retained_message(&[entry(&first, &["a/db".into()]), entry(&second, &[])], "until", "pool"));
        assert_eq!(Vec::from_iter(retentions(&group.conditions)), [("i-1", first.as_str()), ("i-2", second.as_str())]);
    }
}
