//! Node groups on an emulated EC2: what a tenant sees, and that no machine is lost or made twice whatever goes wrong on the way.
//!
//! moto makes instances run at once and never gives one up by itself. It has no client tokens (the proxy keeps that promise), no capacity, no throttling, no scheduled
//! events, no console of a real boot and no late answers: the proxy plays those. Spot prices and interruptions, encryption, the metadata service and user data that
//! really boots are not tested here.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod accounts;
mod common;
mod documented;
mod volumes;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use aws_config::stalled_stream_protection::StalledStreamProtectionConfig;
use aws_config::{BehaviorVersion, Region};
use aws_sdk_ec2::config::{Credentials, SharedCredentialsProvider};
use aws_sdk_ec2::types::{InstanceStateName, Tag};
use aws_smithy_types::retry::RetryConfig;
use common::{Fault, Moto};
use serde_json::json;
use wheelhouse_ec2::config::Settings;
use wheelhouse_ec2::http::Http;
use wheelhouse_ec2::provider::Ec2;
use wheelhouse_ec2::tags;
use wheelhouse_kinds::fleet::node_group::{NodeGroupStatus, reason, state};
use wheelhouse_kinds::view::Key;
use wheelhouse_node_groups::controller::{Controller, Next, Strays};
use wheelhouse_node_groups::testing::{MemoryCluster, MemoryRecords, Shifted, group};
use wheelhouse_node_groups::world::{BudgetSeen, Memory, NodeSeen, PodSeen};

/// Rounds after which a group that has not settled never will.
const ROUNDS: usize = 60;

struct Bench {
    moto: Moto,
    config: aws_config::SdkConfig,
    ec2: aws_sdk_ec2::Client,
    controller: Controller,
    records: MemoryRecords,
    cluster: MemoryCluster,
    clock: Arc<Shifted>,
    memory: Memory,
    image: String,
    subnets: Vec<String>,
    groups: usize,
}

impl Bench {
    async fn new() -> Option<Self> {
        let clock = Arc::new(Shifted::default());
        let moto = Moto::start(Arc::clone(&clock)).await?;
        let credentials = Credentials::new("test", "test", None, None, "test");
        let config = aws_config::SdkConfig::builder()
            .behavior_version(BehaviorVersion::v2026_01_12())
            .http_client(Http::new(b"").unwrap())
            .region(Region::new("us-east-1"))
            .credentials_provider(SharedCredentialsProvider::new(credentials))
            // What is tested is what comes after the SDK has given up.
            .retry_config(RetryConfig::disabled())
            .stalled_stream_protection(StalledStreamProtectionConfig::disabled())
            .endpoint_url(&moto.url)
            .build();
        let ec2 = aws_sdk_ec2::Client::new(&config);
        let image = ec2.describe_images().owners("amazon").send().await.unwrap().images()[0].image_id().unwrap().to_owned();
        let subnets = ec2.describe_subnets().send().await.unwrap();
        let subnets: Vec<String> = subnets.subnets().iter().take(2).map(|subnet| subnet.subnet_id().unwrap().to_owned()).collect();
        let settings = Settings {
            service: "test".into(),
            subnets: subnets[..1].to_vec(),
            image: image.clone(),
            node_binary_url: "https://example.com/wheelhouse-node".into(),
            ..Settings::default()
        };
        let (records, cluster) = (MemoryRecords::default(), MemoryCluster::default());
        let controller = Controller {
            records: Arc::new(records.clone()),
            clusters: Arc::new(cluster.clone()),
            provider: Arc::new(Ec2::new(ec2.clone(), settings).with_identity("production".into())),
            clock: clock.clone(),
        };
        Some(Self { moto, config, ec2, controller, records, cluster, clock, memory: Memory::default(), image, subnets, groups: 0 })
    }

    /// A new group, and a controller that knows nothing.
    fn group(&mut self, spec: serde_json::Value) -> Key {
        self.groups += 1;
        self.moto.calm();
        self.memory = Memory::default();
        self.cluster.change(|state| *state = Default::default());
        let mut all = json!({"clusterRef": "demo", "instanceTypes": ["t3.micro"]});
        for (field, value) in spec.as_object().unwrap() {
            all[field] = value.clone();
        }
        self.records.put(group("demo.workers", &format!("uid-{}", self.groups), all))
    }

