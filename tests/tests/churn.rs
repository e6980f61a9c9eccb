//! Clusters that come and go leave nothing: no memory, handles, tasks, series or disk, and no byte that anybody could read.
//!
//! `WHEELHOUSE_CYCLES` says how many clusters are made and deleted (12).

use std::path::{Path, PathBuf};
use std::time::Duration;

use wheelhouse_tests::{Process, Request, Service, Tenant, observe, until};

/// Enough to tell a leak of a task or a handle per cluster from noise; memory shows in `make soak`'s hundred.
const CYCLES: usize = 12;

/// The first clusters fill caches, pools and allocators' arenas.
const WARM_UP: usize = 4;

const HOSTS: [&str; 3] = ["host-a", "host-b", "host-c"];

/// Connections between hosts and from endpoints come and go.
const STRAY_FILES: usize = 12;
const STRAY_TASKS: usize = 24;

/// The pool of blocking threads grows with the machine's load, and any regular work keeps its threads. A leak would add one for each cycle.
const STRAY_THREADS: usize = 8;

/// What a host may have grown by, whatever the number of cycles: the system's own objects keep some minutes of history. The store's write-ahead log
/// and memtables alone come and go by some MiB. A cluster is some 2 MiB at each of its hosts, so a hundred that stay would be far above.
const GROWN_MEMORY: u64 = 48 << 20;
const GROWN_DISK: u64 = 48 << 20;

/// A deleted cluster's last connections and files are gone by then.
const SETTLED: Duration = Duration::from_secs(30);

/// In a Secret and nowhere else.
const MARKER: &str = "a-plain-text-that-must-not-lie-on-any-disk";

#[derive(Clone, Copy, Debug, Default)]
struct Uses {
    memory: u64,
    files: usize,
    threads: usize,
    tasks: usize,
    disk: u64,
}

#[test]
fn deleted_clusters_leave_nothing() {
    let service = Service::start();
    let tenant = service.tenant("first");
    let cycles = std::env::var("WHEELHOUSE_CYCLES").map_or(CYCLES, |text| text.parse().expect("WHEELHOUSE_CYCLES is a number"));
    for n in 0..WARM_UP {
        cycle(&service, &tenant, n == 0);
    }
    let before = HOSTS.map(|host| uses(&service, host));
    for _ in 0..cycles {
        cycle(&service, &tenant, false);
    }
    let same = |after: &[Uses; 3]| {
        before.iter().zip(after).all(|(before, after)| {
            after.files <= before.files + STRAY_FILES
                && after.threads <= before.threads + STRAY_THREADS
                && after.tasks <= before.tasks + STRAY_TASKS
                && after.memory <= before.memory + GROWN_MEMORY
                && after.disk <= before.disk + GROWN_DISK
        })
    };
    let after = until(&format!("nothing is left of {cycles} deleted clusters"), SETTLED, || {
        let after = HOSTS.map(|host| uses(&service, host));
        observe(|| format!("{before:?} -> {after:?}"));
        Some(after).filter(same)
    });
    for (host, (before, after)) in HOSTS.iter().zip(before.iter().zip(&after)) {
        eprintln!("{host} over {cycles} cycles: {before:?} -> {after:?}");
    }
    a_suspended_tenant_is_refused(&service);
    a_deleted_tenant_is_gone(&service, &tenant);
}

