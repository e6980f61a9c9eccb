//! Upgrades and rollbacks.
//!
//! ```text
//! request ─▶ the fleet's rules (pure) ─▶ the cluster's own check ─▶ spec.upgrade ─▶ the leader checks again and switches ─▶ status.upgrade
//! ```
//!
//! A refusal writes nothing. A request with an `Idempotency-Key` derives its id from the key, and the Cluster remembers which order each id
//! got. So a retry finds its order, and does not take the next step.

use axum::Json;
use axum::body::Bytes;
use axum::http::{HeaderMap, Method, StatusCode};
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_client::PatchKind;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_kinds::fleet::annotations::{DECLARED_VERSION, UPGRADES};
use wheelhouse_kinds::fleet::cluster::upgrade::{self, Direction, Refusal, Report, Severity, Upgrade, UpgradePhase};
use wheelhouse_kinds::fleet::level::ServiceLevel;
use wheelhouse_meta::field::FieldErrorKind;
use wheelhouse_schema::Minor;
use wheelhouse_tenant_types::{self as types, UpgradeRequest, UpgradeResult, maintenance_plan};

use crate::auth::Caller;
use crate::clusters::backups::relay;
use crate::clusters::{OnCluster, WRITE_ATTEMPTS, find, order_patch, public};
use crate::idempotency::{Idempotency, reused};
use crate::pages::Sent;
use crate::problem::Problem;
use crate::state::App;
use crate::{record, versions};

pub const ID_LENGTH: usize = 16;

/// The reason of a finding whose object a forced rollback deletes. The check lists these first, so its cap never hides them all.
const KIND_REMOVED: &str = "KindRemoved";

/// Which route was called.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Way {
    Upgrade,
    Rollback,
}

type Reply = Result<(StatusCode, Json<UpgradeResult>), Problem>;

/// `POST /v1/clusters/{name}/upgrade`
pub async fn upgrade(OnCluster(app, caller, cluster): OnCluster, headers: HeaderMap, sent: Sent<UpgradeRequest>) -> Reply {
    run(&app, &caller, cluster, Way::Upgrade, &sent.read()?, &Idempotency::of(&headers)?).await.map(with_status)
}

/// `POST /v1/clusters/{name}/rollback`
pub async fn rollback(OnCluster(app, caller, cluster): OnCluster, headers: HeaderMap, sent: Sent<UpgradeRequest>) -> Reply {
    run(&app, &caller, cluster, Way::Rollback, &sent.read()?, &Idempotency::of(&headers)?).await.map(with_status)
}

fn with_status(result: UpgradeResult) -> (StatusCode, Json<UpgradeResult>) {
    (if result.is_ordered() { StatusCode::ACCEPTED } else { StatusCode::OK }, Json(result))
}

/// Checks the request, and orders it unless it is a dry run.
pub async fn run(
    app: &App,
    caller: &Caller,
    cluster: Cluster,
    way: Way,
    request: &UpgradeRequest,
    idempotency: &Idempotency,
) -> Result<UpgradeResult, Problem> {
    // A dry run must not be taken for the order that shares its key.
    let id = idempotency.draw(app, caller, if request.dry_run { "upgrade check" } else { "upgrade" }).id(ID_LENGTH);
    record::dry_run(request.dry_run);
    let checked = check(app, caller, &cluster, way, request, id).await?;
    let cluster = if request.dry_run { cluster } else { checked.place(app, caller, cluster).await? };
    let (from, to) = checked.order.map_or_else(|| (cluster.spec.version.clone(), cluster.spec.version.clone()), |order| (order.from, order.to));
    let findings = checked.report.map(|report| report.findings).unwrap_or_default();
    Ok(UpgradeResult {
        from,
        to,
        dry_run: request.dry_run,
        blocked: findings.iter().any(|finding| finding.blocks(request.force)),
        deletes_objects: way == Way::Rollback && findings.iter().any(|finding| finding.reason == KIND_REMOVED),
        findings: findings.into_iter().map(public_finding).collect(),
        cluster: public(app, &cluster),
    })
}

/// A request that the rules allow, with the cluster's findings.
pub struct Checked {
    wish: Wish,
    level: ServiceLevel,
    /// `None` if the cluster has the version already.
    order: Option<Upgrade>,
    /// `None` unless the order is new.
    report: Option<Report>,
}

