//! Matches a label selector against a stored value without parsing or copying it.

use std::collections::BTreeMap;

use wheelhouse_meta::selector::LabelSelector;
use wheelhouse_objects::stored;
use wheelhouse_schema::scan::Scanner;

/// Whether the labels of a stored value match.
pub fn matches(selector: &LabelSelector, value: &[u8]) -> bool {
    if let Some(labels) = find(value) {
        return selector.matches_by(|key| str::from_utf8(pairs(labels).find(|(name, _)| *name == key.as_bytes())?.1).ok());
    }
    let labels = stored::labels(value);
    selector.matches_by(|key| labels.get(key).map(String::as_str))
}

/// Copies the labels of a stored value, for many selectors to share.
pub fn read(value: &[u8]) -> BTreeMap<String, String> {
    let Some(labels) = find(value) else { return stored::labels(value) };
    let copy = |text: &[u8]| String::from_utf8_lossy(text).into_owned();
    pairs(labels).map(|(name, value)| (copy(name), copy(value))).collect()
}

/// The JSON after the opening brace of `metadata.labels`; empty if the object has no labels. `None`
/// unless they are ASCII strings without escapes, as valid labels are.
fn find(value: &[u8]) -> Option<&[u8]> {
    // A stored value starts inside its metadata.
    let mut json = Scanner::new(value);
    if !json.seek(b"\"labels\":")? {
        return Some(&[]);
    }
    let labels = json.rest().strip_prefix(b"{")?;
    let (mut json, mut is_first) = (Scanner::new(labels), true);
    while json.has_next(b'}', &mut is_first)? {
        pair(&mut json)?;
    }
    labels[..json.position()].is_ascii().then_some(labels)
}

/// The names and values in what [`find`] returned.
fn pairs(labels: &[u8]) -> impl Iterator<Item = (&[u8], &[u8])> {
    let mut json = Scanner::new(labels);
    std::iter::from_fn(move || {
        json.eat(b',');
        pair(&mut json)
    })
}

#[inline]
fn pair<'a>(json: &mut Scanner<'a>) -> Option<(&'a [u8], &'a [u8])> {
    let name = json.unescaped_string()?;
    json.eat(b':').then_some(())?;
    Some((name, json.unescaped_string()?))
}

/// Panics if scanning and parsing a stored value give different labels. Returns whether scanning is enough.
pub fn compare(value: &[u8]) -> bool {
    let Some(found) = find(value) else { return false };
    assert!(pairs(found).eq(stored::labels(value).iter().map(|(name, value)| (name.as_bytes(), value.as_bytes()))), "{}", value.escape_ascii());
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
        string.contains(['"', '\\', 'é'])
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
        for (value, expected) in [(r#""labels":{"a":"b","c":"\n"}}}"#, true), (r#""labels":{"a":"b","c":1}}}"#, false), (r#""labels":null}}"#, false)]
        {
            assert_eq!((find(value.as_bytes()), matches(&selector, value.as_bytes())), (None, expected), "{value}");
        }
    }
}
