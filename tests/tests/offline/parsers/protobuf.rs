//! Protobuf bodies of every built-in kind.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use serde_json::{Value, json};
use wheelhouse_schema::protobuf::{ProtobufError, decode, encode, open, seal};
use wheelhouse_schema::{Kind, MAX_DEPTH, Scalar, Schema, normalise, struct_catalog};

use crate::parsers::inputs::{damage, seeded};

/// Builds an object of a schema from a list of choices. When they run out, fields are left unset.
struct Builder(std::vec::IntoIter<u8>);

impl Builder {
    fn choose(&mut self, among: usize) -> usize {
        usize::from(self.0.next().unwrap_or(0)) % among
    }

    fn value(&mut self, schema: &Schema, depth: usize) -> Value {
        match schema {
            Schema::Scalar(scalar) => {
                let examples = examples(*scalar);
                examples[self.choose(examples.as_array().unwrap().len())].clone()
            }
            Schema::Any => json!({"a": [1, null, "é"]}),
            Schema::Choice(_) => json!({"type": "string"}),
            Schema::List(list) => (0..=self.choose(2)).map(|_| self.value(&list.items, depth + 1)).collect(),
            Schema::Map(map) => (0..=self.choose(2)).map(|key| (key.to_string(), self.value(&map.values, depth + 1))).collect(),
            Schema::Struct(of) if depth > 10 || of.fields.is_empty() => json!({}),
            Schema::Struct(of) => {
                let mut object = json!({});
                for _ in 0..self.choose(5) + usize::from(depth == 0) * 4 {
                    let field = &of.fields[self.choose(of.fields.len())];
                    // The envelope holds these, not the message.
                    if !matches!(&*field.name, "apiVersion" | "kind") {
                        object[&*field.name] = self.value(&field.schema, depth + 1);
                    }
                }
                object
            }
        }
    }
}

fn examples(scalar: Scalar) -> Value {
    match scalar {
        Scalar::String => json!(["a", "", "é😀", "x".repeat(200)]),
        Scalar::Bool => json!([true, false]),
        Scalar::Int32 => json!([1, 0, -1, i32::MAX, i32::MIN]),
        Scalar::Int64 => json!([1, 0, -1, i64::MAX, i64::MIN]),
        Scalar::Float => json!([0.5, 0, -1e300]),
        Scalar::Bytes => json!(["AP8=", "YQ=="]),
        Scalar::Quantity => json!(["100m", "1Gi", "-1e3"]),
        Scalar::IntOrString => json!([-1, "http", 0]),
        Scalar::Time => json!(["2026-01-02T03:04:05Z", "1969-12-31T23:59:59Z"]),
        Scalar::MicroTime => json!(["2026-01-02T03:04:05.000006Z"]),
        Scalar::RawObject | Scalar::FieldsV1 => json!([{"f:a": {}}]),
    }
}

/// An object in canonical form, of any kind that has a protobuf message.
pub fn objects() -> impl Strategy<Value = (&'static Kind, Value)> {
    let kinds: Vec<&Kind> =
        struct_catalog().kinds().iter().filter(|kind| encode(&json!({}), &kind.schema).is_ok() && !kind.kind.ends_with("List")).collect();
    (select(kinds), vec(any::<u8>(), 20..120)).prop_map(|(kind, choices)| {
        let mut object = Builder(choices.into_iter()).value(&kind.schema, 0);
        normalise(&mut object, &kind.schema);
        (kind, object)
    })
}

fn varint(mut number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}

fn field(number: u64, content: &[u8]) -> Vec<u8> {
    [&varint(number << 3 | 2), &varint(content.len() as u64), content].concat()
}

/// The message is refused, or its object can be served.
pub fn check(message: &[u8], kind: &Kind) -> Result<(), TestCaseError> {
    if let Ok(object) = decode(message, &kind.schema) {
        let again = encode(&object, &kind.schema).and_then(|message| decode(&message, &kind.schema));
        prop_assert_eq!(again, Ok(object));
    }
    Ok(())
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn an_object_reads_back_among_unknown_fields((kind, object) in objects(), unknown in vec(any::<u8>(), 0..8)) {
        let unknown = field(9999, &unknown);
        let message = [unknown.clone(), encode(&object, &kind.schema).unwrap(), unknown].concat();
        let body = seal(kind.version, kind.kind, &message);
        let envelope = open(&body).unwrap();
        prop_assert_eq!((envelope.api_version.as_str(), envelope.kind.as_str()), (kind.version, kind.kind));
        prop_assert_eq!(decode(envelope.raw, &kind.schema), Ok(object));
    }

    #[test]
    fn a_truncated_body_never_gives_part_of_its_message(message in vec(any::<u8>(), 1..200), cut in any::<Index>()) {
        let body = seal("v1", "Pod", &message);
        if let Ok(envelope) = open(&body[..cut.index(body.len())]) {
            prop_assert!(envelope.raw.is_empty() || envelope.raw == message);
        }
    }

    #[test]
    fn a_damaged_message_is_refused_or_can_be_served((kind, object) in objects(), damage in damage()) {
        let message = encode(&object, &kind.schema).unwrap();
        for damaged in [damage.overwrite(&message), damage.apply(&message)] {
            check(&damaged, kind)?;
        }
    }

    #[test]
    fn a_claimed_length_without_its_bytes_is_refused(number in 1..30_u64, length in any::<u64>(), shift in 0..60_u32) {
        let message = [varint(number << 3 | 2), varint((length >> shift).max(4)), vec![0; 3]].concat();
        prop_assert!(decode(&message, &struct_catalog().object_meta()).is_err());
    }

    #[test]
    fn nesting_is_refused_beyond_the_limit(depth in 1..2 * MAX_DEPTH) {
        const NOT: u64 = 28;
        let schema = struct_catalog().definition("io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSONSchemaProps").unwrap();
        let message = (1..depth).fold(Vec::new(), |inner, _| field(NOT, &inner));
        prop_assert_eq!(decode(&message, &schema).err(), (depth > MAX_DEPTH).then_some(ProtobufError::Malformed("exceeded max depth")));
    }
}
