//! Backups through the tenant API and the console, on one service: exports, diffs, restores, clones, deletion protection and undeletes.

use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_tests::console::{Console, hidden_value};
use wheelhouse_tests::{Answer, Https, Request, Service, Tenant, until};

const SOON: Duration = Duration::from_secs(120);
const SETTINGS: &str = "/api/v1/namespaces/web/configmaps/settings";
const OBJECTS: &str = "/apis/fleet.wheelhouse.dev/v1/namespaces/default/clusters";

/// An account with the cluster `shop`.
struct Owner {
    tenant: Tenant,
    api: Https,
    /// The Kubernetes API of `shop`, with a kubeconfig from before all restores.
    shop: Https,
    console: Console,
}

#[test]
fn backups_work_through_the_api_and_the_console() {
    let service = Service::start();
    let owner = Owner::new(service.tenant("owner"));
    let stranger = service.tenant("stranger").api();
    let web = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "web"}});
    owner.shop.post("/api/v1/namespaces", web).json();
    owner.shop.post("/api/v1/namespaces/web/configmaps", json!({"metadata": {"name": "settings"}})).json();
    let (blue, green) = (owner.set_colour("blue"), owner.set_colour("green"));

    bad_requests_are_refused_at_once(&owner);
    export_and_diff_show_the_past(&owner, &blue, &green);
    namespace_is_restored_after_a_preview(&owner, &blue, &green);
    restore_in_place_runs_once(&owner, &blue, &green);
    clone_is_held_until_released(&owner, &blue);
    account_kubeconfig_keeps_the_origin(&owner, &service);
    protection_blocks_every_deletion(&owner);
    deleted_cluster_is_undeleted_once(&owner, &stranger, &service);
}

fn bad_requests_are_refused_at_once(owner: &Owner) {
    let future = "2999-01-01T00:00:00Z";
    for (path, body, status, cause) in [
        ("/shop/restore", json!({}), 422, "at: is required"),
        ("/shop/restore", json!({"at": "14:05"}), 422, "is not a moment"),
        ("/shop/restore", json!({"at": future}), 422, "in the future"),
        ("/shop/restore", json!({"at": "latest", "lost": true}), 409, "has not lost its quorum"),
        ("/shop/backup/restore-objects", json!({"at": "latest", "namespace": "web", "dry_run": true}), 422, "dry_run"),
        ("/shop/backup/restore-objects", json!({"at": "latest"}), 400, "namespace"),
        ("", json!({"name": "copy", "from": {"cluster": "shop", "at": future}}), 422, "from.at"),
        ("", json!({"name": "copy", "from": {"cluster": ""}}), 422, "from.cluster"),
        ("", json!({"name": "copy", "from": {"cluster": "nothing"}}), 404, "nothing"),
        ("", json!({"name": "copy", "from": {"cluster": "shop"}, "network": {"podCIDR": "10.8.0.0/16"}}), 422, "network of its source"),
    ] {
        assert_problem(&owner.api.post(format!("/v1/clusters{path}"), body), status, cause);
    }
    let export = |query: &str| owner.api.get(format!("/v1/clusters/shop/backup/export?{query}"));
    assert_problem(&export("namespaces=web"), 400, "namespaces");
    assert_problem(&export("at=latest&kind=nonsense"), 400, "nonsense");
    assert_problem(&export("at=2001-01-01T00:00:00Z"), 422, "revision");
    assert_eq!(owner.cluster("shop")["restore"], Value::Null);
}

fn export_and_diff_show_the_past(owner: &Owner, blue: &str, green: &str) {
    let export = owner.api.get(format!("/v1/clusters/shop/backup/export?at={blue}&namespace=web&kind=cm&kind=deploy")).json();
    assert_eq!(named(&export["items"], "/metadata/name", "settings")["data"]["colour"], "blue", "{export}");
    let diff = owner.api.get(format!("/v1/clusters/shop/backup/diff?from={blue}&to={green}&namespace=web")).json();
    let change = named(&diff["changes"], "/name", "settings");
    assert_eq!([&change["change"], &change["before"]["data"]["colour"], &change["after"]["data"]["colour"]], ["Changed", "blue", "green"]);
    let status = owner.api.get("/v1/clusters/shop/backup").json();
    let first = status["spans"][0]["from"]["time"].as_str().unwrap_or_else(|| panic!("no period: {status}"));
    let read = || Some(owner.console.get("/clusters/shop/backups").body).filter(|page| page.contains("Up to date"));
    let page = until("the console shows that the leader has confirmed its backup", SOON, read);
    assert!(page.contains(&format!("revision {}<", status["spans"][0]["from"]["revision"])) && page.contains("Lag"), "{page}");
    assert!(!first.contains('.') || !page.contains(first), "times have no microseconds: {page}");
    assert!(owner.console.get("/clusters/shop/restore").body.contains("</time> to now"), "the form lists the periods");
}

