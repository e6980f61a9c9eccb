//! A held cluster, such as a new clone, dials nothing outside itself.
//!
//! | The server dials | In a held cluster |
//! |---|---|
//! | Admission webhooks | Skipped with a warning, also those behind a Service: a clone has no pods, so they would refuse every write |
//! | Conversion webhooks at a URL | Refused |
//! | Conversion webhooks, aggregated APIs and proxies behind a Service | Only pods are dialled, never an ExternalName |
//! | Kubelets and pods | Dialled through the tunnels of the cluster's own nodes |

use serde_json::Value;
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;

use crate::request::Answer;
use crate::server::ApiServer;

const UNTIL_RELEASED: &str = "the cluster is held; run `wheelhouse cluster release` to end that";

pub fn skipped_webhook(name: &str) -> String {
    format!("admission webhook {name:?} was skipped because {UNTIL_RELEASED}")
}

pub fn refusal(host: &str) -> String {
    format!("{host} is not called because {UNTIL_RELEASED}")
}

/// Refuses a Service that leads out of a held cluster.
pub fn check_service(server: &ApiServer, service: &Value) -> Answer<()> {
    if server.is_held() && service["spec"]["type"] == "ExternalName" {
        return Err(Status::service_unavailable(refusal(&format!("the ExternalName service {:?}", service.name()))).into());
    }
    Ok(())
}
