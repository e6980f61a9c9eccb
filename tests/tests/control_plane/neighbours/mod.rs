//! One tenant's load must not end a host, or fail a request of another tenant.

mod hazards;
mod measured;
mod reservation;
mod soak;
mod workloads;
mod world;

use std::time::Duration;

const SOON: Duration = Duration::from_secs(120);
