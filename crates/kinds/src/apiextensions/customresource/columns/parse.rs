//! Parses client-go's JSONPath. Each function returns `None` for a syntax error, which Kubernetes does not report to clients either.

use serde_json::Value;

/// Brackets inside brackets. The grammar has no use for more than a union of keys inside a filter.
const MAX_DEPTH: usize = 8;

const NAME_ENDS: [char; 12] = [' ', '\t', '\r', '\n', '.', ',', '[', ']', '$', '@', '{', '}'];
const OPERATOR: [char; 4] = ['!', '<', '>', '='];

/// Maps a list of values to the next one.
pub enum Step {
    /// `.name`
    Field(String),
    /// `.*`
    Children,
    /// `..`
    Descendants,
    /// `[-1]`
    Index(i64),
    /// `[1:5:2]` and `[*]`
    Slice { start: i64, end: Option<i64>, stride: i64 },
    /// `[0,2]` and `['a','b']`
    Union(Vec<Vec<Step>>),
    /// `[?(@.a)]`
    Exists(Vec<Step>),
    /// `[?(@.a<1)]`
    Compare { left: Vec<Step>, operator: String, right: Vec<Step> },
    /// A string, number or boolean.
    Literal(Value),
    /// Any other bare word. It parses, and fails when it is evaluated.
    Word,
}

pub fn path(text: &str) -> Option<Vec<Step>> {
    template(text, 0)
}

/// A path is the inside of a template, so it can close its brace and open others. Only the first expression counts.
fn template(text: &str, depth: usize) -> Option<Vec<Step>> {
    if depth > MAX_DEPTH {
        return None;
    }
    let text = format!("{text}}}");
    let (first, mut rest) = expression(&text, depth + 1)?;
    while let Some((_, next)) = rest.split_once('{') {
        rest = expression(next, depth + 1)?.1;
    }
    Some(first)
}

/// Parses steps up to the closing brace and returns what follows it.
fn expression(mut rest: &str, depth: usize) -> Option<(Vec<Step>, &str)> {
    let mut steps = Vec::new();
    loop {
        rest = rest.trim_start_matches([' ', '@', '$']);
        let (step, after) = match rest.chars().next()? {
            '}' => return Some((steps, &rest[1..])),
            '.' if !rest.starts_with("..") => field(&rest[1..])?,
            '.' if matches!(steps.last(), Some(Step::Descendants)) => return None,
            // In `..name` the second dot also starts the field.
            '.' => (Step::Descendants, if rest[2..].starts_with(starts_word) { &rest[1..] } else { &rest[2..] }),
            '[' if rest.starts_with("[?(") => filter(&rest[3..], depth)?,
            '[' => rest[1..].split_once(']').and_then(|(inside, after)| Some((subscript(inside, depth)?, after)))?,
            '"' | '\'' => quoted(rest).and_then(|(inside, after)| Some((Step::Literal(unescape(inside, &rest[..1])?.into()), after)))?,
            '+' | '-' | '0'..='9' => number(rest)?,
            c if starts_word(c) => {
                let (word, after) = rest.split_at(rest.find(NAME_ENDS)?);
                (word.parse::<bool>().map_or(Step::Word, |value| Step::Literal(value.into())), after)
            }
            _ => return None,
        };
        steps.push(step);
        rest = after;
    }
}

fn starts_word(c: char) -> bool {
    c == '_' || c.is_alphanumeric()
}

/// A backslash makes the next character part of the name.
fn field(text: &str) -> Option<(Step, &str)> {
    let mut escaped = false;
    let (name, rest) = text.split_at(text.find(|c| {
        let ends = !escaped && NAME_ENDS.contains(&c);
        escaped = !escaped && c == '\\';
        ends
    })?);
    Some((if name == "*" { Step::Children } else { Step::Field(name.replace('\\', "")) }, rest))
}

