//! The range of addresses and node ports that Services get theirs from.

use std::net::Ipv4Addr;

/// The cluster's Service network; fixed when the cluster is made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceNetwork {
    /// The first address of the range.
    pub base: Ipv4Addr,
    /// From 8 to 30, so that there is something to allocate and host numbers fit.
    pub prefix: u8,
    pub first_node_port: u16,
    pub last_node_port: u16,
}

impl Default for ServiceNetwork {
    fn default() -> Self {
        Self { base: Ipv4Addr::new(10, 96, 0, 0), prefix: 16, first_node_port: 30_000, last_node_port: 32_767 }
    }
}

impl ServiceNetwork {
    /// Host `number` of the range, counted from 1.
    pub fn address(&self, number: u32) -> Ipv4Addr {
        Ipv4Addr::from(u32::from(self.base).wrapping_add(number))
    }

    pub(crate) fn ports(&self) -> u32 {
        u32::from(self.last_node_port) - u32::from(self.first_node_port) + 1
    }

    /// Fixed ports are chosen from this many at the beginning: a thirty-second of the range, between 16 and 128.
    pub(crate) fn reserved_ports(&self) -> u32 {
        (self.ports() / 32).clamp(16, 128).min(self.ports() / 2)
    }
}
