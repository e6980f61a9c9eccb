//! Moves the client secrets of identity providers, and the secrets of destinations, to a new operator key, in a rotation and in a recovery.

use wheelhouse_kinds::fleet::{AccountSettings, Destinations, tenant_of_namespace};
use wheelhouse_pki::{SealError, SealingKey};

/// Seals with `key` every secret that only its fallback opens. Returns whether `settings` changed.
///
/// A secret that neither opens stays as it is: its owner can replace it, and it must not hold up the service.
///
/// # Errors
/// If sealing fails.
pub fn reseal(settings: &mut AccountSettings, key: &SealingKey) -> Result<bool, SealError> {
    let tenant = tenant_of_namespace(settings.namespace()).unwrap_or_default().to_owned();
    let (new, mut changed) = (key.without_fallback(), false);
    for provider in &mut settings.spec.providers {
        let name = &provider.name;
        let Some(login) = provider.login.as_mut().filter(|login| login.open_secret(&tenant, name, &new).is_err()) else { continue };
        if let Ok(Some(secret)) = login.open_secret(&tenant, name, key) {
            login.seal_secret(&secret, &tenant, name, &new)?;
            changed = true;
        } else {
            tracing::warn!(account = %tenant, provider = %name, "no operator key decrypts a client secret; the account must set it again");
        }
    }
    Ok(changed)
}

/// [`reseal`] for an account's destinations.
///
/// # Errors
/// If sealing fails.
pub fn reseal_destinations(all: &mut Destinations, key: &SealingKey) -> Result<bool, SealError> {
    let namespace = all.namespace().to_owned();
    let (new, mut changed) = (key.without_fallback(), false);
    for destination in all.spec.destinations.iter_mut().filter(|destination| destination.open(&namespace, &new).is_err()) {
        if let Ok(secrets) = destination.open(&namespace, key) {
            destination.seal(&secrets, &namespace, &new)?;
            changed = true;
        } else {
            tracing::warn!(%namespace, destination = %destination.name, "no operator key decrypts a destination; the account must add it again");
        }
    }
    Ok(changed)
}

#[cfg(test)]
mod tests {
    use wheelhouse_kinds::fleet::account_settings::{Login, Provider};

    use super::*;

    #[test]
    fn secrets_of_the_old_key_move_once_and_a_damaged_one_stops_nothing() {
        let [old, new, lost] = [(); 3].map(|()| SealingKey::generate().unwrap());
        let mut settings = AccountSettings::empty("t");
        for (name, key) in [("lost", &lost), ("old", &old), ("new", &new)] {
            let mut login = Login::default();
            login.seal_secret(name, "t", name, key).unwrap();
            settings.spec.providers.push(Provider { name: name.into(), login: Some(login), ..Provider::default() });
        }
        let both = new.with_fallback(&old);
        assert_eq!([reseal(&mut settings, &both), reseal(&mut settings, &both)], [Ok(true), Ok(false)]);
        let open = |name| settings.spec.provider(name).unwrap().login.as_ref().unwrap().open_secret("t", name, &new).ok().flatten();
        assert_eq!(["lost", "old", "new"].map(open), [None, Some("old".to_owned()), Some("new".to_owned())]);
    }
}
