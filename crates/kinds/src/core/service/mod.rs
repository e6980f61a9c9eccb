//! Service: one stable address and name for a changing set of pods.
//!
//! Cluster IPs, node ports and health-check ports are allocated in the request's own transaction (`allocator.rs`).

mod allocator;
mod backup;
mod columns;
mod defaults;
pub mod families;
pub(crate) mod lenient;
mod range;
pub mod ranges;
pub mod reconcile;
mod strategy;
mod validate;

use k8s_openapi::api::core::v1::{Service, ServiceSpec};

use crate::framework::warnings::Field;
use crate::kind::Verb;
use crate::prelude::*;
use crate::warnings;

pub struct ServiceKind;

/// The cluster IP of a headless service.
pub const HEADLESS: &str = "None";

/// Whether the type has a cluster IP at all.
pub fn needs_cluster_ip(spec: &ServiceSpec) -> bool {
    matches!(text(&spec.type_), "ClusterIP" | "NodePort" | "LoadBalancer")
}

/// Whether the type has node ports; a load balancer may go without.
pub fn needs_node_port(spec: &ServiceSpec) -> bool {
    match text(&spec.type_) {
        "NodePort" => true,
        "LoadBalancer" => spec.allocate_load_balancer_node_ports != Some(false),
        _ => false,
    }
}

/// Whether a load balancer must be able to ask each node for local endpoints.
pub fn needs_health_check_port(spec: &ServiceSpec) -> bool {
    text(&spec.type_) == "LoadBalancer" && text(&spec.external_traffic_policy) == "Local"
}

/// Whether anything outside the cluster can reach it.
pub fn is_external(spec: &ServiceSpec) -> bool {
    match text(&spec.type_) {
        "LoadBalancer" | "NodePort" => true,
        "ClusterIP" => !items(&spec.external_ips).is_empty(),
        _ => false,
    }
}

pub fn is_headless(spec: &ServiceSpec) -> bool {
    matches!(items(&spec.cluster_ips), [only] if only == HEADLESS)
}

impl TypedKind for ServiceKind {
    type Object = Service;

    const INFO: KindInfo = KindInfo {
        short_names: &["svc"],
        categories: &["all"],
        subresources: &[
            Subresource {
                name: "proxy",
                body: Some(("", "v1", "ServiceProxyOptions")),
                verbs: &[Verb::Create, Verb::Delete, Verb::Get, Verb::Patch, Verb::Update],
                action: Action::Connect,
            },
            subresource::STATUS,
        ],
        create_on_update: true,
        ..KindInfo::namespaced("", "v1", "Service", "services", "service")
    };
    const STRATEGY: Strategy = Strategy {
        warnings: Some(warnings::network::service),
        status_warnings: Some(warnings::network::load_balancer_status),
        allocator: Some(&allocator::AddressesAndPorts),
        etcd_folder: Some("services/specs"),
        backup: Some(backup::RULES),
        ..Strategy::DEFAULT
    };

    const NAME_RULE: NameRule = NameRule::Label;

    fn default(object: &mut Service) {
        defaults::apply(object);
    }

    fn gated_rules(object: &Value, minor: Minor) -> Vec<GatedError> {
        if minor.has(Gate::RelaxedServiceNameValidation) {
            return Vec::new();
        }
        lenient::names_with_digit(["metadata.generateName", "metadata.name"].map(|path| Field::root(object).get(path)))
    }

    fn prepare_create(object: &mut Service, cx: &RequestContext<'_>) -> Verdict {
        lenient::with_canonical_ips(object, cx.minor, |object| {
            strategy::create(object);
            validate::create(object, cx.minor)
        })
    }

    fn prepare_update(new: &mut Service, old: &Service, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => lenient::with_canonical_ips(new, cx.minor, |new| {
                strategy::update(new, old);
                validate::update(new, old, cx.minor)
            }),
            Part::Status => validate::status(new).into(),
        }
    }

    fn with_hidden_fields(object: &Value) -> Option<Value> {
        // The policy is not stored here, so any value that a client sends counts as a change.
        let mut object = (object["spec"]["type"] == "ExternalName").then(|| object.clone())?;
        object["spec"]["internalTrafficPolicy"] = "hidden".into();
        Some(object)
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &Service, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }

    const SELECTABLE: &'static [&'static str] = &["spec.clusterIP", "spec.type"];

    fn selectable_from_value(object: &Value) -> Option<Vec<(&'static str, String)>> {
        Some(Self::SELECTABLE.iter().map(|name| (*name, validation::text_at(object, name))).collect())
    }
}
