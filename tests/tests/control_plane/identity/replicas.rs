//! What a cluster's replicas make of tokens: roles, removal and revocation, restores and clones, ID tokens, and an outage of the system cluster.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock, rfc3339};
use wheelhouse_tests::identity::{Account, Company, Provider, SOON};
use wheelhouse_tests::process::{HOSTS, Process};
use wheelhouse_tests::{Answer, Https, Kubectl, Machine, Options, Request, Running, Service, until};

const PODS: &str = "/api/v1/namespaces/default/pods";

/// A watch that ends within this was closed: its own timeout is four times as long. The benchmark holds the real target.
const CLOSED: Duration = Duration::from_secs(30);

/// The three replicas of a new cluster, each under its own server name.
struct Replicas {
    id: String,
    admin: Kubectl,
    each: [Https; 3],
}

impl Replicas {
    fn of(admin: Kubectl) -> Self {
        let any = admin.https();
        let each = [1, 2, 3].map(|replica| any.named(&format!("r{replica}.{}", any.server_name)));
        let replicas = Self { id: any.server_name.split('.').next().expect("a label").to_owned(), admin, each };
        replicas.until_serving();
        replicas
    }

    fn until_serving(&self) {
        until("all replicas serve", SOON, || self.each.iter().all(|replica| replica.get(PODS).status == 200).then_some(()));
    }

    /// The status that each replica gives a request that every authenticated user may send.
    fn statuses(&self, token: &str) -> [u16; 3] {
        self.each.each_ref().map(|replica| review_self(replica, token).status)
    }

    fn user(&self, token: &str) -> Value {
        review_self(&self.each[0], token).json()["status"]["userInfo"].take()
    }

    fn until_refused(&self, token: &str) {
        until("all replicas refuse the token", SOON, || (self.statuses(token) == [401; 3]).then_some(()));
    }

    /// Opens a watch of the namespace `default` on each replica. `name` tells the kubeconfigs apart.
    fn watch(&self, name: &str, token: &str) -> [Running; 3] {
        self.each.each_ref().map(|replica| {
            // The role `view` gets its rules from a controller.
            until("the token may list pods", SOON, || (replica.with_bearer(token).get(PODS).status == 200).then_some(()));
            let server = format!("https://{}", replica.address);
            let cluster = json!({"server": server, "tls-server-name": replica.server_name, "certificate-authority": replica.ca});
            let kubeconfig = json!({
                "apiVersion": "v1", "kind": "Config", "current-context": "c",
                "clusters": [{"name": "c", "cluster": cluster}],
                "users": [{"name": "c", "user": {"token": token}}],
                "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}],
            });
            let path = self.admin.path().with_file_name(format!("{name}-{}.json", replica.server_name));
            std::fs::write(&path, kubeconfig.to_string()).expect("the kubeconfig is written");
            let path_of_watch = format!("/api/v1/namespaces?watch=true&fieldSelector=metadata.name=default&timeoutSeconds={}", 4 * CLOSED.as_secs());
            let mut watch = Kubectl::with_kubeconfig(path).start(&["get", "--raw", &path_of_watch]);
            assert!(watch.line().contains("ADDED"), "{name} watches {}", replica.server_name);
            watch
        })
    }
}

fn review_self(replica: &Https, token: &str) -> Answer {
    let review = json!({"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"});
    replica.with_bearer(token).send(&Request::new("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", review.to_string()))
}

#[track_caller]
fn assert_closes(watches: [Running; 3], change: impl FnOnce()) {
    let began = Instant::now();
    change();
    assert_eq!(watches.map(|mut watch| watch.line()), ["", "", ""]);
    assert!(began.elapsed() < CLOSED, "the watches ran into their timeout");
}

/// Adds a member for all clusters. Returns its id and a token for `shop`.
fn member(account: &Account, user: &str, role: &str) -> (String, String) {
    let id = account.add_user(user, role, &["*"]);
    (id, account.cluster_token(&account.log_in(user, &[]), "shop"))
}

/// Waits until the copy of the only account's settings on each of the hosts does or does not name a user.
fn until_copies(service: &Service, hosts: [&str; 3], user: &str, is_named: bool) {
    let copy = |host: &str| {
        let files = std::fs::read_dir(service.data().join(host).join("accounts")).ok()?.flatten().map(|file| file.path());
        files.filter(|path| path.extension().is_some_and(|extension| extension == "json")).find_map(|path| std::fs::read_to_string(path).ok())
    };
    let is_saved = |host: &&str| copy(host).is_some_and(|text| text.replace(' ', "").contains(&format!("\"user\":\"acme:{user}\"")) == is_named);
    until("the hosts have saved the settings", SOON, || hosts.iter().all(is_saved).then_some(()));
}

#[test]
fn members_and_keys_have_their_role_on_every_replica_until_they_lose_it() {
    let company = Company::start();
    let account = company.account("first");
    let shop = Replicas::of(account.cluster("shop"));
    roles_are_groups_and_people_have_their_names(&company, &account, &shop);
    removal_and_revocation_close_only_the_watches_concerned(&account, &shop);
    restore_does_not_bring_a_member_back(&account, &shop);
    clone_refuses_the_tokens_of_its_source(&account, &shop);
}

