//! What a seed does: operations, each of which meets one failure. Pure.
//!
//! A step names clusters, hosts and moments by a number that is taken modulo those that exist. So every subsequence of a plan is a plan.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Step {
    pub operation: Operation,
    pub failure: Failure,
    /// Selects the cluster, the hosts and the moments.
    pub pick: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Operation {
    Create,
    /// To five replicas and back.
    Scale,
    /// Also clones the suspended cluster, and resumes it.
    Suspend,
    /// Also undeletes it.
    Delete,
    Clone,
    Restore,
    RestoreObjects,
    RotateClusterKey,
    RotateOperatorKey,
    AddHost,
    Evacuate,
    /// The retired host starts once more.
    Retire,
    Rebalance,
    RestartEndpoint,
    /// An old host starts once more.
    Recover,
    Rehearse,
    /// With the oldest Kubernetes version.
    CreateOldest,
    Upgrade,
    Rollback,
    /// The cluster stays so until a `Wake`, or the end of the steps.
    LeaveSuspended,
    /// The same.
    LeaveDeleted,
    /// Resumes and undeletes all such clusters.
    Wake,
    /// From an etcd snapshot of a cluster.
    Import,
    /// Two machines lose their disks at once.
    RestoreLost,
    AddPodRange,
    AllowAddresses,
    /// Runs the command that the audit log prints for a deletion by label.
    Undo,
    /// From a copy of the bucket that lacks the last writes and events.
    RecoverFromLaggingCopy,
    MoveArchive,
    /// The cluster gets an hour to live, which no later step may shorten.
    Extend,
    /// It expires during the failure, and is then undeleted.
    Expire,
    /// A maintenance window opens, and upgrades a node's agent.
    Maintain,
}

/// Each stays within what docs/operator/recovery.md promises to survive: hosts may stop, but only one disk is lost.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Failure {
    None,
    Kill,
    KillFirstHost,
    Pause,
    /// Nothing reaches the host's peers port, and its own connections work.
    OneWayPartition,
    /// No packet leaves the host.
    Partition,
    /// The host's clock jumps forward or back, and later returns.
    ClockStep,
    FullDisk,
    Reinstall,
    /// The reinstalled host returns together with one that has missed writes, while the third is down.
    ReinstallBesideStaleHost,
    EarlierCopy,
    BucketRefuses,
    /// All hosts restart before the bucket is back.
    BucketRefusesAcrossRestart,
    BucketHangs,
    BucketEmptied,
    /// Two hours or 400 days ahead or behind, and corrected while the host runs.
    BootWithWrongClock,
    /// The host restarts with the lowest memory limit that it accepts, and a cluster fills it.
    MemoryCap,
    /// No sync of the host returns. In half of the steps that lasts until the host is not Ready.
    HungDisk,
    /// 60 ms and 10 Mbit/s between the host and all others.
    SlowLink,
}

const OPERATIONS: [Operation; 16] = {
    use Operation::*;
    [
        Create,
        Scale,
        Suspend,
        Delete,
        Clone,
        Restore,
        RestoreObjects,
        RotateClusterKey,
        RotateOperatorKey,
        AddHost,
        Evacuate,
        Retire,
        Rebalance,
        RestartEndpoint,
        Recover,
        Rehearse,
    ]
};

/// Seeds from this one on also draw [`VERSION_OPERATIONS`]. Lower seeds give the steps that they have always given.
const FIRST_SEED_WITH_VERSIONS: u64 = 1000;

/// Listed so often that they are about half of the draws.
const VERSION_OPERATIONS: [(Operation, usize); 3] = [(Operation::CreateOldest, 3), (Operation::Upgrade, 7), (Operation::Rollback, 5)];

/// Seeds from this one on also draw [`LIFE_OPERATIONS`] and [`LIFE_FAILURES`], and first stop a
/// cluster, so that the other steps meet one.
const FIRST_SEED_WITH_LIFE: u64 = 2000;

/// Each is listed three times, so that they are about half of the draws.
const LIFE_OPERATIONS: [Operation; 10] = {
    use Operation::*;
    [LeaveSuspended, LeaveDeleted, Wake, Import, RestoreLost, AddPodRange, AllowAddresses, Undo, RecoverFromLaggingCopy, MoveArchive]
};

const LIFE_FAILURES: [Failure; 2] = [Failure::BootWithWrongClock, Failure::MemoryCap];

/// Seeds from this one on also draw [`SICK_FAILURES`].
const FIRST_SEED_WITH_SICKNESS: u64 = 3000;

