//! Rotates the operator key, which wraps the bundles in the system cluster and signs host tokens.
//!
//! ```text
//! Staging      every host learns the new key from a Handover on its Host
//! Activating   every host writes it to operator.key; then the bundles and the accounts' secrets are wrapped again
//! Active       the old key still opens bundles and verifies host tokens
//! Retiring     the Handover is deleted, so the old key no longer leads to the new one
//! ```
//!
//! Request, status and handover are in one Secret, which the first request creates. As with a cluster's keys, a host that is down
//! holds the rotation in its phase.

use anyhow::Context;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_base::ClusterId;
use wheelhouse_client::{ListOptions, PatchKind};
use wheelhouse_kinds::fleet::annotations::{OPERATOR_KEY_APPLIED, OPERATOR_KEY_ORDERED};
use wheelhouse_kinds::fleet::{AccountSettings, Annotation, Destinations, GROUP, SYSTEM_NAMESPACE, VERSION, account_settings, destinations};
use wheelhouse_pki::{Handover, KeyPair, Stage};

use super::driver::{MANAGER, status_patch};
use super::{Action, Driver, KeyStatus, Phase, Request, Status};
use crate::effects::{unwrap_bundle, wrap_bundle};
use crate::names::{BUNDLE_KEY, BUNDLE_TYPE, CLUSTER_LABEL};

/// In `wheelhouse-system`. The tenant API reads its handover too.
pub const SECRET: &str = "operator-key-rotation";
const HANDOVER_KEY: &str = "handover";

const ORDER: Annotation<Order> = OPERATOR_KEY_ORDERED.of();

/// Tells a host which two keys it accepts, and with which of them it encrypts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    pub handover: Handover,
    pub stage: Stage,
}

impl Order {
    /// The order on a Host.
    pub fn of(host: &Value) -> Option<Self> {
        ORDER.get(host)
    }

    pub fn receipt(&self) -> String {
        format!("{}/{:?}", self.handover.id(), self.stage)
    }
}

impl Driver {
    /// Returns whether it changed the Secret.
    pub(super) async fn step_operator_key(&self) -> anyhow::Result<bool> {
        let secrets = self.system.api("", "v1", "secrets", SYSTEM_NAMESPACE);
        let secret: Value = secrets.get(SECRET).await?;
        let (before, mut request) = (Status::of(&secret), Request::pending(&secret));
        let mut handover = handover(&secret)?;
        let mut status = before.clone();

        // Without a status, the only safe phase of a handover is the first.
        let mut phase = status.operator.as_ref().map(|key| key.phase).or(handover.is_some().then_some(Phase::Staging));
        let stage = if phase == Some(Phase::Staging) { Stage::Staged } else { Stage::Active };
        status.waiting_for = self.order_hosts(handover.clone().map(|handover| Order { handover, stage })).await?;
        if let (Some(handover), Stage::Active, true) = (&handover, stage, status.waiting_for.is_empty()) {
            let keys = handover.open(&self.operator_key.get())?;
            status.waiting_for = self.rewrap_bundles(&keys).await?;
            self.reseal_client_secrets(&keys).await?;
        }
        let applied = status.waiting_for.is_empty();

        let must_wait = |request: &Request| request.action == Action::Retire && phase == Some(Phase::Active) && !applied;
        if let Some(request) = request.take_if(|request| !must_wait(request)) {
            status.request = request.id;
            status.refusal.clear();
            match (request.action, phase) {
                (Action::Rotate, None | Some(Phase::Retiring)) => {
                    handover = Some(Handover::begin(&self.operator_key.get())?);
                    phase = Some(Phase::Staging);
                }
                (Action::Retire, Some(Phase::Active)) => {
                    handover = None;
                    phase = Some(Phase::Retiring);
                }
                (Action::Retire, Some(Phase::Staging | Phase::Activating)) => {
                    status.refusal = "the new operator key is not active yet; see `wheelhouse operator-key status`".to_owned();
                }
                _ => {}
            }
        } else if applied {
            phase = phase.and_then(|phase| match phase {
                Phase::Staging => Some(Phase::Activating),
                Phase::Activating | Phase::Active => Some(Phase::Active),
                Phase::Retiring => None,
            });
        }
        status.operator = phase.map(|phase| KeyStatus { phase, ..KeyStatus::default() });

        let done = request.is_none() && status.is_settled();
        if status == before && !done {
            return Ok(false);
        }
        let mut patch = status_patch(&secret, &status, done);
        patch["data"] = json!({HANDOVER_KEY: handover.map(|handover| STANDARD.encode(json!(handover).to_string()))});
        secrets.patch::<Value>(SECRET, "", PatchKind::Merge, MANAGER, &patch).await?;
        if status.operator != before.operator {
            tracing::info!(?phase, "rotation of the operator key advanced");
        }
        Ok(true)
    }

