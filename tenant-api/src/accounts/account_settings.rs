//! An account's `AccountSettings`: its providers, members, revoked keys and credential limit.
//!
//! Every change is conditional on the version that was read, so the object also serializes the last-owner rule (`last_owner`).

use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_client::{Api, ClientError};
use wheelhouse_kinds::fleet::account_settings::{AccountSettingsSpec, Member, NAME, PLURAL};
use wheelhouse_kinds::fleet::annotations::DEFAULT_CLUSTER_TTL;
use wheelhouse_kinds::fleet::{AccountSettings, Role};

use crate::accounts::last_owner;
use crate::auth::{Caller, settings_of};
use crate::draw::{random_bytes, sha256};
use crate::problem::Problem;
use crate::record;
use crate::state::App;
use crate::state::live::version_of;

const WHAT: &str = "account's settings";

/// One process writes an account's settings one request at a time, so conflicts come only from other processes and the fleet.
const ATTEMPTS: usize = 16;

/// Changes the caller's settings. `change` runs again after a conflict. Fails with 409 if the change would lock out the last owner.
pub(crate) async fn update<T>(
    app: &App,
    caller: &Caller,
    mut change: impl FnMut(&mut AccountSettingsSpec) -> Result<T, Problem>,
) -> Result<T, Problem> {
    update_object(app, caller, |settings| change(&mut settings.spec)).await
}

/// [`update`] for a change that may include annotations.
pub(crate) async fn update_object<T>(
    app: &App,
    caller: &Caller,
    mut change: impl FnMut(&mut AccountSettings) -> Result<T, Problem>,
) -> Result<T, Problem> {
    let _turn = app.settings_writers.limited_to(caller.id(), 1).acquire_owned().await;
    let api = caller.objects(PLURAL);
    for _ in 0..ATTEMPTS {
        let before = settings_of(app, caller.id()).await?;
        let mut after = before.clone();
        let result = change(&mut after)?;
        if after == before {
            return Ok(result);
        }
        last_owner::check(caller, &before.spec, &after.spec, app.clock.now()).await?;
        app.settings_budget.charge(caller.id(), caller.account_role() == Some(Role::Owner), &after.spec, app.clock.now())?;
        match store(&api, &after).await {
            // Up to 63 ms of jitter, or two processes in lockstep would keep failing each other.
            Err(error) if error.code() == 409 => tokio::time::sleep(Duration::from_millis((random_bytes(1)[0] / 4).into())).await,
            Err(error) => return Err(Problem::from_client(WHAT, NAME, &error)),
            Ok(_) => {
                let [old, new] = [&before, &after].map(|settings| DEFAULT_CLUSTER_TTL.get(&settings.metadata));
                record::difference("defaultClusterTTLSeconds", &old, &new);
                let (before, after) = (recorded(&before.spec), recorded(&after.spec));
                if before != after {
                    record::difference("", &before, &after);
                    record::access_changed();
                }
                return Ok(result);
            }
        }
    }
    Err(Problem::too_many("other requests are changing the account's settings; try again", 1))
}

/// The settings as the account's log shows them. A client secret is a short hash of its ciphertext, which only shows that it has changed.
fn recorded(settings: &AccountSettingsSpec) -> Value {
    let providers = settings.providers.iter().cloned().map(|mut provider| {
        if let Some(login) = provider.login.as_mut().filter(|login| !login.sealed_client_secret.is_empty()) {
            login.sealed_client_secret = format!("[elided {}]", &sha256(&login.sealed_client_secret)[..8]);
        }
        (provider.name.clone(), json!(provider))
    });
    let providers: Value = providers.collect::<serde_json::Map<_, _>>().into();
    let members: Vec<Member> = settings.members.iter().map(|member| Member { added_after: None, ..member.clone() }).collect();
    json!({"providers": providers, "members": members, "maxCredentialDays": settings.max_credential_days})
}

async fn store(api: &Api<'_>, settings: &AccountSettings) -> Result<AccountSettings, ClientError> {
    if version_of(settings) == 0 { api.create(settings).await } else { api.update(NAME, "", settings).await }
}

/// The lifetime of a new key or certificate under `maxCredentialDays`. `asked` is `None` for no limit of its own.
pub(crate) fn capped(settings: &AccountSettingsSpec, asked: Option<Duration>) -> Result<Option<Duration>, Problem> {
    match (asked, settings.max_credential_lifetime()) {
        (Some(asked), Some(most)) if asked > most => {
            let days = settings.max_credential_days.unwrap_or_default();
            Err(Problem::invalid("ttlSeconds", format!("must be at most {}, because the account's maxCredentialDays is {days}", most.as_secs())))
        }
        (asked, most) => Ok(asked.or(most)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_shows_that_a_client_secret_has_changed_but_not_its_ciphertext() {
        let with = |sealed: &str| {
            let mut settings: AccountSettingsSpec = serde_json::from_value(json!({"providers": [{"name": "acme", "login": {}}]})).unwrap();
            settings.providers[0].login.as_mut().unwrap().sealed_client_secret = sealed.to_owned();
            recorded(&settings).to_string()
        };
        assert!(with("sealed-1") != with("sealed-2") && !with("sealed-1").contains("sealed-1"));
    }

    #[test]
    fn the_limit_is_the_default_lifetime_and_refuses_a_longer_one() {
        let days = |days: u64| Some(Duration::from_secs(days * 86_400));
        let limited = AccountSettingsSpec { max_credential_days: Some(7), ..AccountSettingsSpec::default() };
        assert_eq!([None, days(7), days(1)].map(|asked| capped(&limited, asked)), [Ok(days(7)), Ok(days(7)), Ok(days(1))]);
        assert!(capped(&limited, days(8)).is_err_and(|problem| problem.detail.contains("maxCredentialDays is 7")));
        assert_eq!([None, days(8)].map(|asked| capped(&AccountSettingsSpec::default(), asked)), [Ok(None), Ok(days(8))]);
    }
}
