//! The Terraform provider as people meet it: the real `terraform`, a real service, one story after the other on the same service.

#[path = "control_plane/terraform_provider/mod.rs"]
mod terraform_provider;

use std::collections::BTreeMap;
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::Value;
use wheelhouse_tests::{Options, Ran, Service, Tenant, Terraform, Wire, can_run, until};

const SOON: Duration = Duration::from_secs(60);

/// A plan retries a connection for 5 s. This bound tells that from the 60 s for which other calls retry.
const TOLD_SOON: Duration = Duration::from_secs(50);

const DEMO: &str = r#"
resource "wheelhouse_cluster" "demo" {
  name     = "demo"
  replicas = 3

  kubeconfig_ttl = "30d"
}
"#;

#[test]
fn clusters_by_terraform() {
    let service = Service::start_with(Options { hosts: 5, ..Options::default() });
    let tenant = service.tenant("first");
    let terraform = Terraform::of(&tenant);
    a_whole_life(&tenant, &terraform);
    what_others_did_is_noticed(&tenant, &terraform);
    a_lost_state_is_imported(&terraform);
    a_run_has_a_credential_of_its_own(&tenant, &terraform);
    groups_of_machines(&tenant, &terraform);
    what_is_wrong_with_the_connection_is_said(&tenant, &terraform);
    broken_connections_change_nothing(&tenant);
    destroyed_is_gone(&tenant, &terraform);
    terraform_provider::backups::a_cluster_is_cloned_restored_and_protected(&tenant);
    terraform_provider::children::children_follow_their_cluster(&tenant);
    interrupted_and_repeated(&service, &tenant);
    terraform_provider::old_states::a_state_with_the_attributes_of_0_2_0_is_kept(&service.tenant("old"));
}

fn a_whole_life(tenant: &Tenant, terraform: &Terraform) {
    terraform.configure(&format!(
        r#"{DEMO}
resource "wheelhouse_node_token" "workers" {{
  cluster     = wheelhouse_cluster.demo.name
  ttl         = "2h"
  description = "workers"
}}

resource "wheelhouse_api_key" "ci" {{
  description = "ci"
}}

data "wheelhouse_cluster" "demo" {{
  name       = wheelhouse_cluster.demo.name
  depends_on = [wheelhouse_cluster.demo]
}}

data "wheelhouse_versions" "all" {{}}

output "kubeconfig" {{
  value     = wheelhouse_cluster.demo.kubeconfig
  sensitive = true
}}

output "join" {{
  value     = wheelhouse_node_token.workers.join_command
  sensitive = true
}}

output "key" {{
  value     = wheelhouse_api_key.ci.key
  sensitive = true
}}

output "seen" {{
  value = [data.wheelhouse_cluster.demo.state, data.wheelhouse_cluster.demo.ready_replicas, data.wheelhouse_versions.all.default]
}}
"#
    ));
    let started = Instant::now();
    let applied = terraform.apply();
    eprintln!("one cluster, a token and a key: {:?}", started.elapsed());
    let text = applied.ok();
    assert!(text.contains("Apply complete! Resources: 3 added, 0 changed, 0 destroyed."), "{text}");
    terraform.settled();

    assert_eq!(terraform.output("seen"), serde_json::json!(["Ready", 3, "v1.36"]));
    let kubeconfig = terraform.output("kubeconfig").as_str().expect("a kubeconfig").to_owned();
    assert!(!kubeconfig.contains("exec:"), "{kubeconfig}");
    assert!(kubectl(terraform, &kubeconfig, &["get", "ns", "-o", "name"]).ok().contains("namespace/kube-system"));
    let (join, key) = (terraform.output("join"), terraform.output("key"));
    assert!(join.as_str().is_some_and(|line| line.starts_with("wheelhouse-node join ")), "{join}");
    assert!(tenant.run(&["node-token", "list", "demo", "-o", "json"]).ok().contains("workers"));

    // Nothing secret is shown by anything that people look at.
    let secrets = secrets_of(terraform);
    assert!(secrets.len() >= 6, "a kubeconfig, a certificate, a key, a token, a command and an API key");
    assert!(secrets.iter().any(|secret| key == secret.as_str()));
    for arguments in [&["show"][..], &["plan", "-destroy"], &["state", "show", "wheelhouse_cluster.demo"], &["output"]] {
        let shown = terraform.run(arguments).ok() + &text;
        assert!(secrets.iter().all(|secret| !shown.contains(secret.as_str())), "{arguments:?} shows a secret");
    }

    // In place: five replicas, and a credential with another life.
    let id = attribute(terraform, "wheelhouse_cluster.demo", "id");
    let first = attribute(terraform, "wheelhouse_cluster.demo", "kubeconfig_id");
    terraform.configure(&DEMO.replace("replicas = 3", "replicas = 5").replace("30d", "8h"));
    let text = terraform.run(&["plan"]).ok();
    assert!(text.contains("~ replicas") && text.contains("updated in-place") && text.contains("2 to destroy"), "{text}");
    terraform.apply().ok();
    terraform.settled();
    let cluster = tenant.run(&["cluster", "get", "demo", "-o", "json"]).json();
    assert_eq!((&cluster["readyReplicas"], &cluster["id"]), (&5.into(), &id));
    let second = attribute(terraform, "wheelhouse_cluster.demo", "kubeconfig_id");
    let known = tenant.run(&["cluster", "kubeconfig", "demo", "--list", "-o", "json"]).ok();
    assert!(known.contains(text_of(&second)) && !known.contains(text_of(&first)), "the former credential is revoked: {known}");
    assert!(!tenant.run(&["api-key", "list", "-o", "json"]).ok().contains("\"ci\""), "what was taken out is gone");

    // Not in place.
    terraform.configure(&DEMO.replace("replicas = 3", "network = { pod_cidr = \"10.0.0.0/16\" }"));
    let text = terraform.run(&["plan"]).ok();
    assert!(text.contains("must be replaced") && text.contains("# forces replacement"), "{text}");
    terraform.configure(DEMO);
    terraform.apply().ok();
    terraform.settled();
}

