//! Tenants import clusters from snapshots that a stock etcd has saved, with keys that openssl has made.

use std::io::Write;
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use aws_lc_rs::cipher::{AES_256, EncryptionContext, PaddedBlockEncryptingKey, UnboundCipherKey};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use wheelhouse_access::token::{Issuer, SigningKey};
use wheelhouse_schema::{protobuf, struct_catalog};
use wheelhouse_tests::{Https, Ran, Request, Service, Spawned, Tenant, binary, until};

const SOON: Duration = Duration::from_secs(90);
const ISSUER: &str = "https://old.example";
const SECRET: [u8; 32] = [7; 32];
const KUBEADM: &str = "--etcd-snapshot @old.db --pki @kubeadm --encryption-config @encryption.json";

#[test]
fn clusters_are_imported_with_their_objects_and_credentials() {
    let Some(programs) = wheelhouse_test_support::installed("etcd", &[]) else { return };
    let old = OldCluster::new(programs);
    let service = Service::start();
    let [first, second] = ["first", "second"].map(|name| service.tenant(name));

    bad_files_create_nothing(&old, &first);
    let planned = a_dry_run_finds_what_is_invalid_and_creates_nothing(&old, &first);
    an_unfinished_import_serves_nothing(&old, &first);
    let shop = old.import(&first, &format!("shop {KUBEADM} --skip-invalid -o json")).json();
    for field in ["/network", "/import/imported", "/import/skipped", "/import/invalid", "/import/issuer"] {
        assert_eq!(planned.pointer(field), shop.pointer(field), "{field}");
    }
    objects_are_kept(&shop, &old.client(&shop, "kubeadm/ca", "admin"));
    allocations_and_quotas_hold(&first);
    old_credentials_work(&old, &shop);
    a_finished_import_is_closed(&old, &first);
    let objects = service.operator().run(&["get", "clusters", "--all-namespaces", "-o", "json"]).ok();
    assert!(!objects.contains("\"fleet.wheelhouse.dev/imported-keys\""), "{objects}");

    clusters_with_the_same_ca_stay_apart(&old, &first, &second);
    a_wheelhouse_snapshot_is_imported_without_keys(&old, &first);
    a_wheelhouse_snapshot_keeps_its_minor(&old, &second);
    a_dual_stack_source_keeps_its_ranges_and_addresses(&old, &second);
}

