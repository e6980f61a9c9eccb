//! Ephemeral resource `wheelhouse_node_token`: a token for something that takes it without keeping it, as a write-only attribute does.
//!
//! Every run makes one. It is not revoked when the run ends, since machines join after that: its `ttl` ends it.

use async_trait::async_trait;

use crate::framework::{Context, Ephemeral, Failure, Opened, Schema};
use crate::resources::node_token::{NodeToken, attributes, create};
use crate::service::{self, explain_at};

/// Machines join within minutes of the run that asked for them.
const DEFAULT_LIFE: &str = "1h";

pub struct NodeTokenEphemeral;

#[async_trait]
impl Ephemeral for NodeTokenEphemeral {
    const NAME: &'static str = "node_token";
    type State = NodeToken;

    fn schema() -> Schema {
        Schema::new(
            "Creates a node join token that is not stored in the state or the plan. It stays valid after the run, until it expires.",
            attributes(DEFAULT_LIFE),
        )
    }

    async fn open(cx: &Context, wanted: NodeToken) -> Result<Opened<NodeToken>, Failure<NodeToken>> {
        let told = |error| explain_at(cx, "cluster", &format!("Failed to create a node token for cluster {}", wanted.cluster), error);
        let found = service::cluster(cx, &wanted.cluster).await.map_err(told)?;
        let ttl = wanted.ttl.clone().unwrap_or_else(|| DEFAULT_LIFE.to_owned());
        let description = wanted.description.clone().or_else(|| Some(String::new()));
        let made = create(cx, &found, NodeToken { ttl: Some(ttl), description, ..wanted }).await?;
        Ok(Opened { state: made, private: String::new() })
    }

    async fn close(_: &Context, _: &str) -> Result<(), Failure<NodeToken>> {
        Ok(())
    }
}