    fn uid(&self) -> String {
        format!("uid-{}", self.groups)
    }

    fn status(&self, key: &Key) -> NodeGroupStatus {
        self.records.get(key).and_then(|group| group.status).unwrap_or_default()
    }

    fn blockers(&self, key: &Key) -> Vec<String> {
        self.status(key).blocked_by.into_iter().map(|blocker| blocker.reason).collect()
    }

    /// The group's instances that are not over, with their ordinals; asked behind the proxy's back, but for its counts.
    async fn living(&self) -> Vec<(String, i64)> {
        let filter = tags::filter(&format!("tag:{}", tags::UID), &self.uid());
        let answer = loop {
            // Faults are for the controller.
            if let Ok(answer) = self.ec2.describe_instances().filters(filter.clone()).send().await {
                break answer;
            }
        };
        let all = answer.reservations().iter().flat_map(|reservation| reservation.instances());
        let living =
            all.filter(|i| !matches!(i.state().and_then(|s| s.name()), Some(InstanceStateName::Terminated | InstanceStateName::ShuttingDown)));
        let mut living: Vec<_> = living
            .map(|i| (i.instance_id().unwrap().to_owned(), tags::of(i.tags(), tags::ORDINAL).unwrap_or_default().parse().unwrap_or(0)))
            .collect();
        living.sort_by_key(|(_, ordinal)| *ordinal);
        living
    }

    /// Every running instance becomes a ready node, and nodes of others are not ready any more.
    async fn machines_join(&self) {
        let living: BTreeSet<String> = self.living().await.into_iter().map(|(id, _)| id).collect();
        self.cluster.change(|state| {
            for id in &living {
                let fresh = || NodeSeen { name: id.clone(), ready: true, created: 1, ..NodeSeen::default() };
                state.nodes.entry(id.clone()).or_insert_with(fresh);
            }
            for node in state.nodes.values_mut().filter(|node| !living.contains(&node.name)) {
                node.ready = false;
            }
            state.now = wheelhouse_base::Clock::now(&*self.clock);
        });
    }

    async fn round(&mut self, key: &Key) -> Next {
        let now = wheelhouse_base::Clock::now(&*self.clock);
        self.cluster.change(|state| state.now = now);
        self.controller.round(key, &mut self.memory).await
    }

    /// Rounds, with machines that join, until the group is as its spec says.
    async fn settle(&mut self, key: &Key) {
        for _ in 0..ROUNDS {
            let next = self.round(key).await;
            self.machines_join().await;
            if matches!(next, Next::Settled(_)) {
                return;
            }
            self.clock.advance(Duration::from_secs(6));
        }
        panic!("it does not settle: {:?}\n{:?}", self.status(key), self.moto.rules.lock().actions);
    }

    async fn delete(&mut self, key: &Key) {
        self.records.delete(key);
        for _ in 0..ROUNDS {
            if self.round(key).await == Next::Gone && self.records.get(key).is_none() {
                return;
            }
            self.clock.advance(Duration::from_secs(5));
        }
        panic!("it does not go: {:?}", self.status(key));
    }

    async fn templates(&self) -> usize {
        self.ec2.describe_launch_templates().send().await.unwrap().launch_templates().len()
    }
}

fn size(key: &Key, bench: &Bench, min: i64, desired: i64, max: i64) {
    bench.records.edit(key, |group| (group.spec.min, group.spec.max) = (min, Some(max)));
    bench.records.resize(key, desired);
}

#[tokio::test(flavor = "multi_thread")]
async fn node_groups_on_an_emulated_ec2() {
    let Some(mut bench) = Bench::new().await else { return };
    a_life(&mut bench).await;
    deleting_the_cluster_terminates_its_instances(&mut bench).await;
    places_and_capacity(&mut bench).await;
    what_a_tenant_may_not_name(&mut bench).await;
    machines_that_never_join(&mut bench).await;
    budgets_and_events(&mut bench).await;
    killed_at_each_step(&mut bench).await;
    trouble_that_passes(&mut bench).await;
    nodes_get_their_cloud_identity(&mut bench).await;
    suspension_stops_and_starts_the_same_instances(&mut bench).await;
    volumes::a_machine_with_a_volume_is_restarted_retained_and_brought_back(&mut bench).await;
    volumes::a_silent_node_gets_a_token_in_its_user_data(&mut bench).await;
    volumes::only_the_groups_own_service_adopts_and_terminates(&mut bench).await;
    strays(&mut bench).await;
}

