//! `init --recover --new-ca`: replaces every key with which an old host could join the service or act in its system cluster.
//!
//! Those are the CA, the system cluster's other signing keys, and the operator key, which signs host tokens.
//! Tenants' clusters keep their keys, so their kubeconfigs and nodes keep working.

use std::time::Duration;

use anyhow::Context;
use wheelhouse_base::{ClusterId, Timestamp};
use wheelhouse_fleet::effects::{unwrap_bundle, wrap_bundle};
use wheelhouse_fleet::names::{BUNDLE_KEY, BUNDLE_TYPE, CLUSTER_LABEL};
use wheelhouse_fleet::{client_secrets, rotation};
use wheelhouse_kinds::fleet::{AccountSettings, Destinations, SYSTEM_NAMESPACE};
use wheelhouse_mvcc::{KeyRange, Snapshot, Txn};
use wheelhouse_objects::stored;
use wheelhouse_pki::{Authority, ClusterBundle, RsaKey, SealingKey, Validity};

use super::system_state::Edit;

pub(super) const NOTICE: &str = "The service has a new CA and operator key, and the bucket now belongs to them. Give every endpoint, tenant API and \
    provider new credentials.\nwarning: if the old CA signed the tenant API's certificate, tenants' profiles pin it; give them the new ca.crt\nwarning: \
    tenants' clusters keep their keys; after a theft, rotate them with `wheelhouse key rotate`";

/// As long as that of a new service.
const AUTHORITY_LIFE: Duration = Duration::from_secs(10 * 365 * 86_400);

/// Changes `system`, and returns the state with the new operator key that opens it.
pub(super) fn replace_keys(state: &Snapshot, system: &mut ClusterBundle, old: &SealingKey, now: Timestamp) -> anyhow::Result<(Snapshot, SealingKey)> {
    let authority = Authority::create("wheelhouse-operator", Validity::lasting(now, AUTHORITY_LIFE)).context("failed to create the new CA")?;
    system.replace_signers(&authority, &RsaKey::generate()?, now)?;
    let new = SealingKey::generate()?;
    let mut edit = Edit::of(state, now)?;
    let secrets = format!("/registry/core/secrets/{SYSTEM_NAMESPACE}/");
    // An unfinished rotation would hand an old operator key to the new hosts.
    edit.commit(Txn::default().delete(format!("{secrets}{}", rotation::operator::SECRET)));
    // Those of deleted clusters too, which can still be undeleted.
    for record in state.records(&KeyRange::prefix(secrets)) {
        let mut secret = stored::decode(&record.value, "v1", "Secret", 0)?;
        let id: Option<ClusterId> = secret["metadata"]["labels"][CLUSTER_LABEL].as_str().and_then(|id| id.parse().ok());
        let Some(id) = id.filter(|_| secret["type"] == BUNDLE_TYPE) else { continue };
        let opened = if id.is_system() { Ok(system.clone()) } else { unwrap_bundle(&secret, &id, old) };
        // The recovery has already reported keys that are lost.
        let Ok(bundle) = opened else { continue };
        secret["data"][BUNDLE_KEY] = wrap_bundle(&bundle, &new).map_err(anyhow::Error::msg)?;
        edit.commit(Txn::default().put(record.key.clone(), stored::encode(&secret)));
    }
    let both = new.with_fallback(old);
    edit.reseal(state, "accountsettings", "AccountSettings", |settings: &mut AccountSettings| client_secrets::reseal(settings, &both))?;
    edit.reseal(state, "destinations", "Destinations", |all: &mut Destinations| client_secrets::reseal_destinations(all, &both))?;
    Ok((edit.snapshot(), new))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_base::{Clock, SystemClock};
    use wheelhouse_fleet::names::bundle_name;
    use wheelhouse_kinds::fleet::account_settings::{Login, Provider};
    use wheelhouse_kinds::fleet::{API_VERSION, GROUP};
    use wheelhouse_mvcc::State;

    use super::*;

    #[test]
    fn only_the_new_operator_key_opens_the_state_and_only_the_system_cluster_gets_new_signers() {
        let (now, old, rsa) = (SystemClock.now(), SealingKey::generate().unwrap(), RsaKey::generate().unwrap());
        let [system, shop] = [ClusterId::system(), ClusterId::from_random(1)].map(|id| ClusterBundle::create(id, &rsa, now).unwrap());
        let key_of = |bundle: &ClusterBundle| format!("/registry/core/secrets/{SYSTEM_NAMESPACE}/{}", bundle_name(&bundle.cluster));
        let mut past = Edit::of(&State::default().snapshot(), now).unwrap();
        for bundle in [&system, &shop] {
            let metadata = json!({"name": bundle_name(&bundle.cluster), "labels": {CLUSTER_LABEL: bundle.cluster}});
            let secret = json!({"metadata": metadata, "type": BUNDLE_TYPE, "data": {BUNDLE_KEY: wrap_bundle(bundle, &old).unwrap()}});
            past.commit(Txn::default().put(key_of(bundle), stored::encode(&secret)));
        }
        let (mut settings, mut login) = (AccountSettings::empty("a"), Login::default());
        login.seal_secret("hunter2", "a", "acme", &old).unwrap();
        settings.spec.providers.push(Provider { name: "acme".into(), login: Some(login), ..Provider::default() });
        let settings_key = format!("/registry/{GROUP}/accountsettings/tenant-a/settings");
        past.commit(Txn::default().put(settings_key.clone(), stored::encode(&json!(settings))));

        let mut renewed = system.clone();
        let (state, new) = replace_keys(&past.snapshot(), &mut renewed, &old, now).unwrap();
        let read = |key: &str, api_version, kind| stored::decode(&state.get(key.as_bytes()).unwrap().value, api_version, kind, 0).unwrap();
        let open = |bundle: &ClusterBundle, key| unwrap_bundle(&read(&key_of(bundle), "v1", "Secret"), &bundle.cluster, key).ok();
        assert_eq!([open(&shop, &new), open(&system, &new), open(&shop, &old)], [Some(shop.clone()), Some(renewed.clone()), None]);
        let signers = |bundle: &ClusterBundle| [bundle.ca_key.clone(), bundle.front_proxy_ca_key.clone(), bundle.service_account_key.clone()];
        assert!(signers(&renewed).iter().all(|key| !signers(&system).contains(key)));
        assert_eq!((renewed.archive_keys(), renewed.revision()), (system.archive_keys(), 1));
        let settings: AccountSettings = serde_json::from_value(read(&settings_key, API_VERSION, "AccountSettings")).unwrap();
        assert_eq!(settings.spec.providers[0].login.as_ref().unwrap().open_secret("a", "acme", &new), Ok(Some("hunter2".to_owned())));
    }
}