fn what_others_did_is_noticed(tenant: &Tenant, terraform: &Terraform) {
    tenant.run(&["cluster", "scale", "demo", "--replicas", "5", "--wait"]).ok();
    let text = terraform.run(&["plan"]).ok();
    assert!(text.contains("~ replicas") && text.contains("5 -> 3"), "{text}");
    terraform.apply().ok();

    let credential = attribute(terraform, "wheelhouse_cluster.demo", "kubeconfig_id");
    tenant.run(&["cluster", "kubeconfig", "demo", "--revoke", text_of(&credential)]).ok();
    let text = terraform.run(&["plan"]).ok();
    assert!(text.contains("+ kubeconfig ") && text.contains("(sensitive value)") && text.contains("0 to add, 1 to change, 0 to destroy"), "{text}");
    terraform.apply().ok();
    terraform.settled();

    let before = attribute(terraform, "wheelhouse_cluster.demo", "id");
    tenant.run(&["cluster", "delete", "demo", "--yes"]).ok();
    let text = terraform.run(&["plan"]).ok();
    assert!(text.contains("1 to add, 0 to change, 0 to destroy"), "{text}");
    terraform.apply().ok();
    terraform.settled();
    assert_ne!(attribute(terraform, "wheelhouse_cluster.demo", "id"), before);

    // One of the same name that somebody else made is not taken for it.
    tenant.run(&["cluster", "delete", "demo", "--yes", "--wait"]).ok();
    tenant.run(&["cluster", "create", "demo", "--wait"]).ok();
    let refused = terraform.apply();
    let told = flat(&refused);
    assert!(told.contains("was recreated outside Terraform") && told.contains("A cluster named \"demo\" already exists"), "{told}");
    assert!(told.contains("terraform import wheelhouse_cluster.<label> demo"), "{told}");
}

fn a_lost_state_is_imported(terraform: &Terraform) {
    terraform.run(&["import", "wheelhouse_cluster.demo", "demo"]).ok();
    let text = terraform.run(&["plan"]).ok();
    assert!(text.contains("0 to add, 1 to change, 0 to destroy") && !text.contains("must be replaced"), "{text}");
    terraform.apply().ok();
    terraform.settled();
    let refused = terraform.run(&["import", "wheelhouse_cluster.other", "nowhere"]);
    assert!(refused.code != 0 && (refused.out + &refused.err).contains("does not exist"), "what is not there cannot be imported");
}

