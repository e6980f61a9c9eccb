//! Who did what, as a tenant sees it: the account's log, a deletion and its undo, and the audit policy.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use serde_json::{Value, json};
use wheelhouse_tests::identity::{Account, Company, key_of};
use wheelhouse_tests::{Answer, Https, Kubectl, Request, Tenant, Terraform};

use super::{annotation, events, until_event};

const POLICY: &str = "/v1/clusters/shop/audit-policy";

/// The holder of a second `whk_` key.
struct Colleague {
    id: String,
    user: String,
    api: Https,
    cli: Tenant,
}

#[test]
fn a_tenant_sees_who_did_what_and_undoes_it() {
    let company = Company::start();
    let (own, other) = (company.account("own"), company.sign_up("other"));
    let kubectl = own.cluster("shop");
    let made = own.api.call("POST", "/v1/api-keys", json!({"description": "deploy bot"})).json();
    let (id, key) = (made["id"].as_str().unwrap().to_owned(), made["key"].as_str().unwrap());
    let second = Colleague { user: format!("key:{id}"), id, api: own.api.with_bearer(key), cli: own.tenant.with_key(key) };

    // All that is recorded comes first, so that the logs are awaited once.
    delete_deployments(&kubectl, &second);
    call_the_account(&own, &second);

    the_console_names_the_key_and_its_command_brings_the_deployment_back(&own, &second, &kubectl);
    the_accounts_log_has_changes_logins_and_refusals(&own, &second);
    assert!(!json!(events(&other.api, "/v1/audit")).to_string().contains(&own.id), "another account's log does not mention this account");
    the_operator_sees_the_change_and_the_metrics(&company, &second);
    follow_prints_the_newest_and_waits(&own);
    owners_set_the_policy(&own);
    terraform_sets_and_resets_the_policy(&own);
}

