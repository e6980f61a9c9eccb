//! The rules of a role that has an `aggregationRule`: those of all roles that its selectors find.

use std::collections::HashSet;

use serde_json::Value;
use wheelhouse_base::limits::MAX_VALUE_BYTES;
use wheelhouse_meta::selector::LabelSelector;

/// The rules that an aggregated role should have, if it has others now. `None` also for roles that do not aggregate, and for rules
/// that are too large to store.
///
/// `roles` are all ClusterRoles. Those that a selector finds are taken in name order, selector by selector; a rule that is there already
/// is not repeated. A selector that cannot be read finds nothing.
pub fn rules(role: &Value, roles: &[Value]) -> Option<Vec<Value>> {
    let mut others: Vec<&Value> = roles.iter().filter(|other| other["metadata"]["name"] != role["metadata"]["name"]).collect();
    others.sort_by_key(|other| other["metadata"]["name"].as_str());
    gather(role, others, |selector, other| selector.matches(other["metadata"]["labels"].as_object()), |other| rules_of(other).to_vec())
}

/// [`rules`] from the `others` in name order. It calls `read` for one selected role at a time.
pub(super) fn gather<R>(
    role: &Value,
    mut others: Vec<R>,
    selects: impl Fn(&LabelSelector, &R) -> bool,
    read: impl Fn(R) -> Vec<Value>,
) -> Option<Vec<Value>> {
    let selectors = role["aggregationRule"]["clusterRoleSelectors"].as_array()?;
    let mut known: HashSet<String> = HashSet::new();
    let mut wanted: Vec<Value> = Vec::new();
    let mut bytes = 0;
    for selector in selectors {
        let Ok(selector) = LabelSelector::from_object(Some(selector)) else { continue };
        for rule in others.extract_if(.., |other| selects(&selector, &*other)).flat_map(&read) {
            let text = rule.to_string();
            let length = text.len();
            if known.insert(text) {
                bytes += length;
                wanted.push(rule);
            }
            if bytes > MAX_VALUE_BYTES {
                return None;
            }
        }
    }
    (wanted != rules_of(role)).then_some(wanted)
}

fn rules_of(role: &Value) -> &[Value] {
    role["rules"].as_array().map(Vec::as_slice).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn many_selectors_of_many_rules_yield_each_rule_once_in_order() {
        let many: Vec<Value> = (0..20_000).map(|n| json!({"verbs": [n.to_string()]})).collect();
        let roles = ["a", "b"].map(|name| json!({"metadata": {"name": name, "labels": {"x": "y"}}, "rules": many}));
        let selectors = vec![json!({"matchLabels": {"x": "y"}}); 1000];
        let role = json!({"metadata": {"name": "all"}, "aggregationRule": {"clusterRoleSelectors": selectors}});
        assert!(rules(&role, &roles) == Some(many));
    }

    #[test]
    fn roles_beyond_the_size_of_one_object_are_not_read() {
        let role = json!({"aggregationRule": {"clusterRoleSelectors": [{"matchLabels": {"x": "y"}}]}});
        let reads = std::cell::Cell::new(0);
        let read = |number: u32| {
            reads.set(reads.get() + 1);
            vec![json!({"verbs": [number.to_string()], "resources": ["x".repeat(MAX_VALUE_BYTES / 2)]})]
        };
        assert!(gather(&role, Vec::from_iter(0..100_u32), |_, _| true, read).is_none());
        assert_eq!(reads.get(), 2);
    }
}