/// A credential that is in no plan and no state, and is revoked when the run is over.
fn a_run_has_a_credential_of_its_own(tenant: &Tenant, terraform: &Terraform) {
    terraform.configure(&format!(
        r#"{DEMO}
ephemeral "wheelhouse_kubeconfig" "run" {{
  cluster = wheelhouse_cluster.demo.id
}}

ephemeral "wheelhouse_node_token" "run" {{
  cluster = wheelhouse_cluster.demo.id
  ttl     = "5m"
}}

resource "terraform_data" "user" {{
  provisioner "local-exec" {{
    command     = "printf %s \"$KUBECONFIG_TEXT\" > run && kubectl --kubeconfig run get ns -o name > namespaces && rm run && printf %s \"$JOIN\" | cut -c -20 > join"
    environment = {{
      KUBECONFIG_TEXT = ephemeral.wheelhouse_kubeconfig.run.kubeconfig
      JOIN            = ephemeral.wheelhouse_node_token.run.join_command
    }}
  }}
}}
"#
    ));
    let count = || tenant.run(&["cluster", "kubeconfig", "demo", "--list", "-o", "json"]).json()["items"].as_array().map_or(0, Vec::len);
    let before = count();
    let ran = terraform.apply();
    let text = ran.ok();
    assert!(text.contains("Opening...") && text.contains("Closing complete"), "{text}");
    let used = |file: &str| std::fs::read_to_string(terraform.folder().join(file)).unwrap_or_default();
    assert!(used("namespaces").contains("namespace/kube-system") && used("join").starts_with("wheelhouse-node join"), "{text}");
    assert_eq!(count(), before, "the run's credential is revoked");
    assert!(!terraform.state().to_string().contains("\"mode\":\"ephemeral\""), "nothing of it is in the state");
    terraform.configure(DEMO);
    terraform.apply().ok();
}

/// Groups that no controller looks at, as nobody makes instances here: what the provider asks for, and what it says when machines do not come.
fn groups_of_machines(tenant: &Tenant, terraform: &Terraform) {
    let group = |settings: &str| {
        format!(
            "{DEMO}\nresource \"wheelhouse_node_group\" \"workers\" {{\n  cluster  = wheelhouse_cluster.demo.name\n  name     = \"workers\"\n  \
             instance_types = [\"m7g.large\"]\n  {settings}\n}}\n"
        )
    };
    let asked = || tenant.api().get("/v1/clusters/demo/node-groups/workers");
    let taints = "taints = [{ key = \"web\", effect = \"NoSchedule\" }]\n  labels = { tier = \"web\" }\n  wait = false";
    terraform.configure(&group(&format!("desired = 2\n  {taints}")));
    terraform.apply().ok();
    terraform.settled();
    let made = asked().json();
    assert_eq!(
        (&made["desired"], &made["max"], &made["labels"]["tier"], &made["taints"][0]["key"]),
        (&2.into(), &2.into(), &"web".into(), &"web".into())
    );

    terraform.configure(&group("desired = 3\n  max = 3\n  wait = false"));
    let text = terraform.run(&["plan"]).ok();
    assert!(text.contains("0 to add, 1 to change, 0 to destroy"), "{text}");
    terraform.apply().ok();
    terraform.settled();
    let made = asked().json();
    assert_eq!(
        (&made["desired"], &made["max"], &made["labels"], &made["taints"]),
        (&3.into(), &3.into(), &serde_json::json!({}), &serde_json::json!([]))
    );

    terraform.configure(&group("desired = 1\n  timeouts = { update = \"2s\" }"));
    let late = terraform.apply();
    let told = flat(&late);
    assert!(late.code == 1 && told.contains("not all machines of node group workers are ready after 2 s") && told.contains("NotSeen"), "{told}");
    terraform.configure(&group("desired = 200"));
    let told = flat(&terraform.run(&["plan"]));
    assert!(told.contains("max: must be between 0 and 100"), "{told}");
    terraform.configure(DEMO);
    terraform.apply().ok();
    assert_eq!(asked().status, 404);
}

