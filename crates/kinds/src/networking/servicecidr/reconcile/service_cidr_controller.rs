//! `service-cidr-controller`: says when a range is ready, and keeps a deleted one while addresses of it are taken.
//!
//! A deleted range may go once every address of it that is taken lies in another range too (KEP-1880).

use k8s_openapi::api::networking::v1::{IPAddress, ServiceCIDR};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use wheelhouse_meta::validation::parse_cidr;

use crate::plan::{Operation, Plan};
use crate::protection;
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::validation::{items, text, time};
use crate::view::{Key, ResourceName, View};

const RANGES: ResourceName = ResourceName::new("networking.k8s.io", "servicecidrs");
const ADDRESSES: ResourceName = ResourceName::new("networking.k8s.io", "ipaddresses");
const FINALIZER: &str = "networking.k8s.io/service-cidr-finalizer";
const READY: &str = "Ready";

/// Keyed by the ServiceCIDR.
pub struct ServiceCidrController;

impl Reconciler for ServiceCidrController {
    type Memory = ();

    fn name(&self) -> &'static str {
        "service-cidr-controller"
    }

    fn field_manager(&self) -> Option<&'static str> {
        Some("service-cidr-controller")
    }

    fn service_account(&self) -> &'static str {
        "service-cidrs-controller"
    }

    fn triggers(&self) -> Vec<Trigger> {
        // Only a deleted range waits for something: for an address to go, or for another range to come.
        let waiting: fn(&View, &crate::view::ObjectChange) -> Vec<Key> =
            |view, _| view.records(&RANGES, None).filter(|r| r.deleting()).map(|r| r.key.clone()).collect();
        vec![Trigger::itself(RANGES), Trigger { resource: RANGES, keys: waiting }, Trigger { resource: ADDRESSES, keys: waiting }]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, _: &mut ()) -> Plan {
        let Some(record) = view.record(&RANGES, key) else { return Plan::default() };
        let Some(range) = record.typed::<ServiceCIDR>() else { return Plan::default() };
        let is_used = holds_addresses(&range, view);
        let mut plan = protection::plan(record, FINALIZER, || is_used);
        // The finalizer first: a range that is ready must not go with addresses in it.
        if !plan.operations.is_empty() {
            return plan;
        }
        let wanted = match (record.deleting(), is_used) {
            (false, _) => ("True", "", "Kubernetes Service CIDR is ready"),
            (true, true) => {
                ("False", "Terminating", "There are still IPAddresses referencing the ServiceCIDR, please remove them or create a new ServiceCIDR")
            }
            (true, false) => return plan,
        };
        if let Some(object) = with_condition(&range, wanted, cx) {
            plan.operations.push(Operation::Update { resource: RANGES, subresource: "status", object });
        }
        plan
    }
}

/// The range with the condition as it should be; `None` if it is.
fn with_condition(range: &ServiceCIDR, (status, reason, message): (&str, &str, &str), cx: &Context<'_>) -> Option<serde_json::Value> {
    let mut new = range.clone();
    let conditions = new.status.get_or_insert_default().conditions.get_or_insert_default();
    let old = conditions.iter().position(|c| c.type_ == READY);
    // Whoever made the cluster's own range ready has said so in other words.
    if old.is_some_and(|at| conditions[at].status == status && conditions[at].reason == reason) {
        return None;
    }
    let since = old.filter(|at| conditions[*at].status == status).map(|at| conditions[at].last_transition_time.clone());
    let condition = Condition {
        type_: READY.to_owned(),
        status: status.to_owned(),
        reason: reason.to_owned(),
        message: message.to_owned(),
        last_transition_time: since.or_else(|| time(cx.now))?,
        observed_generation: None,
    };
    match old {
        Some(at) => conditions[at] = condition,
        None => conditions.push(condition),
    }
    Some(serde_json::to_value(&new).expect("a ServiceCIDR is plain data"))
}

