//! Every way to a credential obeys the account's limit, and ends with the member who used it.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use wheelhouse_pki::{CertificateInfo, CertificateRequest, EcKey, Subject, certificates_from_pem};
use wheelhouse_tests::console::Console;
use wheelhouse_tests::identity::{Account, Company, SOON};
use wheelhouse_tests::{Https, Kubectl, Request, until};

use super::roles::signed_in;

const DAY: i64 = 86_400;

/// The routes whose response has a secret, and the lifetime to ask for. Signing up has no creator.
const WAYS: [(&str, Option<i64>); 4] = [
    ("/v1/api-keys", None),
    ("/v1/clusters/{name}/kubeconfigs", None),
    ("/v1/clusters/{name}/node-tokens", Some(30 * DAY)),
    ("/v1/clusters/{name}/tokens", None),
];

#[test]
fn credentials_obey_the_limit_and_end_with_their_creator() {
    let company = Company::start();
    let account = company.account("acme");
    account.api.send(&Request::new("PATCH", "/v1/settings", r#"{"maxCredentialDays": 1}"#)).json();
    let kubectl = account.cluster("shop");
    every_route_with_a_secret_is_listed(&account.api);
    the_cluster_shortens_what_it_issues(&kubectl);
    one_command_revokes_what_stems_from_a_member(&account, &kubectl);
    super::ledger::one_command_revokes_what_was_created_inside(&account, &kubectl);
    one_button_does_and_a_closed_cluster_is_named(&account);
}

#[test]
fn a_removal_or_a_lower_role_names_the_access_that_remains() {
    let company = Company::start();
    let account = company.account("acme");
    account.add_group("sre", "admin", &["shop"]);
    account.add_user("ann", "owner", &["*"]);
    account.log_in("ann", &["sre"]);
    let (own_row, group) = ("acme:ann is still owner on * as the member", "acme:ann is still admin on shop through the group acme:sre");
    let console = Console::sign_in(&account.api);
    let remove = |role: &str| {
        let members = account.api.get("/v1/members").json();
        let member = members["items"].as_array().expect("members").iter().find(|member| member["role"] == role).expect("the member");
        console.submit(&format!("/members/{}/remove", text(&member["id"])), &[])
    };

    let page = console.submit("/members", &[("name", "acme:ann"), ("role", "auditor")]).body;
    assert!(page.contains(own_row) && page.contains(group) && !page.contains("The member was added"), "{page}");
    let page = remove("auditor").body;
    assert!(page.contains(own_row) && page.contains(group) && !page.contains("The member was removed"), "{page}");

    let added = account.tenant.run(&["member", "add", "--user", "acme:ann", "--role", "viewer"]);
    assert!(added.code == 0 && added.err.contains(own_row) && added.err.contains(group), "{added:?}");
    let removed = account.tenant.run(&["member", "remove", "--user", "acme:ann"]);
    assert!(removed.code == 0 && !removed.err.contains(own_row) && removed.err.contains(group), "{removed:?}");
    assert_eq!(remove("admin").header("location"), "/members?done=member-removed");
}

#[test]
fn removing_a_group_ends_keys_that_name_only_their_user() {
    let company = Company::start();
    let account = company.account("acme");
    let [sre, dev] = ["sre", "dev"].map(|group| account.add_group(group, "owner", &["*"]));
    let (operator, namespace) = (company.service.operator(), format!("tenant-{}", account.id));
    let keys = [("ann", "sre"), ("bob", "dev")].map(|(user, group)| {
        let login = account.log_in(user, &[group]);
        let key = post(&login, "/v1/api-keys", &json!({}));
        operator.run(&["annotate", "apikey", text(&key["id"]), "-n", &namespace, "fleet.wheelhouse.dev/created-by-"]).ok();
        if user == "bob" {
            operator.run(&["delete", "apikey", text(&login.get("/v1/whoami").json()["keyId"]), "-n", &namespace]).ok();
        }
        account.api.with_bearer(text(&key["key"]))
    });
    let statuses = [sre, dev].map(|member| {
        account.remove_member(&member);
        keys.each_ref().map(|key| key.get("/v1/whoami").status)
    });
    assert_eq!(statuses, [[401, 200], [401, 401]]);
}

#[test]
fn the_console_asks_about_created_keys_and_a_keys_expiry_ends_its_tokens() {
    let company = Company::start();
    let account = company.account("acme");
    let cluster = account.cluster("shop").https();
    let [old, new] = [(); 2].map(|()| post(&account.api, "/v1/api-keys", &json!({})));
    let with = |key: &Value| account.api.with_bearer(text(&key["key"]));
    let [kept, ended] = [&old, &new].map(|creator| post(&with(creator), "/v1/api-keys", &json!({"description": "<ci>"})));
    let console = Console::sign_in(&account.api);
    for (key, created, choice) in [(&old, &kept, "keep"), (&new, &ended, "revoke")] {
        let path = format!("/api-keys/{}/revoke", text(&key["id"]));
        let asked = console.submit(&path, &[]);
        assert!(asked.status == 409 && asked.body.contains(text(&created["id"])) && !asked.body.contains("<ci>"), "{asked:?}");
        console.submit(&path, &[("keys", choice)]);
    }
    assert_eq!([&old, &kept, &new, &ended].map(|key| with(key).get("/v1/whoami").status), [401, 200, 401, 401]);

    let brief = with(&post(&account.api, "/v1/api-keys", &json!({"ttlSeconds": 8})));
    let holder = cluster.anonymous().with_bearer(&account.cluster_token(&brief, "shop"));
    let request = json!({"spec": {"expirationSeconds": 365 * DAY}});
    let token = cluster
        .anonymous()
        .with_bearer(text(&holder.post("/api/v1/namespaces/default/serviceaccounts/default/token", request).json()["status"]["token"]));
    assert_eq!(token.get("/apis").status, 200);
    until("the token ends with its key", SOON, || (token.get("/apis").status == 401).then_some(()));
}

#[test]
fn the_last_owners_key_outlasts_its_creator_and_a_job_clones_what_it_cannot_change() {
    let company = Company::start();
    let account = company.account("acme");
    account.cluster("golden");
    let job = account.cli(&account.key("admin", &["pr-*"]));
    let clone = || job.cli("cluster create pr-1 --from golden --wait=2m");
    clone().assert_refused("golden");
    account.tenant.cli("cluster settings golden cloneTargets=pr-*").ok();
    clone().ok();
    job.cli("cluster create pr-2 --from golden@5").assert_refused("golden");
    assert_eq!(job.cli("cluster delete golden --yes").code, 3);

    let member = account.add_user("ann", "owner", &["*"]);
    let ann = account.log_in("ann", &[]);
    let key = account.api.with_bearer(text(&post(&ann, "/v1/api-keys", &json!({}))["key"]));
    post(&ann, &format!("/v1/api-keys/{}/revoke", text(&account.api.get("/v1/whoami").json()["keyId"])), &json!({"keys": "revoke"}));
    let removed = post(&ann, &format!("/v1/members/{member}/remove"), &json!({}));
    assert!(text(&removed["kept"][0]["description"]).contains("last key of an owner"), "{removed}");
    assert_eq!([&ann, &key].map(|caller| caller.get("/v1/whoami").status), [401, 200]);
}

fn post(caller: &Https, path: &str, body: &Value) -> Value {
    caller.send(&Request::new("POST", path.replace("{name}", "shop"), body.to_string())).json()
}

fn text(value: &Value) -> &str {
    value.as_str().expect("the response has the field")
}

fn seconds_until(time: &Value) -> i64 {
    text(time).parse::<jiff::Timestamp>().expect("a time").as_second() - jiff::Timestamp::now().as_second()
}

fn every_route_with_a_secret_is_listed(api: &Https) {
    let document = api.get("/openapi.json").json();
    let has_secret = |response: &Value| {
        let schema = response["content"]["application/json"]["schema"]["$ref"].as_str().and_then(|path| document.pointer(&path[1..]));
        schema.is_some_and(|schema| {
            ["key", "token", "kubeconfig", "clientKey"].iter().any(|name| schema.to_string().contains(&format!("\"{name}\":{{")))
        })
    };
    let issues =
        |operation: &Value| operation["security"].is_array() && operation["responses"].as_object().expect("responses").values().any(has_secret);
    let paths = document["paths"].as_object().expect("paths").iter().filter(|(_, item)| item.as_object().expect("operations").values().any(issues));
    assert_eq!(paths.map(|(path, _)| path.as_str()).collect::<BTreeSet<_>>(), BTreeSet::from(WAYS.map(|(path, _)| path)));
}

fn the_cluster_shortens_what_it_issues(kubectl: &Kubectl) {
    kubectl.run(&["create", "serviceaccount", "deploy"]).ok();
    // 3607 seconds would give a pod's token a year.
    for (asked, granted) in [("87600h", DAY), ("3607s", 3600), ("2h", 7200)] {
        assert_eq!(kubectl.run(&["create", "token", "deploy", "--duration", asked, "-o", "json"]).json()["spec"]["expirationSeconds"], granted);
    }
    let key = EcKey::generate().expect("a key");
    let request = CertificateRequest::create(&Subject::new("deploy", &["wheelhouse:cluster-admins"]), &[], &key).expect("a request");
    let spec = json!({"signerName": "kubernetes.io/kube-apiserver-client", "usages": ["client auth"], "request": STANDARD.encode(request)});
    kubectl
        .apply(&json!({"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": {"name": "deploy"}, "spec": spec}));
    kubectl.run(&["certificate", "approve", "deploy"]).ok();
    let pem = until("it is signed", SOON, || STANDARD.decode(kubectl.object(&["csr", "deploy"])["status"]["certificate"].as_str()?).ok());
    let info = CertificateInfo::parse(&certificates_from_pem(&String::from_utf8_lossy(&pem))[0]).expect("a certificate");
    assert!((DAY - 600..=DAY).contains(&(info.validity.not_after.as_secs() - jiff::Timestamp::now().as_second())));
}

fn one_command_revokes_what_stems_from_a_member(account: &Account, owners: &Kubectl) {
    account.add_user("ann", "owner", &["*"]);
    let key_of = |creator: &Https| creator.with_bearer(text(&post(creator, "/v1/api-keys", &json!({}))["key"]));
    let first = key_of(&account.log_in("ann", &[]));
    let second = key_of(&first);
    let [first_id, second_id] = [&first, &second].map(|key| text(&key.get("/v1/whoami").json()["keyId"]).to_owned());
    account.tenant.run(&["api-key", "revoke", &first_id]).assert_refused(&second_id);
    account.tenant.run(&["api-key", "revoke", &first_id, "--keys", "keep"]).ok();
    let made = WAYS.map(|(path, seconds)| post(&second, path, &json!({"ttlSeconds": seconds})));
    assert!(made.iter().all(|credential| seconds_until(&credential["expiresAt"]) <= DAY));

    let file = account.tenant.config().join("ann.kubeconfig");
    std::fs::write(&file, text(&made[1]["kubeconfig"])).expect("the file is written");
    let bearer = |credential: &Value| owners.https().anonymous().with_bearer(text(&credential["token"]));
    let holders = [second.with_bearer(text(&made[0]["key"])), Kubectl::with_kubeconfig(file).https(), bearer(&made[2]), bearer(&made[3]), second];
    let statuses = || holders.each_ref().map(|holder| holder.get("/apis").status);

    let removed = account.tenant.run(&["member", "remove", "--user", "acme:ann", "--keep-credentials"]);
    assert!(made[..3].iter().all(|credential| removed.err.contains(text(&credential["id"]))), "{removed:?}");
    assert_eq!(statuses(), [200; 5]);
    let listed = account.tenant.run(&["member", "credentials"]).ok();
    assert!(listed.lines().any(|line| line.starts_with(&second_id) && line.contains("(gone)")), "{listed}");
    account.add_user("ann", "owner", &["*"]);
    let revoke = || account.tenant.run(&["member", "remove", "--user", "acme:ann", "--revoke", "-o", "json"]);
    assert_eq!(revoke().json()["credentials"]["revoked"].as_array().map(Vec::len), Some(4), "two keys, a kubeconfig and a node token");
    until("nothing of hers works", SOON, || (statuses() == [401; 5]).then_some(()));
    assert_eq!(revoke().code, 3);
    owners.run(&["get", "namespaces"]).ok();
}

fn one_button_does_and_a_closed_cluster_is_named(account: &Account) {
    account.add_group("sre", "owner", &["*"]);
    let key = post(&account.log_in("bob", &["sre"]), "/v1/api-keys", &json!({}));
    account.tenant.run(&["cluster", "allow", "shop", "192.0.2.0/24", "--force"]).ok();
    let console = signed_in(&account.api);
    let page = console.get("/credentials?user=acme:bob").body;
    assert!(page.contains(text(&key["id"])) && page.contains("may remain in cluster shop"), "{page}");
    let token = page.split(r#"name="idempotency-key" value=""#).nth(1).and_then(|rest| rest.split('"').next()).expect("a form");
    let revoked = console.send(&Request::form("/credentials/revoke?user=acme:bob", &[("idempotency-key", token)]));
    assert!(console.get(revoked.header("location")).body.contains("Revoked 2 credentials."), "{revoked:?}");
    assert_eq!(account.api.with_bearer(text(&key["key"])).get("/v1/whoami").status, 401);
    let key = post(&account.log_in("bob", &["sre"]), "/v1/api-keys", &json!({}));
    let incomplete = account.cli(&account.api.with_bearer(text(&key["key"]))).run(&["member", "remove", "--user", "acme:bob", "--revoke"]);
    assert!(incomplete.code == 1 && incomplete.err.contains("this request uses it"), "{incomplete:?}");
    assert!(incomplete.err.contains("provider acme: https://") && incomplete.err.contains("member acme:sre: owner on *"), "{incomplete:?}");
}