fn what_is_wrong_with_the_connection_is_said(tenant: &Tenant, terraform: &Terraform) {
    let plan_with = |block: &str| {
        terraform.configure(&format!("provider \"wheelhouse\" {{\n  {block}\n}}\n{DEMO}"));
        let started = Instant::now();
        let ran = terraform.run(&["plan"]);
        assert!(ran.code == 1 && started.elapsed() < TOLD_SOON, "{:?}: {ran:?}", started.elapsed());
        flat(&ran)
    };
    let key = "whk_aaaaaaaaaabbbbbbbb_0123456789012345678901234567890123456789012";
    let told = plan_with(&format!("api_key = \"{key}\""));
    assert!(told.contains("Invalid API key") && told.contains("WHEELHOUSE_API_KEY") && !told.contains(key), "{told}");

    let told = plan_with("endpoint = \"https://127.0.0.1:1\"");
    assert!(told.contains("Failed to connect to the tenant API") && told.contains("127.0.0.1:1") && told.contains("refused"), "{told}");

    let wire = Wire::to(&tenant.api().address);
    wire.silence(true);
    let told = plan_with(&format!("endpoint = \"https://{}\"", wire.address));
    assert!(told.contains("Failed to connect to the tenant API") && told.contains("timed out"), "{told}");

    let told = plan_with("ca = \"/nowhere/ca.crt\"");
    assert!(told.contains("/nowhere/ca.crt"), "{told}");

    let mut nobody = Terraform::new();
    nobody.configure(DEMO);
    let told = flat(&nobody.run(&["plan"]));
    assert!(told.contains("Missing tenant API endpoint") && told.contains("WHEELHOUSE_ENDPOINT"), "{told}");
    nobody.set("WHEELHOUSE_ENDPOINT", &format!("https://{}", tenant.api().address));
    let told = flat(&nobody.run(&["plan"]));
    assert!(told.contains("Missing CA certificate for the tenant API"), "{told}");
    nobody.set("WHEELHOUSE_CA", &tenant.api().ca.display().to_string());
    let told = flat(&nobody.run(&["plan"]));
    assert!(told.contains("Missing API key"), "{told}");
    let own = tenant.api().headers[0].trim_start_matches("Authorization: Bearer ").to_owned();
    nobody.set("WHEELHOUSE_API_KEY", &own);
    nobody.run(&["plan"]).ok();
    terraform.configure(DEMO);
}

/// Where connections break, in bytes to the client: before the handshake, in it, and in answers to what was done by then. Every other one carries several
/// answers, so that something is done between two breaks.
const BREAKS: [u64; 12] = [0, 16_000, 1_500, 16_000, 2_000, 16_000, 2_500, 16_000, 3_000, 16_000, 5_000, 16_000];

/// Connections that break again and again: everything is asked for again, and nothing is made twice.
fn broken_connections_change_nothing(tenant: &Tenant) {
    let wire = Wire::breaking(&tenant.api().address, &BREAKS);
    let terraform = Terraform::of(tenant);
    let names: Vec<String> = (0..3).map(|i| format!("cut-{i}")).collect();
    let clusters = r#"resource "wheelhouse_cluster" "cut" {
  count = 3
  name  = "cut-${count.index}"

  kubeconfig_ttl = "30d"
}

resource "wheelhouse_node_token" "cut" {
  count   = 3
  cluster = wheelhouse_cluster.cut[count.index].name
}

resource "wheelhouse_api_key" "cut" {
  count       = 3
  description = "cut-${count.index}"
}
"#;
    terraform.configure(&format!("provider \"wheelhouse\" {{\n  endpoint = \"https://{}\"\n}}\n{clusters}", wire.address));
    terraform.apply().ok();
    let listed = tenant.run(&["cluster", "list", "-o", "json"]).json();
    let made: Vec<&str> = listed["items"].as_array().into_iter().flatten().filter_map(|cluster| cluster["name"].as_str()).collect();
    assert!(names.iter().all(|name| made.contains(&name.as_str())), "{made:?}");
    for name in &names {
        let counted = |arguments: &[&str]| tenant.run(arguments).json()["items"].as_array().map_or(0, Vec::len);
        assert_eq!(counted(&["node-token", "list", name, "-o", "json"]), 1, "{name}");
        assert_eq!(counted(&["cluster", "kubeconfig", name, "--list", "-o", "json"]), 1, "{name}");
    }
    let keys = tenant.run(&["api-key", "list", "-o", "json"]).ok();
    assert_eq!(keys.matches("cut-").count(), 3, "{keys}");
    terraform.run(&["destroy", "-auto-approve"]).ok();
}

