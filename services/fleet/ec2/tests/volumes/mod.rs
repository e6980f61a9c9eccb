//! Machines that hold volumes, and a second service in the same account.

use std::sync::Arc;
use std::time::Duration;

use aws_sdk_ec2::types::{Instance, InstanceStateName, Tag};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;
use wheelhouse_ec2::config::Settings;
use wheelhouse_ec2::provider::Ec2;
use wheelhouse_ec2::tags;
use wheelhouse_kinds::view::Key;
use wheelhouse_node_groups::controller::{Controller, Strays};
use wheelhouse_node_groups::testing::{MemoryCluster, MemoryRecords};

use crate::{Bench, size};

const DAY: Duration = Duration::from_secs(24 * 3600);

impl Bench {
    async fn instance(&self, id: &str) -> Instance {
        self.ec2.describe_instances().instance_ids(id).send().await.unwrap().reservations()[0].instances()[0].clone()
    }

    pub async fn state(&self, id: &str) -> InstanceStateName {
        self.instance(id).await.state().unwrap().name().unwrap().clone()
    }

    /// A group of one machine that holds a volume.
    async fn database(&mut self) -> (Key, String) {
        let key = self.group(json!({"desired": 1, "max": 1}));
        self.settle(&key).await;
        let id = self.living().await.remove(0).0;
        self.cluster.change(|state| state.claims.insert(id.clone(), vec!["shop/data".into()]));
        self.round(&key).await;
        (key, id)
    }

    /// Without `settle`, in which a stopped machine would join.
    async fn scale_to_zero(&mut self, key: &Key) {
        size(key, self, 0, 0, 1);
        for _ in 0..4 {
            self.round(key).await;
        }
    }
}

pub async fn a_machine_with_a_volume_is_restarted_retained_and_brought_back(bench: &mut Bench) {
    let (key, id) = bench.database().await;
    bench.ec2.stop_instances().instance_ids(&id).send().await.unwrap();
    bench.settle(&key).await;
    assert_eq!(bench.state(&id).await, InstanceStateName::Running);

    bench.scale_to_zero(&key).await;
    let retained = bench.status(&key).conditions.into_iter().find(|condition| condition.type_ == "MachinesRetained").unwrap().message;
    assert!([id.as_str(), "shop/data", "node-group discard demo workers"].iter().all(|part| retained.contains(part)), "{retained}");
    size(&key, bench, 0, 1, 1);
    bench.settle(&key).await;
    assert_eq!((bench.state(&id).await, bench.living().await.len()), (InstanceStateName::Running, 1));

    bench.scale_to_zero(&key).await;
    for (hours, expected) in [(166, InstanceStateName::Stopped), (2, InstanceStateName::Stopped), (1, InstanceStateName::Terminated)] {
        bench.clock.advance(DAY / 24 * hours);
        bench.round(&key).await;
        assert_eq!(bench.state(&id).await, expected);
    }
    bench.delete(&key).await;
}

pub async fn a_silent_node_gets_a_token_in_its_user_data(bench: &mut Bench) {
    let (key, id) = bench.database().await;
    bench.ec2.stop_instances().instance_ids(&id).send().await.unwrap();
    bench.cluster.change(|state| state.nodes.get_mut(&id).unwrap().heartbeat = Some(1));
    // EC2 takes this user data in base64. moto refuses it unless it is encoded twice.
    bench.moto.rules.lock().instead.insert("ModifyInstanceAttribute", "<ModifyInstanceAttributeResponse/>".to_owned());
    bench.round(&key).await;
    let forms = bench.moto.rules.lock().forms.join("&");
    let sent = forms.split('&').find_map(|pair| pair.strip_prefix("UserData.Value=")).expect("new user data");
    let text = String::from_utf8(STANDARD.decode(sent.replace("%2B", "+").replace("%2F", "/").replace("%3D", "=")).unwrap()).unwrap();
    assert!(text.starts_with("#cloud-config\nbootcmd:") && text.contains("abc002.") && text.contains(&id), "{text}");
    assert_eq!(bench.state(&id).await, InstanceStateName::Running);
    bench.cluster.change(|state| state.claims.clear());
    bench.delete(&key).await;
}

pub async fn only_the_groups_own_service_adopts_and_terminates(bench: &mut Bench) {
    let (key, id) = bench.database().await;
    let provider = Ec2::new(bench.ec2.clone(), Settings { service: "test".into(), ..Settings::default() }).with_identity("staging".into());
    let staging = Controller {
        records: Arc::new(MemoryRecords::default()),
        clusters: Arc::new(MemoryCluster::default()),
        provider: Arc::new(provider),
        clock: bench.clock.clone(),
    };
    // As 0.3.0 launched it.
    bench.ec2.delete_tags().resources(&id).tags(Tag::builder().key(tags::SERVICE_ID).build()).send().await.unwrap();
    let [mut ours, mut theirs] = [Strays::new(), Strays::new()];
    for identity in [None, Some("production")] {
        for _ in 0..2 {
            bench.clock.advance(DAY);
            staging.sweep(&mut theirs).await.unwrap();
        }
        assert_eq!((tags::of(bench.instance(&id).await.tags(), tags::SERVICE_ID), bench.state(&id).await), (identity, InstanceStateName::Running));
        bench.controller.sweep(&mut ours).await.unwrap();
    }
    assert!(theirs.contains_key(&id), "it is reported");

    bench.delete(&key).await;
    for (hours, expected) in [(166, InstanceStateName::Stopped), (2, InstanceStateName::Stopped), (1, InstanceStateName::Terminated)] {
        bench.clock.advance(DAY / 24 * hours);
        assert_eq!(staging.sweep(&mut theirs).await.unwrap(), 0);
        bench.controller.sweep(&mut ours).await.unwrap();
        assert_eq!(bench.state(&id).await, expected);
    }
}
