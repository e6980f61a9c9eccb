//! The PKCS#10 request in a PodCertificateRequest. Only its public key and its signature count.

use x509_parser::certification_request::X509CertificationRequest;
use x509_parser::prelude::FromDer;
use x509_parser::public_key::PublicKey;

use crate::verify::verifies;

const ED25519: &str = "1.3.101.112";
const P224: &str = "1.3.132.0.33";
const P256: &str = "1.2.840.10045.3.1.7";
const P384: &str = "1.3.132.0.34";
const P521: &str = "1.3.132.0.35";

/// Why a request is refused. The messages are kube-apiserver's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StubRequestError {
    #[error("must be a valid PKCS#10 CSR")]
    Malformed,
    /// P-224, the only other curve that Go reads.
    #[error("elliptic public keys must use curve P256, P384, or P521")]
    SmallCurve,
    #[error("RSA keys must have modulus size 3072 or 4096")]
    ModulusSize { bits: usize },
    #[error("unknown public key type; supported types are Ed25519, ECDSA, and RSA")]
    KeyType,
    #[error("invalid signature")]
    Signature,
}

/// Returns the SubjectPublicKeyInfo of a request (DER) that is signed by its own key: RSA 3072 or 4096, ECDSA P-256, P-384 or P-521, or Ed25519.
pub fn check_stub_request(request_der: &[u8]) -> Result<Vec<u8>, StubRequestError> {
    let Ok(([], request)) = X509CertificationRequest::from_der(request_der) else { return Err(StubRequestError::Malformed) };
    let key = &request.certification_request_info.subject_pki;
    let is_signed = match key.parsed().map_err(|_| StubRequestError::Malformed)? {
        PublicKey::RSA(rsa) => match 8 * rsa.modulus.iter().skip_while(|byte| **byte == 0).count() {
            3072 | 4096 => request.verify_signature().is_ok(),
            bits => return Err(StubRequestError::ModulusSize { bits }),
        },
        PublicKey::EC(_) => match key.algorithm.parameters.as_ref().and_then(|curve| curve.as_oid().ok()).map(|oid| oid.to_id_string()).as_deref() {
            Some(P256 | P384) => request.verify_signature().is_ok(),
            Some(P521) => verifies(key, &request.signature_algorithm, &request.signature_value, request.certification_request_info.raw),
            Some(P224) => return Err(StubRequestError::SmallCurve),
            _ => return Err(StubRequestError::Malformed),
        },
        _ if key.algorithm.algorithm.to_id_string() == ED25519 => request.verify_signature().is_ok(),
        _ => return Err(StubRequestError::KeyType),
    };
    if is_signed { Ok(key.raw.to_vec()) } else { Err(StubRequestError::Signature) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pem_blocks;

    /// Requests with an empty subject that `openssl req` wrote. Each block is labelled with its key's type.
    fn request(key: &str) -> Vec<u8> {
        pem_blocks(include_str!("../testdata/stub_requests.pem")).into_iter().find(|block| block.label == key).unwrap().der
    }

    #[test]
    fn each_key_type_of_a_kubelet_passes_only_with_its_own_signature() {
        for key in ["RSA3072", "RSA4096", "P256", "P384", "P521", "ED25519"] {
            let mut der = request(key);
            let public_key = check_stub_request(&der).unwrap();
            assert!(der.windows(public_key.len()).any(|part| part == public_key), "{key}");
            *der.last_mut().unwrap() ^= 1;
            assert_eq!(check_stub_request(&der), Err(StubRequestError::Signature), "{key}");
        }
    }

    #[test]
    fn other_keys_and_malformed_requests_are_refused() {
        assert_eq!(check_stub_request(&request("RSA2048")), Err(StubRequestError::ModulusSize { bits: 2048 }));
        assert_eq!(check_stub_request(&request("P224")), Err(StubRequestError::SmallCurve));
        assert_eq!(check_stub_request(&request("ED448")), Err(StubRequestError::KeyType));
        let whole = request("P256");
        for der in [Vec::new(), whole[..40].to_vec(), [whole.as_slice(), &[0]].concat()] {
            assert_eq!(check_stub_request(&der), Err(StubRequestError::Malformed));
        }
    }
}
