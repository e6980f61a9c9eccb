//! Failures that could hide a loss: a killed tenant API, and a restart or a lost replica around a cluster's deletion.

use wheelhouse_tests::{Process, Request, Service};

use super::until_event;

#[test]
#[ignore = "waits for the tenant API's restart and for a segment"]
fn killed_tenant_api_has_recorded_every_call_that_it_answered() {
    let service = Service::start();
    let api = service.tenant("acme").api();
    let key = api.send(&Request::new("POST", "/v1/api-keys", "")).json();
    let path = format!("/v1/api-keys/{}", key["id"].as_str().unwrap());
    let process = Process::of_api(&service.data(), &api.address).unwrap();
    let answers = api.send_all(&[Request::new("DELETE", path.as_str(), ""), Request::get("/v1/clusters")]);
    process.signal("KILL").unwrap();
    assert_eq!(Vec::from_iter(answers.iter().map(|answer| answer.status)), [204, 200]);

    for (uri, stage) in [(path.as_str(), "RequestReceived"), (path.as_str(), "ResponseComplete"), ("/v1/clusters", "ResponseComplete")] {
        until_event(&api, "/v1/audit", "the call has its event", |event| event["requestURI"] == uri && event["stage"] == stage);
    }
}
