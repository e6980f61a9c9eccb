//! Keys and certificates: making them, reading them, and deciding when they are due. No I/O; what is random here is key material.
//!
//! ```text
//! operator CA ─signs─▶ host certificates (server + client), endpoints' client certificates
//!     └ is the system cluster's CA too, so that a host's certificate also authenticates it at the system API
//! cluster bundle: cluster CA, front-proxy CA, service-account key, data key       one per cluster, stored wrapped
//!     └ cluster CA ─signs─▶ API serving certificate (issued by each host for itself), clients, nodes
//! ```
//!
//! Certificates are written with `x509-cert` and read with `x509-parser`.
//! EC keys are P-256, service-account keys RSA-2048 (cloud identity providers verify RS256). An imported cluster brings its own, RSA or P-256.

mod authority;
mod bundle;
mod certificate;
pub mod certificate_chain;
pub mod certificate_form;
mod certificate_names;
mod encode;
mod handover;
mod import;
mod key_pair;
mod keys;
mod kubeconfig;
mod loopback;
mod names;
mod pem;
mod pod_key;
mod private_key;
mod request;
mod rotation;
mod seal;
mod signature;
mod stub_request;
mod verify;

pub use authority::{Authority, AuthorityError, KeyUses, Leaf, Usage};
pub use bundle::{BundleError, ClusterBundle, SERVING_LIFE};
pub use certificate::{CertificateError, CertificateInfo, Validity, email_addresses, is_signed_by, sha256_hex, spki_hash};
pub use handover::{Handover, KeyPair, SharedKey};
pub use import::{IMPORTED_KEYS_ANNOTATION, ImportError, ImportField, ImportProblem, ImportedKeys};
pub use key_pair::{KeyPairError, check_key_pair};
pub use keys::{EcKey, KeyError, RsaKey};
pub use kubeconfig::{Credential, Kubeconfig, cluster_info};
pub use loopback::{cluster_at, loopback_address};
pub use names::{API_SERVICE_ADDRESS, server_names};
pub use pem::{PemBlock, SavedCertificatesError, certificates_from_pem, certificates_to_pem, pem_blocks, saved_certificates};
pub use pod_key::PodKey;
pub use request::{CertificateRequest, RequestError};
pub use rotation::{KeyKind, SIGNING_CAS_ANNOTATION, Stage, TRUSTED_CAS_ANNOTATION};
pub use seal::{SealError, SealingKey};
pub use signature::detached_signature;
pub use stub_request::{StubRequestError, check_stub_request};

/// A subject as Kubernetes reads it: the common name is the user, each organisation a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subject {
    pub common_name: String,
    pub organizations: Vec<String>,
}

impl Subject {
    pub fn new(common_name: impl Into<String>, organizations: &[&str]) -> Self {
        Self { common_name: common_name.into(), organizations: organizations.iter().map(|o| (*o).to_owned()).collect() }
    }
}

/// A subject alternative name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AltName {
    /// May be a wildcard of one label, `*.example.org`.
    Dns(String),
    Ip(std::net::IpAddr),
}
