//! Steps that revoke, with the commands of the manual, and what the manual says that they end.

use rand::RngExt;
use serde_json::json;
use wheelhouse_tests::string;

use super::creation::{DEFAULT, Kind, answered};
use super::{State, World};

impl World {
    pub(super) fn revoke_key(&mut self) -> Option<()> {
        let flag = ["--keys=keep", "--keys=keep", "--keys=revoke", "--keep-credentials"][self.rng.random_range(0..4)];
        let key = self.revocable_holder(false)?;
        self.revoke(key, &["api-key", "revoke", &self.holders[key].name.clone()], flag);
        Some(())
    }

    pub(super) fn remove_person(&mut self) -> Option<()> {
        let flag = ["--output=json", "--output=json", "--revoke", "--keep-credentials"][self.rng.random_range(0..4)];
        let person = self.revocable_holder(true)?;
        let [kind, row] = self.holders[person].member.clone()?;
        self.revoke(person, &["member", "remove", &kind, &row], if kind == "--group" && flag == "--revoke" { "--output=json" } else { flag });
        Some(())
    }

    pub(super) fn revoke_one(&mut self) -> Option<()> {
        let index = self.pick(self.credentials.len(), |world, index| {
            let credential = &world.credentials[index];
            let has_name = matches!(credential.kind, Kind::Kubeconfig | Kind::NodeToken | Kind::TokenSecret);
            has_name && credential.state == State::Works && world.clusters[credential.cluster].stopped.is_none()
        })?;
        let credential = &self.credentials[index];
        let (caller, path) = if credential.kind == Kind::TokenSecret {
            (&self.clusters[credential.cluster].admin, format!("{DEFAULT}/secrets/{}", credential.id))
        } else {
            let collection = self.collection(credential.kind, credential.cluster);
            let list = answered(|| self.account.api.get(&collection)).json();
            let listed = list["items"].as_array()?.iter().find(|item| item["description"] == *credential.id).expect("it is listed");
            (&self.account.api, format!("{collection}/{}", string(&listed["id"])))
        };
        let answer = answered(|| caller.call("DELETE", &path, json!({})));
        assert!([200, 204, 404].contains(&answer.status), "{answer:?}");
        self.credentials[index].state = State::Revoked;
        Some(())
    }

    pub(super) fn repeat(&mut self) -> Option<()> {
        let index = self.pick(self.credentials.len(), |world, index| {
            let credential = &world.credentials[index];
            world.clusters[credential.cluster].stopped.is_none()
                && credential.state == State::Refused
                && matches!(credential.kind, Kind::Kubeconfig | Kind::NodeToken)
        })?;
        let credential = &self.credentials[index];
        // A script keeps its Idempotency-Key when it gets another API key.
        let holder = Some(credential.holder).filter(|holder| self.holders[*holder].state == State::Works).unwrap_or(0);
        self.request(credential.kind, credential.cluster, holder, &credential.id);
        Some(())
    }

    fn revocable_holder(&mut self, is_person: bool) -> Option<usize> {
        self.pick(self.holders.len(), |world, index| {
            index > 0 && world.holders[index].state == State::Works && world.holders[index].member.is_some() == is_person
        })
    }

    fn revoke(&mut self, source: usize, command: &[&str], flag: &str) {
        eprintln!("  {command:?} {flag}");
        self.account.tenant.run(&[command, &[flag]].concat()).ok();
        // Whether what this holder has created ends.
        let ends = |holder: usize| {
            let chain: Vec<usize> = std::iter::successors(Some(holder), |holder| self.holders[*holder].creator).collect();
            let is_kept = |between: &[usize]| flag == "--keys=keep" && between.iter().any(|key| self.holders[*key].state == State::Works);
            flag != "--keep-credentials" && chain.iter().position(|link| *link == source).is_some_and(|place| !is_kept(&chain[..place]))
        };
        let ended: Vec<bool> = (0..self.holders.len()).map(ends).collect();
        let of_holders =
            self.holders.iter_mut().enumerate().filter(|(index, _)| *index == source || ended[*index]).map(|(_, holder)| &mut holder.state);
        let of_credentials = self.credentials.iter_mut().filter(|credential| ended[credential.holder]).map(|credential| &mut credential.state);
        of_holders.chain(of_credentials).filter(|state| **state != State::Refused).for_each(|state| *state = State::Revoked);
    }
}
