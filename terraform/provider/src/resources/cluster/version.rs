//! A new `version` upgrades or rolls back the cluster in place. It never replaces it.
//!
//! The plan runs the service's check as a dry run, so a step that is refused fails before anything is applied. Every request names the version
//! to reach, so a repeated apply takes no second step. Nothing is forced: a forced rollback deletes objects that no plan shows.

use uuid::Uuid;
use wheelhouse_kinds::fleet::cluster::DEFAULT_VERSION;
use wheelhouse_tenant_client::{ApiError, Reply};
use wheelhouse_tenant_types::{Severity, UpgradeRequest, UpgradeResult, VersionState, parse};

use crate::framework::{Change, Context, Diagnostic, Path, Value};
use crate::service::{CallError, Clock, SHORT, follow, patiently};

/// Findings that a plan spells out.
const MAX_LISTED: usize = 20;

/// From one version to another, as the API spells them.
#[derive(Debug, PartialEq)]
pub struct Step {
    from: String,
    to: String,
}

impl Step {
    /// `None` if either version is unknown, or if they differ only in their spelling.
    pub fn between(from: Option<&str>, to: Option<&str>) -> Option<Self> {
        Some(Self { from: parse::version(from?), to: parse::version(to?) }).filter(|step| step.from != step.to)
    }

    fn is_rollback(&self) -> bool {
        parse::minor(&self.to) < parse::minor(&self.from)
    }

    fn is_jump(&self) -> bool {
        parse::minor(&self.from).zip(parse::minor(&self.to)).is_some_and(|(from, to)| from.abs_diff(to) > 1)
    }

    async fn send(&self, cx: &Context, name: &str, key: &str, dry_run: bool) -> Result<Reply<UpgradeResult>, ApiError> {
        let (api, request) = (cx.api.once(key)?, UpgradeRequest { to: Some(self.to.clone()), force: false, dry_run });
        if self.is_rollback() { api.rollback(name, &request).await } else { api.upgrade(name, &request).await }
    }

    /// Orders the step, and waits until all ready replicas have taken it.
    pub async fn take(&self, cx: &Context, name: &str, clock: Clock) -> Result<(), CallError> {
        let key = Uuid::new_v4().to_string();
        let result = patiently(cx, clock.patience(), || self.send(cx, name, &key, false)).await?;
        if result.is_ordered() {
            follow(cx, clock, |left| cx.api.follow_upgrade(&result.cluster, left, |_| {})).await?;
        }
        Ok(())
    }

    fn refusal(&self, name: &str, reason: &str) -> Diagnostic {
        let Self { from, to } = self;
        let verb = if self.is_rollback() { "roll back" } else { "upgrade" };
        let detail = format!("{reason}\n\nThe cluster is never replaced for its version. To keep it as it is, set `version = \"{from}\"`.");
        // `destroy` refreshes with an ordinary plan, which a provider cannot tell from any other.
        let detail = format!("{detail} To destroy it, run `terraform destroy -refresh=false`.");
        Diagnostic::error(format!("Cannot {verb} cluster {name} from {from} to {to}"), detail)
    }

    /// What the plan says about the result of the check.
    fn judge(&self, name: &str, check: &UpgradeResult) -> Vec<Diagnostic> {
        let Self { from, to } = self;
        let command = format!("wheelhouse cluster {} {name}", if self.is_rollback() { "rollback" } else { "upgrade" });
        let mut lines: Vec<String> =
            check.findings.iter().take(MAX_LISTED).map(|found| format!("{}: {}: {}", found.severity, found.object, found.message)).collect();
        lines.extend((check.findings.len() > MAX_LISTED).then(|| format!("`{command} --dry-run` lists more.")));
        let findings = lines.join("\n");
        if check.blocked {
            let is_final = check.findings.iter().any(|found| found.severity == Severity::AlwaysBlocks);
            let force = if is_final { String::new() } else { format!(", or run `{command} --force`") };
            return vec![self.refusal(name, &format!("{findings}\n\nResolve the findings that block{force}."))];
        }
        let mut warnings = Vec::new();
        if self.is_rollback() {
            let detail = format!("If it was upgraded outside Terraform and should stay so, set `version = \"{from}\"`.");
            warnings.push(Diagnostic::warning(format!("This plan rolls cluster {name} back from {from} to {to}"), detail));
        }
        warnings.extend((!findings.is_empty()).then(|| Diagnostic::warning(format!("The check of cluster {name} for {to} has warnings"), findings)));
        warnings
    }
}

