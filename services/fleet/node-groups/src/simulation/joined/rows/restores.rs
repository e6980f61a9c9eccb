//! The user's restores, with the exit codes that the CLI would have, and what each promises.

use std::collections::{BTreeMap, BTreeSet};

use http::Method;
use serde_json::{Value, json};
use wheelhouse_base::Revision;
use wheelhouse_kinds::fleet::cluster::backup::RestorePhase;
use wheelhouse_maintenance::volume_copies::standing::{State, standings};

use super::super::control_plane::{Audited, settle};
use super::PATIENCE;
use super::oracle::{Invariant, Promise, Row};
use super::site::Site;

/// Ticks for which all open claims must be blocked before the CLI gives up.
const BLOCKED_TICKS: usize = 2;

/// A time that the user may want back.
#[derive(Clone)]
pub struct Moment {
    revision: Revision,
    /// The oracle's line of each database that had settled rows.
    lines: BTreeMap<&'static str, usize>,
    /// The request that followed, and its database.
    pub deletion: Option<(&'static str, Audited)>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Kind {
    Undo,
    Namespace,
    Cluster,
    /// With `--volumes`.
    Files,
}

/// What a restore must give one database.
struct Target {
    /// `None` if it had no settled rows at that moment.
    rows: Option<BTreeSet<Row>>,
    was_running: bool,
}

impl Site {
    pub fn moment(&mut self) -> Moment {
        let is_claimed = |database: &&str| self.claim(database).is_some_and(|claim| claim["metadata"]["deletionTimestamp"].is_null());
        let claimed: Vec<&str> = self.user.databases.iter().copied().filter(is_claimed).collect();
        let mut lines = BTreeMap::new();
        for database in claimed {
            let is_in_copy = self.claim(database).is_some_and(|claim| claim["spec"]["volumeName"].is_null());
            lines.extend(self.oracle.follow(database, is_in_copy).map(|line| (database, line)));
        }
        Moment { revision: self.plane.state().revision(), lines, deletion: None }
    }

    pub async fn restore(&mut self, kind: Kind, database: &'static str, moment: &Moment) {
        let (kind, database) = match &moment.deletion {
            Some((deleted, _)) if kind == Kind::Undo => (kind, *deleted),
            _ => (if kind == Kind::Undo { Kind::Namespace } else { kind }, database),
        };
        let databases = if kind == Kind::Cluster { self.user.databases } else { &[database][..] };
        let is_steady = self.group.object().status.is_some_and(|status| status.instances.iter().all(|machine| machine.state == "Ready"))
            && self.group.machines.values().all(|machine| machine.is_on)
            && self.group.machines.len() as i64 == self.group.object().spec.wanted();
        let targets: Vec<Target> = databases.iter().map(|database| self.target(kind, database, moment)).collect();
        let described: Vec<_> = targets.iter().map(|target| &target.rows).collect();
        self.oracle.tell(&format!("the user restores ({kind:?}) {databases:?} to revision {}, and expects {described:?}", moment.revision));
        for (database, target) in databases.iter().zip(&targets) {
            let promise = self.oracle.promise(database);
            promise.rows.extend(target.rows.iter().flatten());
            promise.is_open |= target.rows.is_none();
        }
        let since = self.oracle.next_row();
        self.oracle.is_restoring = true;
        let has_succeeded = self.run_command(kind, database, moment).await;
        self.oracle.is_restoring = false;
        self.oracle.tell(&format!("    it exits with {}", u8::from(!has_succeeded)));
        for (database, target) in databases.iter().zip(targets) {
            let read = self.read(database);
            let checks_first = kind == Kind::Files && target.was_running && is_steady;
            self.oracle.check(Invariant::RestoreChecksFirst, !checks_first || read.is_some(), || format!("{database} is down"));
            self.judge(database, &target, read, since, has_succeeded);
        }
    }

    fn target(&mut self, kind: Kind, database: &str, moment: &Moment) -> Target {
        let was_running = self.read(database).is_some();
        let Some(line) = moment.lines.get(database).map(|line| self.oracle.lines[*line].clone()) else { return Target { rows: None, was_running } };
        let current = self.oracle.promise(database).clone();
        let own: BTreeSet<Row> = line.forks.iter().copied().chain([line.newest]).collect();
        let is_current = current.rows.contains(&line.newest) && self.claim(database).is_some() && !current.needs_person && current.rows.len() == 1;
        let is_lost = !is_current && self.machine_with(line.newest).is_none();
        let mut rows = if kind == Kind::Files { BTreeSet::new() } else { own };
        if kind == Kind::Files || (kind != Kind::Undo && (is_lost || !line.forks.is_empty())) {
            let copies = self.oracle.offer_copies(line.newest);
            rows.extend(current.rows.iter().filter(|row| self.oracle.is_repeat(**row, &copies)));
            self.oracle.note_offered(&copies);
            rows.extend(copies);
        }
        Target { rows: Some(rows), was_running }
    }