fn form_token(page: &Answer) -> &str {
    page.body.split(r#"name="idempotency-key" value=""#).nth(1).and_then(|rest| rest.split('"').next()).unwrap_or_else(|| panic!("{page:?}"))
}

/// The console, with a session of the caller's key.
fn console(caller: &Https) -> Https {
    let with_cookie = |answer: &Answer, name: &str| {
        let cookie = answer.headers["set-cookie"].iter().find(|cookie| cookie.contains(name)).unwrap();
        caller.with_header(format!("Cookie: {}", cookie.split(';').next().unwrap()))
    };
    let page = caller.anonymous().get("/sign-in");
    let form = Request::form("/sign-in", &[("key", &key_of(caller)), ("idempotency-key", form_token(&page))]);
    with_cookie(&with_cookie(&page, "wheelhouse-visit=").send(&form), "wheelhouse-session=")
}

/// Opens a page and submits its form to `action`.
fn submit(console: &Https, page: &str, action: &str, fields: &[(&str, &str)]) -> Answer {
    let page = console.get(page);
    let answer = console.send(&Request::form(action, &[fields, &[("idempotency-key", form_token(&page))]].concat()));
    if answer.header("location").contains("result=") { console.get(answer.header("location")) } else { answer }
}

/// The second key deletes `web` with a certificate and `api` with the plugin's token, and lists Services in the console.
fn delete_deployments(owner: &Kubectl, second: &Colleague) {
    for name in ["web", "api", "kept"] {
        owner.run(&["create", "deployment", name, "--image=nginx", "--replicas=0"]).ok();
    }
    second.cli.kubectl("shop").run(&["delete", "deployment", "web"]).ok();
    second.cli.kubectl_with("shop", &["--exec"]).run(&["delete", "deployment", "api"]).ok();
    owner.run(&["label", "deployment", "kept", "changed=later"]).ok();
    assert!(console(&second.api).get("/clusters/shop/services").body.contains(">kubernetes<"));
}

fn call_the_account(own: &Account, second: &Colleague) {
    assert_eq!(submit(&console(&second.api), "/clusters/shop/settings", "/clusters/shop/protect", &[("off", "false")]).status, 303);
    let (admin, viewer) = (own.key("admin", &["*"]), own.key("viewer", &["*"]));
    let gitops = "/apis/fleet.wheelhouse.dev/v1/namespaces/default/clusters/shop";
    assert_eq!(admin.send(&Request::new("DELETE", gitops, "")).status, 403, "it is protected");
    assert_eq!(viewer.send(&Request::new("DELETE", "/v1/clusters/shop", "")).status, 403);
    assert_eq!(own.api.with_bearer(&format!("whk_{}_{}", second.id, "A".repeat(43))).get("/v1/clusters").status, 401);
    own.add_user("ada", "viewer", &["*"]);
    own.log_in("ada", &[]);
    assert_eq!(own.exchange(&own.id_token("eve", &[])).status, 400);
    second.cli.run(&["cluster", "create", "brief"]).ok();
    second.cli.run(&["cluster", "delete", "brief", "--yes"]).ok();
}

fn the_console_names_the_key_and_its_command_brings_the_deployment_back(own: &Account, second: &Colleague, kubectl: &Kubectl) {
    let by_second = format!("/v1/clusters/shop/audit?user={}", second.user);
    for name in ["web", "api"] {
        until_event(&own.api, &by_second, "the deletion is in the log", |event| event["verb"] == "delete" && event["objectRef"]["name"] == name);
    }
    until_event(&own.api, &by_second, "the console's read has the key's name", |event| event["objectRef"]["resource"] == "services");

    let page = console(&own.api).get("/clusters/shop/audit?verb=delete&resource=deployments").body;
    let row =
        |name: &str| page.split("<li ").find(|row| row.contains(&format!("deployments.apps/default/{name}<"))).unwrap_or_else(|| panic!("{page}"));
    assert!(row("web").contains(&format!("<b>{} (kubeconfig ", second.user)) && row("web").contains("deploy bot"), "{page}");
    assert!(row("api").contains(&format!("<b>{}</b>", second.user)), "{page}");
    let command = row("web").split(">wheelhouse ").nth(1).and_then(|rest| rest.split('<').next()).unwrap_or_else(|| panic!("{page}"));
    let words: Vec<&str> = command.split(' ').collect();

    let diff = own.tenant.run(&["cluster", "diff", "shop", "--from", words[4], "deployments", "--name-only"]).ok();
    assert!(diff.contains(&format!("Deleted deployment.apps/default/web; author: {} (kubeconfig ", second.user)), "{diff}");
    let path = "/clusters/shop/restore-namespace";
    let preview = submit(&console(&own.api), path, path, &[("namespace", "default"), ("at", words[4])]);
    assert!(preview.body.contains(&format!("Written since by {}", second.user)), "{preview:?}");
    let listed = own.tenant.run(&["cluster", "audit", "shop", "--since=1h", "--user", &second.user, "--verb=delete", "-n", "default"]);
    assert!(listed.out.lines().count() == 3 && listed.err.contains("To undo `delete deployments.apps/default/api`"), "{listed:?}");
    assert!(listed.err.lines().any(|line| line.ends_with(" --yes") && row("api").contains(line.trim())), "{listed:?}");

    own.tenant.run(&words).ok();
    assert_eq!(kubectl.run(&["get", "deployments", "-o", "name"]).ok().trim(), "deployment.apps/kept\ndeployment.apps/web");
    assert_eq!(kubectl.object(&["deployment", "kept"])["metadata"]["labels"]["changed"], "later", "later changes of others stay");
}

fn the_accounts_log_has_changes_logins_and_refusals(own: &Account, second: &Colleague) {
    let find = |query: &str, is_wanted: &dyn Fn(&Value) -> bool| until_event(&own.api, &format!("/v1/audit?{query}"), query, is_wanted);
    let deletion = find("verb=delete&cluster=brief", &|event| event["responseStatus"]["code"] == 202);
    assert_eq!((annotation(&deletion, "key-id"), &deletion["sourceIPs"]), (second.id.as_str(), &json!(["127.0.0.1"])));
    find("verb=delete&cluster=brief", &|event| event["stage"] == "RequestReceived" && event["auditID"] == deletion["auditID"]);
    find("verb=create&cluster=brief", &|event| event["user"]["username"] == second.user.as_str());
    find("cluster=shop&writes=true", &|event| annotation(event, "changes").contains("deletionProtection"));
    find("verb=get&resource=clusters", &|event| event["requestURI"] == "/clusters/shop/services");

    find("denied=true", &|event| event["requestURI"].as_str().unwrap().starts_with("/apis/") && annotation(event, "cluster") == "shop");
    find("denied=true", &|event| event["requestURI"] == "/v1/clusters/shop" && event["responseStatus"]["code"] == 403);
    find("denied=true", &|event| event["user"]["username"] == "system:anonymous" && annotation(event, "key-id") == second.id);
    find("denied=true&verb=login", &|event| event["responseStatus"]["message"].as_str().unwrap_or_default().contains("acme:eve"));
    find("verb=login&user=acme:ada", &|event| event["responseStatus"]["code"] == 200);

    let added = find("notifications=true", &|event| event["objectRef"]["resource"] == "members");
    assert!(annotation(&added, "notification") == "AccessChanged" && annotation(&added, "changes").contains("acme:ada"), "{added}");
    let all = own.tenant.run(&["account", "audit", "--since=1h", "-o", "json"]).json().to_string();
    assert!(all.contains(&second.id) && !all.contains("whk_") && !all.contains("whr_"), "{all}");
    let page = console(&own.api).get("/audit?cluster=brief").body;
    assert!(page.contains("clusters/brief") && page.contains("deploy bot"), "{page}");
}

fn the_operator_sees_the_change_and_the_metrics(company: &Company, second: &Colleague) {
    let log = std::fs::read_to_string(company.service.data().join("logs/api.log")).unwrap();
    let lines = log.lines().filter(|line| [second.id.as_str(), "delete", "brief", "127.0.0.1"].iter().all(|word| line.contains(word)));
    assert_eq!(lines.count(), 1, "{log}");
    let metrics = company.service.api_metrics();
    assert!(metrics.contains(r#"wheelhouse_api_requests_total{method="DELETE",route="/v1/clusters/{name}",code="202"} 1"#), "{metrics}");
}

fn follow_prints_the_newest_and_waits(own: &Account) {
    let mut command = own.tenant.command(&["account", "audit", "--follow", "--tail=1", "--verb=delete", "--cluster=brief", "-o", "json"]);
    let mut follower = command.stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(follower.stdout.take().unwrap()).lines();
    let mut next_code = || serde_json::from_str::<Value>(&lines.next().unwrap().unwrap()).unwrap()["responseStatus"]["code"].clone();
    let newest = next_code();
    let refused = own.key("viewer", &["*"]).send(&Request::new("DELETE", "/v1/clusters/brief", "")).status;
    let followed = next_code();
    follower.kill().and_then(|()| follower.wait()).unwrap();
    assert_eq!((newest, refused, followed), (json!(202), 403, json!(403)));
}

fn owners_set_the_policy(own: &Account) {
    let file = own.tenant.config().join("policy.yaml");
    let set = |text: &str| {
        std::fs::write(&file, text).unwrap();
        own.tenant.run(&["cluster", "audit-policy", "shop", "-f", file.to_str().unwrap()])
    };
    let state = || {
        let policy = own.api.get(POLICY).json();
        (policy["custom"] == true, policy["strict"] == true)
    };
    let policy = "\u{feff}apiVersion: audit.k8s.io/v1\r\nkind: Policy\r\nrules:\r\n- level: Request\r\n";
    let refused = set(&policy.replace("Request", "Requets"));
    assert!(refused.code == 1 && refused.err.contains("rules[0].level") && state() == (false, false), "{refused:?}");
    own.tenant.run(&["cluster", "audit-policy", "shop", "--strict"]).ok();
    set(policy).ok();
    assert_eq!(state(), (true, true), "a new file keeps strict");
    set(&own.tenant.run(&["cluster", "audit-policy", "shop"]).ok()).ok();
    assert_eq!(own.api.get(POLICY).json()["policy"]["rules"], json!([{"level": "Request"}]), "what is shown can be set again");

    let path = "/clusters/shop/audit-policy";
    assert_eq!(submit(&console(&own.api), path, path, &[("policy", ""), ("strict", "false")]).status, 303);
    assert_eq!(state(), (false, false));
}

fn terraform_sets_and_resets_the_policy(own: &Account) {
    let example = std::fs::read_to_string("../terraform/provider/examples/resources/wheelhouse_audit_policy/resource.tf").unwrap();
    let terraform = Terraform::of(&own.tenant);
    terraform.configure(&example.replace("wheelhouse_cluster.shop.id", &own.api.get("/v1/clusters/shop").json()["id"].to_string()));
    terraform.apply().ok();
    assert_eq!(own.api.get(POLICY).json()["policy"]["rules"][0]["level"], "Request");
    terraform.settled();
    terraform.run(&["destroy", "-auto-approve"]).ok();
    assert_eq!(own.api.get(POLICY).json()["custom"], false);
}
