//! The rate at which an account may write its settings, or the console's records.

use serde::Serialize;
use wheelhouse_base::Timestamp;

use super::Buckets;
use crate::problem::Problem;

/// Enough to add 500 members one by one, and a quarter of the system cluster's history.
const BURST_BYTES: f64 = 16.0 * 1024.0 * 1024.0;
/// The largest settings can be written again after ten seconds.
const BYTES_PER_SECOND: f64 = 64.0 * 1024.0;

/// Limits the bytes that each account writes. Every change sends the whole object through the system cluster to its archive and to every host.
///
/// Owners have a budget of their own, so that members who log in and out cannot delay their own removal.
pub(crate) struct WriteBudget(Buckets<(String, bool)>);

impl Default for WriteBudget {
    fn default() -> Self {
        Self(Buckets::new(BYTES_PER_SECOND, BURST_BYTES))
    }
}

impl WriteBudget {
    pub fn charge(&self, account: &str, is_owner: bool, object: &impl Serialize, now: Timestamp) -> Result<(), Problem> {
        let bytes = serde_json::to_vec(object).map_or(0, |json| json.len());
        let taken = self.0.take_many((account.to_owned(), is_owner), bytes as f64, now);
        taken.map_err(|seconds| Problem::too_many("the account's settings have changed too often; try again later", seconds))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use wheelhouse_kinds::fleet::account_settings::AccountSettingsSpec;

    use super::*;

    #[test]
    fn rewriting_large_settings_holds_up_neither_the_owners_nor_another_account() {
        let (budget, now) = (WriteBudget::default(), Timestamp::from_secs(100));
        let mut large = AccountSettingsSpec::default();
        large.revoke(&"k".repeat(250 << 10), now);
        let refusals: Vec<Problem> = (0..66).filter_map(|_| budget.charge("a", false, &large, now).err()).collect();
        assert_eq!(refusals.iter().map(|problem| problem.retry_after).collect::<Vec<_>>(), [Some(2)]);
        assert!(budget.charge("a", true, &large, now).is_ok() && budget.charge("b", false, &large, now).is_ok());
        assert!(budget.charge("a", false, &large, now.plus(Duration::from_secs(2))).is_ok());
    }
}
