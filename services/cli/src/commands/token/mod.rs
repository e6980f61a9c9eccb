//! `wheelhouse cluster token`: kubectl's exec credential plugin (`client.authentication.k8s.io/v1`).

mod cache;
pub mod kubeconfig;

use jiff::Timestamp;
use serde_json::{Value, json};
use wheelhouse_tenant_client::{Config, Overrides, Profile};

use super::login::account::{account_of, renew};
use crate::api;
use crate::args::{Connection, Output};
use crate::error::CliError;
use crate::output;
use cache::{Entry, Token};

const API_VERSION: &str = "client.authentication.k8s.io/v1";

#[derive(Debug, clap::Args)]
pub struct Options {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    name: String,
    /// Discard the cached tokens, as after a rotation of the cluster's data key.
    #[arg(long)]
    refresh: bool,
    /// Fail unless WHEELHOUSE_API_KEY is set, instead of using the profile's key, which may have more rights.
    #[arg(long)]
    key_from_env: bool,
}

pub async fn run(connection: &Connection, output: Output, options: Options) -> Result<(), CliError> {
    let overrides = Overrides::from(connection);
    if options.key_from_env && overrides.api_key.is_none() {
        let detail = "this kubeconfig was created with an API key that is not in a profile; set WHEELHOUSE_API_KEY to it".to_owned();
        return Err(CliError::Refused { code: 401, detail });
    }
    let config = Config::load()?;
    let mut profile = config.profile(&overrides)?;
    let caller: Value = std::env::var("KUBERNETES_EXEC_INFO").ok().and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default();
    let directory = cache::directory();
    // All of them, because only kubectl knows what its entry is called.
    if let Some(directory) = directory.as_ref().filter(|_| options.refresh) {
        let _ = std::fs::remove_dir_all(directory);
    }
    // The server and the CA tell a cluster from an earlier one of the same name.
    let entry = |profile: &Profile| {
        Some(Entry::new(directory.as_ref()?, &json!([profile.endpoint, profile.api_key, options.name, caller["spec"]["cluster"]])))
    };
    if let Some(token) = entry(&profile).and_then(|entry| entry.read(Timestamp::now())) {
        print(output, &token);
        return Ok(());
    }

    let mut issued = api::with_key(&profile)?.create_cluster_token(&options.name).await;
    let may_log_in = caller["spec"]["interactive"] == true && overrides.api_key.is_none() && issued.as_ref().is_err_and(|error| error.code() == 401);
    if let Some(account) = account_of(&profile.api_key).filter(|_| may_log_in) {
        let name = overrides.profile.as_ref().unwrap_or(&config.current);
        output::hint(&format!("The key of profile {name} has expired or was revoked."));
        profile.api_key = renew(name, &profile, account).await?;
        issued = api::with_key(&profile)?.create_cluster_token(&options.name).await;
    }
    let token = Token::new(issued?.value, Timestamp::now());
    if let Some(entry) = entry(&profile) {
        entry.write(&token);
    }
    print(output, &token);
    Ok(())
}

fn print(output: Output, token: &Token) {
    let status = json!({"token": token.token, "expirationTimestamp": token.renewal().to_string()});
    let credential = json!({"apiVersion": API_VERSION, "kind": "ExecCredential", "status": status});
    output::credential(if output.is_table() { Output::Json } else { output }, &credential, &token.token);
}