/// Applies the rules and, for a new order, runs the cluster's check. Changes nothing.
pub async fn check(app: &App, caller: &Caller, cluster: &Cluster, way: Way, request: &UpgradeRequest, id: String) -> Result<Checked, Problem> {
    let to = request.to.as_deref().map(|to| versions::minor("to", to)).transpose()?;
    let wish = Wish { id, way, to, force: request.force };
    let level = crate::level::for_minors(&app.system).await?;
    let order = wish.decide(cluster, level, app.clock.now())?;
    if let Some(order) = &order {
        let command = if way == Way::Upgrade { "upgrade" } else { "rollback" };
        record::describe(format!("{}{command} from {} to {}", if order.force { "forced " } else { "" }, order.from, order.to));
    }
    let report = match order.as_ref().filter(|order| cluster.spec.upgrade.as_ref() != Some(*order)) {
        Some(order) => {
            let path = format!("/wheelhouse/version/check?to={}", order.to);
            Some(relay::send(app, caller, cluster, Method::GET, &path, Bytes::new()).await?.json().await?)
        }
        None => None,
    };
    Ok(Checked { wish, level, order, report })
}

impl Checked {
    /// Fails with 409 if a finding blocks the order.
    pub fn require_unblocked(&self, name: &str) -> Result<(), Problem> {
        let Some(report) = self.report.as_ref().filter(|report| report.blocks(self.wish.force)) else { return Ok(()) };
        let command = if self.wish.way == Way::Upgrade { "upgrade" } else { "rollback" };
        let forced = if report.blocks(true) { "" } else { ", and `--force` passes them" };
        let detail = format!(
            "the check blocks the {command} of cluster {name:?} to {}: {}; `wheelhouse cluster {command} {name} --dry-run` lists the findings{forced}",
            report.to,
            report.summary(self.wish.force),
        );
        Err(Problem::new(StatusCode::CONFLICT, "blocked", "The check blocks the change of version", detail))
    }

    /// Writes the order, unless the check blocks it. The write is conditional, so of two different concurrent orders one gets a 409.
    pub async fn place(&self, app: &App, caller: &Caller, mut cluster: Cluster) -> Result<Cluster, Problem> {
        let (name, uid) = (cluster.name().to_owned(), cluster.uid().to_owned());
        self.require_unblocked(&name)?;
        let Some(checked) = &self.order else { return Ok(cluster) };
        let mut attempt = 1;
        loop {
            let Some(order) = self.wish.decide(&cluster, self.level, app.clock.now())? else { return Ok(cluster) };
            let is_stored = cluster.spec.upgrade.as_ref() == Some(&order);
            if order.from != checked.from || cluster.uid() != uid || (self.report.is_none() && !is_stored) {
                return Err(Problem::conflict(format!("cluster {name:?} changed during the check; look at its version before you try again")));
            }
            let entry = format!("{}:{}", self.wish.id, order.id);
            if UPGRADES.items(&cluster.metadata).any(|known| known == entry) {
                return Ok(cluster);
            }
            // A merge patch keeps the fields that it omits, so `force` is spelled out.
            let spec = json!({"upgrade": {"id": order.id, "from": order.from, "to": order.to, "force": order.force}});
            let patch = DECLARED_VERSION.set_in(order_patch(&cluster, &spec, &UPGRADES, entry), None);
            match caller.clusters().patch(&name, "", PatchKind::Merge, "", &patch).await {
                Err(error) if error.is_conflict() && attempt < WRITE_ATTEMPTS => attempt += 1,
                patched => return patched.map_err(|error| Problem::from_client("cluster", &name, &error)),
            }
            cluster = find(caller, &name).await?;
        }
    }
}

struct Wish {
    id: String,
    way: Way,
    to: Option<Minor>,
    force: bool,
}

