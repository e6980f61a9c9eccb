//! What stands in the way of an upgrade or a rollback.
//!
//! | Direction | It finds | Reason | Result |
//! |---|---|---|---|
//! | Upgrade | Requests that the next minor would refuse | `RefusedRequests` | Blocks if seen within 7 days |
//! | | Kubelets that would be four minors behind | `KubeletTooOld` | Blocks |
//! | | A definition or an APIService that a new kind would hide | `NameTaken` | Always blocks |
//! | | Objects that become invalid | `BecomesInvalid` | Warns |
//! | | Helm releases whose `kubeVersion` excludes the minor | `HelmKubeVersion` | Warns |
//! | | Webhooks and policies whose `*` matches a new kind | `WildcardMatchesMore` | Warns |
//! | | Objects that an earlier rollback hid | `HiddenObjects` | Warns |
//! | Rollback | No upgrade in the last 7 days | `NoRollback` | Always blocks |
//! | | Objects of kinds that vanish | `KindRemoved` | Blocks |
//! | | Objects that use a gate that turns off | `GateInUse` | Blocks |
//! | | Kubelets of the newer minor | `KubeletTooNew` | Blocks, except for built-in nodes, which follow |
//!
//! Only objects that users asked for count. No custom resource is read, so a conversion webhook that is down cannot stop the check.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::cluster::upgrade::{Finding, MAX_FINDINGS, Report, Severity};
use wheelhouse_meta::time::rfc3339;
use wheelhouse_mvcc::command::prefix_end;
use wheelhouse_mvcc::{KeyRange, KeyValue, Snapshot};
use wheelhouse_objects::resource::{Catalogue, Resource};
use wheelhouse_objects::version::{Record, Refusals, minor_of};
use wheelhouse_objects::{definition, partial, stored};
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_schema::{MAX_KUBELET_SKEW, Minor};

use super::{Error, helm, newest, require_unfrozen, semver};
use crate::Cluster;
use crate::import::errors_as_new;

/// A client that has not sent such a request for this long has probably been mended.
const REFUSALS_BLOCK_FOR: Duration = Duration::from_secs(7 * 86_400);

/// Stored bytes that are read in one CPU slot. A record counts as at least [`MIN_RECORD_BYTES`], because a small one may decompress to more.
const STEP_BYTES: usize = 512 * 1024;
const MIN_RECORD_BYTES: usize = 4096;

/// A message may quote a whole value.
const MAX_MESSAGE_CHARS: usize = 500;

/// Clients ask for a confirmation before they force a rollback with this finding, so it is listed first.
pub const KIND_REMOVED: &str = "KindRemoved";

const DEFINITIONS_GROUP: &str = "apiextensions.k8s.io";
const ADMISSION_GROUP: &str = "admissionregistration.k8s.io";

/// Checks an upgrade if `to` is the cluster's next minor, and a rollback if it is the previous one.
pub fn check<'a>(cluster: Cluster<'a>, refusals: &'a Refusals, to: Minor) -> BoxFuture<'a, Result<Report, Error>> {
    Box::pin(async move {
        let state = newest(cluster).await?;
        require_unfrozen(&state)?;
        run(cluster, refusals, &state, to, Depth::Whole).await
    })
}

/// Checks whether a cluster of the minor `to` can take the objects of a past state of any minor. The state must include its record.
pub fn check_state<'a>(cluster: Cluster<'a>, past: &'a Snapshot, to: Minor) -> BoxFuture<'a, Result<Report, Error>> {
    Box::pin(async move {
        let from = minor_of(past)?;
        let mut check = Check::new(cluster, past, from, to);
        if from > to {
            check.newer_objects().await;
        } else if from < to {
            check.taken_names(&cluster.catalogues.kinds_added(from, to)).await;
        }
        Ok(check.report())
    })
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Depth {
    Whole,
    /// Without what can only warn.
    Blocking,
}

pub(super) async fn run(cluster: Cluster<'_>, refusals: &Refusals, state: &Snapshot, to: Minor, depth: Depth) -> Result<Report, Error> {
    let record = Record::of(state)?;
    let from = record.minor;
    if from.next() != Some(to) && from.previous() != Some(to) {
        return Err(Error::NotAdjacent { from, to });
    }
    let mut check = Check::new(cluster, state, from, to);
    if to < from {
        check.window(&record);
        check.newer_objects().await;
        check.kubelets().await;
        return Ok(check.report());
    }
    let added = cluster.catalogues.kinds_added(from, to);
    check.refusals(refusals);
    check.kubelets().await;
    check.taken_names(&added).await;
    if depth == Depth::Whole {
        check.invalid_objects().await;
        check.helm_releases().await;
        check.wildcards(&added).await;
        check.hidden_objects(&added);
    }
    Ok(check.report())
}

pub(super) struct Check<'a> {
    cluster: Cluster<'a>,
    state: &'a Snapshot,
    from: &'a Catalogue,
    to: &'a Catalogue,
    now: Timestamp,
    findings: Findings,
}

