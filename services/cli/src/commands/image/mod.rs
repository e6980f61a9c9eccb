//! `wheelhouse image …`: puts images on a cluster's nodes without a registry.
//!
//! ```text
//! file ─▶ archive: decompress, verify, name ─▶ nodes: parts through nodes/proxy ─▶ kubelet: /images ─▶ containerd
//! ```
//!
//! The API server passes each part on as it arrives, so hosts store nothing.

mod archive;
mod contents;
mod load;
mod members;
mod nodes;
mod reference;
#[cfg(test)]
mod tests;

use std::path::PathBuf;

use serde::Serialize;

use crate::args::{Connection, Output};
use crate::error::CliError;
use crate::output::Column;
use crate::{api, output};
use archive::Archive;
use nodes::{Cluster, Node};

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Put the images of an archive on the nodes. They stay until you remove them, and no pod restarts.
    Load {
        #[command(flatten)]
        target: Target,
        /// Archive from `docker save`, Podman or skopeo, or - for standard input. It may be compressed with gzip, zstd, xz or bzip2.
        file: PathBuf,
        /// Load the archive's only image under this name, such as shop:1.
        #[arg(long, value_name = "IMAGE", value_parser = reference::normalize)]
        name: Option<String>,
    },
    /// List the loaded images of each node.
    #[command(visible_alias = "ls")]
    List(Target),
    /// Remove a loaded image from the nodes. Its containers keep running, but cannot restart.
    #[command(visible_alias = "rm")]
    Remove {
        #[command(flatten)]
        target: Target,
        /// Name of the image, such as shop:1.
        #[arg(value_parser = reference::normalize)]
        image: String,
    },
}

#[derive(Debug, clap::Args)]
pub struct Target {
    /// Name of the cluster.
    cluster: String,
    /// Only these nodes, separated by commas.
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    nodes: Vec<String>,
}

/// One image on one node.
#[derive(Clone, Debug, Default, Serialize)]
struct Row {
    node: String,
    name: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    size: Option<u64>,
    /// `loaded`, `unchanged` or `removed`
    #[serde(skip_serializing_if = "str::is_empty")]
    result: &'static str,
}

const NODE: Column<Row> = ("NODE", |row| row.node.clone());
const IMAGE: Column<Row> = ("IMAGE", |row| row.name.clone());
/// As short as `docker images` shows it.
const ID: Column<Row> = ("ID", |row| row.id.trim_start_matches("sha256:").chars().take(12).collect());
const SIZE: Column<Row> = ("SIZE", |row| format!("{}Mi", row.size.unwrap_or(0).div_ceil(1 << 20)));
const RESULT: Column<Row> = ("RESULT", |row| row.result.to_owned());

pub async fn run(connection: &Connection, output: Output, command: Command) -> Result<(), CliError> {
    let api = api::connect(connection)?;
    let (Command::Load { target, .. } | Command::List(target) | Command::Remove { target, .. }) = &command;
    let cluster = Cluster::new(&api, &target.cluster);
    let nodes = cluster.nodes(&target.nodes).await?;
    match &command {
        Command::Load { file, name, .. } => {
            if nodes.is_empty() {
                return Err(CliError::Failed(format!("cluster {} has no nodes; add some with `wheelhouse node-group create`", target.cluster)));
            }
            let archive = Archive::open(file, name.as_deref())?;
            report(output, &[NODE, IMAGE, ID, RESULT], "", load::onto_all(&cluster, &nodes, &archive).await)?;
            for image in archive.images.iter().filter(|image| image.name.ends_with(":latest")) {
                output::hint(&format!("Pods pull the tag `latest` from a registry. To run {}, set imagePullPolicy: IfNotPresent.", image.name));
            }
            Ok(())
        }
        Command::List(_) => {
            let results = nodes::each(&nodes, |node| cluster.loaded(node)).await;
            let without: Vec<_> = results.iter().filter(|(_, rows)| rows.as_ref().is_ok_and(Vec::is_empty)).map(|(node, _)| &*node.name).collect();
            report(output, &[NODE, IMAGE, ID, SIZE], "No loaded images.", results)?;
            if (1..nodes.len()).contains(&without.len()) {
                output::hint(&format!("No loaded images on {}.", without.join(", ")));
            }
            Ok(())
        }
        Command::Remove { image, .. } => {
            let results = nodes::each(&nodes, |node| cluster.remove(node, image)).await;
            if results.iter().all(|(_, result)| result.as_ref().is_ok_and(Vec::is_empty)) {
                let detail = format!("image {image} is not loaded on any node; give a name that `wheelhouse image list {}` shows", target.cluster);
                return Err(CliError::Refused { code: 404, detail });
            }
            report(output, &[NODE, IMAGE, RESULT], "", results)
        }
    }
}

/// Prints the rows of the nodes that succeeded, and fails with the reasons of the others.
fn report(output: Output, columns: &[Column<Row>], empty: &str, results: Vec<(&Node, Result<Vec<Row>, CliError>)>) -> Result<(), CliError> {
    let (total, mut rows, mut failures) = (results.len(), Vec::new(), Vec::new());
    for (node, result) in results {
        match result {
            Ok(own) => rows.extend(own),
            Err(error @ CliError::Refused { code: 401 | 403, .. }) => return Err(error),
            Err(error) => failures.push(format!("\n  {}: {error}", node.name)),
        }
    }
    if matches!(output, Output::Name) {
        rows.sort_by(|a, b| a.name.cmp(&b.name));
        rows.dedup_by(|a, b| a.name == b.name);
    }
    if failures.is_empty() || !rows.is_empty() {
        output::list(output, &rows, columns, empty);
    }
    if failures.is_empty() { Ok(()) } else { Err(CliError::Failed(format!("failed on {} of {total} nodes:{}", failures.len(), failures.concat()))) }
}