impl Wish {
    /// The order for this request: the one that it got before, an equal one that is running, or a new one. `None` if there is nothing to do.
    fn decide(&self, cluster: &Cluster, level: ServiceLevel, now: Timestamp) -> Result<Option<Upgrade>, Problem> {
        if let Some(earlier) = UPGRADES.items(&cluster.metadata).find_map(|entry| entry.strip_prefix(self.id.as_str())?.strip_prefix(':')) {
            return match cluster.spec.upgrade.as_ref().filter(|last| last.id == earlier) {
                Some(last) if self.leads_to(last) && last.force == self.force && last.is_rollback() == (self.way == Way::Rollback) => {
                    Ok(Some(last.clone()))
                }
                Some(_) => Err(reused()),
                None => Err(Problem::conflict("this request was already carried out, and another order followed it; use a new Idempotency-Key")),
            };
        }
        if self.to.is_some() && self.to == cluster.minor() && cluster.pending_upgrade().is_none() {
            return Ok(None);
        }
        if self.way == Way::Rollback && maintenance_plan::chosen(cluster).contains(&types::TaskName::Version) {
            let name = cluster.name();
            return Err(Problem::conflict(format!(
                "cannot roll back cluster {name:?} while autoUpgrade has version, because a window would upgrade it again; \
                 run `wheelhouse cluster settings {name} autoUpgrade=agents`, or reset that setting"
            )));
        }
        let direction = if self.way == Way::Upgrade { Direction::Upgrade(self.to) } else { Direction::Rollback };
        let order = upgrade::decide(cluster, direction, self.force, &self.id, level, now).map_err(|refusal| self.problem(cluster, &refusal))?;
        if !self.leads_to(&order) {
            return Err(Problem::invalid("to", format!("a rollback from {} leads only to {}", order.from, order.to)));
        }
        Ok(Some(order))
    }

    fn leads_to(&self, order: &Upgrade) -> bool {
        self.to.is_none_or(|to| to.name() == order.to)
    }

    fn problem(&self, cluster: &Cluster, refusal: &Refusal) -> Problem {
        let verb = if self.way == Way::Upgrade { "upgrade" } else { "roll back" };
        let detail = format!("cannot {verb} cluster {:?}: {refusal}", cluster.name());
        if refusal.is_conflict() {
            Problem::conflict(detail)
        } else if self.to.is_some() {
            Problem::invalid("to", refusal.to_string())
        } else {
            Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "no-version", "No version to change to", detail)
        }
    }
}

/// The message with which the system control plane refused to suspend a cluster during an order, if `status` is that refusal.
pub(crate) fn refused_suspension(status: &Value) -> Option<&str> {
    let cause = status["details"]["causes"].as_array()?.iter().find(|cause| cause["field"] == "spec.suspended")?;
    FieldErrorKind::Forbidden.strip(cause["message"].as_str()?)
}

/// The cluster's last order. One that the fleet has not reported yet is already running.
pub(crate) fn progress(cluster: &Cluster) -> Option<types::Upgrade> {
    let order = cluster.spec.upgrade.as_ref()?;
    let reported = cluster.status.as_ref().and_then(|status| status.upgrade.clone()).filter(|status| status.id == order.id);
    let status = reported.unwrap_or_else(|| order.status(UpgradePhase::Running, String::new()));
    let phase = match status.phase {
        UpgradePhase::Running => types::UpgradePhase::Running,
        UpgradePhase::Succeeded => types::UpgradePhase::Succeeded,
        UpgradePhase::Failed => types::UpgradePhase::Failed,
    };
    Some(types::Upgrade { id: status.id, from: status.from, to: status.to, phase, message: status.message })
}

fn public_finding(finding: upgrade::Finding) -> types::Finding {
    let severity = match finding.severity {
        Severity::Warning => types::Severity::Warning,
        Severity::Blocks => types::Severity::Blocks,
        Severity::AlwaysBlocks => types::Severity::AlwaysBlocks,
    };
    types::Finding { severity, reason: finding.reason, object: finding.object, message: finding.message }
}

#[cfg(test)]
mod tests {
    use wheelhouse_meta::field::{FieldError, Path};

    use super::*;

    #[test]
    fn a_refused_suspension_is_told_from_other_invalid_fields() {
        let status = |field: &str| {
            let error = FieldError::forbidden(&Path::new("spec").child(field), "cannot suspend");
            json!({"details": {"causes": [{"field": error.field, "message": error.body()}]}})
        };
        assert_eq!(refused_suspension(&status("suspended")), Some("cannot suspend"));
        assert_eq!([refused_suspension(&status("restore")), refused_suspension(&Value::Null)], [None; 2]);
    }