impl<'a> Check<'a> {
    pub fn new(cluster: Cluster<'a>, state: &'a Snapshot, from: Minor, to: Minor) -> Self {
        let (from, to) = (cluster.catalogues.of(from), cluster.catalogues.of(to));
        Self { cluster, state, from, to, now: cluster.clock.now(), findings: Findings::default() }
    }

    fn report(self) -> Report {
        Report::new(self.from.minor(), self.to.minor(), self.findings.all)
    }

    /// The findings of a change that has already happened.
    pub fn warnings(self) -> Report {
        let mut report = self.report();
        for finding in &mut report.findings {
            finding.severity = Severity::Warning;
            if finding.reason == KIND_REMOVED {
                "it was written during the rollback and is hidden; the next upgrade deletes it".clone_into(&mut finding.message);
            }
        }
        report
    }

    fn window(&mut self, record: &Record) {
        let message = match record.rollback_until() {
            Some(until) if self.now <= until => return,
            Some(until) => format!("the upgrade could be rolled back only until {}", rfc3339(until)),
            None => "the cluster has no upgrade to roll back".to_owned(),
        };
        self.findings.add(Severity::AlwaysBlocks, "NoRollback", String::new(), &message);
    }

    async fn kubelets(&mut self) {
        let (from, to, findings) = (self.from.minor(), self.to.minor(), &mut self.findings);
        let Some(nodes) = self.from.stored("", "nodes") else { return };
        let visit = |record: &KeyValue| {
            let node = read(nodes, record, &["status.nodeInfo"]);
            let version = node["status"]["nodeInfo"]["kubeletVersion"].as_str().unwrap_or_default();
            let Some([1, minor, _]) = semver::release(version) else { return };
            let wanted = u64::from(to.number());
            if to > from && minor.saturating_add(u64::from(MAX_KUBELET_SKEW)) < wanted {
                let message = format!("its kubelet {version} would be more than {MAX_KUBELET_SKEW} minors behind {to}; upgrade the node first");
                findings.add(Severity::Blocks, "KubeletTooOld", name(nodes, record), &message);
            } else if to < from && minor > wanted && !version.contains("-wheelhouse.") {
                let message = format!("its kubelet {version} would be newer than {to}; downgrade or remove the node first");
                findings.add(Severity::Blocks, "KubeletTooNew", name(nodes, record), &message);
            }
        };
        scan(self.cluster, self.state, &nodes.key_prefix(""), visit).await;
    }

    /// The objects that only the newer minor `from` can have.
    pub async fn newer_objects(&mut self) {
        let (from, to) = (self.from, self.to);
        let stays = |resource: &Resource| to.stored(resource.info().group, resource.info().plural).is_some();
        let mut kinds = checked_kinds(from);
        kinds.sort_by_key(|resource| stays(resource));
        for resource in kinds {
            let (stays, findings) = (stays(resource), &mut self.findings);
            let visit = |record: &KeyValue| {
                if !is_requested(resource, record) {
                    return;
                }
                if !stays {
                    let message = format!("{} does not serve this kind; a forced rollback deletes the object", to.minor());
                    findings.add(Severity::Blocks, KIND_REMOVED, name(resource, record), &message);
                } else if let Some(message) = gates_in_use(resource, &decode(resource, record), to.minor()) {
                    findings.add(Severity::Blocks, "GateInUse", name(resource, record), &message);
                }
            };
            scan(self.cluster, self.state, &resource.key_prefix(""), visit).await;
        }
    }

    fn refusals(&mut self, refusals: &Refusals) {
        let to = self.to.minor();
        // The newest state has the rows that a flush has taken out of memory since the check began.
        let rows = refusals.rows(self.now);
        for row in rows.into_iter().filter(|row| row.refused_by == to.name()) {
            let severity = if self.now.since(row.last) <= REFUSALS_BLOCK_FOR { Severity::Blocks } else { Severity::Warning };
            let message = format!(
                "{to} would refuse {} of the requests with the user agent {:?} because of {}; the last was for {} at {}; \
                 mend the client, and then force the upgrade or wait 7 days",
                row.count,
                row.agent,
                row.rule,
                row.object,
                rfc3339(row.last),
            );
            self.findings.add(severity, "RefusedRequests", format!("User {}", row.user), &message);
        }
    }

