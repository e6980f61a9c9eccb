//! Kubeconfigs: client certificates of a cluster, listable and revocable.
//!
//! A credential is alive while its Secret `kube-system/wheelhouse-credential-<id>` exists in the cluster: authentication looks it up for every
//! certificate whose common name has the form `tenant:<tenant>:<id>`. So revoking is deleting, and it holds on every replica at once.

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use serde_json::json;
use wheelhouse_kinds::fleet::annotations::CREATED_BY;
use wheelhouse_pki::Subject;
use wheelhouse_pki::{Credential, Kubeconfig};
use wheelhouse_tenant_types::{Credential as PublicCredential, CredentialRequest, ISSUED_BY_GROUP, Items, NewKubeconfig};

use crate::accounts::account_settings;
use crate::auth::{Caller, lineage, settings_of};
use crate::cluster_access::{ADMINS_GROUP, bundle, client_as};
use crate::clusters;
use crate::credentials::{KUBE_SYSTEM, KUBECONFIGS, Ttl, time_text};
use crate::draw::Draw;
use crate::idempotency::Idempotency;
use crate::pages::{Page, Sent};
use crate::problem::Problem;
use crate::record;
use crate::state::App;

/// A month: as long as a person may forget that it exists.
pub const TTL: Ttl = Ttl { default: 30 * 24 * 3600, min: 60, max: 365 * 24 * 3600 };

pub async fn make(app: &App, caller: &Caller, name: &str, request: &CredentialRequest, draw: &mut Draw) -> Result<NewKubeconfig, Problem> {
    let ttl = TTL.of(request)?;
    let cluster = clusters::find(caller, name).await?;
    let settings = settings_of(app, caller.id()).await?.spec;
    let ttl = account_settings::capped(&settings, request.ttl_seconds.map(|_| ttl))?.map_or(ttl, |most| most.min(ttl));
    let bundle = bundle(app, &cluster).await?;
    let (id, now) = (draw.id(10), app.clock.now());
    let ttl = caller.life_left(now).map_or(ttl, |left| left.min(ttl));
    let user = format!("tenant:{}:{id}", caller.id());
    let expires = time_text(now.plus(ttl));
    let mut secret = json!({
        "apiVersion": "v1", "kind": "Secret", "type": KUBECONFIGS.secret_type,
        "metadata": {"name": KUBECONFIGS.secret_name(&id), "namespace": KUBE_SYSTEM},
        "stringData": {"user": user, "expires": expires, "description": request.description},
    });
    CREATED_BY.set(&mut secret, &lineage::of_new(caller, &settings));
    KUBECONFIGS.refuse_revoked(&settings, &cluster, &id)?;
    // Lets a rotation list the kubeconfigs of the old CA.
    if bundle.revision() > 0 {
        secret["stringData"]["ca"] = bundle.authority().map_err(|_| Problem::internal("failed to parse the cluster's CA"))?.hash().into();
    }
    // The Secret first: a certificate without one is refused, so a break in between leaves nothing that works.
    let tenant_cluster = client_as(app, caller, &cluster, &bundle)?;
    let stored = KUBECONFIGS.create(&tenant_cluster, &id, &secret, draw, now).await?;
    record::created(&id);
    record::access_changed();
    // The group names the creator in every audit event, also after the Secret is gone.
    let creator = format!("{ISSUED_BY_GROUP}{}", caller.user());
    let issued = bundle.issue_client(Subject::new(user.clone(), &[ADMINS_GROUP, &creator]), ttl, now);
    let (certificate, key) = issued.map_err(|_| Problem::internal("failed to issue a client certificate"))?;
    let server = app.kubeconfig_server.server(&cluster.cluster_id(), &app.base_domain, &app.endpoint).await;
    let kubeconfig = Kubeconfig {
        name: cluster.name().to_owned(),
        user,
        server: server.url,
        tls_server_name: server.tls_server_name,
        ca_certificate: bundle.trusted_cas(),
        credential: Credential::Certificate { certificate: certificate.clone(), key: key.clone() },
    };
    let credential = KUBECONFIGS.made(&stored, expires, request, draw);
    let ca_certificate = bundle.trusted_cas();
    Ok(NewKubeconfig { credential, kubeconfig: kubeconfig.render(), ca_certificate, client_certificate: certificate, client_key: key })
}

pub async fn create(
    State(app): State<App>,
    caller: Caller,
    Path(name): Path<String>,
    headers: HeaderMap,
    sent: Sent<CredentialRequest>,
) -> Result<(StatusCode, Json<NewKubeconfig>), Problem> {
    let mut draw = Idempotency::of_request(&headers, &sent.bytes)?.draw_credential(&app, &caller, &format!("kubeconfig of {name}")).await?;
    let mut made = make(&app, &caller, &name, &sent.read()?, &mut draw).await?;
    crate::old_clients::adapt_server_url(&headers, &mut made.kubeconfig);
    Ok((StatusCode::CREATED, Json(made)))
}

pub async fn list(
    State(app): State<App>,
    caller: Caller,
    Path(name): Path<String>,
    Query(query): Query<Page>,
) -> Result<Json<Items<PublicCredential>>, Problem> {
    KUBECONFIGS.all(&app, &caller, &name, &query).await.map(Json)
}

pub async fn revoke(State(app): State<App>, caller: Caller, Path((name, id)): Path<(String, String)>) -> Result<StatusCode, Problem> {
    KUBECONFIGS.remove(&app, &caller, &name, &id).await?;
    Ok(StatusCode::NO_CONTENT)
}
