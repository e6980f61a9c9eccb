//! Local APIServices.

use super::{Cluster, DEFINITIONS};

#[tokio::test]
async fn a_group_version_has_an_available_api_service_while_it_is_served() {
    let cluster = Cluster::start("autoregister-controller").await;
    let path = |name: &str| format!("/apis/apiregistration.k8s.io/v1/apiservices/{name}");
    cluster.install_crd().await;
    for name in ["v1.", "v1.apps", "v1.example.com", "v1beta1.example.com"] {
        cluster.until(&path(name), |service| service["status"]["conditions"][0]["status"] == "True").await;
    }
    cluster.api.delete(&format!("{DEFINITIONS}/databases.example.com")).await.expect(200);
    cluster.until(&path("v1.example.com"), |status| status["code"] == 404).await;
}
