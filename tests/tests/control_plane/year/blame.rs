//! Which failed requests and which alerts the faults explain, and which alerts they lack. Pure. Times are seconds since 1970.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::plan::Fault;

/// Until a host has noticed its hung disk and its replicas have stepped aside, their clusters' requests may wait for them.
const NOTICED_WITHIN: f64 = 45.0;

/// After a fault, backlogs drain and the rules' windows pass within this time.
pub const RECOVERY: f64 = 60.0;

#[derive(Debug)]
pub struct Episode {
    pub fault: Fault,
    pub during: Range<f64>,
}

#[derive(Debug)]
pub struct FailedRequest {
    /// Whether its cluster writes enough to fill a link or its own history.
    pub is_large: bool,
    pub during: Range<f64>,
    pub error: String,
}

/// The times of the evaluations at which each alert fired.
pub type Firings = BTreeMap<String, Vec<f64>>;

/// One host is sick at a time, so every cluster always has a healthy majority. It may fail a request only for a reason of its own.
pub fn failed_for_others<'a>(failures: &'a [FailedRequest], episodes: &[Episode]) -> Vec<&'a FailedRequest> {
    let is_own = |failure: &FailedRequest, Episode { fault, during }: &Episode| {
        let excused_until = match fault {
            Fault::HungDisk => during.start + NOTICED_WITHIN,
            Fault::NarrowLink | Fault::ThrottledBucket | Fault::RefusingBucket if failure.is_large => during.end + RECOVERY,
            _ => return false,
        };
        failure.during.end >= during.start && failure.during.start < excused_until
    };
    failures.iter().filter(|failure| !episodes.iter().any(|episode| is_own(failure, episode))).collect()
}

/// Faults that needed a person, lasted long enough, and fired none of the alerts that name them.
pub fn silent<'a>(episodes: &'a [Episode], firings: &Firings) -> Vec<&'a Episode> {
    let is_silent = |Episode { fault, during }: &&Episode| {
        let mut times = fault.alerts().iter().filter_map(|alert| firings.get(*alert)).flatten();
        let is_due = !fault.alerts().is_empty() && during.end - during.start >= fault.full_length().as_secs_f64();
        is_due && !times.any(|time| during.contains(time))
    };
    episodes.iter().filter(is_silent).collect()
}

pub fn false_alarms<'a>(episodes: &[Episode], firings: &'a Firings) -> BTreeSet<&'a str> {
    let is_healthy = |time: &f64| !episodes.iter().any(|episode| (episode.during.start..episode.during.end + RECOVERY).contains(time));
    firings.iter().filter(|(_, times)| times.iter().any(is_healthy)).map(|(alert, _)| alert.as_str()).collect()
}

#[test]
fn request_may_fail_only_for_a_reason_of_its_own_cluster() {
    let is_excused = |fault, is_large, sent: f64| {
        let failure = FailedRequest { is_large, during: sent..sent + 10.0, error: String::new() };
        failed_for_others(&[failure], &[Episode { fault, during: 100.0..200.0 }]).is_empty()
    };
    assert_eq!([80.0, 95.0, 140.0, 150.0].map(|sent| is_excused(Fault::HungDisk, false, sent)), [false, true, true, false]);
    assert_eq!([150.0, 250.0, 270.0].map(|sent| is_excused(Fault::NarrowLink, true, sent)), [true, true, false]);
    assert_eq!(Fault::ALL.map(|fault| is_excused(fault, false, 110.0)), [true, false, false, false, false, false]);
}

#[test]
fn long_fault_needs_its_own_alert_while_it_lasts() {
    let is_silent =
        |fault, end, alert: &str, time| !silent(&[Episode { fault, during: 100.0..end }], &[(alert.into(), vec![time])].into()).is_empty();
    assert!(!is_silent(Fault::HungDisk, 200.0, "WheelhouseDiskHung", 150.0));
    assert!(is_silent(Fault::HungDisk, 200.0, "WheelhouseDiskHung", 50.0));
    assert!(is_silent(Fault::HungDisk, 200.0, "WheelhouseApiSlow", 150.0));
    assert!(!is_silent(Fault::HungDisk, 110.0, "WheelhouseApiSlow", 105.0));
    assert!(!is_silent(Fault::LongLink, 200.0, "WheelhouseApiSlow", 150.0));
}

#[test]
fn alert_before_a_fault_or_after_its_recovery_is_false() {
    let firings = [("before", 90.0), ("during", 150.0), ("recovering", 250.0), ("after", 270.0)].map(|(name, time)| (name.into(), vec![time])).into();
    assert_eq!(false_alarms(&[Episode { fault: Fault::SlowDisk, during: 100.0..200.0 }], &firings), ["after", "before"].into());
    assert_eq!(false_alarms(&[], &firings).len(), 4);
}