/// Whether an address is taken that no other range has.
fn holds_addresses(range: &ServiceCIDR, view: &View) -> bool {
    let others: Vec<_> = view
        .list::<ServiceCIDR>(None)
        .filter(|other| other.metadata.name != range.metadata.name && other.metadata.deletion_timestamp.is_none())
        .collect();
    let has = |range: &ServiceCIDR, address: std::net::IpAddr| cidrs(range).iter().any(|cidr| contains(cidr, address));
    view.list::<IPAddress>(None).any(|taken| {
        let Ok(address) = text(&taken.metadata.name).parse() else { return false };
        has(range, address) && !others.iter().any(|other| has(other, address))
    })
}

fn cidrs(range: &ServiceCIDR) -> &[String] {
    range.spec.as_ref().map(|spec| items(&spec.cidrs)).unwrap_or_default()
}

fn contains(cidr: &str, address: std::net::IpAddr) -> bool {
    let Some((base, bits)) = parse_cidr(cidr) else { return false };
    // An IPv4 address stands at the upper end, so that one mask serves both families.
    let number = |ip: std::net::IpAddr| match ip {
        std::net::IpAddr::V4(v4) => u128::from(u32::from(v4)) << 96,
        std::net::IpAddr::V6(v6) => u128::from(v6),
    };
    let mask = u128::MAX.checked_shl(128 - u32::from(bits)).unwrap_or(0);
    base.is_ipv4() == address.is_ipv4() && (number(base) ^ number(address)) & mask == 0
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reconciler::testing::{World, context};

    fn range(name: &str, cidr: &str, rest: &str) -> String {
        format!(
            r#"{{"apiVersion":"networking.k8s.io/v1","kind":"ServiceCIDR","metadata":{{"name":"{name}","uid":"{name}"{rest}}},"spec":{{"cidrs":["{cidr}"]}}}}"#
        )
    }

    fn steps(world: &World) -> Vec<String> {
        let plan = ServiceCidrController.reconcile(&Key::cluster("a"), world.view(), &context(), &mut ());
        let step = |operation: &Operation| {
            let Operation::Update { subresource, object, .. } = operation else { return String::new() };
            let condition = &object["status"]["conditions"][0];
            format!("{subresource}|{}|{}|{}", object["metadata"]["finalizers"], condition["status"], condition["reason"])
        };
        plan.operations.iter().map(step).collect()
    }

    const KEPT: &str = r#","finalizers":["networking.k8s.io/service-cidr-finalizer"]"#;
    const GOING: &str = r#","deletionTimestamp":"2026-01-01T00:00:00Z","finalizers":["networking.k8s.io/service-cidr-finalizer"]"#;
    const ADDRESS: &str = r#"{"apiVersion":"networking.k8s.io/v1","kind":"IPAddress","metadata":{"name":"10.1.0.5","uid":"i"},
        "spec":{"parentRef":{"resource":"services","namespace":"n","name":"s"}}}"#;

    #[test]
    fn a_range_is_kept_then_ready() {
        assert_eq!(steps(&World::new().with(&range("a", "10.1.0.0/24", ""))), [r#"|["networking.k8s.io/service-cidr-finalizer"]|null|null"#]);
        assert_eq!(steps(&World::new().with(&range("a", "10.1.0.0/24", KEPT))), [r#"status|["networking.k8s.io/service-cidr-finalizer"]|"True"|"""#]);
    }

    #[test]
    fn a_deleted_range_waits_for_its_addresses() {
        let going = range("a", "10.1.0.0/24", GOING);
        let taken = World::new().with(&going).with(ADDRESS);
        assert_eq!(steps(&taken), [r#"status|["networking.k8s.io/service-cidr-finalizer"]|"False"|"Terminating""#]);
        assert_eq!(steps(&World::new().with(&going)), [r#"|[]|null|null"#]);
        let elsewhere = World::new().with(&going).with(ADDRESS).with(&range("b", "10.1.0.0/16", KEPT));
        assert_eq!(steps(&elsewhere), [r#"|[]|null|null"#], "the address lies in another range too");
        let outside = World::new().with(&going).with(&ADDRESS.replace("10.1.0.5", "10.1.1.5"));
        assert_eq!(steps(&outside), [r#"|[]|null|null"#]);
    }
}
