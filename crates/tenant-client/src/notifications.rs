//! The typed call for an account's notifications.

use wheelhouse_tenant_types::Notification;

use crate::Api;
use crate::routes::All;

impl Api {
    /// Those that fire, and those of the last 10 minutes.
    pub async fn notifications(&self) -> All<Notification> {
        self.read_all("/v1/notifications").await
    }
}
