//! What Go's `crypto/x509` requires of each certificate in a server's chain.

use rustls::CertificateError;
use rustls::pki_types::UnixTime;
use wheelhouse_pki::certificate_form::{self, is_understood, is_valid_subject};
use x509_parser::prelude::{X509Certificate, X509Version};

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
    let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
    if now < certificate.validity().not_before.timestamp() {
        return Err(CertificateError::NotValidYet);
    }
    if now > certificate.validity().not_after.timestamp() {
        return Err(CertificateError::Expired);
    }
    let is_for_servers = certificate.extended_key_usage().is_ok_and(|usage| usage.is_none_or(|usage| usage.value.server_auth || usage.value.any));
    if is_for_servers { Ok(certificate) } else { Err(CertificateError::InvalidPurpose) }
}

/// Whether it may sign certificates. Version 1 has no extensions to say so.
pub(crate) fn may_sign(certificate: &X509Certificate<'_>) -> bool {
    let has_usage = certificate.key_usage().is_ok_and(|usage| usage.is_none_or(|usage| usage.value.key_cert_sign()));
    has_usage && (certificate.is_ca() || certificate.version() != X509Version::V3)
}

/// How many intermediates may follow it; `None` for any number.
pub(crate) fn path_length(certificate: &X509Certificate<'_>) -> Option<usize> {
    certificate.basic_constraints().ok()??.value.path_len_constraint?.try_into().ok()
}
