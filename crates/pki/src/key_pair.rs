//! Checks that a PEM certificate and a PEM private key belong together, with the messages of Go's `tls.X509KeyPair`.

use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_ASN1_SIGNING, ECDSA_P384_SHA384_ASN1_SIGNING, ECDSA_P521_SHA512_ASN1_SIGNING, EcdsaKeyPair, Ed25519KeyPair, KeyPair,
};
use x509_parser::asn1_rs::{Any, Tag};
use x509_parser::prelude::{FromDer, X509Certificate};
use x509_parser::public_key::PublicKey;

use crate::pem_blocks;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyPairError {
    #[error("tls: failed to find any PEM data in {0} input")]
    NotPem(&'static str),
    #[error("tls: failed to find certificate PEM data in certificate input, but did find a private key; PEM inputs may have been switched")]
    KeyAsCertificate,
    #[error("tls: failed to find \"CERTIFICATE\" PEM block in certificate input after skipping PEM blocks of the following types: [{0}]")]
    CertificateNotFound(String),
    #[error("tls: found a certificate rather than a key in the PEM for the private key")]
    CertificateAsKey,
    #[error("tls: failed to find PEM block with type ending in \"PRIVATE KEY\" in key input after skipping PEM blocks of the following types: [{0}]")]
    KeyNotFound(String),
    #[error("x509: malformed certificate")]
    MalformedCertificate,
    #[error("tls: failed to parse private key")]
    MalformedKey,
    #[error("tls: private key type does not match public key type")]
    AlgorithmMismatch,
    #[error("tls: private key does not match public key")]
    Mismatch,
}

#[derive(PartialEq)]
enum Algorithm {
    Rsa,
    Ecdsa,
    Ed25519,
}

/// Compares the first certificate with the first private key (RSA, ECDSA or Ed25519; PKCS #1, PKCS #8 or SEC 1).
pub fn check_key_pair(certificate_pem: &[u8], key_pem: &[u8]) -> Result<(), KeyPairError> {
    let is_key = |label: &str| label.ends_with("PRIVATE KEY");
    let certificate = find_block(certificate_pem, |label| label == "CERTIFICATE").map_err(|skipped| match skipped.as_slice() {
        [] => KeyPairError::NotPem("certificate"),
        [label] if is_key(label) => KeyPairError::KeyAsCertificate,
        _ => KeyPairError::CertificateNotFound(skipped.join(" ")),
    })?;
    let key = find_block(key_pem, is_key).map_err(|skipped| match skipped.as_slice() {
        [] => KeyPairError::NotPem("key"),
        [label] if label == "CERTIFICATE" => KeyPairError::CertificateAsKey,
        _ => KeyPairError::KeyNotFound(skipped.join(" ")),
    })?;
    let (_, certificate) = X509Certificate::from_der(&certificate).map_err(|_| KeyPairError::MalformedCertificate)?;
    let (algorithm, public) = public_key_of(&key).ok_or(KeyPairError::MalformedKey)?;
    let info = certificate.public_key();
    let (expected_algorithm, expected) = match info.parsed() {
        Ok(PublicKey::RSA(rsa)) => (Algorithm::Rsa, rsa.modulus.to_vec()),
        Ok(PublicKey::EC(point)) => (Algorithm::Ecdsa, point.data().to_vec()),
        _ => (Algorithm::Ed25519, info.subject_public_key.data.to_vec()),
    };
    if algorithm != expected_algorithm {
        return Err(KeyPairError::AlgorithmMismatch);
    }
    if public == expected { Ok(()) } else { Err(KeyPairError::Mismatch) }
}

/// Returns the first well-formed block with a wanted label, or else the labels of the other blocks.
fn find_block(pem: &[u8], wanted: impl Fn(&str) -> bool) -> Result<Vec<u8>, Vec<String>> {
    let mut skipped = Vec::new();
    for block in pem_blocks(&String::from_utf8_lossy(pem)) {
        if wanted(block.label) {
            return Ok(block.der);
        }
        skipped.push(block.label.to_owned());
    }
    Err(skipped)
}

fn public_key_of(der: &[u8]) -> Option<(Algorithm, Vec<u8>)> {
    // The modulus is read, not verified: the cost of checking an RSA key depends on a size that the client chooses.
    let modulus = element(der, 1, Tag::Integer).or_else(|| element(element(der, 2, Tag::OctetString)?, 1, Tag::Integer));
    if let Some(modulus) = modulus {
        return Some((Algorithm::Rsa, modulus.to_vec()));
    }
    let curves = [&ECDSA_P256_SHA256_ASN1_SIGNING, &ECDSA_P384_SHA384_ASN1_SIGNING, &ECDSA_P521_SHA512_ASN1_SIGNING];
    if let Some(pair) = curves.into_iter().find_map(|curve| EcdsaKeyPair::from_private_key_der(curve, der).ok()) {
        return Some((Algorithm::Ecdsa, pair.public_key().as_ref().to_vec()));
    }
    let pair = Ed25519KeyPair::from_pkcs8_maybe_unchecked(der).ok()?;
    Some((Algorithm::Ed25519, pair.public_key().as_ref().to_vec()))
}

/// The content of an element of a DER sequence, if it has the given tag.
fn element(der: &[u8], index: usize, tag: Tag) -> Option<&[u8]> {
    let (_, sequence) = Any::from_der(der).ok().filter(|(_, outer)| outer.tag() == Tag::Sequence)?;
    let mut rest = sequence.data;
    for _ in 0..index {
        rest = Any::from_der(rest).ok()?.0;
    }
    let (_, element) = Any::from_der(rest).ok()?;
    (element.tag() == tag).then_some(element.data)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use wheelhouse_base::Timestamp;

    use super::*;
    use crate::{Authority, EcKey, RsaKey, Validity, pem};

    #[test]
    fn only_the_certificates_own_key_is_accepted() {
        let authority = Authority::create("test", Validity::lasting(Timestamp::from_secs(1_700_000_000), Duration::from_secs(60))).unwrap();
        let certificate = authority.certificate_pem();
        let key = authority.key_pem();
        let check = |certificate: &str, key: &str| check_key_pair(certificate.as_bytes(), key.as_bytes());
        assert_eq!(check(&certificate, &key), Ok(()));
        assert_eq!(check(&format!("{key}{certificate}"), &key.replace('\n', "\r\n")), Ok(()));
        assert_eq!(check(&certificate, &EcKey::generate().unwrap().to_pem()), Err(KeyPairError::Mismatch));
        assert_eq!(check(&certificate, &RsaKey::generate().unwrap().to_pem()), Err(KeyPairError::AlgorithmMismatch));
        assert_eq!(check(&key, &certificate), Err(KeyPairError::KeyAsCertificate));
        assert_eq!(check(&certificate, &certificate), Err(KeyPairError::CertificateAsKey));
        assert_eq!(check(&certificate, ""), Err(KeyPairError::NotPem("key")));
        assert_eq!(check(&certificate, &pem::encode("PRIVATE KEY", b"x")), Err(KeyPairError::MalformedKey));
        assert_eq!(check(&pem::encode("CERTIFICATE", b"x"), &key), Err(KeyPairError::MalformedCertificate));
    }
}
