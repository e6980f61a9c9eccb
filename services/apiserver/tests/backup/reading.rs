//! Status, export and diff; who may use the routes, and what they refuse.

use wheelhouse_client::Identity;

use super::common::Options;
use super::*;

const EXPORT: &str = "/wheelhouse/backup/export";
const DIFF: &str = "/wheelhouse/backup/diff";
const RESTORE: &str = "/wheelhouse/backup/restore";

fn names(export: &Value) -> Vec<String> {
    items(&export["items"]).iter().map(|item| format!("{}/{}", text(&item["kind"]), text(&item["metadata"]["name"]))).collect()
}

#[tokio::test]
async fn export_of_a_namespace_is_ordered_and_reads_only_its_keys() {
    let cluster = Cluster::start().await;
    cluster.install_widgets().await;
    cluster.create(NAMESPACES, named("web2")).await;
    cluster.create("/api/v1/namespaces/web2/configmaps", named("foreign")).await;
    let shop = cluster.create(DEPLOYMENTS, deployment("shop", "shop")).await;
    cluster.create(MAPS, owned_by(named("dependent"), &shop)).await;
    cluster.create(MAPS, config_map("settings", "old")).await;
    cluster.create(WIDGETS, widget("w")).await;
    let at = cluster.revision();
    cluster.merge(&format!("{MAPS}/settings"), &config_map("settings", "new")).await.expect(200);

    let export = cluster.get(&format!("{EXPORT}?at={at}&namespace=web")).await.expect(200);
    assert_eq!(names(&export), ["Namespace/web", "ConfigMap/settings", "Widget/w", "Deployment/shop", "ConfigMap/dependent"]);
    assert_eq!(export["at"], json!({"revision": at, "time": "1970-01-01T00:00:07Z"}));
    assert_eq!(export["items"][1]["data"]["key"], "old");
    assert!(!export.to_string().contains("managedFields"));
    let recalls = cluster.history.recalls.lock().clone();
    let is_narrow = |prefix: &Bytes| {
        [&b"/web/"[..], b"/namespaces/web", b"/customresourcedefinitions/", b"/wheelhouse/version"].iter().any(|end| prefix.ends_with(end))
    };
    assert!(recalls.len() == 1 && recalls[0].iter().all(is_narrow), "{recalls:?}");

    cluster.remove(&format!("{DEFINITIONS}/widgets.example.com")).await;
    for kind in ["wd", "Widget", "widgets.example.com"] {
        assert_eq!(names(&cluster.get(&format!("{EXPORT}?at={at}&kind={kind}")).await.expect(200)), ["Widget/w"], "{kind}");
    }
    cluster.get(&format!("{EXPORT}?at={at}&namespace=web&kind=deploy")).await.expect(200);
    assert_eq!(cluster.history.recalls.lock().last().expect("a recall"), &["/registry/apps/deployments/web/", "/wheelhouse/version"]);
}

#[tokio::test]
async fn large_export_is_streamed_and_returns_its_memory() {
    let cluster = Cluster::start().await;
    for index in 0..12 {
        cluster.create(MAPS, config_map(&format!("m{index}"), &"x".repeat(60_000))).await;
    }
    let path = format!("{EXPORT}?at=latest&kind=cm&namespace=web");
    let unread = cluster.send("GET", &path, Options::default()).await;
    assert!(unread.body().is_stream() && cluster.server.transit().used() > 12 * 60_000);
    drop(unread);
    assert_eq!(names(&cluster.get(&path).await.expect(200)).len(), 12);
    assert_eq!(cluster.server.transit().used(), 0);
}

#[tokio::test]
async fn credentials_are_not_exported_and_node_tokens_do_not_return() {
    let cluster = Cluster::start().await;
    let secrets = "/api/v1/namespaces/kube-system/secrets";
    let all =
        [("wheelhouse-credential-k1", "wheelhouse.dev/credential"), ("bootstrap-token-abcdef", "bootstrap.kubernetes.io/token"), ("plain", "Opaque")];
    for (name, kind) in all {
        cluster.create(secrets, json!({"metadata": {"name": name}, "type": kind})).await;
    }
    cluster.create(secrets, named("wheelhouse-backup-bucket")).await;
    let at = cluster.revision();
    cluster.delete(secrets).await.expect(200);

    let export = cluster.get(&format!("{EXPORT}?at={at}")).await.expect(200).to_string();
    let diff = cluster.get(&format!("{DIFF}?from={at}")).await.expect(200).to_string();
    assert!([export, diff].iter().all(|body| body.contains("plain") && !body.contains("wheelhouse-credential")));
    assert_eq!(cluster.restore(at, json!({"namespace": "kube-system", "kinds": ["secrets"]})).await.lines(), ["Create Secret/plain"]);
}