fn roles_are_groups_and_people_have_their_names(company: &Company, account: &Account, shop: &Replicas) {
    let (_, viewer) = member(account, "vera", "viewer");
    assert_eq!(shop.statuses(&viewer), [201; 3], "a new member's first request succeeds");
    let user = shop.user(&viewer);
    assert_eq!(json!([user["username"], user["groups"]]), json!(["acme:vera", ["wheelhouse:viewers", "system:authenticated"]]));
    let as_viewer = shop.each[0].with_bearer(&viewer);
    until("the viewer lists pods", SOON, || (as_viewer.get(PODS).status == 200).then_some(()));
    assert_eq!(["/api/v1/nodes", "/metrics", "/api/v1/secrets"].map(|path| as_viewer.get(path).status), [200, 200, 403]);
    assert_eq!(as_viewer.send(&Request::new("DELETE", PODS, "")).status, 403);
    until("the audit log names the viewer", SOON, || {
        let path = |host: &str| company.service.data().join(host).join("audit").join(&shop.id).join("audit.log");
        let logs = HOSTS.map(|host| std::fs::read_to_string(path(host)).unwrap_or_default());
        let mut events = logs.iter().flat_map(|log| log.lines()).filter_map(|line| serde_json::from_str::<Value>(line).ok());
        events.any(|event| event["user"]["username"] == "acme:vera" && event["requestURI"] == "/api/v1/secrets").then_some(())
    });

    let as_user = shop.each[0].with_bearer(&member(account, "uma", "user").1);
    assert_eq!(as_user.get(PODS).status, 403);
    shop.admin.run(&["create", "rolebinding", "uma", "--clusterrole=view", "--user=acme:uma"]).ok();
    until("the binding gives the user rights", SOON, || (as_user.get(PODS).status == 200).then_some(()));

    assert_eq!(shop.statuses(&account.id_token("vera", &[])), [401; 3], "the provider lacks inClusters");
}

fn removal_and_revocation_close_only_the_watches_concerned(account: &Account, shop: &Replicas) {
    let (removed, alice) = member(account, "alice", "admin");
    let demoted = account.add_user("bob", "admin", &["shop"]);
    let (_, bob) = member(account, "bob", "viewer");
    let key = account.cluster_token(&account.key("viewer", &["sh*"]), "shop");
    let kept = shop.watch("kept", &account.cluster_token(&account.api, "shop"));

    assert_closes(shop.watch("alice", &alice), || account.remove_member(&removed));
    assert_eq!(shop.statuses(&alice), [401; 3]);

    assert_closes(shop.watch("bob", &bob), || account.remove_member(&demoted));
    assert_eq!(shop.user(&bob)["groups"], json!(["wheelhouse:viewers", "system:authenticated"]));

    let id = shop.user(&key)["extra"]["authentication.kubernetes.io/credential-id"][0].take();
    let id = id.as_str().and_then(|id| id.strip_prefix("key=")).expect("the key's id");
    assert_closes(shop.watch("key", &key), || drop(account.tenant.run(&["api-key", "revoke", id]).ok()));
    assert_eq!(shop.statuses(&key), [401; 3]);

    shop.admin.run(&["annotate", "namespace", "default", "after=removal"]).ok();
    assert_eq!(kept.map(|mut watch| watch.line().contains("MODIFIED")), [true; 3]);
}

fn restore_does_not_bring_a_member_back(account: &Account, shop: &Replicas) {
    let (removed, carol) = member(account, "carol", "admin");
    assert_eq!(shop.statuses(&carol), [201; 3]);
    let before = rfc3339(SystemClock.now());
    account.remove_member(&removed);
    let (_, dave) = member(account, "dave", "viewer");
    shop.admin.run(&["create", "configmap", "later"]).ok();

    account.tenant.run(&["cluster", "restore", "shop", "--at", &before, "--yes"]).ok();
    shop.until_serving();
    assert!(shop.admin.object(&["configmap", "later"]).is_null(), "the cluster is restored");
    assert_eq!([shop.statuses(&dave), shop.statuses(&carol)], [[201; 3], [401; 3]]);
    assert_eq!(shop.each[0].with_bearer(&dave).get(PODS).status, 200);
}

fn clone_refuses_the_tokens_of_its_source(account: &Account, shop: &Replicas) {
    account.tenant.run(&["cluster", "create", "copy", "--from", "shop", "--wait"]).ok();
    let copy = Replicas::of(account.tenant.kubectl("copy"));
    let viewer = account.log_in("vera", &[]);
    let [of_shop, of_copy] = ["shop", "copy"].map(|name| account.cluster_token(&viewer, name));
    assert_eq!([copy.statuses(&of_shop), copy.statuses(&of_copy)], [[401; 3], [201; 3]]);
    assert_eq!([shop.statuses(&of_shop), shop.statuses(&of_copy)], [[201; 3], [401; 3]]);
    assert_eq!(copy.each[0].with_bearer(&of_copy).get(PODS).status, 200);
}

