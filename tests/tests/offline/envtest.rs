//! `wheelhouse envtest`, started as controller-runtime starts it, and around a command.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tempfile::TempDir;
use tonic::transport::Endpoint;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_etcd::generated::etcdserverpb::PutRequest;
use wheelhouse_etcd::generated::etcdserverpb::kv_client::KvClient;
use wheelhouse_pki::{AltName, Authority, Leaf, SERVING_LIFE, Subject, Usage, Validity};
use wheelhouse_tests::webhook::{Behaviour, Webhook};
use wheelhouse_tests::{Answer, Https, Process, Ran, Request, Spawned, binary, free_port, until};

const LIMIT: Duration = Duration::from_secs(60);
const PODS: &str = "/api/v1/namespaces/default/pods";

/// A home and working folder.
struct Suite(TempDir);

impl Suite {
    fn new() -> Self {
        Self(TempDir::new().expect("a folder"))
    }

    fn envtest(&self, options: &str) -> Command {
        let mut command = Command::new(binary("wheelhouse"));
        command.arg("envtest").args(options.split_whitespace()).env("HOME", self.0.path()).env_remove("XDG_CACHE_HOME");
        command
    }

    fn asset(&self, options: &str, name: &str) -> Command {
        let mut command = Command::new(PathBuf::from(Ran::of(self.envtest(options)).ok().trim_end()).join(name));
        command.current_dir(&self.0);
        command
    }

    fn write(&self, name: &str, content: &str) -> PathBuf {
        let path = self.0.path().join(name);
        std::fs::write(&path, content).expect("the file is written");
        path
    }

    /// Passes controller-runtime's default flags and `flags`. Returns an administrator's client.
    fn start(&self, options: &str, flags: &str) -> (Spawned, Https) {
        let validity = Validity::lasting(SystemClock.now(), SERVING_LIFE);
        let authority = Authority::create("suite", validity).expect("a CA");
        let subject = Subject::new("admin", &["system:masters"]);
        let leaf = Leaf { subject, alt_names: vec![AltName::Dns("localhost".into())], usage: Usage::Both, validity };
        let (certificate, key) = authority.issue_with_key(&leaf).expect("a certificate");
        let certificate = Some((self.write("apiserver.crt", &certificate), self.write("apiserver.key", &key)));
        let ca = self.write("ca.crt", &authority.certificate_pem());
        self.write("ca.key", &authority.key_pem());
        let mut command = self.asset(options, "kube-apiserver");
        let port = free_port();
        let flags = format!(
            "--allow-privileged=true --authorization-mode=RBAC --bind-address=127.0.0.1 --cert-dir=. --client-ca-file=ca.crt
            --disable-admission-plugins=ServiceAccount --etcd-servers=http://127.0.0.1:{port} --secure-port={port}
            --service-account-issuer=https://127.0.0.1:{port}/ --service-account-key-file=ca.crt
            --service-account-signing-key-file=ca.key --service-cluster-ip-range=10.0.0.0/24 {flags}"
        );
        let server = Spawned(command.args(flags.split_whitespace()).spawn().expect("the script starts"));
        let admin =
            Https { address: format!("127.0.0.1:{port}"), server_name: "localhost".into(), ca, certificate, headers: Vec::new(), http2: true };
        until("the server is healthy", LIMIT, || (admin.get("/healthz").status == 200).then_some(()));
        (server, admin)
    }
}

fn named(name: &str) -> Value {
    json!({"metadata": {"name": name}})
}

fn pod() -> Value {
    json!({"metadata": {"generateName": "p-"}, "spec": {"containers": [{"name": "c", "image": "i"}]}})
}

