//! Adds profiles without ever replacing a saved API key: it may be the only way into its account.

use wheelhouse_tenant_client::{Api, Config, Overrides, Profile};

use crate::error::CliError;

/// The profile that `wheelhouse up` creates.
const LOCAL: &str = "local";

/// The service to sign up or log in to, without an API key. `--profile` may name a profile that does not exist yet.
pub fn service(config: &Config, overrides: &Overrides) -> Result<Profile, CliError> {
    let profile = overrides.profile.clone().filter(|name| config.profiles.contains_key(name));
    Ok(config.profile(&Overrides { profile, api_key: Some(String::new()), ..overrides.clone() })?)
}

/// Saves and selects `profile`. Returns its name, and a sentence that tells the user where it is.
pub fn save(preferred: &str, profile: Profile) -> Result<(String, String), CliError> {
    let (mut config, _lock) = Config::load_locked()?;
    config.current = add(&mut config, preferred, profile);
    let mut message = format!("The API key is saved in {} as the current profile, {}.", config.save()?.display(), config.current);
    if config.current != preferred {
        message += &format!("\nProfile {preferred} already has another key and is unchanged; `wheelhouse profile use {preferred}` selects it.");
    }
    Ok((config.current, message))
}

/// Adds `profile` as `preferred`, or as `preferred-2` and so on if that name holds another key. Returns the name.
fn add(config: &mut Config, preferred: &str, profile: Profile) -> String {
    let mut name = preferred.to_owned();
    let mut number = 1;
    while config.profiles.get(&name).is_some_and(|saved| !saved.api_key.is_empty() && saved.api_key != profile.api_key) {
        number += 1;
        name = format!("{preferred}-{number}");
    }
    config.profiles.insert(name.clone(), profile);
    name
}

/// Whether [`save`] may have chosen `name` for `preferred`.
pub fn is_variant(name: &str, preferred: &str) -> bool {
    name.strip_prefix(preferred).is_some_and(|rest| rest.is_empty() || rest.strip_prefix('-').is_some_and(|number| number.parse::<u32>().is_ok()))
}

/// Gives the new CA of a recovered service to the profiles at its `endpoint` whose keys it accepts. The others belong to another service.
pub async fn trust_recovered_service(endpoint: &str, ca: &str) -> Result<(), CliError> {
    let mut accepted = Vec::new();
    for profile in Config::load()?.profiles.into_values().filter(|profile| profile.endpoint == endpoint && !profile.api_key.is_empty()) {
        if Api::with_profile(&Profile { ca: ca.to_owned(), ..profile.clone() })?.clusters().await.is_ok() {
            accepted.push(profile);
        }
    }
    let (mut config, _lock) = Config::load_locked()?;
    for profile in config.profiles.values_mut().filter(|profile| accepted.contains(profile)) {
        ca.clone_into(&mut profile.ca);
    }
    config.save()?;
    Ok(())
}

/// Points the profiles of the service with this CA at `endpoint`, and selects one, preferably with a key.
pub fn select_local_service(config: &mut Config, endpoint: &str, ca: &str) {
    let mut logged_in = Vec::new();
    for (name, profile) in config.profiles.iter_mut().filter(|(_, profile)| profile.ca == ca) {
        endpoint.clone_into(&mut profile.endpoint);
        logged_in.extend((!profile.api_key.is_empty()).then(|| name.clone()));
    }
    if !logged_in.iter().any(|name| name == LOCAL) {
        let keyless = add(config, LOCAL, Profile { endpoint: endpoint.to_owned(), ca: ca.to_owned(), api_key: String::new() });
        if logged_in.is_empty() {
            config.current = keyless;
        }
    }
    if let Some(first) = logged_in.first().filter(|_| !logged_in.contains(&config.current)) {
        config.current.clone_from(first);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn profile(api_key: &str) -> Profile {
        Profile { endpoint: "https://old".into(), ca: "CA".into(), api_key: api_key.into() }
    }

    #[test]
    fn a_name_that_holds_another_key_gets_a_suffix() {
        let mut config = Config::default();
        assert_eq!(["", "a", "b", "c", "b"].map(|key| add(&mut config, "demo", profile(key))), ["demo", "demo", "demo-2", "demo-3", "demo-2"]);
        assert_eq!(config.profiles["demo"].api_key, "a");
        assert_eq!(["demo", "demo-2", "demo-login", "demo2"].map(|name| is_variant(name, "demo")), [true, true, false, false]);
    }

    #[test]
    fn restarting_a_service_keeps_its_keys_and_the_selection() {
        let mut config = Config { current: "work".into(), profiles: [("local".into(), profile("a")), ("work".into(), profile("b"))].into() };
        select_local_service(&mut config, "https://new", "CA");
        assert_eq!((config.current.as_str(), config.profiles.len()), ("work", 2));
        assert_eq!(config.profiles["local"], Profile { endpoint: "https://new".into(), ..profile("a") });
    }

    #[test]
    fn starting_another_service_keeps_the_key_of_the_local_profile() {
        let mut config = Config { current: "local".into(), profiles: [("local".into(), profile("a"))].into() };
        select_local_service(&mut config, "https://new", "other CA");
        assert_eq!((config.current.as_str(), &config.profiles["local"]), ("local-2", &profile("a")));
    }
}
