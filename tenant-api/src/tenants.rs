//! Signing up and leaving.
//!
//! A tenant is a `Tenant` object with a namespace of its own. The fleet's tenant controller keeps namespace and role binding; signing up makes them
//! at once, since the answer holds a key that must work. A sign-up that breaks off halfway deletes its tenant, and all else goes with it.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use axum::Json;
use axum::extract::{ConnectInfo, State};
use axum::http::{HeaderMap, StatusCode};
use serde_json::{Value, json};
use wheelhouse_client::{ClientError, ListOptions};
use wheelhouse_kinds::fleet::tenant::TenantSpec;
use wheelhouse_kinds::fleet::{self, Object, Tenant, tenant_namespace};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_kinds::time::timestamp;
use wheelhouse_tenant_types::parse::TENANT_ID_LENGTH;
use wheelhouse_tenant_types::{FirstApiKey, NewTenant, Quota, SignUp, Tenant as PublicTenant, parse};

use crate::auth::{Caller, NewKey, tenant_user};
use crate::draw::Draw;
use crate::idempotency::Idempotency;
use crate::limits::client_of;
use crate::pages::Sent;
use crate::problem::Problem;
use crate::state::App;
use crate::state::invitation::Invitation;

/// What a tenant may do in its own namespace of the system control plane; the role is one of the system's bootstrap objects.
pub const TENANT_ROLE: &str = "wheelhouse:tenant";

/// Whoever asks whether this service is ready is told how it is now; requests are more patient.
const READY_LIMIT: Duration = Duration::from_secs(3);

/// A new tenant with its first key, whose text is shown once.
pub struct Welcome {
    pub tenant: PublicTenant,
    pub key: NewKey,
}

pub async fn make(app: &App, from: IpAddr, invitation: &Invitation, request: SignUp, draw: &mut Draw) -> Result<Welcome, Problem> {
    parse::account_name(&request.name).map_err(|message| Problem::invalid("name", message))?;
    invitation.check(request.invitation.as_deref())?;
    if let Err(seconds) = app.signups.take(client_of(from), app.clock.now()) {
        return Err(Problem::too_many("too many sign-ups from this address; try again later", seconds));
    }
    let id = draw.id(TENANT_ID_LENGTH);
    let problem = |error: ClientError| {
        let mut problem = Problem::from_client("tenant", &id, &error);
        problem.detail = problem.detail.replace("displayName:", "name:");
        if problem.status == StatusCode::GATEWAY_TIMEOUT {
            problem.detail = "sign-up timed out; try again, with the same Idempotency-Key if you sent one".into();
        }
        for entry in &mut problem.errors {
            if entry.field == "displayName" {
                entry.field = "name".into();
            }
        }
        problem
    };
    let spec = TenantSpec { display_name: request.name, email: request.email, ..TenantSpec::default() };
    let tenant: Tenant = Object::new("Tenant", "", &id, spec);
    let tenant: Tenant = match app.tenants().create(&tenant).await {
        Err(error) if error.is_already_exists() && draw.repeats() => {
            let tenant: Tenant = app.tenants().get(&id).await.map_err(problem)?;
            draw.still_repeatable(tenant.metadata.creation_timestamp.as_ref().map(timestamp), app.clock.now())?;
            tenant
        }
        answer => answer.map_err(problem)?,
    };
    match furnish(app, &tenant, draw).await {
        Ok(key) => {
            crate::record::logged_in(&id, &format!("key:{}", key.id), &[], &key.id);
            crate::nodes::grants::note_sign_up(app).await;
            Ok(Welcome { tenant: public(&tenant), key })
        }
        Err(error) => {
            // What was made already goes with its owner; but sending a form again goes on with it.
            if !draw.repeats() {
                let options = DeleteOptions { uid: tenant.metadata.uid.clone(), ..DeleteOptions::default() };
                let _ = app.tenants().delete(&id, &options).await;
            }
            Err(problem(error))
        }
    }
}

