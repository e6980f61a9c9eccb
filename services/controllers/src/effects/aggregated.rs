//! Executes `EffectKind::EmptyAggregated`.

use bytes::Bytes;
use http::Method;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use wheelhouse_client::Client;
use wheelhouse_kinds::core::namespace::reconcile::aggregated::Left;

use super::discovery::{LookupError, Mapping};
use super::with_timeout;

/// Objects of one resource that one pass counts, or deletes one by one.
const PAGE: usize = 500;

#[derive(Deserialize)]
struct Input {
    namespace: String,
    apis: Vec<(String, String)>,
}

/// One API that fails does not keep the others' objects.
pub async fn empty(client: &Client, input: &Value) -> Result<Left, String> {
    let Input { namespace, apis } = Input::deserialize(input).map_err(|error| error.to_string())?;
    let mut left = Left::default();
    for (group, version) in apis {
        let resources = with_timeout(Mapping::all(client, &group, &version)).await.unwrap_or_else(|cause| {
            left.undiscovered.push(format!("{group}/{version}: {cause}"));
            Vec::new()
        });
        for resource in resources.iter().filter(|resource| resource.namespaced && resource.supports("delete")) {
            let objects = with_timeout(delete_all(client, resource, &namespace)).await.unwrap_or_else(|failure| {
                left.failures.push(failure);
                Vec::new()
            });
            let finalizers = objects.iter().flat_map(|object| object["metadata"]["finalizers"].as_array()).flatten().filter_map(Value::as_str);
            finalizers.for_each(|finalizer| *left.finalizers.entry(finalizer.to_owned()).or_default() += 1);
            left.objects.extend((!objects.is_empty()).then(|| (format!("{}.{group}", resource.name), objects.len())));
        }
    }
    Ok(left)
}

/// Returns the objects that are still there.
async fn delete_all(client: &Client, resource: &Mapping, namespace: &str) -> Result<Vec<Value>, LookupError> {
    let collection = resource.collection(namespace)?;
    if !(resource.supports("deletecollection") && delete(client, &collection).await?) {
        for object in list(client, resource, &collection).await? {
            delete(client, &resource.path(namespace, object["metadata"]["name"].as_str().unwrap_or_default())?).await?;
        }
    }
    list(client, resource, &collection).await
}

async fn list(client: &Client, resource: &Mapping, collection: &str) -> Result<Vec<Value>, LookupError> {
    if !resource.supports("list") {
        return Ok(Vec::new());
    }
    let mut list: Value = client.read(&format!("{collection}?limit={PAGE}")).await?;
    Ok(serde_json::from_value(list["items"].take()).unwrap_or_default())
}

/// Returns `false` if the server does not have the path or the method.
async fn delete(client: &Client, path: &str) -> Result<bool, LookupError> {
    let options = Bytes::from(json!({"apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": "Background"}).to_string());
    match client.request::<IgnoredAny>(Method::DELETE, path, Some("application/json"), options).await {
        Err(error) if matches!(error.code(), 404 | 405) => Ok(false),
        deleted => Ok(deleted.map(|_| true)?),
    }
}
