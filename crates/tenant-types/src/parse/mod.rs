//! Parsers of what users type. The API, the CLI, the console and Terraform call these, so they accept and refuse the same.
//!
//! An error is a message without the field's name, such as "must not be empty": each caller spells the field differently.

mod key;
mod moment;
mod policy;

use wheelhouse_base::text::trim;
use wheelhouse_kinds::fleet::node_group::MAX_GROUP_NAME;
use wheelhouse_meta::validation::{dns1123_label, dns1123_subdomain};

pub use key::{KEY_SUFFIX_LENGTH, Key, ROLE_KEY_PREFIX, TENANT_ID_LENGTH, api_key, bearer, is_account_id};
pub use moment::{MOMENT_HELP, moment};
pub use policy::audit_policy;

/// Checks the name of a cluster.
pub fn cluster_name(text: &str) -> Result<&str, String> {
    first_error(text, dns1123_subdomain(text))
}

/// Checks the name of a node group.
pub fn node_group_name(text: &str) -> Result<&str, String> {
    if text.len() > MAX_GROUP_NAME {
        return Err(format!("must be no more than {MAX_GROUP_NAME} characters"));
    }
    first_error(text, dns1123_label(text))
}

fn first_error(text: &str, errors: Vec<String>) -> Result<&str, String> {
    errors.into_iter().next().map_or(Ok(text), Err)
}

/// Checks the name of an account, which operators read in terminals and logs.
pub fn account_name(text: &str) -> Result<&str, String> {
    if trim(text).is_empty() {
        return Err("must not be empty".to_owned());
    }
    match text.chars().find(|letter| is_unprintable(*letter)) {
        Some(letter) => Err(format!("must not contain the control character U+{:04X}", u32::from(letter))),
        None => Ok(text),
    }
}

/// Whether a character breaks a line, controls a terminal, or reorders the text after it. Joiners are printable: Persian and emoji need them.
pub fn is_unprintable(letter: char) -> bool {
    letter.is_control() || matches!(letter, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// A Kubernetes version as the API spells it: `1.36` becomes `v1.36`. Only the server knows which versions it supports.
pub fn version(text: &str) -> String {
    let text = trim(text);
    if text.starts_with(|first: char| first.is_ascii_digit()) { format!("v{text}") } else { text.to_owned() }
}

/// The 36 of `v1.36` or `1.36`, whether or not that version is offered.
pub fn minor(text: &str) -> Option<u32> {
    let text = version(text);
    let digits = text.strip_prefix("v1.")?;
    digits.parse().ok().filter(|number: &u32| number.to_string() == digits)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_would_be_syntax_in_a_url_are_refused() {
        for name in ["", "c1#", "c1 ", "a/b", "..", "a?b", "A", "-a"] {
            assert!(cluster_name(name).is_err() && node_group_name(name).is_err(), "{name:?}");
        }
        assert_eq!((cluster_name("eu.shop-1"), node_group_name("gpu-1")), (Ok("eu.shop-1"), Ok("gpu-1")));
        assert!(node_group_name("a.b").is_err() && node_group_name(&"a".repeat(41)).is_err());
    }

    #[test]
    fn account_names_may_be_in_any_script_but_not_control_the_reader() {
        for name in ["Ada & <Co>", "שלום", "می\u{200c}خواهم"] {
            assert_eq!(account_name(name), Ok(name));
        }
        assert_eq!(account_name("a\u{202e}b"), Err("must not contain the control character U+202E".to_owned()));
        assert!([" ", "a\nb", "\u{1b}[2J", "a\u{2066}"].into_iter().all(|name| account_name(name).is_err()));
    }

    #[test]
    fn the_v_of_a_version_is_optional() {
        assert_eq!(["1.36", "v1.36", " 1.36\r\n", "", "latest"].map(version), ["v1.36", "v1.36", "v1.36", "", "latest"]);
        assert_eq!(["1.36", " v1.9", "v1.36.2", "v1.+36", "v1.036", "v2.1"].map(minor), [Some(36), Some(9), None, None, None, None]);
    }
}
