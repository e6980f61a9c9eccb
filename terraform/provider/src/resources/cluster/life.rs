//! What is done to a cluster.
//!
//! A creation's idempotency key follows from the cluster's name alone. So an apply that was killed between the request and the state file, and is
//! repeated, gets the cluster that it made; a cluster that is not fresh, or was made by other means, is refused with the way to import it.

use std::time::Duration;

use jiff::Timestamp;
use uuid::Uuid;
use wheelhouse_kinds::fleet::cluster::backup::RestorePhase;
use wheelhouse_tenant_client::{Api, ApiError, Reply};
use wheelhouse_tenant_types::{self as types, ClusterPatch, ClusterState, CredentialRequest, consent};

use super::schema::DEFAULT_CREDENTIAL_LIFE;
use super::state::{Cluster, Credential};
use super::version::Step;
use super::{kept_addresses, release, settings, unattended};
use crate::framework::{Context, Diagnostic, Failure, Path};
use crate::resources::claims;
use crate::service::{self, CallError, Clock, LONG, Patience, SHORT, explain, follow, is_fresh, patiently};

pub async fn create(cx: &Context, mut wanted: Cluster) -> Result<Cluster, Failure<Cluster>> {
    if wanted.allowed_addresses.is_none() {
        wanted.allowed_addresses = kept_addresses::recall(cx, &wanted).await;
    }
    wanted.shown_volumes = Some(consent::shown([]));
    let summary = format!("Failed to create cluster {}", wanted.name);
    let clock = Clock::start(wanted.timeout(|timeouts| &timeouts.create));
    let answer = ask_for(cx, &wanted, &summary, clock).await?;
    let replicas = wanted.replicas;
    let mut cluster = wanted.clone().seen(&answer);
    // From here on there is a cluster, and whatever goes wrong must not lose it.
    if let Err(error) = unattended::finish_creation(cx, &mut cluster, &wanted).await {
        return Err(Failure::from(explain(cx, &summary, error)).leaving(cluster));
    }
    let told = |error| Failure::from(explain(cx, &format!("Cluster {} is not ready", cluster.name), error)).leaving(cluster.clone());
    if cluster.replicas != replicas {
        patch(cx, &cluster.name, ClusterPatch { replicas, ..ClusterPatch::default() }).await.map_err(told)?;
    }
    let answer = ready(cx, &cluster.name, clock).await.map_err(told)?;
    let cluster = cluster.clone().seen(&answer);
    match issue_if_allowed(cx, &cluster).await {
        // Protection comes last, so that Terraform can replace a cluster whose creation failed.
        Ok(credential) => set_switches(cx, Cluster { credential, ..cluster }, &wanted).await,
        Err(error) => {
            let told = explain(cx, &format!("Failed to issue a kubeconfig for cluster {}", cluster.name), error);
            Err(Failure::from(told).leaving(cluster))
        }
    }
}

/// Releases the cluster, and sets its deletion protection and suspension, as far as `wanted` configures them.
async fn set_switches(cx: &Context, mut cluster: Cluster, wanted: &Cluster) -> Result<Cluster, Failure<Cluster>> {
    let summary = format!("Failed to update cluster {}", cluster.name);
    let resume_jobs = wanted.resume_jobs == Some(true);
    match (wanted.held, cluster.held) {
        (Some(true), Some(false)) => {
            let refusal = Diagnostic::error(summary, "A released cluster cannot be held again. Set `held = false`, or replace the clone.");
            return Err(Failure::from(refusal.at(Path::attribute("held"))).leaving(cluster));
        }
        (Some(false), held) if held == Some(true) || (resume_jobs && cluster.resume_jobs != Some(true)) => {
            if let Err(error) = release::send(cx, &wanted.name, resume_jobs, wanted.id.is_none()).await {
                return Err(Failure::from(explain(cx, &summary, error)).leaving(cluster));
            }
        }
        _ => {}
    }
    (cluster.held, cluster.resume_jobs) = (wanted.held.or(cluster.held), wanted.resume_jobs);
    let changes = ClusterPatch {
        deletion_protection: wanted.deletion_protection.filter(|on| Some(*on) != cluster.deletion_protection),
        suspended: wanted.suspended.filter(|on| Some(*on) != cluster.suspended),
        ..ClusterPatch::default()
    };
    if changes != ClusterPatch::default()
        && let Err(error) = patch(cx, &wanted.name, changes).await
    {
        return Err(Failure::from(explain(cx, &summary, error)).leaving(cluster));
    }
    cluster.deletion_protection = wanted.deletion_protection.or(cluster.deletion_protection);
    cluster.suspended = wanted.suspended.or(cluster.suspended);
    Ok(cluster)
}

