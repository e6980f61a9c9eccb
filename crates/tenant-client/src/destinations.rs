//! The typed calls about destinations of audit events and notifications.

use http::Method;
use serde_json::json;
use wheelhouse_tenant_types::{Destination, DestinationRequest, DestinationTest};

use crate::routes::{All, One};
use crate::url::item;
use crate::{Api, ApiError};

const DESTINATIONS: &str = "/v1/destinations";

fn of_destination(name: &str) -> Result<String, ApiError> {
    item(DESTINATIONS, "destination", name)
}

impl Api {
    pub async fn create_destination(&self, request: &DestinationRequest) -> One<Destination> {
        self.create(DESTINATIONS, request).await
    }

    pub async fn destinations(&self) -> All<Destination> {
        self.read_all(DESTINATIONS).await
    }

    pub async fn destination(&self, name: &str) -> One<Destination> {
        self.read(&of_destination(name)?).await
    }

    /// Replaces all settings and secrets of the destination that `request` names. It keeps its backlog.
    pub async fn replace_destination(&self, request: &DestinationRequest) -> One<Destination> {
        self.write(Method::PUT, &of_destination(&request.name)?, request).await
    }

    pub async fn delete_destination(&self, name: &str) -> Result<(), ApiError> {
        self.delete(&of_destination(name)?).await
    }

    /// An event that is not accepted is a result and not an error.
    pub async fn test_destination(&self, name: &str) -> One<DestinationTest> {
        self.create(&(of_destination(name)? + "/test"), &json!({})).await
    }
}
