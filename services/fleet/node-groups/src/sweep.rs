//! Looks at all machines that carry the service's name, to find those without a group.
//!
//! | Identity on the machine | Its group exists | Its group does not |
//! |---|---|---|
//! | This service's | | Retained: terminated at its deadline. Otherwise stopped and reported |
//! | None | Adopted | Reported |
//! | Another service's | Reported | Reported |
//!
//! A group can vanish unasked, as in a recovery from an archive that lagged. Then it is unknown
//! what its machines hold, so the gate never clears them.

use crate::controller::{Controller, STRAY_PATIENCE, Strays, SweepError};
use crate::gate::{self, Consent, EXPIRY_DELAY, Facts, LastCopy, Verdict};
use crate::provider::{Found, Mark, Owner, ProviderError};

impl Controller {
    /// Adopts, reports, stops or terminates each machine. Returns how many it terminated.
    pub async fn sweep(&self, strays: &mut Strays) -> Result<usize, SweepError> {
        let found = self.provider.all().await.map_err(SweepError::Provider)?;
        // Read after the machines: a group that created one of them is in the list.
        let groups = self.records.of_provider(&self.provider.registration().offer.name).await.map_err(SweepError::Records)?;
        let has_group = |machine: &Found| machine.mark != Mark::Foreign && groups.iter().any(|group| group.uid() == machine.uid);
        strays.retain(|instance, _| found.iter().any(|machine| machine.instance == *instance && !has_group(machine)));
        // One machine's failure must not hold up the others.
        let mut results = Vec::new();
        for machine in &found {
            if !has_group(machine) {
                results.push(self.handle_stray(machine, strays).await.map(usize::from));
            } else if machine.mark == Mark::Missing {
                results.push(self.provider.adopt(&machine.instance).await.map(|()| 0));
            }
        }
        results.into_iter().sum::<Result<usize, _>>().map_err(SweepError::Provider)
    }

    /// Returns whether it terminated the machine.
    async fn handle_stray(&self, stray: &Found, strays: &mut Strays) -> Result<bool, ProviderError> {
        let now = self.clock.now();
        let is_ours = stray.mark == Mark::Ours;
        let is_expected = is_ours && stray.retained_until.is_some();
        if !is_expected && !strays.contains_key(&stray.instance) {
            tracing::warn!(instance = stray.instance, uid = stray.uid, identity = ?stray.mark, "found a machine without a node group; not terminating it");
        }
        if is_ours && stray.retained_until.is_some_and(|until| until > now.as_secs()) {
            strays.remove(&stray.instance);
            return Ok(false);
        }
        let delay = if is_expected { EXPIRY_DELAY } else { STRAY_PATIENCE };
        if now.since(*strays.entry(stray.instance.clone()).or_insert(now)) < delay {
            return Ok(false);
        }
        let consent = if stray.retained_until.is_some() { Consent::Erasure } else { Consent::None };
        let facts = Facts { is_ours, holds_claims: None, consent, last_copy: LastCopy::Settled, can_retain: false };
        if let Verdict::Terminate(cleared) = gate::check(&stray.instance, &facts) {
            tracing::info!(instance = stray.instance, "terminating a machine whose retention has expired");
            return cleared.terminate(&*self.provider).await.map(|()| true);
        }
        if is_ours && stray.can_stop {
            tracing::warn!(instance = stray.instance, uid = stray.uid, "stopping an orphaned machine");
            self.provider.clean_up(&Owner { uid: stray.uid.clone(), ..Owner::default() }).await?;
            self.provider.stop(&stray.instance).await?;
        }
        Ok(false)
    }
}
