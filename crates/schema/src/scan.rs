//! Reads stored JSON without building a tree.
//!
//! A [`Scanner`] has two kinds of methods. The public ones find their way through JSON that is known to be valid: they skip what the caller does not
//! want and do not check it. On other bytes they return `None` or a wrong answer, and never panic. The transcoder's methods read values only in the
//! spelling that serde_json writes, and return `None` for any other.

mod search;

use serde_json::{Number, Value};

use search::{find_closing_bracket, find_quote_or_backslash};

/// A string: a slice of the input, or a range of the scratch buffer if it had to be decoded.
#[derive(Clone, Copy)]
pub(crate) enum Text<'a> {
    Borrowed(&'a [u8]),
    Scratch { start: u32, end: u32 },
}

impl Text<'_> {
    /// The bytes that `write` appends to `scratch`.
    pub(crate) fn appended(scratch: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>) -> Option<()>) -> Option<Self> {
        let start = u32::try_from(scratch.len()).ok()?;
        write(scratch)?;
        Some(Self::Scratch { start, end: u32::try_from(scratch.len()).ok()? })
    }

    #[inline]
    pub(crate) fn len(self) -> usize {
        match self {
            Self::Borrowed(bytes) => bytes.len(),
            Self::Scratch { start, end } => (end - start) as usize,
        }
    }
}

/// What gives JSON its structure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Token<'a> {
    /// A key or a string as it is written, without its quotes.
    String(&'a [u8]),
    /// A bracket, a brace or a comma.
    Mark(u8),
}

/// A position in compact JSON. It may start inside an object, as a stored value does.
pub struct Scanner<'a> {
    rest: &'a [u8],
    len: usize,
}

impl<'a> Scanner<'a> {
    #[inline]
    pub fn new(json: &'a [u8]) -> Self {
        Self { rest: json, len: json.len() }
    }

    /// Checks in one vectorized pass that the input is UTF-8 without control characters, so that strings need no check of their own.
    pub(crate) fn checked(json: &'a [u8]) -> Option<Self> {
        let is_printable_ascii = json.iter().fold(0, |highest, byte| byte.wrapping_sub(b' ').max(highest)) < 0x80 - b' ';
        let is_valid = is_printable_ascii || (json.iter().fold(u8::MAX, |lowest, byte| lowest.min(*byte)) >= b' ' && str::from_utf8(json).is_ok());
        is_valid.then_some(Self::new(json))
    }

    /// The number of bytes consumed.
    #[inline]
    pub fn position(&self) -> usize {
        self.len - self.rest.len()
    }