fn destroyed_is_gone(tenant: &Tenant, terraform: &Terraform) {
    let text = terraform.run(&["destroy", "-auto-approve"]).ok();
    assert!(text.contains("Destroy complete! Resources: 1 destroyed."), "{text}");
    assert_eq!(tenant.run(&["cluster", "get", "demo"]).code, 3);
    assert!(!tenant.run(&["api-key", "list", "-o", "json"]).ok().contains("cut-"));
}

/// A creation that cannot end, since two of five hosts take nothing: stopped by a person, and killed.
fn interrupted_and_repeated(service: &Service, tenant: &Tenant) {
    let system = service.data().join("system.kubeconfig").display().to_string();
    for host in ["host-d", "host-e"] {
        tenant.run(&["host", "cordon", host, "--kubeconfig", &system]).ok();
    }
    let terraform = Terraform::of(tenant);
    let five = DEMO.replace("replicas = 3", "replicas = 5");
    let there = || {
        let ran = tenant.run(&["cluster", "get", "demo", "-o", "json"]);
        (ran.code == 0).then(|| ran.json()["id"].clone())
    };

    terraform.configure(&five);
    let apply = terraform.start(&["apply", "-auto-approve"]);
    let stopped = until("the cluster is asked for", SOON, there);
    signal("INT", apply.id());
    let output = Ran::of_output(apply.wait_with_output().expect("terraform ends"));
    assert!(output.code != 0 && flat(&output).contains("Terraform was interrupted"), "{output:?}");
    assert_eq!(attribute(&terraform, "wheelhouse_cluster.demo", "id"), stopped, "what was made is in the state");
    terraform.configure(DEMO);
    let text = terraform.apply().ok();
    assert!(text.contains("1 added, 0 changed, 1 destroyed"), "what was left half-made is made anew: {text}");
    terraform.run(&["destroy", "-auto-approve"]).ok();

    terraform.configure(&five);
    let mut apply = terraform.start(&["apply", "-auto-approve"]);
    let killed = until("the cluster is asked for", SOON, there);
    signal("KILL", apply.id());
    let _ = apply.wait();
    assert!(terraform.state()["resources"].as_array().is_none_or(Vec::is_empty), "nothing was written down");
    let _ = std::fs::remove_file(terraform.folder().join(".terraform.tfstate.lock.info"));
    until("the provider has noticed that it is alone", SOON, || (!provider_runs(&terraform)).then_some(()));
    terraform.configure(DEMO);
    let applied = terraform.apply();
    assert!(applied.out.contains("Adopted existing cluster demo"), "{applied:?}");
    applied.ok();
    terraform.settled();
    assert_eq!(there(), Some(killed), "it is the one that was asked for, and there is no other");
    let listed = tenant.run(&["cluster", "list", "-o", "json"]).json();
    assert_eq!(listed["items"].as_array().map(Vec::len), Some(1), "{listed}");

    terraform.configure(&format!("{}\n", DEMO.replace("replicas = 3", "replicas = 5\n  timeouts = { update = \"2s\" }")));
    let late = terraform.apply();
    assert!(late.code != 0 && flat(&late).contains("cluster demo is not ready after 2 s"), "{late:?}");
    terraform.run(&["destroy", "-auto-approve"]).ok();
}