async fn a_life(bench: &mut Bench) {
    let key = bench.group(json!({"desired": 2, "max": 4, "labels": {"a": "b"}, "diskGiB": 30}));
    bench.settle(&key).await;
    assert_eq!(bench.living().await.iter().map(|(_, ordinal)| *ordinal).collect::<Vec<_>>(), [1, 2]);
    assert_eq!(state(&bench.records.get(&key).unwrap()), "Ready");
    let first = bench.living().await[0].0.clone();
    let answer = bench.ec2.describe_instances().instance_ids(&first).send().await.unwrap();
    let instance = answer.reservations()[0].instances()[0].clone();
    for (tag, value) in [(tags::SERVICE, "test"), (tags::TENANT, "t"), (tags::CLUSTER, "demo"), (tags::GROUP, "workers"), (tags::UID, "uid-1")] {
        assert_eq!(tags::of(instance.tags(), tag), Some(value), "{tag}");
    }
    let name = "wheelhouse-uid-1";
    let versions = bench.ec2.describe_launch_template_versions().launch_template_name(name).send().await.unwrap();
    let data = versions.launch_template_versions()[0].launch_template_data().unwrap().clone();
    let user_data = base64::Engine::decode(&base64::engine::general_purpose::STANDARD, data.user_data().unwrap()).unwrap();
    let user_data = String::from_utf8(user_data).unwrap();
    assert!(user_data.contains("abc001.0123456789abcdef") && user_data.contains("wheelhouse.dev/node-group=workers,a=b"), "{user_data}");
    assert_eq!(data.block_device_mappings()[0].ebs().unwrap().volume_size(), Some(30));

    size(&key, bench, 1, 4, 4);
    bench.settle(&key).await;
    assert_eq!(bench.living().await.len(), 4, "scaled up");
    size(&key, bench, 1, 1, 4);
    bench.settle(&key).await;
    assert_eq!(bench.living().await.len(), 1, "scaled down");
    assert_eq!(bench.cluster.change(|state| state.nodes.len()), 1, "their nodes went with them");

    let before = bench.living().await;
    bench.records.edit(&key, |group| group.spec.instance_types = vec!["t3.small".into()]);
    bench.settle(&key).await;
    let after = bench.living().await;
    assert!(after.len() == 1 && after != before, "replaced");
    assert_eq!(bench.status(&key).instances[0].instance_type, "t3.small");

    // Somebody ends it by hand, and another is stopped.
    bench.ec2.terminate_instances().instance_ids(&after[0].0).send().await.unwrap();
    bench.settle(&key).await;
    let again = bench.living().await;
    assert!(again.len() == 1 && again != after);
    bench.ec2.stop_instances().instance_ids(&again[0].0).send().await.unwrap();
    for _ in 0..3 {
        bench.round(&key).await;
    }
    bench.settle(&key).await;
    assert_eq!((bench.state(&again[0].0).await, bench.living().await), (InstanceStateName::Running, again), "a stopped machine is started");

    bench.delete(&key).await;
    assert_eq!((bench.living().await.len(), bench.templates().await), (0, 0), "nothing is left");
}

async fn deleting_the_cluster_terminates_its_instances(bench: &mut Bench) {
    let key = bench.group(json!({"desired": 2}));
    bench.settle(&key).await;
    assert_eq!(bench.living().await.len(), 2);
    // The garbage collector deletes the groups of a deleted cluster.
    bench.cluster.change(|state| state.gone = true);
    bench.delete(&key).await;
    assert_eq!((bench.living().await.len(), bench.templates().await), (0, 0));
}