fn namespace_is_restored_after_a_preview(owner: &Owner, blue: &str, green: &str) {
    let restore = |dry_run| owner.api.post("/v1/clusters/shop/backup/restore-objects", json!({"at": blue, "namespace": "web", "dryRun": dry_run}));
    for (dry_run, colour) in [(true, "green"), (false, "blue")] {
        assert_eq!(named(&restore(dry_run).json()["objects"], "/name", "settings")["action"], "Update");
        assert_eq!(colour_in(&owner.shop), colour);
    }
    let path = "/clusters/shop/restore-namespace";
    let preview = owner.console.submit(path, &[("namespace", "web"), ("at", green)]);
    assert!(preview.body.contains("1 object to restore") && colour_in(&owner.shop) == "blue", "{preview:?}");
    let fields = ["namespace", "at", "replace", "apply"].map(|name| (name, hidden_value(&preview, name)));
    let result = owner.console.submit(path, &fields);
    assert!(result.body.contains("1 object restored") && colour_in(&owner.shop) == "green", "{result:?}");
    let refused = owner.console.submit(path, &[("namespace", "web"), ("at", "2001-01-01 00:00")]);
    assert!(refused.status == 422 && refused.body.contains("cannot be restored"), "{refused:?}");
    let picked = owner.console.submit(path, &[("namespace", "web"), ("picked", "2001-01-01T09:00"), ("zone", "Asia/Tokyo")]);
    assert!(picked.status == 422 && picked.body.contains("2001-01-01 00:00:00 UTC"), "{picked:?}");
    let age = owner.console.submit(path, &[("namespace", "web"), ("at", "30d")]);
    assert!(age.status == 422 && age.body.contains("cannot be restored"), "{age:?}");
}

fn restore_in_place_runs_once(owner: &Owner, blue: &str, green: &str) {
    let restore = |key: &str, at: &str| with_key(&owner.api, key).post("/v1/clusters/shop/restore", json!({"at": at}));
    let started = restore("first", blue);
    assert_eq!((started.status, &started.json()["restore"]["phase"]), (202, &json!("Running")));
    assert_eq!(restore("first", blue).json()["restore"]["id"], started.json()["restore"]["id"]);
    assert_problem(&restore("first", green), 422, "Idempotency-Key");
    assert_eq!(owner.restored("shop")["restored"]["revision"].to_string(), blue);
    assert_eq!(colour_in(&owner.shop), "blue");

    let confirm = |at: &str, name: &str| owner.console.submit("/clusters/shop/restore", &[("at", at), ("confirmation", name)]);
    assert_eq!(confirm(green, "shoe").status, 422);
    assert_eq!(owner.cluster("shop")["restore"]["id"], started.json()["restore"]["id"]);
    assert_eq!(confirm(green, "shop").header("location"), "/clusters/shop/backups");
    assert_eq!(owner.restored("shop")["phase"], "Succeeded");
    assert_problem(&restore("first", blue), 409, "another restore followed");

    assert_eq!(confirm("2001-01-01 00:00", "shop").status, 303);
    assert_eq!(owner.restored("shop")["phase"], "Failed");
    assert!(owner.console.get("/clusters/shop/backups").body.contains("Nothing was changed"));
    assert_eq!(colour_in(&owner.shop), "green");
}

fn clone_is_held_until_released(owner: &Owner, blue: &str) {
    owner.patch("shop", json!({"suspended": true}));
    assert_problem(&owner.api.post("/v1/clusters/shop/restore", json!({"at": blue})), 409, "suspended");
    let clone = || with_key(&owner.api, "clone").post("/v1/clusters", json!({"name": "copy", "from": {"cluster": "shop", "at": blue}})).json();
    let copy = clone();
    assert_eq!([&copy["held"], &copy["restore"]["phase"], &clone()["id"]], [&json!(true), &json!("Running"), &copy["id"]]);
    assert_eq!(owner.restored("copy")["phase"], "Succeeded");
    owner.patch("shop", json!({"suspended": false}));
    assert_eq!(colour_in(&owner.tenant.kubectl("copy").https()), "blue");

    assert_eq!(owner.console.submit("/clusters/shop/clone", &[("name", "trial"), ("from.at", "latest")]).status, 303);
    assert!(owner.console.get("/clusters/trial/settings").body.contains("This cluster is held"));
    assert!(owner.console.get("/clusters/copy/release").body.contains("The cluster has no workloads"));
    assert!(owner.console.get("/clusters/copy/backups").body.contains("<dt>Cloned from</dt><dd>shop</dd>"));
    assert_eq!(owner.console.submit("/clusters/trial/release", &[]).status, 303);
    assert!(!owner.console.get("/clusters/trial/settings").body.contains("This cluster is held"));
}

