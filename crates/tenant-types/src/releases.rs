//! Where each Kubernetes minor is in its life. Not for API users, who get the result from `/v1/versions`.

use jiff::ToSpan;
use jiff::civil::{Date, date};
use wheelhouse_schema::Minor;

use crate::{Version, VersionState};

/// For each minor: the month in which Kubernetes released it, and whether Wheelhouse has passed its conformance suite.
const RELEASES: [(Date, bool); Minor::COUNT] = [(date(2025, 12, 1), true), (date(2026, 4, 1), true), (date(2026, 8, 1), false)];

/// Kubernetes patches a minor for this many months after the month of its release.
const SUPPORTED_MONTHS: i32 = 14;
const DEPRECATED_MONTHS: i32 = 12;

/// The first day on which the minor is deprecated, in UTC.
pub fn deprecated_on(minor: Minor) -> Date {
    RELEASES[minor.index()].0.saturating_add((SUPPORTED_MONTHS + 1).months())
}

pub fn describe(minor: Minor, today: Date) -> Version {
    let (released, is_conformant) = RELEASES[minor.index()];
    let deprecated = deprecated_on(minor);
    let expires = deprecated.saturating_add(DEPRECATED_MONTHS.months());
    // A build that runs for years must still create clusters, so its default does not expire.
    let state = if today >= expires && minor != Minor::FOR_NEW_CLUSTERS {
        VersionState::Expired
    } else if !is_conformant {
        // Clients take a deprecated version for one that was supported.
        VersionState::Preview
    } else if today >= deprecated {
        VersionState::Deprecated
    } else {
        VersionState::Supported
    };
    let released_in = released.strftime("%Y-%m").to_string();
    Version { version: minor.to_string(), state, released_in, deprecated_on: deprecated.to_string(), expires_on: expires.to_string() }
}
