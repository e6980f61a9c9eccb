//! Private keys that sign certificates and requests: generated here, or read as other tools write them.
//!
//! kubeadm's are RSA in PKCS #1, and k3s's are P-256 in SEC 1. Bundles hold PKCS #8.

use aws_lc_rs::encoding::{AsDer, Pkcs8V1Der, PublicKeyX509Der};
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::{KeyPair as RsaKeyPair, KeySize};
use aws_lc_rs::signature::{self, EcdsaKeyPair, EcdsaSigningAlgorithm, Ed25519KeyPair, KeyPair as _};
use rustls_pki_types::PrivateKeyDer;
use rustls_pki_types::pem::PemObject;
use x509_cert::AlgorithmIdentifier;
use x509_cert::der::Any;
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::oid::db::{rfc5912, rfc8410};

use crate::encode::Signer;
use crate::{KeyError, pem};

/// An RSA-4096 key takes about 2,380 bytes. Shared processes check and use these keys, and a larger one would cost them too much.
const MAX_KEY_BYTES: usize = 2_500;

#[derive(derive_more::Debug)]
#[debug("PrivateKey")]
pub(crate) struct PrivateKey {
    pair: Pair,
    pem: String,
    public_key: Vec<u8>,
}

impl PrivateKey {
    /// `key_type` is one of [`PodKey::TYPES`](crate::PodKey::TYPES). An RSA key takes seconds of CPU.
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
        pair.and_then(Self::new).map_err(|_| KeyError::Generate)
    }

    /// Reads the first private key of a PEM file, in PKCS #1, PKCS #8 or SEC 1: RSA of 2048 to 4096 bits, or P-256.
    pub fn from_pem(text: &str) -> Result<Self, KeyError> {
        let key = PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|_| KeyError::NoKey)?;
        let der = key.secret_der();
        if der.len() > MAX_KEY_BYTES {
            return Err(KeyError::WrongKind);
        }
        let pair = match EcdsaKeyPair::from_private_key_der(&signature::ECDSA_P256_SHA256_ASN1_SIGNING, der) {
            Ok(pair) => Pair::Ecdsa(pair, rfc5912::ECDSA_WITH_SHA_256),
            Err(_) => Pair::Rsa(RsaKeyPair::from_pkcs8(der).or_else(|_| RsaKeyPair::from_der(der)).map_err(|_| KeyError::WrongKind)?),
        };
        Self::new(pair).map_err(|_| KeyError::Sign)
    }

    /// A PKCS #8 `PRIVATE KEY` block.
    pub fn to_pem(&self) -> String {
        self.pem.clone()
    }

    /// SubjectPublicKeyInfo.
    pub fn public_key_der(&self) -> Vec<u8> {
        self.public_key.clone()
    }

    fn new(pair: Pair) -> Result<Self, Unspecified> {
        let (pem, public_key) = pair.encoded()?;
        Ok(Self { pair, pem, public_key: public_key.as_ref().to_vec() })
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

impl Signer for PrivateKey {
    fn algorithm(&self) -> AlgorithmIdentifier {
        match &self.pair {
            // RFC 4055, section 5, requires the parameters to be NULL.
            Pair::Rsa(_) => AlgorithmIdentifier { oid: rfc5912::SHA_256_WITH_RSA_ENCRYPTION, parameters: Some(Any::null()) },
            Pair::Ecdsa(_, oid) => AlgorithmIdentifier { oid: *oid, parameters: None },
            Pair::Ed25519(_) => AlgorithmIdentifier { oid: rfc8410::ID_ED_25519, parameters: None },
        }
    }

    fn signature(&self, message: &[u8]) -> Result<Vec<u8>, KeyError> {
        let random = SystemRandom::new();
        let signed = match &self.pair {
            Pair::Rsa(pair) => {
                let mut bytes = vec![0; pair.public_modulus_len()];
                pair.sign(&signature::RSA_PKCS1_SHA256, &random, message, &mut bytes).map(|()| bytes)
            }
            Pair::Ecdsa(pair, _) => pair.sign(&random, message).map(|signed| signed.as_ref().to_vec()),
            Pair::Ed25519(pair) => pair.try_sign(message).map(|signed| signed.as_ref().to_vec()),
        };
        signed.map_err(|_| KeyError::Sign)
    }
}
