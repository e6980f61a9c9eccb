//! Shares the link's addresses between machines and LoadBalancer Services. Pure.
//!
//! Machines take numbers from the bottom. Each cluster takes a block from the top, and keeps it while one of its machines exists.

use std::ops::RangeInclusive;

use wheelhouse_node_groups::provider::Owner;

use crate::directory::Record;
use crate::link::{self, FIRST_MACHINE};

const BLOCK: u8 = 8;
/// The first numbers of all blocks. The demo's cluster has 200 to 250.
const BLOCKS: RangeInclusive<u8> = 72..=192;
const LAST_MACHINE: u8 = 254;

pub(crate) fn for_machine(machines: &[Record]) -> Option<u8> {
    let is_taken =
        |number: u8| machines.iter().any(|record| record.number == number || record.block.is_some_and(|block| numbers(block).contains(&number)));
    (FIRST_MACHINE..=LAST_MACHINE).find(|number| !is_taken(*number))
}

/// The block of the owner's cluster, or a free one. `number` is that of the machine that is being added.
pub(crate) fn block_for(owner: &Owner, machines: &[Record], number: u8) -> Option<u8> {
    let own = machines.iter().filter(|record| record.tenant == owner.tenant && record.cluster == owner.cluster).find_map(|record| record.block);
    let is_free = |block: &u8| {
        !numbers(*block).contains(&number) && machines.iter().all(|record| record.block != Some(*block) && !numbers(*block).contains(&record.number))
    };
    own.or_else(|| BLOCKS.rev().step_by(BLOCK.into()).find(is_free))
}

/// `FIRST-LAST`
pub(crate) fn range(network: u8, block: u8) -> String {
    format!("{}-{}", link::address(network, block), link::address(network, *numbers(block).end()))
}

fn numbers(block: u8) -> RangeInclusive<u8> {
    block..=block.saturating_add(BLOCK - 1)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn add(machines: &mut Vec<Record>, tenant: &str, cluster: &str) -> Option<Option<u8>> {
        let owner = Owner { tenant: tenant.into(), cluster: cluster.into(), ..Owner::default() };
        let number = for_machine(machines)?;
        let block = block_for(&owner, machines, number);
        machines.push(Record { number, block, tenant: owner.tenant, cluster: owner.cluster, ..Record::default() });
        Some(block)
    }

    #[test]
    fn a_clusters_machines_share_a_block_that_is_free_again_after_the_last() {
        let mut machines = Vec::new();
        let blocks = [("t", "a"), ("t", "b"), ("u", "a"), ("t", "a")].map(|(tenant, cluster)| add(&mut machines, tenant, cluster).flatten());
        assert_eq!(blocks, [192, 184, 176, 192].map(Some));
        machines.remove(1);
        assert_eq!(add(&mut machines, "t", "c"), Some(Some(184)));
        assert_eq!(range(3, 184), "198.18.3.184-198.18.3.191");
    }

    #[test]
    fn no_address_is_given_twice_on_a_full_link() {
        for machines_per_cluster in [1, 7, 100] {
            let mut machines: Vec<Record> = Vec::new();
            while let cluster = (machines.len() / machines_per_cluster).to_string()
                && add(&mut machines, "t", &cluster).is_some()
            {}
            let blocks: BTreeSet<(&str, u8)> = machines.iter().filter_map(|record| Some((record.cluster.as_str(), record.block?))).collect();
            let mut used: Vec<u8> = machines.iter().map(|record| record.number).chain(blocks.iter().flat_map(|(_, block)| numbers(*block))).collect();
            used.sort_unstable();
            assert_eq!(used, (FIRST_MACHINE..=LAST_MACHINE).collect::<Vec<_>>(), "{machines_per_cluster}");
        }
    }
}
