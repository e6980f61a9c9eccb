//! Parses character classes and escapes.

use super::parse::Parser;
use super::set::{CharSet, MAX_CODE_POINT};
use super::{Error, unicode};

const INVALID_RANGE: &str = "invalid character class range";

/// Code points whose case folding costs as much as one token.
const FOLD_STEPS_PER_TOKEN: usize = 64;

/// Each class is a string of pairs: the first and the last character of a range.
const WORD: &str = "09AZ__az";
const PERL_CLASSES: [(&str, &str, &str); 3] = [(r"\d", r"\D", "09"), (r"\s", r"\S", "\t\n\x0c\r  "), (r"\w", r"\W", WORD)];
const POSIX_CLASSES: [(&str, &str); 14] = [
    ("alnum", "09AZaz"),
    ("alpha", "AZaz"),
    ("ascii", "\0\x7f"),
    ("blank", "\t\t  "),
    ("cntrl", "\0\x1f\x7f\x7f"),
    ("digit", "09"),
    ("graph", "!~"),
    ("lower", "az"),
    ("print", " ~"),
    ("punct", "!/:@[`{~"),
    ("space", "\t\r  "),
    ("upper", "AZ"),
    ("word", WORD),
    ("xdigit", "09AFaf"),
];

impl Parser<'_> {
    /// Applies the `i` flag.
    pub fn with_cases(&mut self, set: CharSet) -> Result<CharSet, Error> {
        if !self.flags().ignore_case {
            return Ok(set);
        }
        self.charge(set.fold_steps() / FOLD_STEPS_PER_TOKEN)?;
        Ok(set.folded())
    }

    /// Parses what follows `[`. `start` includes the bracket.
    pub fn bracketed_class(&mut self, start: &str) -> Result<CharSet, Error> {
        let negated = self.eat("^");
        let mut ranges = Vec::new();
        // The first item may be a literal `]`.
        loop {
            self.charge(1)?;
            ranges.extend_from_slice(self.class_item(start)?.ranges());
            if self.eat("]") {
                return Ok(CharSet::new(ranges).negated_if(negated));
            }
        }
    }

    fn class_item(&mut self, class: &str) -> Result<CharSet, Error> {
        if let Some(set) = self.posix_class()? {
            return Ok(set);
        }
        if let Some(set) = self.class_escape()? {
            return Ok(set);
        }
        let start = self.rest;
        let low = self.class_char(class)?;
        let high = if !self.rest.starts_with("-]") && self.eat("-") { self.class_char(class)? } else { low };
        if high < low {
            return Err(self.error_since(start, INVALID_RANGE));
        }
        self.with_cases(CharSet::new(vec![(low, high)]))
    }

    fn class_char(&mut self, class: &str) -> Result<u32, Error> {
        let start = self.rest;
        match self.next_char() {
            Some('\\') => self.escaped_char(start),
            Some(c) => Ok(c.into()),
            None => Err(Error::new("missing closing ]", class)),
        }
    }

    /// Parses `[:alpha:]` or `[:^alpha:]`, if that comes next.
    fn posix_class(&mut self) -> Result<Option<CharSet>, Error> {
        let start = self.rest;
        if self.no_posix_class_left || !self.eat("[:") {
            return Ok(None);
        }
        let negated = self.eat("^");
        let Some(name) = self.take_until(":]") else {
            self.no_posix_class_left = true;
            self.rest = start;
            return Ok(None);
        };
        let (_, pairs) = POSIX_CLASSES.into_iter().find(|(known, _)| *known == name).ok_or_else(|| self.error_since(start, INVALID_RANGE))?;
        self.ascii_class(pairs, negated).map(Some)
    }

    fn ascii_class(&mut self, pairs: &str, negated: bool) -> Result<CharSet, Error> {
        let ranges = pairs.as_bytes().chunks_exact(2).map(|pair| (pair[0].into(), pair[1].into()));
        Ok(self.with_cases(CharSet::new(ranges.collect()))?.negated_if(negated))
    }

    /// Parses an escape that stands for a class, such as `\d` or `\p{Greek}`, if that comes next.
    pub fn class_escape(&mut self) -> Result<Option<CharSet>, Error> {
        let start = self.rest;
        for (positive, negative, pairs) in PERL_CLASSES {
            if self.eat(positive) || self.eat(negative) {
                return self.ascii_class(pairs, start.starts_with(negative)).map(Some);
            }
        }
        if !self.eat(r"\p") && !self.eat(r"\P") {
            return Ok(None);
        }
        let name = match self.next_char() {
            Some('{') => self.take_until("}").ok_or_else(|| Error::new(INVALID_RANGE, start))?.to_owned(),
            letter => letter.into_iter().collect(),
        };
        let negated = start.starts_with(r"\P") != name.starts_with('^');
        let set = unicode::class(name.strip_prefix('^').unwrap_or(&name)).ok_or_else(|| self.error_since(start, INVALID_RANGE))?;
        self.charge(set.ranges().len())?;
        Ok(Some(self.with_cases(set)?.negated_if(negated)))
    }

    /// Parses what follows a backslash as one code point. `start` includes the backslash.
    pub fn escaped_char(&mut self, start: &str) -> Result<u32, Error> {
        let point = match self.next_char().ok_or_else(|| Error::new("trailing backslash at end of expression", ""))? {
            'a' => Some(0x07),
            't' => Some(0x09),
            'n' => Some(0x0a),
            'v' => Some(0x0b),
            'f' => Some(0x0c),
            'r' => Some(0x0d),
            'x' => self.hexadecimal(),
            first @ '0'..='7' => {
                let more = self.rest.chars().take(2).take_while(|c| c.is_digit(8)).count();
                self.rest = &self.rest[more..];
                // A single digit other than 0 would be a backreference.
                u32::from_str_radix(&start[1..2 + more], 8).ok().filter(|_| first == '0' || more > 0)
            }
            c => (c.is_ascii() && !c.is_ascii_alphanumeric()).then_some(c.into()),
        };
        point.ok_or_else(|| self.error_since(start, "invalid escape sequence"))
    }

    fn hexadecimal(&mut self) -> Option<u32> {
        if !self.eat("{") {
            let digits = [self.next_char()?, self.next_char()?];
            return Some(digits[0].to_digit(16)? * 16 + digits[1].to_digit(16)?);
        }
        let mut point = self.next_char()?.to_digit(16)?;
        while point <= MAX_CODE_POINT {
            if self.eat("}") {
                return Some(point);
            }
            point = point * 16 + self.next_char()?.to_digit(16)?;
        }
        None
    }
}
