//! Parses groups, flags, repetitions and assertions, without recursion.

use std::borrow::Cow;

use super::Error;
use super::set::CharSet;

/// Go's limit on a repetition count, and on the product of nested counts.
const MAX_REPEAT: usize = 1000;

/// Go's limit on nesting.
const MAX_DEPTH: usize = 1000;

/// Tokens and class ranges in one pattern. Three bytes such as `\pL` expand to 700 ranges, so the pattern's length is not a useful bound.
const MAX_WORK: usize = 100_000;

/// Class ranges that cost as much to compile as one state of the automaton.
const RANGES_PER_UNIT: usize = 8;

pub enum Token {
    /// An operator or assertion in the syntax of the `regex` crate.
    Syntax(Cow<'static, str>),
    /// Matches one character.
    Set(CharSet),
}

impl Token {
    pub fn as_set(&self) -> Option<&CharSet> {
        match self {
            Self::Set(set) => Some(set),
            Self::Syntax(_) => None,
        }
    }
}

pub struct Parsed {
    pub tokens: Vec<Token>,
    /// See [`super::Pattern::size`].
    pub size: usize,
}

#[derive(Clone, Copy, Default)]
pub struct Flags {
    pub ignore_case: bool,
    multiline: bool,
    dot_matches_newline: bool,
    ungreedy: bool,
}

/// How much an expression grows when its repetitions are written out.
#[derive(Clone, Copy, Default)]
struct Extent {
    atoms: usize,
    /// The largest product of nested repetition counts.
    copies: usize,
}

/// A group that is still open, or the whole pattern.
#[derive(Default)]
struct Group {
    flags: Flags,
    finished: Extent,
    /// What a repetition operator would apply to.
    operand: Option<Extent>,
}

impl Group {
    fn finish_operand(&mut self) -> Extent {
        let operand = self.operand.take().unwrap_or_default();
        self.finished = Extent { atoms: self.finished.atoms + operand.atoms, copies: self.finished.copies.max(operand.copies) };
        self.finished
    }
}

#[derive(Default)]
pub struct Parser<'a> {
    pattern: &'a str,
    pub rest: &'a str,
    /// Set once a search for `:]` has failed, so that it is not repeated.
    pub no_posix_class_left: bool,
    tokens: Vec<Token>,
    group: Group,
    enclosing: Vec<Group>,
    work: usize,
}

pub fn parse(pattern: &str) -> Result<Parsed, Error> {
    let mut parser = Parser { pattern, rest: pattern, ..Parser::default() };
    let mut previous_repetition = None;
    while !parser.rest.is_empty() {
        let start = parser.rest;
        if let Some(counts) = parser.repetition_counts() {
            parser.repeat(counts, start, previous_repetition)?;
            previous_repetition = Some(start);
        } else {
            parser.element()?;
            previous_repetition = None;
        }
    }
    if !parser.enclosing.is_empty() {
        return Err(Error::new("missing closing )", pattern));
    }
    Ok(Parsed { size: parser.group.finish_operand().atoms + parser.work / RANGES_PER_UNIT, tokens: parser.tokens })
}

impl<'a> Parser<'a> {
    pub fn flags(&self) -> Flags {
        self.group.flags
    }

    pub fn eat(&mut self, prefix: &str) -> bool {
        self.rest.strip_prefix(prefix).map(|rest| self.rest = rest).is_some()
    }

    pub fn next_char(&mut self) -> Option<char> {
        let c = self.rest.chars().next()?;
        self.rest = &self.rest[c.len_utf8()..];
        Some(c)
    }

