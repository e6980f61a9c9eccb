//! `wheelhouse account kubeconfig`

use std::path::PathBuf;

use serde_json::json;
use wheelhouse_pki::{Credential, Kubeconfig};
use wheelhouse_tenant_client::{Api, Profile};
use wheelhouse_tenant_types::{ApiKeyRequest, Scope};

use crate::args::Output;
use crate::error::CliError;
use crate::kubeconfig;
use crate::output;

#[derive(Debug, clap::Args)]
pub struct Options {
    /// What the kubeconfig is for; shown by `wheelhouse api-key list`.
    #[arg(long, value_name = "TEXT", default_value = "account kubeconfig")]
    description: String,
    /// Merge it into FILE and select its context. Defaults to the first file in $KUBECONFIG, or ~/.kube/config.
    #[arg(long, value_name = "FILE", require_equals = true)]
    save: Option<Option<PathBuf>>,
}

/// Creates an API key that is limited to Cluster and NodeGroup objects, and prints or saves a kubeconfig with it.
pub async fn run(api: &Api, profile: &Profile, account_id: &str, output: Output, options: Options) -> Result<(), CliError> {
    let file = options.save.map(|file| file.map_or_else(kubeconfig::default_path, Ok)).transpose()?;
    let key = api.create_api_key(&ApiKeyRequest { description: options.description, scope: Scope::Kubernetes, ..ApiKeyRequest::default() }).await?;
    let id = &key.key.id;
    let context = format!("wheelhouse-account-{account_id}");
    let config = Kubeconfig {
        name: context.clone(),
        user: context.clone(),
        server: format!("https://{}", api.address()),
        tls_server_name: String::new(),
        ca_certificate: profile.ca.clone(),
        credential: Credential::Token(key.text.clone()),
    }
    .render();
    if let Some(file) = file {
        if let Err(error) = kubeconfig::save(&file, &context, &config) {
            // The key was never shown, so it is harmless if this fails too.
            let _ = api.revoke_api_key(id).await;
            return Err(error);
        }
        let saved = json!({"name": context, "file": file.display().to_string(), "id": id});
        output::result(output, &saved, &format!("Saved context {context} in {} and made it the current context.", file.display()));
    } else {
        output::credential(output, &json!({"id": id, "kubeconfig": config}), config.trim_end());
    }
    if output.is_table() {
        output::hint(&format!("To revoke it: wheelhouse api-key revoke {id}"));
    }
    Ok(())
}
