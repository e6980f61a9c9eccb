//! Arguments of the backup commands.

use std::time::Duration;

use clap::builder::NonEmptyStringValueParser;
use wheelhouse_base::Moment;

use crate::args::{ClusterName, Wait, duration};
use crate::moment;

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// List the periods to which a cluster can be restored, and the lag of its archive.
    Backups(Backups),
    /// Copy the files of a cluster's node-disk volumes now, as before a migration. Their pods pause briefly.
    BackupVolumes(BackupVolumes),
    /// Return a cluster, or some of its objects, to an earlier moment.
    #[command(after_help = wheelhouse_tenant_types::parse::MOMENT_HELP)]
    Restore(Restore),
    /// Print a cluster's objects as they were, as manifests for `kubectl apply`.
    #[command(after_help = wheelhouse_tenant_types::parse::MOMENT_HELP)]
    Export(Export),
    /// Show what changed in a cluster between two moments, and who changed it.
    #[command(after_help = wheelhouse_tenant_types::parse::MOMENT_HELP)]
    Diff(Diff),
    /// Let a clone start its workloads and call its webhooks, and list them. Its CronJobs and unfinished Jobs stay suspended.
    Release(Release),
    /// Refuse the deletion of a cluster and of its account.
    Protect(ClusterName),
    /// Turn a cluster's deletion protection off.
    Unprotect(ClusterName),
    /// Bring back a cluster that was deleted in the last 7 days.
    Undelete(Undelete),
}

#[derive(Debug, clap::Args)]
pub struct Backups {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    pub name: String,
    /// List the claims of node-disk volumes instead, each with its last copy.
    #[arg(long)]
    pub volumes: bool,
    /// With --volumes, list the copies of this claim. It may have been deleted.
    #[arg(value_name = "NAMESPACE/CLAIM", requires = "volumes", value_parser = NonEmptyStringValueParser::new())]
    pub claim: Option<String>,
}

#[derive(Debug, clap::Args)]
pub struct BackupVolumes {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    pub name: String,
    /// One claim. Defaults to all that have not opted out.
    #[arg(value_name = "NAMESPACE/CLAIM", value_parser = NonEmptyStringValueParser::new())]
    pub claim: Option<String>,
    /// Wait until the copies are complete. The timeout defaults to 1h.
    #[arg(long, value_name = "DURATION", num_args = 0..=1, require_equals = true, default_missing_value = "1h", value_parser = duration)]
    pub wait: Option<Duration>,
}

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("selection").args(["namespace", "kinds", "request"]).multiple(true))]
pub struct Restore {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    pub name: String,
    /// The moment to return to, such as 14:05, 10m or a revision.
    #[arg(long, value_name = "TIME", value_parser = moment::parse)]
    pub at: Moment,
    /// Restore only the objects of this namespace.
    // An unset shell variable must not widen the restore.
    #[arg(short, long, value_parser = NonEmptyStringValueParser::new())]
    pub namespace: Option<String>,
    /// Restore only objects of these kinds, such as deployments,configmaps, or single ones, such as deployments/web
    #[arg(long = "kind", value_name = "KIND,…", value_delimiter = ',', value_parser = NonEmptyStringValueParser::new())]
    pub kinds: Vec<String>,
    /// Reverse only the request with this audit ID, and keep later writes. `cluster audit` prints the whole command.
    #[arg(long, value_name = "AUDIT_ID", conflicts_with_all = ["namespace", "kinds"], value_parser = NonEmptyStringValueParser::new())]
    pub request: Option<String>,
    /// With --request, the revision of the last write of a deletecollection.
    #[arg(long, value_name = "REVISION", requires = "request", conflicts_with_all = ["namespace", "kinds", "lost"])]
    pub through: Option<u64>,
    /// Delete and create again the objects whose immutable fields differ. Needs --namespace, --kind or --request.
    #[arg(long, requires = "selection")]
    pub replace: bool,
    /// Give the selected claims the files of their last copies before that moment, and replace their pods. Needs --namespace or --kind.
    #[arg(long, requires = "selection", conflicts_with = "request")]
    pub volumes: bool,
    /// With --volumes, give the one selected claim this copy instead of its last. `cluster backups CLUSTER --volumes NAMESPACE/CLAIM` lists them.
    #[arg(long, value_name = "COPY", requires = "volumes", value_parser = NonEmptyStringValueParser::new())]
    pub copy: Option<String>,
    /// Accept selected claims whose data is gone: they start empty or keep their present volume. Needs --namespace, --kind or --request.
    #[arg(long, requires = "selection")]
    pub without_data: bool,
    /// Rebuild a cluster that has lost most of its replicas for good. Writes that were not archived are lost.
    #[arg(long, conflicts_with = "selection")]
    pub lost: bool,
    /// Do not ask for confirmation. With --namespace, --kind or --request, make the changes instead of only listing them.
    #[arg(short, long)]
    pub yes: bool,
    /// How long to wait for the restore, and for its claims to get their data.
    #[arg(long, value_name = "DURATION", num_args = 0..=1, require_equals = true, value_parser = duration)]
    #[arg(default_value = "30m", default_missing_value = "30m")]
    pub wait: Duration,
}

