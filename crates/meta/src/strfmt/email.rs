//! The format `email`: one address of RFC 5322, section 3.4, as Go's `mail.ParseAddress` accepts it.
//!
//! Each parser takes the input and returns what remains after its part, or `None` if the part is not there.

use std::net::IpAddr;

use super::identifiers::is_base64;
use super::is_hex;

const BLANKS: [char; 2] = [' ', '\t'];

/// `a@b`, `Name <a@b>`, or a group with one member: `Team: a@b;`.
pub fn is_email(text: &str) -> bool {
    let group = || comments(mailbox(phrase(text)?.strip_prefix(':')?)?)?.strip_prefix(';');
    mailbox(text).or_else(group).and_then(comments) == Some("")
}

fn blanks(text: &str) -> &str {
    text.trim_start_matches(BLANKS)
}

fn mailbox(text: &str) -> Option<&str> {
    let Some(rest) = address(text).map(blanks) else {
        return address(phrase(text).unwrap_or(blanks(text)).strip_prefix('<')?)?.strip_prefix('>');
    };
    // A comment after a bare address is the display name, so its encoded words must be readable.
    let name = comment(rest).map_or("", |after| &rest[1..rest.len() - after.len() - 1]);
    name.split(BLANKS).filter_map(encoded_word_charset).all(is_supported_charset).then_some(rest)
}

fn address(text: &str) -> Option<&str> {
    let text = blanks(text);
    let after_local = quoted(text).filter(|_| !text.starts_with("\"\"")).or_else(|| dot_atom(text))?;
    let domain = blanks(after_local.strip_prefix('@')?);
    match domain.strip_prefix('[') {
        Some(literal) => literal.split_once(']').filter(|(ip, _)| ip.parse::<IpAddr>().is_ok()).map(|(_, rest)| rest),
        None => dot_atom(domain),
    }
}

/// A display name. Comments may follow once there has been a word that is not encoded.
fn phrase(text: &str) -> Option<&str> {
    let mut rest = blanks(text);
    let mut has_word = false;
    let mut has_plain_word = false;
    while let Some(after) = quoted(rest).or_else(|| atom(rest)) {
        match encoded_word_charset(&rest[..rest.len() - after.len()]) {
            Some(charset) if !is_supported_charset(charset) => return has_word.then(|| blanks(after)),
            Some(_) => {}
            None => has_plain_word = true,
        }
        has_word = true;
        rest = if has_plain_word { comments(after)? } else { blanks(after) };
    }
    has_word.then_some(rest)
}

fn atom(text: &str) -> Option<&str> {
    let rest = text.trim_start_matches(|c: char| !c.is_ascii_control() && !" ()<>[]:;@\\,\"".contains(c));
    (rest.len() < text.len()).then_some(rest)
}

fn dot_atom(text: &str) -> Option<&str> {
    atom(text).filter(|rest| !text[..text.len() - rest.len()].split('.').any(str::is_empty))
}

fn quoted(text: &str) -> Option<&str> {
    let mut characters = text.strip_prefix('"')?.chars();
    loop {
        let c = match characters.next()? {
            '"' => return Some(characters.as_str()),
            '\\' => characters.next()?,
            c => c,
        };
        if c.is_ascii_control() && c != '\t' {
            return None;
        }
    }
}

/// Any number of comments and blanks.
fn comments(text: &str) -> Option<&str> {
    let mut rest = blanks(text);
    while rest.starts_with('(') {
        rest = blanks(comment(rest)?);
    }
    Some(rest)
}

fn comment(text: &str) -> Option<&str> {
    let mut characters = text.strip_prefix('(')?.chars();
    let mut depth = 1usize;
    while depth > 0 {
        match characters.next()? {
            '(' => depth += 1,
            ')' => depth -= 1,
            '\\' => _ = characters.next(),
            _ => {}
        }
    }
    Some(characters.as_str())
}

/// The character set of a well-formed encoded word of RFC 2047, such as `=?utf-8?q?J=C3=B6rg?=`.
fn encoded_word_charset(word: &str) -> Option<&str> {
    let (charset, rest) = word.strip_prefix("=?")?.strip_suffix("?=")?.split_once('?')?;
    let well_formed = match rest.split_once('?')? {
        ("b" | "B", data) => data.is_empty() || is_base64(data),
        ("q" | "Q", data) => {
            data.is_ascii() && !data.contains('?') && data.split('=').skip(1).all(|rest| rest.get(..2).is_some_and(|digits| is_hex(digits, 2)))
        }
        _ => false,
    };
    (well_formed && !charset.is_empty()).then_some(charset)
}

fn is_supported_charset(charset: &str) -> bool {
    ["utf-8", "iso-8859-1", "us-ascii"].iter().any(|known| known.eq_ignore_ascii_case(charset))
}
