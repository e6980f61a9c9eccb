//! Accounts, the command line and `wheelhouse up`, against a running service.

mod api;
mod backups;
mod cli;
mod closed;
mod settings;
mod up;
mod versions;

use serde_json::json;
use wheelhouse_tests::{Service, Tenant, string, until};

use crate::service::SOON;

#[test]
fn accounts_and_clusters_are_managed_from_the_command_line() {
    let service = Service::start();
    let tenant = service.tenant("first");
    a_second_signup_keeps_the_first_key(&tenant);
    an_operator_recovers_an_account(&service, &tenant);
    five_replicas_start_as_three(&tenant);
    clients_without_sni_reach_their_own_cluster(&tenant);
    saved_kubeconfigs_share_a_file(&tenant);
    events_are_listed_and_leave_no_kubeconfig(&tenant);
    api::malformed_requests_get_problem_documents(&tenant.api());
    api::ordinary_input_is_accepted_and_nonsense_is_refused(&service.tenant("typist").api());
    api::an_idempotency_key_is_bound_to_its_body(&tenant.api());
    api::a_retried_signup_returns_the_same_account(&tenant.api());
    api::concurrent_revocations_leave_one_key(&service.tenant("racer").api());
    cli::errors_name_the_next_step(&tenant);
    cli::names_never_select_another_object(&tenant);
    cli::ordinary_forms_of_keys_and_files_work(&service, &tenant);
    cli::output_suits_scripts(&tenant);
    cli::credentials_accept_a_bare_file_name(&service);
    cli::operators_can_look_up_the_quota(&service);
    backups::past_states_are_read_and_restored(&service.tenant("restorer"));

    assert_eq!(tenant.json("cluster suspend demo")["state"], "Suspended");
    until("the fleet has suspended it", SOON, || tenant.json("cluster get demo")["conditions"].to_string().contains("Suspended").then_some(()));
    assert_eq!(tenant.json("cluster get demo")["readyReplicas"], 0);
    assert!(tenant.run(&["cluster", "events", "demo"]).err.contains("wheelhouse cluster resume demo"));
    api::a_suspended_cluster_is_a_conflict(&tenant.api());
    api::a_request_waits_for_a_cluster_that_resumes(&tenant.api());
    assert_eq!(tenant.json("cluster resume demo --wait")["state"], "Ready");
    assert_eq!(tenant.json("account delete --yes")["state"], "Deleting");
    assert_eq!(tenant.run(&["whoami"]).code, 4);
}

fn a_second_signup_keeps_the_first_key(tenant: &Tenant) {
    let first = tenant.json("whoami");
    assert_ne!(tenant.json("signup --name first --email other@example.com")["id"], first["id"]);
    assert_eq!(tenant.run(&["profile", "list", "-o", "name"]).ok(), "first\nfirst-2\nlocal\n");
    tenant.json("profile use first");
    assert_eq!(tenant.json("whoami"), first);
}

fn an_operator_recovers_an_account(service: &Service, tenant: &Tenant) {
    let id = string(&tenant.json("whoami")["id"]);
    let refused = tenant.run(&["api-key", "revoke", &string(&tenant.json("api-key list")["items"][0]["id"])]);
    assert!(refused.code == 1 && refused.err.contains("last API key"), "{refused:?}");
    assert_eq!(tenant.run(&["logout"]).code, 2, "logging out needs a confirmation");
    tenant.json("logout --yes");
    assert_eq!(tenant.run(&["login", "--api-key", "whk_wrong"]).code, 4);
    assert_eq!(tenant.run(&["whoami"]).code, 4);
    let key = tenant.run(&["tenant", "issue-key", &id, "--kubeconfig", &service.operator().path().to_string_lossy()]).ok();
    assert_eq!(tenant.json(&format!("login --api-key {key}"))["profile"], "first");
    assert_eq!(tenant.json("whoami")["id"], id);
}

fn five_replicas_start_as_three(tenant: &Tenant) {
    let flags = ["--replicas=5", "--version=1.36", "--service-cidr=10.50.0.0/16", "--dns=10.50.0.53", "--wait", "-o", "json"];
    let created = tenant.run(&[&["cluster", "create", "five"][..], &flags].concat());
    assert!(created.err.contains("runs with 3 of 5 replicas"), "{created:?}");
    let created = created.json();
    assert_eq!([&created["state"], &created["version"], &created["network"]["dns"]], ["Ready", "v1.36", "10.50.0.53"]);
}

fn clients_without_sni_reach_their_own_cluster(tenant: &Tenant) {
    tenant.json("cluster create demo --wait");
    let [demo, five] = ["demo", "five"].map(|cluster| {
        let https = tenant.kubectl(cluster).https();
        https.named(https.address.rsplit_once(':').expect("a port").0)
    });
    for cluster in [&demo, &five] {
        assert_eq!(cluster.get("/api/v1/namespaces/default").json()["kind"], "Namespace");
    }
    assert_eq!(demo.with_certificate_of(&five).get("/api/v1/namespaces").status, 401);
}

fn saved_kubeconfigs_share_a_file(tenant: &Tenant) {
    let kubectl = tenant.kubectl("demo");
    let save = format!("--save={}", kubectl.path().display());
    let contexts = ["demo", "five", "five"].map(|cluster| tenant.run(&["cluster", "kubeconfig", cluster, &save, "-o", "name"]).ok());
    assert_eq!(kubectl.run(&["config", "get-contexts", "-o", "name"]).ok(), format!("demo\n{}{}", contexts[0], contexts[1]));
    assert_eq!(kubectl.run(&["config", "current-context"]).ok(), contexts[1]);
    kubectl.run(&["get", "namespace", "default"]).ok();
    assert_eq!(tenant.run(&["__names", "cluster", "get"]).ok(), "demo\nfive\n");
}

fn events_are_listed_and_leave_no_kubeconfig(tenant: &Tenant) {
    let kubectl = tenant.kubectl("demo");
    for (name, kind, year) in [("a", "Warning", 2122), ("b", "Normal", 2121), ("c", "Warning", 2120)] {
        kubectl.apply(&json!({
            "apiVersion": "v1", "kind": "Event", "metadata": {"name": name}, "type": kind, "lastTimestamp": format!("{year}-01-01T00:00:00Z"),
            "involvedObject": {"kind": "Pod", "namespace": "default", "name": "web"},
        }));
    }
    let before = tenant.json("cluster kubeconfig demo --list");
    assert_eq!(tenant.run(&["cluster", "events", "demo", "--warnings", "-o", "name"]).ok(), "c\na\n");
    assert_eq!(tenant.json("cluster kubeconfig demo --list"), before);
}
