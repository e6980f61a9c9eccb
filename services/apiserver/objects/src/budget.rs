//! Charges to a cluster's memory budget for data in transit.

use wheelhouse_meta::Status;
use wheelhouse_runtime::budget::{Account, Charge, Exhausted};

use crate::status::RETRY_AFTER_REFUSAL;

pub fn too_many_requests(error: Exhausted) -> Box<Status> {
    Status::too_many_requests(format!("{error}; try again later"), RETRY_AFTER_REFUSAL).into()
}

/// Charges objects that only a response holds: deleted or converted ones, or those of an earlier revision. They exist already, so they cannot be
/// refused, but later requests can. At most half the budget is charged, so that a list of any size can still be sent.
pub fn charge_records(bytes: usize, account: &Account) -> Charge {
    account.charge(bytes.min(account.limit() / 2))
}
