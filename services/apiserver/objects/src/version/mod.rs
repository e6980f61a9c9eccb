//! A cluster's Kubernetes minor, as requests follow it. Upgrades and rollbacks are in `wheelhouse-maintenance`.

mod record;
mod refusals;
mod served;

pub use record::{KEY, Record, Unreadable, minor_of};
pub use refusals::{REFUSALS_KEY, Refusals, Sender};
pub use served::{Served, Vanishing};
