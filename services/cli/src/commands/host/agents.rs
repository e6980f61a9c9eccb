//! `wheelhouse host agents`

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock, Timestamp, rfc3339};
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_kinds::fleet::{Host, SYSTEM_NAMESPACE};
use wheelhouse_tenant_types::agent_offer::Offer;
use wheelhouse_tenant_types::maintenance_plan::{OFFER_UNKNOWN, counted};
use wheelhouse_tenant_types::{AgentBuild, agent_offer};

use super::{hosts, refused};
use crate::args::Output;
use crate::error::CliError;
use crate::output;

const COLUMNS: [output::Column<AgentBuild>; 3] =
    [("ARCHITECTURE", |build| build.architecture.clone()), ("VERSION", |build| build.version.clone()), ("SHA256", |build| build.sha256.clone())];

pub(super) async fn run(client: &Client, output: Output, approve: bool) -> Result<(), CliError> {
    let all: Vec<Host> = hosts(client).items(&ListOptions::default()).await.map_err(refused)?;
    let builds = agent_offer::common(&all).ok_or_else(|| CliError::Failed(format!("{OFFER_UNKNOWN}; try again")))?;
    let (maps, now) = (client.api("", "v1", "configmaps", SYSTEM_NAMESPACE), SystemClock.now());
    let stored: Option<ConfigMap> = maps.find(agent_offer::NAME).await.map_err(refused)?;
    let mut offer = Offer::read(stored.as_ref()).following(builds, now);
    if approve && !offer.builds.is_empty() {
        offer.approve();
        // A conflict is not retried, because it may be a failure that the operator has not seen.
        let object = offer.config_map(stored.as_ref());
        let written = if stored.is_some() { maps.update::<Value>(agent_offer::NAME, "", &object).await } else { maps.create(&object).await };
        written
            .map_err(|error| if error.code() == 409 { CliError::Failed("the record has just changed; try again".into()) } else { refused(error) })?;
    }
    let (since, obstacle) = (rfc3339(Timestamp::from_secs(offer.since)), offer.obstacle(now));
    let failures: Vec<Value> = offer.holds().map(|failure| json!({"cluster": failure.cluster, "message": failure.message})).collect();
    let mut lines = vec![match &obstacle {
        Some(obstacle) => format!("Maintenance windows install no agent: {obstacle}."),
        None => {
            format!("Maintenance windows install this agent. It is offered since {since}, and has passed in {}.", counted(offer.passed, "cluster"))
        }
    }];
    lines.extend(offer.holds().map(|failure| output::printable(&format!("  cluster {}: {}", failure.cluster, failure.message))));
    if output.is_table() && !offer.builds.is_empty() {
        output::list(output, &offer.builds, &COLUMNS, "");
    }
    let shown = json!({"builds": offer.builds, "since": since, "passed": offer.passed, "obstacle": obstacle, "failures": failures});
    output::result(output, &shown, &lines.join("\n"));
    if obstacle.is_some() && !offer.builds.is_empty() && output.is_table() {
        output::hint("`wheelhouse host agents --approve` lets them install it now.");
    }
    if approve && offer.builds.is_empty() { Err(CliError::Failed("there is no agent to approve".into())) } else { Ok(()) }
}
