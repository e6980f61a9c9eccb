//! Waits for the hosts that start for the first time. A host's first heartbeat creates its Host, and can come after the tenant API is ready.

use std::time::Duration;

use serde_json::Value;

use super::LOOK;
use super::layout::Layout;
use crate::error::CliError;
use crate::{output, retry};

/// A host repeats a failed heartbeat after a second.
const TIMEOUT: Duration = Duration::from_secs(20);

/// The service works without a host that stays away, so that is only a warning.
pub async fn wait(layout: &Layout, names: &[String]) -> Result<(), CliError> {
    for name in names {
        let system = layout.system()?;
        let hosts = system.api("fleet.wheelhouse.dev", "v1", "hosts", "");
        let registered = retry::within(Duration::MAX, LOOK, || hosts.get::<Value>(name), |_| true);
        if tokio::time::timeout(TIMEOUT, registered).await.is_err() {
            output::warn(&format!("{name} has not registered yet; its log is in {}", layout.logs().display()));
        }
    }
    Ok(())
}
