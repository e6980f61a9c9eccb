//! Finds `metadata.managedFields` in a stored body.
//!
//! No controller reads them, and decoded they are larger than the rest of most objects. An update without them leaves them as they are.

use std::ops::Range;

use wheelhouse_schema::scan::Scanner;

const KEY: &[u8] = b"\"managedFields\":";

/// The bytes of the member and of one comma next to it. `body` is compact JSON that follows `"metadata":{`.
pub fn find(body: &[u8]) -> Option<Range<usize>> {
    let mut json = Scanner::new(body);
    json.seek(KEY)?.then_some(())?;
    let start = json.position() - KEY.len();
    json.skip_element()?;
    let start = if json.eat(b',') { start } else { start.saturating_sub(1) };
    Some(start..json.position())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn managed_fields_are_left_out_wherever_they_stand() {
        let managed = r#""managedFields":[{"manager":"a,}\"]\\","fieldsV1":{"f:metadata":{"f:name":{}}}}]"#;
        let stripped = |body: &str| find(body.as_bytes()).map_or(body.to_owned(), |found| [&body[..found.start], &body[found.end..]].concat());
        let rest = r#"},"spec":{"managedFields":[1]}}"#;
        assert_eq!(stripped(&format!(r#""name":"x",{managed},"uid":"u"{rest}"#)), format!(r#""name":"x","uid":"u"{rest}"#));
        assert_eq!(stripped(&format!(r#""name":"x",{managed}{rest}"#)), format!(r#""name":"x"{rest}"#));
        assert_eq!(stripped(&format!(r#"{managed},"name":"x"{rest}"#)), format!(r#""name":"x"{rest}"#));
        let without = format!(r#""name":"x","annotations":{{"managedFields":"y"}}{rest}"#);
        assert_eq!(stripped(&without), without);
        assert!((0..=managed.len()).all(|end| find(&managed.as_bytes()[..end]).is_none()), "a truncated body");
    }
}
