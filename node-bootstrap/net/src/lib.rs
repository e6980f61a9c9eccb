//! A node's kernel networking, for the parts that write it: nftables rulesets as data, and interfaces, addresses and routes over netlink.
//!
//! ```text
//! planner (pure) -> Ruleset --diff--> Patch --text--> nft -f -        one atomic transaction
//!                   Wanted links, addresses, routes -> Netlink       idempotent calls
//! ```
//!
//! The `nft` program is the interface and not netlink: its text is stable across kernels, reads like the ruleset that operators list, and a
//! transaction of a few elements takes about 10 ms with tens of thousands of elements loaded. `iptables` is never called and its tables never touched.

pub mod address_guard;
mod cidr;
mod family;
mod features;
mod holder;
mod netlink;
pub mod nft;
mod patch;
pub mod probe;
pub mod program;
mod recheck;
mod ruleset;
pub mod testing;

pub use cidr::{Cidr, CidrError, alone};
pub use family::Family;
pub use features::{Feature, Features, KernelSupport, MissingFeature};
pub use holder::Holder;
pub use patch::Patch;
pub use recheck::Recheck;
pub use ruleset::{Chain, Ruleset, Set};

/// Where a node's DNS server listens. A NAT rule leads port 53 of the cluster's DNS address here, so that port 53 stays free on the machine.
pub const DNS_LISTEN_PORT: u16 = 10253;
