//! Allowed addresses, with clients on different loopback addresses. The service itself is on 127.0.0.1. Each case builds on the previous ones.

use std::io::{self, BufRead, BufReader, ErrorKind, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::sync::Arc;

use rustix::net::{AddressFamily, SocketFlags, SocketType};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{AlertDescription, ClientConnection, StreamOwned};
use serde_json::{Value, json};
use wheelhouse_base::tunnel;
use wheelhouse_client::TlsOptions;
use wheelhouse_kinds::fleet::API_VERSION;
use wheelhouse_tests::identity::SOON;
use wheelhouse_tests::{Answer, Https, Kubectl, Request, Service, Tenant, until};

use super::roles::signed_in;

const OFFICE: Ipv4Addr = Ipv4Addr::new(127, 0, 1, 5);
const STRANGER: Ipv4Addr = Ipv4Addr::new(127, 0, 2, 5);
const NODE: Ipv4Addr = Ipv4Addr::new(127, 0, 3, 5);
const LIST: [&str; 1] = ["127.0.1.0/24"];
const WAIT: &str = "--wait=2m";

#[test]
fn address_list_admits_only_its_clients_and_outlives_clones_and_deletion() {
    let service = Service::start();
    let tenant = service.tenant("fenced");
    tenant.run(&["cluster", "create", "shop", WAIT]).ok();
    let shop = tenant.kubectl("shop").https();

    service_without_an_issuer_cannot_enable_it(&tenant);
    bad_lists_change_nothing(&tenant);
    list_closes_connections_and_needs_force_for_nodes(&tenant, &shop);
    refusals_eject_no_replica(&service, &shop);
    machines_of_node_groups_pass(&service, &tenant, &shop);
    clone_and_undeleted_cluster_keep_the_list(&tenant, &shop);

    patch(&tenant, &json!({"allowedAddresses": []})).json();
    until("every address is allowed again", SOON, || Client::connect(&shop, STRANGER).get("/api", "").ok());
    manifests_and_the_console_create_closed_clusters(&tenant);
}

fn manifests_and_the_console_create_closed_clusters(tenant: &Tenant) {
    let file = tenant.config().join("account.kubeconfig");
    std::fs::write(&file, tenant.run(&["account", "kubeconfig"]).ok()).expect("the file is written");
    let gitops = Kubectl::with_kubeconfig(file);
    let apply = |name: &str, spec: Value, flags: &[&str]| {
        let manifest = json!({"apiVersion": API_VERSION, "kind": "Cluster", "metadata": {"name": name}, "spec": spec});
        gitops.feed(&[&["apply", "--server-side", "-f", "-"][..], flags].concat(), &manifest.to_string())
    };
    // Creating it, applying it again, and omitting the list.
    for spec in [json!({"allowedAddresses": LIST}), json!({"allowedAddresses": LIST}), json!({"replicas": 3})] {
        apply("new", spec, &[]).ok();
        assert_eq!(list_of(tenant, "new"), LIST);
    }
    let refused = apply("new", json!({"allowedAddresses": []}), &[]);
    assert!(refused.err.contains("role owner"), "{refused:?}");
    let refused = gitops.run(&["patch", "cluster", "new", "--type=merge", "-p", r#"{"spec":{"allowedAddresses":["0.0.0.0/0"]}}"#]);
    assert!(refused.err.contains("role owner"), "{refused:?}");
    gitops.run(&["patch", "cluster", "new", "--type=merge", "-p", r#"{"spec":{"allowedAddresses":null}}"#]).ok();
    assert_eq!(list_of(tenant, "new"), LIST);
    let key = tenant.run(&["api-key", "create", "--role", "owner"]).ok();
    apply("new", json!({"allowedAddresses": []}), &["--force-conflicts", "--token", key.trim()]).ok();
    assert!(list_of(tenant, "new").is_empty());

    let list = list_of(tenant, "copy");
    tenant.run(&["cluster", "delete", "copy", "--yes", WAIT]).ok();
    assert_eq!(apply("copy", json!({}), &["--dry-run=server", "-o", "json"]).json()["spec"]["allowedAddresses"], json!(list));
    let console = signed_in(&tenant.api());
    for (name, typed, expected) in [("copy", "", json!(list)), ("typed", LIST[0], json!(LIST))] {
        let page = console.get("/new-cluster").body;
        let token = page.split(r#"name="idempotency-key" value=""#).nth(1).and_then(|rest| rest.split('"').next()).expect("a form");
        let form = Request::form("/new-cluster", &[("idempotency-key", token), ("name", name), ("allowedAddresses", typed)]);
        assert_eq!((console.send(&form).status, json!(list_of(tenant, name))), (303, expected));
    }
}

fn service_without_an_issuer_cannot_enable_it(tenant: &Tenant) {
    let refused = patch(tenant, &json!({"publicIssuer": true}));
    assert!(refused.status == 409 && refused.body.contains("--issuer-url"), "{refused:?}");
    assert_ne!(tenant.api().get("/v1/clusters/shop").json()["publicIssuer"], true);
}

fn bad_lists_change_nothing(tenant: &Tenant) {
    let too_many: Vec<String> = (0..65).map(|n| format!("192.0.2.{n}")).collect();
    for (list, cause) in [(json!(["office"]), "must be an IP address"), (json!(["10.0.0.1/8"]), "10.0.0.0/8"), (json!(too_many), "at most 64")] {
        let refused = patch(tenant, &json!({"allowedAddresses": list}));
        assert!(refused.status == 422 && refused.body.contains(cause), "{refused:?}");
    }
    assert_eq!(list_of(tenant, "shop"), [""; 0]);
}

fn list_closes_connections_and_needs_force_for_nodes(tenant: &Tenant, shop: &Https) {
    let replica = shop.named(&format!("r1.{}", shop.server_name));
    let [mut office, mut stranger] = [OFFICE, STRANGER].map(|source| {
        let mut client = Client::connect(shop, source);
        assert_eq!(client.get("/api/v1/namespaces?watch=true", "").expect("a watch"), 200);
        client
    });
    let mut node = Client::connect(&replica, NODE);
    let as_node = "Impersonate-User: system:node:edge\r\nImpersonate-Group: system:nodes\r\n";
    let upgrade = format!("{as_node}Connection: Upgrade\r\nUpgrade: {}\r\n", tunnel::PROTOCOL);
    assert_eq!(node.get(tunnel::PATH, &upgrade).expect("a tunnel"), 101);
    until("the node is connected", SOON, || replica.get("/wheelhouse/node-addresses").body.contains("edge").then_some(()));
    until("all replicas are ready", SOON, || (tenant.api().get("/v1/clusters/shop").json()["readyReplicas"] == 3).then_some(()));

    let refused = patch(tenant, &json!({"allowedAddresses": LIST}));
    assert!(refused.status == 409 && refused.body.contains("edge from 127.0.3.5"), "{refused:?}");
    assert_eq!(list_of(tenant, "shop"), [""; 0]);
    patch(tenant, &json!({"allowedAddresses": [LIST[0], NODE.to_string()]})).json();
    stranger.assert_closed();
    patch(tenant, &json!({"allowedAddresses": LIST, "force": true})).json();
    node.assert_closed();

    shop.send(&Request::new(
        "POST",
        "/api/v1/namespaces",
        json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "later"}}).to_string(),
    ))
    .json();
    assert!((&mut office.0).lines().any(|line| line.expect("the watch is open").contains("later")));
}

fn refusals_eject_no_replica(service: &Service, shop: &Https) {
    let endpoint = wheelhouse_tests::Process::of_endpoint(&service.data()).expect("the endpoint runs").command_line().expect("its flags");
    let address = &endpoint[endpoint.iter().position(|flag| flag == "--metrics-listen").expect("the flag is set") + 1];
    let ejections = || {
        let mut socket = TcpStream::connect(address).expect("the endpoint listens");
        socket.write_all(b"GET /metrics HTTP/1.1\r\nHost: endpoint\r\nConnection: close\r\n\r\n").expect("the request is sent");
        BufReader::new(socket).lines().map_while(Result::ok).find(|line| line.starts_with("wheelhouse_endpoint_ejections_total")).expect("the metric")
    };
    let before = ejections();
    for prefix in ["r1.", "r2.", "r3.", "etcd.", ""] {
        wait_for_alert(&shop.named(&format!("{prefix}{}", shop.server_name)), STRANGER);
    }
    assert_eq!(ejections(), before);
    assert_eq!(Client::connect(shop, OFFICE).get("/api", "").expect("an answer"), 200);
}

/// The test reports the address, in place of a provider's controller: nothing here serves EC2.
fn machines_of_node_groups_pass(service: &Service, tenant: &Tenant, shop: &Https) {
    let namespace = format!("tenant-{}", tenant.api().get("/v1/tenants/me").json()["id"].as_str().expect("an id"));
    let spec = json!({"clusterRef": "shop", "provider": "ec2", "min": 0, "max": 0, "desired": 0, "instanceTypes": ["t3.micro"]});
    let metadata = json!({"name": "shop.web", "namespace": namespace});
    let operator = service.operator();
    operator.apply(&json!({"apiVersion": wheelhouse_kinds::fleet::API_VERSION, "kind": "NodeGroup", "metadata": metadata, "spec": spec}));
    let status = json!({"status": {"addresses": [NODE.to_string()]}}).to_string();
    operator.run(&["patch", "nodegroup", "shop.web", "-n", &namespace, "--subresource=status", "--type=merge", "-p", &status]).ok();
    until("the machine is admitted", SOON, || Client::connect(shop, NODE).get("/api", "").ok());
    operator.run(&["delete", "nodegroup", "shop.web", "-n", &namespace]).ok();
    wait_for_alert(shop, NODE);
}

fn clone_and_undeleted_cluster_keep_the_list(tenant: &Tenant, shop: &Https) {
    // The tenant API checks the address of its caller too.
    let list = [LIST[0], "127.0.0.1"];
    patch(tenant, &json!({"allowedAddresses": list})).json();
    until("the cluster is archived", SOON, || {
        let backup: Value = serde_json::from_str(&tenant.api().get("/v1/clusters/shop/backup").body).ok()?;
        backup["spans"].as_array()?.first().map(drop)
    });
    tenant.run(&["cluster", "create", "copy", "--from", "shop", WAIT]).ok();
    tenant.run(&["cluster", "delete", "shop", "--yes", WAIT]).ok();
    tenant.run(&["cluster", "undelete", "shop", WAIT]).ok();
    for (name, cluster) in [("copy", &tenant.kubectl("copy").https()), ("shop", shop)] {
        assert_eq!(list_of(tenant, name), list);
        assert!(is_denied(cluster, STRANGER), "{name}");
        until("the office is served", SOON, || Client::connect(cluster, OFFICE).get("/api", "").ok().filter(|status| *status == 200));
    }
}

fn patch(tenant: &Tenant, body: &Value) -> Answer {
    tenant.api().send(&Request::new("PATCH", "/v1/clusters/shop", body.to_string()))
}

fn list_of(tenant: &Tenant, cluster: &str) -> Vec<String> {
    let shown = tenant.api().get(format!("/v1/clusters/{cluster}")).json();
    serde_json::from_value::<Option<Vec<String>>>(shown["allowedAddresses"].clone()).expect("a list").unwrap_or_default()
}

#[test]
fn a_host_believes_only_an_endpoints_address_about_the_client() {
    let service = Service::start();
    let host = service.operator().object(&["host", "host-a"]);
    let address = host["spec"]["addresses"]["clients"].as_str().expect("an address").to_owned();
    let server = Https { address, ..service.operator().https() };
    let through = |source: Ipv4Addr| {
        let mut client = Client::connect(&server, source);
        let header = wheelhouse_runtime::proxy::header((OFFICE, 1024).into(), server.address.parse().expect("an IP address"), None);
        client.0.get_mut().sock.write_all(&header)?;
        client.get("/api", "")
    };
    until("the endpoint's address is served", SOON, || (through(Ipv4Addr::LOCALHOST).ok() == Some(200)).then_some(()));
    let refused = through(STRANGER).expect_err("another address is refused").kind();
    assert!(matches!(refused, ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset | ErrorKind::BrokenPipe), "{refused}");
}

fn wait_for_alert(server: &Https, source: Ipv4Addr) {
    until(&format!("{} refuses {source}", server.server_name), SOON, || is_denied(server, source).then_some(()));
}

fn is_denied(server: &Https, source: Ipv4Addr) -> bool {
    let error = Client::connect(server, source).get("/api", "").err();
    let cause = error.as_ref().and_then(|error| error.get_ref()?.downcast_ref::<rustls::Error>());
    cause == Some(&rustls::Error::AlertReceived(AlertDescription::AccessDenied))
}

/// An HTTP/1.1 connection from a chosen address, with the server's client certificate.
struct Client(BufReader<StreamOwned<ClientConnection, TcpStream>>);

impl Client {
    fn connect(server: &Https, source: Ipv4Addr) -> Self {
        let certificates = |path: &std::path::Path| {
            CertificateDer::pem_slice_iter(&std::fs::read(path).expect("a file")).collect::<Result<Vec<_>, _>>().expect("certificates")
        };
        let (certificate, key) = server.certificate.as_ref().expect("a client certificate");
        let key = PrivateKeyDer::from_pem_slice(&std::fs::read(key).expect("a file")).expect("a key");
        let tls = TlsOptions { roots: certificates(&server.ca), identity: Some((certificates(certificate), key)) };
        let name = ServerName::try_from(server.server_name.clone()).expect("a server name");
        let connection = ClientConnection::new(Arc::new(tls.config(&[b"http/1.1"]).expect("TLS options")), name).expect("a connection");

        let socket = rustix::net::socket_with(AddressFamily::INET, SocketType::STREAM, SocketFlags::CLOEXEC, None).expect("a socket");
        rustix::net::bind(&socket, &SocketAddr::from((source, 0))).expect("all of 127.0.0.0/8 is local");
        rustix::net::connect(&socket, &server.address.parse::<SocketAddr>().expect("an IP address")).expect("the endpoint listens");
        let socket = TcpStream::from(socket);
        socket.set_read_timeout(Some(SOON / 3)).expect("a timeout");
        Self(BufReader::new(StreamOwned::new(connection, socket)))
    }

    /// Returns the status, and leaves the rest of the response unread. Each of `headers` ends with CRLF.
    fn get(&mut self, path: &str, headers: &str) -> io::Result<u16> {
        self.0.get_mut().write_all(format!("GET {path} HTTP/1.1\r\nHost: cluster\r\n{headers}\r\n").as_bytes())?;
        let mut line = String::new();
        self.0.read_line(&mut line)?;
        line.split(' ').nth(1).and_then(|status| status.parse().ok()).ok_or_else(|| io::Error::other(format!("not a status line: {line:?}")))
    }

    /// The read timeout is shorter than the time after which a replica gives up on a silent tunnel.
    fn assert_closed(&mut self) {
        let ended = io::copy(&mut self.0, &mut io::sink());
        assert!(!ended.as_ref().is_err_and(|error| matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut)), "{ended:?}");
    }
}
