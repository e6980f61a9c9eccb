//! The last step of every restore: waits until its claims are on their data. The cluster judges each claim.

use std::collections::HashMap;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use wheelhouse_tenant_types::{ClaimStanding, ClaimState, VolumeBackups};

use crate::{Api, ApiError};

const POLL: Duration = Duration::from_secs(1);
/// A claim looks blocked for a moment while the scheduler or a node tries again.
const BLOCKED_FOR: Duration = Duration::from_secs(15);
/// Claims that an error spells out.
const MAX_NAMED: usize = 10;

impl Api {
    /// Waits for `claims`, or with `None` for all, and leaves their last standings there. `limit` counts from `began`.
    pub async fn follow_claims(
        &self,
        cluster: &str,
        claims: &mut Option<Vec<ClaimStanding>>,
        (began, limit): (Instant, Duration),
        mut progress: impl FnMut(&str),
    ) -> Result<(), ApiError> {
        let mut last_moved = Instant::now();
        while !claims.as_ref().is_some_and(|claims| claims.iter().all(ClaimStanding::is_settled)) {
            match self.volume_backups(cluster).await {
                // A cluster that elects a leader is not ready for a moment, and its nodes carry on.
                Err(error) if error.may_pass() || error.code() == 409 => last_moved = Instant::now(),
                status => update(claims, status?.value),
            }
            let open: Vec<&ClaimStanding> = claims.iter().flatten().filter(|claim| !claim.is_settled()).collect();
            if claims.is_some() && open.is_empty() {
                break;
            }
            let moving = open.iter().find(|claim| claim.state != ClaimState::Blocked);
            if moving.is_some() {
                last_moved = Instant::now();
            }
            let is_late = began.elapsed() >= limit;
            if moving.is_none() && !open.is_empty() && (is_late || last_moved.elapsed() >= BLOCKED_FOR) {
                return Err(ApiError::Answer(format!("the objects are restored, but not all claims are in use with their data:{}", list(&open))));
            }
            if is_late {
                let what = format!("`wheelhouse cluster backups {cluster} --volumes` shows the claims that still wait for their data");
                return Err(ApiError::TimedOut { what, seconds: limit.as_secs() });
            }
            if let Some(claim) = moving.or(open.first()) {
                let all = claims.as_ref().map_or(0, Vec::len);
                progress(&format!("{} of {all} claims are ready; {}: {}", all - open.len(), claim.name(), claim.message));
            }
            sleep(POLL).await;
        }
        Ok(())
    }
}

/// A claim that has been deleted or replaced since the restore will never have that restore's data.
fn update(claims: &mut Option<Vec<ClaimStanding>>, status: VolumeBackups) {
    let (Some(claims), Some(latest)) = (claims.as_mut(), &status.claims) else {
        // Of a host of 0.5.0, only the objects can be followed.
        claims.get_or_insert(status.claims.unwrap_or_default());
        return;
    };
    let latest: HashMap<&str, &ClaimStanding> = latest.iter().map(|claim| (claim.uid.as_str(), claim)).collect();
    for claim in claims {
        match latest.get(claim.uid.as_str()) {
            Some(latest) => claim.clone_from(latest),
            None if claim.is_settled() => {}
            None => (claim.state, claim.message) = (ClaimState::Blocked, "it was deleted or replaced meanwhile; repeat the restore".to_owned()),
        }
    }
}

fn list(claims: &[&ClaimStanding]) -> String {
    let named = claims.iter().take(MAX_NAMED).map(|claim| format!("\n  {}: {}", claim.name(), claim.message));
    named.chain((claims.len() > MAX_NAMED).then(|| format!("\n  and {} more", claims.len() - MAX_NAMED))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_restored_claim_itself_ends_the_wait() {
        let claim = |uid: &str, state| ClaimStanding { uid: uid.into(), state, ..ClaimStanding::default() };
        let after = |latest: Option<Vec<ClaimStanding>>| {
            let mut claims = Some(vec![claim("a", ClaimState::Waiting)]);
            update(&mut claims, VolumeBackups { claims: latest, ..VolumeBackups::default() });
            claims.unwrap().into_iter().map(|claim| claim.state).collect::<Vec<_>>()
        };
        assert_eq!(after(Some(vec![claim("other", ClaimState::Blocked), claim("a", ClaimState::Ready)])), [ClaimState::Ready]);
        assert_eq!(after(Some(vec![claim("successor", ClaimState::Ready)])), [ClaimState::Blocked]);
        assert_eq!(after(None), [ClaimState::Waiting]);
    }
}
