//! Matches a label selector against a stored value without parsing or copying it.

use std::collections::BTreeMap;

use memchr::memchr2;
use wheelhouse_meta::selector::LabelSelector;
use wheelhouse_schema::scan::Scanner;

use crate::stored;

/// Whether the labels of a stored value match.
pub fn matches(selector: &LabelSelector, value: &[u8]) -> bool {
    if let Some(labels) = find(value) {
        return selector.matches_by(|key| pairs(labels).find(|(name, _)| *name == key).map(|(_, value)| value));
    }
    let labels = stored::labels(value);
    selector.matches_by(|key| labels.get(key).map(String::as_str))
}

/// Copies the labels of a stored value, for many selectors to share.
pub fn read(value: &[u8]) -> BTreeMap<String, String> {
    let Some(labels) = find(value) else { return stored::labels(value) };
    pairs(labels).map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// The JSON between the braces of `metadata.labels`; empty if the object has no labels. `None` if it takes a parser to read them.
fn find(value: &[u8]) -> Option<&str> {
    // A stored value starts inside its metadata.
    let mut json = Scanner::new(value);
    if json.seek(b"\"labels\":")? { plain_strings(json.rest().strip_prefix(b"{")?) } else { Some("") }
}

/// The rest of an object up to its closing brace, if it has only strings without escapes or braces. Valid labels do.
fn plain_strings(json: &[u8]) -> Option<&str> {
    let end = memchr2(b'}', b'\\', json).filter(|end| json[*end] == b'}')?;
    let mut quotes = 0;
    let is_plain = json[..end].iter().all(|byte| {
        quotes += usize::from(*byte == b'"');
        quotes % 2 == 1 || matches!(byte, b'"' | b':' | b',')
    });
    str::from_utf8(&json[..end]).ok().filter(|_| is_plain && quotes % 4 == 0)
}

/// The names and values in what [`find`] returned.
fn pairs(labels: &str) -> impl Iterator<Item = (&str, &str)> {
    let mut strings = labels.split('"').skip(1).step_by(2);
    std::iter::from_fn(move || strings.next().zip(strings.next()))
}

/// Panics if scanning and parsing a stored value give different labels. Returns whether scanning is enough.
pub fn compare(value: &[u8]) -> bool {
    let Some(found) = find(value) else { return false };
    assert!(pairs(found).eq(stored::labels(value).iter().map(|(name, value)| (name.as_str(), value.as_str()))), "{}", value.escape_ascii());
    true
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::json;

    use super::*;

    fn strings() -> impl Strategy<Value = BTreeMap<String, String>> {
        let string = || prop_oneof![6 => "[ab]{0,2}", 1 => Just("labels".to_owned()), 1 => r#"[a"\\{}:,é]{1,3}"#];
        prop::collection::btree_map(string(), string(), 0..4)
    }

    fn needs_parser(string: &str) -> bool {
        string.contains(['"', '\\', '}'])
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn scanned_labels_equal_parsed_labels(labels in prop::option::of(strings()), others in strings()) {
            let nested = json!({"labels": others});
            let mut object = json!({"metadata": {"annotations": others, "generateName": "labels", "managedFields": [nested]}, "labels": others});
            if let Some(labels) = labels {
                object["metadata"]["labels"] = json!(labels);
            }
            let value = stored::encode(&object);
            prop_assert_eq!(read(&value), stored::labels(&value));
            prop_assert!(compare(&value) || stored::labels(&value).iter().any(|(name, value)| needs_parser(name) || needs_parser(value)));
        }
    }

    #[test]
    fn labels_that_are_not_plain_strings_are_left_to_the_parser() {
        let selector = LabelSelector::parse("a=b").unwrap();
        for (value, expected) in [(r#""labels":{"a":"b","c":"}"}}}"#, true), (r#""labels":{"a":"b","c":1}}}"#, false), (r#""labels":null}}"#, false)]
        {
            assert_eq!((find(value.as_bytes()), matches(&selector, value.as_bytes())), (None, expected), "{value}");
        }
    }
}
