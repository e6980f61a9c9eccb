//! The keys of `podCertificate` volumes (KEP-4317). A kubelet generates one for each certificate, and sends only the request.

use aws_lc_rs::encoding::{AsDer, Pkcs8V1Der, PublicKeyX509Der};
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::{KeyPair as RsaKeyPair, KeySize};
use aws_lc_rs::signature::{self, EcdsaKeyPair, EcdsaSigningAlgorithm, Ed25519KeyPair, KeyPair as _};
use x509_cert::AlgorithmIdentifier;
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::oid::db::{rfc5912, rfc8410};
use x509_cert::der::{Any, Decode, Encode};
use x509_cert::request::{CertReqInfo, Version};

use crate::encode::{self, Signer, cannot_sign};
use crate::{KeyError, pem};

/// A new private key, and the proof that its holder has it. It has no `Debug`, so that no log carries it.
pub struct PodKey {
    /// A PKCS#8 `PRIVATE KEY` block.
    pub pem: String,
    /// A PKCS#10 request with an empty subject, as DER.
    pub request: Vec<u8>,
}

impl PodKey {
    /// The values of `keyType`.
    pub const TYPES: [&str; 6] = ["RSA3072", "RSA4096", "ECDSAP256", "ECDSAP384", "ECDSAP521", "ED25519"];

    /// An RSA key takes seconds of CPU.
    pub fn generate(key_type: &str) -> Result<Self, KeyError> {
        let ecdsa = |curve: &'static EcdsaSigningAlgorithm, oid| EcdsaKeyPair::generate(curve).map(|pair| Pair::Ecdsa(pair, oid));
        let pair = match key_type {
            "RSA3072" => RsaKeyPair::generate(KeySize::Rsa3072).map(Pair::Rsa),
            "RSA4096" => RsaKeyPair::generate(KeySize::Rsa4096).map(Pair::Rsa),
            "ECDSAP256" => ecdsa(&signature::ECDSA_P256_SHA256_ASN1_SIGNING, rfc5912::ECDSA_WITH_SHA_256),
            "ECDSAP384" => ecdsa(&signature::ECDSA_P384_SHA384_ASN1_SIGNING, rfc5912::ECDSA_WITH_SHA_384),
            "ECDSAP521" => ecdsa(&signature::ECDSA_P521_SHA512_ASN1_SIGNING, rfc5912::ECDSA_WITH_SHA_512),
            "ED25519" => Ed25519KeyPair::generate().map(Pair::Ed25519),
            _ => return Err(KeyError::WrongKind),
        };
        let pair = pair.map_err(|_| KeyError::Generate)?;
        let (pem, public_key) = pair.encoded().map_err(|_| KeyError::Generate)?;
        let public_key = Decode::from_der(public_key.as_ref()).map_err(cannot_sign)?;
        let info = CertReqInfo { version: Version::V1, subject: Default::default(), public_key, attributes: Default::default() };
        Ok(Self { pem, request: encode::signed(&info.to_der().map_err(cannot_sign)?, &pair)? })
    }
}

enum Pair {
    Rsa(RsaKeyPair),
    /// With its signature algorithm.
    Ecdsa(EcdsaKeyPair, ObjectIdentifier),
    Ed25519(Ed25519KeyPair),
}

impl Pair {
    /// The private key as PEM, and the public key. Version 1 of PKCS#8, because OpenSSL does not read version 2.
    fn encoded(&self) -> Result<(String, PublicKeyX509Der<'static>), Unspecified> {
        let block = |pkcs8: &[u8]| pem::encode("PRIVATE KEY", pkcs8);
        Ok(match self {
            Self::Rsa(pair) => {
                let pkcs8: Pkcs8V1Der<'_> = pair.as_der()?;
                (block(pkcs8.as_ref()), pair.public_key().as_der()?)
            }
            Self::Ecdsa(pair, _) => (block(pair.to_pkcs8v1()?.as_ref()), pair.public_key().as_der()?),
            Self::Ed25519(pair) => (block(pair.to_pkcs8v1()?.as_ref()), pair.public_key().as_der()?),
        })
    }
}

impl Signer for Pair {
    fn algorithm(&self) -> AlgorithmIdentifier {
        match self {
            Self::Rsa(_) => AlgorithmIdentifier { oid: rfc5912::SHA_256_WITH_RSA_ENCRYPTION, parameters: Some(Any::null()) },
            Self::Ecdsa(_, oid) => AlgorithmIdentifier { oid: *oid, parameters: None },
            Self::Ed25519(_) => AlgorithmIdentifier { oid: rfc8410::ID_ED_25519, parameters: None },
        }
    }

    fn signature(&self, message: &[u8]) -> Result<Vec<u8>, KeyError> {
        let random = SystemRandom::new();
        let signed = match self {
            Self::Rsa(pair) => {
                let mut bytes = vec![0; pair.public_modulus_len()];
                pair.sign(&signature::RSA_PKCS1_SHA256, &random, message, &mut bytes).map(|()| bytes)
            }
            Self::Ecdsa(pair, _) => pair.sign(&random, message).map(|signed| signed.as_ref().to_vec()),
            Self::Ed25519(pair) => pair.try_sign(message).map(|signed| signed.as_ref().to_vec()),
        };
        signed.map_err(|_| KeyError::Sign)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{check_stub_request, pem_blocks};

    #[test]
    fn every_key_type_signs_a_request_that_the_api_accepts() {
        for key_type in PodKey::TYPES {
            let key = PodKey::generate(key_type).unwrap();
            assert_eq!(pem_blocks(&key.pem)[0].label, "PRIVATE KEY", "{key_type}");
            assert!(check_stub_request(&key.request).is_ok(), "{key_type}");
        }
        assert!(matches!(PodKey::generate("RSA1024"), Err(KeyError::WrongKind)));
    }
}
