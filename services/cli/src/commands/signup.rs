//! `wheelhouse signup`

use wheelhouse_tenant_api::draw::Draw;
use wheelhouse_tenant_client::{Api, ApiError, Config, Overrides, Reply};
use wheelhouse_tenant_types::{NewTenant, SignUp};

use crate::args::{Connection, Output, Signup};
use crate::error::CliError;
use crate::{output, profiles};

/// Signs up and keeps the key: losing it means losing the tenant, so it is saved before anything is printed.
pub async fn run(connection: &Connection, output: Output, signup: Signup) -> Result<(), CliError> {
    let overrides = Overrides::from(connection);
    // Taking the lock finds an unwritable directory before the account exists.
    let config = Config::load_locked()?.0;
    let mut profile = profiles::service(&config, &overrides)?;
    let body = SignUp { name: signup.name.clone(), email: signup.email, invitation: signup.invitation };
    let tenant = create(&Api::with_profile(&profile)?, &body).await?;
    let key = &tenant.api_key.key;
    profile.api_key.clone_from(key);
    let name = overrides.profile.as_ref().filter(|name| !config.profiles.contains_key(*name)).unwrap_or(&signup.name);
    let unsaved = |error| CliError::Failed(format!("the account was created, but saving its API key failed: {error}\n  keep this key: {key}"));
    let (_, saved) = profiles::save(name, profile).map_err(unsaved)?;
    output::result(output, &tenant, &format!("Signed up as {} (tenant {}).\n{saved}", signup.name, tenant.tenant.id));
    if output.is_table() {
        output::hint("Next: wheelhouse cluster create demo --wait");
    }
    Ok(())
}

/// Retries once if the outcome is unknown. The idempotency key makes the retry return the same account.
pub async fn create(api: &Api, body: &SignUp) -> Result<Reply<NewTenant>, ApiError> {
    let api = api.once(&Draw::fresh().id(32))?;
    match api.sign_up(body).await {
        Err(error) if error.may_pass() && error.code() != 429 => api.sign_up(body).await,
        result => result,
    }
}
