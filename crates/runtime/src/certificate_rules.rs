//! What Go's `crypto/x509` requires of each certificate in a server's chain.

use rustls::CertificateError;
use rustls::pki_types::UnixTime;
use wheelhouse_pki::Usage;
use wheelhouse_pki::certificate_chain::allows;
use wheelhouse_pki::certificate_form::{self, is_understood, is_valid_subject};
use x509_parser::prelude::X509Certificate;

/// Go ends the handshake if this fails for any certificate that the server sends.
pub(crate) fn parse(der: &[u8]) -> Result<X509Certificate<'_>, CertificateError> {
    certificate_form::parse(der)
        .filter(|certificate| certificate.extensions_map().is_ok() && is_valid_subject(certificate.issuer()))
        .ok_or(CertificateError::BadEncoding)
}

/// Parses a certificate that may be part of a TLS server's chain at `now`.
pub(crate) fn usable(der: &[u8], now: UnixTime) -> Result<X509Certificate<'_>, CertificateError> {
    let certificate = parse(der)?;
    if !is_understood(&certificate) {
        return Err(CertificateError::UnhandledCriticalExtension);
    }
    let now = seconds(now);
    if now < certificate.validity().not_before.timestamp() {
        return Err(CertificateError::NotValidYet);
    }
    if now > certificate.validity().not_after.timestamp() {
        return Err(CertificateError::Expired);
    }
    if allows(&certificate, Usage::Server) { Ok(certificate) } else { Err(CertificateError::InvalidPurpose) }
}

pub(crate) fn seconds(time: UnixTime) -> i64 {
    i64::try_from(time.as_secs()).unwrap_or(i64::MAX)
}
