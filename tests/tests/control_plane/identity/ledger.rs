//! What an owner has created inside a cluster ends with her, unless a node or a pod needs it.

use std::time::Instant;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use wheelhouse_kinds::core::secret::bootstrap_token::BootstrapToken;
use wheelhouse_pki::{CertificateRequest, EcKey, Subject};
use wheelhouse_tests::identity::{Account, SOON, key_of};
use wheelhouse_tests::{Https, Kubectl, Request, until};

const DEFAULT: &str = "/api/v1/namespaces/default";
const REQUESTS: &str = "/apis/certificates.k8s.io/v1/certificatesigningrequests";
const BINDINGS: &str = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings";

/// The cluster `shop` has the service account `deploy`.
pub(super) fn one_command_revokes_what_was_created_inside(account: &Account, owners: &Kubectl) {
    let owner = owners.https();
    account.add_user("eve", "owner", &["*"]);
    let login = account.log_in("eve", &[]);
    let kubectl = account.cli(&login).kubectl_with("shop", &["--certificate"]);
    let eve = kubectl.https();
    bind(&eve, "deploy", &json!({"kind": "ServiceAccount", "namespace": "default", "name": "deploy"}));
    bind(&eve, "public", &json!({"kind": "User", "name": "system:anonymous"}));

    let key = login.with_bearer(text(&login.post("/v1/api-keys", json!({})).json()["key"]));
    let of_deleted_key = token(&bearer(&owner, &account.cluster_token(&key, "shop")));
    assert_eq!(
        key.post(format!("/v1/api-keys/{}/revoke", text(&key.get("/v1/whoami").json()["keyId"])), json!({"keepCredentials": true})).status,
        200
    );
    let in_disguise = token(&eve.adding_header("Impersonate-User: system:serviceaccount:default:deploy"));
    let secret = token_secret(&token(&eve), "spare");
    let admin = certificate(account, &secret, "backdoor", "wheelhouse:cluster-admins");
    let joining = bootstrap_token(&admin);
    let nodes = ["joined", "absent"].map(|name| certificate(account, &joining, &format!("system:node:{name}"), "system:nodes"));
    nodes[0].post("/api/v1/nodes", json!({"metadata": {"name": "joined"}})).json();
    let mounted = token_secret(&eve, "mounted");
    let volumes = json!([{"name": "token", "secret": {"secretName": "mounted"}}]);
    let spec = json!({"nodeName": "joined", "serviceAccountName": "deploy", "containers": [{"name": "c", "image": "web"}], "volumes": volumes});
    let pod = eve.post(format!("{DEFAULT}/pods"), json!({"metadata": {"name": "web"}, "spec": spec})).json();
    let for_pod = json!({"boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": "web", "uid": pod["metadata"]["uid"]}});
    let [node, absent] = nodes;
    let hers = [token(&admin), of_deleted_key, in_disguise, secret, admin, joining, absent, eve];
    let others = [token_with(&node, &for_pod), token(&owner), mounted, node.clone()];
    let status = |holder: &Https| holder.get("/apis").status;
    assert_eq!((hers.each_ref().map(status), status(&owner.anonymous())), ([200; 8], 200));

    kubectl.run(&["config", "set-credentials", "holder", "--token", &key_of(&hers[0])]).ok();
    let mut watch = kubectl.start(&["--user=holder", "get", "--raw", "/api/v1/namespaces?watch=1&fieldSelector=metadata.name=default"]);
    assert!(watch.line().contains("ADDED"));
    let listed = account.api.get("/v1/credentials?user=acme:eve").json();
    let before = jiff::Timestamp::now().to_string();

    let revoke = || account.tenant.run(&["member", "remove", "--user", "acme:eve", "--revoke", "-o", "json"]).json()["credentials"].take();
    let began = Instant::now();
    let found = revoke();
    assert_eq!(watch.line(), "");
    println!("the command and the end of the watch took {:?}", began.elapsed());
    until("nothing of hers works", SOON, || (hers.each_ref().map(status) == [401; 8] && status(&owner.anonymous()) == 403).then_some(()));
    assert_eq!(names(&found["revoked"]), names(&listed["items"]));
    assert_eq!(
        names(&found["kept"]),
        [
            "binding clusterrolebindings/deploy",
            "binding clusterrolebindings/public",
            "certificate system:node:joined",
            "token Secret default/mounted"
        ]
    );
    let review = owner.post("/apis/authentication.k8s.io/v1/tokenreviews", json!({"spec": {"token": key_of(&hers[0])}})).json();
    assert!(text(&review["status"]["error"]).contains("revoked"), "{review}");
    assert_eq!(others.each_ref().map(status), [200; 4]);
    let renewed = certificate(account, &node, "system:node:joined", "system:nodes");
    assert_eq!([&renewed, &token_with(&renewed, &for_pod)].map(status), [200; 2]);

    account.tenant.run(&["cluster", "restore", "shop", "--at", &before, "--yes"]).ok();
    until("the restore has revived nothing", SOON, || (hers.each_ref().map(status) == [401; 8] && status(&owner.anonymous()) == 403).then_some(()));
    owners.run(&["delete", "node", "joined"]).ok();
    revoke();
    until("the deleted node is out", SOON, || ([&node, &renewed, &owner.anonymous()].map(status) == [401, 401, 403]).then_some(()));
}

