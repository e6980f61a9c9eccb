//! The white space of JSON responses: a final newline, and indentation for people.
//!
//! Indentation works on the encoded bytes as the client reads them, because it can make a deeply
//! nested object a hundred times larger.

use bytes::{Buf, Bytes};
use wheelhouse_runtime::budget::Account;

use crate::body::Body;
use crate::request::query::Query;

/// An indented piece ends once it has this size.
const PIECE_BYTES: usize = 32 * 1024;

/// Whether to indent. Without `?pretty`, Kubernetes does so for command-line tools and browsers.
pub fn is_pretty(query: &Query, user_agent: &str) -> bool {
    match query.text("pretty") {
        "" => user_agent.starts_with("curl") || user_agent.starts_with("Wget") || user_agent.starts_with("Mozilla/5.0"),
        value => matches!(value, "1" | "t" | "T" | "true" | "TRUE" | "True"),
    }
}

/// Ends a complete body with a newline. Lists and stored objects bring their own.
pub fn end_line(body: &mut Body) {
    if let Some(bytes) = body.as_bytes().filter(|bytes| bytes.last() == Some(&b'}')) {
        *body = [bytes, b"\n"].concat().into();
    }
}

/// Indents a body that is not a stream. `account` pays for the original until it has been read.
pub fn indent(body: &mut Body, account: &Account) {
    *body = match std::mem::replace(body, Body::empty()).into_bytes().map_err(Body::into_pieces) {
        Ok(bytes) => Body::pieces(indented(std::iter::once(account.charge(bytes.len()).hold(bytes)))),
        Err(Ok(pieces)) => Body::pieces(indented(pieces)),
        Err(Err(stream)) => stream,
    };
}

fn indented(mut pieces: impl Iterator<Item = Bytes>) -> impl Iterator<Item = Bytes> {
    let (mut indenter, mut rest) = (Indenter::default(), Bytes::new());
    std::iter::from_fn(move || {
        if rest.is_empty() {
            rest = pieces.next()?;
        }
        let mut out = Vec::new();
        while !rest.is_empty() && out.len() < PIECE_BYTES {
            indenter.push(rest.get_u8(), &mut out);
        }
        Some(Bytes::from(out))
    })
}

#[derive(Default)]
struct Indenter {
    depth: usize,
    state: State,
}

#[derive(Clone, Copy, Default)]
enum State {
    #[default]
    BetweenTokens,
    /// After an opening bracket. An empty object or list stays on one line.
    Opened,
    InString,
    /// After a backslash in a string.
    Escaped,
}

impl Indenter {
    fn push(&mut self, byte: u8, out: &mut Vec<u8>) {
        self.state = match (self.state, byte) {
            (State::InString, b'"') => State::BetweenTokens,
            (State::InString, b'\\') => State::Escaped,
            (State::InString | State::Escaped, _) => State::InString,
            _ if byte.is_ascii_whitespace() && self.depth > 0 => return,
            (State::Opened, b'}' | b']') => {
                self.depth -= 1;
                State::BetweenTokens
            }
            (State::Opened, _) => {
                self.new_line(out);
                self.state = State::BetweenTokens;
                return self.push(byte, out);
            }
            (_, b'}' | b']') => {
                self.depth = self.depth.saturating_sub(1);
                self.new_line(out);
                State::BetweenTokens
            }
            (_, b'{' | b'[') => {
                self.depth += 1;
                State::Opened
            }
            (_, b',') => {
                out.push(byte);
                return self.new_line(out);
            }
            (_, b':') => return out.extend_from_slice(b": "),
            (_, b'"') => State::InString,
            _ => State::BetweenTokens,
        };
        out.push(byte);
    }

    fn new_line(&self, out: &mut Vec<u8>) {
        out.push(b'\n');
        out.resize(out.len() + 2 * self.depth, b' ');
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn indentation_does_not_depend_on_where_pieces_end() {
        let value = json!({"a": [1, {}, [], [[null]], {"b": true}], "c\\": "\"{[, :é\\", "d": ""});
        for text in [format!("{value}\n"), format!("{value:#}\n")] {
            for size in 1..=text.len() {
                let out: Vec<u8> = indented(text.as_bytes().chunks(size).map(Bytes::copy_from_slice)).flatten().collect();
                assert_eq!(String::from_utf8(out).unwrap(), format!("{value:#}\n"));
            }
        }
    }

    #[test]
    fn deep_nesting_does_not_enlarge_pieces() {
        let text = format!("{}{}1{}", "[".repeat(100), "1,".repeat(1000), "]".repeat(100));
        assert!(indented(std::iter::once(Bytes::from(text))).all(|piece| piece.len() < PIECE_BYTES + 256));
    }

    #[test]
    fn the_parameter_overrides_the_user_agent() {
        let cases = [("", "curl/8"), ("pretty=1", "kubectl"), ("", "kubectl"), ("pretty=false", "curl/8"), ("pretty=yes", "curl/8")];
        assert_eq!(cases.map(|(query, agent)| is_pretty(&Query::parse(query), agent)), [true, true, false, false, false]);
    }
}