    fn judge(&mut self, database: &str, target: &Target, read: Option<Row>, since: Row, has_succeeded: bool) {
        let found = read.map(|row| self.oracle.before(row, since));
        if let (true, Some(rows)) = (has_succeeded, &target.rows) {
            self.oracle.check(Invariant::SuccessMeansRows, found.is_none_or(|row| rows.contains(&row)), || format!("{database} has row {found:?}"));
            let waits_for_copy = self.claim(database).is_some_and(|claim| claim["spec"]["volumeName"].is_null());
            let is_in_use = read.is_some()
                || !self.has_workload(database)
                || waits_for_copy
                || self.pod(database).is_none_or(|pod| pod["status"]["phase"] != "Pending");
            self.oracle.check(Invariant::SuccessMeansRows, is_in_use, || format!("the pod of {database} is Pending"));
            let written = self.oracle.promise(database).rows.clone().into_iter().filter(|row| rows.contains(&self.oracle.before(*row, since)));
            let rows = written.collect();
            // A claim that has waited for its copy all along is as it was.
            let needs_person = self.oracle.promise(database).needs_person && read.is_none();
            *self.oracle.promise(database) = Promise { rows, is_open: false, needs_person };
        }
        match read {
            // A claim that is being deleted goes with its pod, and a new one may follow.
            Some(row)
                if self.claim(database).is_some_and(|claim| claim["metadata"]["deletionTimestamp"].is_null())
                    && (has_succeeded || target.was_running) =>
            {
                *self.oracle.promise(database) = Promise { rows: [row].into(), ..Promise::default() };
            }
            _ => self.oracle.promise(database).needs_person |= !has_succeeded || target.rows.is_none(),
        }
    }

    async fn run_command(&mut self, kind: Kind, database: &str, moment: &Moment) -> bool {
        if kind == Kind::Cluster {
            let status = self.plane.restore_whole(moment.revision).await;
            self.oracle.tell(&format!("    {:?}: {}", status.phase, status.message));
            let claims = standings(&self.plane.state(), "", self.host.clock.now()).into_iter().map(|claim| claim.uid).collect();
            return status.phase == RestorePhase::Succeeded && self.await_claims(claims).await;
        }
        let mut options = json!({"at": moment.revision.to_string(), "namespace": database, "volumes": kind == Kind::Files});
        if let (Kind::Undo, Some((_, request))) = (kind, &moment.deletion) {
            options = json!({"at": request.before.to_string(), "undo": {"auditID": request.id}});
        }
        let report = match self.plane.try_send(Method::POST, "/wheelhouse/backup/restore", &options).await {
            Ok(report) => report,
            Err(error) => {
                self.oracle.tell(&format!("    refused: {error}"));
                return false;
            }
        };
        settle().await;
        let lines = report["objects"].as_array().unwrap();
        for line in lines.iter().filter(|line| line["message"] != "" || line["kind"] == "PersistentVolumeClaim") {
            self.oracle.tell(&format!("    {} {}: {}", line["action"], line["kind"], line["message"]));
        }
        let claims = report["claims"].as_array().into_iter().flatten().filter_map(|claim: &Value| Some(claim["uid"].as_str()?.to_owned()));
        self.await_claims(claims.collect()).await && lines.iter().all(|line| line["action"] != "Failed")
    }

    /// As the CLI does, for the claims with these uids.
    async fn await_claims(&mut self, mut open: Vec<String>) -> bool {
        let mut blocked = 0;
        for _ in 0..PATIENCE {
            let all = standings(&self.plane.state(), "", self.host.clock.now());
            let state = |uid: &String| all.iter().find(|claim| claim.uid == *uid).map_or(State::Blocked, |claim| claim.state);
            open.retain(|uid| !matches!(state(uid), State::Ready | State::Deferred));
            blocked = if open.iter().all(|uid| state(uid) == State::Blocked) { blocked + 1 } else { 0 };
            if open.is_empty() || blocked > BLOCKED_TICKS {
                all.iter()
                    .filter(|claim| claim.state != State::Ready)
                    .for_each(|claim| self.oracle.tell(&format!("    {:?}: {}", claim.state, claim.message)));
                break;
            }
            self.run(1).await;
        }
        open.is_empty()
    }
}
