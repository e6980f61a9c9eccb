//! Sends an archive to each node that lacks one of its images.

use std::cell::RefCell;
use std::time::Duration;

use aws_lc_rs::rand;
use http::Method;
use serde_json::json;

use super::Row;
use super::archive::Archive;
use super::nodes::{self, Cluster, Node};
use crate::error::CliError;
use crate::output::Progress;

/// Each part is one request, which a broken connection repeats, and one audit event.
const PART: usize = 4 << 20;
/// The node waits as long for a part.
const PART_TIMEOUT: Duration = Duration::from_secs(10 * 60);
/// A little more than the node gives its runtime.
const IMPORT_TIMEOUT: Duration = Duration::from_secs(32 * 60);
/// Per cent between two lines of progress, which a log keeps.
const STEP: u64 = 10;

struct Load<'a> {
    cluster: &'a Cluster<'a>,
    archive: &'a Archive,
    progress: RefCell<Progress>,
}

pub(super) async fn onto_all<'n>(cluster: &Cluster<'_>, nodes: &'n [Node], archive: &Archive) -> Vec<(&'n Node, Result<Vec<Row>, CliError>)> {
    let load = Load { cluster, archive, progress: RefCell::default() };
    let results = nodes::each(nodes, |node| load.onto(node)).await;
    load.progress.borrow_mut().finish(true);
    results
}

impl Load<'_> {
    async fn onto(&self, node: &Node) -> Result<Vec<Row>, CliError> {
        let (present, mut rows) = (self.cluster.loaded(node).await?, Vec::new());
        for image in &self.archive.images {
            let id = image.ids.get(&node.architecture).ok_or_else(|| {
                let (name, needed, built) = (&image.name, &node.architecture, image.ids.keys().cloned().collect::<Vec<_>>().join(" and "));
                CliError::Failed(format!("{name} is for {built}, and the node is {needed}; build it with --platform linux/{needed}"))
            })?;
            let result = if present.iter().any(|row| row.name == image.name && row.id == *id) { "unchanged" } else { "loaded" };
            rows.push(Row { node: node.name.clone(), name: image.name.clone(), id: id.clone(), size: None, result });
        }
        if rows.iter().any(|row| row.result == "loaded") {
            self.send(node, &rows).await?;
        }
        Ok(rows)
    }

    async fn send(&self, node: &Node, images: &[Row]) -> Result<(), CliError> {
        let mut id = [0; 16];
        rand::fill(&mut id).map_err(|_| CliError::Failed("the system has no random numbers".to_owned()))?;
        let size = self.archive.size();
        let upload = format!("/uploads/{:x}?size={size}", u128::from_le_bytes(id));
        let mut shown = None;
        for offset in (0..size).step_by(PART) {
            let percent = offset * 100 / size / STEP * STEP;
            if shown.replace(percent) != Some(percent) {
                self.progress.borrow_mut().say(&format!("{}: {percent} % of {} MiB sent", node.name, size.div_ceil(1 << 20)));
            }
            let part = self.archive.part(offset, PART).map_err(|error| CliError::Failed(format!("cannot read the archive: {error}")))?;
            self.cluster.call(node, Method::PUT, &format!("{upload}&offset={offset}"), part.into(), PART_TIMEOUT).await?;
        }
        self.progress.borrow_mut().say(&format!("{}: unpacking", node.name));
        let expected: Vec<_> = images.iter().map(|image| json!({"name": image.name, "id": image.id})).collect();
        self.cluster.call(node, Method::POST, &upload, json!(expected).to_string().into(), IMPORT_TIMEOUT).await.map(drop)
    }
}
