//! `proxy` of pods, services and nodes: any request to something behind a node's tunnel.
//!
//! A pod's port is reached as it is; a service through one of its endpoints that is a pod; a node is its kubelet, or a port that a pod in the node's
//! network declares (80 if it declares none). Names may say the scheme and the port: `https:web:8443`, `web:http`.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};

use futures::StreamExt;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, HOST, HeaderMap, HeaderName, HeaderValue, LOCATION};
use http::{Method, Request, Response, StatusCode, Uri};
use hyper::body::Incoming;
use serde_json::Value;
use wheelhouse_access::Lookups;
use wheelhouse_meta::Status;
use wheelhouse_meta::gotext::quote;
use wheelhouse_meta::gvk::GroupResource;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::stored;
use wheelhouse_streaming::carry;

use super::links::{Links, Page};
use super::{target, upgrade};
use crate::body::Body;
use crate::nodes::Kubelet;
use crate::nodes::reach::{self, ReachError, no_body, strip_credentials, strip_hop_by_hop};
use crate::registry::Call;
use crate::registry::write::current;
use crate::request::{Answer, host};
use crate::respond::Reply;
use crate::server::ApiServer;

/// Endpoints that one call tries. Each one without a tunnel here costs a question to the other replicas.
const MAX_ENDPOINTS: usize = 3;

/// Where a request goes.
enum Backend {
    Kubelet(Kubelet),
    Address { node: String, destination: String, https: bool },
}

pub async fn proxy(call: &Call<'_>, method: &Method) -> Answer<Reply> {
    let snapshot = call.trail.reading(call.server.storage.linearizable()).await?;
    let (id, kind) = (call.name(), call.resource().info().singular);
    let Some((https, name, port)) = target::split(id) else {
        return Err(Status::bad_request(format!("invalid {kind} request {}", quote(id))).into());
    };
    let backend = match call.resource().info().plural {
        "nodes" => node(call, &snapshot, https, name, port)?,
        "pods" => pod(call, &snapshot, https, name, port)?,
        _ => service(call, &snapshot, https, name, port)?,
    };
    let (prefix, rest) = split_path(call);
    let switching = upgrade::is_asked(call.headers);
    if rest.is_empty() && !switching && matches!(*method, Method::GET | Method::HEAD) {
        return Ok(redirect(call.uri));
    }
    let request = forwarded(call, method, rest, switching)?;
    let nodes = call.server.nodes();
    let answered = match &backend {
        Backend::Kubelet(kubelet) => nodes.ask_kubelet(kubelet, request).await,
        Backend::Address { node, destination, https } => nodes.ask(node, destination, *https, request).await,
    };
    let mut response = match answered {
        Ok(response) => response,
        Err(error) => return unreached(&error, switching),
    };
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        let (streaming, client) = upgrade::client(call)?;
        let headers = upgrade::headers_of(&response);
        return upgrade::switch(call.server, Some(streaming), client, response, headers, carry::bytes);
    }
    let mut hosts: Vec<String> = host(call.headers, call.uri).map(str::to_owned).into_iter().collect();
    if let Backend::Address { destination, .. } = backend {
        hosts.push(destination);
    }
    let links = Links::new(prefix, hosts);
    if let Some(location) = response.headers().get(LOCATION).and_then(|value| links.moved(value.to_str().ok()?)?.try_into().ok()) {
        response.headers_mut().insert(LOCATION, location);
    }
    Ok(if *method != Method::HEAD && is_page(response.headers()) { page(response, links) } else { reach::relay(response) })
}

/// Whether it is HTML that can be read on its way.
fn is_page(headers: &HeaderMap) -> bool {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or("");
    let kind = text(CONTENT_TYPE).split(';').next().unwrap_or("").trim();
    kind.eq_ignore_ascii_case("text/html") && matches!(text(CONTENT_ENCODING), "" | "gzip")
}

