//! The objects that rows create before their timed load. Each set has a namespace of its own.

use anyhow::Result;

use super::client::Client;
use super::objects;
use crate::load;

/// Concurrent requests, in fixtures and in the rows that do not say otherwise.
pub const WORKERS: usize = 64;

pub struct Fixture {
    pub namespace: &'static str,
    pub plural: &'static str,
    pub count: u64,
    pub body: fn(u64) -> String,
}

pub static CREATED: Fixture = Fixture { namespace: "creates", plural: "configmaps", count: 0, body: objects::small_map };
pub static EXISTING: Fixture = Fixture { namespace: "existing", plural: "configmaps", count: 1_000, body: objects::small_map };
pub static WATCHED: Fixture = Fixture { namespace: "watches", plural: "configmaps", count: 100, body: objects::small_map };
pub static LISTED_MAPS: Fixture = Fixture { namespace: "lists", plural: "configmaps", count: 6_000, body: objects::large_map };
pub static LISTED_PODS: Fixture = Fixture { namespace: "pending", plural: "pods", count: 2_000, body: objects::pending_pod };
pub static SCHEDULED: Fixture = Fixture { namespace: "scheduled", plural: "pods", count: 0, body: objects::pod };

impl Fixture {
    pub fn collection(&self) -> String {
        format!("/api/v1/namespaces/{}/{}", self.namespace, self.plural)
    }

    /// The path of one of its objects. Numbers wrap around.
    pub fn object(&self, number: u64) -> String {
        format!("/api/v1/namespaces/{}/{}/{}", self.namespace, self.plural, objects::name(number % self.count))
    }

    /// The number of objects in the collection, which for ConfigMaps includes `kube-root-ca.crt`.
    pub fn total(&self) -> u64 {
        self.count + u64::from(self.has_root_ca())
    }

    fn has_root_ca(&self) -> bool {
        self.plural == "configmaps"
    }

    pub async fn create(&self, client: &Client) -> Result<()> {
        client.ensure("/api/v1/namespaces", objects::named("Namespace", self.namespace)).await?;
        // Pods need it, and the peer has no controller that creates it.
        client.ensure(&format!("/api/v1/namespaces/{}/serviceaccounts", self.namespace), objects::named("ServiceAccount", "default")).await?;
        let path = self.collection();
        load::all(WORKERS, self.count, |number| client.post(number as usize, &path, (self.body)(number))).await?;
        if self.has_root_ca() {
            // Wheelhouse's controller has created it by now. The peer gets one too, so that both have the same number of objects.
            client.ensure(&path, objects::named("ConfigMap", "kube-root-ca.crt")).await?;
        }
        Ok(())
    }
}
