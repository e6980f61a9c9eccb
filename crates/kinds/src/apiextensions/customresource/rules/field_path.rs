//! The `fieldPath` of a rule: `.a.b` or `.a['b.c']`.

use serde_json::Value;

/// The path as errors show it, such as `a[b.c]`; `None` if it does not name a field of the schema.
pub fn normalize(mut rest: &str, mut props: &Value) -> Option<String> {
    let mut path = String::new();
    while !rest.is_empty() {
        let (name, after) = segment(rest)?;
        rest = after;
        if let Some(field) = props["properties"].get(&name) {
            props = field;
            path.extend([if path.is_empty() { "" } else { "." }, &name]);
        } else {
            props = props.get("additionalProperties")?;
            path.extend(["[", &name, "]"]);
        }
    }
    Some(path)
}

fn segment(path: &str) -> Option<(String, &str)> {
    if let Some(rest) = path.strip_prefix('.') {
        let (name, rest) = rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len()));
        return Some((name.to_owned(), rest));
    }
    let mut chars = path.strip_prefix("['")?.chars();
    let mut name = String::new();
    loop {
        match chars.next()? {
            '\'' => return Some((name, chars.as_str().strip_prefix(']')?)),
            '\\' => name.push(match chars.next()? {
                itself @ ('\'' | '\\') => itself,
                // These letters stand for the control characters 7 to 13.
                letter => char::from(7 + "abtnvfr".find(letter)? as u8),
            }),
            other => name.push(other),
        }
    }
}
