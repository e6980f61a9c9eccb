//! Bodies and patches, and Terraform's values.

use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};
use wheelhouse_apiserver::parsers::parse_yaml;
use wheelhouse_client::yaml::to_string as to_yaml;
use wheelhouse_meta::patch::{PatchError, check_convertible, json_patch, merge_patch, strategic_merge_patch};
use wheelhouse_schema::protobuf::{encode, open, seal};
use wheelhouse_schema::struct_catalog;
use wheelhouse_terraform::protocol::dynamic;
use wheelhouse_terraform::protocol::generated::tfplugin6::DynamicValue;

use crate::Target;
use crate::inputs::{documents, soup};
use crate::parsers::json::{POD_WORDS, check_pod, check_syntax};
use crate::parsers::patches::{STRATEGIC_WORDS, pod_schema};
use crate::parsers::protobuf;
use crate::requests::texts;

const YAML_LINES: &str =
    "a: &x {b: 1}\n¦c: *x\n¦d:\n  <<: *x\n¦e: !!binary YQ==\n¦f: |\n  text\n¦g: >-\n  text\n¦h: [0x1f, 1e3, ~, \"\\u00e9\"]\n¦---\n";
const POINTERS: &str = "/spec¦/containers¦/0¦/-¦/name¦/metadata/finalizers¦/~1";

pub const TARGETS: &[Target] = &[
    Target {
        name: "json",
        seeds: || texts(pods(POD_WORDS)),
        check: |bytes| check_syntax(&String::from_utf8_lossy(bytes)).and_then(|()| check_pod(bytes)),
    },
    Target {
        name: "yaml",
        seeds: || texts(prop_oneof![documents(POD_WORDS).prop_map(|document| to_yaml(&document)), soup(YAML_LINES, 4)]),
        check: check_yaml,
    },
    Target { name: "protobuf", seeds: envelopes, check: check_protobuf },
    Target { name: "json-patch", seeds: || texts(operations()), check: |bytes| check_patch(json_patch(&pod(), bytes)) },
    Target { name: "merge-patch", seeds: || texts(pods(POD_WORDS)), check: |bytes| check_patch(merge_patch(&pod(), bytes)) },
    Target { name: "strategic-merge-patch", seeds: || texts(pods(STRATEGIC_WORDS)), check: check_strategic },
    Target { name: "messagepack", seeds: packed, check: check_messagepack },
];

fn pods(words: &'static str) -> impl Strategy<Value = String> {
    let parts = (select(vec!["metadata", "spec"]), select(words.split('¦').collect::<Vec<_>>()), documents(words));
    parts.prop_map(|(part, key, value)| json!({part: {key: value}}).to_string())
}

fn operations() -> impl Strategy<Value = String> {
    let operation = (select(vec!["add", "remove", "replace", "move", "copy", "test"]), soup(POINTERS, 3), soup(POINTERS, 3), documents(POD_WORDS));
    let operation = operation.prop_map(|(op, from, path, value)| json!({"op": op, "from": from, "path": path, "value": value}));
    prop::collection::vec(operation, 1..4).prop_map(|operations| Value::Array(operations).to_string())
}

fn envelopes() -> BoxedStrategy<Vec<u8>> {
    let api_version = |group: &str, version: &str| format!("{group}/{version}").trim_start_matches('/').to_owned();
    let sealed = move |(kind, object): (&wheelhouse_schema::Kind, Value)| {
        seal(&api_version(kind.group, kind.version), kind.kind, &encode(&object, &kind.schema).unwrap())
    };
    protobuf::objects().prop_map(sealed).boxed()
}

fn packed() -> BoxedStrategy<Vec<u8>> {
    let pack = |document: Value| dynamic::encode(&dynamic::decode_json(document.to_string().as_bytes()).unwrap()).unwrap().msgpack;
    documents(POD_WORDS).prop_map(pack).boxed()
}

/// The target of all patches.
fn pod() -> Value {
    json!({"metadata": {"finalizers": ["a", "b"]}, "spec": {"containers": [{"name": "a", "env": [{"name": "b"}]}, {"name": "b"}]}})
}

/// The text is refused, or its document can be written and read again.
fn check_yaml(bytes: &[u8]) -> Result<(), TestCaseError> {
    if let Ok(document) = parse_yaml(bytes) {
        let written = to_yaml(&document.value);
        prop_assert!(parse_yaml(written.as_bytes()).is_ok(), "{}", written);
    }
    Ok(())
}

fn check_protobuf(bytes: &[u8]) -> Result<(), TestCaseError> {
    let Ok(envelope) = open(bytes) else { return Ok(()) };
    let (group, version) = envelope.api_version.split_once('/').unwrap_or(("", &envelope.api_version));
    struct_catalog().kind(group, version, &envelope.kind).map_or(Ok(()), |kind| protobuf::check(envelope.raw, kind))
}

/// The API server decodes the result of a patch like any other body.
fn check_patch(patched: Result<Value, PatchError>) -> Result<(), TestCaseError> {
    patched.map_or(Ok(()), |pod| check_pod(pod.to_string().as_bytes()))
}

fn check_strategic(bytes: &[u8]) -> Result<(), TestCaseError> {
    let patched = strategic_merge_patch(&pod(), bytes, pod_schema());
    if let Ok(pod) = &patched {
        prop_assert_eq!(check_convertible(pod, pod_schema()), Ok(()));
    }
    check_patch(patched)
}

/// The bytes are refused, or their value can be written and read again.
fn check_messagepack(bytes: &[u8]) -> Result<(), TestCaseError> {
    let rewrite = |msgpack: Vec<u8>| dynamic::encode(&dynamic::decode(Some(&DynamicValue { msgpack, json: Vec::new() })).ok()?);
    if let Some(written) = rewrite(bytes.to_vec()) {
        prop_assert_eq!(rewrite(written.msgpack.clone()), Some(written));
    }
    Ok(())
}
