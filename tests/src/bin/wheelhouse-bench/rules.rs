//! How long a change of one EndpointSlice among many services takes to be a rule in a node's kernel.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use serde_json::{Value, json};
use tokio::runtime::{Builder, Runtime};
use wheelhouse_net::testing::{Namespace, can_run};
use wheelhouse_net::{Patch, Ruleset, nft};
use wheelhouse_proxy::{NodeFacts, Planner, ServiceFacts, SliceFacts};

use crate::figure::{Figure, percentile};

const SERVICES: usize = 10_000;
/// Changes that are timed.
const CHANGES: usize = 50;

pub fn run(_: &Runtime) -> Result<()> {
    if !can_run() {
        return Ok(());
    }
    // `nft` is started from the thread that is in the namespace.
    Namespace::new("rules").enter(|| Builder::new_current_thread().enable_all().build().context("a runtime")?.block_on(measure()))
}

async fn measure() -> Result<()> {
    let mut planner = Planner::new(&Default::default(), NodeFacts { name: "n1".into(), zone: None }, &["10.244.0.0/16".to_owned()], BTreeSet::new());
    let started = Instant::now();
    for number in 0..SERVICES {
        let service = service(number);
        planner.set_service(ServiceFacts::name_of(&service), ServiceFacts::of(&service));
        learn(&mut planner, &slice(number, 3))?;
    }
    planner.commit();
    nft::apply(&planner.rulesets().iter().map(Ruleset::render).collect::<String>()).await?;
    Figure::time(format!("rules_of_{SERVICES}_services"), started.elapsed()).print();
    let mut took: Vec<Duration> = Vec::with_capacity(CHANGES);
    for round in 0..CHANGES {
        let changed = slice(round * SERVICES / CHANGES, 2);
        let started = Instant::now();
        learn(&mut planner, &changed)?;
        nft::apply(&planner.commit().patches.each_ref().map(Patch::render).concat()).await?;
        took.push(started.elapsed());
    }
    Figure::time("slice_to_rule_p50", percentile(&took, 50)).print();
    Figure::time("slice_to_rule_p99", percentile(&took, 99)).print();
    Ok(())
}

fn service(number: usize) -> Service {
    let ip = format!("10.96.{}.{}", number / 250, number % 250 + 1);
    let object =
        json!({"metadata": {"namespace": "d", "name": format!("s{number}")}, "spec": {"clusterIP": ip, "clusterIPs": [ip], "ports": [{"port": 80}]}});
    serde_json::from_value(object).expect("a Service")
}

fn slice(number: usize, endpoints: usize) -> EndpointSlice {
    let endpoints: Vec<Value> =
        (0..endpoints).map(|n| json!({"addresses": [format!("10.{}.{}.{}", 200 + n, number / 250, number % 250 + 1)]})).collect();
    let object = json!({
        "addressType": "IPv4", "endpoints": endpoints, "ports": [{"name": "", "port": 8080, "protocol": "TCP"}],
        "metadata": {"namespace": "d", "name": format!("s{number}-1"), "labels": {"kubernetes.io/service-name": format!("s{number}")}},
    });
    serde_json::from_value(object).expect("an EndpointSlice")
}

fn learn(planner: &mut Planner, slice: &EndpointSlice) -> Result<()> {
    let service = SliceFacts::service_of(slice).context("the slice names its service")?;
    let name = slice.metadata.name.clone().context("the slice has a name")?;
    planner.set_slice(service, name, Some(SliceFacts::of(slice)));
    Ok(())
}
