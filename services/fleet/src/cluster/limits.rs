//! The usage of a cluster's limits, as its replicas report it.

use wheelhouse_kinds::fleet::conditions::{Reading, WITHIN_LIMITS, reason};
use wheelhouse_kinds::fleet::limits::{Limit, Usage};

/// From here on the cluster has the condition `WithinLimits`.
const NEAR_PERCENT: u64 = 80;

/// Why a cluster is not within its limits while its leader refuses growth.
pub(super) const NO_GROWTH: &str = "a host is short of memory, so the cluster's stored objects cannot grow, and writes fail with \"database space \
                                    exceeded\"; delete objects or ask the operator to add hosts";

/// For each limit, the report that is nearest to it.
pub(super) fn highest<'a>(reports: impl Iterator<Item = &'a Usage>) -> Vec<Usage> {
    let mut all: Vec<Usage> = Vec::new();
    for report in reports {
        match all.iter_mut().find(|usage| usage.name == report.name) {
            Some(usage) if (report.percent(), report.used) > (usage.percent(), usage.used) => usage.clone_from(report),
            Some(_) => {}
            None => all.push(report.clone()),
        }
    }
    all.sort_by_key(|usage| Limit::named(&usage.name));
    all
}

/// `None` while no limit that refuses requests is near. The storage quota has its own condition.
/// `low_memory` says how the cluster gives way on a full host.
pub(super) fn within_limits(usage: &[Usage], low_memory: Option<&str>) -> Option<Reading<'static>> {
    let reading = |within, reason, message| Reading { kind: WITHIN_LIMITS, status: Some(within), reason, message };
    if let Some(message) = low_memory {
        return Some(reading(false, reason::LOW_MEMORY, message.to_owned()));
    }
    let refusing = usage.iter().filter(|usage| Limit::named(&usage.name).is_some_and(Limit::refuses));
    let nearest = refusing.max_by_key(|usage| usage.percent()).filter(|usage| usage.percent() >= NEAR_PERCENT)?;
    let within = nearest.used < nearest.limit;
    let message = format!("the cluster uses {} % of its limit {} ({}); the operator can raise it", nearest.percent(), nearest.name, nearest.limit);
    Some(reading(within, if within { reason::NEAR_LIMIT } else { reason::LIMIT_REACHED }, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_condition_follows_the_nearest_replica_and_only_limits_that_refuse() {
        let state = |streams: [u64; 2], low_memory: bool| {
            let reports = [Usage::of(Limit::Streams, streams[0], 100), Usage::of(Limit::Cpu, 900, 100), Usage::of(Limit::Streams, streams[1], 100)];
            within_limits(&highest(reports.iter()), low_memory.then_some(NO_GROWTH)).map(|reading| (reading.status, reading.reason))
        };
        assert_eq!(state([79, 5], false), None);
        assert_eq!(state([5, 80], false), Some((Some(true), "NearLimit")));
        assert_eq!(state([100, 80], false), Some((Some(false), "LimitReached")));
        assert_eq!(state([0, 0], true), Some((Some(false), "LowMemory")));
    }
}
