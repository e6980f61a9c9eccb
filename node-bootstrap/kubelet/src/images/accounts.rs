//! Service account tokens for credential providers (KEP-4412): which pods a provider serves, and which of them share its response.

use std::collections::{BTreeMap, BTreeSet};

use async_trait::async_trait;
use k8s_openapi::api::core::v1::ServiceAccount;
use serde::Deserialize;
use serde_json::json;
use wheelhouse_meta::validation::qualified_name;

use crate::spec::meta;

/// The pod that needs an image. Only providers with `tokenAttributes` call this, so other nodes make no requests for it.
#[async_trait]
pub trait Puller: Sync {
    /// `None` for a pod that names no service account, such as a static pod.
    async fn account(&self) -> Result<Option<ServiceAccount>, String>;

    /// A token that is bound to the pod and to the service account with this uid.
    async fn token(&self, account_uid: &str, audience: &str) -> Result<String, String>;
}

/// The field `tokenAttributes` of a provider's configuration.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct TokenAttributes {
    service_account_token_audience: String,
    cache_type: CacheType,
    require_service_account: bool,
    required_service_account_annotation_keys: Option<Vec<String>>,
    optional_service_account_annotation_keys: Option<Vec<String>>,
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
enum CacheType {
    Token,
    ServiceAccount,
}

/// On whose behalf a provider runs.
pub(super) enum Subject {
    Node,
    Account(Account),
    /// The provider does not serve this pod.
    Skipped,
}

pub(super) struct Account {
    uid: String,
    /// Identifies the service account in the records of pulled images. One that is created again has another.
    pub(super) proof: String,
    /// Only those that the provider is configured to receive.
    pub(super) annotations: BTreeMap<String, String>,
}

/// A service account with a token of one of its pods.
pub(super) struct Grant {
    pub(super) account: Account,
    pub(super) token: String,
    cache_type: CacheType,
}

impl TokenAttributes {
    pub(super) fn validate(&self) -> Result<(), String> {
        if self.service_account_token_audience.is_empty() {
            return Err("serviceAccountTokenAudience is empty".to_owned());
        }
        if !self.require_service_account && self.required_keys().next().is_some() {
            return Err("requiredServiceAccountAnnotationKeys needs requireServiceAccount: true".to_owned());
        }
        let mut seen = BTreeSet::new();
        for key in self.keys() {
            if let Some(problem) = qualified_name(&key.to_lowercase()).first() {
                return Err(format!("invalid annotation key {key:?}: {problem}"));
            }
            if !seen.insert(key) {
                return Err(format!("the annotation key {key:?} is listed twice"));
            }
        }
        Ok(())
    }

    pub(super) async fn subject(&self, puller: &dyn Puller) -> Result<Subject, String> {
        let Some(ServiceAccount { metadata, .. }) = puller.account().await? else {
            return Ok(if self.require_service_account { Subject::Skipped } else { Subject::Node });
        };
        let mut annotations = metadata.annotations.unwrap_or_default();
        annotations.retain(|key, _| self.keys().any(|wanted| wanted == key));
        if !self.required_keys().all(|key| annotations.contains_key(key)) {
            return Ok(Subject::Skipped);
        }
        let uid = metadata.uid.unwrap_or_default();
        let proof = format!("serviceaccount:{}/{}/{uid}", meta(&metadata.namespace), meta(&metadata.name));
        Ok(Subject::Account(Account { uid, proof, annotations }))
    }

    pub(super) async fn grant(&self, account: Account, puller: &dyn Puller) -> Result<Grant, String> {
        let token = puller.token(&account.uid, &self.service_account_token_audience).await?;
        Ok(Grant { account, token, cache_type: self.cache_type })
    }

    fn required_keys(&self) -> impl Iterator<Item = &String> {
        self.required_service_account_annotation_keys.iter().flatten()
    }

    fn keys(&self) -> impl Iterator<Item = &String> {
        self.required_keys().chain(self.optional_service_account_annotation_keys.iter().flatten())
    }
}

impl Grant {
    /// Whether other pods of the service account get the response too.
    pub(super) fn is_shared(&self) -> bool {
        self.cache_type == CacheType::ServiceAccount
    }

    /// Only grants with the same scope share a cached response.
    pub(super) fn cache_scope(&self) -> String {
        json!([self.account.proof, self.account.annotations, (!self.is_shared()).then_some(&self.token)]).to_string()
    }
}
