//! What a restore does for Services, claims, volumes, Jobs and pods.

use super::*;

const SERVICES: &str = "/api/v1/namespaces/web/services";
const CLAIMS: &str = "/api/v1/namespaces/web/persistentvolumeclaims";
const VOLUMES: &str = "/api/v1/persistentvolumes";
const JOBS: &str = "/apis/batch/v1/namespaces/web/jobs";
const PODS: &str = "/api/v1/namespaces/web/pods";
const STORAGE_CONTROLLERS: [&str; 3] =
    ["persistentvolume-binder-controller", "persistentvolume-protection-controller", "persistentvolumeclaim-protection-controller"];

#[tokio::test]
async fn service_gets_a_new_address_and_port_if_its_own_are_taken() {
    let cluster = Cluster::start().await;
    let service = |name: &str| json!({"metadata": {"name": name}, "spec": {"type": "NodePort", "clusterIP": "10.96.0.77", "ports": [{"port": 80, "nodePort": 30077}]}});
    cluster.create(SERVICES, service("shop")).await;
    let at = cluster.revision();
    cluster.remove(&format!("{SERVICES}/shop")).await;
    cluster.create(SERVICES, service("squatter")).await;

    let planned = cluster.restore(at, json!({"kinds": ["svc"], "dryRun": true})).await;
    assert_eq!(planned.message("shop"), "its cluster IP 10.96.0.77 is taken, so it gets another; its node port 30077 is taken, so it gets another");
    let report = cluster.restore(at, json!({"kinds": ["svc"]})).await;
    let spec = &cluster.get(&format!("{SERVICES}/shop")).await.expect(200)["spec"];
    let (address, port) = (text(&spec["clusterIP"]), &spec["ports"][0]["nodePort"]);
    assert_eq!(report.message("shop"), format!("its cluster IP is {address} instead of 10.96.0.77; its node port is {port} instead of 30077"));
    cluster.restore(at, json!({"kinds": ["svc"], "replace": true})).await.assert_all(&["Unchanged"]);

    cluster.remove(&format!("{SERVICES}/squatter")).await;
    cluster.restore(at, json!({"kinds": ["svc"], "replace": true})).await.assert_all(&["Replace"]);
    assert_eq!(cluster.get(&format!("{SERVICES}/shop")).await.body["spec"]["clusterIP"], "10.96.0.77");
}

#[tokio::test]
async fn dual_stack_service_gets_back_each_address_that_is_free() {
    let cluster = Cluster::start().await;
    let path = format!("{SERVICES}/shop");
    let service = |name: &str, policy: &str, addresses: &[&str]| json!({"metadata": {"name": name}, "spec": {"ipFamilyPolicy": policy, "clusterIP": addresses[0], "clusterIPs": addresses, "ports": [{"port": 80}]}});
    let addresses = async || cluster.get(&path).await.expect(200)["spec"]["clusterIPs"].clone();
    cluster.create(SERVICES, service("shop", "SingleStack", &["10.96.0.77"])).await;
    let before_conversion = cluster.revision();
    wheelhouse_apiserver::bootstrap::add_ipv6_services(&cluster.server, "fd00:96::/112".parse().unwrap()).await.unwrap();
    cluster.merge(&path, &service("shop", "RequireDualStack", &["10.96.0.77", "fd00:96::77"])).await.expect(200);
    let with_both = cluster.revision();

    cluster.restore(before_conversion, json!({"kinds": ["svc"]})).await.assert_all(&["Update"]);
    assert_eq!(addresses().await, json!(["10.96.0.77"]));
    cluster.restore(with_both, json!({"kinds": ["svc"]})).await.assert_all(&["Update"]);
    assert_eq!(addresses().await, json!(["10.96.0.77", "fd00:96::77"]));

    cluster.remove(&path).await;
    cluster.create(SERVICES, service("squatter", "SingleStack", &["fd00:96::77"])).await;
    let report = cluster.restore(with_both, json!({"kinds": ["svc"]})).await;
    let restored = addresses().await;
    assert_eq!(restored[0], "10.96.0.77");
    assert_eq!(report.message("shop"), format!("its cluster IP is {} instead of fd00:96::77", text(&restored[1])));
}

impl Cluster {
    /// Creates the claim `name` and binds it to a volume of the same name.
    async fn bound_claim(&self, name: &str) {
        let spec = json!({"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/data"}, "storageClassName": name});
        self.create(VOLUMES, json!({"metadata": {"name": name}, "spec": spec})).await;
        let spec = json!({"resources": {"requests": {"storage": "1Gi"}}, "accessModes": ["ReadWriteOnce"], "storageClassName": name});
        self.create(CLAIMS, json!({"metadata": {"name": name}, "spec": spec})).await;
        self.until_phase(CLAIMS, name, "Bound").await;
    }

    async fn until_phase(&self, collection: &str, name: &str, phase: &str) -> Value {
        self.until(&format!("{collection}/{name}"), |object| object["status"]["phase"] == phase).await
    }
}

