//! An import into memory, with which the CLI checks a snapshot before any cluster exists.

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::framework::service_network::ServiceNetwork;
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_mvcc::{Command, State, Txn};
use wheelhouse_objects::definition_limit::DefinitionLimit;
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_objects::stored;
use wheelhouse_schema::Minor;

use super::Report;
use super::translate::{Target, Translator};

/// A cluster with the default limits that only takes records.
pub struct DryRun {
    catalogue: Catalogue,
    services: ServiceNetwork,
    definition_limit: DefinitionLimit,
    now: Timestamp,
    state: State,
}

impl DryRun {
    pub fn of(minor: Minor, services: ServiceNetwork, now: Timestamp) -> Self {
        let catalogue = Catalogue::new(Registry::of(Profile::Tenant, minor));
        Self { catalogue, services, definition_limit: DefinitionLimit::default(), now, state: State::new() }
    }

    /// Stores a cluster-wide object that the real cluster has from its start, and which an import therefore skips.
    pub fn assume(&mut self, group: &str, plural: &str, object: &serde_json::Value) {
        let Some(resource) = self.catalogue.stored(group, plural) else { return };
        let key = resource.key("", object["metadata"]["name"].as_str().unwrap_or_default());
        self.state.apply(&Command::Txn { txn: Txn::default().put(key, stored::encode(object)), fence: None }, 1);
    }

    /// Takes one batch of keys and decrypted values, in the order of a real import.
    pub fn add<'a>(&mut self, records: impl IntoIterator<Item = (&'a str, &'a [u8])>) -> Report {
        let earlier = self.state.snapshot();
        let target = Target { catalogue: &self.catalogue, services: &self.services, definition_limit: &self.definition_limit, now: self.now };
        let mut translator = Translator::new(target, &earlier);
        let mut report = Report::default();
        for (key, value) in records {
            if let Some(txn) = report.add(key, translator.raw(key, value)) {
                self.state.apply(&Command::Txn { txn, fence: None }, 1);
            }
        }
        report
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;
    use serde_json::{Value, json};
    use wheelhouse_kinds::core::secret::bootstrap_token;

    use super::*;

    /// `path` is `folder/namespace/name`.
    fn import(path: &str, api_version: &str, kind: &str, mut object: Value) -> Report {
        let mut names = path.rsplit('/');
        for field in ["name", "namespace"] {
            object["metadata"][field] = names.next().into();
        }
        object["metadata"]["uid"] = "u".into();
        object["apiVersion"] = api_version.into();
        object["kind"] = kind.into();
        DryRun::of(Minor::UNRECORDED, ServiceNetwork::default(), Timestamp::from_secs(1))
            .add([(format!("/registry/{path}").as_str(), object.to_string().as_bytes())])
    }

    fn policy(cidr: &str) -> Report {
        let spec = json!({"podSelector": {}, "ingress": [{"from": [{"ipBlock": {"cidr": cidr}}]}]});
        import("networkpolicies/a/b", "networking.k8s.io/v1", "NetworkPolicy", json!({"spec": spec}))
    }

    fn cron_job(schedule: &str) -> Report {
        let pod = json!({"spec": {"restartPolicy": "Never", "containers": [{"name": "a", "image": "a"}]}});
        import("cronjobs/a/b", "batch/v1", "CronJob", json!({"spec": {"schedule": schedule, "jobTemplate": {"spec": {"template": pod}}}}))
    }

    #[test]
    fn objects_that_kubernetes_keeps_serving_are_imported() {
        let service = json!({"spec": {
            "type": "LoadBalancer", "clusterIP": "10.96.0.7", "clusterIPs": ["10.96.0.7"], "ports": [{"port": 80, "nodePort": 30080}],
            "externalIPs": ["192.000.002.001"], "loadBalancerSourceRanges": ["192.0.2.7/24"],
        }});
        let ingress = json!({
            "metadata": {"annotations": {"kubernetes.io/ingress.class": "old"}},
            "spec": {"ingressClassName": "new", "defaultBackend": {"service": {"name": "a", "port": {"number": 80}}}},
        });
        for report in [
            policy("10.1.2.3/8"),
            import("services/specs/a/b", "v1", "Service", service),
            import("ingress/a/b", "networking.k8s.io/v1", "Ingress", ingress),
            cron_job("CRON_TZ=UTC 0 0 * * *"),
        ] {
            assert_eq!(report.imported, 1, "{:?} {:?}", report.invalid, report.skipped);
        }
    }

    #[test]
    fn objects_that_kubernetes_never_accepted_are_invalid() {
        let deployment = import("deployments/a/b", "apps/v1", "Deployment", json!({"spec": {"replicas": -1}}));
        for (report, field) in [(policy("10.1.2.3/33"), "ipBlock.cidr"), (cron_job("never"), "spec.schedule"), (deployment, "spec.replicas")] {
            assert!(report.invalid.values().any(|message| message.contains(field)), "{field}: {:?}", report.invalid);
        }
    }

    #[test]
    fn a_beta_object_is_imported_only_into_a_minor_that_has_its_kind() {
        let rule = json!({
            "apiVersion": "resource.k8s.io/v1alpha3", "kind": "DeviceTaintRule", "metadata": {"name": "a", "uid": "u"},
            "spec": {"deviceSelector": {"driver": "gpu.example.com"}, "taint": {"key": "example.com/broken", "effect": "NoSchedule"}},
        });
        for (minor, imported) in [(Minor::UNRECORDED, 0), (Minor::NEWEST, 1)] {
            let mut import = DryRun::of(minor, ServiceNetwork::default(), Timestamp::from_secs(1));
            let report = import.add([("/registry/devicetaintrules/a", rule.to_string().as_bytes())]);
            assert_eq!((report.imported, report.skipped.len()), (imported, 1 - imported), "{minor}: {:?}", report.invalid);
        }
    }

    #[test]
    fn credentials_of_another_wheelhouse_cluster_are_skipped() {
        let token = |groups: &str| json!({"type": bootstrap_token::TYPE, "data": {"auth-extra-groups": STANDARD.encode(groups)}});
        for (name, secret, imported) in [
            ("wheelhouse-backup-bucket", json!({}), 0),
            ("wheelhouse-credential-a", json!({"type": "wheelhouse.dev/credential"}), 0),
            ("bootstrap-token-abcdef", token(bootstrap_token::NODE_BOOTSTRAPPERS), 0),
            ("bootstrap-token-abcdef", token("system:bootstrappers:kubeadm:default-node-token"), 1),
        ] {
            let report = import(&format!("secrets/kube-system/{name}"), "v1", "Secret", secret);
            assert_eq!((report.imported, report.skipped.len()), (imported, 1 - imported), "{name}: {:?}", report.invalid);
        }
    }
}
