//! `wheelhouse cluster audit-policy`

use std::path::PathBuf;

use wheelhouse_client::yaml;
use wheelhouse_tenant_client::Api;
use wheelhouse_tenant_types::{AuditPolicyRequest, parse};

use super::provider::read_file;
use crate::args::Output;
use crate::error::CliError;
use crate::output;

#[derive(Debug, clap::Args)]
pub struct Options {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    name: String,
    /// Set this Policy of audit.k8s.io/v1, in YAML or JSON. `-` reads standard input.
    #[arg(short, long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Return to the default policy.
    #[arg(long, conflicts_with = "file")]
    default: bool,
    /// Refuse requests that cannot be recorded, except those of nodes and controllers.
    #[arg(long)]
    strict: bool,
    /// Serve such requests, and mark the gap in the log.
    #[arg(long, conflicts_with = "strict")]
    no_strict: bool,
}

/// What no flag names stays as it is.
pub async fn run(api: &Api, output: Output, options: Options) -> Result<(), CliError> {
    let name = &options.name;
    let from_file = match &options.file {
        Some(file) => Some(parse::audit_policy(&read_file(file)?).map_err(|rule| CliError::Failed(format!("{} {rule}", file.display())))?),
        None => None,
    };
    let mut current = api.audit_policy(name).await?;
    let changes = from_file.is_some() || options.default || options.strict || options.no_strict;
    if changes {
        let kept = (current.custom && !options.default).then(|| current.policy.clone());
        let request = AuditPolicyRequest { policy: from_file.or(kept), strict: options.strict || (current.strict && !options.no_strict) };
        current = api.set_audit_policy(name, &request).await?;
    }
    let (whose, mode) = (if current.custom { "its own" } else { "the default" }, if current.strict { "on" } else { "off" });
    let summary = format!("Cluster {name} has {whose} audit policy. Strict mode is {mode}.");
    // The comment keeps the output a valid file for `--file`.
    output::result(output, &current, &if changes { summary } else { format!("# {summary}\n{}", yaml::for_users(&current.policy)) });
    Ok(())
}
