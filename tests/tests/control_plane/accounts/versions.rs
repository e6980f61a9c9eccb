//! Kubernetes versions through the command line and the REST API: their states, upgrades, rollbacks, rehearsals and clones.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use wheelhouse_tests::{Answer, Https, Options, Process, Ran, Request, Service, Tenant, binary, string, until};

use crate::service::SOON;

const POLICIES: &str = "/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies";

#[test]
fn a_tenant_rehearses_upgrades_and_rolls_back() {
    let service = Service::start();
    let tenant = service.tenant("first");
    let id = tenant.json("cluster create shop --version 1.35 --wait")["id"].clone();
    let versions = tenant.json("versions")["items"].as_array().cloned().unwrap_or_default();
    let rows: Vec<Value> = versions.iter().map(|item| json!([item["version"], item["state"], item["default"]])).collect();
    assert_eq!(json!(rows), json!([["v1.35", "supported", false], ["v1.36", "supported", true], ["v1.37", "preview", false]]));

    refusals_and_dry_runs_change_nothing(&tenant);
    a_rehearsal_leaves_no_clone_unless_it_is_kept(&tenant);
    an_interrupted_rehearsal_deletes_its_clone(&tenant);
    a_retry_does_not_take_the_next_step(&tenant);
    a_rollback_deletes_objects_only_with_force_and_confirmation(&tenant);

    assert_eq!(tenant.json("cluster create copy --from shop --version 1.36 --wait")["version"], "v1.36");
    tenant.json("cluster suspend shop");
    assert_fails(&tenant.cli("cluster upgrade shop"), "suspended");
    assert_eq!(tenant.json("cluster get shop")["id"], id);
}

