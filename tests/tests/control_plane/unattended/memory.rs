//! Memory that the operator reserves for a cluster.

use serde_json::{Value, json};
use wheelhouse_tests::unattended::{annotate, operator};
use wheelhouse_tests::{Machine, Options, Request, Service, Tenant, observe, until};

use super::SOON;

const CONFIG_MAPS: &str = "/api/v1/namespaces/default/configmaps";

fn start(limit_mib: u32) -> Service {
    let environment = [("WHEELHOUSE_MEMORY_LIMIT_MIB", limit_mib), ("WHEELHOUSE_SIGNUPS_PER_HOUR", 100), ("WHEELHOUSE_HEARTBEAT_SECONDS", 2)];
    Service::start_with(Options { environment: environment.map(|(name, value)| (name, value.to_string())).into(), ..Options::default() })
}

fn until_reason(tenant: &Tenant, cluster: &str, reason: &str) {
    until(&format!("{cluster} reports {reason}"), SOON, || {
        let conditions = tenant.api().get(format!("/v1/clusters/{cluster}")).json()["conditions"].clone();
        observe(|| conditions.to_string());
        conditions.as_array()?.iter().find(|it| it["type"] == "MemoryReserved" && it["reason"] == reason).map(drop)
    });
}

#[test]
fn overbooked_reservation_says_so_and_moves_to_a_host_with_room() {
    let service = start(4000);
    let tenant = service.tenant("first");
    let mut machine = Machine::enrolled(&service, "host-d");
    machine.set("WHEELHOUSE_MEMORY_LIMIT_MIB", "1000");
    machine.run();
    until("host-c is cordoned", SOON, || (operator(&service, &["host", "cordon", "host-c"]).code == 0).then_some(()));
    tenant.run(&["cluster", "create", "shop", "--wait"]).ok();
    assert!(annotate(&service, &tenant, "shop", "reservedMemory=lots").err.contains("a size such as"));
    assert_ne!(tenant.api().send(&Request::new("PATCH", "/v1/clusters/shop/settings", r#"{"reservedMemory":"1Gi"}"#)).status, 200);

    annotate(&service, &tenant, "shop", "reservedMemory=1Gi").ok();
    until_reason(&tenant, "shop", "Overbooked");
    operator(&service, &["host", "uncordon", "host-c"]).ok();
    // A change of the Cluster saves the minute until it looks again.
    annotate(&service, &tenant, "shop", "reservedMemory=1025Mi").ok();
    until_reason(&tenant, "shop", "Reserved");
    until("three hosts report the reservation", SOON, || {
        (operator(&service, &["host", "list"]).out.matches("(1.0Gi reserved)").count() == 3).then_some(())
    });
    machine.stop();
}

#[test]
#[ignore = "fills three hosts; run by `make soak ARGS=unattended`"]
fn largest_cluster_writes_within_its_reservation_while_fifty_others_fill_the_hosts() {
    const OTHERS: usize = 50;
    let service = start(900);
    let tenants: Vec<Tenant> = (0..=OTHERS / 5).map(|number| service.tenant(&format!("t{number}"))).collect();
    let create = |number: usize| {
        let (tenant, name) = (&tenants[number / 5], format!("c{number}"));
        tenant.run(&["cluster", "create", &name, "--wait"]).ok();
        tenant.kubectl(&name).https()
    };
    let (others, shop) = ((0..OTHERS).map(create).collect::<Vec<_>>(), create(OTHERS));
    annotate(&service, &tenants[OTHERS / 5], "c50", "reservedMemory=100Mi").ok();
    until_reason(&tenants[OTHERS / 5], "c50", "Reserved");
    let map =
        |kib: usize| Request::new("POST", CONFIG_MAPS, json!({"metadata": {"generateName": "m-"}, "data": {"a": "x".repeat(kib << 10)}}).to_string());
    let mut written = 0;
    let mut shop_writes = |kib: usize| {
        let answer = shop.send(&map(kib));
        assert_eq!(answer.status, 201, "after {written} KiB: {}", answer.body);
        written += kib;
    };
    (0..50).for_each(|_| shop_writes(512));

    let mut rounds_with_refusals = 0;
    until("the others are refused in three rounds", 5 * SOON, || {
        let is_refused = |api: &wheelhouse_tests::Https| {
            shop_writes(16);
            api.send(&map(900)).body.contains("database space exceeded")
        };
        let refused = others.iter().map(is_refused).filter(|is_refused| *is_refused).count();
        observe(|| format!("{refused} were refused"));
        rounds_with_refusals += usize::from(refused > OTHERS / 2);
        (rounds_with_refusals == 3).then_some(())
    });
    (0..20).for_each(|_| shop_writes(512));
    let clusters: Value = service.operator().object(&["clusters", "-A"]);
    let stored = |cluster: &&Value| cluster["status"]["storedBytes"].as_u64();
    assert_eq!(clusters["items"].as_array().unwrap().iter().max_by_key(stored).unwrap()["metadata"]["name"], "c50");
    eprintln!("the reserved cluster wrote {} MiB without a refusal", written >> 10);
}
