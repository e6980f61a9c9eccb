//! A window upgrades a deprecated version, and no manifest undoes that.

use std::path::PathBuf;

use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_tests::unattended::{open_window, task, until_task};
use wheelhouse_tests::{Kubectl, Options, Service, clock, holds, until};

use super::{SOON, author_of_act, until_notified};

/// 2027-03-02, a day after v1.35 is deprecated.
const DEPRECATED: i64 = 1_803_945_600;

/// A service whose clocks can jump to that day. Its certificates stay valid for clients with the real time.
pub struct Calendar {
    pub service: Service,
    file: PathBuf,
}

impl Calendar {
    pub fn start() -> Self {
        let mut service = Service::stopped(Options::default());
        let file = service.data().join("clock");
        clock::set(&file, "+0");
        service.set_environment([clock::environment(&file), vec![("WHEELHOUSE_HEARTBEAT_SECONDS", "2".to_owned())]].concat());
        service.up();
        Self { service, file }
    }

    /// Returns the service's time, once all hosts are ready with it.
    pub fn deprecate(&self) -> Timestamp {
        let offset = (DEPRECATED - SystemClock.now().as_secs()).max(0);
        clock::set(&self.file, &format!("+{offset}"));
        let has_jumped = |host: &Value| holds(host, "Ready") && host["status"]["lastHeartbeat"].as_str() >= Some("2027-03-02");
        until("the clocks have jumped", SOON, || {
            self.service.operator().object(&["hosts"])["items"].as_array()?.iter().all(has_jumped).then_some(())
        });
        Timestamp::from_secs(SystemClock.now().as_secs() + offset)
    }
}

#[test]
fn window_upgrades_a_deprecated_version_once_and_its_manifest_stays_in_sync() {
    let calendar = Calendar::start();
    let tenant = calendar.service.tenant("first");
    let file = tenant.config().join("account.kubeconfig");
    let key = tenant.run(&["account", "kubeconfig", &format!("--save={}", file.display()), "-o", "json"]).json();
    let kubectl = Kubectl::with_kubeconfig(file);
    let mut manifest =
        json!({"apiVersion": "fleet.wheelhouse.dev/v1", "kind": "Cluster", "metadata": {"name": "shop"}, "spec": {"version": "v1.35"}});
    let send = |verb: &str, manifest: &Value| kubectl.feed(&[verb, "--server-side", "-f", "-"], &manifest.to_string());
    send("apply", &manifest).ok();
    tenant.run(&["cluster", "get", "shop", "--wait"]).ok();
    tenant.run(&["cluster", "settings", "shop", "maintenanceWindow=Sat 02:00-02:00 UTC"]).assert_refused("Sat 02:00-06:00 Europe/Berlin");

    let window = open_window(calendar.deprecate());
    manifest["spec"]["autoUpgrade"] = json!(["version"]);
    send("apply", &manifest).ok();
    until("the cluster says that it needs a window", SOON, || tenant.run(&["cluster", "get", "shop"]).out.contains("NoWindow").then_some(()));
    tenant.run(&["cluster", "settings", "shop", "maintenancePausedUntil=2100-01-01", &window]).ok();
    until_notified(&tenant, "UpgradeDue");
    until_task(&tenant, "shop", "version", "Skipped", "paused until 2100-01-01");
    assert!(task(&tenant, "shop", "next", "version")["message"].as_str().unwrap().contains("paused"));

    tenant.run(&["cluster", "settings", "shop", "--reset=maintenancePausedUntil"]).ok();
    until_task(&tenant, "shop", "version", "Done", "from v1.35 to v1.36");
    assert_eq!(task(&tenant, "shop", "next", "version")["message"], "v1.36 is not below the default version");
    assert_eq!(author_of_act(&tenant, "automatic, for autoUpgrade"), format!("key:{}", key["id"].as_str().unwrap()));
    tenant.run(&["cluster", "rollback", "shop"]).assert_refused("autoUpgrade");

    let upgrade = tenant.api().get("/v1/clusters/shop").json()["upgrade"].clone();
    for version in ["v1.35", "v1.36"] {
        manifest["spec"]["version"] = version.into();
        assert_eq!(send("diff", &manifest).code, i32::from(version == "v1.36"), "only the edit is a difference");
        send("apply", &manifest).ok();
        send("diff", &manifest).ok();
        let shown = kubectl.object(&["cluster", "shop"]);
        assert_eq!([&shown["spec"]["version"], &shown["status"]["version"]], [version, "v1.36"]);
    }
    assert_eq!(tenant.api().get("/v1/clusters/shop").json()["upgrade"], upgrade);
}