#[test]
fn an_expired_version_takes_no_new_clusters() {
    let service = Service::start_with(Options { environment: vec![("WHEELHOUSE_VERSIONS_AS_OF", "2028-03-01".into())], ..Options::default() });
    let tenant = service.tenant("first");
    assert_fails(&tenant.cli("cluster create old --version 1.35"), "--version: Kubernetes v1.35 expired on 2028-03-01");
    let import = tenant.api().send(&Request::new("POST", "/v1/imports", r#"{"name":"old","version":"v1.35"}"#));
    assert_eq!(import.status, 422, "{import:?}");
    assert_eq!(tenant.json("cluster create plain")["versionState"], "deprecated");
}

#[test]
fn an_import_is_repeated_with_its_version_or_an_older_one() {
    let service = Service::start();
    let api = service.tenant("first").api();
    let import = |body: &str| api.send(&Request::new("POST", "/v1/imports", body));
    let first = import(r#"{"name":"shop"}"#).json()["cluster"].clone();
    assert_eq!(first["version"], "v1.36");
    assert_eq!(import(r#"{"name":"shop","version":"1.35"}"#).json()["cluster"]["id"], first["id"]);
    assert_eq!([r#"{"name":"shop","version":"v1.37"}"#, r#"{"name":"shop","version":"v1.38"}"#].map(|body| import(body).status), [409, 422]);
    assert_eq!(import(r#"{"name":"old","version":"1.35"}"#).json()["cluster"]["version"], "v1.35");
    assert_eq!(post(&api, "upgrade", "{}").status, 409, "the import is open");
}

fn post(api: &Https, route: &str, body: &str) -> Answer {
    api.send(&Request::new("POST", format!("/v1/clusters/shop/{route}"), body))
}

#[track_caller]
fn assert_fails(ran: &Ran, reason: &str) {
    assert!(ran.code == 1 && ran.err.contains(reason), "expected {reason:?}: {ran:?}");
}

/// The version of `shop`, and its last order.
fn state(tenant: &Tenant) -> Value {
    let cluster = tenant.json("cluster get shop");
    json!([cluster["version"], cluster["upgrade"]["phase"]])
}

/// The clusters that are not being deleted.
fn clusters(tenant: &Tenant) -> Vec<String> {
    let items = tenant.json("cluster list")["items"].as_array().cloned().unwrap_or_default();
    items.iter().filter(|cluster| cluster["state"] != "Deleting").map(|cluster| string(&cluster["name"])).collect()
}

fn refusals_and_dry_runs_change_nothing(tenant: &Tenant) {
    assert_fails(&tenant.cli("cluster upgrade shop --to 1.37"), "upgrade to v1.36 first");
    assert_fails(&tenant.cli("cluster upgrade shop --to 1.99"), "not offered");
    assert_fails(&tenant.cli("cluster rollback shop"), "no upgrade to roll back");
    assert!(tenant.cli("cluster upgrade shop --to 1.35").ok().contains("already runs v1.35"));
    let check = tenant.cli("cluster upgrade shop --dry-run");
    assert!(check.out.contains("can be upgraded from v1.35 to v1.36"), "{check:?}");
    assert_eq!([r#"{"dryRun":true}"#, r#"{"dry_run":true}"#].map(|body| post(&tenant.api(), "upgrade", body).status), [200, 422]);
    assert_eq!(state(tenant), json!(["v1.35", null]));
}

fn a_rehearsal_leaves_no_clone_unless_it_is_kept(tenant: &Tenant) {
    let report = tenant.json("cluster upgrade shop --rehearse");
    assert!(report["rewritten"].as_u64() > Some(50) && report["refused"] == json!({}) && report["rollbackFailure"].is_null(), "{report}");
    assert_eq!(clusters(tenant), ["shop"]);

    let clone = string(&tenant.json("cluster upgrade shop --rehearse --keep")["clone"]);
    let kept = tenant.json(&format!("cluster get {clone}"));
    assert_eq!(json!([kept["version"], kept["held"]]), json!(["v1.36", true]));
    tenant.json(&format!("cluster delete {clone} --yes --wait"));
    assert_eq!(state(tenant), json!(["v1.35", null]));
}

fn an_interrupted_rehearsal_deletes_its_clone(tenant: &Tenant) {
    let mut command = Command::new(binary("wheelhouse"));
    command.args(["cluster", "upgrade", "shop", "--rehearse", "--keep"]).env("XDG_CONFIG_HOME", tenant.config()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("wheelhouse runs");
    let mut lines = BufReader::new(child.stderr.take().expect("a pipe")).lines().map_while(Result::ok);
    // Each of the two passes that follow this line takes a second or more.
    assert!(lines.any(|line| line.starts_with("Rewriting")), "the rehearsal ended early");
    Process::of_child(&child).signal("INT").expect("the signal is sent");
    let rest: Vec<String> = lines.collect();
    assert_eq!(child.wait().expect("it ends").code(), Some(1), "{rest:?}");
    assert!(rest.iter().any(|line| line.contains("interrupted")), "{rest:?}");
    assert_eq!(clusters(tenant), ["shop"]);
}

fn a_retry_does_not_take_the_next_step(tenant: &Tenant) {
    let api = tenant.api();
    let keyed = Https { headers: [api.headers.clone(), vec!["Idempotency-Key: upgrade".into()]].concat(), ..api.clone() };
    let order = || {
        let answer = post(&keyed, "upgrade", "");
        assert_eq!(answer.status, 202, "{answer:?}");
        let result = answer.json();
        json!([result["from"], result["to"], result["cluster"]["upgrade"]["id"]])
    };
    let first = order();
    assert_eq!(order(), first);
    until("the upgrade has ended", SOON, || (state(tenant) == json!(["v1.36", "Succeeded"])).then_some(()));
    assert_eq!(order(), first);
    assert_eq!(post(&keyed, "rollback", "").status, 422, "the key belongs to the upgrade");
    assert_eq!(post(&api, "upgrade", r#"{"to":"1.36"}"#).status, 200);

    let from = |agent: &str| Https { headers: [api.headers.clone(), vec![format!("User-Agent: {agent}")]].concat(), ..api.clone() };
    for (version, named) in [("", "0.2.0 or older is too old"), ("/0.4.0", "0.4.0 is too old")] {
        let refused = from(&format!("terraform-provider-wheelhouse{version}")).send(&Request::new("DELETE", "/v1/clusters/shop", ""));
        assert!(refused.status == 400 && refused.body.contains(named), "{refused:?}");
    }
    assert_eq!(from("wheelhouse-cli").get("/v1/clusters/shop").status, 200);
    assert_eq!(state(tenant), json!(["v1.36", "Succeeded"]));
    assert!(tenant.cli("cluster get shop").ok().contains("Rollback: possible until"));
}

fn a_rollback_deletes_objects_only_with_force_and_confirmation(tenant: &Tenant) {
    let cluster = tenant.kubectl("shop").https();
    let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]});
    let mutation =
        json!({"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": "Object{metadata: Object.metadata{labels: {'a': 'b'}}}"}});
    let spec = json!({"matchConstraints": {"resourceRules": [rule]}, "reinvocationPolicy": "Never", "mutations": [mutation]});
    let policy =
        json!({"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingAdmissionPolicy", "metadata": {"name": "labeller"}, "spec": spec});
    cluster.send(&Request::new("POST", POLICIES, policy.to_string())).json();

    let check = tenant.cli("cluster rollback shop --dry-run");
    assert!(check.code == 1 && check.out.contains("labeller"), "{check:?}");
    assert_fails(&tenant.cli("cluster rollback shop"), "labeller");
    let unconfirmed = tenant.cli("cluster rollback shop --force");
    assert!(unconfirmed.code == 2 && unconfirmed.err.contains("--yes") && unconfirmed.err.contains("labeller"), "{unconfirmed:?}");
    assert_eq!(cluster.get(format!("{POLICIES}/labeller")).status, 200);

    assert_eq!(tenant.json("cluster rollback shop --force --yes")["cluster"]["version"], "v1.35");
    assert_eq!(cluster.get("/version").json()["minor"], "35");
    assert_fails(&tenant.cli("cluster rollback shop"), "no upgrade to roll back");
}
