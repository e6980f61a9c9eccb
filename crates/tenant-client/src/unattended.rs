//! The calls for times to live and maintenance windows.

use serde_json::json;
use wheelhouse_tenant_types::{AccountSettings, AccountSettingsPatch, Cluster, ExtendRequest, LimitedKeyRequest, Maintenance, NewApiKey};

use crate::identity::SETTINGS;
use crate::routes::{API_KEYS, One, of_cluster};
use crate::{Api, Reply};

impl Api {
    /// Gives a cluster a new time to live.
    pub async fn extend_cluster(&self, name: &str, request: &ExtendRequest) -> One<Cluster> {
        self.create(&of_cluster(name, "/extend")?, request).await
    }

    /// What the cluster's next maintenance window will do, and what the last one did.
    pub async fn maintenance(&self, name: &str) -> One<Maintenance> {
        self.read(&of_cluster(name, "/maintenance")?).await
    }

    /// [`Api::create_role_key`] with a maximum for its clusters' time to live.
    pub async fn create_limited_key(&self, request: &LimitedKeyRequest) -> One<NewApiKey> {
        self.create(API_KEYS, request).await
    }

    /// [`Api::settings`] with the default time to live.
    pub async fn account_settings(&self) -> One<AccountSettings> {
        self.read(SETTINGS).await
    }

    /// [`Api::patch_settings`] with the default time to live.
    pub async fn patch_account_settings(&self, patch: &AccountSettingsPatch) -> One<AccountSettings> {
        Reply::decode(self.patch(SETTINGS, &json!(patch)).await?)
    }
}

impl Reply<Cluster> {
    /// When the cluster's time to live ends, in RFC 3339.
    pub fn expires_at(&self) -> Option<&str> {
        self.json["expiresAt"].as_str()
    }

    /// The version that the tenant last chose, if a maintenance window has since upgraded the cluster.
    pub fn auto_upgraded_from(&self) -> Option<&str> {
        self.json["autoUpgradedFrom"].as_str()
    }
}
