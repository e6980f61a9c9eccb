//! The audit log has the request, and each write that a restore makes for it.

use wheelhouse_access::token::{Issuer, SigningKey};
use wheelhouse_apiserver::{ApiServer, Config, Credentials, Security, Shared, audit_log};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_pki::EcKey;

use super::*;

/// A second server over the cluster's store, with an audit log.
fn audited(cluster: &Cluster, sink: wheelhouse_apiserver::AuditSink) -> Harness {
    let signing = SigningKey::from_pem(EcKey::generate().expect("a key").to_pem().as_bytes()).expect("a signing key");
    let issuer = Issuer { url: "https://kubernetes.default.svc".into(), audiences: Vec::new(), signing, retired: Vec::new() };
    let store = Arc::clone(&cluster.store);
    let security = Security::new(Arc::clone(&store), Arc::new(SystemClock), Credentials::new(Vec::new(), issuer)).with_audit(sink);
    let server = ApiServer::new(
        Config::default(),
        Arc::clone(&store),
        Shared::new(Catalogue::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED))),
        security,
    );
    server.set_past(cluster.history.clone());
    Harness { server, store }
}

#[tokio::test]
async fn export_and_restore_are_audited_with_their_revision_and_writes() {
    let cluster = Cluster::start().await;
    cluster.create(MAPS, config_map("a", "old")).await;
    let at = cluster.revision().to_string();
    cluster.merge(&format!("{MAPS}/a"), &config_map("a", "new")).await.expect(200);

    let path = std::env::temp_dir().join(format!("wheelhouse-audit-{}.log", uuid::Uuid::new_v4()));
    let (sink, log) = audit_log(path.clone());
    let api = audited(&cluster, sink);
    let export = format!("/wheelhouse/backup/export?at={at}&namespace=web");
    api.get(&export).await.expect(200);
    api.post("/wheelhouse/backup/restore", &json!({"at": at, "namespace": "web"})).await.expect(200);
    drop(api);
    log.run().await;
    let lines = std::fs::read_to_string(&path).expect("an audit log");
    std::fs::remove_file(&path).expect("the test's own file");

    let events = lines.lines().map(|line| serde_json::from_str::<Value>(line).expect("an event"));
    let summary = |event: Value| {
        assert_eq!(event["user"]["username"], "system:apiserver");
        json!([event["verb"], event["requestURI"], event["annotations"]["wheelhouse.dev/backup-revision"]])
    };
    let expected = json!([["get", export, at], ["update", format!("{MAPS}/a"), null], ["post", "/wheelhouse/backup/restore", at]]);
    assert_eq!(events.map(summary).collect::<Value>(), expected);
}
