//! Steps after which a cluster may have an earlier state, or has missed a revocation.

use rand::RngExt;
use rand::seq::IndexedRandom;
use serde_json::json;
use wheelhouse_tests::identity::SOON;
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::until;

use super::super::checks::is_whole;
use super::creation::{DEFAULT, Kind, RBAC, answered};
use super::{Cluster, Credential, State, Stopped, World};

const MAX_CLUSTERS: usize = 2;

impl World {
    /// The first cluster, with an administrator's service account.
    pub(super) fn create_cluster(&mut self) {
        let admin = self.add_cluster(&[]);
        admin.post(format!("{DEFAULT}/serviceaccounts"), json!({"metadata": {"name": "robot"}})).json();
        let (role, subject) =
            (json!({"kind": "ClusterRole", "name": "cluster-admin"}), json!({"kind": "ServiceAccount", "namespace": "default", "name": "robot"}));
        admin.post(format!("{RBAC}/clusterrolebindings"), json!({"metadata": {"name": "robot"}, "roleRef": role, "subjects": [subject]})).json();
    }

    pub(super) fn restore(&mut self) -> Option<()> {
        let cluster = self.running_cluster()?;
        let moment = self.clusters[cluster].moments.choose(&mut self.rng)?.clone();
        self.until_done(&["cluster", "restore", &self.clusters[cluster].name, "--at", &moment, "--yes", "--wait=1m"]);
        for credential in self.credentials.iter_mut().filter(|credential| credential.cluster == cluster) {
            credential.state = credential.state_at_an_earlier_moment();
        }
        Some(())
    }

    pub(super) fn clone_cluster(&mut self) -> Option<()> {
        let source = self.running_cluster().filter(|_| self.clusters.len() < MAX_CLUSTERS)?;
        let moment = self.clusters[source].moments.choose(&mut self.rng)?.clone();
        let admin = self.add_cluster(&["--from", &format!("{}@{moment}", self.clusters[source].name)]);
        // The others are signed with the source's keys.
        let copied = self.credentials.iter().filter(|credential| credential.cluster == source && credential.kind == Kind::Anonymous);
        let copy = |original: &Credential| Credential {
            cluster: self.clusters.len() - 1,
            id: original.id.clone(),
            https: admin.anonymous(),
            state: original.state_at_an_earlier_moment(),
            ..*original
        };
        let copies: Vec<Credential> = copied.map(copy).collect();
        self.credentials.extend(copies);
        Some(())
    }

    pub(super) fn stop(&mut self, how: Stopped) -> Option<()> {
        let cluster = self.running_cluster()?;
        let name = &self.clusters[cluster].name;
        match how {
            Stopped::Suspended => {
                self.until_done(&["cluster", "suspend", name]);
                until("it is suspended", SOON, || is_whole(&self.object(cluster)).then_some(()));
            }
            Stopped::Deleted => self.until_done(&["cluster", "delete", name, "--yes", "--wait=1m"]),
        }
        self.clusters[cluster].stopped = Some(how);
        Some(())
    }

    pub(super) fn wake(&mut self) -> Option<()> {
        for index in 0..self.clusters.len() {
            let Some(how) = self.clusters[index].stopped.take() else { continue };
            self.until_done(&how.way_back(&self.clusters[index].name));
            self.until_ready(index);
        }
        Some(())
    }

    /// `wheelhouse up` starts it again.
    pub(super) fn kill_host(&mut self) -> Option<()> {
        self.company.service.kill_host(HOSTS[self.rng.random_range(0..HOSTS.len())]);
        (0..self.clusters.len()).filter(|index| self.clusters[*index].stopped.is_none()).for_each(|index| self.until_ready(index));
        Some(())
    }

    /// All hosts lose their disks after a clean stop.
    pub(super) fn recover(&mut self) -> Option<()> {
        let service = &mut self.company.service;
        service.stop();
        HOSTS.iter().for_each(|host| std::fs::remove_dir_all(service.data().join(host)).unwrap());
        service.up_with(&["--recover"]);
        (0..self.clusters.len()).filter(|index| self.clusters[*index].stopped.is_none()).for_each(|index| self.until_ready(index));
        Some(())
    }

    /// Returns once the cluster has a backup.
    fn add_cluster(&mut self, flags: &[&str]) -> wheelhouse_tests::Https {
        let name = format!("c{}", self.clusters.len());
        self.account.tenant.run(&[&["cluster", "create", &name, "--wait=2m"], flags].concat()).ok();
        let admin = self.account.tenant.kubectl(&name).https();
        until("it has a backup", SOON, || answered(|| self.account.api.get(format!("/v1/clusters/{name}/backup"))).json()["spans"].get(0).map(drop));
        self.clusters.push(Cluster { name, admin: admin.clone(), stopped: None, moments: Vec::new() });
        admin
    }

    fn until_ready(&self, index: usize) {
        self.until_done(&["cluster", "get", &self.clusters[index].name, "--wait=20s"]);
        until("the cluster answers", SOON, || (self.clusters[index].admin.get(DEFAULT).status == 200).then_some(()));
    }
}

impl Credential {
    /// A binding has no credential to refuse, so the cluster's leader needs a moment to take the anonymous user out again.
    fn state_at_an_earlier_moment(&self) -> State {
        match (self.kind, self.state) {
            (Kind::TokenSecret | Kind::Anonymous, State::Works) => State::MayWork,
            (Kind::Anonymous, State::Refused) => State::Revoked,
            (_, state) => state,
        }
    }
}
