//! What must hold after every step, once its failure is healed.

use std::process::Command;

use serde_json::Value;
use wheelhouse_base::{Clock, Moment, Span, SystemClock};
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Ran, binary, has_reason, holds, observe, until};

use super::load::{self, names_in};
use super::stopped::Stopped;
use super::world::{LIMIT, World};

impl World {
    pub fn check(&mut self, pick: usize) {
        self.stop_writers();
        self.until_settled();
        for index in 0..self.clusters.len() {
            let (point, found) = self.read(index);
            let cluster = &mut self.clusters[index];
            cluster.history.at(Moment::Latest).unwrap().check(&found).unwrap_or_else(|wrong| panic!("{} is wrong: {wrong}", cluster.name));
            cluster.history.read(point, &found);
            self.check_minor(index);
            self.check_settings(index);
        }
        self.check_archive();
        (0..self.clusters.len()).for_each(|index| self.check_moments(index, pick));
    }

    /// A client accepts the certificate of every replica. Other checks retry, and so reach a good one.
    pub fn check_certificates(&self) {
        for cluster in &self.clusters {
            for member in members(&self.until_cluster(&cluster.name, "exists", Value::is_object), "spec") {
                let field = "tls-server-name: \"";
                let kubeconfig = cluster.kubeconfig.replace(field, &format!("{field}r{}.", member["replicaID"]));
                assert_ne!(kubeconfig, cluster.kubeconfig);
                let attempt = || load::read(&self.runtime, &kubeconfig).inspect_err(|error| observe(|| error.clone())).ok();
                until(&format!("{member} of {} answers", cluster.name), LIMIT, attempt);
            }
        }
    }

    /// Waits until every operation has ended, and every replica runs and votes.
    pub fn until_settled(&self) {
        until("the service settles", LIMIT, || self.unsettled().inspect(|what| observe(|| what.clone())).is_none().then_some(()));
    }

    fn unsettled(&self) -> Option<String> {
        let clusters = self.system_objects("clusters");
        if let Some(cluster) = clusters.iter().find(|cluster| !is_whole(cluster)) {
            return Some(cluster.to_string());
        }
        let (replicas, hosts) = (self.system_objects("controlplanereplicas"), self.system_objects("hosts"));
        if replicas.len() != clusters.iter().map(|cluster| members(cluster, "spec").len()).sum::<usize>() {
            return Some("a former replica remains".to_owned());
        }
        let is_unfinished = |replica: &&Value| replica["spec"]["moving"] == true || has_reason(replica, "Lost");
        if let Some(replica) = replicas.iter().find(is_unfinished) {
            return Some(replica.to_string());
        }
        if let Some(host) = hosts.iter().find(|host| holds(host, "ArchiveMissing")) {
            return Some(host.to_string());
        }
        // A status may be that of a process that was killed since, so each host is asked too.
        HOSTS.into_iter().chain(self.machines.keys().copied()).find_map(|name| {
            let assigned = replicas.iter().filter(|replica| replica["spec"]["host"] == name && replica["spec"]["suspended"] != true).count();
            let is_ready = hosts.iter().any(|host| host["metadata"]["name"] == name && holds(host, "Ready"));
            let runs_all = self.service.metrics(name).lines().any(|line| line == format!("wheelhouse_host_replicas {assigned}"));
            (!is_ready || !runs_all).then(|| format!("{name} is not ready, or does not run its {assigned} replicas"))
        })
    }

    /// The archive catches up. Then `Archived` is true, and `check-archive` passes and names every cluster.
    fn check_archive(&self) {
        until("the archive has every cluster", LIMIT, || {
            let has_caught_up = |host: &str| {
                let page = self.service.metrics(host);
                page.lines().filter(|line| line.starts_with("wheelhouse_archive_lag_seconds{")).all(|line| line.ends_with(" 0"))
            };
            HOSTS.into_iter().chain(self.machines.keys().copied()).all(has_caught_up).then_some(())?;
            self.system_objects("clusters").iter().all(|cluster| holds(cluster, "Archived")).then_some(())?;
            let mut command = Command::new(binary("wheelhouse-host"));
            command.args(["check-archive", &self.archive, "--key", &self.path("recovery.key")]);
            let ran = Ran::of(&mut command);
            let suspended = self.stopped.iter().filter(|(how, _)| *how == Stopped::Suspended).map(|(_, cluster)| cluster);
            (ran.code == 0 && self.clusters.iter().chain(suspended).all(|cluster| ran.out.contains(&format!("/{}, ", cluster.name)))).then_some(())
        });
    }

    /// A listed moment gives exactly its state. Any other does so too, or is refused.
    fn check_moments(&self, index: usize, pick: usize) {
        let (cluster, spans) = (&self.clusters[index], self.spans(index));
        let now = SystemClock.now();
        assert!(spans.iter().all(|span| span.to.time <= now || self.is_doubtful(span.to.time)), "{} lists the future: {spans:?}", cluster.name);
        let mut points = cluster.history.points();
        points.sort_by_key(|point| point.time);
        // One of the last points of the failure, and one of any step.
        let before = points.partition_point(|point| point.time <= self.healed);
        let samples = [points[before.saturating_sub(1 + pick % 4)], points[pick % points.len()]];
        for moment in samples.into_iter().flat_map(|point| [Moment::Revision(point.revision), Moment::Time(point.time)]) {
            let is_doubtful = matches!(moment, Moment::Time(time) if self.is_doubtful(time));
            let Some(expected) = cluster.history.at(moment).filter(|_| !is_doubtful) else { continue };
            let export = ["cluster", "export", &cluster.name, "--at", &moment.to_string(), "-n", "default", "configmaps"].map(str::to_owned);
            let export = export.each_ref().map(String::as_str);
            let exported = if spans.iter().any(|span| lists(span, moment)) {
                Some(self.until_done(cluster.tenant, &export))
            } else {
                Some(self.tenants[cluster.tenant].run(&export)).filter(|ran| ran.code == 0).map(|ran| ran.out)
            };
            if let Some(Err(wrong)) = exported.map(|text| expected.check(&names_in(&text))) {
                panic!("{} at {moment} is wrong: {wrong}; its backups are {spans:?}", cluster.name);
            }
        }
    }
}

fn lists(span: &Span, moment: Moment) -> bool {
    match moment {
        Moment::Latest => true,
        Moment::Revision(revision) => (span.from.revision..=span.to.revision).contains(&revision),
        Moment::Time(time) => (span.from.time..=span.to.time).contains(&time),
    }
}

pub fn members<'a>(cluster: &'a Value, part: &str) -> &'a [Value] {
    cluster[part]["members"].as_array().map(Vec::as_slice).unwrap_or_default()
}

pub fn is_whole(cluster: &Value) -> bool {
    let (ordered, present) = (members(cluster, "spec"), members(cluster, "status"));
    let is_current = cluster["status"]["observedGeneration"] == cluster["metadata"]["generation"];
    if cluster["spec"]["suspended"] == true {
        return is_current && cluster["spec"]["replicas"] == ordered.len() && has_reason(cluster, "Complete");
    }
    let all_vote = present.len() == ordered.len() && present.iter().all(|member| member["voter"] == true && member["ready"] == true);
    is_current && all_vote && cluster["spec"]["replicas"] == ordered.len() && holds(cluster, "Ready") && !holds(cluster, "Degraded")
}