#[test]
fn id_tokens_count_with_in_clusters_and_an_idle_cluster_neither_wakes_nor_fetches() {
    let environment = ["WHEELHOUSE_UNLOAD_AFTER_SECONDS", "WHEELHOUSE_PARK_AFTER_SECONDS"].map(|name| (name, "1".to_owned())).into();
    let company = Company::start_with(Options { environment, ..Options::default() });
    let account = company.account_with("first", json!({"inClusters": true}));
    let fetches = || company.provider.requests().iter().filter(|path| *path == Provider::KEYS).count();
    let by_tenant_api = fetches();
    let shop = Replicas::of(account.cluster("shop"));

    // How many replicas of each host are unloaded, and how often one was.
    let unloads = || {
        let pages = HOSTS.map(|host| company.service.metrics(host));
        let value = |page: &str, name: &str| page.lines().find_map(|line| line.strip_prefix(name)?.parse::<u64>().ok());
        pages.map(|page| (value(&page, "wheelhouse_host_replicas_unloaded "), value(&page, "wheelhouse_host_replica_unloads_total ")))
    };
    // A new cluster also wakes for its first backup, so one change that leaves it asleep is the proof.
    let mut added = 0;
    until("a change of the settings leaves the cluster unloaded", SOON, || {
        let before = Some(unloads()).filter(|hosts| hosts.iter().all(|(unloaded, _)| *unloaded == Some(1)))?;
        added += 1;
        account.add_user(&format!("user-{added}"), "viewer", &["*"]);
        until_copies(&company.service, HOSTS, &format!("user-{added}"), true);
        (unloads() == before).then_some(())
    });
    assert_eq!(fetches(), by_tenant_api);

    let removed = account.add_group("sre", "viewer", &["shop"]);
    let token = account.id_token("alice", &["sre", "system:masters"]);
    until("all replicas accept the ID token", SOON, || (shop.statuses(&token) == [201; 3]).then_some(()));
    let user = shop.user(&token);
    let groups = ["acme:sre", "acme:system:masters", "wheelhouse:viewers", "system:authenticated"];
    assert_eq!(json!([user["username"], user["groups"]]), json!(["acme:alice", groups]));
    assert_eq!(shop.each[0].with_bearer(&token).get("/api/v1/secrets").status, 403);
    assert_eq!(fetches(), by_tenant_api + HOSTS.len(), "each host fetches the keys once");

    let claims = |audience: &str| json!({"aud": audience, "sub": "alice", "groups": ["sre"]});
    let refused = [
        account.id_token("mallory", &["system:masters"]),
        company.provider.sign(&claims(&company.sign_up("second").audience)),
        company.provider.sign_with_header(&json!({"kid": "unknown"}), &claims(&account.audience)),
    ];
    assert_eq!(refused.map(|token| shop.statuses(&token)), [[401; 3]; 3]);

    assert_closes(shop.watch("alice", &token), || account.remove_member(&removed));
    assert_eq!(shop.statuses(&token), [401; 3]);
}

/// Hosts that are stopped until this is dropped.
struct Stopped([Process; 3]);

impl Stopped {
    fn new(hosts: [Process; 3]) -> Self {
        let stopped = Self(hosts);
        stopped.0.iter().for_each(|host| host.signal("STOP").expect("the host takes a signal"));
        stopped
    }
}

impl Drop for Stopped {
    fn drop(&mut self) {
        self.0.iter().for_each(|host| drop(host.signal("CONT")));
    }
}

#[test]
fn restarted_hosts_know_members_and_removals_while_the_system_cluster_is_down() {
    const MACHINES: [&str; 3] = ["host-d", "host-e", "host-f"];
    let company = Company::start();
    let (service, account) = (&company.service, company.account("first"));
    // The system cluster stays on the first hosts, and the tenant's goes to the machines.
    let operator = service.operator();
    operator.run(&["annotate", "cluster", "system", "-n", "wheelhouse-system", "fleet.wheelhouse.dev/size=manual"]).ok();
    let mut machines = MACHINES.map(|name| Machine::join(service, name));
    for host in HOSTS {
        account.tenant.run(&["host", "--kubeconfig", &operator.path().display().to_string(), "cordon", host]).ok();
    }
    let shop = Replicas::of(account.cluster("shop"));
    let ((later, kept), (removed, alice)) = (member(&account, "vera", "viewer"), member(&account, "alice", "admin"));
    until_copies(service, MACHINES, "alice", true);
    account.remove_member(&removed);
    until_copies(service, MACHINES, "alice", false);

    let system = Stopped::new(HOSTS.map(|host| service.host(host)));
    machines.iter_mut().for_each(Machine::kill);
    machines.iter_mut().for_each(Machine::run);
    shop.until_serving();
    assert_eq!([shop.statuses(&kept), shop.statuses(&alice)], [[201; 3], [401; 3]]);

    drop(system);
    let removal = Request::new("DELETE", format!("/v1/members/{later}"), "");
    // The answer to an attempt that took effect may be lost.
    until("the system cluster is back", SOON, || matches!(account.api.send(&removal).status, 200..300 | 404).then_some(()));
    shop.until_refused(&kept);
}
