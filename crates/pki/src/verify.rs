//! Checks the signatures of certificates and certificate requests.

use aws_lc_rs::signature::{self, EcdsaVerificationAlgorithm, UnparsedPublicKey};
use x509_parser::asn1_rs::BitString;
use x509_parser::oid_registry::{self as oids, Oid};
use x509_parser::prelude::{AlgorithmIdentifier, SubjectPublicKeyInfo, X509Certificate};

/// The curves and signatures that Go verifies and `x509-parser` does not.
const MORE_ECDSA: [(Oid<'static>, Oid<'static>, &EcdsaVerificationAlgorithm); 5] = [
    (oids::OID_EC_P256, oids::OID_SIG_ECDSA_WITH_SHA512, &signature::ECDSA_P256_SHA512_ASN1),
    (oids::OID_NIST_EC_P384, oids::OID_SIG_ECDSA_WITH_SHA512, &signature::ECDSA_P384_SHA512_ASN1),
    (oids::OID_NIST_EC_P521, oids::OID_SIG_ECDSA_WITH_SHA256, &signature::ECDSA_P521_SHA256_ASN1),
    (oids::OID_NIST_EC_P521, oids::OID_SIG_ECDSA_WITH_SHA384, &signature::ECDSA_P521_SHA384_ASN1),
    (oids::OID_NIST_EC_P521, oids::OID_SIG_ECDSA_WITH_SHA512, &signature::ECDSA_P521_SHA512_ASN1),
];

/// Whether the key of `issuer` signed `child`. SHA-1 is accepted.
pub(crate) fn is_signed_by(child: &X509Certificate<'_>, issuer: &X509Certificate<'_>) -> bool {
    verifies(issuer.public_key(), &child.signature_algorithm, &child.signature_value, child.tbs_certificate.as_ref())
}

/// Whether `signature` is that of `key` over `message`.
pub(crate) fn verifies(key: &SubjectPublicKeyInfo<'_>, algorithm: &AlgorithmIdentifier<'_>, signature: &BitString<'_>, message: &[u8]) -> bool {
    let name = &algorithm.algorithm;
    let curve = key.algorithm.parameters.as_ref().and_then(|parameters| parameters.as_oid().ok());
    match MORE_ECDSA.iter().find(|(known_curve, known, _)| curve.as_ref() == Some(known_curve) && name == known) {
        Some((.., ecdsa)) => UnparsedPublicKey::new(*ecdsa, &key.subject_public_key.data).verify(message, &signature.data).is_ok(),
        None => x509_parser::verify::verify_signature(key, algorithm, signature, message).is_ok(),
    }
}
