//! Decides when a feed's batches are cut and delivered, so that thousands of subscribers take a small and even share of the processor.

use std::time::Duration;

use wheelhouse_objects::resource::Resource;

use crate::watch::pace::CORES;

/// The least interval between two batches, for each subscriber and divided by the host's cores. A delivery costs host and endpoint about 120 µs, so
/// a busy feed takes a little over 1 % of the machine.
const PACE_ON_ONE_CORE: Duration = Duration::from_millis(10);

/// A NetworkPolicy races with the pods that are created after it, and policies change rarely.
const POLICY_PACE: Duration = Duration::from_micros(200);

/// With the time that the deliveries take, below the 15 s for which the CNI plugin waits for a pod's rules.
const MAX_INTERVAL: Duration = Duration::from_secs(10);

/// Subscribers that get a batch at the same moment. They delay other requests by a few milliseconds.
const GROUP: usize = 32;

/// The deliveries of a batch are spread over this part of the interval.
const SPREAD: f64 = 0.25;

/// The interval between two batches for each subscriber.
#[derive(Clone, Copy)]
pub struct Pace(Duration);

impl Pace {
    pub fn of(resource: &Resource) -> Self {
        let pace = PACE_ON_ONE_CORE / *CORES;
        Self(if resource.is("networking.k8s.io", "networkpolicies") { POLICY_PACE.min(pace) } else { pace })
    }

    /// The least time between two batches.
    pub fn interval(self, subscribers: usize) -> Duration {
        self.0.saturating_mul(u32::try_from(subscribers).unwrap_or(u32::MAX)).min(MAX_INTERVAL)
    }

    /// How long after its cut a batch goes to the subscriber that joined as number `ordinal`.
    pub fn delay(self, ordinal: usize, subscribers: usize) -> Duration {
        let subscribers = subscribers.max(1);
        let ahead = ordinal % subscribers / GROUP * GROUP;
        self.interval(subscribers).mul_f64(SPREAD * ahead as f64 / subscribers as f64)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    const TWO_CORES: Pace = Pace(Duration::from_millis(5));

    #[test]
    fn a_few_subscribers_get_a_batch_at_once_however_many_have_left() {
        assert!((0..1000).all(|ordinal| TWO_CORES.delay(ordinal, GROUP).is_zero()));
        assert_eq!(TWO_CORES.delay(7, 0), Duration::ZERO);
    }

    #[test]
    fn thousands_of_subscribers_get_a_batch_in_groups_within_a_quarter_of_the_interval() {
        let mut groups: BTreeMap<Duration, usize> = BTreeMap::new();
        for ordinal in 0..5000 {
            *groups.entry(TWO_CORES.delay(ordinal, 5000)).or_default() += 1;
        }
        assert_eq!((groups.len(), groups.values().max()), (157, Some(&GROUP)));
        assert_eq!(groups.keys().last().map(Duration::as_secs), Some(2));
        assert_eq!(TWO_CORES.interval(5000), MAX_INTERVAL);
    }
}
