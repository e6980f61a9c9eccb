//! The list by which programs of 0.5.0 decide what a host supports. Without it they refuse most features during a rolling upgrade.
//!
//! This release asks the [service's level](crate::fleet::level) instead.

use wheelhouse_schema::Minor;

use crate::fleet::cluster::settings::table;

/// The value of [`CAPABILITIES`](crate::fleet::annotations::CAPABILITIES) for a process of this build.
pub fn of_this_build(incarnation: &str) -> String {
    let features = ["identity", "visibility", "ledger", "named-providers", "volume-copies"];
    let mut names: Vec<String> = features.into_iter().chain(Minor::all().map(Minor::name)).map(str::to_owned).collect();
    names.extend(table::ALL.iter().map(|setting| format!("setting/{}", setting.name)));
    format!("{incarnation}:{}", names.join(","))
}
