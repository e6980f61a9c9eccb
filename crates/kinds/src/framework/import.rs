//! A kind's part in an import of another cluster's etcd snapshot.

use serde_json::Value;

/// The reason to skip an object that every control plane has its own copy of.
pub const RECREATED: &str = "objects that the new control plane creates for itself";

/// The reason to skip the record of an API server's identity.
pub const SERVER_LEASES: &str = "leases of the old API servers";

/// Where a kind departs from the generic import.
#[derive(Clone, Copy)]
pub struct Import {
    /// The reason to leave an object out. The report counts the objects of each reason.
    pub skip: fn(&Value) -> Option<&'static str>,
    /// Whether an object is imported although it is a credential of the old cluster.
    pub keeps_credential: fn(&Value) -> bool,
    /// Turns a stored object into one that can be validated as new. The result is not stored.
    pub as_created: fn(&mut Value),
    /// Kubernetes has always validated its addresses strictly. Other kinds may hold ambiguous ones
    /// from before 1.36 (KEP-4858).
    pub has_strict_addresses: bool,
}

impl Import {
    pub(crate) const DEFAULT: Self = Self { skip: |_| None, keeps_credential: |_| false, as_created: |_| {}, has_strict_addresses: false };

    pub(crate) const STRICT_ADDRESSES: Self = Self { has_strict_addresses: true, ..Self::DEFAULT };
}
