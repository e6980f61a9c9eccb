//! `wheelhouse api-key …`

use serde_json::json;

use crate::api;
use crate::args::{ApiKey, Connection, Output};
use crate::error::CliError;
use crate::output::{self, age, text};

pub async fn run(connection: &Connection, output: Output, command: ApiKey) -> Result<(), CliError> {
    let api = api::connect(connection)?;
    match command {
        ApiKey::Create { description } => {
            let key = api.post("/v1/api-keys", &json!({"description": description})).await?;
            output::credential(output, &key, &text(&key, "key"));
        }
        ApiKey::List => {
            let keys = api.list("/v1/api-keys").await?;
            let columns: [output::Column; 3] =
                [("ID", |k| text(k, "id")), ("DESCRIPTION", |k| text(k, "description")), ("AGE", |k| age(k, "createdAt"))];
            output::list(output, &keys, &columns, "There are no API keys.");
        }
        ApiKey::Revoke { id } => {
            api.delete(&format!("/v1/api-keys/{id}")).await?;
            output::result(output, &json!({"id": id, "state": "Revoked"}), &format!("API key {id} revoked."));
            if wheelhouse_tenant_client::resolve(&connection.into())?.api_key.starts_with(&format!("whk_{id}_")) {
                output::hint("You were logged in with this key. Run `wheelhouse login` with one of the account's other keys.");
            }
        }
    }
    Ok(())
}
