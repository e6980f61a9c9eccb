//! One seed's objects and surroundings, and the steps that play them in a new cluster.

use std::fmt;

use anyhow::{Context, Result};
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use wheelhouse_client::{Client, PatchKind};

use super::api::{NAMESPACE, api, create, create_all, create_namespace, delete, name, until};
use super::dice::Dice;
use super::starts::starts;
use super::subject::Subject;
use super::surroundings::{Surroundings, node};

pub struct Scenario {
    seed: u64,
    /// A kind with a pod template. Consecutive seeds take these in turn.
    pub workload: Subject,
    /// Any other kind.
    other: Subject,
    surroundings: Surroundings,
}

impl Scenario {
    /// Creates [`NAMESPACE`], and otherwise sends only dry runs.
    pub async fn draw(client: &Client, seed: u64) -> Result<Self> {
        create_namespace(client).await?;
        let dice = Dice::new(seed);
        let has_template = |start: &&Value| start["spec"]["template"].is_object() || start["spec"]["jobTemplate"].is_object();
        let (workloads, others): (Vec<&Value>, Vec<&Value>) = starts().iter().partition(has_template);
        let workload = Subject::draw(client, dice.of("workload"), workloads[(seed % workloads.len() as u64) as usize]).await?;
        let other = Subject::draw(client, dice.of("other"), dice.of("kind").pick::<&Value>(&others)).await?;
        let surroundings = Surroundings::draw(dice, &workload);
        Ok(Self { seed, workload, other, surroundings })
    }

    /// The pods that the quota leaves to the controllers.
    pub fn room(&self) -> usize {
        self.surroundings.room
    }

    pub async fn create_surroundings(&self, client: &Client) -> Result<()> {
        self.surroundings.create(client, &self.other).await
    }

    /// Some copies may be refused, such as Services beyond the last node port, which a dry run does not allocate. One workload must exist.
    pub async fn create(&self, client: &Client) -> Result<()> {
        create_all(client, self.other.copies()).await;
        // The workload comes last, because its pods fill the quota.
        let mut errors = create_all(client, self.workload.copies()).await;
        if errors.len() == self.workload.count {
            return Err(errors.swap_remove(0)).with_context(|| format!("creating a {}", self.workload.object["kind"]));
        }
        Ok(())
    }

    /// Starts a rollout of the first workload, if its template may change.
    pub async fn roll(&self, client: &Client) -> Result<()> {
        let object = &self.workload.object;
        if !object["spec"]["selector"].is_object() {
            return Ok(());
        }
        let patch = json!({"spec": {"template": {"metadata": {"annotations": {"rolled": "1"}}}}});
        match api(client, object).patch::<IgnoredAny>(name(object), "", PatchKind::Merge, "", &patch).await {
            // The garbage collector deletes a workload whose owners do not exist, and its annotations may be full.
            Err(error) if !matches!(error.code(), 404 | 422) => Err(error).context("changing the template"),
            _ => Ok(()),
        }
    }

    /// Deletes the extreme objects and their namespace. The controllers do the rest.
    pub async fn delete(&self, client: &Client) -> Result<()> {
        for object in self.workload.copies().chain(self.other.copies()) {
            delete(client, &object).await?;
        }
        delete(client, &json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}})).await
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {}:\n{}{}{}", self.seed, self.workload, self.other, self.surroundings)
    }
}

/// Creates a Deployment in `default`, and waits until its pods are scheduled.
pub async fn serve_ordinary_deployment(client: &Client) -> Result<()> {
    create(client, &node("ordinary")).await?;
    let labels = json!({"app": "ordinary"});
    let pod = json!({"tolerations": [{"operator": "Exists"}], "containers": [{"name": "c", "image": "a:1"}]});
    let spec = json!({"replicas": 2, "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}});
    let deployment = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "ordinary"}, "spec": spec});
    client.api("apps", "v1", "deployments", "default").create::<IgnoredAny>(&deployment).await?;
    let is_scheduled = |pods: &Value| (0..2).all(|index| pods["items"][index]["spec"]["nodeName"].is_string());
    until(client, "an ordinary Deployment's pods are scheduled", "/api/v1/namespaces/default/pods", is_scheduled).await
}
