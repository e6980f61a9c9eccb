//! What one cluster may use on each host that runs one of its replicas.
//!
//! An operator overrides defaults in `Cluster.spec.limits`, the fleet copies that map to the replicas, and their hosts report [`Usage`] back.
//! Most defaults grow with the cluster's nodes, up to the number in the entry [`NODES`]: a tenant can create Node objects for free.
//! Limits are stored by name, so a build keeps those that it does not know.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_schema::Schema;

use super::schema as shapes;

const MIB: u64 = 1 << 20;
const TIB: u64 = 1 << 40;

/// The key in `spec.limits` for the number of nodes up to which the other limits grow. Defaults to the tenant's `spec.quota.nodes`.
pub const NODES: &str = "nodes";
const MAX_NODES: u64 = 100_000;

/// The key in `spec.limits` that [`Limits::audit_bytes`] reads.
pub const AUDIT_BYTES: &str = "auditBytes";
/// A month of a busy cluster's events at the default policy.
const DEFAULT_AUDIT_BYTES: u64 = 10 << 30;

/// Nodes are counted in steps of this size, because every new limit is reported. No limit grows in the first step.
pub const NODE_STEP: u64 = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Limit {
    /// Old versions of objects, for watches. A cluster keeps a quarter of its stored bytes if that is more.
    History,
    /// The stored size of everything that a replica compiles: definitions, admission policies and webhook configurations.
    Definitions,
    /// Request bodies and unread responses.
    Transit,
    /// Watches, logs, `exec` and other long-running requests.
    Streams,
    Connections,
    /// TLS handshakes in progress.
    Handshakes,
    /// CPU time at normal priority.
    Cpu,
}

impl Limit {
    pub const ALL: [Self; 7] = [Self::History, Self::Definitions, Self::Transit, Self::Streams, Self::Connections, Self::Handshakes, Self::Cpu];

    /// The key in `spec.limits`, and the name in `status.usage`.
    pub fn name(self) -> &'static str {
        match self {
            Self::History => "historyBytes",
            Self::Definitions => "definitionBytes",
            Self::Transit => "transitBytes",
            Self::Streams => "streams",
            Self::Connections => "connections",
            Self::Handshakes => "handshakes",
            Self::Cpu => "cpuMillicores",
        }
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|limit| limit.name() == name)
    }

    pub fn default_value(self) -> u64 {
        match self {
            // Two minutes of the lease renewals of 5,000 nodes.
            Self::History => 64 * MIB,
            // Above a cloud provider's 1,000 definitions of 100 kB.
            Self::Definitions => 128 * MIB,
            // 600 requests of 20 kB beside thousands of stalled watches.
            Self::Transit => 512 * MIB,
            Self::Streams => 20_000,
            // 5,000 nodes with a tunnel, an agent and four pods each.
            Self::Connections => 30_000,
            // At 20 ms each, 20,000 clients reconnect in under 2 s.
            Self::Handshakes => 256,
            Self::Cpu => 100,
        }
    }

    /// The default for a cluster of this many nodes.
    pub fn for_nodes(self, nodes: u64) -> u64 {
        let grown = match self {
            // A node's lease takes about 6 KiB a minute. At 5,000 nodes, this also holds over a minute of 1,000 pod writes a second.
            Self::History => nodes * (96 << 10),
            Self::Definitions => 0,
            Self::Transit => nodes * (256 << 10),
            // A node's ten watches and its pods' own, even if all of them are on one replica.
            Self::Streams => nodes * 16,
            // A tunnel, the agent's connection, and those of daemons and pods.
            Self::Connections => nodes * 8,
            Self::Handshakes => nodes / 4,
            Self::Cpu => nodes,
        };
        grown.max(self.default_value())
    }

    /// The lowest values still let `kubectl` and a node work.
    fn range(self) -> RangeInclusive<u64> {
        match self {
            Self::History => 4 * MIB..=TIB,
            Self::Definitions => MIB..=TIB,
            // One body of the largest size is charged 24 MiB.
            Self::Transit => 32 * MIB..=TIB,
            Self::Streams | Self::Connections | Self::Handshakes => 16..=1_000_000,
            Self::Cpu => 10..=1_000_000,
        }
    }

    /// Whether requests fail at the limit. At the others, old history goes, handshakes queue, or the priority falls.
    pub fn refuses(self) -> bool {
        matches!(self, Self::Definitions | Self::Transit | Self::Streams | Self::Connections)
    }
}

/// The limits that differ from their defaults.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Limits(pub BTreeMap<String, i64>);

impl Limits {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The value in effect for a cluster without nodes.
    pub fn get(&self, limit: Limit) -> u64 {
        self.explicit(limit).unwrap_or(limit.default_value())
    }

    /// The value that an operator has set.
    pub fn explicit(&self, limit: Limit) -> Option<u64> {
        self.0.get(limit.name()).and_then(|value| u64::try_from(*value).ok())
    }

    /// The number of nodes up to which limits grow.
    pub fn max_nodes(&self) -> u64 {
        self.0.get(NODES).and_then(|value| u64::try_from(*value).ok()).unwrap_or(0).min(MAX_NODES)
    }