    /// A built-in kind hides a definition of its name, and a built-in group version hides all others.
    async fn taken_names(&mut self, added: &[&Resource]) {
        let (from, to, findings) = (self.from, self.to, &mut self.findings);
        let is_new_version = |group: &str, version: &str| to.serves(group, version) && !from.serves(group, version);
        let Some(definitions) = from.stored(DEFINITIONS_GROUP, "customresourcedefinitions") else { return };
        let visit = |record: &KeyValue| {
            let Some((plural, group)) = definitions.names(&record.key).and_then(|(_, name)| name.split_once('.')) else { return };
            if !added.iter().any(|new| new.info().group == group) {
                return;
            }
            let definition = decode(definitions, record);
            let kind = &definition["spec"]["names"]["kind"];
            let is_named = |new: &&Resource| new.info().group == group && (new.info().plural == plural || *kind == new.info().kind);
            let is_hidden = |version: &Value| version["served"] == true && is_new_version(group, version["name"].as_str().unwrap_or_default());
            if added.iter().any(is_named) || items(&definition["spec"]["versions"]).iter().any(is_hidden) {
                let message = format!("a built-in API of {} would take its place; move its objects and delete it", to.minor());
                findings.add(Severity::AlwaysBlocks, "NameTaken", name(definitions, record), &message);
            }
        };
        scan(self.cluster, self.state, definition::PREFIX, visit).await;

        let Some(services) = from.stored("apiregistration.k8s.io", "apiservices") else { return };
        let visit = |record: &KeyValue| {
            let Some((version, group)) = services.names(&record.key).and_then(|(_, name)| name.split_once('.')) else { return };
            if is_new_version(group, version) && decode(services, record)["spec"]["service"].is_object() {
                let message = format!("{} serves {group}/{version} itself; delete the APIService", to.minor());
                findings.add(Severity::AlwaysBlocks, "NameTaken", name(services, record), &message);
            }
        };
        scan(self.cluster, self.state, &services.key_prefix(""), visit).await;
    }

    async fn invalid_objects(&mut self) {
        let (from, to, now) = (self.from, self.to, self.now);
        for old in checked_kinds(from) {
            let Some(new) = to.stored(old.info().group, old.info().plural) else { continue };
            let findings = &mut self.findings;
            let visit = |record: &KeyValue| {
                if !is_requested(old, record) {
                    return;
                }
                let object = decode(old, record);
                let errors = errors_as_new(new, &object, now);
                if errors.is_empty() {
                    return;
                }
                let known: HashSet<String> = errors_as_new(old, &object, now).into_iter().map(|error| error.field).collect();
                if let Some(error) = errors.iter().find(|error| !known.contains(&error.field)) {
                    let message = format!("it stays and can be edited, but {} would not create it again: {error}", to.minor());
                    findings.add(Severity::Warning, "BecomesInvalid", name(old, record), &message);
                }
            };
            scan(self.cluster, self.state, &old.key_prefix(""), visit).await;
        }
    }

    async fn helm_releases(&mut self) {
        let (to, findings) = (self.to.minor(), &mut self.findings);
        let (Some(secrets), Some(version)) = (self.from.stored("", "secrets"), semver::release(to.git_version())) else { return };
        let visit = |record: &KeyValue| {
            let Some((release, constraint)) = helm::kube_version(&record.value) else { return };
            if semver::allows(&constraint, version) == Some(false) {
                let namespace = secrets.names(&record.key).map_or("", |(namespace, _)| namespace);
                let message = format!("Helm will refuse to upgrade it on {to}, because its chart has the kubeVersion {constraint:?}");
                findings.add(Severity::Warning, "HelmKubeVersion", format!("Helm release {namespace}/{release}"), &message);
            }
        };
        scan(self.cluster, self.state, &secrets.key_prefix(""), visit).await;
    }

    async fn wildcards(&mut self, added: &[&Resource]) {
        let (from, to) = (self.from, self.to.minor());
        // Admission never sees its own configuration.
        let mut admitted = added.to_vec();
        admitted.retain(|new| new.info().group != ADMISSION_GROUP);
        for resource in checked_kinds(from) {
            if admitted.is_empty() || resource.info().group != ADMISSION_GROUP {
                continue;
            }
            let findings = &mut self.findings;
            let visit = |record: &KeyValue| {
                let object = decode(resource, record);
                let constraints = &object["spec"]["matchConstraints"];
                let of_hooks = items(&object["webhooks"]).iter().flat_map(|hook| items(&hook["rules"]));
                let rules: Vec<&Value> = of_hooks.chain(items(&constraints["resourceRules"])).collect();
                let is_matched = |new: &Resource| {
                    rules.iter().any(|rule| matches(rule, new)) && !items(&constraints["excludeResourceRules"]).iter().any(|rule| matches(rule, new))
                };
                let matched: Vec<String> = admitted.iter().filter(|new| is_matched(new)).map(|new| new.group_resource.to_string()).collect();
                if !matched.is_empty() {
                    let message = format!("in {to} its rules also match {}", matched.join(", "));
                    findings.add(Severity::Warning, "WildcardMatchesMore", name(resource, record), &message);
                }
            };
            scan(self.cluster, self.state, &resource.key_prefix(""), visit).await;
        }
    }

