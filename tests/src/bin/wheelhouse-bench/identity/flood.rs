//! One account's logins, alone and while another account floods the tenant API with logins that run the costliest rules.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use bytes::Bytes;
use http::{Method, StatusCode};
use http_body_util::BodyExt;
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use wheelhouse_client::Client;
use wheelhouse_tests::identity::{Account, Company};

use super::client_of;
use crate::figure::{Figure, percentile};
use crate::load::{self, Turn};

const ALONE: Duration = Duration::from_secs(5);
const FLOOD: Duration = Duration::from_secs(12);

/// Between two logins of the quiet account.
const PAUSE: Duration = Duration::from_millis(20);

/// Logins of the flood at once, and the connections that they share.
const WORKERS: usize = 200;
const CONNECTIONS: usize = 8;

pub fn run(runtime: &Runtime, company: &Company) -> Result<()> {
    let quiet = company.account("quiet");
    quiet.add_group("staff", "viewer", &["*"]);
    let loud = company.account_with("loud", json!({"claimValidationRules": costliest_rules()}));
    let token = company.provider.sign(&json!({"aud": loud.audience, "sub": "flood", "list": (0..100).collect::<Vec<u32>>()}));
    let form = Bytes::from(loud.exchange_request(&token).body);
    let clients = (0..CONNECTIONS).map(|_| client_of(&loud.api)).collect::<Result<Vec<_>>>()?;
    let flood = move |turn: Turn| {
        let (client, form) = (clients[turn.worker % CONNECTIONS].clone(), form.clone());
        async move {
            let (status, body) = exchange(&client, form).await?;
            ensure!(body.contains("cost limit exceeded"), "{status}: {body}");
            anyhow::Ok(())
        }
    };

    let alone = runtime.block_on(logins(&quiet, "alone", ALONE))?;
    let (rate, flooded) = runtime.block_on(async { tokio::try_join!(load::rate(WORKERS, FLOOD, flood), logins(&quiet, "flooded", FLOOD)) })?;
    Figure::new("flood_logins", rate, "logins per second, each stopped at the cost limit").print();
    Figure::time("login_p50", percentile(&alone, 50)).print();
    Figure::time("login_p99", percentile(&alone, 99)).print();
    Figure::time("login_beside_flood_p50", percentile(&flooded, 50)).print();
    Figure::time("login_beside_flood_p99", percentile(&flooded, 99)).target("<= 100").print();
    Ok(())
}

/// One rule that runs into the cost limit, and as many long ones to parse as fit into a request.
fn costliest_rules() -> Vec<Value> {
    let names: Vec<String> = (0..550).map(|number| format!("'u{number}'")).collect();
    let long = (0..15).map(|number| format!("claims.sub in ['r{number}',{}]", names.join(",")));
    let costly = "claims.list.all(a, claims.list.all(b, claims.list.all(c, a + b + c >= 0)))".to_owned();
    std::iter::once(costly).chain(long).map(|expression| json!({"expression": expression})).collect()
}

/// Times one login after the other, each of a new user.
async fn logins(account: &Account, prefix: &str, time: Duration) -> Result<Vec<Duration>> {
    let (client, started, mut times) = (client_of(&account.api)?, Instant::now(), Vec::new());
    while started.elapsed() < time {
        let form = account.exchange_request(&account.id_token(&format!("{prefix}-{}", times.len()), &["staff"])).body;
        let sent = Instant::now();
        let (status, body) = exchange(&client, form.into()).await?;
        times.push(sent.elapsed());
        ensure!(status == StatusCode::OK, "a login of the quiet account failed with {status}: {body}");
        tokio::time::sleep(PAUSE).await;
    }
    Ok(times)
}

async fn exchange(client: &Client, form: Bytes) -> Result<(StatusCode, String)> {
    let response = client.send(Method::POST, "/oauth/token", Some("application/x-www-form-urlencoded"), form).await?;
    let status = response.status();
    let body = response.into_body().collect().await.map_err(anyhow::Error::from_boxed)?.to_bytes();
    Ok((status, String::from_utf8_lossy(&body).into_owned()))
}
