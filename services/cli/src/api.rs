//! The tenant API, as the commands reach it: what the flags and their environment say counts before the saved profile.

use wheelhouse_tenant_client::{Api, Overrides, Profile, resolve};

use crate::args::Connection;
use crate::error::CliError;

/// A client with the caller's API key.
pub fn connect(connection: &Connection) -> Result<Api, CliError> {
    with_key(&resolve(&connection.into())?)
}

/// A client for `profile`. Fails without a request if it has no key.
pub fn with_key(profile: &Profile) -> Result<Api, CliError> {
    let api = Api::with_profile(profile)?;
    if profile.api_key.is_empty() {
        let detail = format!("not logged in to {}; run `wheelhouse signup`, `wheelhouse login` or `wheelhouse profile use`", profile.endpoint);
        return Err(CliError::Refused { code: 401, detail });
    }
    Ok(api)
}

// The environment is read here because clap rejects empty variables, and shows set ones as required in usage errors.
impl From<&Connection> for Overrides {
    fn from(connection: &Connection) -> Self {
        let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty());
        let string = |name| variable(name).map(|value| value.to_string_lossy().into_owned());
        Self {
            endpoint: connection.endpoint.clone().or_else(|| string("WHEELHOUSE_ENDPOINT")),
            // An empty key stays empty: a missing CI secret must not fall back to another account.
            api_key: connection.api_key.clone().or_else(|| Some(std::env::var_os("WHEELHOUSE_API_KEY")?.to_string_lossy().into_owned())),
            ca: connection.ca.clone().or_else(|| variable("WHEELHOUSE_CA").map(Into::into)),
            profile: connection.profile.clone().or_else(|| string("WHEELHOUSE_PROFILE")),
        }
    }
}
