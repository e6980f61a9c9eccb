//! `wheelhouse login --account`: gets a key that expires, through the browser or for a CI job's token, and keeps it in a profile.

use serde_json::json;
use wheelhouse_base::phrases::REMOVED_MEMBER;
use wheelhouse_base::text::trim;
use wheelhouse_tenant_client::{Api, ApiError, Config, Overrides, Profile, resolve};
use wheelhouse_tenant_types::oauth::{Metadata, TokenRequest};
use wheelhouse_tenant_types::parse::{self, TENANT_ID_LENGTH};

use super::{browser, job};
use crate::args::{Connection, Output};
use crate::commands::account::forget;
use crate::error::CliError;
use crate::{output, profiles};

#[derive(Debug, clap::Args)]
pub struct Options {
    /// Log in to this account with your company's identity provider, in the browser. `wheelhouse whoami` shows an account's ID.
    #[arg(long, value_name = "ID", value_parser = account_id)]
    pub account: Option<String>,
    /// In a CI job: exchange the job's token of this provider instead. It comes from WHEELHOUSE_ID_TOKEN, or from GitHub Actions.
    #[arg(long, value_name = "NAME", requires = "account", conflicts_with_all = ["no_browser", "port"])]
    provider: Option<String>,
    /// Only print the address to open. Otherwise $BROWSER or xdg-open opens it.
    #[arg(long, requires = "account")]
    no_browser: bool,
    /// Port on 127.0.0.1 to which the browser returns, for forwarding it over SSH. Defaults to a free one.
    #[arg(long, requires = "account")]
    port: Option<u16>,
}

pub async fn run(connection: &Connection, output: Output, account: &str, options: &Options) -> Result<(), CliError> {
    let overrides = Overrides::from(connection);
    // Taking the lock finds an unwritable directory before anyone logs in.
    let config = Config::load_locked()?.0;
    let mut profile = profiles::service(&config, &overrides)?;
    let api = Api::with_profile(&profile)?;
    let server = metadata(&api).await?;
    let request = match &options.provider {
        Some(provider) => TokenRequest::of_id_token(&job::id_token(&format!("{}/{account}", server.issuer)).await?, account, provider),
        None => browser::authorize(&server, account, options.port.unwrap_or(0), !options.no_browser).await?,
    };
    let token = api.oauth_token(&request).await?.value;
    profile.api_key = token.access_token;
    let mut tenant = Api::with_profile(&profile)?.account().await?;

    // Kubeconfigs name the profile, so a login takes the place of the previous one.
    let preferred = overrides.profile.unwrap_or_else(|| format!("{}-login", tenant.name));
    for (_, saved) in config.profiles.iter().filter(|(name, _)| profiles::is_variant(name, &preferred)) {
        let previous = Profile { api_key: saved.api_key.clone(), ..profile.clone() };
        if account_of(&previous.api_key) == Some(account) && is_login_or_invalid(&previous).await? {
            forget(&previous.api_key)?;
            break;
        }
    }
    let (name, saved) = profiles::save(&preferred, profile)?;
    if let Some(fields) = tenant.json.as_object_mut() {
        fields.extend([("profile".into(), json!(name)), ("user".into(), json!(token.user)), ("groups".into(), json!(token.groups))]);
    }
    let minutes = token.expires_in.div_ceil(60);
    let life = if minutes < 120 { format!("{minutes} minutes") } else { format!("{} hours", minutes / 60) };
    output::result(output, &tenant, &format!("Logged in to {} (tenant {}) as {} for {life}.\n{saved}", tenant.name, tenant.id, token.user));
    if std::env::var_os("WHEELHOUSE_API_KEY").is_some() {
        eprintln!("warning: WHEELHOUSE_API_KEY is set, and other commands use it instead of this login");
    }
    Ok(())
}

/// Logs in again as the CI job or through the browser, and saves the key in the profile `name` without selecting it. Returns the key.
pub async fn renew(name: &str, profile: &Profile, account: &str) -> Result<String, CliError> {
    let api = Api::with_profile(&Profile { api_key: String::new(), ..profile.clone() })?;
    let server = metadata(&api).await?;
    let request = if job::is_running() {
        // The service chooses the provider by the token's issuer.
        TokenRequest::of_id_token(&job::id_token(&format!("{}/{account}", server.issuer)).await?, account, "")
    } else {
        browser::authorize(&server, account, 0, true).await?
    };
    let key = api.oauth_token(&request).await?.value.access_token;
    let (mut config, _lock) = Config::load_locked()?;
    if let Some(saved) = config.profiles.get_mut(name).filter(|saved| saved.api_key == profile.api_key) {
        saved.api_key.clone_from(&key);
    }
    config.save()?;
    Ok(key)
}

