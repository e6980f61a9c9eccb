//! Tells a node's disk from an earlier image of it, which would serve old volumes as the current ones.
//!
//! The agent raises a number at each start and every ten minutes, first on the disk and then on the Node. So a power cut, a restore of the
//! cluster or an agent that does not count leaves the disk level with the Node or ahead of it, and only an earlier image is behind.
//!
//! Numbers of different disks are not compared: a restore can bring back the Node of an earlier machine with the same name.

use std::path::PathBuf;
use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};
use wheelhouse_base::Backoff;
use wheelhouse_client::{Client, ClientError, PatchKind};

use crate::layout::{Layout, LayoutError};

/// Node annotation with its [`Generation`], in JSON.
const ANNOTATION: &str = "node.wheelhouse.dev/generation";
/// An image of a running machine is behind after this.
const INTERVAL: Duration = Duration::from_secs(600);
const RETRY: Backoff = Backoff { first: Duration::from_millis(250), max: Duration::from_secs(5) };
const API_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Generation {
    /// Drawn at the first start.
    disk: String,
    number: u64,
}

/// Read `node` first, because a running agent may count meanwhile.
pub fn is_behind(layout: &Layout, node: &Node) -> bool {
    newer(layout, node).is_some()
}

/// Makes an earlier image the node's disk. Its next start puts the other disk behind.
pub fn catch_up(layout: &Layout, node: &Node) -> Result<(), LayoutError> {
    newer(layout, node).map_or(Ok(()), |newer| newer.save(layout))
}

/// Counts until the disk turns out to be behind, as after a start without the control plane.
pub async fn count(layout: &Layout, name: &str, client: &Client) {
    let (nodes, mut delay) = (client.api("", "v1", "nodes", ""), Duration::ZERO);
    loop {
        let round = async {
            let node: Node = nodes.get(name).await?;
            if is_behind(layout, &node) {
                return Ok(false);
            }
            match raise(layout) {
                Ok(raised) => drop(nodes.patch::<Value>(name, "", PatchKind::Merge, "", &raised.patch()).await?),
                // A full disk must not stop the node.
                Err(error) => tracing::warn!(error = &error as &dyn std::error::Error, "failed to raise the generation of the node's disk"),
            }
            Ok::<_, ClientError>(true)
        };
        match timeout(API_TIMEOUT, round).await {
            Ok(Ok(false)) => return,
            Ok(Ok(true)) => sleep(INTERVAL).await,
            _ => {
                delay = RETRY.after(delay);
                sleep(delay).await;
            }
        }
    }
}

/// The Node's generation, if it is a later one of this disk.
fn newer(layout: &Layout, node: &Node) -> Option<Generation> {
    let reported: Generation = serde_json::from_str(node.metadata.annotations.as_ref()?.get(ANNOTATION)?).ok()?;
    Generation::stored(layout).filter(|own| own.disk == reported.disk && own.number < reported.number).map(|_| reported)
}

fn raise(layout: &Layout) -> Result<Generation, LayoutError> {
    let mut own = Generation::stored(layout).unwrap_or_else(|| Generation { disk: format!("{:016x}", rand::random::<u64>()), number: 0 });
    own.number = own.number.saturating_add(1);
    own.save(layout).map(|()| own)
}

impl Generation {
    /// A damaged record counts as none.
    fn stored(layout: &Layout) -> Option<Self> {
        serde_json::from_str(&layout.text(&file(layout)).ok()?).ok()
    }

    fn save(&self, layout: &Layout) -> Result<(), LayoutError> {
        layout.save(&file(layout), &json!(self).to_string())
    }

    fn patch(&self) -> Value {
        json!({"metadata": {"annotations": {ANNOTATION: json!(self).to_string()}}})
    }
}

/// Not `machine.json`, which an older agent rewrites without the fields that it does not know.
fn file(layout: &Layout) -> PathBuf {
    layout.state().join("generation.json")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::Place;

    #[test]
    fn only_an_earlier_image_of_the_same_disk_is_behind_until_it_joins() {
        let folder = tempfile::tempdir().unwrap();
        let [disk, image, other] = ["disk", "image", "other"].map(|name| {
            let path = folder.path().join(name);
            Layout::new(&Place { state_dir: path.clone(), run_dir: path })
        });
        let start = |layout: &Layout| serde_json::from_value::<Node>(raise(layout).unwrap().patch()).unwrap();
        let first = start(&disk);
        Generation::stored(&disk).unwrap().save(&image).unwrap();
        let second = start(&disk);
        assert!(is_behind(&image, &second) && !is_behind(&disk, &second));
        assert!(!is_behind(&disk, &first), "a power cut before the Node has the number, or a restore of the cluster");
        assert!(!is_behind(&disk, &Node::default()), "a Node that was created again");
        assert!(!is_behind(&other, &second), "an agent that has never counted");
        start(&other);
        assert!(!is_behind(&other, &second), "the restored Node of an earlier machine");

        catch_up(&image, &second).unwrap();
        assert!(!is_behind(&image, &second) && is_behind(&disk, &start(&image)));
    }
}
