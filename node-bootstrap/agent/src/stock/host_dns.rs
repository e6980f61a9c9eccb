//! Cluster DNS for clients in the node's own network namespace, next to Kubernetes' kube-proxy.
//!
//! In nftables mode kube-proxy drops what the node sends to an address of the Service CIDR that it has no rule for, and it has none for the DNS
//! address. So those queries are translated to a loopback address, where the DNS server listens too.

use std::net::{IpAddr, Ipv4Addr};

/// systemd-resolved has 127.0.0.53 and 127.0.0.54.
pub const ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 0, 0, 153));
