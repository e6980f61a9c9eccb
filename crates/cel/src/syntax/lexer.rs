//! Splits an expression into tokens: <https://github.com/google/cel-spec/blob/master/doc/langdef.md#syntax>.

use super::Issue;
use crate::value::Value;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    Ident,
    /// A field name in backquotes.
    QuotedIdent,
    Int,
    Uint,
    Double,
    /// A string or bytes literal.
    Quoted,
    /// An operator, a bracket or a keyword.
    Symbol,
    End,
}

#[derive(Clone, Copy, Debug)]
pub struct Token<'s> {
    pub class: Class,
    pub text: &'s str,
    pub offset: u32,
}

/// The last token is always [`Class::End`].
pub fn tokenize(source: &str) -> Result<Vec<Token<'_>>, Issue> {
    let mut tokens = Vec::new();
    let mut rest = source;
    loop {
        rest = rest.trim_ascii_start();
        let offset = (source.len() - rest.len()) as u32;
        if rest.is_empty() {
            tokens.push(Token { class: Class::End, text: "<EOF>", offset });
            return Ok(tokens);
        }
        if rest.starts_with("//") {
            rest = rest.trim_start_matches(|c| c != '\n');
            continue;
        }
        let (class, length) = scan(rest).map_err(|text| unrecognized(offset, text))?;
        tokens.push(Token { class, text: &rest[..length], offset });
        rest = &rest[length..];
    }
}

fn unrecognized(offset: u32, text: &str) -> Issue {
    Issue::new(offset, format!("Syntax error: token recognition error at: '{text}'"))
}

/// The class and length of the first token, or the input that is not a token.
fn scan(input: &str) -> Result<(Class, usize), &str> {
    let bytes = input.as_bytes();
    if let Some(quoting) = Quoting::of(input) {
        return quoting.length(input).map(|length| (Class::Quoted, length));
    }
    match bytes {
        [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => Ok(number(bytes)),
        [b'a'..=b'z' | b'A'..=b'Z' | b'_', ..] => {
            let end = skip(bytes, 0, |byte| byte.is_ascii_alphanumeric() || *byte == b'_');
            let is_keyword = matches!(&input[..end], "true" | "false" | "null" | "in");
            Ok((if is_keyword { Class::Symbol } else { Class::Ident }, end))
        }
        [b'`', ..] => {
            let end = skip(bytes, 1, |byte| byte.is_ascii_alphanumeric() || b"_.-/ ".contains(byte));
            if end > 1 && bytes.get(end) == Some(&b'`') { Ok((Class::QuotedIdent, end + 1)) } else { Err(&input[..end]) }
        }
        [b'=' | b'!' | b'<' | b'>', b'=', ..] | [b'&', b'&', ..] | [b'|', b'|', ..] => Ok((Class::Symbol, 2)),
        [byte, ..] if b"<>[]{}().,-!?:+*/%".contains(byte) => Ok((Class::Symbol, 1)),
        _ => Err(&input[..input.ceil_char_boundary(1)]),
    }
}

fn skip(bytes: &[u8], from: usize, accept: fn(&u8) -> bool) -> usize {
    from + bytes[from..].iter().take_while(|byte| accept(byte)).count()
}

fn number(bytes: &[u8]) -> (Class, usize) {
    let integer = |end: usize| if matches!(bytes.get(end), Some(b'u' | b'U')) { (Class::Uint, end + 1) } else { (Class::Int, end) };
    if matches!(bytes, [b'0', b'x' | b'X', digit, ..] if digit.is_ascii_hexdigit()) {
        return integer(skip(bytes, 2, u8::is_ascii_hexdigit));
    }
    let whole = skip(bytes, 0, u8::is_ascii_digit);
    let mut end = whole;
    if let [b'.', b'0'..=b'9', ..] = bytes[end..] {
        end = skip(bytes, end + 1, u8::is_ascii_digit);
    }
    if let [b'e' | b'E', b'0'..=b'9', ..] | [b'e' | b'E', b'+' | b'-', b'0'..=b'9', ..] = bytes[end..] {
        end = skip(bytes, end + 2, u8::is_ascii_digit);
    }
    if end == whole { integer(end) } else { (Class::Double, end) }
}

/// How a string or bytes literal opens.
struct Quoting {
    bytes: bool,
    raw: bool,
    delimiter: &'static str,
    /// Offset of the content.
    start: usize,
}

impl Quoting {
    fn of(input: &str) -> Option<Self> {
        let (bytes, raw) = match input.as_bytes() {
            [b'b' | b'B', b'r' | b'R', ..] | [b'r' | b'R', b'b' | b'B', ..] => (true, true),
            [b'b' | b'B', ..] => (true, false),
            [b'r' | b'R', ..] => (false, true),
            _ => (false, false),
        };
        let prefix = usize::from(bytes) + usize::from(raw);
        let delimiter = ["'''", "\"\"\"", "'", "\""].into_iter().find(|delimiter| input[prefix..].starts_with(delimiter))?;
        Some(Self { bytes, raw, delimiter, start: prefix + delimiter.len() })
    }

    fn length<'s>(&self, input: &'s str) -> Result<usize, &'s str> {
        let bytes = input.as_bytes();
        let mut at = self.start;
        while let Some(byte) = bytes.get(at) {
            match byte {
                b'\\' if !self.raw => at += 2,
                b'\n' | b'\r' if self.delimiter.len() == 1 => return Err(&input[..at]),
                _ if bytes[at..].starts_with(self.delimiter.as_bytes()) => return Ok(at + self.delimiter.len()),
                _ => at += 1,
            }
        }
        Err(input)
    }
}

