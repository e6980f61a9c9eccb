//! Finds `metadata.managedFields` in a stored body.
//!
//! No controller reads them, and decoded they are larger than the rest of most objects. An update without them leaves them as they are.

use std::ops::Range;

/// The bytes of the member and of one comma next to it. `body` is compact JSON that follows `"metadata":{`.
pub fn find(body: &[u8]) -> Option<Range<usize>> {
    let mut at = 0;
    // Only the members of the metadata themselves: their values are skipped whole.
    while !body[at..].starts_with(b"\"managedFields\":") {
        at = end_of_member(body, at).filter(|end| body[*end] == b',')? + 1;
    }
    let end = end_of_member(body, at)?;
    Some(if body[end] == b',' { at..end + 1 } else { at.saturating_sub(1)..end })
}

/// The position of the comma or bracket after a member.
fn end_of_member(text: &[u8], mut at: usize) -> Option<usize> {
    let mut depth = 0;
    loop {
        match text.get(at)? {
            b'"' => loop {
                at += 1 + text.get(at + 1..)?.iter().position(|byte| matches!(byte, b'"' | b'\\'))?;
                if text[at] == b'"' {
                    break;
                }
                at += 1;
            },
            b'{' | b'[' => depth += 1,
            b'}' | b']' | b',' if depth == 0 => return Some(at),
            b'}' | b']' => depth -= 1,
            _ => {}
        }
        at += 1;
    }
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