#[tokio::test]
async fn claim_finds_its_released_volume_or_names_the_lost_data() {
    let cluster = Cluster::with_controllers(&STORAGE_CONTROLLERS).await;
    let names = ["kept", "lost", "rebound"];
    for name in names {
        cluster.bound_claim(name).await;
    }
    let at = cluster.revision();
    for name in names {
        cluster.remove(&format!("{CLAIMS}/{name}")).await;
        cluster.until_phase(VOLUMES, name, "Released").await;
    }
    cluster.remove(&format!("{VOLUMES}/lost")).await;
    cluster.merge(&format!("{VOLUMES}/rebound"), &json!({"spec": {"claimRef": {"uid": "of-a-later-claim"}}})).await.expect(200);

    for dry_run in [true, false] {
        let report = cluster.restore(at, json!({"kinds": ["pvc"], "dryRun": dry_run})).await;
        assert_eq!(report.lines().iter().map(|line| &line[..6]).collect::<Vec<_>>(), ["Create", "Failed", "Create"]);
        assert!(report.message("lost").contains(r#"volume "lost" no longer exists"#), "{}", report.0);
        assert_eq!(report.message("kept"), if dry_run { r#"its data still exists on the volume "kept""# } else { "" });
    }
    for name in ["kept", "rebound"] {
        assert_eq!(cluster.until_phase(CLAIMS, name, "Bound").await["spec"]["volumeName"], name);
        cluster.until_phase(VOLUMES, name, "Bound").await;
    }
    assert_eq!(cluster.until_phase(CLAIMS, "lost", "Pending").await["spec"]["volumeName"], "lost");
    cluster.restore(at, json!({"kinds": ["pvc/kept", "pvc/rebound"]})).await.assert_all(&["Unchanged"]);

    // A volume that returns alone is reserved for its claim. Released, it could be reclaimed.
    cluster.remove(&format!("{CLAIMS}/lost")).await;
    cluster.restore(at, json!({"kinds": ["pv"]})).await.assert_all(&["Create", "Unchanged"]);
    assert_eq!(cluster.until_phase(VOLUMES, "lost", "Available").await["spec"]["claimRef"]["name"], "lost");
}

#[tokio::test]
async fn claim_returns_before_the_workload_that_owns_it() {
    let cluster = Cluster::with_controllers(&STORAGE_CONTROLLERS).await;
    let sets = "/apis/apps/v1/namespaces/web/statefulsets";
    let set = cluster.create(sets, deployment("db", "db")).await;
    cluster.bound_claim("data").await;
    cluster.merge(&format!("{CLAIMS}/data"), &owned_by(named("data"), &set)).await.expect(200);
    let at = cluster.revision();
    cluster.remove(&format!("{sets}/db")).await;
    cluster.remove(&format!("{CLAIMS}/data")).await;

    assert_eq!(
        cluster.restore(at, json!({})).await.lines(),
        ["Unchanged Namespace/web", "Create PersistentVolumeClaim/data", "Create StatefulSet/db"]
    );
    assert_eq!(cluster.until_phase(CLAIMS, "data", "Bound").await["metadata"]["ownerReferences"][0]["uid"], uid(&set));
}

#[tokio::test]
async fn finished_job_is_finished_from_its_first_revision() {
    let cluster = Cluster::with_controllers(&["job-controller", "serviceaccount-controller"]).await;
    let mut spec = pod_spec();
    spec["restartPolicy"] = "Never".into();
    cluster.create(JOBS, json!({"metadata": {"name": "migrate"}, "spec": {"template": {"spec": spec}}})).await;
    let pods = cluster.until(PODS, |pods| items(&pods["items"]).len() == 1).await;
    let pod = format!("{PODS}/{}", text(&pods["items"][0]["metadata"]["name"]));
    cluster.merge(&format!("{pod}/status"), &json!({"status": {"phase": "Succeeded"}})).await.expect(200);
    let finished = cluster.until(&format!("{JOBS}/migrate"), |job| job["status"]["completionTime"].is_string()).await;
    let at = cluster.revision();
    cluster.delete(&format!("{JOBS}/migrate?propagationPolicy=Background")).await.expect(200);
    cluster.remove(&pod).await;

    let mut jobs = cluster.watch(&format!("{JOBS}?watch=1&resourceVersion={}", cluster.revision())).await;
    assert_eq!(cluster.restore(at, json!({"kinds": ["jobs", "pods"]})).await.lines(), ["Create Job/migrate"]);
    assert_eq!(jobs.next().await.expect("an event")["object"]["status"], finished["status"]);
    cluster.restore(at, json!({"kinds": ["jobs"]})).await.assert_all(&["Unchanged"]);
}

#[tokio::test]
async fn bare_pod_returns_without_its_lost_node_and_a_dry_run_counts_on_its_account() {
    let cluster = Cluster::start().await;
    let accounts = "/api/v1/namespaces/web/serviceaccounts";
    cluster.create(accounts, named("default")).await;
    let mut spec = pod_spec();
    spec["nodeName"] = "lost".into();
    let spread = json!({"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {}, "matchLabelKeys": ["app"]});
    spec["topologySpreadConstraints"] = json!([spread]);
    let mut before = cluster.create(PODS, json!({"metadata": {"name": "bare", "labels": {"app": "a"}}, "spec": spec})).await;
    let at = cluster.revision();
    cluster.delete(&format!("{PODS}/bare?gracePeriodSeconds=0")).await.expect(200);
    cluster.remove(&format!("{accounts}/default")).await;

    for dry_run in [true, false] {
        cluster.restore(at, json!({"kinds": ["sa", "po"], "dryRun": dry_run})).await.assert_all(&["Create"]);
    }
    before["spec"].as_object_mut().expect("a spec").remove("nodeName");
    assert_eq!(cluster.get(&format!("{PODS}/bare")).await.body["spec"], before["spec"]);
    cluster.restore(at, json!({"kinds": ["po"]})).await.assert_all(&["Unchanged"]);
}

#[tokio::test]
async fn default_account_gets_its_old_uid_only_if_it_appeared_during_the_restore() {
    let cluster = Cluster::start().await;
    let (accounts, default) = ("/api/v1/namespaces/web/serviceaccounts", "/api/v1/namespaces/web/serviceaccounts/default");
    let old = cluster.create(accounts, named("default")).await;
    cluster.install_widgets().await;
    let at = cluster.revision();
    cluster.remove(default).await;
    let newer = cluster.create(accounts, named("default")).await;
    let report = cluster.restore(at, json!({"kinds": ["sa"]})).await;
    assert_eq!(report.message("default"), "it has a new uid, so its tokens of that moment stay invalid");
    assert_eq!(uid(&cluster.get(default).await.body), uid(&newer));

    // The restore waits for the definition to be established before it turns to the account.
    cluster.remove(default).await;
    cluster.remove(&format!("{DEFINITIONS}/widgets.example.com")).await;
    let controller = async {
        cluster.until(&format!("{DEFINITIONS}/widgets.example.com"), |definition| definition["spec"].is_object()).await;
        cluster.create(accounts, named("default")).await
    };
    let (report, placeholder) = tokio::join!(cluster.restore(at, json!({"kinds": ["crd", "sa"]})), controller);
    assert_eq!(report.lines(), ["Create CustomResourceDefinition/widgets.example.com", "Create ServiceAccount/default"]);
    assert_ne!(uid(&placeholder), uid(&old));
    assert_eq!(uid(&cluster.get(default).await.body), uid(&old));
}

#[tokio::test]
async fn restore_that_scales_a_stateful_set_down_retains_the_volumes() {
    let cluster = Cluster::with_controllers(&STORAGE_CONTROLLERS).await;
    let sets = "/apis/apps/v1/namespaces/web/statefulsets";
    let mut set = deployment("db", "db");
    let spec = json!({"resources": {"requests": {"storage": "1Gi"}}, "accessModes": ["ReadWriteOnce"]});
    set["spec"]["replicas"] = json!(1);
    set["spec"]["volumeClaimTemplates"] = json!([{"metadata": {"name": "data"}, "spec": spec}]);
    set["spec"]["persistentVolumeClaimRetentionPolicy"] = json!({"whenScaled": "Delete"});
    cluster.create(sets, set).await;
    let at = cluster.revision();
    cluster.merge(&format!("{sets}/db"), &json!({"spec": {"replicas": 2}})).await.expect(200);
    for name in ["data-db-0", "data-db-1"] {
        cluster.bound_claim(name).await;
        cluster.merge(&format!("{VOLUMES}/{name}"), &json!({"spec": {"persistentVolumeReclaimPolicy": "Delete"}})).await.expect(200);
    }

    for (dry_run, policy) in [(true, "Delete"), (false, "Retain")] {
        let report = cluster.restore(at, json!({"dryRun": dry_run})).await;
        assert!(report.message("db").starts_with(r#"scaling down deletes the claim "data-db-1", but"#), "{}", report.0);
        let kept = report.0["createdSince"].to_string();
        assert!(kept.contains("data-db-0") && !kept.contains("data-db-1"), "{kept}");
        for (name, policy) in [("data-db-0", "Delete"), ("data-db-1", policy)] {
            assert_eq!(cluster.get(&format!("{VOLUMES}/{name}")).await.body["spec"]["persistentVolumeReclaimPolicy"], policy);
        }
    }
}