#[tokio::test]
async fn diff_names_changes_and_their_managers() {
    let cluster = Cluster::start().await;
    for name in ["changed", "deleted", "same"] {
        cluster.create(&format!("{MAPS}?fieldManager=helm"), json!({"metadata": {"name": name}, "data": {"key": "1", "other": "1"}})).await;
    }
    let from = cluster.revision();
    cluster.merge(&format!("{MAPS}/changed?fieldManager=kubectl-edit"), &config_map("changed", "2")).await.expect(200);
    let between = cluster.revision();
    cluster.remove(&format!("{MAPS}/deleted")).await;
    cluster.create(&format!("{MAPS}?fieldManager=ci"), config_map("created", "1")).await;

    let diff = cluster.get(&format!("{DIFF}?from={from}&namespace=web")).await.expect(200);
    let changes = items(&diff["changes"]);
    let summary: Vec<Value> = changes.iter().map(|change| json!([change["change"], change["name"], change["by"]])).collect();
    assert_eq!(json!(summary), json!([["Changed", "changed", ["kubectl-edit"]], ["Created", "created", ["ci"]], ["Deleted", "deleted", []]]));
    assert_eq!([&changes[0]["before"]["data"]["key"], &changes[0]["after"]["data"]["key"]], ["1", "2"]);
    assert!(changes[1]["before"].is_null() && changes[2]["after"].is_null() && !diff.to_string().contains("resourceVersion"));
    let earlier = cluster.get(&format!("{DIFF}?from={from}&to={between}")).await.expect(200);
    assert_eq!(items(&earlier["changes"]), &changes[..1]);
}

#[tokio::test]
async fn only_a_user_with_every_verb_on_every_resource_passes() {
    let cluster = Cluster::start().await;
    let rbac = "/apis/rbac.authorization.k8s.io/v1";
    for (user, verbs, code) in [("reader", json!(["get", "list", "watch"]), 403), ("owner", json!(["*"]), 200)] {
        let rules = json!([{"apiGroups": ["*"], "resources": ["*"], "verbs": verbs}, {"nonResourceURLs": ["*"], "verbs": ["*"]}]);
        cluster.create(&format!("{rbac}/clusterroles"), json!({"metadata": {"name": user}, "rules": rules})).await;
        let role = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": user});
        let binding = json!({"metadata": {"name": user}, "roleRef": role, "subjects": [{"kind": "User", "name": user}]});
        cluster.create(&format!("{rbac}/clusterrolebindings"), binding).await;
        let (export, diff) = (format!("{EXPORT}?at=latest&namespace=web"), format!("{DIFF}?from=latest"));
        for (method, path) in [("GET", "/wheelhouse/backup"), ("GET", &export), ("GET", &diff), ("POST", RESTORE)] {
            let options = Options { body: br#"{"at":"latest","namespace":"web"}"#, user: Some(Identity::component(user)), ..Options::default() };
            cluster.call(method, path, options).await.expect(code);
        }
    }
}

#[tokio::test]
async fn bad_requests_name_their_cause() {
    let cluster = Cluster::start().await;
    for (query, code, message) in [
        ("", 400, r#""at" is required"#),
        ("at=yesterday", 400, "is not a moment"),
        ("at=latest&namespace=a/b", 400, "invalid namespace"),
        ("at=latest&kind=gadgets", 400, r#"no kind "gadgets""#),
        ("at=999999", 422, "revisions up to"),
    ] {
        cluster.get(&format!("{EXPORT}?{query}")).await.expect_error(code, message);
    }
    for (request, message) in [
        (json!({"at": "latest"}), "name a namespace or a kind"),
        (json!({"at": "latest", "namespace": "web", "dry_run": true}), "unknown field `dry_run`"),
        (json!({"at": "latest", "kinds": ["events"]}), "events cannot be restored"),
        (json!({"at": "latest", "kinds": [""]}), "must not be empty"),
    ] {
        cluster.post(RESTORE, &request).await.expect_error(400, message);
    }
    cluster.get(RESTORE).await.expect(405);

    let without_archive = Harness::start().await;
    assert_eq!(without_archive.get("/wheelhouse/backup").await.expect(200), json!({"enabled": false, "spans": [], "lagSeconds": 0.0}));
    without_archive.get(&format!("{EXPORT}?at=latest")).await.expect_error(422, "no archive");
}
