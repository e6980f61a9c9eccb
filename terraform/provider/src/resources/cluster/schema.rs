//! What a cluster's configuration may say. The rules themselves are those of the fleet's own Cluster kind, so that a plan refuses what the service would.

use std::time::Duration;

use serde_json::json;
use wheelhouse_base::phrases::OVERLAP;
use wheelhouse_kinds::fleet::cluster::addresses::address_range;
use wheelhouse_kinds::fleet::cluster::{ClusterKind, DEFAULT_REPLICAS};
use wheelhouse_kinds::fleet::{self, Cluster};
use wheelhouse_kinds::kind::{RequestContext, TypedKind};
use wheelhouse_tenant_types::parse;

use crate::framework::validate::invalid;
use crate::framework::{Attribute, Check, Diagnostic, Kind, Path, Schema, Value};
use crate::resources::cluster_restore::MOMENT;
use crate::resources::timeouts;

/// What a new credential gives anew.
pub const CREDENTIAL: [&str; 6] =
    ["kubeconfig", "kubeconfig_id", "kubeconfig_expires_at", "cluster_ca_certificate", "client_certificate", "client_key"];

/// Of a credential, as the tenant API has them.
const CREDENTIAL_LIFE: (Duration, Duration) = (Duration::from_secs(60), Duration::from_secs(365 * 24 * 3600));

/// For every attribute that names a cluster: the name becomes part of request paths.
pub const CLUSTER_NAME: Check = Check::Rule(name_problem);

const VERSION: &str = "Kubernetes version, such as `v1.36` or `1.36`; see the `wheelhouse_versions` data source. The next version upgrades the cluster \
    in place, and the previous one rolls it back within 7 days. If omitted, the current version stays.";

const ADDITIONAL_POD_CIDRS: &str = "CIDRs for pod IPs, used in order once `network.pod_cidr` is full. You can only append, which updates the cluster in \
    place. A new cluster without `network.pod_cidr` defaults to `10.248.0.0/14` and `10.112.0.0/12`.";

const PUBLIC_ISSUER: &str = "Publishes the keys of service account tokens. On by default if the service has a public issuer. If omitted, the current \
    setting stays.";

/// The `kubeconfig_ttl` of a cluster without a kubeconfig.
pub const NO_CREDENTIAL: &str = "none";

/// The tenant API's default. Older states have it without having asked for it.
pub const DEFAULT_CREDENTIAL_LIFE: &str = "30d";

const KUBECONFIG_TTL: &str = "Issues an admin kubeconfig with this lifetime, from `1m` to `365d`, and **stores its private key in the state**. A refresh \
    renews it when a third is left. `none` revokes it. If omitted, a new cluster gets none, and an existing one keeps its setting.";

const ALLOWED_ADDRESSES: &str = "IP addresses and CIDRs that may connect, including Terraform's own. **An empty list allows all.** A change needs \
    the role `owner`. If omitted, the current list stays, also through a replacement.";

const SETTINGS: &str = "Settings by name, spelled as for `wheelhouse cluster settings`. A new cluster is created with them. Removing an entry resets \
    its setting if that is possible, and settings that were never listed stay as they are.";

const TTL: &str = "Time to live from `1m` to `30d`, counted from the apply that sets or changes it. **The cluster is then deleted with all its \
    volumes**, and the next apply creates a new one. If omitted, a new cluster gets the account's default; `none` turns that off.";

const AUTO_UPGRADED_FROM: &str = "The version that you last chose, if a maintenance window has since upgraded the cluster. A `version` from this \
    one up to the cluster's plans no change.";

