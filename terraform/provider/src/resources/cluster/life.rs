//! What is done to a cluster.
//!
//! A creation's idempotency key follows from the cluster's name alone. So an apply that was killed between the request and the state file, and is
//! repeated, gets the cluster that it made; a cluster that is not fresh, or was made by other means, is refused with the way to import it.

use jiff::Timestamp;
use serde_json::{Value as Json, json};
use uuid::Uuid;
use wheelhouse_tenant_client::{ApiError, load_failure};

use super::state::{Cluster, Credential};
use crate::framework::{Context, Diagnostic, Failure, Path};
use crate::service::{CallError, Clock, LONG, Patience, SHORT, explain, follow, is_fresh, patiently};

pub async fn create(cx: &Context, wanted: Cluster) -> Result<Cluster, Failure<Cluster>> {
    let summary = format!("Failed to create cluster {}", wanted.name);
    let clock = Clock::start(wanted.timeout(|timeouts| &timeouts.create));
    let answer = ask_for(cx, &wanted, &summary, clock).await?;
    let replicas = wanted.replicas;
    let cluster = wanted.clone().seen(&answer);
    // From here on there is a cluster, and whatever goes wrong must not lose it.
    let told = |error| Failure::from(explain(cx, &format!("Cluster {} is not ready", cluster.name), error)).leaving(cluster.clone());
    if cluster.replicas != replicas {
        scale(cx, &cluster.name, replicas).await.map_err(told)?;
    }
    let answer = ready(cx, &cluster.name, clock).await.map_err(told)?;
    let cluster = cluster.clone().seen(&answer);
    match issue(cx, &cluster, &Uuid::new_v4().to_string()).await {
        // Protection comes last, so that Terraform can replace a cluster whose creation failed.
        Ok(credential) => set_switches(cx, Cluster { credential, ..cluster }, &wanted).await,
        Err(error) => {
            let told = explain(cx, &format!("Failed to issue a kubeconfig for cluster {}", cluster.name), error);
            Err(Failure::from(told).leaving(cluster))
        }
    }
}

/// Releases the cluster and sets its deletion protection, as far as `wanted` configures them.
async fn set_switches(cx: &Context, mut cluster: Cluster, wanted: &Cluster) -> Result<Cluster, Failure<Cluster>> {
    let summary = format!("Failed to update cluster {}", cluster.name);
    let path = format!("/v1/clusters/{}", cluster.name);
    match (wanted.held, cluster.held) {
        (Some(true), Some(false)) => {
            let refusal = Diagnostic::error(summary, "A released cluster cannot be held again. Set `held = false`, or replace the clone.");
            return Err(Failure::from(refusal.at(Path::attribute("held"))).leaving(cluster));
        }
        (Some(false), Some(true)) => {
            let (path, body) = (format!("{path}/release"), json!({}));
            if let Err(error) = patiently(cx, LONG, || cx.api.post(&path, &body)).await {
                return Err(Failure::from(explain(cx, &summary, error)).leaving(cluster));
            }
        }
        _ => {}
    }
    cluster.held = wanted.held.or(cluster.held);
    if wanted.deletion_protection.is_some() && wanted.deletion_protection != cluster.deletion_protection {
        let body = json!({"deletionProtection": wanted.deletion_protection});
        if let Err(error) = patiently(cx, LONG, || cx.api.patch(&path, &body)).await {
            return Err(Failure::from(explain(cx, &summary, error)).leaving(cluster));
        }
        cluster.deletion_protection = wanted.deletion_protection;
    }
    Ok(cluster)
}

/// Asks for the cluster, once one of the same name that is being deleted is gone.
async fn ask_for(cx: &Context, wanted: &Cluster, summary: &str, clock: Clock) -> Result<Json, Failure<Cluster>> {
    let failed = |error| Failure::from(explain(cx, summary, error));
    let key = format!("terraform/{}", wanted.name);
    loop {
        let there = find(cx, &wanted.name).await.map_err(failed)?;
        if there.as_ref().is_some_and(|cluster| cluster["state"] == "Deleting") {
            gone(cx, &wanted.name, None, clock).await.map_err(failed)?;
            continue;
        }
        let body = wanted.request();
        let made = patiently(cx, clock.patience(), || cx.api.post_once("/v1/clusters", &body, &key)).await;
        return match (made, there) {
            (Ok(answer), None) => Ok(answer),
            (Ok(answer), Some(_)) if is_fresh(&answer, Timestamp::now()) => {
                cx.warn(Diagnostic::warning(
                    format!("Adopted existing cluster {}", wanted.name),
                    "An interrupted apply created it. It is now in the state.",
                ));
                Ok(answer)
            }
            (Ok(_), Some(_)) => Err(exists(&wanted.name)),
            (Err(error), _) if error.code() == 409 => Err(exists(&wanted.name)),
            (Err(error), _) => Err(failed(error)),
        };
    }
}

