//! Compares the transcoder with the encoder of trees, on seeded random objects of every kind.

use serde_json::{Map, Value, json};

use super::*;
use crate::StructRef;
use crate::protobuf::{encode, put_list_item, seal};

const VERSION: &str = "4711";

/// SplitMix64.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % bound as u64) as usize
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    fn string(&mut self) -> String {
        let mut string = "x".repeat(self.pick(&[0, 0, 0, 1, 7, 8, 30, 33, 125, 300]));
        for _ in 0..self.below(4) {
            string +=
                self.pick(&["a", "Z", "#", "/", "\"", "\\", "\n", "\t", "\r", "\u{8}", "\u{c}", "\0", "\u{1f}", "\u{7f}", "é", "😀", "null", "}"]);
        }
        string
    }

    fn value(&mut self, schema: &Schema, depth: usize) -> Value {
        let count = if depth < 9 { self.below(3) } else { 0 };
        match schema {
            Schema::Any | Schema::Scalar(Scalar::RawObject | Scalar::FieldsV1) => match self.below(4) {
                0 => self.pick(&[json!(null), json!(true), json!(false), json!(-7), json!(u64::MAX), json!(0.25), json!(1e30), json!("a\"b")]),
                1 => (0..count).map(|_| self.value(schema, depth + 1)).collect(),
                _ => (0..count * 2).map(|_| (self.string(), self.value(schema, depth + 2))).collect(),
            },
            Schema::Scalar(scalar) => self.scalar(*scalar),
            Schema::List(list) => (0..count).map(|_| self.value(&list.items, depth + 1)).collect(),
            Schema::Map(map) => (0..count).map(|_| (self.string(), self.value(&map.values, depth + 1))).collect(),
            Schema::Struct(of) => {
                let mut fields = Map::new();
                for field in &of.fields {
                    if depth < 9 && self.below(of.fields.len()) < 5 - depth / 2 {
                        let value = if self.below(10) == 0 { Value::Null } else { self.value(&field.schema, depth + 1) };
                        fields.insert(field.name.to_string(), value);
                    }
                }
                fields.into()
            }
            Schema::Choice(choice) => {
                let props = struct_catalog().definition(JSON_SCHEMA_PROPS).unwrap();
                match choice {
                    _ if self.below(2) == 0 => self.value(&props, depth + 1),
                    Choice::SchemaOrBool => self.scalar(Scalar::Bool),
                    Choice::SchemaOrArray => (0..count).map(|_| self.value(&props, depth + 1)).collect(),
                    Choice::SchemaOrStringArray => (0..count).map(|_| self.string()).collect(),
                }
            }
        }
    }

    fn scalar(&mut self, scalar: Scalar) -> Value {
        match scalar {
            Scalar::Bool => self.pick(&[true, false]).into(),
            Scalar::IntOrString if self.below(2) == 0 => self.string().into(),
            Scalar::Int32 | Scalar::IntOrString => self.pick(&[0, 1, -1, 127, 128, 16_384, i32::MAX, i32::MIN]).into(),
            Scalar::Int64 => self.pick(&[0, -1, 300, 1 << 40, i64::MAX, i64::MIN]).into(),
            Scalar::Float => self.pick(&[json!(0), json!(-3), json!(1.5), json!(1e300), json!(u64::MAX)]),
            Scalar::Bytes => crate::scalar::write_bytes(self.string().as_bytes()).into(),
            Scalar::Quantity => self.pick(&["0", "100m", "1000m", "64Mi", "2048Mi", "1.5Gi", "-1", "1e3", " 5 ", "16384004Ki"]).into(),
            Scalar::Time => self.pick(&["2024-02-29T12:00:00Z", "1969-12-31T23:59:59.5+02:00", "0001-01-01T00:00:00Z"]).into(),
            Scalar::MicroTime => self.pick(&["2024-02-29T12:00:00.123456Z", "1970-01-01T00:00:00.000000Z"]).into(),
            Scalar::String | Scalar::RawObject | Scalar::FieldsV1 => self.string().into(),
        }
    }

    /// A random object as the API server stores it.
    fn stored(&mut self, schema: &Schema) -> Vec<u8> {
        let Value::Object(mut fields) = self.value(schema, 0) else { panic!("a kind is a struct") };
        fields.remove("metadata");
        let mut metadata = self.value(schema.child("metadata").unwrap(), 1);
        metadata.as_object_mut().unwrap().remove("resourceVersion");
        let comma = if fields.is_empty() { "" } else { "," };
        format!("{}{comma}{}", &metadata.to_string()[1..], &Value::from(fields).to_string()[1..]).into_bytes()
    }
}

/// Every kind that has metadata and a message.
fn kinds() -> impl Iterator<Item = &'static crate::Kind> {
    struct_catalog().kinds().iter().filter(|kind| kind.schema.child("metadata").is_some() && encode(&json!({}), &kind.schema).is_ok())
}

fn schema(group: &str, kind: &str) -> &'static Schema {
    &struct_catalog().kind(group, "v1", kind).unwrap().schema
}

