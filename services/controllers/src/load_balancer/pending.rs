//! Says in an event what to install or set when a LoadBalancer Service or an Ingress waits for an address that nothing provides.

use std::time::Duration;

use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::networking::v1::{Ingress, IngressClass};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::plan::{EventNote, EventType, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::validation::{items, text};
use wheelhouse_kinds::view::{Key, ResourceName, View};

use super::{CONFIG, NAMESPACE, Source, ingress, is_for_aws};

/// An installed controller has this long to show itself, with an address or a finalizer.
const GRACE: Duration = Duration::from_secs(10);

/// Keyed by a name, which a Service and an Ingress may share. It never writes either.
pub struct PendingAddressController;

impl Reconciler for PendingAddressController {
    type Memory = ();

    fn name(&self) -> &'static str {
        "pending-address-controller"
    }

    fn service_account(&self) -> &'static str {
        "service-controller"
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![Trigger::itself(ResourceName::of::<Service>()), Trigger::itself(ResourceName::of::<Ingress>())]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, (): &mut ()) -> Plan {
        let mut plan = Plan::default();
        if let Some(service) = view.get::<Service>(&key.namespace, &key.name)
            && let Some(advice) = advice_for_service(&service, view)
        {
            warn::<Service>(&service.metadata, "NoLoadBalancer", advice, cx.now, &mut plan);
        }
        if let Some(ingress) = view.get::<Ingress>(&key.namespace, &key.name)
            && let Some(advice) = advice_for_ingress(&ingress, view)
        {
            warn::<Ingress>(&ingress.metadata, "NoIngressController", advice, cx.now, &mut plan);
        }
        plan
    }
}

fn warn<K: k8s_openapi::Resource>(metadata: &ObjectMeta, reason: &str, advice: String, now: Timestamp, plan: &mut Plan) {
    let due = Timestamp::from_secs(metadata.creation_timestamp.as_ref().map_or(0, |time| time.0.as_second())).plus(GRACE);
    if now < due {
        plan.requeue_no_later_than(due);
    } else if items(&metadata.finalizers).is_empty() {
        plan.events.push(EventNote::about::<K>(metadata, EventType::Warning, reason, advice));
    }
}

fn advice_for_service(service: &Service, view: &View) -> Option<String> {
    let spec = service.spec.as_ref().filter(|spec| text(&spec.type_) == "LoadBalancer" && ingress(service).next().is_none())?;
    let remedy = match &spec.load_balancer_class {
        Some(class) => format!("install the controller of the class {class}"),
        None if is_for_aws(service) => "install the AWS Load Balancer Controller".to_owned(),
        // The controller that assigns addresses reports its own failures.
        None if Source::of(view).is_some() => return None,
        None => format!(
            "install a load balancer controller, or name free addresses of the nodes' subnet: \
             kubectl -n {NAMESPACE} create configmap {CONFIG} --from-literal=addresses=FIRST-LAST"
        ),
    };
    Some(format!("No controller has given this Service an address; {remedy}"))
}

fn advice_for_ingress(ingress: &Ingress, view: &View) -> Option<String> {
    let has_address = ingress.status.iter().filter_map(|status| status.load_balancer.as_ref()).any(|balancer| !items(&balancer.ingress).is_empty());
    let classes: Vec<String> = view.list::<IngressClass>(None).filter_map(|class| class.metadata.name.clone()).collect();
    let annotated = ingress.metadata.annotations.as_ref().and_then(|annotations| annotations.get("kubernetes.io/ingress.class"));
    let problem = match ingress.spec.as_ref()?.ingress_class_name.as_ref().or(annotated) {
        _ if has_address => return None,
        _ if classes.is_empty() => return Some("The cluster has no IngressClass; install an Ingress controller, such as Traefik".to_owned()),
        Some(class) if classes.contains(class) => return None,
        Some(class) => format!("The IngressClass {class} does not exist"),
        None => "This Ingress has no class and no address".to_owned(),
    };
    Some(format!("{problem}; set spec.ingressClassName to one of: {}", classes.join(", ")))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use wheelhouse_kinds::reconciler::testing::{NOW, World, context};
    use wheelhouse_kinds::time::api_time;

    use super::*;

    fn plan(mut object: Value, patch: Value, other: Option<&Value>) -> Plan {
        object["metadata"] = json!({"namespace": "n", "name": "web"});
        wheelhouse_meta::patch::merge_value(&mut object, patch);
        let mut world = World::new();
        for object in other.cloned().into_iter().chain([object]) {
            world.put(object);
        }
        PendingAddressController.reconcile(&Key::new("n", "web"), world.view(), &context(), &mut ())
    }

    fn with_address() -> Value {
        json!({"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}})
    }

    #[test]
    fn service_gets_advice_unless_a_controller_has_it_or_may_still_take_it() {
        let service = |patch, other| plan(json!({"apiVersion": "v1", "kind": "Service", "spec": {"type": "LoadBalancer"}}), patch, other);
        let pool = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": NAMESPACE, "name": CONFIG}});
        assert!(service(json!({}), None).events[0].message.contains("create configmap wheelhouse-load-balancer"));
        assert!(service(json!({"spec": {"loadBalancerClass": "a/b"}}), Some(&pool)).events[0].message.ends_with("of the class a/b"));
        assert!(service(json!({}), Some(&pool)).events.is_empty());
        for patch in [with_address(), json!({"metadata": {"finalizers": ["a/b"]}}), json!({"spec": {"type": "NodePort"}})] {
            assert!(service(patch, None).events.is_empty());
        }
        let new = service(json!({"metadata": {"creationTimestamp": api_time(NOW)}}), None);
        assert_eq!((new.events.len(), new.requeue_at), (0, Some(NOW.plus(GRACE))));
    }

    #[test]
    fn ingress_gets_advice_unless_it_has_an_address_or_a_class_that_exists() {
        let ingress = |patch, other| plan(json!({"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "spec": {}}), patch, other).events;
        let class = json!({"apiVersion": "networking.k8s.io/v1", "kind": "IngressClass", "metadata": {"name": "traefik"}});
        let of = |class: &str| json!({"spec": {"ingressClassName": class}});
        assert!(ingress(json!({}), None)[0].message.contains("install an Ingress controller"));
        assert_eq!(
            ingress(of("nginx"), Some(&class))[0].message,
            "The IngressClass nginx does not exist; set spec.ingressClassName to one of: traefik"
        );
        assert!(ingress(of("traefik"), Some(&class)).is_empty() && ingress(with_address(), None).is_empty());
    }
}