/// Passes a page on with its links changed. Its length is not known before its end.
fn page(response: Response<Incoming>, links: Links) -> Reply {
    let (mut parts, body) = response.into_parts();
    parts.headers.remove(CONTENT_LENGTH);
    let mut page = Some(Page::new(links, parts.headers.remove(CONTENT_ENCODING).is_some()));
    let pieces = reach::pieces(body).map(Some).chain(futures::stream::once(std::future::ready(None)));
    let changed = pieces.filter_map(move |piece| {
        let text = match piece {
            Some(piece) => page.as_mut().map(|page| page.next(&piece)),
            None => page.take().map(Page::end),
        };
        std::future::ready(text.filter(|text| !text.is_empty()).map(Into::into))
    });
    reach::reply(parts, Body::stream(changed))
}

fn node(call: &Call<'_>, snapshot: &Snapshot, https: bool, name: &str, port: &str) -> Answer<Backend> {
    let kubelet = target::kubelet(call, snapshot, name)?;
    if port.is_empty() || port == kubelet.port.to_string() {
        return Ok(Backend::Kubelet(kubelet));
    }
    Ok(Backend::Address { node: kubelet.node, destination: format!("node:{port}"), https })
}

fn pod(call: &Call<'_>, snapshot: &Snapshot, https: bool, name: &str, port: &str) -> Answer<Backend> {
    let pod = target::object(call, snapshot, "", "pods", call.namespace(), name)?;
    let pod = pod.ok_or_else(|| Box::new(Status::not_found(&call.resource().group_resource, name)))?;
    let declared = || {
        let containers = pod["spec"]["containers"].as_array().into_iter().flatten();
        let mut ports = containers.flat_map(|container| container["ports"].as_array().into_iter().flatten());
        ports.find_map(|port| port["containerPort"].as_u64()).map(|port| port.to_string())
    };
    let port = if port.is_empty() { declared().unwrap_or_else(|| if https { "443" } else { "80" }.to_owned()) } else { port.to_owned() };
    let ip = pod["status"]["podIP"].as_str().and_then(|ip| ip.parse::<IpAddr>().ok()).filter(is_proxyable);
    let ip = ip.ok_or_else(|| Box::new(Status::bad_request("address not allowed")))?;
    let port: u16 = port.parse().map_err(|_| Box::new(Status::bad_request(format!("invalid pod request {}", quote(call.name())))))?;
    let destination = SocketAddr::new(ip, port).to_string();
    Ok(Backend::Address { node: target::node_of(&pod).to_owned(), destination, https })
}

fn service(call: &Call<'_>, snapshot: &Snapshot, https: bool, name: &str, port: &str) -> Answer<Backend> {
    let (node, destination) = endpoints_of_service(call.server, snapshot, call.namespace(), name, port, call.seed)?.swap_remove(0);
    Ok(Backend::Address { node, destination, https })
}

/// Nodes and addresses of some ready pods behind a service's port, which is given by number or name. There is at least one, and those whose node has
/// a tunnel to this replica come first. `seed` draws among equals.
pub fn endpoints_of_service(server: &ApiServer, snapshot: &Snapshot, namespace: &str, name: &str, port: &str, seed: u64) -> Answer<Vec<(String, String)>> {
    let not_found = || Box::new(Status::not_found(&GroupResource::new("", "services"), name));
    let services = server.catalogue.stored("", "services").ok_or_else(not_found)?;
    let service = current(services, snapshot, &services.key(namespace, name))?.ok_or_else(not_found)?.object;
    crate::server::held::check_service(server, &service)?;
    let port = service_port(&service, name, port)?;
    endpoints(server, snapshot, namespace, name, &port, seed)
}

/// The name of a service's port: a number is looked up, anything else is a name already.
pub fn service_port(service: &Value, name: &str, port: &str) -> Answer<String> {
    let Ok(number) = port.parse::<i64>() else { return Ok(port.to_owned()) };
    let mut ports = service["spec"]["ports"].as_array().into_iter().flatten();
    let found = ports.find(|port| port["port"].as_i64() == Some(number));
    let found = found.ok_or_else(|| Box::new(Status::service_unavailable(format!("no service port {number} found for service {}", quote(name)))))?;
    Ok(found["name"].as_str().unwrap_or("").to_owned())
}

