//! The metric from which alerts learn that a certificate expires soon.

use wheelhouse_base::Timestamp;

use crate::Metrics;

/// Reports when the certificate with this purpose expires.
pub fn report(metrics: &Metrics, certificate: &str, not_after: Timestamp) {
    let help = "Time at which a certificate of the process expires, by its purpose.";
    metrics.gauge("wheelhouse_certificate_expiration_timestamp_seconds", help, &[("certificate", certificate)]).set(not_after.as_secs() as f64);
}
