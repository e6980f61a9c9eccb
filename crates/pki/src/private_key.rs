//! Private keys as other tools write them: kubeadm's are RSA in PKCS #1, and k3s's are P-256 in SEC 1. Bundles hold PKCS #8.

use aws_lc_rs::encoding::{AsDer, Pkcs8V1Der, PublicKeyX509Der};
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::KeyPair as RsaKeyPair;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, KeyPair as _, RSA_PKCS1_SHA256};
use rustls_pki_types::PrivateKeyDer;
use rustls_pki_types::pem::PemObject;
use x509_cert::AlgorithmIdentifier;
use x509_cert::der::Any;
use x509_cert::der::oid::db::rfc5912;

use crate::encode::{ECDSA_SHA256, Signer};
use crate::{EcKey, KeyError, pem};

/// An RSA-4096 key takes about 2,380 bytes. Shared processes check and use these keys, and a larger one would cost them too much.
const MAX_KEY_BYTES: usize = 2_500;

/// An RSA key of 2048 to 4096 bits, or a P-256 key.
pub(crate) enum PrivateKey {
    Ec(EcKey),
    Rsa { pair: RsaKeyPair, pkcs8: Vec<u8>, spki: Vec<u8> },
}

impl PrivateKey {
    /// Reads the first private key of a PEM file, in PKCS #1, PKCS #8 or SEC 1.
    pub fn from_pem(text: &str) -> Result<Self, KeyError> {
        let key = PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|_| KeyError::NoKey)?;
        let der = key.secret_der();
        if der.len() > MAX_KEY_BYTES {
            return Err(KeyError::WrongKind);
        }
        if let Ok(pair) = EcdsaKeyPair::from_private_key_der(&ECDSA_P256_SHA256_ASN1_SIGNING, der) {
            return EcKey::of(pair).map(Self::Ec);
        }
        let pair = RsaKeyPair::from_pkcs8(der).or_else(|_| RsaKeyPair::from_der(der)).map_err(|_| KeyError::WrongKind)?;
        let pkcs8: Pkcs8V1Der<'_> = pair.as_der().map_err(|_| KeyError::Sign)?;
        let spki: PublicKeyX509Der<'_> = pair.public_key().as_der().map_err(|_| KeyError::Sign)?;
        Ok(Self::Rsa { pkcs8: pkcs8.as_ref().to_vec(), spki: spki.as_ref().to_vec(), pair })
    }

    /// A PKCS #8 `PRIVATE KEY` block.
    pub fn to_pem(&self) -> String {
        match self {
            Self::Ec(key) => key.to_pem(),
            Self::Rsa { pkcs8, .. } => pem::encode("PRIVATE KEY", pkcs8),
        }
    }

    /// SubjectPublicKeyInfo.
    pub fn public_key_der(&self) -> Vec<u8> {
        match self {
            Self::Ec(key) => key.public_key_der(),
            Self::Rsa { spki, .. } => spki.clone(),
        }
    }
}

impl Signer for PrivateKey {
    fn algorithm(&self) -> AlgorithmIdentifier {
        match self {
            Self::Ec(_) => ECDSA_SHA256,
            // RFC 4055, section 5, requires the parameters to be NULL.
            Self::Rsa { .. } => AlgorithmIdentifier { oid: rfc5912::SHA_256_WITH_RSA_ENCRYPTION, parameters: Some(Any::null()) },
        }
    }

    fn signature(&self, message: &[u8]) -> Result<Vec<u8>, KeyError> {
        match self {
            Self::Ec(key) => key.sign(message),
            Self::Rsa { pair, .. } => {
                let mut signature = vec![0; pair.public_modulus_len()];
                pair.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), message, &mut signature).map_err(|_| KeyError::Sign)?;
                Ok(signature)
            }
        }
    }
}

impl std::fmt::Debug for PrivateKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("PrivateKey")
    }
}
