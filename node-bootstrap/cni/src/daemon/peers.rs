//! Follows the pods of the whole cluster, but only while a NetworkPolicy of a pod on this node selects peers among them.

use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use serde::Deserialize;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use wheelhouse_client::informer::{Change, forward};
use wheelhouse_client::{Client, ListOptions};

use super::{Event, Known, PODS, key, learn};
use crate::policy::PodFacts;

/// The watch outlasts its last use by this long, so that short Jobs do not each load all pods.
const LINGER: Duration = Duration::from_secs(300);

/// A pod that is reduced as it is decoded: a list of whole `Pod` structs takes ten times the memory.
#[derive(Deserialize)]
#[serde(from = "Pod")]
pub(super) struct Peer((String, String), Option<PodFacts>);

impl From<Pod> for Peer {
    fn from(pod: Pod) -> Self {
        Self(key(&pod.metadata), PodFacts::of(&pod).filter(|facts| !facts.addresses.is_empty()))
    }
}

pub(super) struct Peers {
    is_watching: watch::Sender<bool>,
    /// The pods of other nodes that have an address; `None` until they are listed.
    known: Option<Known<PodFacts>>,
    is_needed: bool,
    last_needed: Instant,
}

impl Peers {
    /// The future must be polled for as long as this is used.
    pub fn new(client: Client, events: mpsc::Sender<Event>) -> (Self, impl Future<Output = ()>) {
        let (is_watching, mut wanted) = watch::channel(false);
        let following = async move {
            while wanted.wait_for(|wanted| *wanted).await.is_ok() {
                tokio::select! {
                    () = forward(client.clone(), PODS, ListOptions::default(), events.clone(), Event::Peer) => return,
                    _ = wanted.changed() => {}
                }
            }
        };
        (Self { is_watching, known: None, is_needed: false, last_needed: Instant::now() }, following)
    }

    pub fn set_needed(&mut self, is_needed: bool) {
        if self.is_needed {
            self.last_needed = Instant::now();
        }
        self.is_needed = is_needed;
        if is_needed {
            self.is_watching.send_if_modified(|is_watching| !std::mem::replace(is_watching, true));
        }
    }

    pub fn stop_if_unused(&mut self) {
        if !self.is_needed && self.last_needed.elapsed() > LINGER {
            self.is_watching.send_if_modified(std::mem::take);
            self.known = None;
        }
    }

    /// Whether the rules need peers that are not listed yet.
    pub fn is_awaited(&self) -> bool {
        self.is_needed && self.known.is_none()
    }

    pub fn pods(&self) -> impl Iterator<Item = &PodFacts> {
        self.known.iter().filter(|_| self.is_needed).flat_map(Known::values)
    }

    /// Returns whether the rules may have changed. The pods of `node` come from the node's own watch, which is never paced.
    pub fn learn(&mut self, change: Change<Peer>, node: &str) -> bool {
        // Events of a stopped watch may still be queued.
        if !*self.is_watching.borrow() || (self.known.is_none() && !matches!(change, Change::Listed(_))) {
            return false;
        }
        learn(&mut self.known, change, |Peer(key, facts)| (key, facts.filter(|pod| pod.node != node))) && self.is_needed
    }
}