pub fn schema() -> Schema {
    Schema::new(
        "Manages a hosted Kubernetes control plane and, on request, an admin kubeconfig for it.",
        vec![
            Attribute::text("name", "Name of the cluster, unique within the account.").required().replaces().check(CLUSTER_NAME),
            Attribute::number("replicas", "Number of control plane replicas: 3 or 5.").default(DEFAULT_REPLICAS).check(Check::Numbers(&[3, 5])),
            Attribute::text("version", VERSION).optional_computed().check(Check::Rule(version_problem)),
            Attribute::new("network", Kind::Object(network()), "Pod and Service networks.").optional_computed().replaces(),
            Attribute::new("additional_pod_cidrs", Kind::Texts, ADDITIONAL_POD_CIDRS).optional_computed(),
            Attribute::text("kubeconfig_ttl", KUBECONFIG_TTL).optional_computed().check(Check::Rule(credential_life_problem)),
            Attribute::new(
                "from",
                Kind::Object(source()),
                "Creates the cluster as a clone, with the source's `network`, and its `version` or a newer one.",
            )
            .replaces(),
            Attribute::new("held", Kind::Bool, "A clone is held until you set this to `false`: it starts no workloads and calls no webhooks.")
                .optional_computed(),
            Attribute::new("resume_jobs", Kind::Bool, "With `held = false`, resumes the CronJobs and unfinished Jobs that the clone has suspended."),
            Attribute::new("deletion_protection", Kind::Bool, "Refuses deletion until you apply `false`. If omitted, the current setting stays.")
                .optional_computed(),
            Attribute::new(
                "suspended",
                Kind::Bool,
                "Stops the control plane and the machines of node groups. If omitted, the current setting stays.",
            )
            .optional_computed(),
            Attribute::new("public_issuer", Kind::Bool, PUBLIC_ISSUER).optional_computed(),
            Attribute::new("allowed_addresses", Kind::Texts, ALLOWED_ADDRESSES)
                .optional_computed()
                .check(Check::Rule(|text| address_range(text).err())),
            Attribute::new("settings", Kind::TextMap, SETTINGS),
            Attribute::text("ttl", TTL).check(Check::Rule(super::unattended::ttl_problem)),
            timeouts::attribute(),
            Attribute::text("expires_at", "When the cluster is deleted, in RFC 3339 format. Null if it has no time to live.").computed(),
            Attribute::text("auto_upgraded_from", AUTO_UPGRADED_FROM).computed(),
            Attribute::text("id", "Globally unique ID of the cluster: `c-` and ten characters.").computed(),
            Attribute::text("endpoint", "URL of the cluster's API server. Use it as the kubernetes provider's `host`.").computed(),
            Attribute::text("tls_server_name", "TLS server name (SNI) that clients must send to reach this cluster.").computed(),
            Attribute::text("issuer", "The `iss` of service account tokens. With `public_issuer`, the URL for clouds and Vault to trust.").computed(),
            crate::resources::claims::attribute(),
            Attribute::text("created_at", "Creation time in RFC 3339 format.").computed(),
            Attribute::text("cluster_ca_certificate", "PEM-encoded CA certificate of the cluster.").computed(),
            Attribute::text("client_certificate", "PEM-encoded admin client certificate.").computed().sensitive(),
            Attribute::text("client_key", "PEM-encoded private key of the client certificate.").computed().sensitive(),
            Attribute::text(
                "kubeconfig",
                "Admin kubeconfig with embedded credentials. Empty unless `kubeconfig_ttl` is set and the API key is an owner's.",
            )
            .computed()
            .sensitive(),
            Attribute::text("kubeconfig_id", "ID of the kubeconfig, for revoking it.").computed(),
            Attribute::text("kubeconfig_expires_at", "Expiry time of the credential in RFC 3339 format.").computed(),
        ],
    )
}

/// The nested attributes of `network`.
pub fn network() -> Vec<Attribute> {
    let range = |name, description| Attribute::text(name, description).optional_computed().replaces().check(Check::NotZero);
    vec![
        range("pod_cidr", "CIDR for pod IPs. Each node gets a /24. Defaults to `10.244.0.0/16`."),
        range("service_cidr", "CIDR for Service IPs. Defaults to `10.96.0.0/16`."),
        range("dns", "IP address of the cluster DNS, within `service_cidr`. Defaults to its tenth address."),
    ]
}

/// The nested attributes of `from`.
fn source() -> Vec<Attribute> {
    vec![
        Attribute::text("cluster", "Name of the cluster to clone.").required().replaces().check(CLUSTER_NAME),
        Attribute::text("at", "A time in RFC 3339 format, a revision, or `latest`, which is the default.").replaces().check(MOMENT),
    ]
}

/// The rules between `from` and other attributes.
pub fn validate_clone(config: &Value) -> Vec<Diagnostic> {
    let is_set = |name: &&str| !matches!(config.get(name), Value::Null | Value::Unknown);
    match config.get("from") {
        Value::Null if *config.get("held") == Value::Bool(true) => vec![invalid(Path::attribute("held"), "can only be true for a clone; set `from`")],
        Value::Map(_) => {
            let conflict = |name| invalid(Path::attribute(name), "cannot be set with `from`, because a clone takes it from its source");
            ["network"].into_iter().filter(is_set).map(conflict).collect()
        }
        _ => Vec::new(),
    }
}

fn credential_life_problem(text: &str) -> Option<String> {
    Check::Duration(CREDENTIAL_LIFE.0, CREDENTIAL_LIFE.1).problem(&text.into()).filter(|_| text != NO_CREDENTIAL)
}

fn name_problem(text: &str) -> Option<String> {
    parse::cluster_name(text).err().map(|problem| format!("is not a valid name: {problem}"))
}

/// Its form alone: which versions there are is for the service to say.
fn version_problem(text: &str) -> Option<String> {
    let version = parse::version(text);
    let parts = version.strip_prefix("v1.");
    let numeric = parts.is_some_and(|minor| !minor.is_empty() && minor.bytes().all(|b| b.is_ascii_digit()));
    (!numeric).then(|| format!("must have the form v1.36, not {text:?}"))
}