    /// Consumes the input up to and including `end`, and returns the part before it.
    pub fn take_until(&mut self, end: &str) -> Option<&'a str> {
        let (taken, rest) = self.rest.split_once(end)?;
        self.rest = rest;
        Some(taken)
    }

    /// An error that quotes what was consumed since the remaining input was `start`.
    pub fn error_since(&self, start: &str, problem: &'static str) -> Error {
        Error::new(problem, &start[..start.len() - self.rest.len()])
    }

    pub fn charge(&mut self, work: usize) -> Result<(), Error> {
        self.work += work;
        if self.work > MAX_WORK { Err(Error::new(Error::TOO_LARGE, self.pattern)) } else { Ok(()) }
    }

    fn emit(&mut self, token: Token) -> Result<(), Error> {
        self.tokens.push(token);
        self.charge(1)
    }

    fn atom(&mut self, token: Token) -> Result<(), Error> {
        self.group.finish_operand();
        self.group.operand = Some(Extent { atoms: 1, copies: 1 });
        self.emit(token)
    }

    fn literal(&mut self, point: u32) -> Result<(), Error> {
        let set = self.with_cases(CharSet::new(vec![(point, point)]))?;
        self.atom(Token::Set(set))
    }

    /// Parses anything but a repetition operator.
    fn element(&mut self) -> Result<(), Error> {
        let start = self.rest;
        if let Some(assertion) = self.assertion() {
            return self.atom(Token::Syntax(assertion.into()));
        }
        if let Some(set) = self.class_escape()? {
            return self.atom(Token::Set(set));
        }
        if self.eat(r"\Q") {
            let quoted = self.take_until(r"\E").unwrap_or_else(|| std::mem::take(&mut self.rest));
            return quoted.chars().try_for_each(|c| self.literal(c.into()));
        }
        match self.next_char() {
            Some('(') if self.eat("?") => self.extended_group(start),
            Some('(') => self.open_group(self.flags()),
            Some(')') => self.close_group(),
            Some('|') => {
                self.group.finish_operand();
                self.group.finished.atoms += 1;
                self.emit(Token::Syntax("|".into()))
            }
            Some('.') => {
                let excluded = if self.flags().dot_matches_newline { Vec::new() } else { vec![('\n'.into(), '\n'.into())] };
                self.atom(Token::Set(CharSet::new(excluded).negated_if(true)))
            }
            Some('[') => self.bracketed_class(start).and_then(|set| self.atom(Token::Set(set))),
            Some('\\') => self.escaped_char(start).and_then(|point| self.literal(point)),
            Some(c) => self.literal(c.into()),
            None => Ok(()),
        }
    }

    fn assertion(&mut self) -> Option<&'static str> {
        let (begin, end) = if self.flags().multiline { ("(?m:^)", "(?m:$)") } else { ("^", "$") };
        let assertions = [("^", begin), ("$", end), (r"\A", "^"), (r"\z", "$"), (r"\b", r"(?-u:\b)"), (r"\B", r"(?-u:\B)")];
        assertions.into_iter().find(|(go, _)| self.eat(go)).map(|(_, translated)| translated)
    }

    fn open_group(&mut self, flags: Flags) -> Result<(), Error> {
        if self.enclosing.len() >= MAX_DEPTH {
            return Err(Error::new(Error::TOO_DEEP, self.pattern));
        }
        self.group.finish_operand();
        self.enclosing.push(std::mem::replace(&mut self.group, Group { flags, ..Group::default() }));
        self.emit(Token::Syntax("(?:".into()))
    }

    fn close_group(&mut self) -> Result<(), Error> {
        let extent = self.group.finish_operand();
        self.group = self.enclosing.pop().ok_or_else(|| Error::new("unexpected )", self.pattern))?;
        self.group.operand = Some(extent);
        self.emit(Token::Syntax(")".into()))
    }

    /// Parses what follows `(?`: a group name, or flags.
    fn extended_group(&mut self, start: &str) -> Result<(), Error> {
        const INVALID_NAME: &str = "invalid named capture";
        if !matches!(self.rest, "P<" | "<") && (self.eat("P<") || self.eat("<")) {
            let name = self.take_until(">").ok_or_else(|| Error::new(INVALID_NAME, start))?;
            let valid = !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
            return if valid { self.open_group(self.flags()) } else { Err(self.error_since(start, INVALID_NAME)) };
        }
        let mut flags = self.flags();
        let mut enable = true;
        let mut previous = None;
        loop {
            let current = self.next_char();
            match current {
                Some('i') => flags.ignore_case = enable,
                Some('m') => flags.multiline = enable,
                Some('s') => flags.dot_matches_newline = enable,
                Some('U') => flags.ungreedy = enable,
                Some('-') if enable => enable = false,
                Some(':') if previous != Some('-') => return self.open_group(flags),
                Some(')') if previous != Some('-') => {
                    self.group.flags = flags;
                    return Ok(());
                }
                _ => return Err(self.error_since(start, "invalid or unsupported Perl syntax")),
            }
            previous = current;
        }
    }

    /// Consumes a repetition operator and returns its minimum and maximum. A `{` that starts none is left to be read as a literal.
    fn repetition_counts(&mut self) -> Option<(usize, Option<usize>)> {
        let simple = [("*", (0, None)), ("+", (1, None)), ("?", (0, Some(1)))];
        if let Some((_, counts)) = simple.into_iter().find(|(operator, _)| self.eat(operator)) {
            return Some(counts);
        }
        let inside = self.rest.strip_prefix('{')?;
        let (inside, rest) = inside.split_at(inside.find(|c: char| !c.is_ascii_digit() && c != ',')?);
        let counts = match inside.split_once(',') {
            None => (count(inside)?, count(inside)),
            Some((min, "")) => (count(min)?, None),
            Some((min, max)) => (count(min)?, Some(count(max)?)),
        };
        self.rest = rest.strip_prefix('}')?;
        Some(counts)
    }

    fn repeat(&mut self, (min, max): (usize, Option<usize>), start: &str, previous: Option<&str>) -> Result<(), Error> {
        const INVALID_COUNT: &str = "invalid repeat count";
        let copies = max.unwrap_or(min.max(1));
        if copies > MAX_REPEAT || copies < min {
            return Err(self.error_since(start, INVALID_COUNT));
        }
        let lazy = if self.eat("?") == self.flags().ungreedy { "" } else { "?" };
        if let Some(previous) = previous {
            return Err(self.error_since(previous, "invalid nested repetition operator"));
        }
        let operand = self.group.operand.ok_or_else(|| self.error_since(start, "missing argument to repetition operator"))?;
        let repeated = Extent { atoms: operand.atoms * copies + 1, copies: operand.copies.max(1) * copies };
        if repeated.copies > MAX_REPEAT {
            return Err(self.error_since(start, INVALID_COUNT));
        }
        self.group.operand = Some(repeated);
        // Always with braces: in `a*(?i)?` the second operator must not turn into the first one's lazy mark.
        let max = max.map(|max| max.to_string()).unwrap_or_default();
        self.emit(Token::Syntax(format!("{{{min},{max}}}{lazy}").into()))
    }
}

/// A decimal number without leading zeros; saturates.
fn count(digits: &str) -> Option<usize> {
    let valid = digits == "0" || (!digits.is_empty() && !digits.starts_with('0') && !digits.contains(','));
    valid.then(|| digits.parse().unwrap_or(usize::MAX))
}