fn exists(name: &str) -> Failure<Cluster> {
    let detail =
        format!("To manage it with Terraform, import it: `terraform import wheelhouse_cluster.<label> {name}`. Otherwise choose another name.");
    Diagnostic::error(format!("A cluster named {name:?} already exists"), detail).at(Path::attribute("name")).into()
}

pub async fn read(cx: &Context, state: Cluster) -> Result<Option<Cluster>, Failure<Cluster>> {
    let summary = format!("Failed to read cluster {}", state.name);
    let Some(answer) = find(cx, &state.name).await.map_err(|error| explain(cx, &summary, error))? else { return Ok(None) };
    // One that is being deleted cannot be held.
    if answer["state"] == "Deleting" {
        return Ok(None);
    }
    if !state.is(&answer) {
        cx.warn(Diagnostic::warning(
            format!("Cluster {} was recreated outside Terraform", state.name),
            format!(
                "The cluster in the state was deleted. A different cluster, with ID {}, now has its name.",
                answer["id"].as_str().unwrap_or_default()
            ),
        ));
        return Ok(None);
    }
    let mut cluster = state.seen(&answer);
    cluster.credential = current_credential(cx, &cluster).await;
    Ok(Some(cluster))
}

/// The credential if it still counts: renewed when it is due, none if somebody revoked it.
async fn current_credential(cx: &Context, cluster: &Cluster) -> Credential {
    let held = cluster.credential.clone();
    let Some(id) = held.kubeconfig_id.clone() else { return held };
    let path = format!("/v1/clusters/{}/kubeconfigs", cluster.name);
    // A control plane that does not answer says nothing about its credentials, and a plan does not wait for it.
    let glance = Patience { asked: SHORT.away, ..SHORT };
    let Ok(known) = patiently(cx, glance, || cx.api.list(&path)).await else { return held };
    if !known.iter().any(|one| one["id"] == id.as_str()) {
        return Credential::default();
    }
    let due = cluster.credential_life().is_some_and(|life| held.is_due(life, Timestamp::now()));
    if !due {
        return held;
    }
    // The key follows from the old credential and the day: plans that are never applied renew to the same one all day.
    let day = Timestamp::now().to_string();
    let day = day.split('T').next().unwrap_or_default();
    issue(cx, cluster, &format!("renews-{id}-{day}")).await.unwrap_or(held)
}

pub async fn update(cx: &Context, prior: Cluster, wanted: Cluster) -> Result<Cluster, Failure<Cluster>> {
    let summary = format!("Failed to update cluster {}", prior.name);
    let clock = Clock::start(wanted.timeout(|timeouts| &timeouts.update));
    let mut cluster = Cluster { id: prior.id.clone(), ..wanted.clone() };
    let failed = |error, left: Cluster| Failure::from(explain(cx, &summary, error)).leaving(left);
    if cluster.additional_pod_cidrs != prior.additional_pod_cidrs {
        let (path, body) = (format!("/v1/clusters/{}", cluster.name), json!({"additionalPodCIDRs": cluster.additional_pod_cidrs}));
        patiently(cx, LONG, || cx.api.patch(&path, &body)).await.map_err(|error| failed(error, prior.clone()))?;
    }
    if cluster.replicas != prior.replicas {
        // What was asked for and has not come about yet is not lost: the service goes on with it, and reading shows it.
        scale(cx, &cluster.name, cluster.replicas).await.map_err(|error| failed(error, prior.clone()))?;
        let answer = ready(cx, &cluster.name, clock).await.map_err(|error| failed(error, Cluster { replicas: cluster.replicas, ..prior.clone() }))?;
        // The list stays as it was planned, which is null for an older state that was not refreshed.
        cluster = Cluster { additional_pod_cidrs: wanted.additional_pod_cidrs.clone(), ..cluster.seen(&answer) };
    }
    if cluster.credential.kubeconfig.is_none() {
        let issued = issue(cx, &cluster, &Uuid::new_v4().to_string()).await;
        cluster.credential = issued.map_err(|error| failed(error, Cluster { replicas: cluster.replicas, ..prior.clone() }))?;
        if let Some(old) = &prior.credential.kubeconfig_id {
            revoke(cx, &cluster.name, old).await;
        }
    }
    set_switches(cx, Cluster { held: prior.held, deletion_protection: prior.deletion_protection, ..cluster }, &wanted).await
}

