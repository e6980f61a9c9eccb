//! Field validation of JSON that has no schema, such as a patch. A parsed value no longer shows duplicate keys, so this reads the bytes.

use std::collections::HashSet;
use std::fmt::{self, Write};

use serde::Deserializer;
use serde::de::{DeserializeSeed, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use wheelhouse_meta::gotext::quote;
use wheelhouse_schema::MAX_PROBLEMS;
use wheelhouse_schema::scan::{Scanner, Token};

/// Reporting stops after this many bytes of paths, because each problem repeats its path and one key can fill a request.
const MAX_PATH_BYTES: usize = 64 * 1024;

/// Returns `duplicate field "data.a"` for each repeated key, in document order.
pub fn duplicate_fields(json: &[u8]) -> Vec<String> {
    Scan::default().run(json)
}

/// Whether `json`, which was parsed into `value`, repeats a key. If so, the value has fewer strings.
pub fn has_duplicates(json: &[u8], value: &Value) -> bool {
    let mut scanner = Scanner::new(json);
    let written = std::iter::from_fn(|| scanner.token()).filter(|token| matches!(token, Token::String(_))).count();
    written != count_strings(value) && !duplicate_fields(json).is_empty()
}

/// Keys count too.
fn count_strings(value: &Value) -> usize {
    match value {
        Value::Object(fields) => fields.values().map(|field| 1 + count_strings(field)).sum(),
        Value::Array(items) => items.iter().map(count_strings).sum(),
        scalar => usize::from(scalar.is_string()),
    }
}

/// Returns the duplicate keys of a JSON patch and the unknown fields of its operations.
pub fn json_patch_problems(json: &[u8]) -> Vec<String> {
    let problems = Scan { expects_operation: true, ..Scan::default() }.run(json);
    problems.into_iter().map(|problem| format!("json patch {problem}")).collect()
}

#[derive(Default)]
struct Scan {
    /// Whether the next object is an operation of a JSON patch.
    expects_operation: bool,
    path: String,
    path_bytes: usize,
    problems: Vec<String>,
}

impl Scan {
    fn run(mut self, json: &[u8]) -> Vec<String> {
        // The caller's own parse reports syntax errors.
        let _ = (&mut self).deserialize(&mut serde_json::Deserializer::from_slice(json));
        self.problems
    }

    fn report(&mut self, what: &str) {
        if self.problems.len() >= MAX_PROBLEMS || self.path_bytes >= MAX_PATH_BYTES {
            return;
        }
        self.path_bytes += self.path.len();
        let problem = format!("{what} field {}", quote(self.path.strip_prefix('.').unwrap_or(&self.path)));
        if !self.problems.contains(&problem) {
            self.problems.push(problem);
        }
    }
}

impl<'de> DeserializeSeed<'de> for &mut Scan {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for &mut Scan {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        let is_operation = std::mem::take(&mut self.expects_operation);
        let parent = self.path.len();
        let mut seen = HashSet::new();
        while let Some(key) = entries.next_key::<String>()? {
            self.path.push('.');
            self.path.push_str(&key);
            if is_operation && !matches!(key.as_str(), "op" | "path" | "from" | "value") {
                self.report("unknown");
            } else if !seen.insert(key) {
                self.report("duplicate");
            }
            entries.next_value_seed(&mut *self)?;
            self.path.truncate(parent);
        }
        self.expects_operation = is_operation;
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        let parent = self.path.len();
        for index in 0_usize.. {
            let _ = write!(self.path, "[{index}]");
            let item = items.next_element_seed(&mut *self)?;
            self.path.truncate(parent);
            if item.is_none() {
                break;
            }
        }
        Ok(())
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_bool<E>(self, _: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_i64<E>(self, _: i64) -> Result<(), E> {
        Ok(())
    }

    fn visit_u64<E>(self, _: u64) -> Result<(), E> {
        Ok(())
    }

    fn visit_f64<E>(self, _: f64) -> Result<(), E> {
        Ok(())
    }

    fn visit_str<E>(self, _: &str) -> Result<(), E> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duplicates_below_a_huge_key_are_not_all_reported() {
        let json = format!(r#"{{"{}":{{"a":1,"a":1,"b":1,"b":1}}}}"#, "k".repeat(MAX_PATH_BYTES));
        assert_eq!(duplicate_fields(json.as_bytes()).len(), 1);
    }

    #[test]
    fn counting_strings_finds_the_same_duplicates_as_the_scan() {
        let keys = [r#""a""#, r#""\u0061""#, r#""\"""#, r#""\\""#, r#""""#];
        let values = ["1", r#""\":""#, r#"[ "a", "a" ]"#, r#"{"a": null}"#, r#"[{"a": 1, "a": 1}]"#];
        let members: Vec<String> = keys.iter().flat_map(|key| values.map(|value| format!("{key} : {value}"))).collect();
        for json in members.iter().flat_map(|first| members.iter().map(move |second| format!("{{{first},\n{second}}}"))) {
            let value: Value = serde_json::from_str(&json).unwrap();
            assert_eq!(has_duplicates(json.as_bytes(), &value), !duplicate_fields(json.as_bytes()).is_empty(), "{json}");
        }
    }
}