fn account_kubeconfig_keeps_the_origin(owner: &Owner, service: &Service) {
    let gateway = owner.gateway();
    let namespace = format!("tenant-{}", owner.tenant_id());
    for (name, field) in [("shop", "restore"), ("copy", "origin"), ("copy", "held")] {
        let stored = || service.operator().object(&["cluster", name, "-n", &namespace])["spec"][field].clone();
        let (before, path) = (stored(), format!("{OBJECTS}/{name}"));
        let replace = || {
            let mut object = gateway.get(&path).json();
            assert_eq!(object["spec"][field], Value::Null, "{object}");
            object["metadata"]["labels"] = json!({"checked": field});
            Some(gateway.send(&Request::new("PUT", &path, object.to_string()))).filter(|answer| answer.status != 409)
        };
        until("the replacement does not conflict", SOON, replace).json();
        gateway.send(&Request::new("PATCH", &path, json!({"spec": {field: null}}).to_string())).json();
        assert!(!before.is_null() && stored() == before, "{name}: {field} was {before}");
    }
    assert_eq!(owner.api.post("/v1/clusters/copy/release", json!({})).json()["held"], false);
}

fn protection_blocks_every_deletion(owner: &Owner) {
    assert_eq!(owner.console.submit("/clusters/shop/protect", &[]).status, 303);
    assert_eq!(owner.cluster("shop")["deletionProtection"], true);
    for path in ["/v1/clusters/shop", "/v1/tenants/me"] {
        assert_problem(&owner.api.send(&Request::new("DELETE", path, "")), 409, "deletion protection");
    }
    let page = owner.console.submit("/clusters/shop/delete", &[("confirmation", "shop")]);
    assert!(page.status == 409 && page.body.contains("deletion protection"), "{page:?}");
    assert_eq!(owner.patch("shop", json!({"deletionProtection": false}))["deletionProtection"], false);
}

fn deleted_cluster_is_undeleted_once(owner: &Owner, stranger: &Https, service: &Service) {
    let quota = |clusters: u32| {
        let patch = json!({"spec": {"quota": {"clusters": clusters}}}).to_string();
        service.operator().run(&["patch", "tenant", &owner.tenant_id(), "--type=merge", "-p", &patch]).ok();
    };
    for name in ["shop", "copy"] {
        until("the cluster is ready", SOON, || (owner.cluster(name)["state"] == "Ready").then_some(()));
    }
    assert!(owner.console.get("/clusters/shop/delete").body.contains("undelete it for 7 days"));
    owner.set_colour("red");
    let [shop, copy] = ["shop", "copy"].map(|name| {
        let id = owner.cluster(name)["id"].as_str().expect("an id").to_owned();
        assert_eq!(owner.api.send(&Request::new("DELETE", format!("/v1/clusters/{name}"), "")).status, 202);
        id
    });
    let listed = |api: &Https| api.get("/v1/deleted-clusters").json()["items"].as_array().map_or(0, Vec::len);
    until("both can be undeleted", SOON, || (listed(&owner.api) == 2).then_some(()));
    let page = |query: &str| owner.api.get(format!("/v1/deleted-clusters{query}")).json();
    let (all, first) = (page(""), page("?limit=1"));
    let second = page(&format!("?limit=1&continue={}", first["continue"].as_str().expect("a token")));
    assert_eq!((&first["items"], second), (&json!([all["items"][0]]), json!({"items": [all["items"][1]]})));
    assert!(owner.console.get("/deleted-clusters?limit=1").body.contains("Next page"));
    let undelete = |api: &Https, name: &str| with_key(api, name).post(format!("/v1/deleted-clusters/{shop}/undelete"), json!({"name": name}));

    assert_eq!((listed(stranger), Console::sign_in(stranger).get(&format!("/undelete?id={shop}")).status), (0, 404));
    assert_problem(&undelete(stranger, "taken"), 404, "not found");
    assert_problem(&undelete(&owner.api, "trial"), 409, "another name");
    quota(1);
    assert_problem(&undelete(&owner.api, "over"), 403, "cluster limit");
    assert_problem(&owner.api.post("/v1/clusters", json!({"name": "over", "from": {"cluster": "trial"}})), 403, "cluster limit");
    quota(10);

    let answers = std::thread::scope(|scope| {
        let racers = ["a", "b", "c", "d"].map(|name| scope.spawn(move || undelete(&owner.api, name)));
        racers.map(|racer| racer.join().expect("the request is sent"))
    });
    let (won, lost): (Vec<_>, Vec<_>) = answers.into_iter().partition(|answer| answer.status == 202);
    assert!(won.len() == 1 && lost.iter().all(|answer| answer.status == 409), "{won:?} {lost:?}");
    let name = won[0].json()["name"].as_str().expect("a name").to_owned();

    assert!(owner.console.get("/clusters").body.contains(&format!("/undelete?id={copy}")));
    assert_eq!(owner.console.submit("/undelete", &[("id", &copy), ("name", "copy")]).header("location"), "/clusters/copy/backups");
    assert_eq!([&owner.restored(&name)["phase"], &owner.restored("copy")["phase"]], ["Succeeded"; 2]);
    assert_eq!(colour_in(&owner.shop), "red", "the old kubeconfig works, and the last write is there");
    assert_eq!(undelete(&owner.api, &name).json()["id"], shop, "a retry gets the same answer");
    assert_problem(&undelete(&owner.api, "again"), 409, "is not deleted");
    assert_eq!(listed(&owner.api), 0);
}