    /// The size beyond which the audit log loses its oldest events. It is no [`Limit`], because the log is in the bucket and not on a host.
    pub fn audit_bytes(&self) -> u64 {
        self.0.get(AUDIT_BYTES).and_then(|value| u64::try_from(*value).ok()).unwrap_or(DEFAULT_AUDIT_BYTES)
    }

    /// The size that limits follow in a cluster with this many Node objects.
    pub fn counted_nodes(&self, objects: u64) -> u64 {
        objects.next_multiple_of(NODE_STEP).min(self.max_nodes())
    }

    /// Fills in [`NODES`] from the tenant's quota, if that lets any limit grow.
    pub fn with_node_quota(mut self, nodes: i64) -> Self {
        if u64::try_from(nodes).is_ok_and(|nodes| nodes > NODE_STEP) {
            self.0.entry(NODES.to_owned()).or_insert(nodes);
        }
        self
    }

    /// Checks the entries that differ from `old`. The others may come from a newer build.
    pub(super) fn validate(&self, old: &Self, path: &Path<'_>) -> Vec<FieldError> {
        let changed = self.0.iter().filter(|(name, value)| old.0.get(*name) != Some(value));
        let check = |(name, value): (&String, &i64)| {
            let others = [(NODES, 0..=MAX_NODES), (AUDIT_BYTES, MIB..=TIB)];
            let other = others.into_iter().find(|(other, _)| *other == name.as_str()).map(|(_, range)| range);
            let Some(range) = Limit::named(name).map(Limit::range).or(other) else {
                return Some(FieldError::not_supported(path, name, &[&Limit::ALL.map(Limit::name)[..], &[NODES, AUDIT_BYTES]].concat()));
            };
            let detail = format!("must be between {} and {}", range.start(), range.end());
            (!u64::try_from(*value).is_ok_and(|value| range.contains(&value))).then(|| FieldError::invalid(&path.key(name), *value, detail))
        };
        changed.filter_map(check).collect()
    }
}

/// How near one limit is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Usage {
    pub name: String,
    pub used: u64,
    pub limit: u64,
}

impl Usage {
    /// The name for the cluster's objects, whose limit is `spec.storageQuotaBytes`.
    pub const STORED_BYTES: &str = "storedBytes";

    /// The name for a replica's measured memory, whose limit is that of its whole host.
    pub const MEMORY_BYTES: &str = "memoryBytes";

    pub fn of(limit: Limit, used: u64, value: u64) -> Self {
        Self { name: limit.name().to_owned(), used, limit: value }
    }

    /// Rounded down. Can exceed 100.
    pub fn percent(&self) -> u64 {
        self.used.saturating_mul(100) / self.limit.max(1)
    }
}

pub(super) fn usage_schema() -> Schema {
    shapes::map_list(shapes::structure([("name", shapes::string()), ("used", shapes::int()), ("limit", shapes::int())]), "name")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits(entries: &[(&str, i64)]) -> Limits {
        Limits(entries.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect())
    }

    #[test]
    fn unset_limits_have_valid_defaults() {
        let set = limits(&[("streams", 50)]);
        assert_eq!((set.get(Limit::Streams), set.get(Limit::Transit)), (50, 512 << 20));
        assert!(Limit::ALL.iter().all(|limit| limit.range().contains(&limit.default_value())));
    }

    #[test]
    fn limits_follow_the_nodes_up_to_the_operators_bound() {
        assert!(Limit::ALL.iter().all(|limit| limit.for_nodes(NODE_STEP) == limit.default_value()));
        assert_eq!(Limits::default().with_node_quota(20), Limits::default());
        assert_eq!(Limits::default().counted_nodes(9000), 0);
        let allowed = Limits::default().with_node_quota(4950);
        assert_eq!([0, 101, 9000].map(|objects| allowed.counted_nodes(objects)), [0, 200, 4950]);
        assert_eq!(limits(&[(NODES, 0)]).with_node_quota(5000).counted_nodes(5000), 0);
        assert_eq!((Limit::Streams.for_nodes(5000), Limit::Connections.for_nodes(5000)), (80_000, 40_000));
        let errors = |nodes| limits(&[(NODES, nodes)]).validate(&Limits::default(), &Path::new("limits")).len();
        assert_eq!([-1, 5000, 100_001].map(errors), [1, 0, 1]);
    }

    #[test]
    fn unknown_names_and_values_out_of_range_are_refused_unless_stored() {
        let new = limits(&[("connections", 16), ("streams", -1), ("transitBytes", 512), ("watchers", 100)]);
        let errors = new.validate(&Limits::default(), &Path::new("limits"));
        let fields: Vec<&str> = errors.iter().map(|error| error.field.as_str()).collect();
        assert_eq!(fields, ["limits[streams]", "limits[transitBytes]", "limits"]);
        assert!(errors[2].body().contains("\"streams\""), "{}", errors[2].body());
        assert!(new.validate(&new, &Path::new("limits")).is_empty());
        let audit = |bytes| limits(&[(AUDIT_BYTES, bytes)]);
        assert_eq!([0, 1 << 30].map(|bytes| audit(bytes).validate(&Limits::default(), &Path::new("limits")).len()), [1, 0]);
        assert_eq!((audit(1 << 30).audit_bytes(), Limits::default().audit_bytes()), (1 << 30, 10 << 30));
    }
}
