//! `wheelhouse cluster paths`

use wheelhouse_tenant_client::Api;
use wheelhouse_tenant_types::{NodePaths, PeerPath};

use crate::args::Output;
use crate::error::CliError;
use crate::output;

const NODES: [output::Column<NodePaths>; 5] = [
    ("NODE", |node| node.name.clone()),
    ("SITE", |node| node.site.clone().unwrap_or_default()),
    ("ENDPOINT", |node| node.endpoint.clone().unwrap_or_default()),
    ("RELAY", |node| if node.relay { "yes" } else { "no" }.to_owned()),
    ("PATHS", |node| node.paths.map_or_else(|| "see --node".to_owned(), |counts| counts.to_string())),
];

const PEERS: [output::Column<PeerPath>; 3] =
    [("PEER", |peer| peer.name.clone()), ("PATH", |peer| peer.kind.as_str().to_owned()), ("DETAILS", |peer| peer.details.clone())];

#[derive(Debug, clap::Args)]
pub struct Options {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    name: String,
    /// Show this node's path to each other node.
    #[arg(long)]
    node: Option<String>,
}

pub async fn show(api: &Api, output: Output, Options { name, node }: Options) -> Result<(), CliError> {
    let shown = api.paths(&name, node.as_deref()).await?;
    output::result(output, &shown, &format!("podEncryption is {}.", shown.pod_encryption));
    if !output.is_table() {
        return Ok(());
    }
    if node.is_some() {
        output::list(output, &shown.peers, &PEERS, "The cluster has no other node.");
    } else {
        output::list(output, &shown.nodes, &NODES, "The cluster has no nodes.");
    }
    for node in &shown.nodes {
        for problem in &node.problems {
            output::print_text(&format!("\n{}\n", output::printable(&format!("{}: {problem}", node.name))));
        }
    }
    Ok(())
}
