//! TLS that takes any certificate: an HTTPS probe asks whether somebody answers, and pods' certificates are their own affair.

use std::sync::Arc;

use rustls::ClientConfig;
use wheelhouse_runtime::tls::unverified_client_config;

pub fn accept_any() -> Arc<ClientConfig> {
    unverified_client_config(&[]).expect("the provider has cipher suites for the default versions")
}
