//! What roles, logins and the public issuer cost, and how soon a removal takes effect.

mod flood;
mod idle;
mod issuer;
mod removal;
mod tokens;

use std::sync::Arc;

use anyhow::{Context, Result};
use rustls::pki_types::CertificateDer;
use tokio::runtime::Runtime;
use wheelhouse_client::{Client, HttpsTransport, Target, TlsOptions};
use wheelhouse_tests::identity::Company;
use wheelhouse_tests::{Https, Options};

const CLUSTER: &str = "shop";

pub fn run(runtime: &Runtime) -> Result<()> {
    // Without the limit for one address, the flood stands for one from many.
    let environment = vec![("WHEELHOUSE_REQUESTS_PER_SECOND", "1000000".to_owned())];
    let company = Company::start_with(Options { environment, ..Options::default() });
    let account = company.account("bench");
    let certificate = account.cluster(CLUSTER);
    tokens::run(runtime, &company, &account, &certificate).context("tokens")?;
    removal::run(runtime, &account, &certificate).context("removal")?;
    flood::run(runtime, &company).context("flood")?;
    drop(company);
    issuer::run(runtime).context("issuer")?;
    idle::run(runtime).context("idle")
}

/// A client of `server` on a connection of its own, without credentials.
fn client_of(server: &Https) -> Result<Client> {
    let roots = wheelhouse_pki::certificates_from_pem(&std::fs::read_to_string(&server.ca)?);
    let tls = TlsOptions { roots: roots.into_iter().map(CertificateDer::from).collect(), identity: None };
    let target = Target { address: server.address.clone(), server_name: server.server_name.clone() };
    Ok(Client::new(Arc::new(HttpsTransport::new(target, tls)?)))
}

/// One client with a bearer token for each replica of a new cluster.
fn replica_clients(server: &Https, token: &str) -> Result<Vec<Client>> {
    let client = |replica: u32| client_of(&server.named(&format!("r{replica}.{}", server.server_name)));
    (1..=3).map(|replica| client(replica)?.bearer(token).context("the token does not fit a header")).collect()
}
