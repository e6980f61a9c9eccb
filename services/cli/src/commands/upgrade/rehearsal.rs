//! `wheelhouse cluster upgrade --rehearse`
//!
//! ```text
//! check the cluster ─▶ clone ─▶ rewrite all ─▶ upgrade ─▶ rewrite all ─▶ roll back ─▶ delete the clone
//!                                   '────────── compare ──────'
//! ```
//!
//! The check runs on the cluster itself, because a clone has neither its nodes nor its requests. Only a complete rehearsal may keep the clone.

use std::fmt::Write;
use std::time::Duration;

use serde::Serialize;
use wheelhouse_tenant_api::draw::Draw;
use wheelhouse_tenant_client::{Api, ApiError, Reply};
use wheelhouse_tenant_types::{CloneSource, Cluster, ClusterRequest, Finding, Severity, UpgradeRequest, UpgradeResult};

use super::rewrite::{self, Effects};
use super::{Direction, follow, print_findings, send};
use crate::args::Output;
use crate::commands::cluster::{discard, issue, ready};
use crate::commands::token;
use crate::error::CliError;
use crate::output::{self, printable};

const LIMITS: &str =
    "A rehearsal cannot show what your pods, webhooks, operators and clients do: the clone has no nodes, runs no pods and calls no webhooks.";

/// The clone's name adds 17 characters, and stays a DNS label.
const MAX_NAME_PREFIX: usize = 40;
/// Lines of each list for people. JSON and YAML have all.
const MAX_LISTED: usize = 20;
/// Covers two passes over the largest cluster. The credential goes with the clone, or is revoked.
const CREDENTIAL_LIFE: Duration = Duration::from_secs(4 * 3600);
/// The clone counts against the quota until it is gone.
const DELETION_TIMEOUT: Duration = Duration::from_secs(30);
const DELETION_ATTEMPTS: usize = 10;
const CLONE_LIFE: Duration = Duration::from_secs(86_400);

#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Report {
    name: String,
    from: String,
    to: String,
    clone: String,
    kept: bool,
    blocked: bool,
    findings: Vec<Finding>,
    #[serde(flatten)]
    effects: Effects,
    /// Null if the clone was rolled back, or kept.
    rollback_failure: Option<String>,
    limits: &'static str,
}

/// A clone that is not to be kept expires, in case this process is killed.
async fn create_clone(api: &Api, source: &str, name: &str, keep: bool) -> Result<Reply<Cluster>, ApiError> {
    let cluster =
        ClusterRequest { name: name.to_owned(), from: Some(CloneSource { cluster: source.to_owned(), at: None }), ..ClusterRequest::default() };
    let expiring = ClusterRequest { ttl_seconds: (!keep).then_some(CLONE_LIFE.as_secs()), ..cluster.clone() };
    match api.create_cluster(&expiring).await {
        // The key's maximum is shorter, and applies by itself.
        Err(error) if !keep && error.code() == 422 => api.create_cluster(&cluster).await,
        created => created,
    }
}

/// `check` is the dry run on the cluster itself.
pub async fn run(api: &Api, output: Output, check: UpgradeResult, keep: bool, limit: Duration) -> Result<(), CliError> {
    let UpgradeResult { from, to, blocked, findings, cluster: Cluster { name, .. }, .. } = check;
    if output.is_table() {
        print_findings(&findings);
    }
    if let Some(finding) = findings.iter().find(|finding| finding.severity == Severity::AlwaysBlocks) {
        return Err(CliError::Failed(format!("no clone of cluster {name} can be upgraded to {to}: {}: {}", finding.object, finding.message)));
    }
    let clone = clone_name(&name, &Draw::fresh().id(6));
    let interrupted = wheelhouse_runtime::shutdown::listen().map_err(|error| CliError::Failed(format!("cannot handle signals: {error}")))?;

    output::hint(&format!("Cloning cluster {name} as {clone}"));
    // A signal does not cancel this request: the deletion could overtake it.
    let rehearsed = match create_clone(api, &name, &clone, keep).await {
        Err(error) if (400..500).contains(&error.code()) => return Err(error.into()),
        Err(error) => Err(error.into()),
        Ok(_) => tokio::select! {
            rehearsed = rehearse(api, &clone, &to, keep, limit) => rehearsed,
            () = interrupted => Err(CliError::Failed("the rehearsal was interrupted".into())),
        },
    };
    let deleted = if keep && rehearsed.is_ok() { Ok(()) } else { delete(api, &clone).await };
    if let (Err(_), Err(error)) = (&rehearsed, &deleted) {
        error.report();
    }

    let (effects, rollback_failure) = rehearsed?;
    let report = Report { name, from, to, clone, kept: keep, blocked, findings, effects, rollback_failure, limits: LIMITS };
    output::result(output, &report, &report.describe());
    deleted?;
    report.failure().map_or(Ok(()), |reason| Err(CliError::Failed(format!("the rehearsal found a problem: {reason}"))))
}

fn clone_name(source: &str, suffix: &str) -> String {
    let prefix: String = source.chars().take(MAX_NAME_PREFIX).collect();
    format!("{}-rehearsal-{suffix}", prefix.trim_end_matches(['.', '-']))
}

