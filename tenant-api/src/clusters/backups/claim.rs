//! Serializes the undeletes of one cluster id across all processes.
//!
//! Two undeletes under different names would each find the id unused, and create two Clusters that share one id, its keys and its archive.
//! So an undelete first claims the id for its name, in an annotation of the Tenant that it writes conditionally. Undeletes under the same
//! name share the claim, because only one of them can create the object.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_base::{ClusterId, Timestamp};
use wheelhouse_client::{ClientError, PatchKind};
use wheelhouse_kinds::fleet::{Annotation, Tenant, annotations};

use crate::auth::Caller;
use crate::clusters::WRITE_ATTEMPTS;
use crate::problem::Problem;
use crate::state::App;

/// The claim of an interrupted request ends after this long. It exceeds the control plane's request timeout.
const LIFE: Duration = Duration::from_secs(120);

const CLAIM: Annotation<Claim> = annotations::UNDELETING.of();

#[derive(Clone, Deserialize, Serialize)]
struct Claim {
    name: String,
    until: Timestamp,
}

/// Fails with 409 while the id is being undeleted under another name.
pub async fn acquire(app: &App, caller: &Caller, id: &ClusterId, name: &str) -> Result<(), Problem> {
    let problem = |error| Problem::from_client("tenant", caller.id(), &error);
    let mut attempt = 1;
    loop {
        let tenant: Tenant = app.tenants().get(caller.id()).await.map_err(problem)?;
        let now = app.clock.now();
        let held = CLAIM.with_suffix(id).get(&tenant.metadata);
        if let Some(other) = held.filter(|claim| claim.name != name && now < claim.until) {
            return Err(Problem::conflict(format!("cluster {id} is already being undeleted as {:?}", other.name)));
        }
        let claim = Claim { name: name.to_owned(), until: now.plus(LIFE) };
        let if_unchanged = json!({"metadata": {"resourceVersion": tenant.metadata.resource_version}});
        match patch(app, caller, CLAIM.with_suffix(id).set_in(if_unchanged, &claim)).await {
            Err(error) if error.is_conflict() && attempt < WRITE_ATTEMPTS => attempt += 1,
            result => return result.map_err(problem),
        }
    }
}

/// A claim that cannot be released expires.
pub async fn release(app: &App, caller: &Caller, id: &ClusterId) {
    if let Err(error) = patch(app, caller, CLAIM.with_suffix(id).patch(None)).await {
        tracing::warn!(error = &error as &dyn std::error::Error, cluster = %id, "failed to release the claim of an undelete");
    }
}

async fn patch(app: &App, caller: &Caller, patch: Value) -> Result<(), ClientError> {
    app.tenants().patch::<Value>(caller.id(), "", PatchKind::Merge, "", &patch).await.map(drop)
}