fn number(text: &str) -> Option<(Step, &str)> {
    let (digits, rest) = text.split_at(1 + text[1..].find(|c: char| c != '.' && !c.is_ascii_digit())?);
    let value = digits.parse::<i64>().map(Value::from).or_else(|_| digits.parse::<f64>().map(Value::from));
    Some((Step::Literal(value.ok()?), rest))
}

fn subscript(inside: &str, depth: usize) -> Option<Step> {
    if inside.contains(',') {
        return inside.split(',').map(|part| template(&format!("[{}]", part.trim_matches(' ')), depth)).collect::<Option<_>>().map(Step::Union);
    }
    // A quoted key is a path again, so dots in it still need a backslash.
    if let Some(key) = inside.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\'')).filter(|key| !key.contains('\'')) {
        return Some(Step::Union(vec![template(&format!(".{key}"), depth)?]));
    }
    let bound = |text: &str| if text.is_empty() { Some(None) } else { text.parse().ok().filter(|_| !text.starts_with('+')).map(Some) };
    let bounds: Vec<Option<i64>> = if inside == "*" { vec![None, None] } else { inside.split(':').map(bound).collect::<Option<_>>()? };
    match bounds[..] {
        [index] => Some(Step::Index(index.unwrap_or(0))),
        [start, end] => Some(Step::Slice { start: start.unwrap_or(0), end, stride: 1 }),
        [start, end, stride] => Some(Step::Slice { start: start.unwrap_or(0), end, stride: stride.unwrap_or(1) }),
        _ => None,
    }
}

/// Parses what follows `[?(`. Only the first quoted string may contain a closing parenthesis.
fn filter(text: &str, depth: usize) -> Option<(Step, &str)> {
    let mut tail = &text[text.find([')', '"', '\''])?..];
    if !tail.starts_with(')') {
        tail = quoted(tail)?.1;
    }
    let (condition, rest) = text.split_at(text.len() - tail.len() + tail.find(')')?);
    let (left, comparison) = condition.split_at(condition.find(OPERATOR).unwrap_or(0));
    let step = if left.is_empty() || comparison.len() == 1 {
        Step::Exists(template(condition, depth)?)
    } else {
        let (operator, right) = comparison.split_at(comparison.find(|c| !OPERATOR.contains(&c))?);
        Step::Compare { left: template(left, depth)?, operator: operator.to_owned(), right: template(right, depth)? }
    };
    Some((step, rest.strip_prefix(")]")?))
}

/// Splits text that starts with a quotation mark into the inside of the string and what follows it.
fn quoted(text: &str) -> Option<(&str, &str)> {
    let (quote, rest) = text.split_at(1);
    let (end, _) = rest.match_indices(quote).find(|(at, _)| !rest[..*at].ends_with('\\'))?;
    (!rest[..end].contains('\n')).then(|| (&rest[..end], &rest[end + 1..]))
}

/// Resolves the escapes of a Go string literal.
fn unescape(mut rest: &str, quote: &str) -> Option<String> {
    let mut bytes = Vec::new();
    while let Some((plain, escape)) = rest.split_once('\\') {
        bytes.extend(plain.bytes());
        let kind = escape.get(..1)?;
        let length = [("x", 3), ("0123", 3), ("u", 5), ("U", 9)].into_iter().find(|(kinds, _)| kinds.contains(kind)).map_or(1, |(_, length)| length);
        let code;
        (code, rest) = escape.split_at_checked(length)?;
        match kind {
            "x" => bytes.push(u8::from_str_radix(&code[1..], 16).ok()?),
            "0" | "1" | "2" | "3" => bytes.push(u8::from_str_radix(code, 8).ok()?),
            "u" | "U" => bytes.extend(char::from_u32(u32::from_str_radix(&code[1..], 16).ok()?)?.to_string().bytes()),
            _ if kind == quote => bytes.extend(quote.bytes()),
            _ => bytes.push(b"\x07\x08\x0c\n\r\t\x0b\\"["abfnrtv\\".find(kind)?]),
        }
    }
    bytes.extend(rest.bytes());
    Some(String::from_utf8_lossy(&bytes).into_owned())
}
