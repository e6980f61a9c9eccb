//! The keys of `podCertificate` volumes (KEP-4317). A kubelet generates one for each certificate, and sends only the request.

use x509_cert::der::{Decode, Encode};
use x509_cert::request::{CertReqInfo, Version};

use crate::KeyError;
use crate::encode::{self, cannot_sign};
use crate::private_key::PrivateKey;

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
        let key = PrivateKey::generate(key_type)?;
        let public_key = Decode::from_der(&key.public_key_der()).map_err(cannot_sign)?;
        let info = CertReqInfo { version: Version::V1, subject: Default::default(), public_key, attributes: Default::default() };
        Ok(Self { pem: key.to_pem(), request: encode::signed(&info.to_der().map_err(cannot_sign)?, &key)? })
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
