//! The part of a field selector that authorization looks at.

use wheelhouse_meta::selector::{self, FieldOperator};

use crate::attributes::FieldRequirement;

/// Requirements of a field selector, with `\`-escapes undone. An unparsable selector has none; the registry refuses it later with 400.
pub fn parse(text: &str) -> Vec<FieldRequirement> {
    let terms = selector::FieldRequirement::parse_all(text).into_iter().flatten();
    terms.map(|term| FieldRequirement { field: term.field, negated: term.operator == FieldOperator::NotEquals, value: term.value }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terms_are_split_and_unescaped() {
        let requirement = |field: &str, negated, value: &str| FieldRequirement { field: field.into(), negated, value: value.into() };
        assert_eq!(
            parse("spec.nodeName=n1,status.phase!=Failed"),
            [requirement("spec.nodeName", false, "n1"), requirement("status.phase", true, "Failed")]
        );
        assert_eq!(parse(r"a==b\,c"), [requirement("a", false, "b,c")]);
        for bad in ["a", "a=b=c", r"a=\x"] {
            assert!(parse(bad).is_empty(), "{bad}");
        }
    }
}
