//! Writers that lost a race line up for what they lost it over, one at a time on this replica.
//!
//! Without turns every round of N contenders has one winner, and the unluckiest of them loses up to N times. With turns only the first in line of
//! each replica contends, so that a write takes as many rounds as there are writers before it, and none gives up. The first attempt of a
//! write takes no turn: most records have one writer at a time.

use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::sync::{Mutex, OwnedMutexGuard};

/// Lines per cluster. Two records that share one only wait for each other.
const LINES: usize = 64;

/// The longest wait for a turn. A writer whose admission hangs holds its turn; the others then contend without one.
const LONGEST_WAIT: Duration = Duration::from_secs(5);

#[derive(Default)]
pub struct Turns {
    /// Created at the first conflict, because most replicas never have one.
    lines: OnceLock<Box<[Arc<Mutex<()>>]>>,
    hasher: RandomState,
}

/// Held until the write is over.
pub type Turn = OwnedMutexGuard<()>;

impl Turns {
    /// Waits for the turn at a record. `None`: it took too long; go without.
    pub async fn take(&self, record: &[u8]) -> Option<Turn> {
        let line = usize::try_from(self.hasher.hash_one(record) % LINES as u64).expect("a remainder of 64 fits");
        let lines = self.lines.get_or_init(|| (0..LINES).map(|_| Arc::default()).collect());
        tokio::time::timeout(LONGEST_WAIT, Arc::clone(&lines[line]).lock_owned()).await.ok()
    }
}
