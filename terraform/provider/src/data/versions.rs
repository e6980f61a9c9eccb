//! Data source `wheelhouse_versions`: which Kubernetes versions a cluster may have.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use crate::framework::{Attribute, Context, DataSource, Failure, Kind, Schema};
use crate::service::{SHORT, explain, patiently};

pub struct VersionsData;

#[derive(Default, Serialize, Deserialize)]
pub struct Versions {
    pub versions: Option<Vec<String>>,
    pub default: Option<String>,
}

#[async_trait]
impl DataSource for VersionsData {
    const NAME: &'static str = "versions";
    type State = Versions;

    fn schema() -> Schema {
        Schema::new(
            "Lists the supported Kubernetes versions.",
            vec![
                Attribute::new("versions", Kind::Texts, "Supported versions, oldest first.").computed(),
                Attribute::text("default", "Default version for new clusters.").computed(),
            ],
        )
    }

    async fn read(cx: &Context, _: Versions) -> Result<Versions, Failure<Versions>> {
        let answer = patiently(cx, SHORT, || cx.api.versions()).await;
        let answer = answer.map_err(|error| explain(cx, "Failed to list Kubernetes versions", error))?;
        Ok(Versions { versions: Some(answer.items.iter().map(|item| item.version.clone()).collect()), default: Some(answer.value.default) })
    }
}
