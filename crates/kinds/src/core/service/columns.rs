//! `kubectl get services`.

use k8s_openapi::api::core::v1::{Service, ServicePort};

use crate::prelude::*;

pub const COLUMNS: &[Column] = &[
    table::NAME,
    table::text("Type", "Type of the Service."),
    table::text("Cluster-IP", "Cluster IP of the Service."),
    table::text("External-IP", "External IP addresses."),
    table::text("Port(s)", "Ports, as PORT:NODE_PORT/PROTOCOL."),
    table::AGE,
    table::wide("Selector", "Label selector for the pods."),
];

pub fn cells(object: &Service) -> Vec<Value> {
    let spec = object.spec.clone().unwrap_or_default();
    let ports: Vec<String> = items(&spec.ports).iter().map(port).collect();
    vec![
        text(&spec.type_).into(),
        table::or_none(items(&spec.cluster_ips).first().map_or("", String::as_str)),
        external(object).into(),
        table::or_none(&ports.join(",")),
        table::pairs(spec.selector.as_ref()),
    ]
}

fn port(port: &ServicePort) -> String {
    match port.node_port.filter(|n| *n > 0) {
        Some(node) => format!("{}:{node}/{}", port.port, text(&port.protocol)),
        None => format!("{}/{}", port.port, text(&port.protocol)),
    }
}

fn external(object: &Service) -> String {
    let spec = object.spec.clone().unwrap_or_default();
    let own = items(&spec.external_ips).join(",");
    match text(&spec.type_) {
        "ClusterIP" | "NodePort" => {
            if own.is_empty() {
                "<none>".to_owned()
            } else {
                own
            }
        }
        "LoadBalancer" => {
            let balancer = object.status.as_ref().and_then(|s| s.load_balancer.as_ref());
            let ingress = balancer.map(|b| items(&b.ingress)).unwrap_or_default();
            let mut all: Vec<&str> = ingress.iter().map(|i| if text(&i.ip).is_empty() { text(&i.hostname) } else { text(&i.ip) }).collect();
            all.retain(|a| !a.is_empty());
            all.extend(items(&spec.external_ips).iter().map(String::as_str));
            if all.is_empty() { "<pending>".to_owned() } else { all.join(",") }
        }
        "ExternalName" => text(&spec.external_name).to_owned(),
        _ => "<unknown>".to_owned(),
    }
}