    #[inline]
    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }

    #[inline]
    pub fn is_at_end(&self) -> bool {
        self.rest.is_empty()
    }

    #[inline]
    pub(crate) fn peek(&self) -> Option<u8> {
        self.rest.first().copied()
    }

    /// Consumes `byte` if it comes next.
    #[inline]
    pub fn eat(&mut self, byte: u8) -> bool {
        self.eat_word(&[byte])
    }

    /// Consumes `word` if it comes next.
    #[inline]
    pub(crate) fn eat_word(&mut self, word: &[u8]) -> bool {
        self.rest.strip_prefix(word).map(|rest| self.rest = rest).is_some()
    }

    #[inline]
    pub(crate) fn eat_null(&mut self) -> bool {
        self.eat_word(b"null")
    }

    /// Steps through an object or an array: consumes the comma before the next element, or the bracket `close`.
    #[inline]
    pub fn has_next(&mut self, close: u8, is_first: &mut bool) -> Option<bool> {
        if self.eat(close) {
            return Some(false);
        }
        (std::mem::take(is_first) || self.eat(b',')).then_some(true)
    }

    /// Reads the next token, and skips the colons, numbers and literals before it.
    #[inline]
    pub fn token(&mut self) -> Option<Token<'a>> {
        loop {
            let (&byte, after) = self.rest.split_first()?;
            self.rest = after;
            match byte {
                b'{' | b'}' | b'[' | b']' | b',' => return Some(Token::Mark(byte)),
                b'"' => loop {
                    self.run()?;
                    if self.eat(b'"') {
                        return Some(Token::String(&after[..after.len() - self.rest.len() - 1]));
                    }
                    self.rest = self.rest.get(2..)?;
                },
                _ => {}
            }
        }
    }

    /// Skips the rest of a member or an item, and returns it. The comma or bracket after it stays unread.
    #[inline]
    pub fn skip_element(&mut self) -> Option<&'a [u8]> {
        let start = self.rest;
        loop {
            match self.token()? {
                Token::Mark(b'{' | b'[') => self.skip_collection()?,
                Token::Mark(_) => break,
                Token::String(_) => {}
            }
        }
        let (element, rest) = start.split_at(start.len() - self.rest.len() - 1);
        self.rest = rest;
        Some(element)
    }

    /// Skips the rest of the open object or array, and its closing bracket.
    #[inline]
    pub fn skip_collection(&mut self) -> Option<()> {
        self.rest = &self.rest[find_closing_bracket(self.rest)? + 1..];
        Some(())
    }

    /// Skips members of the open object until one starts with `key`, such as `"labels":`, and consumes that. False if the object ends first.
    #[inline]
    pub fn seek(&mut self, key: &[u8]) -> Option<bool> {
        while !self.eat_word(key) {
            self.skip_element()?;
            if !self.eat(b',') {
                return Some(false);
            }
        }
        Some(true)
    }

    /// Parses the next value into a tree.
    pub fn value(&mut self) -> Option<Value> {
        let mut values = serde_json::Deserializer::from_slice(self.rest).into_iter();
        let value = values.next()?.ok()?;
        self.rest = &self.rest[values.byte_offset()..];
        Some(value)
    }

    pub(crate) fn boolean(&mut self) -> Option<bool> {
        if self.eat_word(b"true") { Some(true) } else { self.eat_word(b"false").then_some(false) }
    }

    /// Leaves a fraction or an exponent unread, so the caller fails at the next token.
    pub(crate) fn integer(&mut self) -> Option<i64> {
        let is_negative = self.eat(b'-');
        let digits = self.take_while(|byte| byte.is_ascii_digit());
        match digits {
            b"0" if !is_negative => return Some(0),
            [b'1'..=b'9', ..] => {}
            _ => return None,
        }
        let magnitude = digits.iter().try_fold(0_u64, |value, digit| value.checked_mul(10)?.checked_add(u64::from(digit - b'0')))?;
        if is_negative { 0_i64.checked_sub_unsigned(magnitude) } else { i64::try_from(magnitude).ok() }
    }

    pub(crate) fn number(&mut self) -> Option<Number> {
        let text = self.take_while(|byte| matches!(byte, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e'));
        let number: Number = serde_json::from_slice(text).ok()?;
        (!number.is_f64() || number.to_string().as_bytes() == text).then_some(number)
    }

    /// Reads a string. One with escapes is decoded into `scratch`.
    #[inline]
    pub(crate) fn string(&mut self, scratch: &mut Vec<u8>) -> Option<Text<'a>> {
        self.eat(b'"').then_some(())?;
        let run = self.run()?;
        if self.eat(b'"') { Some(Text::Borrowed(run)) } else { self.unescape(run, scratch) }
    }

    /// Reads a string of a type that never needs escapes, such as a time.
    #[inline]
    pub fn unescaped_string(&mut self) -> Option<&'a [u8]> {
        self.eat(b'"').then_some(())?;
        let run = self.run()?;
        self.eat(b'"').then_some(run)
    }

    /// Continues a string at its first backslash, which follows `head`.
    fn unescape(&mut self, head: &[u8], scratch: &mut Vec<u8>) -> Option<Text<'a>> {
        // Enough for this string and all later ones.
        scratch.reserve(head.len() + self.rest.len());
        Text::appended(scratch, |out| {
            out.extend_from_slice(head);
            while !self.eat(b'"') {
                out.push(self.escape()?);
                out.extend_from_slice(self.run()?);
            }
            Some(())
        })
    }

    fn escape(&mut self) -> Option<u8> {
        let (byte, rest) = match self.rest {
            [b'\\', byte @ (b'"' | b'\\'), rest @ ..] => (*byte, rest),
            [b'\\', b'n', rest @ ..] => (b'\n', rest),
            [b'\\', b't', rest @ ..] => (b'\t', rest),
            [b'\\', b'r', rest @ ..] => (b'\r', rest),
            [b'\\', b'b', rest @ ..] => (0x08, rest),
            [b'\\', b'f', rest @ ..] => (0x0c, rest),
            [b'\\', b'u', b'0', b'0', high @ (b'0' | b'1'), low @ (b'0'..=b'9' | b'a'..=b'f'), rest @ ..] => {
                let byte = (high - b'0') * 16 + char::from(*low).to_digit(16)? as u8;
                let has_short_escape = matches!(byte, b'\n' | b'\t' | b'\r' | 0x08 | 0x0c);
                ((!has_short_escape).then_some(byte)?, rest)
            }
            _ => return None,
        };
        self.rest = rest;
        Some(byte)
    }

    /// Consumes the bytes before the next quote or backslash.
    #[inline]
    fn run(&mut self) -> Option<&'a [u8]> {
        let (run, rest) = self.rest.split_at_checked(find_quote_or_backslash(self.rest)?)?;
        self.rest = rest;
        Some(run)
    }

    fn take_while(&mut self, wanted: impl Fn(u8) -> bool) -> &'a [u8] {
        let (taken, rest) = self.rest.split_at(self.rest.iter().take_while(|byte| wanted(**byte)).count());
        self.rest = rest;
        taken
    }
}
