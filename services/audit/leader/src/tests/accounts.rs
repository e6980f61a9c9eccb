//! The accounts' logs, at the system cluster's leader.

use serde_json::Value;
use wheelhouse_kinds::fleet::{API_VERSION, ControlPlaneReplica, GROUP};
use wheelhouse_mvcc::Txn;

use super::*;
use crate::Owner;
use crate::ledger::Ledger;

/// The system cluster with one replica.
pub struct System {
    pub world: World,
    pub network: Arc<Network>,
    pub host: Arc<Host>,
}

pub fn account(id: &str) -> Owner {
    Owner::Account { id: id.to_owned(), uid: format!("uid-{id}") }
}

impl System {
    pub async fn start() -> Self {
        let (world, network) = (World::new(), Arc::new(Network::default()));
        let host = network.add(&world, "host-1", true);
        let system = Self { world, network, host };
        system.restart().await;
        system
    }

    pub async fn restart(&self) {
        self.host.stop().await;
        self.host.start(&self.world.system, self.world.system.spec(1)).await;
        self.host.lead(&self.world.system);
        settle().await;
    }

    /// Creates the account if it is absent.
    pub async fn set_quota(&self, id: &str, clusters: u32) {
        let metadata = json!({"name": id, "uid": format!("uid-{id}")});
        let tenant = json!({"apiVersion": API_VERSION, "kind": "Tenant", "metadata": metadata, "spec": {"quota": {"clusters": clusters}}});
        self.world.system.put(&format!("{GROUP}/tenants/{id}"), &tenant).await;
        settle().await;
    }

    pub fn log(&self, owner: &Owner) -> Log {
        Log::new(self.world.bucket(), owner.log(&ClusterId::system()), keys_of(&self.world.system.bundle))
    }

    /// The quotas that an account's log shows.
    pub async fn quotas(&self, id: &str) -> Vec<u64> {
        let page = self.log(&account(id)).reader().page(&Query::default(), 0, Limit { events: 100, bytes: 1 << 20 }).await.unwrap();
        let entries = page.events.iter().map(|event| serde_json::from_slice::<Entry>(&event.line).unwrap());
        let changes = entries.filter_map(|entry| serde_json::from_str::<Value>(entry.annotations.get(annotation::CHANGES)?).ok());
        changes.map(|changes| changes["quota.clusters"]["to"].as_u64().unwrap()).collect()
    }
}

/// Appends to the replica's spool, as the tenant API's calls do.
async fn call(system: &System, id: &str) {
    let entry = Entry::gap("call", "any event", system.world.clock.now());
    let spool = system.host.replica().spools.clone().unwrap().of(&account(id)).await.unwrap();
    spool.append(entry.time, &entry.to_line()).unwrap();
}

async fn delete(system: &System, id: &str) {
    let key = format!("/registry/{GROUP}/tenants/{id}");
    system.world.system.commit(Txn::default().delete(key)).await;
}

/// The spools and heads of the replica.
fn files(system: &System) -> Vec<String> {
    let folder = system.host.audit.spool_folder(&ControlPlaneReplica::object_name(&ClusterId::system(), ReplicaId(1)));
    let mut names: Vec<_> = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[tokio::test(start_paused = true)]
async fn deleted_account_leaves_no_file_sequencer_delivery_or_entry_in_the_ledger() {
    let system = System::start().await;
    for id in ["gone", "kept"] {
        system.set_quota(id, 91).await;
        call(&system, id).await;
    }
    settle().await;
    assert_eq!(files(&system).len(), 4);
    delete(&system, "gone").await;
    tokio::time::sleep(Duration::from_secs(2 * 3600)).await;

    assert_eq!(files(&system), ["head-account-uid-kept", "kept.uid-kept"]);
    let replica = system.host.replica();
    assert_eq!(replica.spools.as_ref().unwrap().owners(), [account("kept")]);
    assert_eq!(Vec::from_iter(replica.leading().unwrap().sequencers.lock().keys().cloned()), [account("kept")]);
    assert_eq!(["tenant-gone", "tenant-kept"].map(|namespace| system.host.audit.deliveries.of_account(namespace).len()), [0, 1]);
    let ledger = json!(Ledger::read(&system.log(&Owner::Cluster)).await.unwrap()).to_string();
    assert!(ledger.contains("uid-kept") && !ledger.contains("uid-gone"), "{ledger}");
}

#[tokio::test(start_paused = true)]
async fn spool_of_a_deleted_account_stays_until_the_bucket_has_its_events() {
    let system = System::start().await;
    system.set_quota("gone", 91).await;
    system.world.set_bucket_away(true);
    call(&system, "gone").await;
    delete(&system, "gone").await;
    system.restart().await;
    tokio::time::sleep(Duration::from_secs(600)).await;
    assert_eq!(files(&system), ["gone.uid-gone"]);

    system.world.set_bucket_away(false);
    tokio::time::sleep(Duration::from_secs(600)).await;
    assert_eq!((files(&system).len(), system.log(&account("gone")).last_sequence().await.unwrap()), (0, 2));
}
