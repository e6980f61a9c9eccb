//! Kubeconfigs that authenticate with cluster tokens, so that the cluster sees the caller's name and role.

use std::path::PathBuf;

use serde_json::{Value, json};
use wheelhouse_pki::{Credential, Kubeconfig};
use wheelhouse_tenant_client::{Api, Config, Overrides};
use wheelhouse_tenant_types as types;

use super::API_VERSION;
use crate::args::{Connection, Output};
use crate::error::CliError;
use crate::server_name::Url;
use crate::{kubeconfig, output, server_name};

const PROGRAM: &str = "wheelhouse";

/// A kubeconfig with one token, for a command that reads the cluster itself.
pub async fn temporary(api: &Api, name: &str) -> Result<String, CliError> {
    let token = api.create_cluster_token(name).await?.value.token;
    Ok(render(name, api.connection(name).await?.value, token))
}

/// Prints a kubeconfig that runs the plugin, or merges it into `file`.
pub async fn run(api: &Api, connection: &Connection, output: Output, name: &str, url: Url, file: Option<PathBuf>) -> Result<(), CliError> {
    let cluster = api.connection(name).await?.value;
    let context = format!("wheelhouse-{name}-{}", cluster.id);
    let plain = server_name::apply(&render(name, cluster, String::new()), url)?;
    let mut config: Value = serde_norway::from_str(&plain).map_err(|error| CliError::Failed(format!("invalid kubeconfig: {error}")))?;

    let mut overrides = Overrides::from(connection);
    let saved = Config::load()?;
    overrides.profile = overrides.profile.or_else(|| saved.profiles.contains_key(&saved.current).then(|| saved.current.clone()));
    overrides.ca = overrides.ca.map(|file| std::path::absolute(&file).map_err(|error| CliError::file(&file, error))).transpose()?;
    config["users"][0]["user"] = json!({"exec": plugin(&command(), name, &overrides)});
    let text = wheelhouse_client::yaml::for_users(&config);
    if overrides.api_key.is_some() {
        output::hint("# The kubeconfig does not contain your API key. Set WHEELHOUSE_API_KEY when you use it.");
    }
    match file {
        Some(file) => {
            kubeconfig::save(&file, &context, &text)?;
            let message = format!("Saved context {context} in {} and made it the current context.", file.display());
            output::result(output, &json!({"name": context, "file": file.display().to_string()}), &message);
        }
        None => output::result(if output == Output::Name { Output::Table } else { output }, &json!({"kubeconfig": text}), &text),
    }
    Ok(())
}

fn render(name: &str, cluster: types::Connection, token: String) -> String {
    let types::Connection { server, tls_server_name, ca_certificate, .. } = cluster;
    Kubeconfig { name: name.to_owned(), user: name.to_owned(), server, tls_server_name, ca_certificate, credential: Credential::Token(token) }
        .render()
}

/// The `exec` entry. It names the profile, so that `profile use` does not change who kubectl is.
fn plugin(command: &str, cluster: &str, overrides: &Overrides) -> Value {
    let mut args = vec!["cluster".to_owned(), "token".to_owned(), cluster.to_owned()];
    args.extend(overrides.profile.as_ref().map(|name| format!("--profile={name}")));
    args.extend(overrides.endpoint.as_ref().map(|url| format!("--endpoint={url}")));
    args.extend(overrides.ca.as_ref().map(|file| format!("--ca={}", file.display())));
    args.extend(overrides.api_key.is_some().then(|| "--key-from-env".to_owned()));
    args.extend((overrides.api_key.is_none() && overrides.profile.is_some()).then(|| "--key-from-profile".to_owned()));
    json!({"apiVersion": API_VERSION, "command": command, "args": args, "interactiveMode": "IfAvailable", "provideClusterInfo": true})
}

/// The bare name if `PATH` leads to this program, which outlasts an upgrade that moves it. Otherwise its path.
fn command() -> String {
    let Ok(own) = std::env::current_exe() else { return PROGRAM.to_owned() };
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&folders).filter(|folder| folder.is_absolute()).find_map(|folder| folder.join(PROGRAM).canonicalize().ok());
    if found.as_ref() == Some(&own) { PROGRAM.to_owned() } else { own.display().to_string() }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::args::Args;

    #[test]
    fn the_plugin_gets_the_same_service_and_never_the_key() {
        let overrides = Overrides {
            endpoint: Some("https://a:7443".into()),
            api_key: Some("whr_secret".into()),
            ca: Some("/my ca.crt".into()),
            profile: Some("-Ada & Co".into()),
        };
        let exec = plugin(PROGRAM, "shop", &overrides);
        assert!(!exec.to_string().contains("whr_secret") && exec["args"].to_string().contains("--key-from-env"));
        let words = exec["args"].as_array().unwrap().iter().map(|word| word.as_str().unwrap());
        let Connection { endpoint, ca, profile, .. } = Args::try_parse_from([PROGRAM].into_iter().chain(words)).unwrap().connection;
        assert_eq!((endpoint, ca, profile), (overrides.endpoint, overrides.ca, overrides.profile));
        assert_eq!(plugin(PROGRAM, "shop", &Overrides::default())["args"], json!(["cluster", "token", "shop"]));
    }
}
