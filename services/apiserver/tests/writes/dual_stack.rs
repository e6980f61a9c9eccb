//! Services of a dual-stack cluster get, keep and release an address of each family. `make compare ARGS=--families` tries many more.

use wheelhouse_apiserver::bootstrap::add_ipv6_services;

use super::*;

const ADDRESSES: &str = "/apis/networking.k8s.io/v1/ipaddresses";

async fn convert(h: &Harness) {
    add_ipv6_services(&h.server, "fd00:96::/112".parse().unwrap()).await.unwrap();
}

fn service(name: &str, mut spec: Value) -> Value {
    spec["ports"] = json!([{"port": 80}]);
    json!({"metadata": {"name": name}, "spec": spec})
}

async fn ipv6_addresses(h: &Harness) -> Vec<Value> {
    let list = h.get(&format!("{ADDRESSES}?labelSelector=ipaddress.kubernetes.io/ip-family%3DIPv6")).await.expect(200);
    list["items"].as_array().unwrap().iter().map(|address| address["metadata"]["name"].clone()).collect()
}

#[tokio::test]
async fn the_second_address_comes_and_goes_with_the_policy_and_never_changes() {
    let h = Harness::start().await;
    convert(&h).await;
    let path = format!("{CORE}/services/a");
    let patch = async |spec: Value| h.merge(&path, &json!({"spec": spec})).await;
    let first = h.post(&format!("{CORE}/services"), &service("a", json!({}))).await.expect(201)["spec"]["clusterIP"].clone();
    assert!(ipv6_addresses(&h).await.is_empty());

    let both = patch(json!({"ipFamilyPolicy": "PreferDualStack"})).await.expect(200)["spec"].clone();
    assert_eq!((&both["ipFamilies"], &both["clusterIPs"]), (&json!(["IPv4", "IPv6"]), &json!([first, ipv6_addresses(&h).await[0]])));
    patch(json!({"clusterIPs": [first, "fd00:96::5"]})).await.expect_error(422, "spec.clusterIPs[1]: Invalid value");
    patch(json!({"clusterIPs": [first]})).await.expect_error(422, "must be 'SingleStack' to release the secondary cluster IP");

    let single = patch(json!({"ipFamilyPolicy": "SingleStack"})).await.expect(200)["spec"].clone();
    assert_eq!((&single["ipFamilies"], &single["clusterIPs"]), (&json!(["IPv4"]), &json!([first])));
    assert!(ipv6_addresses(&h).await.is_empty());
}

#[tokio::test]
async fn an_ipv6_address_is_held_once_in_any_spelling_and_released_with_its_service() {
    let h = Harness::start().await;
    convert(&h).await;
    let create = async |name: &str, address: &str| h.post(&format!("{CORE}/services"), &service(name, json!({"clusterIP": address}))).await;
    assert_eq!(create("a", "FD00:96:0::A").await.expect(201)["spec"]["ipFamilies"], json!(["IPv6"]));
    assert_eq!(ipv6_addresses(&h).await, ["fd00:96::a"]);
    create("b", "fd00:96::a").await.expect_error(422, "provided IP is already allocated");
    create("b", "fd00:97::a").await.expect_error(422, "the provided network does not match the current range");
    let dry_run = h.post(&format!("{CORE}/services?dryRun=All"), &service("b", json!({"clusterIP": "fd00:97::a"}))).await;
    dry_run.expect_error(422, "The range of valid IPs is fd00:96::/112");
    h.delete(&format!("{CORE}/services/a")).await.expect(200);
    create("b", "fd00:96::a").await.expect(201);
}

#[tokio::test]
async fn a_service_from_before_the_conversion_keeps_its_one_address_at_an_unrelated_update() {
    let h = Harness::start().await;
    let before = h.post(&format!("{CORE}/services"), &service("a", json!({"ipFamilyPolicy": "PreferDualStack"}))).await.expect(201);
    convert(&h).await;
    let path = format!("{CORE}/services/a");
    assert_eq!(h.merge(&path, &json!({"metadata": {"labels": {"a": "b"}}})).await.expect(200)["spec"], before["spec"]);
    let required = h.merge(&path, &json!({"spec": {"ipFamilyPolicy": "RequireDualStack"}})).await.expect(200);
    assert_eq!(required["spec"]["clusterIPs"], json!([before["spec"]["clusterIP"], ipv6_addresses(&h).await[0]]));
}
