//! A cluster as the state file keeps it, and how the tenant API's answers become it. Pure.

use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use wheelhouse_kinds::fleet::cluster::settings::duration;
use wheelhouse_tenant_types::{self as types, CloneSource, ClusterRequest, NetworkRequest, NewKubeconfig, parse};

use crate::resources::timeouts::Timeouts;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Cluster {
    pub name: String,
    #[serde(default)]
    pub replicas: Option<i64>,
    pub version: Option<String>,
    pub network: Option<Network>,
    pub additional_pod_cidrs: Option<Vec<String>>,
    pub from: Option<Source>,
    pub held: Option<bool>,
    pub resume_jobs: Option<bool>,
    pub suspended: Option<bool>,
    pub deletion_protection: Option<bool>,
    pub public_issuer: Option<bool>,
    pub allowed_addresses: Option<Vec<String>>,
    pub settings: Option<super::settings::Texts>,
    pub ttl: Option<String>,
    pub expires_at: Option<String>,
    pub auto_upgraded_from: Option<String>,
    pub issuer: Option<String>,
    pub kubeconfig_ttl: Option<String>,
    pub timeouts: Option<Timeouts>,
    pub id: Option<String>,
    pub endpoint: Option<String>,
    pub tls_server_name: Option<String>,
    pub shown_volumes: Option<String>,
    pub created_at: Option<String>,
    #[serde(flatten)]
    pub credential: Credential,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Network {
    pub pod_cidr: Option<String>,
    pub service_cidr: Option<String>,
    pub dns: Option<String>,
}

/// The cluster and the moment that a clone starts from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Source {
    pub cluster: String,
    pub at: Option<String>,
}

/// All there or all absent.
/// Its id alone: nothing secret in a log or a failed test.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, derive_more::Debug)]
#[debug("Credential({})", self.kubeconfig_id.as_deref().unwrap_or("none"))]
pub struct Credential {
    pub kubeconfig: Option<String>,
    pub kubeconfig_id: Option<String>,
    pub kubeconfig_expires_at: Option<String>,
    pub cluster_ca_certificate: Option<String>,
    pub client_certificate: Option<String>,
    pub client_key: Option<String>,
}

impl Cluster {
    /// The same with what the API says now. What Terraform alone knows stays.
    pub fn seen(self, answer: &types::Cluster) -> Self {
        let text = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        let network = &answer.network;
        Self {
            name: answer.name.clone(),
            replicas: Some(answer.replicas),
            version: self.version.filter(|spelling| parse::version(spelling) == answer.version).or(text(&answer.version)),
            network: Some(Network { pod_cidr: text(&network.pod_cidr), service_cidr: text(&network.service_cidr), dns: text(&network.dns) }),
            additional_pod_cidrs: Some(answer.additional_pod_cidrs.clone()),
            held: Some(answer.held),
            suspended: Some(answer.suspended),
            deletion_protection: Some(answer.deletion_protection),
            public_issuer: Some(answer.public_issuer),
            allowed_addresses: Some(answer.allowed_addresses.clone()),
            issuer: text(&answer.issuer),
            id: text(&answer.id),
            endpoint: text(&answer.endpoint),
            tls_server_name: text(&answer.server_name),
            created_at: answer.created_at.clone(),
            expires_at: answer.expires_at.clone(),
            auto_upgraded_from: answer.auto_upgraded_from.clone(),
            ..self
        }
    }

    /// The body of the request that makes it.
    pub fn request(&self) -> ClusterRequest {
        ClusterRequest {
            name: self.name.clone(),
            replicas: self.replicas,
            version: self.version.as_deref().map(parse::version),
            network: self.network.clone().map(|Network { pod_cidr, service_cidr, dns }| NetworkRequest { pod_cidr, service_cidr, dns }),
            additional_pod_cidrs: self.additional_pod_cidrs.clone(),
            from: self.from.clone().map(|from| CloneSource { cluster: from.cluster, at: from.at.or_else(|| Some("latest".into())) }),
            public_issuer: self.public_issuer,
            allowed_addresses: self.allowed_addresses.clone(),
            settings: Some(super::settings::changes(None, self.settings.as_ref())).filter(|settings| !settings.values.is_empty()),
            ..ClusterRequest::default()
        }
    }

    /// Whether the answer is about this very cluster, and not another one that took its name.
    pub fn is(&self, answer: &types::Cluster) -> bool {
        self.id.as_deref().is_none_or(|id| answer.id == id)
    }

    pub fn timeout(&self, of: fn(&Timeouts) -> &Option<String>) -> Option<&str> {
        of(self.timeouts.as_ref()?).as_deref()
    }

