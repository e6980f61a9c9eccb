//! Regular expressions in the syntax of Go's `regexp` (<https://pkg.go.dev/regexp/syntax>, Go 1.26), run by the `regex` crate.
//!
//! ```text
//! Go pattern --parse--> operators and character sets --render--> pattern for the `regex` crate
//! ```
//!
//! The two dialects look alike and differ in many places: Go's `\w`, `\d`, `\s` and `\b` are ASCII, a stray `{` is a literal, and classes
//! neither nest nor intersect. So no part of a pattern is passed through: flags are resolved and every class is written out as ranges.

mod alphabet;
mod class;
mod parse;
mod set;
#[cfg(test)]
mod tests;
mod unicode;

use regex::{Regex, RegexBuilder};

use alphabet::Alphabet;
use parse::Token;

/// Bytes of one compiled automaton: enough for about ten classes that each repeat 1,000 times.
const MAX_COMPILED_BYTES: usize = 2 << 20;

/// Why a pattern is invalid. It displays as Go's message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("error parsing regexp: {problem}: `{fragment}`")]
pub struct Error {
    problem: &'static str,
    fragment: String,
}

impl Error {
    const TOO_LARGE: &str = "expression too large";
    const TOO_DEEP: &str = "expression nests too deeply";

    fn new(problem: &'static str, fragment: &str) -> Self {
        Self { problem, fragment: fragment.to_owned() }
    }
}

/// Translates a Go pattern into one for [`regex::Regex`] that finds the same matches. Groups become non-capturing.
///
/// Fails for a pattern that Go refuses, and for one of more than about 100,000 characters and class ranges.
pub fn translate(pattern: &str) -> Result<String, Error> {
    Ok(render(&parse::parse(pattern)?.tokens, None))
}

/// A compiled Go pattern that only tests for a match. Unlike a compiled [`translate`] result, it stays small for `\pL{1,256}`.
#[derive(Clone, Debug)]
pub struct Pattern {
    regex: Regex,
    alphabet: Option<Alphabet>,
    size: usize,
}

impl Pattern {
    /// Fails as [`translate`] does, and for an automaton above 2 MiB or more than 250 levels of groups and operators.
    pub fn new(pattern: &str) -> Result<Self, Error> {
        let parsed = parse::parse(pattern)?;
        let alphabet = Alphabet::new(parsed.tokens.iter().filter_map(Token::as_set));
        match RegexBuilder::new(&render(&parsed.tokens, alphabet.as_ref())).size_limit(MAX_COMPILED_BYTES).build() {
            Ok(regex) => Ok(Self { regex, alphabet, size: parsed.size }),
            // The translation is well-formed, so the nesting limit is the only possible syntax error.
            Err(regex::Error::Syntax(_)) => Err(Error::new(Error::TOO_DEEP, pattern)),
            Err(_) => Err(Error::new(Error::TOO_LARGE, pattern)),
        }
    }

    /// Whether the pattern matches anywhere in `text`.
    pub fn is_match(&self, text: &str) -> bool {
        match &self.alphabet {
            Some(alphabet) if !text.is_ascii() => self.regex.is_match(&alphabet.encode(text)),
            _ => self.regex.is_match(text),
        }
    }

    /// A measure of the time and memory that compiling takes: about one unit for each character or class, with repetitions written out.
    pub fn size(&self) -> usize {
        self.size
    }
}

fn render(tokens: &[Token], alphabet: Option<&Alphabet>) -> String {
    let mut out = String::new();
    for token in tokens {
        match (token, alphabet) {
            (Token::Syntax(text), _) => out.push_str(text),
            (Token::Set(set), Some(alphabet)) => alphabet.encode_set(set).render(&mut out),
            (Token::Set(set), None) => set.render(&mut out),
        }
    }
    out
}
