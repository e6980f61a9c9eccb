//! The keys that a cluster brings from elsewhere, and the bundle that is made of them.
//!
//! ```text
//! kubeadm's or k3s's files --check--> ImportedKeys --seal--> annotation of the new Cluster --open--> ClusterBundle
//! ```
//!
//! The front-proxy CA and the data key are always new: extension API servers read the former from a ConfigMap, and nothing outside knows the latter.

use serde::{Deserialize, Serialize};
use wheelhouse_base::{ClusterId, Timestamp};

use crate::private_key::PrivateKey;
use crate::{Authority, BundleError, CertificateInfo, ClusterBundle, KeyError, SealingKey, certificates_from_pem, certificates_to_pem};

/// Every new connection with a client certificate parses them all. k3s with an intermediate CA has five.
const MAX_CAS: usize = 8;
/// A CA certificate with an RSA-4096 key takes about 1,400 bytes.
const MAX_CERTIFICATE_BYTES: usize = 4096;

/// All PEM.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, derive_more::Debug)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[debug("ImportedKeys")]
pub struct ImportedKeys {
    /// The CA by which clients verify the API server. It also signs new client certificates.
    pub ca_certificate: String,
    pub ca_key: String,
    /// Further CAs whose client certificates are accepted. k3s signs clients with a separate CA.
    #[serde(default)]
    pub client_ca_certificates: String,
    pub service_account_key: String,
}