impl Owner {
    fn new(tenant: Tenant) -> Self {
        tenant.run(&["cluster", "create", "shop", "--wait=2m"]).ok();
        let api = tenant.api();
        Self { shop: tenant.kubectl("shop").https(), console: Console::sign_in(&api), api, tenant }
    }

    fn tenant_id(&self) -> String {
        self.api.get("/v1/tenants/me").json()["id"].as_str().expect("an id").to_owned()
    }

    fn cluster(&self, name: &str) -> Value {
        self.api.get(format!("/v1/clusters/{name}")).json()
    }

    fn patch(&self, name: &str, patch: Value) -> Value {
        self.api.send(&Request::new("PATCH", format!("/v1/clusters/{name}"), patch.to_string())).json()
    }

    /// The Kubernetes API for the account's Cluster objects.
    fn gateway(&self) -> Https {
        self.api.with_bearer(self.api.post("/v1/api-keys", json!({"scope": "kubernetes"})).json()["key"].as_str().expect("a key"))
    }

    /// Returns the revision of the change.
    fn set_colour(&self, colour: &str) -> String {
        let written = self.shop.send(&Request::new("PATCH", SETTINGS, json!({"data": {"colour": colour}}).to_string())).json();
        written["metadata"]["resourceVersion"].as_str().expect("a version").to_owned()
    }

    /// Waits for the end of the cluster's restore, and returns it.
    fn restored(&self, name: &str) -> Value {
        let ended = |cluster: &Value| cluster["restore"]["phase"] != "Running" && cluster["state"] == "Ready";
        until("the restore ends", SOON, || Some(self.cluster(name)).filter(ended))["restore"].clone()
    }
}

fn with_key(api: &Https, key: &str) -> Https {
    Https { headers: [api.headers.clone(), vec![format!("Idempotency-Key: {key}")]].concat(), ..api.clone() }
}

/// Retries, because a follower may learn a moment later that a restore has ended.
fn colour_in(cluster: &Https) -> Value {
    until("the cluster answers", SOON, || Some(cluster.get(SETTINGS)).filter(|answer| ![0, 503].contains(&answer.status))).json()["data"]["colour"]
        .clone()
}

#[track_caller]
fn named<'a>(list: &'a Value, pointer: &str, name: &str) -> &'a Value {
    let found = list.as_array().into_iter().flatten().find(|item| item.pointer(pointer).is_some_and(|value| value == name));
    found.unwrap_or_else(|| panic!("{name} is not in {list}"))
}

#[track_caller]
fn assert_problem(answer: &Answer, status: u16, cause: &str) {
    let is_problem = answer.content_type == "application/problem+json";
    assert!(answer.status == status && is_problem && answer.body.contains(cause), "expected {status} with {cause:?}: {answer:?}");
}