fn bad_files_create_nothing(old: &OldCluster, tenant: &Tenant) {
    let mut file = std::fs::read(old.path("old.db")).expect("the snapshot");
    old.write("short.db", &file[..file.len() / 4]);
    file[20_000] ^= 1;
    old.write("flipped.db", &file);
    for (arguments, expected) in [
        ("--etcd-snapshot @short.db", "truncated"),
        ("--etcd-snapshot @flipped.db", "checksum does not match"),
        ("--etcd-snapshot @kubeadm/ca.crt", "not an etcd snapshot"),
        ("--etcd-snapshot @old.db", r#"provider aescbc and key "key1"; pass the file that has this key with --encryption-config"#),
        (&KUBEADM.replace("@kubeadm", "@other"), "the CA belongs to another cluster"),
        (&KUBEADM.replace("@kubeadm", "@."), "neither kubeadm's ca.crt nor k3s's"),
        (&format!("{KUBEADM} --pod-cidr 10.100.0.0/16"), "must not overlap"),
    ] {
        let refused = old.import(tenant, &format!("shop {arguments}"));
        assert!(refused.code == 1 && refused.err.contains(expected), "{arguments}: {refused:?}");
    }
    let keys = json!({"caCertificate": old.read("kubeadm/ca.crt"), "caKey": old.read("other/ca.key"), "serviceAccountKey": ""});
    let refused = tenant.api().post("/v1/imports", json!({"name": "shop", "keys": keys}));
    assert!(refused.status == 422 && refused.body.contains("keys.caKey"), "{refused:?}");
    assert_eq!(tenant.run(&["cluster", "list", "-o", "name"]).ok(), "");
}

fn a_dry_run_finds_what_is_invalid_and_creates_nothing(old: &OldCluster, tenant: &Tenant) -> Value {
    for (flags, expected) in [("--dry-run", "/registry/deployments/shop/bad"), ("--dry-run --pod-cidr 10.100.0.0/16", "must not overlap")] {
        let refused = old.import(tenant, &format!("shop {KUBEADM} {flags}"));
        assert!(refused.code == 1 && refused.err.contains(expected), "{flags}: {refused:?}");
    }
    let planned = old.import(tenant, &format!("shop {KUBEADM} --dry-run --skip-invalid -o json")).json();
    assert_eq!(tenant.run(&["cluster", "list", "-o", "name"]).ok(), "");
    planned
}

fn an_unfinished_import_serves_nothing(old: &OldCluster, tenant: &Tenant) {
    let refused = old.import(tenant, &format!("shop {KUBEADM}"));
    assert!(refused.code == 1 && refused.err.contains("/registry/deployments/shop/bad") && refused.err.contains("--skip-invalid"), "{refused:?}");
    let cluster = tenant.run(&["cluster", "get", "shop", "-o", "json"]).json();
    assert_eq!(cluster["state"], "Pending");
    assert_eq!(old.client(&cluster, "kubeadm/ca", "admin").get("/api/v1/namespaces").status, 503);
    assert_eq!(old.client(&cluster, "kubeadm/ca", "node").send(&Request::new("POST", "/wheelhouse/import/start", r#"{"revision":1}"#)).status, 403);

    for route in ["kubeconfigs", "node-tokens"] {
        let refused = tenant.api().get(format!("/v1/clusters/shop/{route}"));
        assert!(refused.status == 409 && refused.body.contains("import is not finished"), "{route}: {refused:?}");
    }

    let post = |step: &str, body: Value| tenant.api().send(&Request::new("POST", format!("/v1/clusters/shop/import/{step}"), body.to_string()));
    let [earlier, later] = [(); 2].map(|()| post("start", json!({"revision": 1})).json()["attempt"].take());
    assert_eq!(post("objects", json!({"attempt": earlier, "records": []})).status, 409);
    assert_eq!(post("finish", json!({"attempt": later})).status, 400, "a start discards the objects");
    let (key, value) = record("namespaces/leftover", "v1", "Namespace", json!({}));
    assert_eq!(post("objects", json!({"attempt": later, "records": [{"key": key, "value": STANDARD.encode(value)}]})).json()["imported"], 1);
}

fn objects_are_kept(shop: &Value, admin: &Https) {
    assert_eq!(shop["network"], json!({"serviceCIDR": "10.96.0.0/12", "podCIDR": "10.42.0.0/16", "dns": "10.96.0.10"}));
    let skipped: Vec<&Value> = shop["import"]["skipped"].as_object().expect("counts").values().collect();
    assert_eq!(skipped, [1, 1, 1, 2], "{shop}");
    for (path, uid) in [
        ("/api/v1/namespaces/default", "namespaces/default"),
        ("/api/v1/nodes/n1", "minions/n1"),
        ("/api/v1/namespaces/shop/pods/debugged", "pods/shop/debugged"),
        ("/api/v1/namespaces/shop/configmaps/large", "configmaps/shop/large"),
        ("/apis/acme.io/v1/namespaces/shop/widgets/w", "acme.io/widgets/shop/w"),
    ] {
        let metadata = admin.get(path).json()["metadata"].take();
        assert_eq!(metadata["uid"], uid);
        assert!(metadata["resourceVersion"].as_str().and_then(|version| version.parse::<u64>().ok()) > Some(1 << 32), "{metadata}");
    }
    assert_eq!(admin.get("/api/v1/namespaces/shop/secrets/login").json()["data"]["password"], STANDARD.encode("x"));
    assert_eq!(admin.get("/api/v1/namespaces/shop/services/web").json()["spec"]["sessionAffinity"], "None", "a default");
    for gone in ["namespaces/leftover", "namespaces/deleted", "namespaces/kube-system/pods/kube-apiserver-a"] {
        assert_eq!(admin.get(format!("/api/v1/{gone}")).status, 404, "{gone}");
    }
    assert!(admin.get("/api/v1/namespaces/default/endpoints/kubernetes").body.contains("100.127.255.1"));
    assert!(admin.get("/api/v1/pods?watch=1&resourceVersion=5&timeoutSeconds=5").body.contains("410"), "old watches list again");
}

fn allocations_and_quotas_hold(tenant: &Tenant) {
    let kubectl = tenant.kubectl("shop");
    for (arguments, expected) in [
        ("service nodeport a --tcp=80 --node-port=30080", "port is already allocated"),
        ("service clusterip a --tcp=80 --clusterip=10.100.0.7", "IP is already allocated"),
        ("secret generic another --namespace=shop", "exceeded quota"),
    ] {
        let refused = Ran::of(kubectl.command(&["create"]).args(arguments.split(' ')));
        assert!(refused.err.contains(expected), "{arguments}: {refused:?}");
    }
}

fn old_credentials_work(old: &OldCluster, shop: &Value) {
    let node = old.client(shop, "kubeadm/ca", "node");
    assert_eq!(node.get("/api/v1/nodes/n1").status, 200);
    assert_eq!(node.get("/api/v1/secrets").status, 403);

    let signing = SigningKey::from_pem(old.openssl("pkey -in kubeadm/sa.key").as_bytes()).expect("a key");
    let bound = json!({"namespace": "shop", "serviceaccount": {"name": "ci", "uid": "serviceaccounts/shop/ci"}});
    let claims = serde_json::from_value(json!({"iss": ISSUER, "aud": ISSUER, "kubernetes.io": bound})).expect("claims");
    let token = Issuer { url: ISSUER.into(), audiences: Vec::new(), signing, retired: Vec::new() }.sign(&claims).expect("a token");
    let answer = node.anonymous().with_bearer(&token).get("/api/v1/secrets");
    assert!(answer.status == 403 && answer.body.contains("system:serviceaccount:shop:ci"), "{answer:?}");
}

fn a_finished_import_is_closed(old: &OldCluster, tenant: &Tenant) {
    let again = old.import(tenant, &format!("shop {KUBEADM} --skip-invalid"));
    assert!(again.code == 1 && again.err.contains("already in use"), "{again:?}");
    tenant.run(&["cluster", "create", "plain", "--wait"]).ok();
    assert!(old.import(tenant, &format!("plain {KUBEADM}")).err.contains("already exists"));
    for cluster in ["shop", "plain"] {
        let start = Request::new("POST", "/wheelhouse/import/start", r#"{"revision":1}"#);
        assert_eq!(tenant.kubectl(cluster).https().send(&start).status, 410, "{cluster}");
    }
    tenant.run(&["cluster", "delete", "plain", "--yes"]).ok();
}

/// The second import has k3s's layout, with the same server CA and its own client CA.
fn clusters_with_the_same_ca_stay_apart(old: &OldCluster, first: &Tenant, second: &Tenant) {
    let shop = old.import(second, &format!("shop {} --skip-invalid -o json", KUBEADM.replace("@kubeadm", "@k3s"))).json();
    assert_eq!(old.client(&shop, "k3s/server-ca", "k3s-admin").get("/api/v1/namespaces").status, 200);
    let [ours, theirs] = [first, second].map(|tenant| tenant.kubectl("shop"));
    ours.run(&["create", "namespace", "only-here"]).ok();
    assert_eq!(theirs.https().get("/api/v1/namespaces/only-here").status, 404);
    assert_eq!(ours.https().with_certificate_of(&theirs.https()).get("/api/v1/namespaces").status, 401);
}

fn a_wheelhouse_snapshot_is_imported_without_keys(old: &OldCluster, tenant: &Tenant) {
    let proxy = old.serve(|address| {
        let mut proxy = Command::new(binary("wheelhouse"));
        proxy.args(["cluster", "etcd", "shop", "--listen", address]).env("XDG_CONFIG_HOME", tenant.config());
        proxy
    });
    until("the snapshot is saved", SOON, || (old.etcdctl(&proxy, "snapshot save own.db", b"").code == 0).then_some(()));
    let summary = old.import(tenant, "copy --etcd-snapshot @own.db").ok();
    assert!(summary.contains("Services 10.96.0.0/12, pods 10.42.0.0/16") && summary.contains("has new keys"), "{summary}");
    let [shop, copy] = ["shop", "copy"].map(|cluster| tenant.kubectl(cluster));
    let uids = ["get", "namespaces,secrets,services,widgets,roles", "--namespace=shop", "-o", "jsonpath={..metadata.uid}"];
    assert_eq!(copy.run(&uids).ok(), shop.run(&uids).ok());
    assert_ne!(std::fs::read(copy.https().ca).ok(), std::fs::read(shop.https().ca).ok());
}

fn a_wheelhouse_snapshot_keeps_its_minor(old: &OldCluster, tenant: &Tenant) {
    tenant.run(&["cluster", "upgrade", "shop", "--to=v1.37"]).ok();
    let proxy = old.serve(|address| {
        let mut proxy = Command::new(binary("wheelhouse"));
        proxy.args(["cluster", "etcd", "shop", "--listen", address]).env("XDG_CONFIG_HOME", tenant.config());
        proxy
    });
    until("the snapshot is saved", SOON, || (old.etcdctl(&proxy, "snapshot save newer.db", b"").code == 0).then_some(()));
    let refused = old.import(tenant, "older --etcd-snapshot @newer.db --to 1.36");
    assert!(refused.code == 1 && refused.err.contains("from Kubernetes v1.37"), "{refused:?}");
    assert!(old.import(tenant, "same --etcd-snapshot @newer.db").ok().contains("Kubernetes v1.37"));
    assert_eq!(tenant.kubectl("same").https().get("/wheelhouse/version").json()["minor"], "v1.37");
    assert!(!tenant.run(&["cluster", "list", "-o", "name"]).ok().contains("older"));
}

fn a_dual_stack_source_keeps_its_ranges_and_addresses(old: &OldCluster, tenant: &Tenant) {
    let service = |addresses: &[&str]| {
        let (policy, families) = (["SingleStack", "RequireDualStack"][addresses.len() - 1], &["IPv4", "IPv6"][..addresses.len()]);
        json!({"spec": {"clusterIP": addresses[0], "clusterIPs": addresses, "ipFamilyPolicy": policy, "ipFamilies": families, "ports": [{"port": 443}]}})
    };
    let (addresses, pod_cidrs) = (["10.96.0.7", "fd00:96::7"], ["10.42.0.0/24", "fd00:42:0:1::/64"]);
    let mut records = vec![
        record("servicecidrs/kubernetes", "networking.k8s.io/v1", "ServiceCIDR", json!({"spec": {"cidrs": ["10.96.0.0/16", "fd00:96::/112"]}})),
        record("minions/n1", "v1", "Node", json!({"spec": {"podCIDR": pod_cidrs[0], "podCIDRs": pod_cidrs}})),
        record("services/specs/default/kubernetes", "v1", "Service", service(&["10.96.0.1"])),
        record("services/specs/default/web", "v1", "Service", service(&addresses)),
    ];
    records.extend(["namespaces/default", "namespaces/kube-system"].map(|path| record(path, "v1", "Namespace", json!({}))));
    let etcd = old.etcd("dual", records);
    old.etcdctl(&etcd, "snapshot save dual.db", b"").ok();
    let [planned, imported] = [" --dry-run", ""].map(|flag| old.import(tenant, &format!("dual --etcd-snapshot @dual.db -o json{flag}")).json());
    assert_eq!(planned["import"]["imported"], imported["import"]["imported"]);

    let kubectl = tenant.kubectl("dual");
    assert_eq!(kubectl.object(&["service/web"])["spec"]["clusterIPs"], json!(addresses));
    assert_eq!(kubectl.object(&["servicecidr/kubernetes"])["spec"]["cidrs"], json!(["10.96.0.0/16", "fd00:96::/112"]));
    let taken = kubectl.run(&["create", "service", "clusterip", "a", "--tcp=80", "--clusterip=fd00:96::7"]);
    assert!(taken.err.contains("IP is already allocated"), "{taken:?}");
    kubectl.run(&["create", "service", "clusterip", "a", "--tcp=80", "--clusterip=fd00:96::8"]).ok();
    kubectl.feed(&["create", "-f", "-"], r#"{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n2"}}"#).ok();
    let next = until("the new Node has pod CIDRs", SOON, || Some(kubectl.object(&["node/n2"])["spec"]["podCIDRs"].take()).filter(Value::is_array));
    assert_eq!(next, json!(["10.42.2.0/24", "fd00:42:0:2::/64"]), "the imported Node has the first /24 and the second /64");
}

/// A record as kube-apiserver writes it: protobuf for its own kinds, otherwise JSON. The object's uid is its path.
fn record(path: &str, api_version: &str, kind: &str, mut object: Value) -> (String, Vec<u8>) {
    let mut segments = path.rsplit('/');
    object["metadata"]["name"] = segments.next().into();
    object["metadata"]["namespace"] = segments.next().filter(|segment| ["default", "kube-system", "shop"].contains(segment)).unwrap_or("").into();
    object["metadata"]["uid"] = path.into();
    object["apiVersion"] = api_version.into();
    object["kind"] = kind.into();
    let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
    let value = match struct_catalog().kind(group, version, kind) {
        Some(kind) => protobuf::encode_object(&object, &kind.schema).expect("protobuf"),
        None => object.to_string().into_bytes(),
    };
    (format!("/registry/{path}"), value)
}

fn records(ca: &str) -> Vec<(String, Vec<u8>)> {
    let core = |path, kind, object| record(path, "v1", kind, object);
    let service = |ip: &str, kind: &str, port: Value| json!({"spec": {"type": kind, "clusterIP": ip, "clusterIPs": [ip], "ports": [port]}});
    let flags = ["--service-cluster-ip-range=10.96.0.0/12", &format!("--service-account-issuer={ISSUER}")];
    let mirror = json!({"labels": {"tier": "control-plane"}, "annotations": {"kubernetes.io/config.mirror": "a"}});
    let container = |name: &str| json!({"name": name, "image": "a"});
    let names = json!({"plural": "widgets", "singular": "widget", "kind": "Widget", "listKind": "WidgetList"});
    let definition = json!({
        "spec": {
            "group": "acme.io", "scope": "Namespaced", "names": names, "preserveUnknownFields": false, "version": "v1",
            "versions": [{"name": "v1", "served": true, "storage": true}], "validation": {"openAPIV3Schema": {"type": "object"}},
        },
        "status": {"acceptedNames": names, "storedVersions": ["v1"], "conditions": [{"type": "Established", "status": "True"}]},
    });
    let quota = json!({"spec": {"hard": {"secrets": "1"}}, "status": {"hard": {"secrets": "1"}, "used": {"secrets": "1"}}});
    let mut records = vec![
        core("minions/n1", "Node", json!({"spec": {"podCIDR": "10.42.1.0/24", "podCIDRs": ["10.42.1.0/24"]}})),
        core("services/specs/default/kubernetes", "Service", service("10.96.0.1", "ClusterIP", json!({"name": "https", "port": 443}))),
        core("services/specs/shop/web", "Service", service("10.100.0.7", "NodePort", json!({"port": 80, "nodePort": 30080}))),
        core("services/endpoints/default/kubernetes", "Endpoints", json!({"subsets": [{"addresses": [{"ip": "192.0.2.1"}]}]})),
        core("pods/kube-system/kube-apiserver-a", "Pod", json!({"metadata": mirror, "spec": {"containers": [{"command": flags}]}})),
        core("pods/shop/debugged", "Pod", json!({"spec": {"containers": [container("a")], "ephemeralContainers": [container("b")]}})),
        core("events/shop/a", "Event", json!({})),
        core("configmaps/kube-system/kube-root-ca.crt", "ConfigMap", json!({"data": {"ca.crt": ca}})),
        core("configmaps/shop/large", "ConfigMap", json!({"data": {"a": "x".repeat(600_000)}})),
        core("serviceaccounts/shop/ci", "ServiceAccount", json!({})),
        core("resourcequotas/shop/q", "ResourceQuota", quota),
        record("deployments/shop/bad", "apps/v1", "Deployment", json!({"spec": {"replicas": -1}})),
        record(
            "apiextensions.k8s.io/customresourcedefinitions/widgets.acme.io",
            "apiextensions.k8s.io/v1beta1",
            "CustomResourceDefinition",
            definition,
        ),
        record("acme.io/widgets/shop/w", "acme.io/v1", "Widget", json!({})),
        ("compact_rev_key".to_owned(), b"1".to_vec()),
    ];
    let namespaces = ["namespaces/default", "namespaces/kube-system", "namespaces/shop", "namespaces/deleted"];
    records.extend(namespaces.map(|path| core(path, "Namespace", json!({"spec": {"finalizers": ["kubernetes"]}}))));

    let (key, mut secret) = core("secrets/shop/login", "Secret", json!({"data": {"password": STANDARD.encode("x")}}));
    let cipher = UnboundCipherKey::new(&AES_256, &SECRET).and_then(PaddedBlockEncryptingKey::cbc_pkcs7).expect("a key");
    cipher.less_safe_encrypt(&mut secret, EncryptionContext::Iv128([1; 16].into())).expect("ciphertext");
    records.push((key, [&b"k8s:enc:aescbc:v1:key1:"[..], &[1; 16], &secret].concat()));
    records
}

/// The files of a cluster elsewhere.
struct OldCluster {
    folder: tempfile::TempDir,
    /// Has etcd and etcdctl.
    programs: PathBuf,
}

/// A process that serves etcd's API. Killed when dropped.
struct Server {
    process: Spawned,
    address: String,
}

impl OldCluster {
    fn new(programs: PathBuf) -> Self {
        let old = Self { folder: tempfile::tempdir().expect("a folder"), programs };
        old.create_keys();
        let providers = json!([{"aescbc": {"keys": [{"name": "key1", "secret": STANDARD.encode(SECRET)}]}}]);
        old.write("encryption.json", json!({"kind": "EncryptionConfiguration", "resources": [{"providers": providers}]}).to_string());
        let etcd = old.etcd("old", records(&old.read("kubeadm/ca.crt")));
        old.etcdctl(&etcd, "del /registry/namespaces/deleted", b"").ok();
        old.etcdctl(&etcd, "snapshot save old.db", b"").ok();
        old
    }

    /// Starts an etcd that has these records.
    fn etcd(&self, name: &str, records: Vec<(String, Vec<u8>)>) -> Server {
        let etcd = self.serve(|address| {
            let mut etcd = Command::new(self.programs.join("etcd"));
            etcd.args(["--listen-peer-urls=http://127.0.0.1:0", "--log-level=error", "--unsafe-no-fsync", &format!("--data-dir={name}.etcd")]);
            etcd.args(["listen", "advertise"].map(|flag| format!("--{flag}-client-urls=http://{address}")));
            etcd
        });
        for (key, value) in records {
            self.etcdctl(&etcd, &format!("put {key}"), &value).ok();
        }
        etcd
    }

    fn create_keys(&self) {
        let (rsa, ec) = ("genrsa -traditional 2048", "ecparam -name prime256v1 -genkey -noout");
        for (name, generate) in [("kubeadm/ca", rsa), ("k3s/client-ca", ec), ("other/ca", ec)] {
            self.write(&format!("{name}.key"), self.openssl(generate));
            self.openssl(&format!("req -x509 -key {name}.key -subj /CN=kubernetes -out {name}.crt"));
        }
        self.write("kubeadm/sa.key", self.openssl(rsa));
        for (from, to) in
            [("ca.crt", "k3s/server-ca.crt"), ("ca.key", "k3s/server-ca.key"), ("sa.key", "k3s/service.key"), ("sa.key", "other/sa.key")]
        {
            self.write(to, self.read(&format!("kubeadm/{from}")));
        }
        let (admin, node) = ("/O=system:masters/CN=admin", "/O=system:nodes/CN=system:node:n1");
        for (name, ca, subject) in [("admin", "kubeadm/ca", admin), ("node", "kubeadm/ca", node), ("k3s-admin", "k3s/client-ca", admin)] {
            self.write(&format!("{name}.key"), self.openssl(ec));
            let extensions = "-addext basicConstraints=CA:FALSE -addext extendedKeyUsage=clientAuth";
            self.openssl(&format!("req -x509 -key {name}.key -subj {subject} -CA {ca}.crt -CAkey {ca}.key {extensions} -out {name}.crt"));
        }
    }

    /// Runs the command under test. `@` starts the name of a file.
    fn import(&self, tenant: &Tenant, arguments: &str) -> Ran {
        let arguments = format!("cluster import {arguments}").replace('@', &self.path("").to_string_lossy());
        tenant.run(&arguments.split(' ').collect::<Vec<_>>())
    }

    /// A client that has only files of the old cluster, and the new address.
    fn client(&self, cluster: &Value, ca: &str, user: &str) -> Https {
        let field = |name: &str| cluster[name].as_str().expect("a field of a cluster").trim_start_matches("https://").to_owned();
        let certificate = Some((self.path(&format!("{user}.crt")), self.path(&format!("{user}.key"))));
        let ca = self.path(&format!("{ca}.crt"));
        Https { address: field("endpoint"), server_name: field("serverName"), ca, certificate, headers: Vec::new(), http2: false }
    }

    /// Starts a server on a free port, and again if another test takes that port first.
    fn serve(&self, command: impl Fn(&str) -> Command) -> Server {
        let start = || {
            let address = TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr()).expect("a free port").to_string();
            Server { process: Spawned(command(&address).current_dir(self.folder.path()).stdout(Stdio::null()).spawn().expect("a server")), address }
        };
        let mut server = start();
        until("the etcd API answers", SOON, || {
            if server.process.try_wait().expect("a child").is_some() {
                server = start();
            }
            (self.etcdctl(&server, "get key", b"").code == 0).then_some(())
        });
        server
    }

    fn etcdctl(&self, server: &Server, arguments: &str, input: &[u8]) -> Ran {
        let mut command = Command::new(self.programs.join("etcdctl"));
        command.args(["--endpoints", &server.address]).args(arguments.split(' ')).current_dir(self.folder.path());
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("etcdctl");
        child.stdin.take().expect("a piped input").write_all(input).expect("etcdctl reads its input");
        Ran::of_output(child.wait_with_output().expect("etcdctl ends"))
    }

    fn openssl(&self, arguments: &str) -> String {
        Ran::of(Command::new("openssl").args(arguments.split(' ')).current_dir(self.folder.path())).ok()
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).expect("a file")
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.path(name);
        path.parent().map_or(Ok(()), std::fs::create_dir_all).and_then(|()| std::fs::write(&path, content)).expect("a file");
    }
}
