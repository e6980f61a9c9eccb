//! The rules of a role that has an `aggregationRule`: those of all roles that its selectors find.

use std::collections::HashSet;

use serde_json::Value;
use wheelhouse_meta::selector::LabelSelector;

/// The rules that an aggregated role should have, if it has others now. `None` also for roles that do not aggregate.
///
/// `roles` are all ClusterRoles. Those that a selector finds are taken in name order, selector by selector; a rule that is there already
/// is not repeated. A selector that cannot be read finds nothing.
pub fn rules(role: &Value, roles: &[Value]) -> Option<Vec<Value>> {
    let selectors = role["aggregationRule"]["clusterRoleSelectors"].as_array()?;
    let mut others: Vec<&Value> = roles.iter().filter(|other| other["metadata"]["name"] != role["metadata"]["name"]).collect();
    others.sort_by_key(|other| other["metadata"]["name"].as_str());
    let mut known = HashSet::new();
    let mut wanted: Vec<Value> = Vec::new();
    for selector in selectors {
        let Ok(selector) = LabelSelector::from_object(Some(selector)) else { continue };
        let found = others.extract_if(.., |other| selector.matches(other["metadata"]["labels"].as_object()));
        wanted.extend(found.flat_map(rules_of).filter(|rule| known.insert(*rule)).cloned());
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
}
