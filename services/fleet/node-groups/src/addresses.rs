//! Reports the addresses of a group's machines in its status, from which the fleet admits them to a cluster with an address list.

use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::NodeGroupStatus;

use crate::action::Action;

/// Adds `addresses` to the plan's write of the status, or adds such a write. A plan can write the group only once.
pub(crate) fn report(group: &NodeGroup, mut addresses: Vec<String>, actions: &mut Vec<Action>) {
    addresses.sort();
    addresses.dedup();
    match actions.iter_mut().find(|action| matches!(action, Action::WriteStatus(_) | Action::Hold | Action::Release)) {
        Some(Action::WriteStatus(status)) => status.addresses = addresses,
        Some(_) => {}
        None => {
            if let Some(old) = group.status.as_ref().filter(|old| old.addresses != addresses) {
                actions.insert(0, Action::WriteStatus(Box::new(NodeGroupStatus { addresses, ..old.clone() })));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn status_is_written_once_and_only_for_a_change() {
        let group: NodeGroup = serde_json::from_value(json!({"metadata": {"name": "a"}, "status": {"addresses": ["10.0.0.1", "10.0.0.2"]}})).unwrap();
        let reported = |addresses: &[&str], mut actions: Vec<Action>| {
            report(&group, addresses.iter().map(|address| (*address).to_owned()).collect(), &mut actions);
            actions
        };
        let write = |address: &str| Action::WriteStatus(Box::new(NodeGroupStatus { addresses: vec![address.into()], ..NodeGroupStatus::default() }));
        assert_eq!(reported(&["10.0.0.2", "10.0.0.1"], Vec::new()), []);
        assert_eq!(reported(&["10.0.0.3"], Vec::new()), [write("10.0.0.3")]);
        assert_eq!(reported(&["10.0.0.3"], vec![write("10.0.0.1")]), [write("10.0.0.3")]);
        assert_eq!(reported(&[], vec![Action::Release]), [Action::Release]);
    }
}
