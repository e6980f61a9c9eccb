//! Which Kubernetes versions a cluster may have, and where each is in its life.

use axum::Json;
use axum::extract::State;
use wheelhouse_base::text::trim;
use wheelhouse_schema::Minor;
pub(crate) use wheelhouse_tenant_types::releases::describe;
use wheelhouse_tenant_types::{Version, VersionState, Versions, parse};

use crate::auth::Caller;
use crate::problem::Problem;
use crate::state::App;

/// `GET /v1/versions`
pub async fn list(State(app): State<App>, _: Caller) -> Json<Versions> {
    Json(Versions { items: described(&app), default: Minor::FOR_NEW_CLUSTERS.to_string() })
}

/// The offered versions, oldest first.
pub(crate) fn described(app: &App) -> Vec<Version> {
    Minor::all().map(|minor| describe(minor, app.today())).collect()
}

/// Parses the version in the request's `field`. The `v` is optional.
pub(crate) fn minor(field: &str, text: &str) -> Result<Minor, Problem> {
    parse::version(text).parse::<Minor>().map_err(|error| Problem::invalid(field, error.to_string()))
}

/// Fails with 422 unless a new cluster may have the version. An empty one stands for the default.
pub(crate) fn require_for_new_cluster(app: &App, version: Option<&str>) -> Result<(), Problem> {
    let Some(version) = version.filter(|version| !trim(version).is_empty()) else { return Ok(()) };
    let described = describe(minor("version", version)?, app.today());
    if described.state == VersionState::Expired {
        let message =
            format!("Kubernetes {} expired on {} and takes no new clusters; choose a newer version", described.version, described.expires_on);
        return Err(Problem::invalid("version", message));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use jiff::civil::date;
    use serde_json::json;

    use super::*;

    fn state(version: &str, today: &str) -> &'static str {
        describe(version.parse().unwrap(), today.parse().unwrap()).state.as_str()
    }

    #[test]
    fn a_version_is_supported_for_14_months_and_deprecated_for_12() {
        let expected =
            json!({"version": "v1.35", "state": "supported", "releasedIn": "2025-12", "deprecatedOn": "2027-03-01", "expiresOn": "2028-03-01"});
        assert_eq!(json!(describe(minor("version", " 1.35").unwrap(), date(2027, 2, 28))), expected);
        assert_eq!(["2027-03-01", "2028-02-29", "2028-03-01"].map(|today| state("v1.35", today)), ["deprecated", "deprecated", "expired"]);
    }

    #[test]
    fn a_preview_stays_one_until_it_expires_and_the_default_never_expires() {
        assert_eq!(["2026-12-01", "2027-11-02", "2040-01-01"].map(|today| state("v1.37", today)), ["preview", "preview", "expired"]);
        assert_eq!(state(Minor::FOR_NEW_CLUSTERS.name(), "2040-01-01"), "deprecated");
    }

    #[test]
    fn an_unknown_version_names_its_field_and_the_choices() {
        for text in ["v1.34", "1.36.2", "latest", ""] {
            assert!(minor("to", text).is_err_and(|problem| problem.detail.starts_with("to: ") && problem.detail.contains("v1.36")), "{text}");
        }
    }
}
