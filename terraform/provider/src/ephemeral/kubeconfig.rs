//! Ephemeral resource `wheelhouse_kubeconfig`: a credential for the length of one run, to configure the kubernetes provider with. It is revoked when
//! the run ends. A key that may not have a certificate gets a cluster token.

use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use wheelhouse_pki::Credential;

use crate::framework::{Attribute, Check, Context, Ephemeral, Failure, Opened, Schema};
use crate::resources::cluster::{CLUSTER_NAME, Cluster, issue, revoke};
use crate::service::{self, CallError, SHORT, explain_at, patiently};

/// Of a credential, as the tenant API has them; one run of Terraform does not take longer than a day.
const LIFE: (Duration, Duration) = (Duration::from_secs(60), Duration::from_secs(24 * 3600));

/// Longer than an apply takes; a run that is killed leaves a credential that ends by itself.
const DEFAULT_LIFE: &str = "1h";

pub struct KubeconfigEphemeral;

#[derive(Default, Serialize, Deserialize)]
pub struct Kubeconfig {
    pub cluster: String,
    pub ttl: Option<String>,
    pub endpoint: Option<String>,
    pub tls_server_name: Option<String>,
    pub kubeconfig: Option<String>,
    pub cluster_ca_certificate: Option<String>,
    pub client_certificate: Option<String>,
    pub client_key: Option<String>,
    pub token: Option<String>,
    pub expires_at: Option<String>,
}

async fn with_token(cx: &Context, cluster: Cluster) -> Result<Kubeconfig, CallError> {
    let issued = patiently(cx, SHORT, || cx.api.create_cluster_token(&cluster.name)).await?.value;
    let connection = patiently(cx, SHORT, || cx.api.connection(&cluster.name)).await?.value;
    let file = wheelhouse_pki::Kubeconfig {
        name: cluster.name.clone(),
        user: cluster.name,
        server: connection.server,
        tls_server_name: connection.tls_server_name,
        ca_certificate: connection.ca_certificate.clone(),
        credential: Credential::Token(issued.token.clone()),
    };
    Ok(Kubeconfig {
        endpoint: cluster.endpoint,
        tls_server_name: cluster.tls_server_name,
        kubeconfig: Some(file.render()),
        cluster_ca_certificate: Some(connection.ca_certificate),
        token: Some(issued.token),
        expires_at: Some(issued.expires_at),
        ..Kubeconfig::default()
    })
}

#[async_trait]
impl Ephemeral for KubeconfigEphemeral {
    const NAME: &'static str = "kubeconfig";
    type State = Kubeconfig;

    fn schema() -> Schema {
        Schema::new(
            "Issues an admin kubeconfig for one run and revokes it afterwards. It is not stored in the state or the plan.",
            vec![
                Attribute::text("cluster", "Name or ID of the cluster. Use the ID if the same run creates the cluster.")
                    .required()
                    .check(CLUSTER_NAME),
                Attribute::text("ttl", "Lifetime, from `1m` to `24h`. If a run fails or is killed, the kubeconfig can stay valid this long.")
                    .default(DEFAULT_LIFE)
                    .check(Check::Duration(LIFE.0, LIFE.1)),
                Attribute::text("endpoint", "URL of the cluster's API server. Use it as the kubernetes provider's `host`.").computed(),
                Attribute::text("tls_server_name", "TLS server name (SNI) that clients must send to reach this cluster.").computed(),
                Attribute::text("kubeconfig", "Admin kubeconfig with embedded credentials.").computed().sensitive(),
                Attribute::text("cluster_ca_certificate", "PEM-encoded CA certificate of the cluster.").computed(),
                Attribute::text("client_certificate", "PEM-encoded admin client certificate.").computed().sensitive(),
                Attribute::text("client_key", "PEM-encoded private key of the client certificate.").computed().sensitive(),
                Attribute::text("token", "Unless the API key is an owner's: a token of 15 minutes with its role, instead of the certificate.")
                    .computed()
                    .sensitive(),
                Attribute::text("expires_at", "Expiry time of the credential in RFC 3339 format.").computed(),
            ],
        )
    }

    async fn open(cx: &Context, wanted: Kubeconfig) -> Result<Opened<Kubeconfig>, Failure<Kubeconfig>> {
        let ttl = wanted.ttl.unwrap_or_else(|| DEFAULT_LIFE.to_owned());
        let told = |error| explain_at(cx, "cluster", &format!("Failed to issue a kubeconfig for cluster {}", wanted.cluster), error);
        let answer = service::cluster(cx, &wanted.cluster).await.map_err(told)?;
        service::running(&answer).map_err(told)?;
        let cluster = Cluster { kubeconfig_ttl: Some(ttl.clone()), ..Cluster::default() }.seen(&answer);
        let credential = match issue(cx, &cluster, &cx.creation).await {
            Err(error) if error.code() == 403 => {
                let state = Kubeconfig { cluster: wanted.cluster.clone(), ttl: Some(ttl), ..with_token(cx, cluster).await.map_err(told)? };
                return Ok(Opened { state, private: String::new() });
            }
            result => result.map_err(told)?,
        };
        let private = format!("{}/{}", cluster.name, credential.kubeconfig_id.unwrap_or_default());
        let state = Kubeconfig {
            cluster: wanted.cluster,
            ttl: Some(ttl),
            endpoint: cluster.endpoint,
            tls_server_name: cluster.tls_server_name,
            kubeconfig: credential.kubeconfig,
            cluster_ca_certificate: credential.cluster_ca_certificate,
            client_certificate: credential.client_certificate,
            client_key: credential.client_key,
            token: None,
            expires_at: credential.kubeconfig_expires_at,
        };
        Ok(Opened { state, private })
    }

    async fn close(cx: &Context, private: &str) -> Result<(), Failure<Kubeconfig>> {
        if let Some((cluster, id)) = private.split_once('/') {
            revoke(cx, cluster, id).await;
        }
        Ok(())
    }
}
