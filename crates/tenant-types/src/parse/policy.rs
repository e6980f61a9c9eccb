//! An audit policy as users save it, in YAML or JSON.

use serde_json::Value;

/// Leaves room for comments around the 16 KiB that a policy may have as JSON.
const MAX_BYTES: usize = 48 << 10;

/// Reads the document. The service checks its rules.
pub fn audit_policy(text: &str) -> Result<Value, String> {
    if text.len() > MAX_BYTES {
        return Err(format!("must be at most {MAX_BYTES} bytes"));
    }
    match serde_norway::from_str::<Value>(text.trim_start_matches('\u{feff}')) {
        Ok(document) if document.is_object() => Ok(document),
        Ok(_) => Err("must be a Policy of audit.k8s.io/v1, in YAML or JSON".to_owned()),
        Err(error) => Err(format!("must be YAML or JSON: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn yaml_and_json_are_read_as_editors_save_them() {
        let policy = json!({"kind": "Policy", "rules": [{"level": "None"}]});
        for text in ["\u{feff}# mine\r\nkind: Policy\r\nrules:\r\n- level: None\r\n".to_owned(), format!("{policy:#}\n")] {
            assert_eq!(audit_policy(&text), Ok(policy.clone()));
        }
        for text in ["", "- a", "a: [", "a: 1\n---\nb: 2"] {
            assert!(audit_policy(text).is_err(), "{text}");
        }
    }
}
