//! Data source `wheelhouse_join_script`: user data that makes a bare machine a node.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use crate::framework::{Attribute, Context, DataSource, Failure, Kind, Schema};
use crate::resources::cluster::CLUSTER_NAME;
use crate::service::{SHORT, explain, patiently};

pub struct JoinScriptData;

#[derive(Serialize, Deserialize)]
pub struct JoinScript {
    cluster: String,
    token: String,
    flags: Option<Vec<String>>,
    script: Option<String>,
}

#[async_trait]
impl DataSource for JoinScriptData {
    const NAME: &'static str = "join_script";
    type State = JoinScript;

    fn schema() -> Schema {
        Schema::new(
            "A shell script that installs the agent on a Debian machine and joins it. It also works as user data. \
             It can change with the service, so list the machine's user data in `ignore_changes`.",
            vec![
                Attribute::text("cluster", "Name of the cluster, which must be ready.").required().check(CLUSTER_NAME),
                Attribute::text("token", "A node token of the cluster. The value of an imported token is null.").required().sensitive(),
                Attribute::new("flags", Kind::Texts, "Flags of `wheelhouse-node join`."),
                Attribute::text("script", "The script, with the token.").computed().sensitive(),
            ],
        )
    }

    async fn read(cx: &Context, wanted: JoinScript) -> Result<JoinScript, Failure<JoinScript>> {
        let summary = format!("Failed to get the join script of cluster {}", wanted.cluster);
        let found = patiently(cx, SHORT, || cx.api.join_script(&wanted.cluster)).await.map_err(|error| explain(cx, &summary, error))?;
        let script = found.with_token(&wanted.token, wanted.flags.as_deref().unwrap_or_default());
        Ok(JoinScript { script: Some(script), ..wanted })
    }
}
