//! The `wheelhouse cluster` commands that read or restore a cluster's past.

pub mod args;
pub mod claims;
mod clone;
pub mod deleted;
mod diff;
mod export;
mod objects;
mod restore;
mod stream;
mod volumes;

use wheelhouse_base::{Moment, Span};
use wheelhouse_kinds::fleet::cluster::backup::RestorePhase;
use wheelhouse_tenant_client::{Api, Reply};
use wheelhouse_tenant_types::{Cluster, ClusterPatch, ObjectName};

use self::args::Command;
pub use self::restore::{activity, load_advice};
use super::cluster::show;
use crate::args::{ClusterName, Output};
use crate::error::CliError;
use crate::moment::{describe, describe_point};
use crate::output::{self, printable, printable_lines};

const SPAN_COLUMNS: [output::Column<Span>; 3] = [
    ("FROM", |span| describe(Moment::Time(span.from.time))),
    ("TO", |span| describe(Moment::Time(span.to.time))),
    ("REVISIONS", |span| format!("{}-{}", span.from.revision, span.to.revision)),
];

pub async fn run(api: &Api, output: Output, command: Command) -> Result<(), CliError> {
    match command {
        Command::Backups(args) if args.volumes => return volumes::list(api, output, &args).await,
        Command::Backups(args) => return list(api, output, &args.name).await,
        Command::BackupVolumes(args) => return volumes::copy(api, output, args).await,
        Command::Restore(args) if args.namespace.is_some() || !args.kinds.is_empty() || args.request.is_some() => {
            return objects::run(api, output, args).await;
        }
        Command::Restore(args) => return restore::run(api, output, args).await,
        Command::Export(args) => return export::run(api, output, args).await,
        Command::Diff(args) => return diff::run(api, output, args).await,
        Command::Undelete(args) => return deleted::undelete(api, output, args).await,
        Command::Release(args) => return clone::release(api, output, args).await,
        Command::Protect(ClusterName { name }) => {
            let cluster = api.patch_cluster(&name, &ClusterPatch { deletion_protection: Some(true), ..ClusterPatch::default() }).await?;
            output::result(output, &cluster, &format!("Cluster {name} is protected from deletion."));
        }
        Command::Unprotect(ClusterName { name }) => {
            let cluster = api.patch_cluster(&name, &ClusterPatch { deletion_protection: Some(false), ..ClusterPatch::default() }).await?;
            output::result(output, &cluster, &format!("Cluster {name} can be deleted."));
        }
    }
    Ok(())
}

/// Prints the cluster, and says how to release it if it is held.
pub fn show_new(output: Output, cluster: &Reply<Cluster>) {
    show(output, cluster);
    clone::source(cluster).iter().for_each(|line| output::hint(line));
    if cluster.held {
        output::hint(&held_note(cluster));
    }
}

/// The lines that `cluster get` prints about the source, the hold, deletion protection and the last restore.
pub fn summary(cluster: &Cluster) -> String {
    let protection = if cluster.deletion_protection { "on" } else { "off" };
    let mut lines = vec![format!("Deletion protection: {protection}")];
    lines.extend(clone::source(cluster));
    lines.extend(cluster.held.then(|| held_note(cluster)));
    let is_dated = cluster.cloned_from.as_ref().is_some_and(|from| from.objects_as_of.is_some());
    lines.extend(cluster.restore.as_ref().filter(|restore| !is_dated || restore.phase != RestorePhase::Succeeded).map(
        |restore| match restore.phase {
            RestorePhase::Succeeded => format!("Restored to: {}", restore.restored.map_or_else(|| "-".to_owned(), describe_point)),
            RestorePhase::Failed => format!("Last restore failed: {}", restore.message),
            RestorePhase::Running => format!("Restore: {}", activity(cluster)),
        },
    ));
    printable_lines(&lines.join("\n")) + "\n"
}

fn held_note(cluster: &Cluster) -> String {
    let name = &cluster.name;
    format!("Cluster {name} is held: it starts no workloads and calls no webhooks until you run `wheelhouse cluster release {name}`.")
}

async fn list(api: &Api, output: Output, name: &str) -> Result<(), CliError> {
    let status = api.backup(name).await?;
    let spans = &status.spans;
    match output {
        Output::Json | Output::Yaml => output::result(output, &status, ""),
        Output::Name => spans.iter().for_each(|span| output::print_text(&format!("{}\n", SPAN_COLUMNS[2].1(span)))),
        _ if !status.enabled => output::print_text("This service keeps no backups; its operator has not configured an archive.\n"),
        Output::Table | Output::Wide => {
            output::list(output, spans, &SPAN_COLUMNS, "Nothing is archived yet.");
            output::print_text(&format!("\nArchive lag: {:.1} s\n", status.lag_seconds));
            output::hint("The last period ends with the last archived change. While the cluster runs, later moments can be restored too.");
        }
    }
    Ok(())
}

/// `deployment.apps/web` as kubectl prints it, or `deployment.apps/shop/web` with a namespace.
fn object_name(object: &ObjectName) -> String {
    let kind = object.kind.to_lowercase();
    let kind = object.api_version.split_once('/').map_or_else(|| kind.clone(), |(group, _)| format!("{kind}.{group}"));
    let parts = [kind.as_str(), &object.namespace, &object.name];
    printable(&parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/"))
}
