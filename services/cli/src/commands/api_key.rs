//! `wheelhouse api-key …`

use serde_json::json;
use wheelhouse_tenant_client::types::{self, ApiKeyRequest};

use crate::api::{self, Reply};
use crate::args::{ApiKey, Connection, Output};
use crate::error::CliError;
use crate::output::{self, since};

pub async fn run(connection: &Connection, output: Output, command: ApiKey) -> Result<(), CliError> {
    let api = api::connect(connection)?;
    match command {
        ApiKey::Create { description } => {
            let key = api.create_api_key(&ApiKeyRequest { description, ..ApiKeyRequest::default() }).await?;
            output::credential(output, &key, &key.text);
        }
        ApiKey::List => {
            let keys = api.api_keys().await?;
            let columns: [output::Column<Reply<types::ApiKey>>; 3] =
                [("ID", |k| k.id.clone()), ("DESCRIPTION", |k| k.description.clone()), ("AGE", |k| since(k.created_at.as_deref()))];
            output::list_shortened(output, &keys, &columns, "DESCRIPTION", "There are no API keys.");
        }
        ApiKey::Revoke { id } => {
            api.revoke_api_key(&id).await?;
            output::result(output, &json!({"id": id, "state": "Revoked"}), &format!("API key {id} revoked."));
            if types::parse::api_key(&wheelhouse_tenant_client::resolve(&connection.into())?.api_key).is_ok_and(|key| key.id == id) {
                output::hint("You were logged in with this key. Run `wheelhouse login` with one of the account's other keys.");
            }
        }
    }
    Ok(())
}