#[test]
fn valid_objects_of_every_kind_are_accepted_and_match_the_encoder() {
    let mut random = Random(1);
    assert!(kinds().count() > 100);
    for kind in kinds() {
        for _ in 0..12 {
            let stored = random.stored(&kind.schema);
            assert!(compare(&stored, &kind.schema), "{}: {}", kind.kind, String::from_utf8_lossy(&stored));
        }
    }
}

/// Random objects of a kind rarely reach its deepest structs.
#[test]
fn every_struct_with_a_message_is_accepted_and_matches_the_encoder() {
    let mut random = Random(2);
    for index in 0..crate::catalog::rows().len() {
        let schema = Schema::Struct(StructRef::Builtin(index as u16));
        for _ in 0..8 {
            let value = random.value(&schema, 0);
            let json = value.to_string();
            let mut transcoder = Transcoder::new(json.as_bytes()).unwrap();
            let found = transcoder.value(ITEMS, &schema, 0).map(|content| Message { rope: transcoder.rope, content }.to_vec());
            let expected = encode(&value, &schema).ok().map(|message| {
                let mut item = Vec::new();
                put_list_item(&mut item, &message);
                item
            });
            assert!(found == expected, "{schema:?}: {json}");
        }
    }
}

#[test]
fn damaged_objects_are_declined_or_match_the_encoder() {
    let mut random = Random(3);
    let (mut accepted, mut declined) = (0, 0);
    for kind in kinds() {
        let intact = random.stored(&kind.schema);
        for _ in 0..40 {
            let mut stored = intact.clone();
            let at = random.below(stored.len());
            let byte = random.pick(b"\"\\{}[],:-+.0159eEnuaz/ \n\x00\xc3\xff");
            match random.below(8) {
                0 => stored.truncate(at),
                1 | 2 => _ = stored.remove(at),
                3 | 4 => stored.insert(at, byte),
                _ => stored[at] = byte,
            }
            *(if compare(&stored, &kind.schema) { &mut accepted } else { &mut declined }) += 1;
        }
    }
    assert!(accepted > 500 && declined > 500, "{accepted} accepted, {declined} declined");
}

#[test]
fn unusual_and_invalid_json_is_declined() {
    let deep = format!(r#"}},"data":{}{}}}"#, "[".repeat(MAX_NESTING), "]".repeat(MAX_NESTING));
    for (group, kind, stored) in [
        ("", "ConfigMap", r#""name":"a","name":"b"}}"#),
        ("", "ConfigMap", r#""resourceVersion":"1"}}"#),
        ("", "ConfigMap", r#"},"metadata":{}}"#),
        ("", "ConfigMap", r#"},"unknown":1}"#),
        ("", "ConfigMap", r#"},"data":{"b":"","a":""}}"#),
        ("", "ConfigMap", r#"},"data":{"a":"","a":""}}"#),
        ("", "ConfigMap", r#"},"data":{"a":null}}"#),
        ("", "ConfigMap", r#"},"data":{"a":"",}}"#),
        ("", "ConfigMap", r#"},"binaryData":{"a":"?"}}"#),
        ("", "ConfigMap", r#""creationTimestamp":"yesterday"}}"#),
        ("", "ConfigMap", r#""generation":1.0}}"#),
        ("", "ConfigMap", r#""generation":-0}}"#),
        ("", "ConfigMap", r#""generation":9223372036854775808}}"#),
        ("", "ConfigMap", "}}}"),
        ("", "ResourceQuota", r#"},"spec":{"hard":{"cpu":"lots"}}}"#),
        ("apps", "Deployment", r#"},"spec":{"replicas":2147483648}}"#),
        ("apps", "ControllerRevision", r#"},"data":{"a": 1}}"#),
        ("apps", "ControllerRevision", r#"},"data":{"a":1.50}}"#),
        ("apps", "ControllerRevision", r#"},"data":{"a":"\u003c"}}"#),
        ("apps", "ControllerRevision", r#"},"data":{"a":"\u000a"}}"#),
        ("apps", "ControllerRevision", r#"},"data":{"$serde_json::private::RawValue":"1"}}"#),
        ("apps", "ControllerRevision", &deep),
    ] {
        assert!(!compare(stored.as_bytes(), schema(group, kind)), "{stored}");
    }
}

#[test]
fn members_of_a_struct_may_come_in_any_order() {
    let stored = br#""uid":"u","name":"a","labels":{"a":"b"}},"immutable":true,"data":{"k":"v"}}"#;
    assert!(compare(stored, schema("", "ConfigMap")));
}

#[test]
fn envelopes_list_items_and_partial_metadata_match_the_encoder() {
    let mut random = Random(4);
    let schema = schema("", "Pod");
    for _ in 0..20 {
        let stored = random.stored(schema);
        let message = transcode(&stored, VERSION, schema).unwrap();
        assert_eq!(message.seal("v1", "Pod"), seal("v1", "Pod", &message.to_vec()));
        let (mut found, mut expected) = (Vec::new(), Vec::new());
        message.put_list_item(&mut found);
        put_list_item(&mut expected, &message.to_vec());
        assert_eq!((message.list_item_len(), found), (expected.len(), expected));
        assert!(transcode_metadata(&stored, VERSION).is_some() && compare(&stored, schema));
    }
}
