//! The part of a trial that concerns pods: the new build must get as far with a probe as the
//! previous one did just before it. So a fault of the machine or the cluster fails no build.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::pod_probe::{Fault, Reached};

/// With one more probe, it ends before the guard kills the agent without a reason.
const TIMEOUT: Duration = Duration::from_secs(30);
const RETRY: Duration = Duration::from_secs(3);
/// One lost packet must not lower what is expected of the next build.
const BASELINE_PROBES: usize = 2;

/// How far this build gets.
pub async fn baseline<F: Future<Output = Result<(), Fault>>>(probe: impl Fn() -> F) -> Reached {
    let mut best = Reached::Nothing;
    for _ in 0..BASELINE_PROBES {
        let Err(fault) = probe().await else { return Reached::Service };
        tracing::warn!(%fault, "the probe fails before the upgrade, so the trial may omit this step");
        best = best.max(fault.reached);
    }
    best
}

/// Succeeds as soon as one probe gets as far as `expected`.
pub async fn verify<F: Future<Output = Result<(), Fault>>>(expected: Reached, probe: impl Fn() -> F) -> Result<(), Fault> {
    if expected == Reached::Nothing {
        return Ok(());
    }
    let started = Instant::now();
    loop {
        match probe().await {
            Err(fault) if fault.reached < expected && started.elapsed() >= TIMEOUT => return Err(fault),
            Err(fault) if fault.reached < expected => tracing::warn!(%fault, "the trial's probe failed; retrying"),
            _ => return Ok(()),
        }
        sleep(RETRY).await;
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::future::{Ready, ready};

    use super::*;
    use crate::pod_probe::after;

    const STEPS: [Reached; 4] = [Reached::Nothing, Reached::Sandbox, Reached::Name, Reached::Service];

    fn reaching(reached: Reached) -> Ready<Result<(), Fault>> {
        ready(if reached == Reached::Service { Ok(()) } else { Err(after(reached)(anyhow::anyhow!("broken"))) })
    }

    #[tokio::test(start_paused = true)]
    async fn a_build_fails_only_if_it_gets_less_far_than_the_previous_one() {
        for (old, new) in STEPS.into_iter().flat_map(|old| STEPS.map(|new| (old, new))) {
            let expected = baseline(|| reaching(old)).await;
            assert_eq!(verify(expected, || reaching(new)).await.is_err(), new < old, "{old:?} to {new:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_single_fault_neither_fails_a_build_nor_lowers_the_baseline() {
        let has_failed = Cell::new(false);
        let probe = || reaching(if has_failed.replace(true) { Reached::Service } else { Reached::Nothing });
        assert_eq!(baseline(probe).await, Reached::Service);
        has_failed.set(false);
        assert!(verify(Reached::Service, probe).await.is_ok());
    }
}
