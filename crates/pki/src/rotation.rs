//! Replaces the keys of a cluster's bundle, with the old and the new key valid side by side.
//!
//! ```text
//!              stage                 activate               retire
//! signs: old  ───────▶  signs: old  ─────────▶  signs: new ────────▶  signs: new
//! trusts: old           trusts: both            trusts: both          trusts: new
//! ```
//!
//! The bundle's own fields always hold the key that signs. The other key is in an optional field, so a bundle that was never rotated is
//! unchanged, and a build that does not know rotation reads a rotated one. Every step increments the bundle's revision. The caller takes the next
//! step only when every replica has the current revision.
//!
//! The old CA also certifies the new one (a cross-certificate, RFC 5280 section 3.5). Servers send that certificate in their chain, so a client
//! that trusts only the old CA, such as a downloaded kubeconfig, works until the old CA is retired.

use std::mem::swap;

use serde::{Deserialize, Serialize};
use wheelhouse_base::Timestamp;

use crate::bundle::AUTHORITY_LIFE;
use crate::{Authority, BundleError, ClusterBundle, RsaKey, SealingKey, Validity};

/// On a Node: the hashes of the cluster CAs that it trusts, separated by commas. Nodes maintain it while they trust two.
pub const TRUSTED_CAS_ANNOTATION: &str = "node.wheelhouse.dev/trusted-cas";
/// On a Node: likewise, the CAs that signed its certificates.
pub const SIGNING_CAS_ANNOTATION: &str = "node.wheelhouse.dev/signing-cas";

/// One of the keys in a cluster's bundle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, derive_more::Display)]
#[serde(rename_all = "kebab-case")]
#[display("{}", self.name())]
pub enum KeyKind {
    Ca,
    FrontProxyCa,
    ServiceAccount,
    Data,
}

impl KeyKind {
    pub const ALL: [Self; 4] = [Self::Ca, Self::FrontProxyCa, Self::ServiceAccount, Self::Data];

    pub fn name(self) -> &'static str {
        match self {
            Self::Ca => "ca",
            Self::FrontProxyCa => "front-proxy-ca",
            Self::ServiceAccount => "service-account",
            Self::Data => "data",
        }
    }
}

/// Which of a rotation's two trusted keys signs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    /// The old key.
    Staged,
    /// The new key.
    Active,
}

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Rotations {
    revision: u64,
    ca: Option<Rotation<OtherCa>>,
    front_proxy_ca: Option<Rotation<OtherCa>>,
    service_account: Option<Rotation<String>>,
    data: Option<Rotation<[u8; 32]>>,
    /// Derived from retired data keys. Backups outlive the key that was in use when they were made.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    retired_archive_keys: Vec<[u8; 32]>,
}

impl Rotations {
    pub(crate) fn never_rotated(&self) -> bool {
        self.revision == 0
    }
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Rotation<K> {
    stage: Stage,
    /// The key that does not sign.
    other: K,
}

impl<K> Rotation<K> {
    fn staged(other: K) -> Option<Self> {
        Some(Self { stage: Stage::Staged, other })
    }

    /// Returns the new key, for the caller to swap with the one in use.
    fn activate(&mut self) -> &mut K {
        self.stage = Stage::Active;
        &mut self.other
    }
}

/// All PEM.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct OtherCa {
    certificate: String,
    key: String,
    /// The new CA, certified by the old one.
    cross_certificate: String,
}

impl OtherCa {
    fn succeeding(old: &Authority, name: &str, now: Timestamp) -> Result<Self, BundleError> {
        let new = Authority::create(name, Validity::lasting(now, AUTHORITY_LIFE))?;
        Ok(Self { certificate: new.certificate_pem(), key: new.key_pem(), cross_certificate: old.cross_certify(&new)? })
    }

    fn swap(&mut self, certificate: &mut String, key: &mut String) {
        swap(&mut self.certificate, certificate);
        swap(&mut self.key, key);
    }
}

fn archive_key(data_key: &[u8; 32]) -> [u8; 32] {
    *SealingKey::from_bytes(data_key).expect("a data key has 32 bytes").derive("wheelhouse/archive").as_bytes()
}

impl ClusterBundle {
    /// The number of rotation steps that this bundle has been through.
    pub fn revision(&self) -> u64 {
        self.rotations.revision
    }

    /// Replaces all keys that sign, and trusts none of the old ones. The data keys stay, because they open the archive.
    pub fn replace_signers(&mut self, ca: &Authority, service_account_key: &RsaKey, now: Timestamp) -> Result<(), BundleError> {
        let kept = self.rotations.clone();
        let rotations = Rotations { revision: kept.revision + 1, ca: None, front_proxy_ca: None, service_account: None, ..kept };
        *self = Self { data_key: self.data_key, rotations, ..Self::with_authority(self.cluster.clone(), ca, service_account_key, now)? };
        Ok(())
    }

