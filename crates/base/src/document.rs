//! Parses a YAML or JSON document that a person has saved: a policy, a kubeconfig, a manifest.
//!
//! A repeated key is refused, because either of its values may be the one that was meant. Empty documents, as after a final `---`, are skipped.
//! The API server has its own parser, which follows Kubernetes.

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_norway::{Deserializer, Value};

use crate::text::{self, EncodingError};

#[derive(Debug, thiserror::Error)]
pub enum DocumentError {
    #[error(transparent)]
    Encoding(#[from] EncodingError),
    #[error(transparent)]
    Content(#[from] serde_norway::Error),
    #[error("there is more than one YAML document")]
    Several,
}

/// Reads the only document of `saved`, in any encoding of [`text::decode`]. A text without a document is read as null.
pub fn parse<T: DeserializeOwned>(saved: impl AsRef<[u8]>) -> Result<T, DocumentError> {
    let text = text::decode(saved.as_ref())?;
    let (mut tree, mut source) = (Value::Null, None);
    for (document, again) in Deserializer::from_str(&text).zip(Deserializer::from_str(&text)) {
        // This type refuses a repeated key at any depth. `T` may not.
        match Value::deserialize(document)? {
            Value::Null => {}
            found if tree.is_null() => (tree, source) = (found, Some(again)),
            _ => return Err(DocumentError::Several),
        }
    }
    let has_merged = merge(&mut tree)?;
    // Only the source has line numbers for errors, and the spelling of a string such as `1.10`.
    Ok(source.filter(|_| !has_merged).map_or_else(|| T::deserialize(tree), T::deserialize)?)
}

/// Resolves `<<`, and returns whether there was any. It starts at the leaves, because `apply_merge` misses a `<<` inside a merged mapping.
fn merge(value: &mut Value) -> Result<bool, serde_norway::Error> {
    let visit = |found: bool, child: &mut Value| Ok::<_, serde_norway::Error>(merge(child)? || found);
    let below = match value {
        Value::Sequence(items) => items.iter_mut().try_fold(false, visit)?,
        Value::Mapping(fields) => fields.values_mut().try_fold(false, visit)?,
        _ => false,
    };
    if value.get("<<").is_none() { Ok(below) } else { value.apply_merge().map(|()| true) }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    type Fields = BTreeMap<String, String>;

    fn refusal(saved: impl AsRef<[u8]>) -> String {
        parse::<serde::de::IgnoredAny>(saved).unwrap_err().to_string()
    }

    #[test]
    fn yaml_and_json_are_read_however_an_editor_saves_them() {
        let expected = Fields::from([("name".into(), "größe".into()), ("version".into(), "1.10".into())]);
        let yaml = "name: größe\nversion: 1.10\n";
        let json = "{\n\t\"name\": \"größe\",\n\t\"version\": \"1.10\"\n}";
        for text in [yaml.to_owned(), json.to_owned(), format!("# mine\n---\n{yaml}---\n# end\n"), format!("---\n---\n{yaml}...\n")] {
            for line_end in ["\n", "\r\n", "\r", " \r\n"] {
                let plain = text.replace('\n', line_end);
                let marked = format!("\u{feff}{plain}");
                let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
                for saved in [plain.as_bytes(), marked.as_bytes(), &utf16] {
                    assert_eq!(parse::<Fields>(saved).unwrap(), expected, "{plain:?}");
                }
            }
        }
        assert_eq!(parse::<Fields>("# nothing\n").unwrap(), Fields::new());
    }

    #[test]
    fn a_repeated_key_is_refused_by_name_at_any_depth() {
        for text in ["rules: [a]\nrules: [b]\n", "a:\n- rules: 1\n  'rules': 1\n", r#"{"a": {"rules": [], "rules": []}}"#] {
            assert!(refusal(text).contains("duplicate entry with key \"rules\""), "{}", refusal(text));
        }
    }

    #[test]
    fn own_keys_win_over_merged_ones_and_earlier_sources_over_later_ones() {
        let text = "- &a {x: a, y: a}\n- &b {<<: *a, x: b}\n- <<: [*b, {y: c, z: c}]\n";
        let rows: Vec<String> = parse::<Vec<Fields>>(text).unwrap().into_iter().map(|fields| fields.into_values().collect()).collect();
        assert_eq!(rows, ["aa", "ba", "bac"]);
    }

    #[test]
    fn a_refusal_names_its_cause() {
        assert_eq!(refusal("a: 1\n---\nb: 2\n"), "there is more than one YAML document");
        assert_eq!(refusal(b"a: gr\xf6\xdfe"), EncodingError.to_string());
        assert!(refusal("<<: 1").contains("for merging"));
        assert!(parse::<Fields>("a: b\nc: [d]\n").unwrap_err().to_string().contains("at line 2"));
    }
}
