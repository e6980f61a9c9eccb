//! One account's settings, as the replicas of its clusters share them on a host.
//!
//! The settings are in no cluster's store. So no restore brings a member back, and a change touches no replica: only the tasks that guard members'
//! open connections wait for one. A provider is compiled at its first token, and its keys are fetched no earlier.

use std::sync::{Arc, OnceLock};

use tokio::sync::watch;
use wheelhouse_access::authn::cluster_token::LIFE;
use wheelhouse_access::authn::jwt::{Authenticator, KeySet, Purpose, Token, Verified};
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_kinds::fleet::AccountSettings;
use wheelhouse_kinds::fleet::account_settings::Provider;
use wheelhouse_runtime::cpu::CpuShare;
use wheelhouse_runtime::egress::issuers::{KeyCache, Source};

/// An account, with the settings that this host has last received.
pub struct Account {
    id: String,
    keys: Arc<KeyCache<KeySet>>,
    pub(super) settings: watch::Sender<Arc<Settings>>,
}

/// One version of the settings. The default stands for an account without any.
#[derive(Default)]
pub(super) struct Settings {
    pub object: Arc<AccountSettings>,
    pub revision: Revision,
    /// The providers with `inClusters`. One that has not changed is the same value in the next version.
    pub verifiers: Vec<Arc<Verifier>>,
    /// How often this host may have missed a revocation.
    pub gaps: u64,
}

/// A provider whose ID tokens the account's clusters accept.
pub(super) struct Verifier {
    provider: Provider,
    /// `None` if this build cannot compile the provider.
    compiled: OnceLock<Option<Authenticator>>,
}

impl Account {
    /// An account without settings. `keys` is the process's cache of issuers' keys.
    pub fn new(id: &str, keys: Arc<KeyCache<KeySet>>) -> Self {
        Self { id: id.to_owned(), keys, settings: watch::Sender::default() }
    }

    pub fn settings(&self) -> Arc<AccountSettings> {
        Arc::clone(&self.settings.borrow().object)
    }

    /// Returns the settings once they pass `is_wanted`.
    pub async fn until(&self, mut is_wanted: impl FnMut(&AccountSettings) -> bool) -> Arc<AccountSettings> {
        let mut changes = self.settings.subscribe();
        let settings = changes.wait_for(|settings| is_wanted(&settings.object)).await.expect("the account holds the sender");
        Arc::clone(&settings.object)
    }

    /// Puts settings into force, for open connections too. Returns `false` if they are in force already.
    pub fn update(&self, object: &Arc<AccountSettings>, now: Timestamp) -> bool {
        self.settings.send_if_modified(|old| {
            if old.object.metadata.resource_version == object.metadata.resource_version {
                return false;
            }
            let providers = object.spec.providers.iter().filter(|provider| provider.in_clusters);
            *old = Arc::new(Settings {
                object: Arc::clone(object),
                revision: object.metadata.resource_version.as_deref().and_then(|version| version.parse().ok()).unwrap_or(0),
                verifiers: providers.map(|provider| old.verifier_for(provider)).collect(),
                gaps: old.gaps + u64::from(may_hide_revocation(&old.object, object, now)),
            });
            true
        })
    }

    /// Checks an ID token of the verifier's issuer. The error is for the cluster's administrators.
    pub(super) async fn verify(&self, verifier: &Verifier, token: &Token, cpu: &CpuShare, now: Timestamp) -> Result<Verified, String> {
        let provider = &verifier.provider;
        let compiled = verifier.compiled.get_or_init(|| Authenticator::compile(provider).ok());
        let authenticator = compiled.as_ref().ok_or_else(|| format!("the rules of provider {:?} do not compile", provider.name))?;
        let keys = match authenticator.fixed_keys() {
            Some(keys) => keys,
            None => {
                let issuer = &provider.issuer;
                let source = Source {
                    account: self.id.clone(),
                    url: issuer.url.clone(),
                    discovery_url: issuer.discovery_url.clone(),
                    authority: issuer.certificate_authority.clone(),
                };
                self.keys.keys(&source, |keys| keys.has_key_for(token)).await.map_err(|error| error.to_string())?
            }
        };
        // Anyone can send a forged token, so that must not cost the cluster a CPU slot.
        keys.verify(token).map_err(|refusal| refusal.to_string())?;
        cpu.compute("id_token", || authenticator.verify(token, &keys, Purpose::Bearer, now)).await.map_err(|refusal| refusal.to_string())
    }
}

impl Settings {
    /// The provider that accepts the tokens of this issuer.
    pub(super) fn verifier_of(&self, issuer: &str) -> Option<Arc<Verifier>> {
        self.verifiers.iter().find(|verifier| verifier.provider.issuer.url == issuer).cloned()
    }

    /// Keeps the verifier of a provider that has not changed, and with it the connections of its tokens. `login` does not concern them.
    fn verifier_for(&self, provider: &Provider) -> Arc<Verifier> {
        let provider = Provider { login: None, ..provider.clone() };
        let known = self.verifiers.iter().find(|verifier| verifier.provider == provider);
        known.cloned().unwrap_or_else(|| Arc::new(Verifier { provider, compiled: OnceLock::new() }))
    }
}

/// The settings list a revoked key only while its tokens last, but a session lasts longer. A host that was cut off misses the entry if it
/// skips versions, or if it replays them so late that the next one already drops it.
fn may_hide_revocation(old: &AccountSettings, new: &AccountSettings, now: Timestamp) -> bool {
    let added = new.spec.revoked.last().filter(|entry| !old.spec.is_revoked(&entry.key));
    new.generation() > old.generation() + 1 || added.is_some_and(|entry| entry.ends_at().since(now) < LIFE / 2)
}