    /// Order `b`, which request `c` joined, takes it from v1.35 to v1.36. The rollback window ends at second 60.
    fn cluster(version: &str, phase: &str) -> Cluster {
        let order = json!({"id": "b", "from": "v1.35", "to": "v1.36"});
        let reported = json!({"id": "b", "from": "v1.35", "to": "v1.36", "phase": phase});
        let status = json!({"proven": "1/1", "upgrade": reported, "rollbackUntil": "1970-01-01T00:01:00Z"});
        let metadata = json!({"name": "shop", "annotations": {UPGRADES.key: "c:b,b:b,a:a"}});
        serde_json::from_value(json!({"metadata": metadata, "spec": {"version": version, "upgrade": order}, "status": status})).unwrap()
    }

    fn wish(id: &str, way: Way, to: &str) -> Wish {
        Wish { id: id.into(), way, to: to.parse().ok(), force: false }
    }

    /// The order's id and version, null, or the status of the refusal.
    fn decided(cluster: &Cluster, wish: &Wish, second: i64) -> Value {
        match wish.decide(cluster, ServiceLevel::NEWEST, Timestamp::from_secs(second)) {
            Ok(order) => json!(order.map(|order| format!("{} {}", order.id, order.to))),
            Err(problem) => json!(problem.status.as_u16()),
        }
    }

    #[test]
    fn a_retry_gets_its_order_and_never_the_next_step() {
        let done = cluster("v1.36", "Succeeded");
        let answers = ["a", "b", "c", "d"].map(|id| decided(&done, &wish(id, Way::Upgrade, ""), 0));
        assert_eq!(json!(answers), json!([409, "b v1.36", "b v1.36", "d v1.37"]));
        for other in [wish("b", Way::Upgrade, "v1.37"), wish("b", Way::Rollback, ""), Wish { force: true, ..wish("b", Way::Upgrade, "") }] {
            assert_eq!(decided(&done, &other, 0), 422, "the key belongs to another request");
        }
        assert_eq!(decided(&done, &wish("d", Way::Upgrade, "v1.36"), 0), Value::Null);
    }

    #[test]
    fn a_running_order_is_joined_by_an_equal_request_and_refuses_others() {
        // The version follows before all replicas have reported it.
        for running in [cluster("v1.35", "Running"), cluster("v1.36", "Running")] {
            let wishes = [(Way::Upgrade, ""), (Way::Upgrade, "v1.36"), (Way::Upgrade, "v1.37"), (Way::Rollback, "v1.35")];
            assert_eq!(json!(wishes.map(|(way, to)| decided(&running, &wish("d", way, to), 0))), json!(["b v1.36", "b v1.36", 409, 409]));
        }
    }

    #[test]
    fn a_rollback_goes_one_version_back_within_its_window() {
        let done = cluster("v1.36", "Succeeded");
        let answers = [("", 60), ("v1.35", 0), ("v1.37", 0), ("", 61)].map(|(to, second)| decided(&done, &wish("d", Way::Rollback, to), second));
        assert_eq!(json!(answers), json!(["d v1.35", "d v1.35", 422, 409]));
    }

    #[test]
    fn an_order_is_running_until_the_fleet_reports_its_id() {
        let mut cluster = cluster("v1.35", "Failed");
        assert_eq!(progress(&cluster).unwrap().phase, types::UpgradePhase::Failed);
        cluster.spec.upgrade.as_mut().unwrap().id = "d".into();
        assert_eq!(progress(&cluster).map(|order| (order.id, order.phase)), Some(("d".into(), types::UpgradePhase::Running)));
    }

    #[test]
    fn a_refusal_names_what_blocks_and_advises_force_only_where_it_helps() {
        let refusal = |severity, force| {
            let finding = upgrade::Finding { severity, reason: "Skew".into(), object: "nodes/a".into(), message: "is too old".into() };
            let report = Report::new(Minor::OLDEST, Minor::UNRECORDED, vec![finding]);
            let checked =
                Checked { wish: Wish { force, ..wish("d", Way::Upgrade, "") }, level: ServiceLevel::NEWEST, order: None, report: Some(report) };
            checked
                .require_unblocked("shop")
                .err()
                .map(|problem| (problem.detail.contains("nodes/a: is too old"), problem.detail.contains("--force")))
        };
        assert_eq!([refusal(Severity::Warning, false), refusal(Severity::Blocks, true)], [None; 2]);
        assert_eq!([refusal(Severity::Blocks, false), refusal(Severity::AlwaysBlocks, true)], [Some((true, true)), Some((true, false))]);
    }
}
