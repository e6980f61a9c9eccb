//! Finds the certificate authorities that this machine trusts.

use std::path::PathBuf;

/// Of Debian and Alpine, Red Hat, and macOS.
const BUNDLES: [&str; 3] = ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem"];

/// Returns the PEM of `SSL_CERT_FILE`, or else that of the system's bundle.
pub fn system_authorities() -> Result<String, String> {
    let named = std::env::var_os("SSL_CERT_FILE").filter(|file| !file.is_empty()).map(PathBuf::from);
    let file = named.or_else(|| BUNDLES.into_iter().map(PathBuf::from).find(|file| file.exists()));
    let file = file.ok_or("no CA certificates found; install ca-certificates, or set SSL_CERT_FILE")?;
    crate::files::read_certificates(&file).map_err(|error| format!("{}: {error}", file.display()))
}
