//! Data source `wheelhouse_versions`: which Kubernetes versions a cluster may have.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use wheelhouse_tenant_types::VersionState::{self, Deprecated, Preview, Supported};

use crate::framework::{Attribute, Context, DataSource, Failure, Kind, Schema};
use crate::service::{SHORT, explain, patiently};

pub struct VersionsData;

#[derive(Default, Serialize, Deserialize)]
pub struct Versions {
    pub versions: Option<Vec<String>>,
    pub deprecated: Option<Vec<String>>,
    pub previews: Option<Vec<String>>,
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
                Attribute::new("versions", Kind::Texts, "Supported and deprecated versions, oldest first.").computed(),
                Attribute::new("deprecated", Kind::Texts, "The deprecated ones of `versions`.").computed(),
                Attribute::new("previews", Kind::Texts, "Further versions that have not passed their conformance suite.").computed(),
                Attribute::text("default", "Default version for new clusters.").computed(),
            ],
        )
    }

    async fn read(cx: &Context, _: Versions) -> Result<Versions, Failure<Versions>> {
        let answer = patiently(cx, SHORT, || cx.api.versions()).await;
        let answer = answer.map_err(|error| explain(cx, "Failed to list Kubernetes versions", error))?;
        let of = |states: &[VersionState]| -> Option<Vec<String>> {
            Some(answer.items.iter().filter(|item| states.contains(&item.state)).map(|item| item.version.clone()).collect())
        };
        // A configuration that takes the last of `versions` must not be moved to a preview.
        Ok(Versions {
            versions: of(&[Supported, Deprecated]),
            deprecated: of(&[Deprecated]),
            previews: of(&[Preview]),
            default: Some(answer.default.clone()),
        })
    }
}
