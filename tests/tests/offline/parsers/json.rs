//! JSON bodies: the scanner that words their errors, and the guard of serde_json's recursion limit.

use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::{Value, json};
use wheelhouse_meta::patch::{PatchError, merge_patch};
use wheelhouse_schema::{FieldValidation, decode, json_syntax_error, struct_catalog, untrusted};

use crate::parsers::inputs::{damage, documents, seeded};

const RESERVED_KEY: &str = "$serde_json::private::RawValue";

pub const POD_WORDS: &str = "metadata¦name¦labels¦creationTimestamp¦spec¦containers¦ports¦resources¦limits¦1Gi¦é\n¦";

/// A JSON string in which the characters at `more` are escaped without need.
fn quoted(text: &str, more: &[bool]) -> String {
    let escape = |(c, more): (char, &bool)| if *more || matches!(c, '"' | '\\') { format!("\\u{:04x}", c as u32) } else { c.to_string() };
    format!("\"{}\"", text.chars().zip(more.iter().cycle()).map(escape).collect::<String>())
}

/// The scanner and serde_json agree.
pub fn check_syntax(text: &str) -> Result<(), TestCaseError> {
    prop_assert_eq!(json_syntax_error(text.as_bytes()).is_none(), serde_json::from_str::<Box<serde_json::value::RawValue>>(text).is_ok());
    Ok(())
}

/// The body is refused as a Pod, or decodes to a fixed point.
pub fn check_pod(body: &[u8]) -> Result<(), TestCaseError> {
    let pod = &struct_catalog().kind("", "v1", "Pod").unwrap().schema;
    if let Ok(decoded) = decode(body, pod, FieldValidation::Warn) {
        let again = decode(decoded.value.to_string().as_bytes(), pod, FieldValidation::Warn).unwrap();
        prop_assert_eq!((again.value, again.problems), (decoded.value, Vec::new()));
    }
    Ok(())
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn the_scanner_refuses_exactly_what_serde_json_refuses(document in documents(POD_WORDS), damage in damage()) {
        let text = damage.apply_to_text(&document.to_string());
        check_syntax(&text)?;
    }

    #[test]
    fn a_decoded_body_decodes_to_itself(metadata in documents(POD_WORDS), spec in documents(POD_WORDS), damage in damage()) {
        let (first, second) = (json!({"metadata": metadata}).to_string(), json!({"spec": spec}).to_string());
        for body in [damage.apply(first.as_bytes()), first.into_bytes(), second.into_bytes()] {
            check_pod(&body)?;
        }
    }

    #[test]
    fn the_reserved_key_is_counted_under_any_escapes(layers in vec(vec(prop::bool::weighted(0.08), 12..20), 1..7)) {
        let wrap = |inner: String, more: &Vec<bool>| format!("{{{}:{}}}", quoted(RESERVED_KEY, more), quoted(&inner, more));
        let text = layers.iter().fold("1".to_owned(), wrap);
        // This fails once serde_json stops parsing the string, and then the guard can go.
        prop_assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), json!(1));
        prop_assert_eq!(untrusted::check(text.as_bytes()).is_ok(), layers.len() <= 4);
    }
}

#[test]
fn a_body_that_resets_the_recursion_limit_is_refused() {
    let (open, close) = ("[".repeat(120), "]".repeat(120));
    let nested = (0..40).fold("1".to_owned(), |inner, _| format!("{open}{{\"{RESERVED_KEY}\":{}}}{close}", quoted(&inner, &[false])));
    assert!(untrusted::from_slice::<Value>(nested.as_bytes()).is_err());
    assert!(matches!(merge_patch(&json!({}), format!("{{\"a\":{nested}}}").as_bytes()).err(), Some(PatchError::Decode(_))));
}
