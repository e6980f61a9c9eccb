//! `certificates.k8s.io/v1`.

pub mod certificatesigningrequest;
pub mod clustertrustbundle;
pub(crate) mod names;
pub mod podcertificaterequest;