/// Signs up. A retry with the same `Idempotency-Key` returns the same tenant and API key.
pub async fn sign_up(
    State(app): State<App>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    invitation: Invitation,
    headers: HeaderMap,
    sent: Sent<SignUp>,
) -> Result<(StatusCode, Json<NewTenant>), Problem> {
    let mut draw = Idempotency::of_request(&headers, &sent.bytes)?.sign_up_draw(&app, client_of(peer.ip()));
    let Welcome { tenant, key } = make(&app, peer.ip(), &invitation, sent.read()?, &mut draw).await?;
    Ok((StatusCode::CREATED, Json(NewTenant { tenant, api_key: FirstApiKey { id: key.id, key: key.text } })))
}

/// The namespace, what the tenant may do in it, and the first key.
async fn furnish(app: &App, tenant: &Tenant, draw: &mut Draw) -> Result<NewKey, ClientError> {
    let namespace = tenant_namespace(tenant.name());
    let labels = json!({"fleet.wheelhouse.dev/tenant": tenant.name()});
    let object = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace, "labels": labels}});
    made(app.system.api("", "v1", "namespaces", "").create::<Value>(&object).await)?;
    let binding = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding",
        "metadata": {"name": TENANT_ROLE, "namespace": namespace},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": TENANT_ROLE},
        "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": tenant_user(tenant.name())}],
    });
    made(app.system.api("rbac.authorization.k8s.io", "v1", "rolebindings", &namespace).create::<Value>(&binding).await)?;
    let key = NewKey::for_tenant(tenant.name(), draw);
    let keys = app.system.api(fleet::GROUP, fleet::VERSION, "apikeys", &namespace);
    // A retry must not restore a first key that has been revoked since.
    if draw.repeats() && keys.list::<Value>(&ListOptions { limit: 1, ..ListOptions::default() }).await?["items"][0].is_object() {
        return Ok(key);
    }
    let stored = crate::api_keys::object(tenant.name(), &key, "created at sign-up");
    let stored = keys.create::<Value>(&stored).await;
    if draw.repeats() {
        made(stored)?
    } else {
        stored.map(drop)?
    }
    Ok(key)
}

/// The tenant controller, or the same form, may have been quicker.
fn made(result: Result<Value, ClientError>) -> Result<(), ClientError> {
    match result {
        Err(error) if !error.is_already_exists() => Err(error),
        _ => Ok(()),
    }
}

pub async fn me(caller: Caller) -> Json<PublicTenant> {
    Json(public(&caller.tenant))
}

/// Deletes the tenant with all its clusters.
pub async fn leave(State(app): State<App>, caller: Caller) -> Result<StatusCode, Problem> {
    crate::clusters::deletion_protection::check_account(&caller).await?;
    crate::node_groups::record_deletion(&caller, |_| true, None).await?;
    let options = DeleteOptions { uid: caller.tenant.metadata.uid.clone(), ..DeleteOptions::default() };
    app.tenants().delete(caller.id(), &options).await.map_err(|error| Problem::from_client("tenant", caller.id(), &error))?;
    Ok(StatusCode::ACCEPTED)
}

/// Whether the system control plane answers.
pub async fn ready(State(app): State<App>) -> Result<&'static str, Problem> {
    let options = ListOptions { limit: 1, ..ListOptions::default() };
    match tokio::time::timeout(READY_LIMIT, app.tenants().list::<Value>(&options)).await {
        Ok(answered) => answered.map(|_| "ok").map_err(|error| Problem::from_client("tenant", "", &error)),
        Err(_) => Err(Problem::unavailable("the system control plane is not responding")),
    }
}

pub fn public(tenant: &Tenant) -> PublicTenant {
    PublicTenant {
        id: tenant.name().to_owned(),
        name: tenant.spec.display_name.clone(),
        email: tenant.spec.email.clone(),
        quota: Quota { clusters: tenant.spec.quota.clusters, nodes: tenant.spec.quota.nodes },
        suspended: tenant.spec.suspended,
        created_at: tenant.metadata.creation_timestamp.as_ref().map(|at| at.0.to_string()),
    }
}
