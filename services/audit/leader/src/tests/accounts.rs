//! The accounts' logs, at the system cluster's leader.

use serde_json::Value;
use wheelhouse_kinds::fleet::{API_VERSION, GROUP};

use super::*;
use crate::Owner;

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