fn text(value: &Value) -> &str {
    value.as_str().expect("the response has the field")
}

fn names(list: &Value) -> Vec<String> {
    let mut names: Vec<String> =
        list.as_array().expect("a list").iter().map(|item| format!("{} {}", text(&item["kind"]), text(&item["id"]))).collect();
    names.sort();
    names
}

fn bearer(cluster: &Https, token: &str) -> Https {
    cluster.anonymous().with_bearer(token)
}

/// Waits until a controller has filled in a field of base64.
fn filled(caller: &Https, path: &str, pointer: &str) -> String {
    until(pointer, SOON, || String::from_utf8(STANDARD.decode(caller.get(path).json().pointer(pointer)?.as_str()?).ok()?).ok())
}

fn bind(creator: &Https, name: &str, subject: &Value) {
    creator
        .post(BINDINGS, json!({"metadata": {"name": name}, "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"}, "subjects": [subject]}))
        .json();
}

fn token(creator: &Https) -> Https {
    token_with(creator, &json!({}))
}

fn token_with(creator: &Https, spec: &Value) -> Https {
    bearer(creator, text(&creator.post(format!("{DEFAULT}/serviceaccounts/deploy/token"), json!({"spec": spec})).json()["status"]["token"]))
}

fn token_secret(creator: &Https, name: &str) -> Https {
    let metadata = json!({"name": name, "annotations": {"kubernetes.io/service-account.name": "deploy"}});
    creator.post(format!("{DEFAULT}/secrets"), json!({"metadata": metadata, "type": "kubernetes.io/service-account-token"})).json();
    bearer(creator, &filled(creator, &format!("{DEFAULT}/secrets/{name}"), "/data/token"))
}

fn bootstrap_token(creator: &Https) -> Https {
    let made = BootstrapToken::generate(|length| vec![7; length]);
    creator.post("/api/v1/namespaces/kube-system/secrets", made.secret("2999-01-01T00:00:00Z", "")).json();
    bearer(creator, &made.text())
}

/// The cluster approves a node's request. Any other is approved by its creator, and then deleted.
fn certificate(account: &Account, creator: &Https, user: &str, group: &str) -> Https {
    let (key, is_node) = (EcKey::generate().expect("a key"), group == "system:nodes");
    let pem = CertificateRequest::create(&Subject::new(user, &[group]), &[], &key).expect("a request");
    let signer = format!("kubernetes.io/kube-apiserver-client{}", if is_node { "-kubelet" } else { "" });
    let spec = json!({"signerName": signer, "usages": ["digital signature", "client auth"], "request": STANDARD.encode(pem)});
    let mut request = creator.post(REQUESTS, json!({"metadata": {"generateName": "request-"}, "spec": spec})).json();
    let name = text(&request["metadata"]["name"]).to_owned();
    let path = format!("{REQUESTS}/{name}");
    if !is_node {
        request["status"]["conditions"] = json!([{"type": "Approved", "status": "True"}]);
        creator.send(&Request::new("PUT", format!("{path}/approval"), request.to_string())).json();
    }
    let file = account.tenant.config().join(name);
    std::fs::write(&file, filled(creator, &path, "/status/certificate") + &key.to_pem()).expect("the file is written");
    if !is_node {
        creator.send(&Request::new("DELETE", path, "")).json();
    }
    Https { certificate: Some((file.clone(), file)), ..creator.anonymous() }
}