    fn hidden_objects(&mut self, added: &[&Resource]) {
        for resource in added {
            let is_defined = self.state.get(&definition::key(resource.info().plural, resource.info().group)).is_some();
            if !is_defined && self.state.records(&KeyRange::prefix(resource.key_prefix(""))).next().is_some() {
                let message = "the upgrade deletes the objects of this kind that the last rollback hid";
                self.findings.add(Severity::Warning, "HiddenObjects", resource.group_resource.to_string(), message);
            }
        }
    }
}

#[derive(Default)]
struct Findings {
    all: Vec<Finding>,
    /// By severity.
    counts: [usize; 3],
}

impl Findings {
    /// A finding that the report will only count keeps no text.
    fn add(&mut self, severity: Severity, reason: &str, object: String, message: &str) {
        self.counts[severity as usize] += 1;
        self.all.push(if self.counts[severity as usize] > MAX_FINDINGS {
            Finding { severity, reason: String::new(), object: String::new(), message: String::new() }
        } else {
            Finding { severity, reason: reason.to_owned(), object, message: message.chars().take(MAX_MESSAGE_CHARS).collect() }
        });
    }
}

/// Says which fields of an object need a gate that its own minor has and `to` lacks.
pub fn gates_in_use(resource: &Resource, object: &Value, to: Minor) -> Option<String> {
    let used = resource.kind().gates_in_use(object, to).into_iter().filter(|(gate, _)| resource.minor.has(*gate));
    let fields: Vec<String> = used.map(|(gate, path)| format!("{path} needs {gate}")).collect();
    (!fields.is_empty()).then(|| format!("it uses features that {to} lacks: {}", fields.join(", ")))
}

/// Whether a user asked for the object. A controller or a kubelet made any other.
pub(super) fn is_requested(resource: &Resource, record: &KeyValue) -> bool {
    stored::meaning(&resource.backup(), &record.value).is_requested()
}

/// Visits the records under `prefix` in the cluster's CPU slots, a few milliseconds at a time.
pub(super) async fn scan(cluster: Cluster<'_>, state: &Snapshot, prefix: &str, mut visit: impl FnMut(&KeyValue) + Send) {
    let end = prefix_end(prefix.as_bytes());
    let mut next: Option<Bytes> = state.range(prefix.as_bytes(), Some(&end)).next().map(|first| first.key.clone());
    while let Some(start) = next {
        let step = || {
            let mut bytes = 0;
            for record in state.range(&start, Some(&end)) {
                if bytes >= STEP_BYTES {
                    return Some(record.key.clone());
                }
                visit(record);
                bytes += record.value.len().max(MIN_RECORD_BYTES);
            }
            None
        };
        next = cluster.cpu.compute("version", step).await;
        // A caller that has a slot already gives it up only here.
        tokio::task::yield_now().await;
    }
}

/// The stored kinds but two. Events expire. Validating a definition compiles it, and no gate decides whether it is valid.
fn checked_kinds(catalogue: &Catalogue) -> Vec<&Resource> {
    catalogue
        .stored_kinds()
        .map(Arc::as_ref)
        .filter(|resource| resource.strategy().ttl.is_none() && resource.info().group != DEFINITIONS_GROUP)
        .collect()
}

/// Whether an admission rule matches a resource or one of its subresources.
fn matches(rule: &Value, resource: &Resource) -> bool {
    let names = |list: &str, name: &str| {
        let mut firsts = items(&rule[list]).iter().filter_map(|item| item.as_str()?.split('/').next());
        firsts.any(|first| first == "*" || first == name)
    };
    let other_scope = if resource.namespaced() { "Cluster" } else { "Namespaced" };
    let info = resource.info();
    names("apiGroups", info.group) && names("apiVersions", info.version) && names("resources", info.plural) && rule["scope"] != other_scope
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Null for a value that is not JSON.
fn decode(resource: &Resource, record: &KeyValue) -> Value {
    stored::decode(&record.value, &resource.stored_api_version, resource.info().kind, 0).unwrap_or_default()
}

/// At least these fields of the object.
fn read(resource: &Resource, record: &KeyValue, fields: &[&str]) -> Value {
    partial::decode(&record.value, fields).unwrap_or_else(|| decode(resource, record))
}

/// `Service shop/web`
fn name(resource: &Resource, record: &KeyValue) -> String {
    match resource.names(&record.key).unwrap_or_default() {
        ("", name) => format!("{} {name}", resource.info().kind),
        (namespace, name) => format!("{} {namespace}/{name}", resource.info().kind),
    }
}