#[test]
fn a_second_service_range_gives_services_both_families() {
    let suite = Suite::new();
    let (_server, admin) = suite.start("", "--service-cluster-ip-range=10.0.0.0/24,fd00:96::/112");
    let service = json!({"metadata": {"name": "a"}, "spec": {"ports": [{"port": 80}], "ipFamilyPolicy": "RequireDualStack"}});
    let spec = admin.post("/api/v1/namespaces/default/services", service).json()["spec"].take();
    assert!(spec["clusterIPs"][1].as_str().is_some_and(|address| address.starts_with("fd00:96::")), "{spec}");
}

#[test]
fn the_default_flags_give_rbac_tokens_and_webhooks_on_loopback() {
    let suite = Suite::new();
    let (mut server, admin) = suite.start("--version 1.35.x", "");
    assert_eq!(admin.get("/version").json()["minor"], "35");
    assert_eq!(admin.anonymous().get("/healthz").status, 200);
    assert_eq!(admin.post(PODS, pod()).json()["spec"]["serviceAccountName"], Value::Null);

    // No controller has created this account.
    let accounts = "/api/v1/namespaces/default/serviceaccounts";
    assert_eq!(admin.post(accounts, named("default")).status, 201);
    let token = admin.post(format!("{accounts}/default/token"), json!({"spec": {}})).json();
    assert_eq!(admin.with_bearer(token["status"]["token"].as_str().unwrap()).get(PODS).status, 403);

    let webhook = Webhook::start();
    webhook.behave("deny", Behaviour::Answer(200, json!({"response": {"allowed": false, "status": {"message": "no pods"}}}).to_string()));
    let configuration = json!({"metadata": {"name": "deny"}, "webhooks": [{
        "name": "deny.example.com", "sideEffects": "None", "admissionReviewVersions": ["v1beta1"],
        "clientConfig": {"url": webhook.url("deny"), "caBundle": STANDARD.encode(webhook.ca())},
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"], "operations": ["CREATE"]}],
    }]});
    assert_eq!(admin.post("/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", configuration).status, 201);
    let refusal = admin.post(PODS, pod()).body;
    assert!(refusal.contains("denied the request: no pods"), "{refusal}");

    let counts_tokens = || admin.get("/metrics").body.contains(r#"subresource="token""#);
    assert!(counts_tokens());
    assert_eq!(admin.send(&Request::new("DELETE", "/metrics", "")).status, 200);
    assert!(!counts_tokens());

    Process::of_child(&server).signal("TERM").unwrap();
    assert!(server.wait().unwrap().success());
}

#[test]
fn a_suite_chooses_plugins_static_tokens_an_authorizer_and_an_audit_log() {
    let suite = Suite::new();
    suite.write("tokens", "secret,tester,7,\"a,b\"\n");
    suite.write("policy", "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata, users: [tester]}]");
    let flags = "--token-auth-file=tokens --authorization-mode=AlwaysAllow --audit-policy-file=policy --audit-log-path=log
        --disable-admission-plugins=NamespaceLifecycle --feature-gates=AnyVolumeDataSource=true
        --runtime-config=apps/v1=true,resource.k8s.io/v1beta2=true --audit-log-format=json";
    let (_server, admin) = suite.start("--enable-admission-plugins ServiceAccount --disable-admission-plugins TaintNodesByCondition", flags);
    let tester = admin.with_bearer("secret");
    assert_eq!(tester.post("/api/v1/namespaces/absent/configmaps", named("a")).status, 201);
    assert_eq!(tester.post("/api/v1/nodes", named("a")).json()["spec"]["taints"], Value::Null);
    assert!(tester.post(PODS, pod()).body.contains("error looking up service account"));
    assert_eq!([admin.with_bearer("wrong"), admin.anonymous()].map(|client| client.get(PODS).status), [401, 401]);
    let review = admin.post("/apis/authentication.k8s.io/v1/tokenreviews", json!({"spec": {"token": "secret"}})).json();
    assert_eq!(review["status"]["user"], json!({"username": "tester", "uid": "7", "groups": ["a", "b", "system:authenticated"]}));
    let log = std::fs::read_to_string(suite.0.path().join("log")).unwrap();
    assert!(log.contains("/absent/configmaps") && !log.contains("tokenreviews"), "{log}");
}

#[test]
fn the_flags_of_public_suites_have_their_effect() {
    let suite = Suite::new();
    let flags = "--runtime-config=api/all=true,resource.k8s.io/v1alpha3=true,certificates.k8s.io/v1beta1/clustertrustbundles=true
        --runtime-config=resource.k8s.io/v1=false,batch/v1/cronjobs=false,scheduling.k8s.io/v1=false
        --feature-gates=APIServerIdentity=false,UnknownVersionInteroperabilityProxy=false --disable-admission-plugins=AlwaysPullImages
        --max-requests-inflight=1000 --max-mutating-requests-inflight=500 --delete-collection-workers=10 --enable-bootstrap-token-auth=true
        --requestheader-client-ca-file=ca.crt --requestheader-allowed-names=a,b --requestheader-username-headers=X-Remote-User
        --requestheader-group-headers=X-Remote-Group --requestheader-extra-headers-prefix=X-Remote-Extra-
        --proxy-client-cert-file=apiserver.crt --proxy-client-key-file=apiserver.key --event-ttl=1m";
    let (_server, admin) = suite.start("", flags);
    let status = |path: &str| admin.get(format!("/apis/{path}")).status;
    assert_eq!(["resource.k8s.io/v1", "resource.k8s.io/v1alpha3", "batch/v1/cronjobs", "batch/v1/jobs"].map(status), [404, 404, 404, 200]);
    assert!(!admin.get("/apis").body.contains("resource.k8s.io"));
    assert_eq!(admin.post(PODS, pod()).status, 201);
    let published = admin.get("/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication").json()["data"].take();
    assert_eq!(published["requestheader-allowed-names"], r#"["a","b"]"#);
    assert_eq!(published["requestheader-client-ca-file"], std::fs::read_to_string(&admin.ca).unwrap());
    assert!(Ran::of(suite.asset("--version 1.35", "kube-apiserver").arg("--version")).ok().starts_with("Kubernetes v1.35."));
}

#[test]
fn with_the_plugin_an_owner_reference_needs_the_rights_of_the_garbage_collector() {
    let suite = Suite::new();
    suite.write("tokens", "secret,operator,7\n");
    let (_server, admin) = suite.start("", "--token-auth-file=tokens --enable-admission-plugins=OwnerReferencesPermissionEnforcement");
    let grant = |name: &str, group: &str, resource: &str, verbs: &[&str]| {
        let (path, rule) =
            ("/apis/rbac.authorization.k8s.io/v1/namespaces/default", json!({"apiGroups": [group], "resources": [resource], "verbs": verbs}));
        assert_eq!(admin.post(format!("{path}/roles"), json!({"metadata": {"name": name}, "rules": [rule]})).status, 201);
        let binding =
            json!({"metadata": {"name": name}, "roleRef": {"kind": "Role", "name": name}, "subjects": [{"kind": "User", "name": "operator"}]});
        assert_eq!(admin.post(format!("{path}/rolebindings"), binding).status, 201);
    };
    let owned = |name: &str, kind: &str, blocks: bool| {
        let owner = json!({"apiVersion": "apps/v1", "kind": kind, "name": "web", "uid": "1", "blockOwnerDeletion": blocks});
        json!({"metadata": {"name": name, "ownerReferences": [owner]}})
    };
    let (operator, maps) = (admin.with_bearer("secret"), "/api/v1/namespaces/default/configmaps");
    let put = |object: Value| operator.send(&Request::new("PUT", format!("{maps}/a"), object.to_string()));
    let assert_refused = |answer: Answer, cause: &str| assert!(answer.status == 403 && answer.body.contains(cause), "{}", answer.body);
    grant("write", "", "configmaps", &["create", "update"]);
    assert_eq!(operator.post(maps, owned("a", "Deployment", false)).status, 201);
    assert_eq!(put(owned("a", "Deployment", false)).status, 200);
    assert_refused(put(named("a")), "cannot set an ownerRef on a resource you can't delete");
    assert_refused(operator.post(maps, owned("b", "Deployment", true)), "a resource you can't set finalizers on");
    assert_refused(operator.post(maps, owned("b", "Unknown", true)), "cannot find RESTMapping for APIVersion apps/v1 Kind Unknown");
    assert_eq!(admin.post(maps, owned("c", "Unknown", true)).status, 201);
    grant("delete", "", "configmaps", &["delete"]);
    grant("block", "apps", "deployments/finalizers", &["update"]);
    assert_eq!(put(owned("a", "Deployment", true)).status, 200);
}

#[tokio::test]
async fn an_object_planted_in_the_store_is_served_without_validation() {
    let suite = Suite::new();
    let address = format!("127.0.0.1:{}", free_port());
    let (_server, admin) = suite.start("", &format!("--store-listen={address}"));
    let mut store = KvClient::new(Endpoint::from_shared(format!("http://{address}")).unwrap().connect_lazy());
    let value = r#""name":"a","namespace":"default"},"data":{"not a key":"v"}}"#;
    store.put(PutRequest { key: "/registry/core/configmaps/default/a".into(), value: value.into(), ..PutRequest::default() }).await.unwrap();
    assert_eq!(admin.get("/api/v1/namespaces/default/configmaps/a").json()["data"], json!({"not a key": "v"}));
}

#[test]
fn websockets_and_api_services_work_without_the_metrics_of_nodes() {
    let suite = Suite::new();
    let (_server, admin) = suite.start("", "");
    let spec = json!({"group": "a.example.com", "version": "v1", "groupPriorityMinimum": 20000, "versionPriority": 1, "service": {"namespace": "a", "name": "a"}});
    assert_eq!(
        admin.post("/apis/apiregistration.k8s.io/v1/apiservices", json!({"metadata": {"name": "v1.a.example.com"}, "spec": spec})).status,
        201
    );
    let groups = admin.get("/apis").json()["groups"].take();
    assert_eq!([&groups[0]["name"], &groups[1]["name"]], ["apiregistration.k8s.io", "a.example.com"]);
    assert!(!groups.to_string().contains("metrics.k8s.io"), "{groups}");

    let flags = "-s --http1.1 --noproxy * --max-time 30 --cacert ca.crt --cert apiserver.crt --key apiserver.key -o events -w %{http_code}
        -H Connection:Upgrade -H Upgrade:websocket -H Sec-WebSocket-Version:13 -H Sec-WebSocket-Key:AAAAAAAAAAAAAAAAAAAAAA==";
    let url = format!("https://{}{PODS}?watch=true&timeoutSeconds=1", admin.address.replace("127.0.0.1", "localhost"));
    assert_eq!(Ran::of(Command::new("curl").current_dir(&suite.0).args(flags.split_whitespace()).arg(url)).out, "101");
}

#[test]
fn cleanup_deletes_a_namespace_with_a_claim_and_an_object_without_its_owner() {
    let suite = Suite::new();
    let (_server, admin) = suite.start("--controllers cleanup", "");
    let uid = admin.post("/api/v1/namespaces", named("a")).json()["metadata"]["uid"].clone();
    let claim = json!({"metadata": {"name": "a"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}});
    assert_eq!(admin.post("/api/v1/namespaces/a/persistentvolumeclaims", claim).status, 201);
    let owned = json!({"metadata": {"name": "a", "ownerReferences": [{"apiVersion": "v1", "kind": "Namespace", "name": "a", "uid": uid}]}});
    assert_eq!(admin.post("/api/v1/nodes", owned).status, 201);
    assert_eq!(admin.send(&Request::new("DELETE", "/api/v1/namespaces/a", "")).status, 200);
    until("the namespace and its dependent are gone", LIMIT, || (admin.get("/api/v1/nodes/a").status == 404).then_some(()));
}

#[test]
fn a_command_gets_all_controllers_and_returns_its_exit_code() {
    let script = r#"set -e
        echo '{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n"},
            "status": {"allocatable": {"pods": 9}, "conditions": [{"type": "Ready", "status": "True"}]}}' | kubectl create -f - >&2
        kubectl apply -f - >&2 <<END
{"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "web"}, "spec": {"selector": {"matchLabels": {"a": "b"}},
 "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}}
END
        kubectl wait --for=create pod/web-0 >&2
        kubectl wait --for=condition=PodScheduled pod/web-0 >&2
        printf %s "$KUBECONFIG"
        exit 7"#;
    let suite = Suite::new();
    let ran = Ran::of(suite.envtest("--controllers all -- sh -c").arg(script));
    assert_eq!(ran.code, 7, "{ran:?}");
    assert!(ran.out.starts_with('/') && !PathBuf::from(ran.out).exists());
    assert_eq!(Ran::of(suite.envtest("-- sh -c").arg("kill $PPID; exec sleep 60")).code, 143);
}

#[test]
fn etcd_answers_its_health_check_and_all_assets_have_help() {
    let suite = Suite::new();
    for name in ["etcd", "kube-apiserver", "kubectl"] {
        assert!(!Ran::of(suite.asset("", name).arg("--help")).ok().contains("--insecure-port"));
    }
    let url = format!("http://127.0.0.1:{}", free_port());
    let _etcd = Spawned(suite.asset("", "etcd").args(["--data-dir=.", &format!("--listen-client-urls={url}")]).spawn().unwrap());
    let health = || Ran::of(Command::new("curl").args(["-sf", "--noproxy", "*", &format!("{url}/health")]));
    until("etcd is healthy", LIMIT, || (health().out == r#"{"health":"true"}"#).then_some(()));
}

#[test]
fn a_setting_that_cannot_be_applied_is_named_in_one_line() {
    let suite = Suite::new();
    suite.write("junk", "junk");
    for (flag, named) in [
        ("--encryption-provider-config=a", "--encryption-provider-config"),
        ("--feature-gates=CBORServingAndStorage=true", "CBORServingAndStorage"),
        ("--feature-gates=ClusterTrustBundle=true", "a default with --version v1.37"),
        ("--runtime-config=rbac.authorization.k8s.io/v1=false", "rbac.authorization.k8s.io/v1"),
        ("--runtime-config=example.com/v1=true", "example.com/v1"),
        ("--runtime-config=api/all=false", "api/all"),
        ("--requestheader-username-headers=X-Other", "--requestheader-username-headers"),
        ("--enable-garbage-collector=false", "--enable-garbage-collector"),
        ("--audit-log-format=legacy", "--audit-log-format"),
        ("--enable-admission-plugins=AlwaysPullImages", "AlwaysPullImages"),
        ("--disable-admission-plugins=ResourceQuota", "ResourceQuota"),
        ("--authorization-mode=ABAC", "ABAC"),
        ("--allow-privileged=false", "--allow-privileged"),
        ("--service-cluster-ip-range=fd00::/112", "IPv4"),
        ("--bind-address=0.0.0.0", "loopback"),
        ("--store-listen=0.0.0.0:0", "loopback"),
        ("--token-auth-file=junk", "line 1"),
        ("--client-ca-file=junk", "no certificate"),
    ] {
        let ran = Ran::of(suite.asset("", "kube-apiserver").args(["--secure-port=0", flag]));
        assert!(ran.code == 2 && ran.err.contains(named) && ran.err.lines().count() == 1, "{flag}: {ran:?}");
    }
    for option in ["--controllers=typo", "--disable-admission-plugins=typo", "--version=typo"] {
        let ran = Ran::of(suite.envtest(option));
        assert!(ran.code == 2 && ran.err.contains("typo"), "{ran:?}");
    }
}
