//! Revokes an API key unless it is the tenant's last one, while hosts of an older build cannot store the account's settings (see `last_owner`).
//!
//! Counting keys is not enough: two requests could each count two keys and delete one. So a request first writes to the key that
//! it relies on to remain, and then deletes its target only at the resourceVersion that it read. Of two requests that rely on
//! each other's target, at least one gets a conflict and starts again.

use std::time::Duration;

use axum::http::StatusCode;
use serde::Deserialize;
use serde_json::Value;
use wheelhouse_client::{Api, ClientError, ListOptions, PatchKind};
use wheelhouse_kinds::fleet::{ApiKey, annotations};
use wheelhouse_kinds::plan::DeleteOptions;

use crate::auth::SCOPE_LABEL;
use crate::draw::{Draw, random_bytes};
use crate::problem::Problem;

/// Conflicts need concurrent revocations of the same tenant's oldest keys, so a few attempts are enough.
const MAX_ATTEMPTS: usize = 16;

/// How many keys are read to find one that remains.
const CANDIDATES: u32 = 100;

#[derive(Deserialize)]
struct Keys {
    items: Vec<ApiKey>,
}

/// Deletes the key `id` from a tenant's `keys`. Fails with 409 if no other key exists.
pub async fn revoke_unless_last(keys: &Api<'_>, id: &str) -> Result<(), Problem> {
    let problem = |error: ClientError| Problem::from_client("API key", id, &error);
    // A scoped key cannot create another key, so it does not count.
    let full_access = ListOptions { limit: CANDIDATES, label_selector: format!("!{SCOPE_LABEL}"), ..ListOptions::default() };
    for _ in 0..MAX_ATTEMPTS {
        let target: ApiKey = keys.get(id).await.map_err(problem)?;
        let list: Keys = keys.list(&full_access).await.map_err(problem)?;
        // Keys are revoked in batches when they were created in batches; the oldest is the least likely to be among them.
        let others = list.items.iter().filter(|key| key.name() != id);
        let remaining = others.min_by_key(|key| key.metadata.creation_timestamp.as_ref().map(|time| time.0)).ok_or_else(refusal)?;
        match delete_guarded(keys, &target, remaining).await {
            Err(error) if error.is_conflict() || error.is_not_found() => {
                // Up to 255 ms of jitter, or two requests in lockstep would keep failing each other.
                tokio::time::sleep(Duration::from_millis(random_bytes(1)[0].into())).await;
            }
            result => return result.map_err(problem),
        }
    }
    Err(Problem::too_many("other API keys are being revoked at the same time; try again", 1))
}

pub fn refusal() -> Problem {
    let detail = "cannot revoke the account's last API key that is an owner's and does not expire; create another one first with \
                  `wheelhouse api-key create`, after `wheelhouse account settings --max-credential-days 0` if that limit is set, \
                  or log in as an owner";
    Problem::new(StatusCode::CONFLICT, "last-api-key", "This is the last API key", detail)
}

async fn delete_guarded(keys: &Api<'_>, target: &ApiKey, remaining: &ApiKey) -> Result<(), ClientError> {
    let guard = annotations::REVOCATION_GUARD.patch(Draw::fresh().id(12).as_str());
    keys.patch::<Value>(remaining.name(), "", PatchKind::Merge, "", &guard).await?;
    let unchanged = DeleteOptions { resource_version: target.metadata.resource_version.clone(), ..DeleteOptions::default() };
    keys.delete(target.name(), &unchanged).await.map(drop)
}
