//! The nftables features that a node uses, and which of them the kernel supports.

use std::fmt;

use crate::Family;

/// A group of rules that a kernel accepts or rejects as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Feature {
    /// Tables and filter chains of the IP family.
    Tables,
    Services,
    HostPorts,
    NetworkPolicies,
    Masquerade,
    /// The `fib` expression, which recognises the node's own addresses.
    LocalAddresses,
    Reject,
    SessionAffinity,
    SourceRanges,
    /// Tables with the flag `owner`, which a flush skips.
    OwnedTables,
    /// `numgen` and raw payloads as parts of a key, which nft 1.0.2 lacks. The rules have another form without it, so nothing is lost.
    IntegerKeys,
}

impl Feature {
    /// The features whose loss users notice, in probing order: a feature comes after those whose tables it adds rules to.
    pub const ALL: [Self; 10] = [
        Self::Tables,
        Self::Services,
        Self::HostPorts,
        Self::NetworkPolicies,
        Self::Masquerade,
        Self::LocalAddresses,
        Self::Reject,
        Self::SessionAffinity,
        Self::SourceRanges,
        Self::OwnedTables,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Self::Tables => "nftables",
            Self::Services => "Service NAT",
            Self::HostPorts => "host port NAT",
            Self::NetworkPolicies => "network policies",
            Self::Masquerade => "masquerading",
            Self::LocalAddresses => "fib lookups",
            Self::Reject => "reject rules",
            Self::SessionAffinity => "session affinity",
            Self::SourceRanges => "source ranges",
            Self::OwnedTables => "owned tables",
            Self::IntegerKeys => "integers in concatenations",
        }
    }

    /// What users see on a node without the feature.
    pub fn impact(self) -> &'static str {
        match self {
            Self::Tables => "NetworkPolicies are not enforced, and Services, host ports and masquerading do not work",
            Self::Services => "Services are unreachable from and through this node",
            Self::HostPorts => "pods with a hostPort do not start",
            Self::NetworkPolicies => "all traffic of a pod is dropped in each direction that a NetworkPolicy restricts",
            Self::Masquerade => "source addresses are not translated, so egress, hairpin and external Service traffic may get no replies",
            Self::LocalAddresses => "node ports do not work, and pods with a hostPort but no hostIP do not start",
            Self::Reject => "connections to Services without endpoints time out instead of being refused",
            Self::SessionAffinity => "sessionAffinity is ignored",
            Self::SourceRanges => "load balancer IPs with loadBalancerSourceRanges drop all traffic",
            Self::OwnedTables => "a firewall that flushes the ruleset lifts NetworkPolicies until the agent has written them again",
            Self::IntegerKeys => "a new connection to a Service loses its conntrack mark",
        }
    }
}

/// A set of features of one IP family.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Features(u16);

impl Features {
    pub const NONE: Self = Self(0);
    pub const ALL: Self = Self((2 << Feature::IntegerKeys as u16) - 1);

    pub fn has(self, feature: Feature) -> bool {
        self.0 & (1 << feature as u16) != 0
    }

    #[must_use]
    pub fn with(self, feature: Feature) -> Self {
        Self(self.0 | (1 << feature as u16))
    }

    /// Removes a feature. Every other feature depends on [`Feature::Tables`].
    #[must_use]
    pub fn without(self, feature: Feature) -> Self {
        if feature == Feature::Tables { Self::NONE } else { Self(self.0 & !(1 << feature as u16)) }
    }
}

/// A feature whose rules were rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingFeature {
    pub family: Family,
    pub feature: Feature,
    /// The error from `nft`, on one line.
    pub error: String,
}

impl fmt::Display for MissingFeature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let family = if self.family == Family::V4 { "IPv4" } else { "IPv6" };
        write!(f, "no kernel support for {family} {}: {} (nft: {})", self.feature.name(), self.feature.impact(), self.error)
    }
}

/// The result of a probe. The default is a kernel that supports everything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KernelSupport {
    pub missing: Vec<MissingFeature>,
}

impl KernelSupport {
    /// The missing features that users must be told of.
    pub fn losses(&self) -> impl Iterator<Item = &MissingFeature> {
        self.missing.iter().filter(|missing| missing.feature != Feature::IntegerKeys)
    }

    /// The features that rules of this family may use.
    pub fn features(&self, family: Family) -> Features {
        self.missing.iter().filter(|missing| missing.family == family).fold(Features::ALL, |features, missing| features.without(missing.feature))
    }
}
