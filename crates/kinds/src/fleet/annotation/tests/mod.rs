//! Pins each encoding to the text that release 0.4.0 stores, and to what it makes of malformed text.

mod declared;
mod manual;

use serde::Deserialize;
use wheelhouse_base::ReplicaId;

use super::*;
use crate::fleet::Cluster;
use crate::fleet::annotations::*;

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

fn stored(name: &str, text: &str) -> Value {
    json!({"metadata": {"annotations": {format!("fleet.wheelhouse.dev/{name}"): text}}})
}

#[test]
fn text_is_stored_unchanged() {
    let object = stored("restore-author", "r1:key:a, b");
    assert_eq!(RESTORE_AUTHOR.patch("r1:key:a, b"), object);
    assert_eq!(RESTORE_AUTHOR.get(&object).as_deref(), Some("r1:key:a, b"));
    assert_eq!(ARCHIVE_AGAIN.text(&stored("archive-again", "")), Some(""));
}

#[test]
fn switch_is_on_only_for_lower_case_true() {
    assert_eq!(EVACUATE.patch(&true), stored("evacuate", "true"));
    assert_eq!(EVACUATE.get(&stored("evacuate", "true")), Some(true));
    for text in ["false", "True", "1", "yes", " true", ""] {
        assert_ne!(EVACUATE.get(&stored("evacuate", text)), Some(true), "{text:?}");
    }
}

#[test]
fn numbers_and_times_are_decimal() {
    assert_eq!(AUDIT_GIB.patch(&1024), stored("audit-gib", "1024"));
    assert_eq!(["1024", "-1", "1Gi", ""].map(|text| AUDIT_GIB.get(&stored("audit-gib", text))), [Some(1024), None, None, None]);
    let time = Timestamp::from_secs(1_798_761_600);
    assert_eq!(EXPIRES.patch(&time), stored("expires", "1798761600"));
    assert_eq!(["1798761600", "2027-01-01T00:00:00Z"].map(|text| EXPIRES.get(&stored("expires", text))), [Some(time), None]);
}

#[test]
fn list_is_separated_by_commas_without_spaces() {
    let ranges = ["10.0.0.0/8", "2001:db8::/32"];
    let object = stored("allowed-addresses", "10.0.0.0/8,2001:db8::/32");
    assert_eq!(ALLOWED_ADDRESSES.patch(ranges.map(str::to_owned).as_slice()), object);
    assert_eq!(Vec::from_iter(ALLOWED_ADDRESSES.items(&object)), ranges);
    assert_eq!(ALLOWED_ADDRESSES.get(&object).unwrap(), ranges);
    assert_eq!(ALLOWED_ADDRESSES.items(&json!({})).count(), 0);
}

#[test]
fn damaged_address_list_does_not_allow_all_addresses() {
    for text in ["", ",", "nonsense"] {
        let cluster: Cluster = serde_json::from_value(stored("allowed-addresses", text)).unwrap();
        assert_ne!(cluster.address_list(), Cluster::default().address_list(), "{text:?}");
    }
}

#[test]
fn reference_is_namespace_and_name() {
    let key = Key::new("tenant-acme", "shop");
    assert_eq!(CLUSTER.patch(&key), stored("cluster", "tenant-acme/shop"));
    assert_eq!(["tenant-acme/shop", "shop"].map(|text| CLUSTER.get(&stored("cluster", text))), [Some(key), None]);
}

#[test]
fn json_is_compact() {
    let chain = vec!["key:k1".to_owned(), "acme:ann".to_owned()];
    let object = stored("created-by", r#"["key:k1","acme:ann"]"#);
    assert_eq!(CREATED_BY.patch(&chain), object);
    assert_eq!(CREATED_BY.get(&object), Some(chain));
    assert_eq!(KEYS_ORDERED.patch(&3), stored("keys-ordered", "3"));
    assert_eq!(TRANSFER_LEADERSHIP.patch(&(7, ReplicaId(2))), stored("transfer-leadership", "[7,2]"));
    let orders = ["[7,2]", "[null,2]", "[7", ""].map(|text| TRANSFER_LEADERSHIP.get(&stored("transfer-leadership", text)));
    assert_eq!(orders, [Some((7, ReplicaId(2))), None, None, None]);
}

#[test]
fn foreign_type_is_stored_under_the_completed_key() {
    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    struct Claim {
        name: String,
        until: Timestamp,
    }
    let annotation = UNDELETING.of::<Claim>().with_suffix("c1");
    let claim = Claim { name: "shop".to_owned(), until: Timestamp::from_secs(2) };
    let object = stored("undeleting-c1", r#"{"name":"shop","until":2000000}"#);
    assert_eq!(annotation.patch(&claim), object);
    assert_eq!(annotation.get(&object), Some(claim));
}

#[test]
fn removal_is_null_in_a_patch_and_absent_in_metadata() {
    let patch = ROLL.set_in(json!({"metadata": {"uid": "u"}}), None);
    assert_eq!(patch, json!({"metadata": {"uid": "u", "annotations": {"fleet.wheelhouse.dev/roll": null}}}));

    let mut metadata = ObjectMeta::default();
    ROLL.set(&mut metadata, None);
    assert_eq!(metadata.annotations, None);
    ROLL.set(&mut metadata, "3/t");
    SIZE.set(&mut metadata, "manual");
    assert_eq!(ROLL.text(&metadata), Some("3/t"));
    ROLL.set(&mut metadata, None);
    assert_eq!(metadata.annotations, Some([SIZE.entry("manual")].into()));
}
