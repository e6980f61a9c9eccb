//! Lets an announced address serve only the ports of its Services.
//!
//! The address is one of the machine's own, so without these rules it would also serve the node's programs, node ports and host ports.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use wheelhouse_net::address_guard::{self, ADDRESSES, FILTER, Port};
use wheelhouse_net::nft::{LoadedTable, NftError};
use wheelhouse_net::{Chain, Family, Holder, Ruleset};

/// The table's name in both families. It exists only while the node has such an address.
pub const TABLE: &str = "wheelhouse-announced";

/// What the Services at each external address declare.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Declared {
    pub ports: BTreeMap<IpAddr, BTreeSet<Port>>,
    /// The node itself serves these.
    pub health_checks: BTreeMap<IpAddr, BTreeSet<Port>>,
}

/// The table of one family.
pub(super) struct Guard {
    family: Family,
    table: LoadedTable,
    is_removed: bool,
}

impl Guard {
    pub fn new(family: Family, holder: Holder) -> Self {
        Self { family, table: LoadedTable::held_by(holder), is_removed: false }
    }

    /// Guards those of `addresses` that are of this family, and no others.
    pub async fn cover(&mut self, addresses: &BTreeSet<IpAddr>, declared: &Declared) -> Result<(), NftError> {
        if addresses.iter().any(|address| Family::of(address) == self.family) {
            self.is_removed = false;
            self.table.verify().await?;
            return self.table.load(ruleset(self.family, addresses, declared)).await;
        }
        if !self.is_removed {
            self.table.remove(&format!("{} {TABLE}", self.family.keyword())).await?;
            self.is_removed = true;
        }
        Ok(())
    }
}

fn ruleset(family: Family, addresses: &BTreeSet<IpAddr>, declared: &Declared) -> Ruleset {
    let ip = family.keyword();
    let select = |ports: &BTreeMap<IpAddr, BTreeSet<Port>>| -> BTreeMap<_, _> {
        addresses.iter().map(|address| (*address, ports.get(address).cloned().unwrap_or_default())).collect()
    };
    let mut table = address_guard::ruleset(TABLE, family, &select(&declared.health_checks));
    table.sets.insert("service-ports".into(), address_guard::port_set(family, &select(&declared.ports)));
    for hook in ["prerouting", "output"] {
        // Before any NAT, because node ports, host ports and Docker's ports match every address of the machine.
        let rules = [format!("{ip} daddr . meta l4proto . th dport @service-ports accept"), format!("{ip} daddr @{ADDRESSES} goto {FILTER}")];
        table.chains.insert(hook.into(), Chain::base(format!("type filter hook {hook} priority -110; policy accept;"), rules));
        // Between Services and host ports. This ends the search for a NAT rule, so that no host port stands in for a Service without endpoints.
        let unchanged = format!("{ip} daddr @{ADDRESSES} dnat to {ip} daddr");
        table.chains.insert(format!("nat-{hook}"), Chain::base(format!("type nat hook {hook} priority -97; policy accept;"), [unchanged]));
    }
    table
}