/// [`endpoints_of_service`] for a port's name.
fn endpoints(server: &ApiServer, snapshot: &Snapshot, namespace: &str, name: &str, port: &str, seed: u64) -> Answer<Vec<(String, String)>> {
    let none = || Box::new(Status::service_unavailable(format!("no endpoints available for service {}", quote(name))));
    let slices = server.catalogue.stored("discovery.k8s.io", "endpointslices").ok_or_else(none)?;
    let prefix = slices.key_prefix(namespace);
    let end = wheelhouse_mvcc::command::prefix_end(prefix.as_bytes());
    let mut ready = Vec::new();
    for record in snapshot.range(prefix.as_bytes(), Some(&end)) {
        if stored::labels(&record.value).get("kubernetes.io/service-name").is_none_or(|of| of != name) {
            continue;
        }
        let Ok(slice) = stored::decode(&record.value, &slices.stored_api_version, "EndpointSlice", record.mod_revision) else {
            continue;
        };
        ready.extend(addresses_of(&slice, port));
    }
    if ready.is_empty() {
        return Err(none());
    }
    // Hand-written endpoints have only an address. It is dialled through its pod's node or not at
    // all, so that a tenant cannot reach the hosts' network.
    let nodes = if ready.iter().any(|(node, _)| node.is_some()) { HashMap::new() } else { nodes_by_pod_ip(server, namespace) };
    let located = ready.into_iter().filter_map(|(node, address)| Some((node.or_else(|| nodes.get(&address.ip()).cloned())?, address.to_string())));
    let mut found: Vec<_> = located.collect();
    if found.is_empty() {
        let mut status = none();
        status.message.push_str(": the API server reaches only the addresses of running pods in the service's namespace");
        return Err(status);
    }
    let at = (seed % found.len() as u64) as usize;
    found.rotate_left(at);
    found.sort_by_cached_key(|(node, _)| !server.nodes().tunnels().has(node));
    found.truncate(MAX_ENDPOINTS);
    Ok(found)
}

/// The ready addresses of a slice behind the port of this name, each with its node if the slice
/// says that it is a pod's.
fn addresses_of(slice: &Value, port: &str) -> Vec<(Option<String>, SocketAddr)> {
    let mut ports = slice["ports"].as_array().into_iter().flatten();
    let number = ports.find(|known| known["name"].as_str().unwrap_or("") == port).and_then(|port| port["port"].as_u64());
    let Some(number) = number.and_then(|number| u16::try_from(number).ok()) else { return Vec::new() };
    let endpoints = slice["endpoints"].as_array().into_iter().flatten();
    let found = endpoints.filter(|endpoint| endpoint["conditions"]["ready"] != false).filter_map(|endpoint| {
        let ip: IpAddr = endpoint["addresses"][0].as_str()?.parse().ok().filter(is_proxyable)?;
        let node = endpoint["nodeName"].as_str().filter(|_| endpoint["targetRef"]["kind"] == "Pod");
        Some((node.map(str::to_owned), SocketAddr::new(ip, number)))
    });
    found.collect()
}

/// The nodes of a namespace's running pods, by pod IP.
fn nodes_by_pod_ip(server: &ApiServer, namespace: &str) -> HashMap<IpAddr, String> {
    let pods = server.security.lookups().list_fields("", "pods", namespace, &["spec.nodeName", "status.phase", "status.podIP"]);
    let running = pods.iter().filter(|pod| pod["status"]["phase"] == "Running");
    running.filter_map(|pod| Some((pod["status"]["podIP"].as_str()?.parse().ok()?, pod["spec"]["nodeName"].as_str()?.to_owned()))).collect()
}

/// Upstream proxies to global unicast addresses alone: no loopback, link-local or multicast ones.
fn is_proxyable(ip: &IpAddr) -> bool {
    let link_local = match ip {
        IpAddr::V4(ip) => ip.is_link_local() || ip.is_broadcast(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    };
    !(ip.is_loopback() || ip.is_unspecified() || ip.is_multicast() || link_local)
}

/// The path up to and including `proxy`, and the rest, both as sent.
pub(super) fn split_path<'c>(call: &Call<'c>) -> (&'c str, &'c str) {
    let path = call.uri.path();
    let before = if call.info.namespaced_path { 8 } else { 6 };
    match path.match_indices('/').nth(before - 1) {
        Some((at, _)) => path.split_at(at),
        None => (path, ""),
    }
}

