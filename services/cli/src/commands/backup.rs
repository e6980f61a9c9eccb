//! The `wheelhouse cluster` commands that read or restore a cluster's past.

pub mod args;
pub mod deleted;
mod diff;
mod export;
mod objects;
mod restore;
mod stream;

use serde_json::{Value, json};

use self::args::Command;
pub use self::restore::{activity, load_advice};
use super::cluster::show;
use crate::api::Api;
use crate::args::Output;
use crate::error::CliError;
use crate::moment::{describe_point, local_field};
use crate::output::{self, printable, text};

const SPAN_COLUMNS: [output::Column; 3] = [
    ("FROM", |span| local_field(&span["from"], "time")),
    ("TO", |span| local_field(&span["to"], "time")),
    ("REVISIONS", |span| format!("{}-{}", text(&span["from"], "revision"), text(&span["to"], "revision"))),
];

pub async fn run(api: &Api, output: Output, command: Command) -> Result<(), CliError> {
    match command {
        Command::Backups { name } => return list(api, output, &name).await,
        Command::Restore(args) if args.namespace.is_some() || !args.kinds.is_empty() => return objects::run(api, output, args).await,
        Command::Restore(args) => return restore::run(api, output, args).await,
        Command::Export(args) => return export::run(api, output, args).await,
        Command::Diff(args) => return diff::run(api, output, args).await,
        Command::Undelete(args) => return deleted::undelete(api, output, args).await,
        Command::Release { name } => {
            let cluster = api.post(&format!("/v1/clusters/{name}/release"), &json!({})).await?;
            output::result(output, &cluster, &format!("Cluster {name} is released."));
        }
        Command::Protect { name } => {
            let cluster = api.patch(&format!("/v1/clusters/{name}"), &json!({"deletionProtection": true})).await?;
            output::result(output, &cluster, &format!("Cluster {name} is protected from deletion."));
        }
        Command::Unprotect { name } => {
            let cluster = api.patch(&format!("/v1/clusters/{name}"), &json!({"deletionProtection": false})).await?;
            output::result(output, &cluster, &format!("Cluster {name} can be deleted."));
        }
    }
    Ok(())
}

/// Prints the cluster, and says how to release it if it is held.
pub fn show_new(output: Output, cluster: &Value) {
    show(output, cluster);
    if cluster["held"] == true {
        output::hint(&held_note(cluster));
    }
}

/// The lines that `cluster get` prints about the hold, deletion protection and the last restore.
pub fn summary(cluster: &Value) -> String {
    let restore = &cluster["restore"];
    let protection = if cluster["deletionProtection"] == true { "on" } else { "off" };
    let mut lines = vec![format!("Deletion protection: {protection}")];
    lines.extend((cluster["held"] == true).then(|| held_note(cluster)));
    lines.extend(restore["phase"].as_str().map(|phase| match phase {
        "Succeeded" => format!("Restored to: {}", describe_point(&restore["restored"])),
        "Failed" => format!("Last restore failed: {}", text(restore, "message")),
        _ => format!("Restore: {}", activity(restore)),
    }));
    lines.join("\n") + "\n"
}

fn held_note(cluster: &Value) -> String {
    let name = text(cluster, "name");
    format!("Cluster {name} is held: it starts no workloads and calls no webhooks until you run `wheelhouse cluster release {name}`.")
}

async fn list(api: &Api, output: Output, name: &str) -> Result<(), CliError> {
    let status = api.get(&format!("/v1/clusters/{name}/backup")).await?;
    let spans = status["spans"].as_array().map(Vec::as_slice).unwrap_or_default();
    match output {
        Output::Json | Output::Yaml => output::result(output, &status, ""),
        Output::Name => spans.iter().for_each(|span| output::print_text(&format!("{}\n", SPAN_COLUMNS[2].1(span)))),
        _ if status["enabled"] == false => output::print_text("This service keeps no backups; its operator has not configured an archive.\n"),
        Output::Table | Output::Wide => {
            output::list(output, spans, &SPAN_COLUMNS, "Nothing is archived yet.");
            output::print_text(&format!("\nArchive lag: {:.1} s\n", status["lagSeconds"].as_f64().unwrap_or_default()));
            output::hint("The last period ends with the last archived change. While the cluster runs, later moments can be restored too.");
        }
    }
    Ok(())
}

/// `deployment.apps/web` as kubectl prints it, or `deployment.apps/shop/web` with a namespace. `identity` has the namespace and the name.
fn object_name(object: &Value, identity: &Value) -> String {
    let kind = object["kind"].as_str().unwrap_or_default().to_lowercase();
    let group = object["apiVersion"].as_str().and_then(|version| version.split_once('/'));
    let kind = group.map_or_else(|| kind.clone(), |(group, _)| format!("{kind}.{group}"));
    let parts = [Some(kind.as_str()), identity["namespace"].as_str(), identity["name"].as_str()];
    printable(&parts.into_iter().flatten().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/"))
}
