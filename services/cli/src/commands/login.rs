//! `wheelhouse login` and `wheelhouse logout`

pub mod account;
mod browser;
mod callback;
pub mod job;

use std::io::IsTerminal;

use serde_json::json;
use wheelhouse_base::text::trim;
use wheelhouse_tenant_client::{Api, Config, Overrides};

use super::cluster::confirm;
use super::provider::read_input;
use crate::args::{Connection, Output};
use crate::error::CliError;
use crate::{output, profiles};

/// Verifies an API key with the service and saves it.
pub async fn login(connection: &Connection, output: Output) -> Result<(), CliError> {
    let overrides = Overrides::from(connection);
    let mut profile = profiles::service(&Config::load()?, &overrides)?;
    // Reports a missing endpoint or CA before it asks for the key.
    Api::with_profile(&profile)?;
    let key = overrides.api_key.filter(|key| !key.is_empty()).map_or_else(read_key, Ok)?;
    trim(&key).clone_into(&mut profile.api_key);
    if profile.api_key.is_empty() {
        return Err(CliError::Usage("no API key was given; pass it on standard input or with --api-key".into()));
    }
    let mut account = Api::with_profile(&profile)?.account().await?;
    let (name, saved) = profiles::save(&overrides.profile.unwrap_or_else(|| account.name.clone()), profile)?;
    if let Some(account) = account.json.as_object_mut() {
        account.insert("profile".into(), json!(name));
    }
    output::result(output, &account, &format!("Logged in as {} (tenant {}).\n{saved}", account.name, account.id));
    Ok(())
}

/// The first line of standard input that is not blank.
fn read_key() -> Result<String, CliError> {
    if !std::io::stdin().is_terminal() {
        return Ok(read_input()?.trim_start().lines().next().unwrap_or_default().to_owned());
    }
    let interactive = std::io::stderr().is_terminal();
    if interactive {
        eprint!("API key: ");
    }
    let mut key = String::new();
    let read = std::io::stdin().read_line(&mut key);
    if interactive {
        // Erases the pasted key from the screen.
        eprint!("\x1b[A\x1b[2K");
    }
    read.map(|_| key).map_err(|error| CliError::Usage(format!("cannot read the API key from standard input: {error}")))
}

/// Removes the key from the profile. A login is revoked, and another key needs a confirmation. The endpoint and the CA stay for the next login.
pub async fn logout(connection: &Connection, output: Output, yes: bool) -> Result<(), CliError> {
    let config = Config::load()?;
    let selection = Overrides { profile: Overrides::from(connection).profile, ..Overrides::default() };
    let profile = config.profile(&selection)?;
    let key = profile.api_key.clone();
    let name = selection.profile.unwrap_or(config.current);
    let result = json!({"name": name, "loggedIn": false});
    if key.is_empty() {
        output::result(output, &result, "You are not logged in.");
        return Ok(());
    }
    let has_ended = account::end(&profile).await.unwrap_or_else(|error| {
        eprintln!("warning: the key stays valid: {}", output::printable_lines(&error.to_string()));
        false
    });
    if !yes && !has_ended {
        confirm(&name, &format!("This deletes the API key of profile {name}. If you have no other key, run `wheelhouse api-key create` first."))?;
    }
    let (mut config, _lock) = Config::load_locked()?;
    if let Some(profile) = config.profiles.get_mut(&name).filter(|profile| profile.api_key == key) {
        profile.api_key.clear();
    }
    config.save()?;
    output::result(output, &result, &format!("Logged out of profile {name}."));
    Ok(())
}
