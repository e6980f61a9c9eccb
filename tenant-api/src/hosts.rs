//! Which builds the hosts run. A feature is offered only once all of them have it.

use serde_json::Value;
use wheelhouse_client::ListOptions;
use wheelhouse_kinds::fleet::cluster::settings::{self, ClusterSettings};
use wheelhouse_kinds::fleet::host::{all_know_identity, capabilities};
use wheelhouse_kinds::fleet::{self, Host};

use crate::problem::Problem;
use crate::state::App;

/// `None` if the hosts are of the oldest builds, which do not grant this read. An error names the list as `what`.
pub(crate) async fn list(app: &App, what: &str) -> Result<Option<Vec<Host>>, Problem> {
    match app.system.api(fleet::GROUP, fleet::VERSION, "hosts", "").items(&ListOptions::default()).await {
        Err(error) if error.code() == 403 => Ok(None),
        listed => listed.map(Some).map_err(|error| Problem::from_client(what, "", &error)),
    }
}

/// Whether all hosts know roles, settings and cluster tokens. An older one drops or ignores them.
pub(crate) async fn hosts_are_new(app: &App) -> Result<bool, Problem> {
    Ok(list(app, "list of hosts").await?.is_some_and(|hosts| all_know_identity(&hosts)))
}

/// Fails with 409 unless [`hosts_are_new`].
pub(crate) async fn require_new_hosts(app: &App) -> Result<(), Problem> {
    require_hosts(app, |hosts| all_know_identity(hosts)).await
}

/// Fails with 409 unless the hosts' builds pass a check such as `all_know_visibility`.
pub(crate) async fn require_hosts(app: &App, all_know: impl Fn(&[Host]) -> bool) -> Result<(), Problem> {
    if list(app, "list of hosts").await?.is_some_and(|hosts| all_know(&hosts)) {
        return Ok(());
    }
    Err(Problem::conflict("some hosts of the service run an older build that does not support this; ask the operator to upgrade all hosts"))
}

/// Fails with 409 if a host would ignore a setting outside the spec. A reset always passes.
pub(crate) async fn require_settings(app: &App, fields: &Value) -> Result<(), Problem> {
    let annotated = ClusterSettings::annotated_in(&settings::merge_patch(fields));
    if annotated.is_empty() {
        return Ok(());
    }
    require_hosts(app, move |hosts| capabilities::all_know_settings(hosts, &annotated)).await
}