    /// `None` unless the key is being rotated.
    pub fn stage_of(&self, kind: KeyKind) -> Option<Stage> {
        let rotations = &self.rotations;
        match kind {
            KeyKind::Ca => rotations.ca.as_ref().map(|rotation| rotation.stage),
            KeyKind::FrontProxyCa => rotations.front_proxy_ca.as_ref().map(|rotation| rotation.stage),
            KeyKind::ServiceAccount => rotations.service_account.as_ref().map(|rotation| rotation.stage),
            KeyKind::Data => rotations.data.as_ref().map(|rotation| rotation.stage),
        }
    }

    /// Generates a new key that is trusted but does not sign. Does nothing if the key is already being rotated. An RSA key takes up to 0.4 s.
    pub fn stage(&mut self, kind: KeyKind, now: Timestamp) -> Result<(), BundleError> {
        if self.stage_of(kind).is_some() {
            return Ok(());
        }
        // A CA's name includes the revision, because verifiers look an issuer up by its name.
        let revision = self.revision() + 1;
        match kind {
            KeyKind::Ca => {
                let name = format!("wheelhouse-{}-{revision}", self.cluster);
                self.rotations.ca = Rotation::staged(OtherCa::succeeding(&self.authority()?, &name, now)?);
            }
            KeyKind::FrontProxyCa => {
                let old = Authority::from_pem(&self.front_proxy_ca_certificate, &self.front_proxy_ca_key)?;
                self.rotations.front_proxy_ca = Rotation::staged(OtherCa::succeeding(&old, &format!("front-proxy-ca-{revision}"), now)?);
            }
            KeyKind::ServiceAccount => self.rotations.service_account = Rotation::staged(RsaKey::generate()?.to_pem()),
            KeyKind::Data => self.rotations.data = Rotation::staged(*SealingKey::generate()?.as_bytes()),
        }
        self.rotations.revision = revision;
        Ok(())
    }

    /// Makes the staged key sign. Does nothing in any other stage.
    pub fn activate(&mut self, kind: KeyKind) {
        if self.stage_of(kind) != Some(Stage::Staged) {
            return;
        }
        let rotations = &mut self.rotations;
        match kind {
            KeyKind::Ca => rotations.ca.iter_mut().for_each(|new| new.activate().swap(&mut self.ca_certificate, &mut self.ca_key)),
            KeyKind::FrontProxyCa => {
                let (certificate, key) = (&mut self.front_proxy_ca_certificate, &mut self.front_proxy_ca_key);
                rotations.front_proxy_ca.iter_mut().for_each(|new| new.activate().swap(certificate, key));
            }
            KeyKind::ServiceAccount => rotations.service_account.iter_mut().for_each(|new| swap(new.activate(), &mut self.service_account_key)),
            KeyKind::Data => rotations.data.iter_mut().for_each(|new| swap(new.activate(), &mut self.data_key)),
        }
        rotations.revision += 1;
    }

    /// Drops the old key. Does nothing unless the new key is active.
    pub fn retire(&mut self, kind: KeyKind) {
        if self.stage_of(kind) != Some(Stage::Active) {
            return;
        }
        match kind {
            KeyKind::Ca => {
                self.rotations.ca = None;
                self.imported_client_cas.clear();
            }
            KeyKind::FrontProxyCa => self.rotations.front_proxy_ca = None,
            KeyKind::ServiceAccount => self.rotations.service_account = None,
            KeyKind::Data => self.rotations.retired_archive_keys.extend(self.rotations.data.take().map(|old| archive_key(&old.other))),
        }
        self.rotations.revision += 1;
    }

    /// The keys that open the cluster's backups. The first one encrypts new ones.
    pub fn archive_keys(&self) -> Vec<[u8; 32]> {
        let in_use = std::iter::once(&self.data_key).chain(self.rotations.data.as_ref().map(|rotation| &rotation.other));
        in_use.map(archive_key).chain(self.rotations.retired_archive_keys.iter().copied()).collect()
    }

    /// PEM of the cluster CAs to trust. The one that signs is first.
    pub fn trusted_cas(&self) -> String {
        [self.ca_certificate.as_str(), other_certificate(self.rotations.ca.as_ref())].concat()
    }

    /// PEM of the CAs whose client certificates the Kubernetes API accepts.
    pub fn trusted_client_cas(&self) -> String {
        self.trusted_cas() + &self.imported_client_cas
    }

