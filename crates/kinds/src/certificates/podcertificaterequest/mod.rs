//! PodCertificateRequest: a kubelet asks a signer for the certificate of a pod's `podCertificate` volume.

mod types;

pub use types::{DENIED, FAILED, ISSUED, PodCertificateRequest, PodCertificateRequestSpec, PodCertificateRequestStatus};