/// What is wrong with one field of [`ImportedKeys`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{problem}")]
pub struct ImportError {
    pub field: ImportField,
    pub problem: ImportProblem,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum ImportField {
    CaCertificate,
    CaKey,
    ClientCaCertificates,
    ServiceAccountKey,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ImportProblem {
    #[error("contains no PEM certificate, or a damaged one")]
    NoCertificate,
    #[error("contains a certificate that is not a CA certificate")]
    NotAuthority,
    #[error("may contain at most {MAX_CAS} certificates of {MAX_CERTIFICATE_BYTES} bytes each")]
    TooLarge,
    #[error("the CA has expired or is not valid yet")]
    Expired,
    #[error("contains no unencrypted PEM private key")]
    NoKey,
    #[error("the key must be RSA with 2048 to 4096 bits, or ECDSA on P-256")]
    UnsupportedKey,
    #[error("the key does not belong to the CA certificate")]
    Mismatch,
}

impl ImportField {
    fn error(self, problem: ImportProblem) -> ImportError {
        ImportError { field: self, problem }
    }

    fn key(self, pem: &str) -> Result<PrivateKey, ImportError> {
        PrivateKey::from_pem(pem)
            .map_err(|error| self.error(if matches!(error, KeyError::NoKey) { ImportProblem::NoKey } else { ImportProblem::UnsupportedKey }))
    }

    fn authorities(self, pem: &str) -> Result<Vec<(Vec<u8>, CertificateInfo)>, ImportError> {
        let certificates = certificates_from_pem(pem);
        if certificates.is_empty() {
            return Err(self.error(ImportProblem::NoCertificate));
        }
        if certificates.len() > MAX_CAS || certificates.iter().any(|der| der.len() > MAX_CERTIFICATE_BYTES) {
            return Err(self.error(ImportProblem::TooLarge));
        }
        let parse = |der: Vec<u8>| match CertificateInfo::parse(&der) {
            Ok(info) if info.is_ca => Ok((der, info)),
            Ok(_) => Err(self.error(ImportProblem::NotAuthority)),
            Err(_) => Err(self.error(ImportProblem::NoCertificate)),
        };
        certificates.into_iter().map(parse).collect()
    }
}

impl ImportedKeys {
    /// Checks the keys and returns them in the form of a bundle: in PKCS #8, and with only the signing CA in `ca_certificate`.
    ///
    /// Its other certificates become client CAs, because kubeadm uses one file for both purposes. They are dropped if client CAs are given.
    pub fn check(&self, now: Timestamp) -> Result<Self, ImportError> {
        let mut others = ImportField::CaCertificate.authorities(&self.ca_certificate)?;
        let key = ImportField::CaKey.key(&self.ca_key)?;
        let public_key = key.public_key_der();
        let has_key = |info: &CertificateInfo| info.public_key_der == public_key;
        if !others.iter().any(|(_, info)| has_key(info)) {
            return Err(ImportField::CaKey.error(ImportProblem::Mismatch));
        }
        // A renewed CA keeps its key, so the file may have an expired certificate for it too.
        let signing = others.iter().position(|(_, info)| has_key(info) && info.validity.holds_at(now));
        let (signing, _) = others.remove(signing.ok_or(ImportField::CaCertificate.error(ImportProblem::Expired))?);
        if !self.client_ca_certificates.is_empty() {
            others = ImportField::ClientCaCertificates.authorities(&self.client_ca_certificates)?;
        }
        Ok(Self {
            ca_certificate: certificates_to_pem([signing.as_slice()]),
            ca_key: key.to_pem(),
            client_ca_certificates: certificates_to_pem(others.iter().map(|(der, _)| der.as_slice())),
            service_account_key: ImportField::ServiceAccountKey.key(&self.service_account_key)?.to_pem(),
        })
    }

    /// Encrypts the keys for the Cluster `namespace`/`name`. They cannot be opened for any other.
    pub fn seal(&self, key: &SealingKey, namespace: &str, name: &str) -> Result<Vec<u8>, BundleError> {
        let plain = serde_json::to_vec(self).map_err(BundleError::Malformed)?;
        Ok(key.seal(&plain, &context(namespace, name))?)
    }

    pub fn open(sealed: &[u8], key: &SealingKey, namespace: &str, name: &str) -> Result<Self, BundleError> {
        serde_json::from_slice(&key.open(sealed, &context(namespace, name))?).map_err(BundleError::Malformed)
    }

    /// The bundle for keys that [`check`](Self::check) has returned.
    pub fn into_bundle(self, cluster: ClusterId, now: Timestamp) -> Result<ClusterBundle, BundleError> {
        let ca = Authority::from_pem(&self.ca_certificate, &self.ca_key)?;
        let bundle = ClusterBundle::assemble(cluster, &ca, self.service_account_key, now)?;
        Ok(ClusterBundle { imported_client_cas: self.client_ca_certificates, ..bundle })
    }
}

/// On a Cluster that is being imported: its [sealed](ImportedKeys::seal) keys in base64. The fleet removes it once the bundle is stored.
pub const IMPORTED_KEYS_ANNOTATION: &str = "fleet.wheelhouse.dev/imported-keys";

fn context(namespace: &str, name: &str) -> String {
    format!("wheelhouse/imported-keys/{namespace}/{name}")
}

#[cfg(test)]
mod tests {
    use std::process::Command;
    use std::time::Duration;

    use wheelhouse_base::{Clock, SystemClock};

    use super::*;
    use crate::{KeyKind, SERVING_LIFE, Subject};

    const RSA: &str = "genrsa -traditional 2048";
    const P256: &str = "ecparam -name prime256v1 -genkey";

    struct Folder(tempfile::TempDir);

    impl Folder {
        fn new() -> Self {
            Self(tempfile::tempdir().expect("a folder"))
        }

        fn openssl(&self, arguments: &str) -> String {
            let output = Command::new("openssl").args(arguments.split(' ')).current_dir(self.0.path()).output().expect("openssl");
            assert!(output.status.success(), "openssl {arguments}: {}", String::from_utf8_lossy(&output.stderr));
            String::from_utf8(output.stdout).expect("text")
        }

        fn write(&self, name: &str, content: &str) {
            std::fs::write(self.0.path().join(name), content).expect("a file");
        }

        /// The CA's key identifier is not the SHA-1 of its key, as with Go 1.25 and later.
        fn keys(&self, generate: &str) -> ImportedKeys {
            let key = self.openssl(generate);
            self.write("ca.key", &key);
            let identifiers = "-addext subjectKeyIdentifier=0123456789 -addext authorityKeyIdentifier=none";
            let ca = self.openssl(&format!("req -x509 -key ca.key -subj /CN=kubernetes -days 2 {identifiers}"));
            self.write("ca.crt", &ca);
            ImportedKeys { ca_certificate: ca, ca_key: key.clone(), client_ca_certificates: String::new(), service_account_key: key }
        }
    }

    fn bundle(keys: &ImportedKeys) -> ClusterBundle {
        let now = SystemClock.now();
        keys.check(now).expect("valid keys").into_bundle(ClusterId::from_random(1), now).expect("a bundle")
    }

    #[test]
    fn openssl_verifies_what_an_imported_ca_signs_also_during_its_rotation() {
        for generate in [RSA, P256] {
            let folder = Folder::new();
            let mut bundle = bundle(&folder.keys(generate));
            assert!(bundle.service_account_key.starts_with("-----BEGIN PRIVATE KEY-----"));
            for _ in 0..2 {
                let (chain, _) = bundle.issue_serving("test", [10, 96, 0, 1].into(), &[], SERVING_LIFE, SystemClock.now()).expect("a certificate");
                folder.write("chain.crt", &chain);
                folder.write("cross.crt", &[bundle.cross_certificate(), &bundle.front_proxy_ca_certificate].concat());
                folder.openssl("verify -purpose sslserver -CAfile ca.crt -untrusted cross.crt chain.crt");
                bundle.stage(KeyKind::Ca, SystemClock.now()).expect("a new CA");
                bundle.activate(KeyKind::Ca);
            }
        }
    }

    #[test]
    fn separate_client_ca_is_trusted_until_the_ca_is_retired() {
        let folder = Folder::new();
        let clients = folder.keys(P256).ca_certificate;
        let mut bundle = bundle(&ImportedKeys { client_ca_certificates: clients.clone(), ..folder.keys(P256) });
        assert!(bundle.trusted_client_cas().contains(&clients) && !bundle.trusted_cas().contains(&clients));
        bundle.stage(KeyKind::Ca, SystemClock.now()).expect("a new CA");
        bundle.activate(KeyKind::Ca);
        assert!(bundle.trusted_client_cas().contains(&clients));
        bundle.retire(KeyKind::Ca);
        assert_eq!(bundle.trusted_client_cas(), bundle.ca_certificate);
    }

    #[test]
    fn wrong_keys_are_refused_with_their_field() {
        use {ImportField::*, ImportProblem::*};
        let folder = Folder::new();
        let good = folder.keys(P256);
        // openssl does not backdate, so an earlier time could precede the certificate.
        let now = SystemClock.now();
        let (leaf, _) = bundle(&good).issue_client(Subject::new("a", &[]), SERVING_LIFE, now).expect("a certificate");
        for (keys, expected) in [
            (ImportedKeys { ca_key: folder.openssl(P256), ..good.clone() }, CaKey.error(Mismatch)),
            (ImportedKeys { ca_key: good.ca_certificate.clone(), ..good.clone() }, CaKey.error(NoKey)),
            (ImportedKeys { ca_certificate: good.ca_key.clone(), ..good.clone() }, CaCertificate.error(NoCertificate)),
            (ImportedKeys { ca_certificate: good.ca_certificate.repeat(9), ..good.clone() }, CaCertificate.error(TooLarge)),
            (ImportedKeys { client_ca_certificates: leaf, ..good.clone() }, ClientCaCertificates.error(NotAuthority)),
            (ImportedKeys { service_account_key: folder.openssl("genrsa 1024"), ..good.clone() }, ServiceAccountKey.error(UnsupportedKey)),
        ] {
            assert_eq!(keys.check(now), Err(expected));
        }
        assert_eq!(good.check(now.plus(Duration::from_secs(3 * 86_400))), Err(CaCertificate.error(Expired)));
        assert_eq!(ImportedKeys { ca_key: good.ca_key.replace('\n', "\r\n"), ..good.clone() }.check(now), good.check(now));
    }

    #[test]
    fn sealed_keys_open_only_for_their_cluster() {
        let (keys, key) = (Folder::new().keys(P256), SealingKey::generate().expect("a key"));
        let sealed = keys.seal(&key, "tenant-a", "shop").expect("sealed keys");
        assert_eq!(ImportedKeys::open(&sealed, &key, "tenant-a", "shop").ok(), Some(keys));
        assert!(ImportedKeys::open(&sealed, &key, "tenant-b", "shop").is_err());
    }
}