/// In a CI job, replaces the profile's login if it has ended. A job may outlast its hour.
pub async fn keep_job_logged_in(connection: &Connection) {
    let overrides = Overrides::from(connection);
    if !job::is_running() || overrides.api_key.is_some() {
        return;
    }
    // The command itself reports these errors.
    let Ok(config) = Config::load() else { return };
    let Ok(profile) = config.profile(&overrides) else { return };
    let (Some(account), Ok(api)) = (account_of(&profile.api_key), Api::with_profile(&profile)) else { return };
    if api.whoami().await.is_err_and(|error| error.code() == 401)
        && let Err(error) = renew(overrides.profile.as_ref().unwrap_or(&config.current), &profile, account).await
    {
        output::warn(&format!("failed to renew the job's login: {error}"));
    }
}

/// Revokes the profile's key if it is a login. Returns whether the key is of no use any more.
pub async fn end(profile: &Profile) -> Result<bool, CliError> {
    if account_of(&profile.api_key).is_none() || !is_login_or_invalid(profile).await? {
        return Ok(false);
    }
    match Api::with_profile(profile)?.log_out().await {
        Err(error) if error.code() != 401 => Err(error.into()),
        _ => Ok(true),
    }
}

/// The account of a `whr_` key. Only those can be logins.
pub fn account_of(key: &str) -> Option<&str> {
    parse::api_key(key).ok().filter(parse::Key::has_role)?.id.get(..TENANT_ID_LENGTH)
}

/// Adds the command that renews a login to a 401.
pub fn with_advice(connection: &Connection, error: CliError) -> CliError {
    let CliError::Refused { code: 401, detail } = error else { return error };
    CliError::Refused { code: 401, detail: advised(detail, &resolve(&connection.into()).unwrap_or_default().api_key) }
}

/// Another login does not help someone who was removed.
fn advised(detail: String, key: &str) -> String {
    match account_of(key).filter(|_| !detail.contains(REMOVED_MEMBER)) {
        Some(account) => format!("{detail}\n  if your login has expired, run `wheelhouse login --account {account}`"),
        None => detail,
    }
}

/// Whether the key can be dropped without a loss. A key with a role looks like a login, so the service is asked.
async fn is_login_or_invalid(profile: &Profile) -> Result<bool, CliError> {
    match Api::with_profile(profile)?.whoami().await {
        Ok(identity) => Ok(identity.user != format!("key:{}", identity.key_id)),
        // Only a login can lose all its roles.
        Err(error) if matches!(error.code(), 401 | 403) => Ok(true),
        Err(error) => Err(error.into()),
    }
}

async fn metadata(api: &Api) -> Result<Metadata, CliError> {
    match api.oauth_metadata().await {
        Err(error @ ApiError::Refused { code: 404, .. }) => Err(CliError::Failed(format!("the service does not offer logins: {error}"))),
        result => Ok(result?.value),
    }
}

fn account_id(text: &str) -> Result<String, String> {
    let text = trim(text);
    let id = parse::is_account_id(text).then(|| text.to_owned());
    id.ok_or_else(|| "expected the account's ID of 10 characters, not its name; `wheelhouse whoami` shows it".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_key_with_a_role_can_be_a_login() {
        let key = |prefix: &str| format!("{prefix}_abcdefgh23aaaaaaaa_{}", "s".repeat(43));
        assert_eq!(account_of(&key("whr")), Some("abcdefgh23"));
        assert!([key("whk"), key("whs"), "whr_short".into(), String::new()].iter().all(|key| account_of(key).is_none()));
    }

    #[test]
    fn an_account_is_named_by_its_id() {
        assert_eq!(account_id(" abcdefgh23\r\n"), Ok("abcdefgh23".into()));
        assert!(["acme", "ABCDEFGH23", "abcdefgh/.", ""].into_iter().all(|text| account_id(text).is_err()));
    }

    #[test]
    fn a_removed_member_is_not_told_to_log_in() {
        let key = format!("whr_abcdefgh23aaaaaaaa_{}", "s".repeat(43));
        let removed = "\"acme:ada\" is no longer a member of this account";
        assert_eq!(advised(removed.into(), &key), removed);
        assert!(advised("unknown key".into(), &key).ends_with("`wheelhouse login --account abcdefgh23`"));
    }
}