/// Returns what the upgrade did to the clone, and why its rollback failed.
async fn rehearse(api: &Api, clone: &str, to: &str, keep: bool, limit: Duration) -> Result<(Effects, Option<String>), CliError> {
    ready(api, clone, limit).await?;
    let issued = match issue(api, clone, Some(CREDENTIAL_LIFE)).await {
        // Only owners get certificates.
        Err(CliError::Refused { code: 403, .. }) => None,
        result => Some(result?),
    };
    let certificate = issued.as_ref().map(|issued| issued.kubeconfig.as_str());

    output::hint("Rewriting every object as a dry run");
    let before = rewrite_all(api, clone, certificate).await?;
    // The findings on the cluster itself are already in the report.
    change(api, clone, Direction::Up, UpgradeRequest { to: Some(to.to_owned()), force: true, dry_run: false }, limit).await?;
    output::hint(&format!("Rewriting every object as a dry run under {to}"));
    let effects = rewrite_all(api, clone, certificate).await?.since(&before);

    if keep {
        if let Some(issued) = &issued {
            discard(api, clone, issued).await;
        }
        return Ok((effects, None));
    }
    let rolled_back = change(api, clone, Direction::Back, UpgradeRequest::default(), limit).await;
    Ok((effects, rolled_back.err().map(|error| error.to_string())))
}

/// Without the kubeconfig of a `certificate`, the pass gets a new token, and must end within that token's life.
async fn rewrite_all(api: &Api, clone: &str, certificate: Option<&str>) -> Result<rewrite::Pass, CliError> {
    let unreadable = |reason: String| CliError::Failed(format!("cannot rewrite the objects of cluster {clone}: {reason}"));
    let kubeconfig = match certificate {
        Some(kubeconfig) => kubeconfig.to_owned(),
        None => token::kubeconfig::temporary(api, clone).await?,
    };
    let client = wheelhouse_client::kubeconfig::client(&kubeconfig).map_err(|error| unreadable(error.to_string()))?;
    rewrite::all(&client).await.map_err(|error| unreadable(error.to_string()))
}

async fn change(api: &Api, clone: &str, direction: Direction, request: UpgradeRequest, limit: Duration) -> Result<(), CliError> {
    let result = send(api, clone, direction, &request).await?;
    if result.is_ordered() {
        follow(api, &result.cluster, limit).await?;
    }
    Ok(())
}

async fn delete(api: &Api, clone: &str) -> Result<(), CliError> {
    output::hint(&format!("Deleting cluster {clone}"));
    let mut attempt = 1;
    loop {
        match api.delete_cluster(clone).await {
            Err(error) if error.may_pass() && attempt < DELETION_ATTEMPTS => attempt += 1,
            Err(error) if error.code() != 404 => {
                return Err(CliError::Failed(format!("cannot delete the clone: {error}\n  run `wheelhouse cluster delete {clone}`")));
            }
            _ => break,
        }
        tokio::time::sleep(super::RETRY_DELAY).await;
    }
    // The service finishes the deletion by itself.
    let _ = api.follow_cluster(clone, DELETION_TIMEOUT, "", |_| {}, |cluster: Option<&Reply<Cluster>>| cluster.is_none()).await;
    Ok(())
}

impl Report {
    fn failure(&self) -> Option<String> {
        if self.blocked {
            Some("the check blocks the upgrade".to_owned())
        } else if !self.effects.refused.is_empty() {
            Some(format!("{} refuses to store {} of the objects again", self.to, self.effects.refused.len()))
        } else {
            self.rollback_failure.as_ref().map(|_| "the clone could not be rolled back".to_owned())
        }
    }

    fn describe(&self) -> String {
        let Self { name, from, to, clone, effects, .. } = self;
        let mut text = format!("Upgraded a clone of {name} from {from} to {to}, and rewrote {} objects as a dry run.\n", effects.rewritten);
        for (title, entries) in [
            ("Refused", &effects.refused),
            ("Would change at their next write", &effects.altered),
            ("Changed by the upgrade and by controllers", &effects.changed),
            ("Not read", &effects.unread),
        ] {
            let _ = writeln!(text, "{title}: {}", entries.len());
            for (subject, note) in entries.iter().take(MAX_LISTED) {
                let _ = writeln!(text, "  {}", printable(&format!("{subject}: {note}")));
            }
            if entries.len() > MAX_LISTED {
                text.push_str("  … (-o json lists all)\n");
            }
        }
        let end = match &self.rollback_failure {
            _ if self.kept => format!("Cluster {clone} runs {to} and is held. Remove it with `wheelhouse cluster delete {clone}`."),
            Some(reason) => format!("The rollback to {from} failed: {reason}"),
            None => format!("The rollback to {from} succeeded."),
        };
        format!("{text}{end}\nCluster {name} was not changed. {LIMITS}")
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_tenant_types::parse;

    use super::*;

    #[test]
    fn clone_of_any_cluster_has_a_valid_name() {
        for source in ["shop".to_owned(), "a".repeat(253), format!("{}.b", "a".repeat(MAX_NAME_PREFIX - 1))] {
            let name = clone_name(&source, &Draw::fresh().id(6));
            assert!(parse::cluster_name(&name).is_ok() && name.len() <= 63, "{name}");
        }
    }

    #[test]
    fn refusals_fail_the_rehearsal_and_changes_do_not() {
        let mut report = Report::default();
        report.effects.changed.insert("clusterroles/a".into(), "created".into());
        assert_eq!(report.failure(), None);
        report.effects.refused.insert("services/web/a".into(), "spec.externalIPs[0]:\ninvalid".into());
        assert!(report.failure().is_some());
        let text = report.describe();
        assert!(text.contains("Refused: 1\n  services/web/a: spec.externalIPs[0]: invalid\n") && text.ends_with(LIMITS), "{text}");
    }
}