/// README's page, from the apply to the nodes. Needs root, as making nodes on this machine does.
#[test]
fn the_example_leads_to_nodes() {
    if !can_run() {
        return;
    }
    let environment = vec![("WHEELHOUSE_NODE_DISK_RESERVE", "1".to_owned())];
    let service = Service::start_with(Options { environment, ..Options::default() });
    let tenant = service.tenant("readme");
    let terraform = Terraform::of(&tenant);
    std::fs::write(terraform.folder().join("main.tf"), include_str!("../../terraform/examples/cluster/main.tf")).expect("the example is copied");
    let text = terraform.apply().ok();
    assert!(text.contains("Apply complete! Resources: 3 added, 0 changed, 0 destroyed."), "{text}");
    let kubeconfig = terraform.output("kubeconfig").as_str().expect("a kubeconfig").to_owned();
    let nodes = kubectl(&terraform, &kubeconfig, &["get", "nodes", "--no-headers"]).ok();
    let states: Vec<Vec<&str>> = nodes.lines().map(|line| line.split_whitespace().take(2).collect()).collect();
    assert_eq!(states, [["workers-1", "Ready"], ["workers-2", "Ready"]]);
    terraform.settled();
    let text = terraform.run(&["destroy", "-auto-approve"]).ok();
    assert!(text.contains("Destroy complete! Resources: 3 destroyed."), "{text}");
}