async fn nodes_get_their_cloud_identity(bench: &mut Bench) {
    let key = bench.group(json!({"desired": 1, "instanceTypes": ["m6g.xlarge", "m6g.large"]}));
    bench.settle(&key).await;
    let machine = bench.status(&key).instances.remove(0);
    bench.cluster.change(|state| state.nodes.get_mut(&machine.id).unwrap().uninitialized = true);
    bench.round(&key).await;
    let (provider_id, labels) = bench.cluster.change(|state| state.initialized[&machine.id].clone());
    assert_eq!(provider_id, format!("aws:///{}/{}", machine.zone, machine.id));
    assert_eq!(labels.values().collect::<Vec<_>>(), ["m6g.xlarge", "us-east-1", machine.zone.as_str()]);

    let group = bench.records.get(&key).unwrap();
    let shape = bench.controller.provider.shape(&wheelhouse_node_groups::provider::Owner::of(&group), &group.spec).await.unwrap();
    assert_eq!((shape.cpus, shape.memory >> 30, shape.placements.len()), (2, 7, 1), "the smaller type, in the one default subnet");
    assert_eq!((&shape.placements[0]["kubernetes.io/arch"], &shape.placements[0]["topology.kubernetes.io/zone"]), (&"arm64".into(), &machine.zone));
    bench.delete(&key).await;
}

async fn suspension_stops_and_starts_the_same_instances(bench: &mut Bench) {
    let key = bench.group(json!({"desired": 2}));
    bench.settle(&key).await;
    let before = bench.living().await;
    for (suspended, expected) in [(true, InstanceStateName::Stopped), (false, InstanceStateName::Running)] {
        bench.cluster.change(|state| state.suspended = suspended);
        bench.settle(&key).await;
        assert_eq!(bench.living().await, before);
        let answer = bench.ec2.describe_instances().instance_ids(&before[0].0).send().await.unwrap();
        assert_eq!(answer.reservations()[0].instances()[0].state().unwrap().name(), Some(&expected));
    }
    bench.delete(&key).await;
}

async fn places_and_capacity(bench: &mut Bench) {
    let key = bench.group(json!({"desired": 1, "max": 1, "instanceTypes": ["t3.micro", "t3.small"]}));
    bench.moto.next("RunInstances", Fault::Refuse(500, "InsufficientInstanceCapacity"));
    bench.settle(&key).await;
    assert_eq!(bench.status(&key).instances[0].instance_type, "t3.small", "the next type has room");
    bench.delete(&key).await;

    let key = bench.group(json!({"desired": 1, "max": 1, "instanceTypes": ["t3.micro", "t3.small"]}));
    for _ in 0..2 {
        bench.moto.next("RunInstances", Fault::Refuse(500, "InsufficientInstanceCapacity"));
    }
    for _ in 0..8 {
        bench.round(&key).await;
    }
    assert_eq!(bench.blockers(&key), [reason::INSUFFICIENT_CAPACITY]);
    bench.clock.advance(Duration::from_secs(61));
    bench.settle(&key).await;
    assert_eq!(bench.living().await.len(), 1, "there is room again");
    bench.delete(&key).await;

    let key = bench.group(json!({"desired": 1, "max": 1}));
    bench.moto.next("RunInstances", Fault::Refuse(403, "UnauthorizedOperation"));
    for _ in 0..6 {
        bench.round(&key).await;
    }
    assert!(bench.status(&key).blocked_by.iter().any(|b| b.reason == reason::PROVIDER_REFUSED && b.message.contains("UnauthorizedOperation")));
    bench.clock.advance(Duration::from_secs(60));
    bench.settle(&key).await;
    bench.delete(&key).await;
}

async fn what_a_tenant_may_not_name(bench: &mut Bench) {
    let foreign = bench.subnets[1].clone();
    let tag = |tenant: &str| Tag::builder().key(tags::TENANT).value(tenant).build();
    for tenant in [None, Some("somebody-else")] {
        if let Some(tenant) = tenant {
            bench.ec2.create_tags().resources(&foreign).tags(tag(tenant)).send().await.unwrap();
        }
        let key = bench.group(json!({"desired": 1, "max": 1, "subnets": [foreign]}));
        for _ in 0..4 {
            bench.round(&key).await;
        }
        assert_eq!((bench.blockers(&key), bench.living().await.len()), (vec![reason::NOT_ALLOWED.to_owned()], 0), "{tenant:?}");
        bench.delete(&key).await;
    }
    bench.ec2.create_tags().resources(&foreign).tags(tag("t")).send().await.unwrap();
    let key = bench.group(json!({"desired": 1, "max": 1, "subnets": [foreign]}));
    bench.settle(&key).await;
    bench.delete(&key).await;

    let other = bench.ec2.describe_images().owners("amazon").send().await.unwrap();
    let other = other.images().iter().find_map(|image| image.image_id().filter(|id| *id != bench.image)).unwrap().to_owned();
    let key = bench.group(json!({"desired": 1, "max": 1, "image": other}));
    for _ in 0..4 {
        bench.round(&key).await;
    }
    assert_eq!(bench.blockers(&key), [reason::NOT_ALLOWED]);
    bench.delete(&key).await;
}

