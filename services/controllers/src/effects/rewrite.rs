//! Executes `EffectKind::RewriteObjects`, through discovery, so that built-in, custom and aggregated resources are alike.

use http::HeaderValue;
use http::header::ACCEPT;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ListMeta, ObjectMeta};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use wheelhouse_client::{Client, ClientError, ListOptions, PatchKind};
use wheelhouse_kinds::storagemigration::storageversionmigration::reconcile::{PAGE, Page};
use wheelhouse_kinds::validation::{items, text};

use super::discovery::{LookupError, Mapping};
use super::with_timeout;

const METADATA_ONLY: &str = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json";
const VERBS: [&str; 3] = ["update", "patch", "list"];

#[derive(Deserialize)]
struct List {
    #[serde(default)]
    metadata: ListMeta,
    items: Option<Vec<Item>>,
}

#[derive(Deserialize)]
struct Item {
    metadata: ObjectMeta,
}

/// The error is one that may pass.
pub async fn page(client: &Client, input: &Value) -> Result<Page, String> {
    let [group, resource, token] = ["group", "resource", "continue"].map(|field| input[field].as_str().unwrap_or_default());
    let Some(mapping) = with_timeout(Mapping::of_resource(client, group, resource)).await? else { return Ok(Page::Unknown) };
    let version = mapping.version();
    if !VERBS.iter().all(|verb| mapping.supports(verb)) {
        let name = format!("{group}/{version}, Resource={resource}");
        return Ok(Page::Refused(format!("resource {name:?} does not support discovery operations: [{}]", VERBS.join(" "))));
    }
    let lister = client.clone().header(ACCEPT, HeaderValue::from_static(METADATA_ONLY));
    let options = ListOptions { limit: PAGE, continue_token: token.to_owned(), ..ListOptions::default() };
    let list: List = match attempt(lister.api(group, version, resource, "").list(&options)).await? {
        Ok(list) => list,
        // The history behind the token is compacted. The answer has one that continues at the present revision.
        Err(ClientError::Status(status)) if status.code == 410 => return Ok(Page::More(status.metadata.continue_token.clone())),
        Err(error) if error.is_not_found() => return Ok(Page::Unknown),
        Err(error) => return Ok(refused(&error)),
    };
    let nothing = json!({});
    for Item { metadata } in items(&list.items) {
        let (namespace, name) = (text(&metadata.namespace), text(&metadata.name));
        // An aggregated API chooses the names, which must not steer the request to another path.
        if let Err(error) = mapping.path(namespace, name) {
            return Ok(refused(&error));
        }
        let api = client.api(group, version, resource, namespace);
        match attempt(api.patch::<IgnoredAny>(name, "", PatchKind::Merge, "", &nothing)).await? {
            Ok(_) => {}
            Err(error) if is_deleted(&error, name) => {}
            // The version is no longer served. The next attempt asks discovery again.
            Err(error) if error.is_not_found() => return Err(error.to_string()),
            Err(error) => return Ok(refused(&error)),
        }
    }
    Ok(list.metadata.continue_.filter(|token| !token.is_empty()).map_or(Page::Last, Page::More))
}

/// The outer error may pass; the inner one is the server's last word.
async fn attempt<T>(request: impl Future<Output = Result<T, ClientError>>) -> Result<Result<T, ClientError>, String> {
    let sorted = async {
        match request.await {
            Err(error) if matches!(error.code(), 0 | 409 | 429 | 500..) => Err(LookupError::Request(error)),
            result => Ok(result),
        }
    };
    with_timeout(sorted).await
}

fn is_deleted(error: &ClientError, name: &str) -> bool {
    matches!(error, ClientError::Status(status) if status.code == 404 && status.details.as_ref().is_some_and(|details| details.name == name))
}

fn refused(error: &dyn std::fmt::Display) -> Page {
    Page::Refused(format!("migration encountered unhandled error: {error}"))
}