pub async fn delete(cx: &Context, state: Cluster) -> Result<(), Failure<Cluster>> {
    let summary = format!("Failed to delete cluster {}", state.name);
    let failed = |error| explain(cx, &summary, error);
    let clock = Clock::start(state.timeout(|timeouts| &timeouts.delete));
    let path = format!("/v1/clusters/{}", state.name);
    let there = find(cx, &state.name).await.map_err(failed)?;
    if !there.is_some_and(|cluster| state.is(&cluster)) {
        return Ok(());
    }
    match patiently(cx, clock.patience(), || cx.api.delete(&path)).await {
        Err(error) if error.code() != 404 => return Err(failed(error).into()),
        _ => {}
    }
    gone(cx, &state.name, state.id.as_deref(), clock).await.map_err(|error| failed(error).into())
}

async fn find(cx: &Context, name: &str) -> Result<Option<Json>, CallError> {
    let path = format!("/v1/clusters/{name}");
    match patiently(cx, SHORT, || cx.api.get(&path)).await {
        Ok(cluster) => Ok(Some(cluster)),
        Err(error) if error.code() == 404 => Ok(None),
        Err(error) => Err(error),
    }
}

async fn scale(cx: &Context, name: &str, replicas: Option<i64>) -> Result<(), CallError> {
    let path = format!("/v1/clusters/{name}");
    let body = json!({"replicas": replicas});
    patiently(cx, LONG, || cx.api.patch(&path, &body)).await.map(drop)
}

/// Waits until every replica that was asked for serves, unless its host is down.
async fn ready(cx: &Context, name: &str, clock: Clock) -> Result<Json, CallError> {
    let (path, what) = (format!("/v1/clusters/{name}"), format!("cluster {name} is not ready"));
    let has_replicas = |c: &Json| c["readyReplicas"] == c["replicas"] || wheelhouse_tenant_client::is_settled_but_degraded(c);
    let serves = |c: &Json| c["state"] == "Ready" && has_replicas(c) && c["restore"]["phase"] != "Running";
    let done = |cluster: Option<&Json>| cluster.is_some_and(|cluster| serves(cluster) || load_failure(cluster).is_some());
    let answer = follow(cx, &path, clock, &what, |_| {}, done).await?.unwrap_or_default();
    match load_failure(&answer) {
        Some(reason) => Err(CallError::Api(ApiError::Answer(format!("Its state cannot be loaded: {reason}")))),
        None => Ok(answer),
    }
}

/// Waits until there is no cluster of that name, or one with another id.
async fn gone(cx: &Context, name: &str, id: Option<&str>, clock: Clock) -> Result<(), CallError> {
    let (path, what) = (format!("/v1/clusters/{name}"), format!("cluster {name} still exists"));
    let done = |cluster: Option<&Json>| cluster.is_none_or(|cluster| id.is_some_and(|id| cluster["id"] != id));
    follow(cx, &path, clock, &what, |_| {}, done).await.map(drop)
}

/// A credential of the cluster; the same `key` gets the same one.
pub async fn issue(cx: &Context, cluster: &Cluster, key: &str) -> Result<Credential, CallError> {
    let path = format!("/v1/clusters/{}/kubeconfigs", cluster.name);
    let mut body = json!({"description": "Terraform"});
    if let Some(life) = cluster.credential_life() {
        body["ttlSeconds"] = json!(life.as_secs());
    }
    let answer = patiently(cx, LONG, || cx.api.post_once(&path, &body, key)).await?;
    Ok(Credential::issued(&answer))
}

/// As well as it can be done: a credential that stays is listed, and ends by itself.
pub async fn revoke(cx: &Context, cluster: &str, id: &str) {
    let path = format!("/v1/clusters/{cluster}/kubeconfigs/{id}");
    match patiently(cx, SHORT, || cx.api.delete(&path)).await {
        Err(error) if error.code() != 404 => {
            let cause: String = explain(cx, "The request failed", error).into_iter().map(|found| found.detail).collect();
            let detail = format!("{cause} The kubeconfig is valid until it expires. Run `wheelhouse cluster kubeconfig {cluster} --revoke {id}`.");
            cx.warn(Diagnostic::warning(format!("Failed to revoke kubeconfig {id}"), detail));
        }
        _ => {}
    }
}