async fn machines_that_never_join(bench: &mut Bench) {
    let key = bench.group(json!({"desired": 1, "max": 1, "joinDeadlineSeconds": 60}));
    let console = base64::Engine::encode(&base64::engine::general_purpose::STANDARD, "curl: (6) Could not resolve host\n");
    let answer = format!("<GetConsoleOutputResponse><instanceId>i</instanceId><output>{console}</output></GetConsoleOutputResponse>");
    bench.moto.rules.lock().instead.insert("GetConsoleOutput", answer);
    for _ in 0..5 {
        bench.round(&key).await;
    }
    let first = bench.living().await;
    assert_eq!(first.len(), 1);
    bench.clock.advance(Duration::from_secs(50));
    for _ in 0..4 {
        bench.round(&key).await;
    }
    assert_eq!(bench.living().await, first, "it has its minute");
    bench.clock.advance(Duration::from_secs(11));
    for _ in 0..4 {
        bench.round(&key).await;
    }
    assert_eq!(bench.living().await.len(), 0, "given up, and the next one waits");
    let status = bench.status(&key);
    let blocker = status.blocked_by.iter().find(|blocker| blocker.reason == reason::JOIN_DEADLINE_EXCEEDED).unwrap();
    assert!(blocker.message.contains(&first[0].0) && blocker.message.contains("Could not resolve host"), "{}", blocker.message);
    bench.clock.advance(Duration::from_secs(31));
    bench.settle(&key).await;
    assert!(bench.status(&key).blocked_by.is_empty() && bench.living().await.len() == 1);
    bench.delete(&key).await;
}

async fn budgets_and_events(bench: &mut Bench) {
    let key = bench.group(json!({"desired": 1, "max": 2}));
    bench.settle(&key).await;
    let node = bench.living().await[0].0.clone();
    bench.cluster.change(|state| {
        let pod = PodSeen {
            namespace: "default".into(),
            name: "web-0".into(),
            node: node.clone(),
            ending: false,
            unhealthy: false,
            budgets: ["web".to_owned()].into(),
        };
        state.pods.insert("web-0".into(), pod);
        state.budgets.push(BudgetSeen { namespace: "default".into(), name: "web".into(), allowed: 0, healthy: 1, desired: 1 });
    });
    size(&key, bench, 0, 0, 2);
    for _ in 0..4 {
        bench.round(&key).await;
    }
    assert_eq!((bench.blockers(&key), bench.living().await.len()), (vec![reason::BLOCKED_BY_DISRUPTION_BUDGET.to_owned()], 1));
    bench.cluster.change(|state| state.budgets[0].allowed = 1);
    bench.settle(&key).await;
    assert_eq!(bench.living().await.len(), 0);

    size(&key, bench, 0, 1, 2);
    bench.settle(&key).await;
    let retired = bench.living().await[0].0.clone();
    let answer = format!(
        "<DescribeInstanceStatusResponse><instanceStatusSet><item><instanceId>{retired}</instanceId><eventsSet><item><code>instance-retirement</code>\
         <description>d</description><notBefore>2020-01-01T00:00:00.000Z</notBefore></item></eventsSet></item></instanceStatusSet></DescribeInstanceStatusResponse>"
    );
    bench.moto.rules.lock().instead.insert("DescribeInstanceStatus", answer);
    for _ in 0..4 {
        bench.round(&key).await;
    }
    bench.moto.calm();
    bench.settle(&key).await;
    let living = bench.living().await;
    assert!(living.len() == 1 && living[0].0 != retired, "replaced before EC2 takes it");
    bench.delete(&key).await;
}