#[test]
fn every_attribute_out_of_range_is_told_where_it_is() {
    let cases: BTreeMap<&str, (&str, &str)> = BTreeMap::from([
        ("name", (r#"name = "Not_A_Name""#, "name is not a valid name")),
        ("empty", (r#"name = """#, "name is not a valid name")),
        ("even", ("name = \"a\"\n  replicas = 4", "replicas must be 3 or 5, not 4")),
        ("part", ("name = \"a\"\n  replicas = 3.5", "replicas must be 3 or 5, not 3.5")),
        ("many", ("name = \"a\"\n  replicas = 1e20", "replicas must be 3 or 5, not 1")),
        ("version", ("name = \"a\"\n  version = \"latest\"", "version must have the form v1.36")),
        ("ttl", ("name = \"a\"\n  kubeconfig_ttl = \"2y\"", "kubeconfig_ttl must be a duration")),
        ("long", ("name = \"a\"\n  kubeconfig_ttl = \"400d\"", "kubeconfig_ttl must be from 1m to 365d, not 400d")),
        ("timeout", ("name = \"a\"\n  timeouts = { create = \"soon\" }", "timeouts.create must be a duration")),
        ("age", ("name = \"a\"\n  from = { cluster = \"b\", at = \"10m\" }", "from.at must be a time like")),
        ("held", ("name = \"a\"\n  held = true", "held can only be true for a clone")),
        ("clone", ("name = \"a\"\n  from = { cluster = \"b\" }\n  network = { dns = \"10.96.0.53\" }", "network cannot be set with `from`")),
        ("pods", ("name = \"a\"\n  network = { pod_cidr = \"10.0.0.0/30\" }", "network.pod_cidr:")),
        ("dns", ("name = \"a\"\n  network = { dns = \"192.0.2.1\" }", "network.dns:")),
    ]);
    let clusters: String = cases.iter().map(|(label, (body, _))| format!("resource \"wheelhouse_cluster\" \"{label}\" {{\n  {body}\n}}\n")).collect();
    let tokens = "resource \"wheelhouse_node_token\" \"short\" {\n  cluster = \"a\"\n  ttl = \"1s\"\n}\n\
                  resource \"wheelhouse_api_key\" \"long\" {\n  description = join(\"\", [for i in range(300) : \"x\"])\n}\n\
                  ephemeral \"wheelhouse_kubeconfig\" \"long\" {\n  cluster = \"a\"\n  ttl = \"2d\"\n}\n";
    let terraform = Terraform::new();
    terraform.configure(&format!("{clusters}{tokens}"));
    let answer = validated(&terraform);
    let told = problems(&answer);
    let has = |address: &str, detail: &str| told.iter().any(|(at, text)| at == address && text.contains(detail));
    for (label, (_, detail)) in &cases {
        assert!(has(&format!("wheelhouse_cluster.{label}"), detail), "{label}: {told:#?}");
    }
    assert!(has("wheelhouse_node_token.short", "ttl must be from 1m to 30d, not 1s"), "{told:#?}");
    assert!(has("wheelhouse_api_key.long", "description must have 0 to 256 characters, not 300"), "{told:#?}");
    let anywhere = |detail: &str| told.iter().any(|(_, text)| text.contains(detail));
    assert!(anywhere("ttl must be from 1m to 1d, not 2d"), "{told:#?}");
    // Each is underlined where it is written.
    let placed = answer["diagnostics"].as_array().into_iter().flatten().filter(|diagnostic| diagnostic["range"].is_object()).count();
    assert!(placed >= cases.len(), "{placed}");

    // What uses a provider is not looked at while its block is wrong.
    terraform.configure(&format!("provider \"wheelhouse\" {{\n  endpoint = \"http://example.org\"\n  api_key = \"nonsense\"\n}}\n{DEMO}"));
    let answer = validated(&terraform);
    let told = problems(&answer);
    let anywhere = |detail: &str| told.iter().any(|(_, text)| text.contains(detail));
    assert!(anywhere("endpoint must be a URL like https://") && anywhere("api_key must have the form whk_<id>_<secret>"), "{told:#?}");
    assert!(!told.iter().any(|(_, text)| text.contains("nonsense")), "a bad key is not repeated");
}

fn validated(terraform: &Terraform) -> Value {
    let ran = terraform.run(&["validate", "-json"]);
    serde_json::from_str(&ran.out).unwrap_or_else(|error| panic!("{error}: {ran:?}"))
}

/// Addresses and details of the errors.
fn problems(answer: &Value) -> Vec<(String, String)> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let errors = answer["diagnostics"].as_array().into_iter().flatten().filter(|diagnostic| diagnostic["severity"] == "error");
    errors.map(|diagnostic| (text(&diagnostic["address"]), text(&diagnostic["detail"]))).collect()
}

#[test]
fn a_provider_that_is_started_by_hand_says_what_it_is() {
    let ran = Command::new(wheelhouse_tests::binary("terraform-provider-wheelhouse")).env_remove("TF_PLUGIN_MAGIC_COOKIE").output().expect("it runs");
    assert_eq!(ran.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&ran.stderr).contains("cannot be run directly"), "{ran:?}");
}

/// A message without the frame and the line breaks that Terraform puts around it.
fn flat(ran: &Ran) -> String {
    let text = format!("{}{}", ran.out, ran.err);
    text.lines().map(|line| line.trim_start_matches(['│', '╷', '╵', ' '])).collect::<Vec<_>>().join(" ")
}

fn text_of(value: &Value) -> &str {
    value.as_str().expect("a text")
}

fn attribute(terraform: &Terraform, address: &str, name: &str) -> Value {
    let (kind, label) = address.split_once('.').expect("type and label");
    let state = terraform.state();
    let resources = state["resources"].as_array().into_iter().flatten();
    let found = resources.clone().find(|resource| resource["type"] == kind && resource["name"] == label && resource["mode"] == "managed");
    found.unwrap_or_else(|| panic!("{address} is not in the state"))["instances"][0]["attributes"][name].clone()
}

/// What the state holds and nobody may see elsewhere.
fn secrets_of(terraform: &Terraform) -> Vec<String> {
    let secret = ["kubeconfig", "client_certificate", "client_key", "token", "join_command", "key"];
    let state = terraform.state();
    let attributes = state["resources"].as_array().into_iter().flatten().filter_map(|resource| resource["instances"][0]["attributes"].as_object());
    let values = attributes.flat_map(|attributes| secret.iter().filter_map(|name| attributes.get(*name)?.as_str()));
    // A text of several lines would be indented where it is shown: its longest line tells as well.
    values.filter_map(|value| value.lines().max_by_key(|line| line.len())).map(|line| line.trim().to_owned()).collect()
}

fn kubectl(terraform: &Terraform, kubeconfig: &str, arguments: &[&str]) -> Ran {
    let file = terraform.folder().join("kubeconfig");
    std::fs::write(&file, kubeconfig).expect("the kubeconfig is written");
    Ran::of_output(Command::new("kubectl").arg("--kubeconfig").arg(&file).args(arguments).output().expect("kubectl runs"))
}

fn signal(name: &str, pid: u32) {
    let sent = Command::new("kill").args([&format!("-{name}"), &pid.to_string()]).status().expect("kill runs");
    assert!(sent.success(), "{name} to {pid}");
}

/// Whether a provider that this module's terraform started is still there.
fn provider_runs(terraform: &Terraform) -> bool {
    let folder = terraform.folder();
    let processes = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    processes.filter(|process| std::fs::read_link(process.path().join("cwd")).is_ok_and(|cwd| cwd == folder)).count() > 0
}