    /// PEM of the front-proxy CAs to trust. The one that signs is first.
    pub fn trusted_front_proxy_cas(&self) -> String {
        [self.front_proxy_ca_certificate.as_str(), other_certificate(self.rotations.front_proxy_ca.as_ref())].concat()
    }

    /// PEM to append to a certificate of the cluster CA, for verifiers that trust only the old CA. Empty unless a new CA is active.
    pub fn cross_certificate(&self) -> &str {
        cross_certificate(self.rotations.ca.as_ref())
    }

    pub(crate) fn front_proxy_cross_certificate(&self) -> &str {
        cross_certificate(self.rotations.front_proxy_ca.as_ref())
    }

    /// The service-account key (PEM) whose tokens are accepted although it does not sign.
    pub fn other_service_account_key(&self) -> Option<&str> {
        self.rotations.service_account.as_ref().map(|rotation| rotation.other.as_str())
    }

    /// The data key that decrypts but does not encrypt.
    pub fn other_data_key(&self) -> Option<&[u8; 32]> {
        self.rotations.data.as_ref().map(|rotation| &rotation.other)
    }
}

fn other_certificate(rotation: Option<&Rotation<OtherCa>>) -> &str {
    rotation.map_or("", |rotation| &rotation.other.certificate)
}

fn cross_certificate(rotation: Option<&Rotation<OtherCa>>) -> &str {
    rotation.filter(|rotation| rotation.stage == Stage::Active).map_or("", |rotation| &rotation.other.cross_certificate)
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::ClusterId;

    use super::*;
    use crate::{SERVING_LIFE, certificates_from_pem, is_signed_by};

    fn now() -> Timestamp {
        Timestamp::from_secs(1_800_000_000)
    }

    fn bundle() -> ClusterBundle {
        ClusterBundle::create(ClusterId::from_random(1), &RsaKey::generate().unwrap(), now()).unwrap()
    }

    fn signing_keys(bundle: &ClusterBundle) -> [Vec<u8>; 4] {
        let pem = |key: &String| key.clone().into_bytes();
        [pem(&bundle.ca_key), pem(&bundle.front_proxy_ca_key), pem(&bundle.service_account_key), bundle.data_key().to_vec()]
    }

    #[test]
    fn bundle_that_was_never_rotated_has_no_new_field() {
        let stored = serde_json::to_value(bundle()).unwrap();
        let mut fields: Vec<&String> = stored.as_object().unwrap().keys().collect();
        fields.sort();
        assert_eq!(fields, ["caCertificate", "caKey", "cluster", "dataKey", "frontProxyCaCertificate", "frontProxyCaKey", "serviceAccountKey"]);
    }

    #[test]
    fn steps_apply_once_and_in_order_and_replace_only_their_key() {
        for (index, kind) in KeyKind::ALL.into_iter().enumerate() {
            let mut bundle = bundle();
            let before = signing_keys(&bundle);
            bundle.activate(kind);
            for _ in 0..2 {
                bundle.stage(kind, now()).unwrap();
                bundle.retire(kind);
            }
            assert_eq!((bundle.revision(), bundle.stage_of(kind)), (1, Some(Stage::Staged)));
            assert_eq!(signing_keys(&bundle), before);

            bundle.activate(kind);
            bundle.activate(kind);
            bundle.retire(kind);
            assert_eq!((bundle.revision(), bundle.stage_of(kind)), (3, None));
            let replaced: Vec<usize> = (0..4).filter(|key| signing_keys(&bundle)[*key] != before[*key]).collect();
            assert_eq!(replaced, [index]);
            bundle.issue_front_proxy_client(SERVING_LIFE, now()).unwrap();
            bundle.authority().unwrap();
        }
    }

    #[test]
    fn certificates_of_an_active_ca_chain_to_the_old_ca() {
        let mut bundle = bundle();
        let old = [&bundle.ca_certificate, &bundle.front_proxy_ca_certificate].map(|pem| certificates_from_pem(pem).remove(0));
        for kind in [KeyKind::Ca, KeyKind::FrontProxyCa] {
            bundle.stage(kind, now()).unwrap();
            bundle.activate(kind);
        }
        let (serving, _) = bundle.issue_serving("test", [10, 96, 0, 1].into(), &[], SERVING_LIFE, now()).unwrap();
        let (front_proxy, _) = bundle.issue_front_proxy_client(SERVING_LIFE, now()).unwrap();
        for (chain, old) in [serving, front_proxy].iter().map(|pem| certificates_from_pem(pem)).zip(old) {
            assert!(!is_signed_by(&chain[0], &old));
            assert!(is_signed_by(&chain[0], &chain[1]) && is_signed_by(&chain[1], &old));
        }
    }
}