/// At once by the tenant API, and by its clusters as soon as their hosts have heard of it; resumed, everything is as it was.
fn a_suspended_tenant_is_refused(service: &Service) {
    let (tenant, operator) = (service.tenant("second"), service.operator());
    tenant.run(&["cluster", "create", "kept", "--wait=2m"]).ok();
    let kubectl = tenant.kubectl("kept");
    kubectl.run(&["create", "configmap", "kept"]).ok();
    let id = tenant.api().get("/v1/tenants/me").json()["id"].as_str().expect("a tenant has an id").to_owned();
    let suspend = |suspended: bool| {
        let patch = format!(r#"{{"spec":{{"suspended":{suspended}}}}}"#);
        operator.run(&["patch", "tenant", &id, "--type=merge", "-p", &patch]).ok();
    };
    suspend(true);
    let refused = tenant.api().get("/v1/clusters");
    assert!(refused.status == 403 && refused.body.contains("/problems/suspended"), "{refused:?}");
    assert_eq!(tenant.api().get("/v1/tenants/me").json()["suspended"], true);
    until("its cluster does not answer", SETTLED, || (kubectl.run(&["get", "ns", "--request-timeout=2s"]).code != 0).then_some(()));
    suspend(false);
    until("its cluster answers again", SETTLED, || {
        (kubectl.run(&["get", "configmap", "kept", "-o", "name", "--request-timeout=2s"]).code == 0).then_some(())
    });
}

/// Its key is refused at once, its clusters' credentials as soon as the hosts have heard of it, and its data goes.
fn a_deleted_tenant_is_gone(service: &Service, tenant: &Tenant) {
    tenant.run(&["cluster", "create", "last", "--wait=2m"]).ok();
    let id = tenant.run(&["cluster", "get", "last", "-o", "json"]).json()["id"].as_str().expect("an id").to_owned();
    let (kubectl, api) = (tenant.kubectl("last"), tenant.api());
    let answer = api.send(&Request::new("DELETE", "/v1/tenants/me", ""));
    assert_eq!(answer.status, 202, "{answer:?}");
    assert_eq!(api.get("/v1/tenants/me").status, 401);
    until("its cluster does not answer", SETTLED, || (kubectl.run(&["get", "ns", "--request-timeout=2s"]).code != 0).then_some(()));
    until("its data is destroyed", SETTLED, || (!HOSTS.iter().any(|host| holds_replica(service, host, &id))).then_some(()));
    let operator = service.operator();
    until("nothing of it is left in the system", SETTLED, || {
        let left = operator.run(&["get", "tenants,clusters,controlplanereplicas,namespaces", "-A", "-o", "name"]).ok();
        // The second tenant has one of each.
        (left.lines().filter(|line| line.starts_with("tenant.")).count() == 1 && !left.contains(&id)).then_some(())
    });
}

/// One cluster's life. The thorough look at the disk takes as long as the cycle.
fn cycle(service: &Service, tenant: &Tenant, look: bool) {
    tenant.run(&["cluster", "create", "brief", "--wait=2m"]).ok();
    let id = tenant.run(&["cluster", "get", "brief", "-o", "json"]).json()["id"].as_str().expect("an id").to_owned();
    let kubectl = tenant.kubectl("brief");
    kubectl.run(&["create", "secret", "generic", "marked", &format!("--from-literal=k={MARKER}")]).ok();
    if look {
        assert_eq!(files_with(&service.data(), MARKER), Vec::<PathBuf>::new(), "a Secret lies on disk unsealed");
    }
    tenant.run(&["cluster", "delete", "brief", "--yes", "--wait=2m"]).ok();
    until("every host has destroyed its replica", SETTLED, || {
        let left = HOSTS.iter().any(|host| service.data().join(host).join(format!("audit/{id}")).exists() || holds_replica(service, host, &id));
        (!left).then_some(())
    });
    for host in HOSTS {
        let page = service.metrics(host);
        assert!(!page.contains(&id), "{host} still shows series of {id}");
    }
    if look {
        assert_eq!(files_with(&service.data(), MARKER), Vec::<PathBuf>::new());
        // The store's own files name ranges of keys, whose values nobody can open any more, and the system's audit log says who deleted what.
        until("no file names the deleted cluster", SETTLED, || {
            let mut named = files_with(&service.data(), &id);
            named.retain(|path| !path.iter().any(|part| part == "db") && !path.iter().any(|part| part == "system"));
            observe(|| format!("{named:?}"));
            named.is_empty().then_some(())
        });
    }
}

fn holds_replica(service: &Service, host: &str, id: &str) -> bool {
    let entries = std::fs::read_dir(service.data().join(host).join("replicas")).expect("a host has a folder of replicas");
    entries.flatten().any(|entry| entry.file_name().to_string_lossy().starts_with(id))
}

fn uses(service: &Service, host: &str) -> Uses {
    let process = Process::of_host(&service.data(), host).expect("the host runs");
    let handles = process.handles().expect("Linux counts handles");
    let line = service.metrics(host).lines().find_map(|line| line.strip_prefix("wheelhouse_host_tasks ").map(str::to_owned));
    Uses {
        memory: process.memory().expect("Linux counts memory").rss,
        files: handles.files,
        threads: handles.threads,
        tasks: line.expect("tasks are counted").parse::<f64>().expect("a number") as usize,
        disk: size(&service.data().join(host)),
    }
}

/// Every file below a folder. What goes while one looks is gone.
fn files(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
        match entry.file_type() {
            Ok(kind) if kind.is_dir() => found.extend(files(&entry.path())),
            Ok(_) => found.push(entry.path()),
            Err(_) => {}
        }
    }
    found
}

fn size(folder: &Path) -> u64 {
    files(folder).iter().filter_map(|path| path.metadata().ok()).map(|metadata| metadata.len()).sum()
}

/// Files that hold a text, processes' own logs aside.
fn files_with(data: &Path, text: &str) -> Vec<PathBuf> {
    let logs = data.join("logs");
    let holds = |path: &PathBuf| std::fs::read(path).is_ok_and(|bytes| bytes.windows(text.len()).any(|window| window == text.as_bytes()));
    files(data).into_iter().filter(|path| !path.starts_with(&logs)).filter(holds).collect()
}
