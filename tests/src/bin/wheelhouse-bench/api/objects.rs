//! The request bodies. They are format strings, because building JSON trees would take CPU time from the servers.

use std::fmt::Write as _;

pub fn name(number: u64) -> String {
    format!("m-{number}")
}

pub fn named(kind: &str, name: &str) -> String {
    format!(r#"{{"apiVersion":"v1","kind":"{kind}","metadata":{{"name":"{name}"}}}}"#)
}

/// About 350 bytes: three labels and four settings.
pub fn small_map(number: u64) -> String {
    let (labels, token) = (labels(number), scramble(number));
    format!(
        r#"{{"apiVersion":"v1","kind":"ConfigMap","metadata":{{"name":"m-{number}","labels":{labels}}},"data":{{"LOG_LEVEL":"info","DATABASE_URL":"postgres://db.shop.svc:5432/orders","WORKERS":"8","REVISION":"{token:016x}"}}}}"#
    )
}

/// About 2 KiB: labels, annotations and two configuration files, with the quotes and line breaks that JSON must escape.
pub fn large_map(number: u64) -> String {
    let (labels, token) = (labels(number), scramble(number));
    let (mut routes, mut properties) = (String::new(), String::new());
    for line in 0..10 {
        let value = scramble(token ^ line);
        let (id, port, timeout) = (value >> 40, 8000 + value % 1000, value % 60);
        let _ = write!(routes, r#"- path: \"/api/v1/{id:06x}\"\n  backend: service-{line}.shop.svc.cluster.local:{port}\n  timeout: {timeout}s\n"#);
        let _ = write!(properties, r"shop.feature.flag{line}.rollout.salt={value:016x}\n");
    }
    format!(
        r#"{{"apiVersion":"v1","kind":"ConfigMap","metadata":{{"name":"m-{number}","labels":{labels},"annotations":{{"meta.helm.sh/release-name":"shop","meta.helm.sh/release-namespace":"shop","checksum/config":"{token:016x}"}}}},"data":{{"LOG_LEVEL":"info","routes.yaml":"{routes}","application.properties":"{properties}"}}}}"#
    )
}

/// A typical web server's pod: one container with a port, variables, resources, two probes and a volume.
pub fn pod(number: u64) -> String {
    pod_for("default-scheduler", number)
}

/// The same pod for a scheduler that does not run, so that it stays pending.
pub fn pending_pod(number: u64) -> String {
    pod_for("absent", number)
}

fn pod_for(scheduler: &str, number: u64) -> String {
    const CONTAINER: &str = concat!(
        r#"{"name":"web","image":"registry.example.com/shop/web:1.42.0","args":["--listen=:8080","--config=/etc/web/routes.yaml"],"#,
        r#""ports":[{"name":"http","containerPort":8080}],"#,
        r#""env":[{"name":"LOG_LEVEL","value":"info"},{"name":"POD_NAME","valueFrom":{"fieldRef":{"fieldPath":"metadata.name"}}}],"#,
        r#""resources":{"requests":{"cpu":"100m","memory":"128Mi"},"limits":{"memory":"256Mi"}},"#,
        r#""readinessProbe":{"httpGet":{"path":"/readyz","port":"http"}},"livenessProbe":{"httpGet":{"path":"/livez","port":"http"}},"#,
        r#""securityContext":{"allowPrivilegeEscalation":false,"runAsNonRoot":true},"volumeMounts":[{"name":"config","mountPath":"/etc/web"}]}"#,
    );
    let labels = labels(number);
    format!(
        r#"{{"apiVersion":"v1","kind":"Pod","metadata":{{"name":"m-{number}","labels":{labels}}},"spec":{{"schedulerName":"{scheduler}","containers":[{CONTAINER}],"volumes":[{{"name":"config","configMap":{{"name":"web"}}}}]}}}}"#
    )
}

/// A ready node with room for 110 such pods, in one of three zones.
pub fn node(number: u64, now: &str) -> String {
    const ROOM: &str = r#"{"cpu":"16","memory":"64Gi","pods":"110","ephemeral-storage":"100Gi"}"#;
    let zone = number % 3;
    format!(
        r#"{{"apiVersion":"v1","kind":"Node","metadata":{{"name":"m-{number}","labels":{{"kubernetes.io/hostname":"m-{number}","kubernetes.io/os":"linux","topology.kubernetes.io/zone":"zone-{zone}"}}}},"status":{{"capacity":{ROOM},"allocatable":{ROOM},"conditions":[{{"type":"Ready","status":"True","reason":"KubeletReady","lastHeartbeatTime":"{now}","lastTransitionTime":"{now}"}}]}}}}"#
    )
}

fn labels(number: u64) -> String {
    format!(r#"{{"app.kubernetes.io/name":"web","app.kubernetes.io/instance":"shop-{}","app.kubernetes.io/managed-by":"Helm"}}"#, number % 50)
}

/// Gives each object different content, the same in every run.
fn scramble(number: u64) -> u64 {
    (number + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29)
}
