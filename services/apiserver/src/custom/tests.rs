use std::sync::Weak;

use serde_json::json;
use wheelhouse_kinds::apiextensions::customresource::VersionSchema;
use wheelhouse_schema::openapi::Documents;

use super::*;

const NAME: &str = "things.example.com";
const PATH: &str = "apis/example.com/v1";

fn props(title: &str) -> Value {
    json!({"type": "object", "title": title})
}

fn define(cluster: &mut CustomResources, title: &str) {
    define_schema(cluster, &props(title));
}

fn define_schema(cluster: &mut CustomResources, props: &Value) {
    let version = json!({"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": props}});
    let names = json!({"plural": "things", "singular": "thing", "kind": "Thing", "listKind": "Things"});
    let definition = json!({
        "metadata": {"name": NAME},
        "spec": {"group": "example.com", "scope": "Cluster", "versions": [version]},
        "status": {"acceptedNames": names, "conditions": [{"type": "Established", "status": "True"}]},
    });
    cluster.put(NAME, Some(definition));
}

fn cluster(cache: &Arc<Cache>, title: &str) -> CustomResources {
    let mut cluster = CustomResources::new(Arc::clone(cache));
    define(&mut cluster, title);
    assert_eq!(cluster.paths(), ["/apis/example.com", "/apis/example.com/v1"]);
    cluster
}

fn shared_schema(cache: &Cache, title: &str) -> Weak<VersionSchema> {
    Arc::downgrade(&cache.schemas.share(&discovery::digest(props(title).to_string().as_bytes()), VersionSchema::default()))
}

fn resource(cluster: &CustomResources) -> Arc<Resource> {
    cluster.versions("example.com", "things").remove(0)
}

#[tokio::test]
async fn discovery_and_openapi_compile_nothing() {
    let cache = Arc::default();
    let cluster = cluster(&cache, "a");
    let builtin = Documents::of(Minor::UNRECORDED, Vec::new());
    assert_eq!(cluster.listed().len(), 1);
    assert!(cluster.discovery("/apis/example.com/v1").is_some());
    assert!(cluster.openapi_v3(PATH, &builtin, |_| false).await.is_some());
    let schema = shared_schema(&cache, "a").upgrade().unwrap();
    assert!(!schema.is_compiled());
    assert_eq!(resource(&cluster).list_kind(), "Things");
    assert!(schema.is_compiled());
}

#[tokio::test]
async fn clusters_share_a_schema_until_the_last_one_deletes_it() {
    let cache = Arc::default();
    let [mut first, mut second, other] = ["a", "a", "b"].map(|title| cluster(&cache, title));
    assert!(std::ptr::eq(resource(&first).kind().props().unwrap(), resource(&second).kind().props().unwrap()));
    assert_eq!(resource(&other).kind().props(), Some(&props("b")));
    let builtin = Documents::of(Minor::UNRECORDED, Vec::new());
    assert!(std::ptr::eq(first.openapi_v2(&builtin, true).await[0], second.openapi_v2(&builtin, true).await[0]));
    assert_ne!(first.openapi_index(&builtin), other.openapi_index(&builtin));
    let schema = shared_schema(&cache, "a");
    first.delete(NAME);
    assert!(schema.upgrade().is_some());
    second.delete(NAME);
    assert!(schema.upgrade().is_none());
}

#[tokio::test]
async fn clusters_whose_schemas_differ_in_descriptions_compile_one_and_each_explains_its_own() {
    let (cache, builtin) = (Arc::<Cache>::default(), Documents::of(Minor::UNRECORDED, Vec::new()));
    let described = |description: &str| {
        let mut cluster = CustomResources::new(Arc::clone(&cache));
        define_schema(&mut cluster, &json!({"type": "object", "title": "a", "description": description}));
        cluster
    };
    let [first, second] = ["Of the first tenant.", "Of the second tenant."].map(described);
    assert!(std::ptr::eq(resource(&first).kind().props().unwrap(), resource(&second).kind().props().unwrap()));
    assert_eq!(resource(&second).kind().props(), Some(&props("a")));
    let document = second.openapi_v3(PATH, &builtin, |_| false).await.unwrap();
    let text = std::str::from_utf8(&document.json).unwrap();
    assert!(text.contains("Of the second tenant.") && !text.contains("Of the first tenant."));
}

#[test]
fn a_version_counts_as_compiled_from_its_first_object_until_its_definition_changes() {
    let mut cluster = cluster(&Arc::default(), "a");
    let is_compiled = |cluster: &CustomResources| cluster.find_compiled("example.com", "v1", "things").is_some();
    let things = resource(&cluster);
    assert!(!is_compiled(&cluster));
    things.kind().props();
    assert!(is_compiled(&cluster));
    define(&mut cluster, "b");
    assert!(!is_compiled(&cluster));
}

#[test]
fn schema_survives_writes_until_it_changes() {
    let cache = Arc::default();
    let mut cluster = cluster(&cache, "a");
    let schema = shared_schema(&cache, "a");
    let index = resource(&cluster).index;
    define(&mut cluster, "a");
    define(&mut cluster, "a");
    assert_ne!(resource(&cluster).index, index);
    assert!(schema.upgrade().is_some());
    define(&mut cluster, "b");
    assert_eq!(resource(&cluster).kind().props(), Some(&props("b")));
    assert!(schema.upgrade().is_none());
}

#[test]
fn one_cluster_cannot_use_up_the_names_of_another() {
    let cache = Arc::default();
    let definition = |plural: &str, column: &str| {
        let columns = json!([{"name": column, "type": "string", "jsonPath": ".a"}]);
        let version =
            json!({"name": "v1", "served": true, "storage": true, "additionalPrinterColumns": columns, "schema": {"openAPIV3Schema": props("a")}});
        let names = json!({"plural": plural, "singular": "thing", "kind": "Thing"});
        json!({
            "metadata": {"name": format!("{plural}.example.com")},
            "spec": {"group": "example.com", "scope": "Cluster", "versions": [version]},
            "status": {"acceptedNames": names, "conditions": [{"type": "Established", "status": "True"}]},
        })
    };
    let mut greedy = CustomResources::new(Arc::clone(&cache));
    for (number, bytes) in [1_400_000; 24].into_iter().chain((0..21).rev().map(|bits| 1 << bits)).enumerate() {
        greedy.put(NAME, Some(definition("things", &format!("{number}{}", "x".repeat(bytes)))));
        greedy.paths();
    }
    let mut neighbour = CustomResources::new(cache);
    neighbour.put("neighbours.example.com", Some(definition("neighbours", "A column of the neighbour")));
    assert_eq!(neighbour.find("example.com", "v1", "neighbours").unwrap().kind().columns()[1].name, "A column of the neighbour");
}
