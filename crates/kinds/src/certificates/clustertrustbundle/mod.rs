//! ClusterTrustBundle: CA certificates that pods mount, by the bundle's name or by its signer and labels.

mod types;

pub use types::{ClusterTrustBundle, ClusterTrustBundleSpec};
