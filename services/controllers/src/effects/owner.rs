//! Executes `EffectKind::LookUpOwner`.

use serde_json::Value;
use wheelhouse_client::{Client, ClientError};

use super::discovery::{LookupError, Mapping};
use crate::garbage_collector::{FOREGROUND, OwnerState};

/// Asks the API server for the owner. Fails, rather than reporting absence, if the kind is not served or its server is unavailable.
pub async fn look_up(client: &Client, input: &Value) -> Result<OwnerState, LookupError> {
    let [api_version, kind, namespace, name, uid] =
        ["apiVersion", "kind", "namespace", "name", "uid"].map(|field| input[field].as_str().unwrap_or_default());
    let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
    let mapping = Mapping::in_version(client, group, version, kind).await?;
    if mapping.namespaced && namespace.is_empty() {
        return Ok(OwnerState::WrongScope);
    }
    let path = mapping.path(if mapping.namespaced { namespace } else { "" }, name)?;
    let object: Value = match client.read(&path).await {
        Err(error) if error.is_not_found() => {
            // A 404 that does not name the object may mean that the resource was removed after discovery listed it.
            let names_object = matches!(&error, ClientError::Status(status) if status.details.as_ref().is_some_and(|details| details.name == name));
            if !names_object {
                Mapping::in_version(client, group, version, kind).await?;
            }
            return Ok(OwnerState::Absent);
        }
        object => object?,
    };
    let metadata = &object["metadata"];
    let has_finalizer = metadata["finalizers"].as_array().is_some_and(|finalizers| finalizers.iter().any(|finalizer| finalizer == FOREGROUND));
    match metadata["uid"].as_str() {
        None => Err(LookupError::NotAnObject(path)),
        Some(found) if found != uid => Ok(OwnerState::Absent),
        Some(_) if has_finalizer && metadata["deletionTimestamp"].is_string() => Ok(OwnerState::Waiting),
        Some(_) => Ok(OwnerState::Present),
    }
}
