//! `wheelhouse profile …`

use serde_json::{Value, json};
use wheelhouse_tenant_client::{Config, Overrides, Profile};

use crate::args::Output;
use crate::error::CliError;
use crate::output::{self, text};

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// List the saved profiles.
    #[command(visible_alias = "ls")]
    List,
    /// Make a profile the current one.
    Use {
        /// Name of the profile.
        #[arg(value_name = "PROFILE")]
        name: String,
    },
}

const COLUMNS: [output::Column; 4] = [
    ("CURRENT", |profile| if profile["current"] == true { "*".into() } else { " ".into() }),
    ("NAME", |profile| text(profile, "name")),
    ("ENDPOINT", |profile| text(profile, "endpoint")),
    ("LOGGED IN", |profile| text(profile, "loggedIn")),
];

pub fn run(output: Output, command: Command) -> Result<(), CliError> {
    match command {
        Command::List => {
            let config = Config::load()?;
            let rows: Vec<Value> = config.profiles.iter().map(|(name, profile)| public(&config, name, profile)).collect();
            output::list(output, &rows, &COLUMNS, "There are no profiles. `wheelhouse signup` or `wheelhouse login` creates one.");
        }
        Command::Use { name } => {
            let (mut config, _lock) = Config::load_locked()?;
            let profile = config.profile(&Overrides { profile: Some(name.clone()), ..Overrides::default() })?;
            config.current.clone_from(&name);
            config.save()?;
            output::result(output, &public(&config, &name, &profile), &format!("Switched to profile {name}."));
        }
    }
    Ok(())
}

/// The profile without its key.
fn public(config: &Config, name: &str, profile: &Profile) -> Value {
    json!({"name": name, "current": name == config.current, "endpoint": profile.endpoint, "loggedIn": !profile.api_key.is_empty()})
}