/// The controller dies before or after its first, second … request to EC2 has been carried out; the next one knows nothing but what is written.
async fn killed_at_each_step(bench: &mut Bench) {
    for fault in [Fault::LoseRequest, Fault::LoseAnswer] {
        let mut at = 0;
        loop {
            at += 1;
            let key = bench.group(json!({"desired": 2, "max": 3}));
            bench.moto.rules.lock().from = Some((at, fault.clone()));
            for _ in 0..3 {
                bench.round(&key).await;
            }
            let reached = bench.moto.rules.lock().seen >= at;
            for _ in 0..10 {
                if bench.moto.rules.lock().seen >= at {
                    break;
                }
                bench.round(&key).await;
            }
            bench.moto.rules.lock().from = None;
            // Another controller, a while later; it may not see at once what was made.
            bench.memory = Memory::default();
            bench.clock.advance(Duration::from_secs(5));
            bench.moto.rules.lock().blind = 1;
            bench.settle(&key).await;
            let ordinals: Vec<i64> = bench.living().await.into_iter().map(|(_, ordinal)| ordinal).collect();
            assert_eq!(ordinals, [1, 2], "killed at request {at} ({fault:?}): {:?}", bench.moto.rules.lock().actions);
            bench.delete(&key).await;
            assert_eq!((bench.living().await.len(), bench.templates().await), (0, 0), "killed at request {at}");
            if at >= 12 || !reached {
                break;
            }
        }
    }
}

async fn trouble_that_passes(bench: &mut Bench) {
    let key = bench.group(json!({"desired": 2, "max": 3}));
    for action in ["DescribeInstances", "CreateLaunchTemplateVersion", "RunInstances", "DescribeInstanceStatus"] {
        bench.moto.next(action, Fault::Refuse(503, "RequestLimitExceeded"));
        bench.moto.next(action, Fault::Refuse(500, "InternalError"));
        bench.moto.next(action, Fault::LoseAnswer);
    }
    bench.round(&key).await;
    bench.round(&key).await;
    assert_eq!(bench.blockers(&key), [reason::PROVIDER_UNAVAILABLE], "the tenant is told");
    bench.settle(&key).await;
    assert_eq!(bench.living().await.iter().map(|(_, ordinal)| *ordinal).collect::<Vec<_>>(), [1, 2]);
    assert!(bench.blockers(&key).is_empty());
    for fault in [Fault::Refuse(503, "RequestLimitExceeded"), Fault::LoseAnswer] {
        bench.moto.next("TerminateInstances", fault);
    }
    bench.delete(&key).await;
    assert_eq!(bench.living().await.len(), 0);
}

/// A group whose object was torn away leaves machines that the sweep stops, and does not terminate.
async fn strays(bench: &mut Bench) {
    let key = bench.group(json!({"desired": 2, "max": 2}));
    bench.settle(&key).await;
    let mut strays = Strays::new();
    // However long the machines have been there.
    bench.clock.advance(Duration::from_secs(24 * 3600));
    assert_eq!(bench.controller.sweep(&mut strays).await.unwrap(), 0, "they have a group");
    let group = bench.records.get(&key).unwrap();
    bench.records.remove(&key);
    assert_eq!(bench.controller.sweep(&mut strays).await.unwrap(), 0, "the group may come back");
    bench.records.put(group);
    bench.clock.advance(Duration::from_secs(601));
    assert_eq!(bench.controller.sweep(&mut strays).await.unwrap(), 0, "it has come back");
    bench.records.remove(&key);
    assert_eq!(bench.controller.sweep(&mut strays).await.unwrap(), 0, "its patience begins anew");
    bench.clock.advance(Duration::from_secs(599));
    assert_eq!((bench.controller.sweep(&mut strays).await.unwrap(), bench.living().await.len()), (0, 2));
    bench.clock.advance(Duration::from_secs(2));
    assert_eq!((bench.controller.sweep(&mut strays).await.unwrap(), bench.living().await.len()), (0, 2));
    assert_eq!(bench.state(&bench.living().await[0].0).await, InstanceStateName::Stopped);
    assert_eq!(bench.templates().await, 0, "the launch template goes with the machines");
}
