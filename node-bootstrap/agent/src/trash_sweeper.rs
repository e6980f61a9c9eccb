//! Erases deleted volumes that have expired or whose space is needed, and records an event for each.
//!
//! It works without the API server, because the kubelet holds back evictions until it is done.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use wheelhouse_base::SystemClock;
use wheelhouse_client::Client;
use wheelhouse_client::events::{EventQueue, EventRecorder};
use wheelhouse_kinds::plan::{EventNote, EventType};
use wheelhouse_kubelet::node::eviction::{self, Measured};
use wheelhouse_kubelet::node::machine;
use wheelhouse_kubelet::volumes::trash::{Cause, Erasure, Trash};
use wheelhouse_runtime::Stop;

use crate::layout::NodeFile;

/// Several sweeps fit between two measurements of a kubelet.
const INTERVAL: Duration = Duration::from_secs(2);
/// In percent of the disk. Kubernetes' kubelet does not wait for the sweeper, which must be earlier.
const STOCK_HEAD_START: u64 = 2;

#[derive(Clone)]
pub struct Sweeper {
    pub trash: Arc<Trash>,
    pub file: NodeFile,
    pub volumes: PathBuf,
    pub kubelet_root: PathBuf,
}

impl Sweeper {
    pub async fn run(self, client: Client, mut stop: Stop) {
        let (events, recording) = EventRecorder::new(client, "node-disk", Arc::new(SystemClock)).queue();
        stop.or(async { tokio::join!(recording, self.sweep(&events)) }).await;
    }

    async fn sweep(&self, events: &EventQueue) {
        loop {
            let measured = Measured { disk: machine::space(&self.volumes), ..Measured::default() };
            let is_short = !eviction::short(&measured, self.reserve()).is_empty();
            let trash = Arc::clone(&self.trash);
            match tokio::task::spawn_blocking(move || trash.sweep(is_short)).await {
                Ok(Some(erasure)) => events.push(self.event(&erasure)),
                _ => tokio::time::sleep(INTERVAL).await,
            }
        }
    }

    /// Percent of the volumes' disk to keep free: at least what the kubelet would evict for.
    pub fn reserve(&self) -> u64 {
        let reserve = self.file.disk_reserve.max(1);
        if self.file.stock {
            eviction::image_reserve(reserve) + STOCK_HEAD_START
        } else if self.trash.shares_disk_with(&self.kubelet_root) {
            reserve
        } else {
            eviction::image_reserve(reserve)
        }
    }

    fn event(&self, Erasure { volume, cause, result, .. }: &Erasure) -> EventNote {
        let (kind, reason, message) = match (result, cause) {
            (Err(error), _) => (EventType::Warning, "VolumeFailedErase", format!("Failed to erase the deleted volume {volume}: {error}")),
            (_, Cause::DiskPressure) => (EventType::Warning, "VolumeErasedEarly", format!("Erased the deleted volume {volume} to free disk space")),
            _ => (EventType::Normal, "VolumeErased", format!("Erased the deleted volume {volume}")),
        };
        tracing::info!(volume, ?cause, ?result, "swept a deleted volume");
        // `kubectl describe node` also finds events that have the node's name as its uid.
        let name = Some(self.file.node_name.clone());
        EventNote::about::<Node>(&ObjectMeta { uid: name.clone(), name, ..ObjectMeta::default() }, kind, reason, message)
    }
}