/// The kind's own rules about networks. An address that is not known yet leaves all of them for later: ranges are checked against one another.
pub fn validate(config: &Value) -> Vec<Diagnostic> {
    let network = config.get("network");
    let fields = [("pod_cidr", "podCIDR"), ("service_cidr", "serviceCIDR"), ("dns", "dns")];
    if network.is_unknown() || fields.iter().any(|(attribute, _)| network.get(attribute).is_unknown()) {
        return Vec::new();
    }
    let given = fields.iter().filter_map(|(attribute, field)| Some(((*field).to_owned(), network.get(attribute).text()?.into())));
    let given: serde_json::Map<String, serde_json::Value> = given.collect();
    let additional = Some(config.get("additional_pod_cidrs")).filter(|ranges| ranges.is_known()).map(Value::to_json);
    let spec = json!({"network": given, "additionalPodCIDRs": additional});
    let object = json!({"apiVersion": fleet::API_VERSION, "kind": "Cluster", "metadata": {"name": "any", "namespace": "any"}, "spec": spec});
    let Ok(mut cluster) = serde_json::from_value::<Cluster>(object) else { return Vec::new() };
    ClusterKind::default(&mut cluster);
    let verdict = ClusterKind::prepare_create(&mut cluster, &RequestContext::default());
    let errors = verdict.errors.iter().map(|error| (error.field.trim_start_matches("spec.").to_owned(), error));
    let ours = errors.filter(|(field, _)| field.starts_with("network") || field.starts_with("additionalPodCIDRs"));
    // A clone or an imported cluster need not have the default network.
    let ours = ours.filter(|(_, error)| !(network.is_null() && error.detail.starts_with(OVERLAP)));
    ours.map(|(field, error)| {
        let path = Path::of_field(&field);
        Diagnostic { detail: format!("{path}: {}.", error.detail), ..invalid(path, "") }
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framework::validate::config as check;

    #[test]
    fn names_and_versions() {
        for (name, value, fine) in [
            ("name", "demo", true),
            ("name", "Demo", false),
            ("name", "", false),
            ("name", "-a", false),
            ("version", "v1.36", true),
            ("version", "1.36", true),
            ("version", "v1.", false),
            ("version", "v1.36.2", false),
            ("kubeconfig_ttl", "8h", true),
            ("kubeconfig_ttl", "none", true),
            ("kubeconfig_ttl", "59s", false),
            ("kubeconfig_ttl", "366d", false),
        ] {
            assert_eq!(check(&schema(), &Value::map([(name, value.into())])).is_empty(), fine, "{name} = {value:?}");
        }
    }

    fn network_problems(pods: Value, services: Value, dns: Value) -> Vec<String> {
        let network = Value::map([("pod_cidr", pods), ("service_cidr", services), ("dns", dns)]);
        validate(&Value::map([("network", network)])).iter().map(|found| found.path.to_string()).collect()
    }

    #[test]
    fn additional_pod_ranges_are_checked_against_the_network() {
        let network = Value::map([("pod_cidr", "10.0.0.0/16".into())]);
        let config = Value::map([("network", network), ("additional_pod_cidrs", Value::from_json(&json!(["10.1.0.0/16", "10.0.0.0/20"])))]);
        assert_eq!(validate(&config).iter().map(|found| found.path.to_string()).collect::<Vec<_>>(), ["additional_pod_cidrs[1]"]);
    }

    #[test]
    fn pod_ranges_never_replace_a_cluster_and_an_older_state_plans_no_change() {
        let state = |ranges| {
            schema().complete(Value::from_json(&json!({"name": "a", "replicas": 3, "kubeconfig_ttl": "30d", "additional_pod_cidrs": ranges})))
        };
        let config = |ranges| Value::from_json(&json!({"name": "a", "additional_pod_cidrs": ranges}));
        let plan = |prior, proposed, config| crate::framework::plan::change(&schema(), prior, proposed, config);
        let unchanged = plan(state(json!(null)), state(json!(null)), config(json!(null)));
        assert_eq!(unchanged.planned, unchanged.prior);
        let appended = plan(state(json!([])), state(json!(["10.1.0.0/16"])), config(json!(["10.1.0.0/16"])));
        assert!(appended.changes("additional_pod_cidrs") && appended.replace.is_empty());
    }

    #[test]
    fn networks_are_checked_by_the_kinds_own_rules() {
        const NONE: [&str; 0] = [];
        assert_eq!(network_problems(Value::Null, Value::Null, Value::Null), NONE);
        assert_eq!(network_problems("10.0.0.0/16".into(), Value::Null, Value::Null), NONE);
        assert_eq!(network_problems("10.0.0.0/30".into(), Value::Null, Value::Null), ["network.pod_cidr"]);
        assert_eq!(network_problems(Value::Null, Value::Null, "192.168.0.1".into()), ["network.dns"]);
        assert_eq!(network_problems("nonsense".into(), Value::Null, Value::Unknown), NONE, "later, when all is known");
    }
}