impl Token<'_> {
    /// The value of a number. The sign is part of it, because the magnitude of the lowest int is not an int.
    pub fn number(&self, negative: bool) -> Result<Value<'static>, Issue> {
        let digits = self.text.trim_end_matches(['u', 'U']);
        let magnitude = match digits.split_once(['x', 'X']) {
            Some((_, hex)) => u64::from_str_radix(hex, 16).ok(),
            None => digits.parse().ok(),
        };
        let sign: i8 = if negative { -1 } else { 1 };
        let (name, value) = match self.class {
            Class::Uint => ("uint", magnitude.map(Value::Uint)),
            Class::Int => ("int", magnitude.and_then(|magnitude| i64::try_from(i128::from(magnitude) * i128::from(sign)).ok()).map(Value::Int)),
            _ => ("double", digits.parse::<f64>().ok().filter(|double| double.is_finite()).map(|double| Value::Double(double * f64::from(sign)))),
        };
        value.ok_or_else(|| Issue::new(self.offset, format!("invalid {name} literal")))
    }

    /// The value of a string or bytes literal.
    pub fn unquote(&self) -> Result<Value<'static>, Issue> {
        let invalid = || unrecognized(self.offset, self.text);
        let quoting = Quoting::of(self.text).ok_or_else(invalid)?;
        let content = self.text[quoting.start..self.text.len() - quoting.delimiter.len()].replace("\r\n", "\n").replace('\r', "\n");
        let bytes = if quoting.raw { content.into_bytes() } else { unescape(&content, quoting.bytes).ok_or_else(invalid)? };
        if quoting.bytes { Ok(Value::Bytes(bytes.into())) } else { String::from_utf8(bytes).map(Value::text).map_err(|_| invalid()) }
    }
}

fn unescape(mut rest: &str, is_bytes: bool) -> Option<Vec<u8>> {
    let mut out = Vec::with_capacity(rest.len());
    while let Some((plain, escape)) = rest.split_once('\\') {
        out.extend(plain.bytes());
        let digits = |from: usize, to: usize, radix: u32| {
            let code = escape.get(from..to)?.chars().try_fold(0, |code, digit| Some(code * radix + digit.to_digit(radix)?))?;
            Some((code, to))
        };
        let (code, length) = match escape.chars().next()? {
            'x' | 'X' => digits(1, 3, 16)?,
            'u' if !is_bytes => digits(1, 5, 16)?,
            'U' if !is_bytes => digits(1, 9, 16)?,
            '0'..='3' => digits(0, 3, 8)?,
            itself @ ('"' | '\'' | '\\' | '?' | '`') => (u32::from(itself), 1),
            // These letters stand for the control characters 7 to 13.
            letter => (7 + "abtnvfr".find(letter)? as u32, 1),
        };
        if is_bytes {
            out.push(u8::try_from(code).ok()?);
        } else {
            out.extend(char::from_u32(code)?.encode_utf8(&mut [0; 4]).bytes());
        }
        rest = &escape[length..];
    }
    out.extend(rest.bytes());
    Some(out)
}
