//! Shows the last step of every restore: the wait until its claims are on their data.

use std::time::Duration;

use tokio::time::Instant;
use wheelhouse_tenant_client::Api;
use wheelhouse_tenant_types::{ClaimStanding, ClaimState};

use crate::error::CliError;
use crate::output::{self, Progress};

/// Claims that get a hint.
const MAX_NAMED: usize = 10;

/// Waits for `claims`, or with `None` for all, and leaves their last standings there. `limit` counts from `began`.
pub async fn wait(api: &Api, cluster: &str, claims: &mut Option<Vec<ClaimStanding>>, began: Instant, limit: Duration) -> Result<(), CliError> {
    let mut progress = Progress::default();
    let result = api.follow_claims(cluster, claims, (began, limit), |line| progress.say(line)).await;
    progress.finish(result.is_ok());
    for claim in claims.iter().flatten().filter(|claim| claim.state == ClaimState::Deferred).take(MAX_NAMED) {
        output::hint(&format!("Claim {} waits for its copy: {}", claim.name(), claim.message));
    }
    Ok(result?)
}