/// Each is listed twenty times, so that they are about two thirds of the draws.
const SICK_FAILURES: [Failure; 2] = [Failure::HungDisk, Failure::SlowLink];

/// Seeds from this one on also draw [`UNATTENDED_OPERATIONS`], and mostly the other failures again.
const FIRST_SEED_WITH_UNATTENDED: u64 = 4000;

/// Listed so often that they are about two thirds of the draws.
const UNATTENDED_OPERATIONS: [(Operation, usize); 3] = [(Operation::Extend, 20), (Operation::Expire, 50), (Operation::Maintain, 50)];

const FAILURES: [Failure; 15] = {
    use Failure::*;
    [
        None,
        Kill,
        KillFirstHost,
        Pause,
        OneWayPartition,
        Partition,
        ClockStep,
        FullDisk,
        Reinstall,
        ReinstallBesideStaleHost,
        EarlierCopy,
        BucketRefuses,
        BucketRefusesAcrossRestart,
        BucketHangs,
        BucketEmptied,
    ]
};

pub fn draw(seed: u64, length: usize) -> Vec<Step> {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut operations = OPERATIONS.to_vec();
    if seed >= FIRST_SEED_WITH_VERSIONS {
        operations.extend(VERSION_OPERATIONS.into_iter().flat_map(|(operation, weight)| std::iter::repeat_n(operation, weight)));
    }
    let (mut failures, mut first) = (FAILURES.to_vec(), None);
    if seed >= FIRST_SEED_WITH_LIFE {
        operations.extend(LIFE_OPERATIONS.repeat(3));
        failures.extend(LIFE_FAILURES.repeat(3));
        let operation = *[Operation::LeaveSuspended, Operation::LeaveDeleted].choose(&mut rng).unwrap();
        first = Some(Step { operation, failure: Failure::None, pick: 0 });
    }
    if seed >= FIRST_SEED_WITH_UNATTENDED {
        operations.extend(UNATTENDED_OPERATIONS.into_iter().flat_map(|(operation, weight)| std::iter::repeat_n(operation, weight)));
        failures.extend(SICK_FAILURES.into_iter().chain([Failure::KillFirstHost; 4]));
        first = Some(Step { operation: Operation::Extend, failure: Failure::None, pick: 0 });
    } else if seed >= FIRST_SEED_WITH_SICKNESS {
        failures.extend(SICK_FAILURES.repeat(20));
    }
    let mut step =
        || Step { operation: *operations.choose(&mut rng).unwrap(), failure: *failures.choose(&mut rng).unwrap(), pick: rng.random_range(0..840) };
    first.into_iter().chain(std::iter::repeat_with(&mut step).filter(Step::is_survivable).take(length)).collect()
}

impl Step {
    /// An emptied bucket loses the past that these operations read.
    fn is_survivable(&self) -> bool {
        use Operation::*;
        self.failure != Failure::BucketEmptied
            || !matches!(self.operation, Suspend | Delete | Clone | Restore | RestoreObjects | LeaveDeleted | Undo | Expire)
    }
}

/// Drops steps for as long as the rest `fails`.
pub fn shrink(mut steps: Vec<Step>, mut fails: impl FnMut(&[Step]) -> bool) -> Vec<Step> {
    for index in (0..steps.len()).rev() {
        let mut shorter = steps.clone();
        shorter.remove(index);
        if !shorter.is_empty() && fails(&shorter) {
            steps = shorter;
        }
    }
    steps
}

#[test]
fn plan_shrinks_to_the_steps_that_matter() {
    let steps = draw(1, 12);
    let needed = [steps[2], steps[7]];
    assert_eq!(shrink(steps, |steps| needed.iter().all(|step| steps.contains(step))), needed);
}

#[test]
fn only_the_later_seeds_change_versions() {
    let upgrades = |seed| draw(seed, 200).iter().any(|step| step.operation == Operation::Upgrade);
    assert_eq!([FIRST_SEED_WITH_VERSIONS - 1, FIRST_SEED_WITH_VERSIONS].map(upgrades), [false, true]);
}

#[test]
fn only_the_latest_seeds_make_hosts_sick() {
    let is_sick = |seed| SICK_FAILURES.map(|failure| draw(seed, 200).iter().any(|step| step.failure == failure));
    assert_eq!([FIRST_SEED_WITH_SICKNESS - 1, FIRST_SEED_WITH_SICKNESS].map(is_sick), [[false; 2], [true; 2]]);
}
