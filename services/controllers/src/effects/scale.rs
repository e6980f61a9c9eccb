//! Executes `EffectKind::ReadScale` and `EffectKind::UpdateScale`.

use http::Method;
use serde_json::{Value, json};
use wheelhouse_client::Client;

use super::discovery::{LookupError, Mapping};

/// Attempts at an update that conflicts, as in client-go's default retry.
const ATTEMPTS: usize = 5;

pub async fn read(client: &Client, input: &Value) -> Result<Value, LookupError> {
    let [group, kind, namespace, name] = ["group", "kind", "namespace", "name"].map(|field| input[field].as_str().unwrap_or_default());
    // The path always has the namespace, so that an autoscaler cannot reach a cluster-scoped object.
    let path = format!("{}/scale", Mapping::in_group(client, group, kind).await?.path(namespace, name)?);
    let scale = get(client, &path).await?;
    Ok(json!({"path": path, "scale": scale}))
}

pub async fn update(client: &Client, input: &Value) -> Result<Value, LookupError> {
    let path = input["path"].as_str().unwrap_or_default();
    let mut attempt = 1;
    loop {
        let mut scale = get(client, path).await?;
        scale["spec"] = json!({"replicas": input["replicas"]});
        match client.request(Method::PUT, path, Some("application/json"), scale.to_string().into()).await {
            Err(error) if error.is_conflict() && attempt < ATTEMPTS => attempt += 1,
            result => return Ok(result?),
        }
    }
}

async fn get(client: &Client, path: &str) -> Result<Value, LookupError> {
    let scale: Value = client.read(path).await?;
    if scale["metadata"].is_object() { Ok(scale) } else { Err(LookupError::NotAnObject(path.to_owned())) }
}