/// Relative links of what is proxied work only below a slash.
fn redirect(uri: &Uri) -> Reply {
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    let location = HeaderValue::try_from(format!("{}/{query}", uri.path())).unwrap_or_else(|_| HeaderValue::from_static("/"));
    Reply::new(StatusCode::MOVED_PERMANENTLY, "", Body::empty()).with_header(LOCATION, location)
}

fn forwarded(call: &Call<'_>, method: &Method, rest: &str, switching: bool) -> Answer<Request<reach::ProxyBody>> {
    let target = match call.uri.query() {
        Some(query) => format!("{}?{query}", if rest.is_empty() { "/" } else { rest }),
        None => if rest.is_empty() { "/" } else { rest }.to_owned(),
    };
    let mut headers = call.headers.clone();
    headers.remove(HOST);
    let asked = headers.get(http::header::UPGRADE).cloned();
    strip_hop_by_hop(&mut headers);
    strip_credentials(&mut headers);
    if let Some(asked) = asked.filter(|_| switching) {
        headers.insert(http::header::CONNECTION, HeaderValue::from_static("Upgrade"));
        headers.insert(http::header::UPGRADE, asked);
    }
    reach::add_origin(&mut headers, call.trail, call.uri.path());
    if let Some(Ok(host)) = host(call.headers, call.uri).map(HeaderValue::try_from) {
        headers.insert(HeaderName::from_static("x-forwarded-host"), host);
    }
    let body = if switching { None } else { call.streaming.and_then(|streaming| streaming.body.lock().take()) };
    let request = Request::builder().method(method).uri(target).body(body.unwrap_or_else(no_body));
    let mut request = request.map_err(|error| Box::new(Status::bad_request(error.to_string())))?;
    *request.headers_mut() = headers;
    Ok(request)
}

/// What upstream's proxy says of a backend that does not answer.
fn unreached(error: &ReachError, switching: bool) -> Answer<Reply> {
    if error.is_not_connected() || switching {
        return Err(error.status());
    }
    let text = format!("error trying to reach service: {error}");
    Ok(Reply::new(StatusCode::SERVICE_UNAVAILABLE, "text/plain; charset=utf-8", text))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_services_port_is_found_by_number_or_name() {
        let service = json!({"spec": {"ports": [{"name": "web", "port": 80}, {"name": "admin", "port": 8080}]}});
        assert_eq!(service_port(&service, "s", "8080").unwrap(), "admin");
        assert_eq!(service_port(&service, "s", "web").unwrap(), "web");
        assert_eq!(service_port(&service, "s", "").unwrap(), "");
        assert_eq!(service_port(&service, "s", "81").unwrap_err().message, "no service port 81 found for service \"s\"");
    }

    #[test]
    fn only_ready_pods_are_endpoints_of_a_proxy() {
        let pod = json!({"kind": "Pod", "name": "p"});
        let slice = json!({"ports": [{"name": "web", "port": 8080}], "endpoints": [
            {"addresses": ["10.0.0.1"], "nodeName": "n", "targetRef": pod, "conditions": {"ready": true}},
            {"addresses": ["10.0.0.2"], "nodeName": "n", "targetRef": pod, "conditions": {"ready": false}},
            {"addresses": ["10.0.0.3"], "nodeName": "n", "conditions": {"ready": true}},
            {"addresses": ["127.0.0.1"], "nodeName": "n", "targetRef": pod},
            {"addresses": ["169.254.169.254"], "nodeName": "n", "targetRef": pod}]});
        let address = |last: u8| SocketAddr::from(([10, 0, 0, last], 8080));
        assert_eq!(addresses_of(&slice, "web"), [(Some("n".to_owned()), address(1)), (None, address(3))]);
        assert!(addresses_of(&slice, "other").is_empty());
    }

    #[test]
    fn pages_are_told_by_their_type() {
        let is = |kind: &'static str, encoding: &'static str| {
            let headers = [(CONTENT_TYPE, HeaderValue::from_static(kind)), (CONTENT_ENCODING, HeaderValue::from_static(encoding))];
            is_page(&headers.into_iter().filter(|(_, value)| !value.is_empty()).collect())
        };
        assert!(is("text/html; charset=utf-8", "") && is("Text/HTML", "gzip"));
        assert!(!is("text/html", "br") && !is("text/plain", "") && !is("", ""));
    }
}
