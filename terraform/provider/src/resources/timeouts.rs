//! `timeouts = { create = "10m" }`: how long to wait, of every resource that takes its time.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::framework::{Attribute, Check, Kind};

/// Below a second nothing is done; nobody waits for a day.
pub const BOUNDS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(24 * 3600));

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Timeouts {
    pub create: Option<String>,
    pub update: Option<String>,
    pub delete: Option<String>,
}

pub fn attribute() -> Attribute {
    let timeout = |name, description| Attribute::text(name, description).check(Check::Duration(BOUNDS.0, BOUNDS.1));
    let inner = vec![
        timeout("create", "Timeout for creation. Defaults to `5m`."),
        timeout("update", "Timeout for an update. Defaults to `5m`."),
        timeout("delete", "Timeout for deletion. Defaults to `5m`."),
    ];
    Attribute::new("timeouts", Kind::Object(inner), "Operation timeouts, such as `90s` or `10m`.")
}
