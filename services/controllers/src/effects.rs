//! The shells of effects.

mod aggregated;
mod availability;
mod certificates;
mod discovery;
mod owner;
mod rewrite;
mod scale;

pub use certificates::CertificateEffects;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use serde_json::{Value, json};
use wheelhouse_client::{Client, ClientError};
use wheelhouse_kinds::plan::{Effect, EffectKind};

use discovery::LookupError;

/// Executes the closed list of effects. An implementation answers for the kinds it knows.
#[async_trait]
pub trait EffectHandler: Send + Sync + 'static {
    /// The outcome is handed to the next call for the key that asked.
    async fn run(&self, effect: &Effect) -> Result<Value, String>;
}

/// For control planes whose controllers ask for no effects, as tenants' first ones do not.
pub struct NoEffects;

#[async_trait]
impl EffectHandler for NoEffects {
    async fn run(&self, effect: &Effect) -> Result<Value, String> {
        let kind: EffectKind = effect.kind;
        Err(format!("this control plane does not support the effect {kind:?}"))
    }
}

const NOT_SERVED: &str = "the server could not find the requested resource";

/// Frees a controller's worker when an aggregated API hangs. Equal to the longest timeout of an admission webhook.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Executes what asks the API server, as the controller's own user, and leaves the rest to `others`.
pub struct ApiEffects {
    pub client: Client,
    pub others: Arc<dyn EffectHandler>,
}

#[async_trait]
impl EffectHandler for ApiEffects {
    async fn run(&self, effect: &Effect) -> Result<Value, String> {
        let path = match effect.kind {
            EffectKind::ReadMetrics | EffectKind::CheckApi => effect.input["path"].as_str().ok_or("the request has no path")?,
            EffectKind::LookUpOwner => return with_timeout(owner::look_up(&self.client, &effect.input)).await.map(|state| json!(state)),
            EffectKind::ReadScale => return with_timeout(scale::read(&self.client, &effect.input)).await,
            EffectKind::UpdateScale => return with_timeout(scale::update(&self.client, &effect.input)).await,
            EffectKind::RewriteObjects => return rewrite::page(&self.client, &effect.input).await.map(|page| json!(page)),
            EffectKind::EmptyAggregated => return aggregated::empty(&self.client, &effect.input).await.map(|left| json!(left)),
            _ => return self.others.run(effect).await,
        };
        if effect.kind == EffectKind::CheckApi {
            return availability::check(&self.client, path).await;
        }
        self.client.read::<Value>(path).await.map_err(|error| describe(&error))
    }
}

/// An API that is not served answers with a bare 404, which gets client-go's message.
fn describe(error: &ClientError) -> String {
    if matches!(error, ClientError::Foreign { code: 404, .. }) { NOT_SERVED.to_owned() } else { error.to_string() }
}

async fn with_timeout<T>(requests: impl Future<Output = Result<T, LookupError>>) -> Result<T, String> {
    let result = tokio::time::timeout(TIMEOUT, requests).await.map_err(|_| format!("the request timed out after {TIMEOUT:?}"))?;
    result.map_err(|error| match error {
        LookupError::Request(error) => describe(&error),
        error => error.to_string(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adapters_own_404_keeps_its_message() {
        let status =
            json!({"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "message": "no such metric", "code": 404});
        assert_eq!(describe(&ClientError::Status(serde_json::from_value(status).unwrap())), "no such metric");
        assert_eq!(describe(&ClientError::Foreign { method: Default::default(), path: String::new(), code: 404, text: String::new() }), NOT_SERVED);
    }
}