#[derive(Debug, clap::Args)]
pub struct Export {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    pub name: String,
    /// The moment to export, such as 14:05, 10m or a revision.
    #[arg(long, value_name = "TIME", value_parser = moment::parse, default_value = "latest")]
    pub at: Moment,
    #[command(flatten)]
    pub filter: Filter,
    /// Print objects as they were stored, with status, uid and owners, and include the pods, events and others that controllers create.
    #[arg(long)]
    pub raw: bool,
}

#[derive(Debug, clap::Args)]
pub struct Diff {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    pub name: String,
    /// The earlier moment, such as 14:05, 10m or a revision.
    #[arg(long, value_name = "TIME", value_parser = moment::parse)]
    pub from: Moment,
    /// The later moment. Defaults to now.
    #[arg(long, value_name = "TIME", value_parser = moment::parse)]
    pub to: Option<Moment>,
    #[command(flatten)]
    pub filter: Filter,
    /// List the changed objects without their contents.
    #[arg(long)]
    pub name_only: bool,
    /// Print the values of Secrets instead of masking them.
    #[arg(long)]
    pub show_secrets: bool,
}

#[derive(Debug, clap::Args)]
pub struct Filter {
    /// Only objects of this namespace.
    #[arg(short, long, value_parser = NonEmptyStringValueParser::new())]
    pub namespace: Option<String>,
    /// Only objects of these kinds, or single ones (deploy/web), named as for kubectl. Defaults to all kinds.
    #[arg(value_name = "KIND", value_delimiter = ',', value_parser = NonEmptyStringValueParser::new())]
    pub kinds: Vec<String>,
}

#[derive(Debug, clap::Args)]
pub struct Release {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    pub name: String,
    /// Also resume the CronJobs and Jobs that the clone has suspended. They run with the source's Secrets.
    #[arg(long)]
    pub resume_jobs: bool,
    /// Only list what would start.
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(Debug, clap::Args)]
pub struct Undelete {
    /// Name or ID of the deleted cluster, from `cluster list --deleted`.
    #[arg(value_name = "NAME|ID")]
    pub cluster: String,
    /// New name, if another cluster has the old one.
    #[arg(long)]
    pub name: Option<String>,
    #[command(flatten)]
    pub wait: Wait,
}

/// The value of `cluster create --from`.
#[derive(Clone, Debug, PartialEq)]
pub struct Source {
    pub cluster: String,
    pub at: Moment,
}

impl Source {
    pub fn parse(text: &str) -> Result<Self, String> {
        let (cluster, at) = text.split_once('@').unwrap_or((text, "latest"));
        if cluster.is_empty() {
            return Err("expected the name of a cluster, as in shop or shop@14:05".to_owned());
        }
        Ok(Self { cluster: cluster.to_owned(), at: moment::parse(at)? })
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::args::Args;

    #[test]
    fn flags_of_whole_and_partial_restores_do_not_mix() {
        let parses = |flags: &str| Args::try_parse_from(format!("w cluster restore shop --at 7 {flags}").split(' ')).is_ok();
        assert_eq!(["--lost", "-n web --replace", "-n web --kind a,b --kind c", "--wait=1h"].map(parses), [true; 4]);
        assert_eq!(["--replace", "--lost -n web", "--lost --kind a", "--namespace=", "--kind="].map(parses), [false; 5]);
        assert!(parses("--request a --through 9 --replace"));
        assert_eq!(["--volumes -n db", "--volumes", "--volumes --lost", "--volumes --request a"].map(parses), [true, false, false, false]);
        assert_eq!(["--volumes -n db --copy a", "-n db --copy a", "--volumes -n db --copy="].map(parses), [true, false, false]);
        assert_eq!(["--request=", "--through 9", "--through 9 -n web", "--request a -n web", "--request a --lost"].map(parses), [false; 5]);
    }

    #[test]
    fn source_is_a_cluster_with_an_optional_time() {
        assert_eq!(Source::parse("shop"), Ok(Source { cluster: "shop".into(), at: Moment::Latest }));
        assert_eq!(Source::parse("shop@7"), Ok(Source { cluster: "shop".into(), at: Moment::Revision(7) }));
        assert!(Source::parse("shop@").is_err() && Source::parse("@7").is_err());
    }
}
