//! Moments of another minor than the present one.

use wheelhouse_apiserver::version;
use wheelhouse_schema::Minor;

use super::*;

const POLICY: &str = "mutatingadmissionpolicies";

/// A cluster that was rolled back to 1.35 with force, and a moment of 1.36 with a policy, a ConfigMap, and a Service that 1.35 refuses.
async fn rolled_back() -> (Cluster, Revision) {
    let api = Harness::of(Minor::OLDEST).await;
    let history = Arc::new(History { store: Arc::clone(&api.store), recalls: Mutex::default(), delay: Mutex::default(), copies: Default::default() });
    api.server.set_past(history.clone());
    let cluster = Cluster { api, history };
    cluster.create(NAMESPACES, named("web")).await;
    cluster.switch(Minor::UNRECORDED).await;

    let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]});
    let mutation =
        json!({"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": "Object{metadata: Object.metadata{labels: {'a': 'b'}}}"}});
    let spec = json!({"matchConstraints": {"resourceRules": [rule]}, "reinvocationPolicy": "Never", "mutations": [mutation]});
    cluster.create(&format!("/apis/admissionregistration.k8s.io/v1/{POLICY}"), json!({"metadata": {"name": "policy"}, "spec": spec})).await;
    cluster.create(MAPS, config_map("map", "a")).await;
    cluster.create("/api/v1/namespaces/web/services", json!({"metadata": {"name": "1st"}, "spec": {"ports": [{"port": 80}]}})).await;
    let then = cluster.revision();

    cluster.delete(&format!("{MAPS}/map")).await.expect(200);
    cluster.delete("/api/v1/namespaces/web/services/1st").await.expect(200);
    cluster.switch(Minor::OLDEST).await;
    version::sweep(&cluster.server, true, None).await.expect("the sweep succeeds");
    (cluster, then)
}

#[tokio::test]
async fn exports_and_diffs_show_the_kinds_of_their_moment() {
    let (cluster, then) = rolled_back().await;
    let exported = cluster.get(&format!("/wheelhouse/backup/export?at={then}&kind={POLICY}")).await.expect(200);
    assert_eq!(exported["items"][0]["kind"], "MutatingAdmissionPolicy");
    let diff = cluster.get(&format!("/wheelhouse/backup/diff?from={then}&kind={POLICY}")).await.expect(200);
    assert_eq!((text(&diff["changes"][0]["change"]), text(&diff["changes"][0]["name"])), ("Deleted", "policy"));
}

#[tokio::test]
async fn objects_that_need_the_newer_minor_fail_until_the_next_upgrade() {
    let (cluster, then) = rolled_back().await;
    let kinds = json!({"kinds": [POLICY, "configmaps", "services"]});
    let report = cluster.restore(then, kinds.clone()).await;
    assert!(report.lines().contains(&"Create ConfigMap/map".to_owned()), "{:?}", report.lines());
    assert!(report.message("policy").contains("v1.35 does not serve"), "{}", report.0);
    assert!(report.message("1st").contains("RelaxedServiceNameValidation"), "{}", report.0);
    assert_eq!(cluster.server.minor(), Ok(Minor::OLDEST));

    cluster.switch(Minor::UNRECORDED).await;
    cluster.restore(then, kinds).await.assert_all(&["Create", "Unchanged"]);
}