    pub fn credential_life(&self) -> Option<Duration> {
        self.kubeconfig_ttl.as_deref().and_then(duration)
    }
}

impl Credential {
    /// From the answer to a request for a kubeconfig.
    pub fn issued(answer: NewKubeconfig) -> Self {
        Self {
            kubeconfig: Some(answer.kubeconfig),
            kubeconfig_id: Some(answer.credential.id),
            kubeconfig_expires_at: Some(answer.credential.expires_at),
            cluster_ca_certificate: Some(answer.ca_certificate),
            client_certificate: Some(answer.client_certificate),
            client_key: Some(answer.client_key),
        }
    }

    /// For a cluster that asks for none, or a key that may not have one. Empty and not null, because null plans a new credential.
    pub fn withheld() -> Self {
        Self::issued(NewKubeconfig::default())
    }

    /// The id, if there is a credential.
    pub fn id(&self) -> Option<&str> {
        self.kubeconfig_id.as_deref().filter(|id| !id.is_empty())
    }

    /// Whether two thirds of a life as long as `life` are over.
    pub fn is_due(&self, life: Duration, now: Timestamp) -> bool {
        let expires = self.kubeconfig_expires_at.as_deref().and_then(|text| text.parse::<Timestamp>().ok());
        let left = expires.map(|expires| expires.as_second() - now.as_second());
        left.is_some_and(|left| left.max(0) as u64 <= life.as_secs() / 3)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_answer_becomes_a_state_and_leaves_what_is_terraforms() {
        let answer = json!({
            "name": "demo", "id": "c-1", "replicas": 5, "version": "v1.36", "endpoint": "https://e:6443", "serverName": "c-1.example",
            "network": {"podCIDR": "10.244.0.0/16", "serviceCIDR": "10.96.0.0/16", "dns": "10.96.0.10"}, "createdAt": "2026-12-01T00:00:00Z",
            "expiresAt": "2026-12-02T00:00:00Z", "autoUpgradedFrom": "v1.35",
        });
        let answer: types::Cluster = serde_json::from_value(answer).unwrap();
        let before = Cluster { name: "demo".into(), replicas: Some(3), kubeconfig_ttl: Some("8h".into()), ..Cluster::default() };
        let seen = before.seen(&answer);
        assert_eq!((seen.replicas, seen.id.as_deref(), seen.kubeconfig_ttl.as_deref()), (Some(5), Some("c-1"), Some("8h")));
        assert_eq!(seen.network.clone().unwrap().pod_cidr.as_deref(), Some("10.244.0.0/16"));
        assert_eq!([seen.expires_at.as_deref(), seen.auto_upgraded_from.as_deref()], [Some("2026-12-02T00:00:00Z"), Some("v1.35")]);
        assert!(seen.is(&answer) && !seen.is(&types::Cluster { id: "c-2".into(), ..answer.clone() }));
        let version = |configured: &str| Cluster { version: Some(configured.into()), ..Cluster::default() }.seen(&answer).version.unwrap();
        assert_eq!(["1.36", "1.35"].map(version), ["1.36", "v1.36"], "Terraform rejects a result that is spelt differently");
    }

    #[test]
    fn a_request_says_what_is_configured_and_no_more() {
        let network = Network { pod_cidr: Some("10.0.0.0/16".into()), ..Network::default() };
        let cluster = Cluster { name: "demo".into(), replicas: Some(3), network: Some(network), ..Cluster::default() };
        assert_eq!(json!(cluster.request()), json!({"name": "demo", "replicas": 3, "network": {"podCIDR": "10.0.0.0/16"}}));
        assert_eq!(json!(Cluster { name: "demo".into(), ..Cluster::default() }.request()), json!({"name": "demo"}));
    }

    #[test]
    fn a_credential_is_due_when_a_third_is_left() {
        let credential = Credential { kubeconfig_expires_at: Some("2026-12-31T00:00:00Z".into()), ..Credential::default() };
        let month = Duration::from_secs(30 * 86_400);
        let at = |text: &str| text.parse().unwrap();
        assert!(!credential.is_due(month, at("2026-12-20T00:00:00Z")));
        assert!(credential.is_due(month, at("2026-12-21T00:00:00Z")));
        assert!(credential.is_due(month, at("2027-02-01T00:00:00Z")), "and when it has expired");
        assert!(!Credential::default().is_due(month, at("2026-12-20T00:00:00Z")));
    }

    #[test]
    fn secrets_are_not_shown() {
        let credential = Credential { client_key: Some("secret".into()), kubeconfig_id: Some("k1".into()), ..Credential::default() };
        assert_eq!(format!("{credential:?}"), "Credential(k1)");
    }
}
