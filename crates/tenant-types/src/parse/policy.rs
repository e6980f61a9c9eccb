//! An audit policy as users save it, in YAML or JSON.

use serde_json::Value;
use wheelhouse_base::document;
use wheelhouse_schema::untrusted;

/// Leaves room for comments around the 16 KiB that a policy may have as JSON.
const MAX_BYTES: usize = 48 << 10;

/// Reads the document. The service checks its rules.
pub fn audit_policy(text: &str) -> Result<Value, String> {
    if text.len() > MAX_BYTES {
        return Err(format!("must be at most {MAX_BYTES} bytes"));
    }
    let policy: serde_norway::Value = document::parse(text).map_err(|error| format!("must be YAML or JSON: {error}"))?;
    let policy = serde_json::to_vec(&policy).and_then(|json| untrusted::from_slice::<Value>(&json));
    let policy = policy.map_err(|error| format!("must be YAML or JSON: {error}"))?;
    if !policy.is_object() {
        return Err("must be a Policy of audit.k8s.io/v1, in YAML or JSON".to_owned());
    }
    Ok(policy)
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

    #[test]
    fn merge_keys_and_empty_documents_are_accepted() {
        let text = "---\nrules:\n- &a {level: None, verbs: [get]}\n- &b {<<: *a, level: Request}\n- <<: [*b, *a]\n---\n# end\n";
        let rules = ["None", "Request", "Request"].map(|level| json!({"level": level, "verbs": ["get"]}));
        assert_eq!(audit_policy(text), Ok(json!({"rules": rules})));
    }

    #[test]
    fn a_policy_that_resets_the_recursion_limit_is_refused() {
        let nested = (0..6).fold("1".to_owned(), |inner, _| json!({untrusted::RESERVED_KEY: inner}).to_string());
        assert!(audit_policy(&format!("rules: {nested}")).unwrap_err().contains("reserved key"));
    }

    #[test]
    fn a_policy_with_rules_twice_is_refused() {
        for text in ["kind: Policy\nrules:\n- level: Metadata\nrules:\n- level: None\n", r#"{"rules": [{"level": "Metadata"}], "rules": []}"#] {
            assert!(audit_policy(text).unwrap_err().contains("duplicate entry with key \"rules\""), "{text}");
        }
    }
}