/// Asks for the cluster, once one of the same name that is being deleted is gone.
async fn ask_for(cx: &Context, wanted: &Cluster, summary: &str, clock: Clock) -> Result<Reply<types::Cluster>, Failure<Cluster>> {
    let failed = |error| Failure::from(explain(cx, summary, error));
    let key = format!("terraform/{}", wanted.name);
    loop {
        let there = find(cx, &wanted.name).await.map_err(failed)?;
        if there.as_ref().is_some_and(|cluster| cluster.state == ClusterState::Deleting) {
            gone(cx, &wanted.name, None, clock).await.map_err(failed)?;
            continue;
        }
        let mut body = wanted.request();
        unattended::add_to_new(wanted, &mut body);
        let made = patiently(cx, clock.patience(), || async { cx.api.once(&key)?.create_cluster(&body).await }).await;
        return match (made, there) {
            (Ok(answer), None) => Ok(answer),
            (Ok(answer), Some(_)) if is_fresh(answer.created_at.as_deref(), Timestamp::now()) => {
                // The interrupted apply may have had other settings.
                if body.settings.is_some() {
                    settings::store(cx, None, wanted).await.map_err(failed)?;
                }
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
    if answer.state == ClusterState::Deleting {
        return Ok(None);
    }
    if !state.is(&answer) {
        cx.warn(Diagnostic::warning(
            format!("Cluster {} was recreated outside Terraform", state.name),
            format!("The cluster in the state was deleted. A different cluster, with ID {}, now has its name.", answer.id),
        ));
        return Ok(None);
    }
    let mut cluster = state.seen(&answer);
    settings::refresh(cx, &mut cluster).await.map_err(|error| explain(cx, &summary, error))?;
    cluster.shown_volumes = claims::shown(cx, &cluster.name).await.or(cluster.shown_volumes);
    cluster.credential = current_credential(cx, &cluster).await;
    Ok(Some(cluster))
}

/// The credential if it still counts: renewed when it is due, none if somebody revoked it.
async fn current_credential(cx: &Context, cluster: &Cluster) -> Credential {
    let held = cluster.credential.clone();
    if held.kubeconfig_id.as_deref() == Some("") {
        return only_ca(cx, &cluster.name).await.unwrap_or(held);
    }
    let Some(id) = held.id().map(str::to_owned).filter(|_| cluster.suspended != Some(true)) else { return held };
    // A control plane that does not answer says nothing about its credentials, and a plan does not wait for it.
    let glance = Patience { asked: SHORT.away, ..SHORT };
    let Ok(known) = patiently(cx, glance, || cx.api.kubeconfigs(&cluster.name)).await else { return held };
    let listed = known.iter().find(|one| one.id == id);
    // The service stops listing an expired credential, which is renewed and not taken for revoked.
    if listed.is_none() && !held.is_due(Duration::ZERO, Timestamp::now()) {
        return Credential::default();
    }
    let granted = listed.and_then(|listed| granted_life(listed));
    let due = cluster.credential_life().is_some_and(|life| held.is_due(granted.map_or(life, |granted| granted.min(life)), Timestamp::now()));
    if !due {
        return held;
    }
    // The key follows from the old credential and the day: plans that are never applied renew to the same one all day.
    let day = Timestamp::now().to_string();
    let day = day.split('T').next().unwrap_or_default();
    issue(cx, cluster, &format!("renews-{id}-{day}")).await.unwrap_or(held)
}

/// Shorter than `kubeconfig_ttl` under the account's limit.
fn granted_life(credential: &types::Credential) -> Option<Duration> {
    let second = |time: &str| time.parse::<Timestamp>().ok().map(Timestamp::as_second);
    u64::try_from(second(&credential.expires_at)? - second(credential.created_at.as_deref()?)?).ok().map(Duration::from_secs)
}

/// What every role may have of a credential.
async fn only_ca(cx: &Context, name: &str) -> Option<Credential> {
    let connection = patiently(cx, SHORT, || cx.api.connection(name)).await.ok()?.value;
    Some(Credential { cluster_ca_certificate: Some(connection.ca_certificate), ..Credential::withheld() })
}

pub async fn update(cx: &Context, mut prior: Cluster, mut wanted: Cluster) -> Result<Cluster, Failure<Cluster>> {
    let summary = format!("Failed to update cluster {}", prior.name);
    let clock = Clock::start(wanted.timeout(|timeouts| &timeouts.update));
    let failed = |error, left: Cluster| Failure::from(explain(cx, &summary, error)).leaving(left);
    let changes_settings = wanted.settings != prior.settings;
    if changes_settings {
        settings::store(cx, prior.settings.as_ref(), &wanted).await.map_err(|error| failed(error, prior.clone()))?;
        prior.settings.clone_from(&wanted.settings);
        // The plan has left these attributes unknown, unless they are configured.
        let stored = service::cluster(cx, &prior.name).await.map_err(|error| failed(error, prior.clone()))?;
        wanted.deletion_protection.get_or_insert(*prior.deletion_protection.insert(stored.deletion_protection));
        wanted.additional_pod_cidrs.get_or_insert(prior.additional_pod_cidrs.insert(stored.additional_pod_cidrs).clone());
    }
    // A protection that is turned off must go before a time to live comes.
    if wanted.ttl != prior.ttl && wanted.deletion_protection == Some(false) && prior.deletion_protection == Some(true) {
        let changes = ClusterPatch { deletion_protection: Some(false), ..ClusterPatch::default() };
        patch(cx, &prior.name, changes).await.map_err(|error| failed(error, prior.clone()))?;
        prior.deletion_protection = Some(false);
    }
    unattended::update(cx, &prior, &mut wanted, changes_settings).await.map_err(|error| failed(error, prior.clone()))?;
    (prior.ttl, prior.expires_at) = (wanted.ttl.clone(), wanted.expires_at.clone());
    let mut cluster = Cluster { id: prior.id.clone(), ..wanted.clone() };
    // First, because the list may have to admit this machine for the other steps.
    let access = ClusterPatch {
        public_issuer: wanted.public_issuer.filter(|on| Some(*on) != prior.public_issuer),
        allowed_addresses: wanted.allowed_addresses.clone().filter(|list| Some(list) != prior.allowed_addresses.as_ref()),
        ..ClusterPatch::default()
    };
    if access != ClusterPatch::default() {
        let answer = patiently(cx, LONG, || cx.api.patch_cluster(&prior.name, &access)).await.map_err(|error| failed(error, prior.clone()))?;
        if access.public_issuer.is_some() {
            cluster.issuer = Some(answer.value.issuer);
        }
    }
    if cluster.additional_pod_cidrs != prior.additional_pod_cidrs {
        let changes = ClusterPatch { additional_pod_cidrs: cluster.additional_pod_cidrs.clone(), ..ClusterPatch::default() };
        patch(cx, &cluster.name, changes).await.map_err(|error| failed(error, prior.clone()))?;
    }
    // What follows needs a running cluster, so it resumes first and is suspended last.
    let resumes = prior.suspended == Some(true) && wanted.suspended == Some(false);
    let runs = prior.suspended != Some(true) || resumes;
    let restarts = cluster.replicas != prior.replicas || resumes;
    if restarts {
        // What was asked for and has not come about yet is not lost: the service goes on with it, and reading shows it.
        let changes = ClusterPatch { replicas: cluster.replicas, suspended: resumes.then_some(false), ..ClusterPatch::default() };
        patch(cx, &cluster.name, changes).await.map_err(|error| failed(error, prior.clone()))?;
    }
    if restarts && runs {
        let answer = ready(cx, &cluster.name, clock).await.map_err(|error| failed(error, Cluster { replicas: cluster.replicas, ..prior.clone() }))?;
        // These stay as they were planned, which is null for an older state that was not refreshed.
        let Cluster { additional_pod_cidrs, version, public_issuer, allowed_addresses, issuer, expires_at, auto_upgraded_from, .. } = cluster.clone();
        cluster = Cluster {
            additional_pod_cidrs,
            version,
            public_issuer,
            allowed_addresses,
            issuer,
            expires_at,
            auto_upgraded_from,
            ..cluster.seen(&answer)
        };
    }
    if let Some(step) = Step::between(prior.version.as_deref(), wanted.version.as_deref()) {
        step.take(cx, &cluster.name, clock).await.map_err(|error| failed(error, Cluster { replicas: cluster.replicas, ..prior.clone() }))?;
    }
    if cluster.credential.kubeconfig.is_none() && runs {
        let issued = issue_if_allowed(cx, &cluster).await;
        cluster.credential = issued.map_err(|error| failed(error, Cluster { replicas: cluster.replicas, ..prior.clone() }))?;
        if let Some(old) = prior.credential.id() {
            revoke(cx, &cluster.name, old).await;
        }
    }
    let suspended = if resumes { wanted.suspended } else { prior.suspended };
    set_switches(
        cx,
        Cluster { held: prior.held, resume_jobs: prior.resume_jobs, deletion_protection: prior.deletion_protection, suspended, ..cluster },
        &wanted,
    )
    .await
}

pub async fn delete(cx: &Context, state: Cluster) -> Result<(), Failure<Cluster>> {
    let summary = format!("Failed to delete cluster {}", state.name);
    let failed = |error| explain(cx, &summary, error);
    let clock = Clock::start(state.timeout(|timeouts| &timeouts.delete));
    let there = find(cx, &state.name).await.map_err(failed)?;
    let Some(there) = there.filter(|cluster| state.is(cluster)) else { return Ok(()) };
    kept_addresses::remember(there);
    // Terraform has destroyed the groups that it knows to belong to this cluster.
    let groups = service::list(cx, "node groups", || cx.api.node_groups(&state.name)).await.unwrap_or_default();
    let name = &state.name;
    match claims::give_up(cx, clock.patience(), name, state.shown_volumes.as_deref(), |api: Api| async move { api.delete_cluster(name).await }).await
    {
        Err(error) if error.code() != 404 => return Err(failed(error).into()),
        _ => {}
    }
    for group in groups.iter().filter(|group| group.state != types::NodeGroupState::Deleting) {
        let detail = "If another state or provider block manages it, its next apply creates it again.";
        cx.warn(Diagnostic::warning(format!("Node group {} was deleted with cluster {}", group.name, state.name), detail));
    }
    gone(cx, &state.name, state.id.as_deref(), clock).await.map_err(|error| failed(error).into())
}

async fn find(cx: &Context, name: &str) -> Result<Option<types::Cluster>, CallError> {
    service::find(cx, || cx.api.cluster(name)).await
}

async fn patch(cx: &Context, name: &str, changes: ClusterPatch) -> Result<(), CallError> {
    patiently(cx, LONG, || cx.api.patch_cluster(name, &changes)).await.map(drop)
}

/// Waits until every replica that was asked for serves, unless its host is down.
async fn ready(cx: &Context, name: &str, clock: Clock) -> Result<types::Cluster, CallError> {
    let what = format!("cluster {name} is not ready");
    let serves = |c: &Reply<types::Cluster>| {
        let has_replicas = c.ready_replicas as i64 == c.replicas || c.is_settled_but_degraded();
        c.state == ClusterState::Ready && has_replicas && c.restore.as_ref().is_none_or(|restore| restore.phase != RestorePhase::Running)
    };
    let done = |cluster: Option<&Reply<types::Cluster>>| cluster.is_some_and(|cluster| serves(cluster) || cluster.load_failure().is_some());
    let answer = follow(cx, clock, |left| cx.api.follow_cluster(name, left, &what, |_| {}, &done)).await?.unwrap_or_default();
    match answer.load_failure() {
        Some(reason) => Err(CallError::Api(ApiError::Answer(format!("Its state cannot be loaded: {reason}")))),
        None => Ok(answer.value),
    }
}

/// Waits until there is no cluster of that name, or one with another id.
async fn gone(cx: &Context, name: &str, id: Option<&str>, clock: Clock) -> Result<(), CallError> {
    let what = format!("cluster {name} still exists");
    let done = |cluster: Option<&Reply<types::Cluster>>| cluster.is_none_or(|cluster| id.is_some_and(|id| cluster.id != id));
    follow(cx, clock, |left| cx.api.follow_cluster(name, left, &what, |_| {}, &done)).await.map(drop)
}

/// Issues none without a lifetime. Only owners get certificates, and an admin must still be able to manage the cluster.
async fn issue_if_allowed(cx: &Context, cluster: &Cluster) -> Result<Credential, CallError> {
    if cluster.credential_life().is_none() {
        return Ok(only_ca(cx, &cluster.name).await.unwrap_or_else(Credential::withheld));
    }
    match issue(cx, cluster, &Uuid::new_v4().to_string()).await {
        Err(CallError::Api(error)) if error.code() == 403 => {
            let advice = "Use the ephemeral resource `wheelhouse_kubeconfig`, or change `kubeconfig_ttl` to ask again";
            cx.warn(Diagnostic::warning(
                format!("Cluster {} has no kubeconfig", cluster.name),
                format!("The tenant API returned: {error}. {advice}."),
            ));
            Ok(only_ca(cx, &cluster.name).await.unwrap_or_else(Credential::withheld))
        }
        result => result,
    }
}

/// A credential of the cluster; the same `key` gets the same one.
pub async fn issue(cx: &Context, cluster: &Cluster, key: &str) -> Result<Credential, CallError> {
    match issue_lasting(cx, cluster, key, cluster.credential_life()).await {
        // The plan has checked the range, so only the account's limit is left.
        Err(CallError::Api(ApiError::Refused { code: 422, problem, .. })) if problem.errors.iter().any(|error| error.field == "ttlSeconds") => {
            if cluster.kubeconfig_ttl.as_deref() != Some(DEFAULT_CREDENTIAL_LIFE) {
                let detail = "It exceeds the account's limit. The kubeconfig lasts as long as that allows, and at most 30 days.";
                cx.warn(Diagnostic::warning("Shortened kubeconfig_ttl", detail).at(Path::attribute("kubeconfig_ttl")));
            }
            issue_lasting(cx, cluster, key, None).await
        }
        issued => issued,
    }
}

async fn issue_lasting(cx: &Context, cluster: &Cluster, key: &str, life: Option<Duration>) -> Result<Credential, CallError> {
    let body = CredentialRequest { ttl_seconds: life.map(|life| life.as_secs()), description: "Terraform".into() };
    let answer = patiently(cx, LONG, || async { cx.api.once(key)?.create_kubeconfig(&cluster.name, &body).await }).await?;
    Ok(Credential::issued(answer.value))
}

/// As well as it can be done: a credential that stays is listed, and ends by itself.
pub async fn revoke(cx: &Context, cluster: &str, id: &str) {
    let revoked = async {
        service::running(&service::cluster(cx, cluster).await?)?;
        patiently(cx, SHORT, || cx.api.revoke_kubeconfig(cluster, id)).await
    };
    match revoked.await {
        Err(error) if error.code() != 404 => {
            let cause: String = explain(cx, "The request failed", error).into_iter().map(|found| found.detail).collect();
            let detail = format!("{cause} The kubeconfig is valid until it expires. Run `wheelhouse cluster kubeconfig {cluster} --revoke {id}`.");
            cx.warn(Diagnostic::warning(format!("Failed to revoke kubeconfig {id}"), detail));
        }
        _ => {}
    }
}