/// Fails a plan whose version the service would refuse.
pub async fn review(cx: &Context, change: &Change) -> Vec<Diagnostic> {
    let found = if change.is_creation() { review_creation(cx, change).await } else { review_update(cx, change).await };
    found.into_iter().map(|diagnostic| diagnostic.at(Path::attribute("version"))).collect()
}

/// Also protects a cluster that is replaced for another reason, because Terraform deletes before it creates.
async fn review_creation(cx: &Context, change: &Change) -> Vec<Diagnostic> {
    let Some(version) = change.planned.get("version").text().map(parse::version).filter(|version| version != DEFAULT_VERSION) else {
        return Vec::new();
    };
    // The apply reports a service that does not answer.
    let Ok(offered) = patiently(cx, SHORT, || cx.api.versions()).await else { return Vec::new() };
    let is_clone = !change.planned.get("from").is_null();
    let open: Vec<&str> =
        offered.items.iter().filter(|item| is_clone || item.state != VersionState::Expired).map(|item| item.version.as_str()).collect();
    if open.contains(&version.as_str()) {
        return Vec::new();
    }
    vec![Diagnostic::error(format!("Kubernetes {version} is not offered for new clusters"), format!("Choose one of {}.", open.join(", ")))]
}

async fn review_update(cx: &Context, change: &Change) -> Vec<Diagnostic> {
    let step = Step::between(change.prior.get("version").text(), change.planned.get("version").text());
    let (Some(step), Some(name), true) = (step, change.prior.get("name").text(), change.replace.is_empty()) else { return Vec::new() };
    if step.is_jump() {
        return vec![step.refusal(name, "A cluster changes by one minor version in each apply.")];
    }
    // A cluster that this plan resumes cannot be checked yet.
    if *change.prior.get("suspended") == Value::Bool(true) && change.changes("suspended") {
        return Vec::new();
    }
    let key = Uuid::new_v4().to_string();
    match patiently(cx, SHORT, || step.send(cx, name, &key, true)).await {
        Ok(check) => step.judge(name, &check),
        Err(CallError::Api(error)) if matches!(error.code(), 404 | 409 | 422) => {
            vec![step.refusal(name, &format!("The tenant API returned: {}.", error.to_string().trim_start_matches("to: ")))]
        }
        Err(CallError::Api(error)) => {
            vec![Diagnostic::warning(format!("Failed to check cluster {name} for {}", step.to), format!("{error}. The apply checks again."))]
        }
        Err(CallError::Interrupted) => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_tenant_types::Finding;

    use super::*;

    fn step(from: &str, to: &str) -> Option<Step> {
        Step::between(Some(from), Some(to))
    }

    #[test]
    fn a_step_has_a_direction_and_a_spelling_is_not_a_step() {
        assert_eq!([step("v1.36", "1.36"), Step::between(None, Some("v1.36")), Step::between(Some("v1.36"), None)], [None, None, None]);
        let kind = |(from, to)| step(from, to).map(|step| (step.is_rollback(), step.is_jump())).unwrap();
        assert_eq!([("v1.35", "1.36"), ("1.37", "v1.36"), ("v1.35", "v1.37")].map(kind), [(false, false), (true, false), (false, true)]);
    }

    #[test]
    fn a_blocking_finding_fails_the_plan_and_a_rollback_is_announced() {
        let told = |to: &str, severity: Option<Severity>| {
            let blocked = severity == Some(Severity::Blocks);
            let findings = severity.map(|severity| Finding { severity, object: "nodes/a".into(), ..Finding::default() }).into_iter().collect();
            let found = step("v1.36", to).unwrap().judge("shop", &UpgradeResult { blocked, findings, ..UpgradeResult::default() });
            found.iter().map(|found| (found.severity == crate::framework::Severity::Error, found.detail.contains("nodes/a"))).collect::<Vec<_>>()
        };
        assert!(told("v1.37", None).is_empty());
        assert_eq!(told("v1.37", Some(Severity::Warning)), [(false, true)]);
        assert_eq!(told("v1.35", None), [(false, false)]);
        assert_eq!(told("v1.35", Some(Severity::Blocks)), [(true, true)]);
    }
}
