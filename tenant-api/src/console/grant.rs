//! The fields for a role and its clusters, which the forms for members and API keys share.

use maud::{Markup, html};
use wheelhouse_kinds::fleet::Role;

use super::parts::{Field, choice, field};
use crate::problem::Problem;

const ROLES: [(&str, &str); 5] = [
    ("user", "User: only what RoleBindings allow"),
    ("viewer", "Viewer: reads, but not Secrets"),
    ("auditor", "Auditor: also audit logs and access"),
    ("admin", "Admin: creates and changes clusters"),
    ("owner", "Owner: also decides who has access"),
];

pub fn fields(role: &str, clusters: &str) -> Markup {
    let hint = "Comma-separated names, such as shop, pr-*. Empty means the whole account.";
    html! {
        (choice("role", "Role", &ROLES, role, None))
        (field(&Field { name: "clusters", label: "Clusters", value: clusters, hint, ..Field::default() }, None))
    }
}

pub fn role(text: &str) -> Result<Role, Problem> {
    text.parse().map_err(|message: String| Problem::invalid("role", message))
}

/// `None` only for a blank field, which means all clusters. A field of separators gives an empty list, which the API refuses.
pub fn patterns(text: &str) -> Option<Vec<String>> {
    let words = text.split([',', ' ']).filter(|word| !word.is_empty());
    (!text.trim().is_empty()).then(|| words.map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_role_is_offered() {
        assert_eq!(ROLES.map(|(value, _)| role(value)), Role::ALL.map(Ok));
    }

    #[test]
    fn only_a_blank_field_means_all_clusters() {
        assert_eq!([" ", ",", "a, pr-*"].map(patterns), [None, Some(vec![]), Some(vec!["a".to_owned(), "pr-*".to_owned()])]);
    }
}
