//! Tells the operator who may sign up.

use clap::Parser;
use wheelhouse_tenant_api::config::Config;
use wheelhouse_tenant_api::state::invitation::SignUpPolicy;

use super::layout::Layout;
use crate::error::CliError;

/// The invitation code, if the tenant API requires one of every client. That process has this one's environment.
pub fn required_code(layout: &Layout) -> Result<Option<String>, CliError> {
    let command_line = std::iter::once("wheelhouse-api".to_owned()).chain(layout.api_command().arguments);
    let mut config = Config::try_parse_from(command_line).map_err(|error| CliError::Usage(error.to_string()))?;
    config.public_url = config.public_url.filter(|url| !url.is_empty()).or_else(|| Some(layout.api_url()));
    let policy = SignUpPolicy::load(&config).map_err(|error| CliError::Failed(format!("{error:#}")))?;
    Ok(policy.required_code().map(str::to_owned))
}
