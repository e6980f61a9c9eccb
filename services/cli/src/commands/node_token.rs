//! `wheelhouse node-token …`

use serde_json::json;
use wheelhouse_tenant_types::{JoinScript, NodeTokenRequest};

use super::cluster::CREDENTIAL_COLUMNS;
use crate::api;
use crate::args::{Connection, NodeToken, Output};
use crate::error::CliError;
use crate::output;

pub async fn run(connection: &Connection, output: Output, command: NodeToken) -> Result<(), CliError> {
    let api = api::connect(connection)?;
    match command {
        NodeToken::Create { cluster, ttl, description, cloud_init, script } => {
            // First, so that a service without an agent leaves no token behind.
            let installer = if script || cloud_init == Some(None) { api.join_script(&cluster).await?.value } else { JoinScript::default() };
            let mut token = api.create_node_token(&cluster, &NodeTokenRequest { ttl_seconds: ttl.map(|ttl| ttl.as_secs()), description }).await?;
            let join = token.join_command.clone();
            let (advice, printed) = match cloud_init {
                Some(binary_url) => {
                    let user_data = match binary_url {
                        Some(url) => crate::cloud_init::render(&join, &url)?,
                        None => installer.cloud_init(&token.token, &[]),
                    };
                    token.json["cloudInit"] = json!(user_data);
                    ("Pass this user data to each new machine", user_data)
                }
                None if script => {
                    let script = installer.with_token(&token.token, &[]);
                    token.json["script"] = json!(script);
                    ("This script joins the machine that runs it as root", script)
                }
                None => ("Run this on the machine that you want to join", join.clone()),
            };
            if output.is_table() {
                output::hint(&format!("{advice} (valid until {}):", token.credential.expires_at));
            }
            output::credential(output, &token, &printed);
            if let Some(warning) = wheelhouse_tenant_api::node_tokens::loopback_warning(&join).filter(|_| output.is_table()) {
                eprintln!("warning: {warning}");
            }
        }
        NodeToken::List { cluster } => {
            output::list_shortened(output, &api.node_tokens(&cluster).await?, &CREDENTIAL_COLUMNS, "DESCRIPTION", "There are no node tokens.");
        }
        NodeToken::Revoke { cluster, id } => {
            api.revoke_node_token(&cluster, &id).await?;
            output::result(output, &json!({"id": id, "state": "Revoked"}), &format!("Node token {id} revoked."));
        }
    }
    Ok(())
}
