//! `Warning` headers, deduplicated and limited as kube-apiserver does it (KEP-1693).

use std::collections::HashSet;

use http::header::{AUTHORIZATION, WARNING};
use http::{HeaderMap, HeaderValue};
use wheelhouse_access::User;

/// Warnings are sent in full up to this many characters in total.
const MAX_TOTAL_CHARS: usize = 4 * 1024;

/// Past the total, every warning is cut to this length.
const TRUNCATED_CHARS: usize = 256;

/// Appends a header for each distinct warning. A warning with control characters is not a valid header and is dropped.
pub fn add_warnings(headers: &mut HeaderMap, warnings: &[String]) {
    for text in limited(warnings) {
        let escaped = text.replace('\\', "\\\\").replace('"', "\\\"");
        if let Ok(value) = HeaderValue::from_bytes(format!("299 - \"{escaped}\"").as_bytes()) {
            headers.append(WARNING, value);
        }
    }
}

/// Explains why `Authorization: Bearer  TOKEN` did not authenticate the request.
pub fn ignored_bearer_token(headers: &HeaderMap, user: Option<&User>) -> Option<String> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.trim().split_once(' ')?;
    let ignored = scheme.eq_ignore_ascii_case("bearer") && token.starts_with(' ') && user.is_none_or(|user| user.name == User::ANONYMOUS);
    ignored.then(|| "the provided Authorization header contains extra space before the bearer token, and is ignored".to_owned())
}

fn limited(warnings: &[String]) -> Vec<&str> {
    let mut seen = HashSet::new();
    let mut kept = Vec::new();
    let mut full_total = 0;
    let mut truncated_total = 0;
    for text in warnings.iter().filter(|text| !text.is_empty() && !text.contains(char::is_control) && seen.insert(*text)) {
        let length = text.chars().count();
        full_total += length;
        truncated_total += length.min(TRUNCATED_CHARS);
        kept.push(text.as_str());
        if full_total > MAX_TOTAL_CHARS && truncated_total >= MAX_TOTAL_CHARS {
            break;
        }
    }
    if full_total <= MAX_TOTAL_CHARS {
        return kept;
    }
    kept.into_iter().map(|text| text.char_indices().nth(TRUNCATED_CHARS).map_or(text, |(end, _)| &text[..end])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_are_deduplicated_and_escaped() {
        let mut headers = HeaderMap::new();
        add_warnings(&mut headers, &["a \"b\"", "a \"b\"", "c\\", "", "two\nlines"].map(String::from));
        assert_eq!(headers.get_all(WARNING).iter().collect::<Vec<_>>(), [r#"299 - "a \"b\"""#, r#"299 - "c\\""#]);
    }

    #[test]
    fn limits_count_characters_and_keep_the_warning_that_crosses_them() {
        for (count, length, expected) in [(1, 4096, vec![4096]), (1, 4097, vec![256]), (100, 300, vec![256; 16]), (100, 100, vec![100; 41])] {
            let warnings: Vec<String> = (0..count).map(|index| format!("{index:é<length$}")).collect();
            assert_eq!(limited(&warnings).iter().map(|text| text.chars().count()).collect::<Vec<_>>(), expected);
        }
    }
}
