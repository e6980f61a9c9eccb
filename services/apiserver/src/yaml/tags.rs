//! Scalars with an explicit tag, as Go's YAML decoder resolves them.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use saphyr_parser::Tag;
use serde_json::Value;
use wheelhouse_client::yaml::plain;

/// Resolves a tagged scalar. The tag overrides quoting, and an unknown tag yields a string.
pub fn resolve(tag: &Tag, text: &str) -> Result<Value, String> {
    let wanted = if tag.is_yaml_core_schema() { tag.suffix.as_str() } else { "str" };
    match wanted {
        "binary" => {
            let bytes = STANDARD.decode(text.replace(['\r', '\n'], "")).map_err(|_| "!!binary value contains invalid base64 data")?;
            Ok(String::from_utf8_lossy(&bytes).into())
        }
        "null" | "bool" | "int" | "float" => {
            let value = plain(text);
            let found = match &value {
                Value::Null => "null",
                Value::Bool(_) => "bool",
                Value::Number(number) if number.is_f64() || wanted == "float" => "float",
                Value::Number(_) => "int",
                _ => "str",
            };
            if found == wanted { Ok(value) } else { Err(format!("cannot decode !!{found} `{text}` as a !!{wanted}")) }
        }
        _ => Ok(text.into()),
    }
}