    /// Puts the order on every Host, or removes it. Returns the hosts that have not confirmed that.
    async fn order_hosts(&self, order: Option<Order>) -> anyhow::Result<Vec<String>> {
        let hosts = self.system.api(GROUP, VERSION, "hosts", "");
        let receipt = order.as_ref().map(Order::receipt);
        let mut waiting_for = Vec::new();
        for host in hosts.items::<Value>(&ListOptions::default()).await? {
            let name = host["metadata"]["name"].as_str().unwrap_or_default();
            if Order::of(&host) != order {
                hosts.patch::<Value>(name, "", PatchKind::Merge, MANAGER, &ORDER.patch(order.as_ref())).await?;
            }
            if OPERATOR_KEY_APPLIED.text(&host) != receipt.as_deref() {
                waiting_for.push(format!("host {name}, which has not loaded the keys"));
            }
        }
        Ok(waiting_for)
    }

    /// Wraps every bundle that has the old key with the new one. Returns the bundles that neither key opens.
    async fn rewrap_bundles(&self, keys: &KeyPair) -> anyhow::Result<Vec<String>> {
        let secrets = self.system.api("", "v1", "secrets", SYSTEM_NAMESPACE);
        let narrow = ListOptions { field_selector: format!("type={BUNDLE_TYPE}"), ..ListOptions::default() };
        let mut unreadable = Vec::new();
        for secret in secrets.items::<Value>(&narrow).await? {
            let metadata = &secret["metadata"];
            let name = metadata["name"].as_str().unwrap_or_default();
            let cluster: Option<ClusterId> = metadata["labels"][CLUSTER_LABEL].as_str().and_then(|id| id.parse().ok());
            let open = |key| unwrap_bundle(&secret, cluster.as_ref()?, key).ok();
            if open(&keys.new).is_some() {
                continue;
            }
            let Some(bundle) = open(&keys.old) else {
                unreadable.push(format!("Secret {SYSTEM_NAMESPACE}/{name}, which neither operator key decrypts"));
                continue;
            };
            let data = json!({BUNDLE_KEY: wrap_bundle(&bundle, &keys.new).map_err(anyhow::Error::msg)?});
            let patch = json!({"metadata": {"resourceVersion": metadata["resourceVersion"]}, "data": data});
            secrets.patch::<Value>(name, "", PatchKind::Merge, MANAGER, &patch).await?;
        }
        Ok(unreadable)
    }

    async fn reseal_client_secrets(&self, keys: &KeyPair) -> anyhow::Result<()> {
        let both = keys.new.with_fallback(&keys.old);
        let all: Vec<AccountSettings> = self.system.api(GROUP, VERSION, account_settings::PLURAL, "").items(&ListOptions::default()).await?;
        for mut settings in all {
            if crate::client_secrets::reseal(&mut settings, &both)? {
                let api = self.system.api(GROUP, VERSION, account_settings::PLURAL, settings.namespace());
                api.update::<AccountSettings>(settings.name(), "", &settings).await?;
            }
        }
        let all: Vec<Destinations> = self.system.api(GROUP, VERSION, destinations::PLURAL, "").items(&ListOptions::default()).await?;
        for mut of_account in all {
            if crate::client_secrets::reseal_destinations(&mut of_account, &both)? {
                let api = self.system.api(GROUP, VERSION, destinations::PLURAL, of_account.namespace());
                api.update::<Destinations>(of_account.name(), "", &of_account).await?;
            }
        }
        Ok(())
    }
}

fn handover(secret: &Value) -> anyhow::Result<Option<Handover>> {
    let Some(data) = secret["data"][HANDOVER_KEY].as_str() else { return Ok(None) };
    serde_json::from_slice(&STANDARD.decode(data)?).context("the handover is malformed")
}
