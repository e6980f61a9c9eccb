//! Reads protobuf's text format without a schema.

/// A message or a scalar. Numbers and enum names keep their spelling.
#[derive(Debug, Default)]
pub struct Node {
    pub fields: Vec<(String, Node)>,
    pub bytes: Vec<u8>,
}

static EMPTY: Node = Node { fields: Vec::new(), bytes: Vec::new() };

impl Node {
    pub fn all<'n>(&'n self, name: &'static str) -> impl Iterator<Item = &'n Node> {
        self.fields.iter().filter(move |(known, _)| known == name).map(|(_, node)| node)
    }

    pub fn has(&self, name: &'static str) -> bool {
        self.all(name).next().is_some()
    }

    /// An empty node if the field is missing.
    pub fn get(&self, name: &'static str) -> &Node {
        self.all(name).next().unwrap_or(&EMPTY)
    }

    /// The field that is set in a `oneof`.
    pub fn choice(&self) -> Option<(&str, &Node)> {
        self.fields.first().map(|(name, node)| (name.as_str(), node))
    }

    pub fn text(&self) -> &str {
        str::from_utf8(&self.bytes).unwrap_or_default()
    }
}

pub fn parse(source: &str) -> Result<Node, String> {
    let mut reader = Reader(source);
    let root = reader.message().filter(|_| reader.0.is_empty());
    root.ok_or_else(|| format!("syntax error in line {}", source[..source.len() - reader.0.len()].lines().count()))
}

struct Reader<'s>(&'s str);

impl<'s> Reader<'s> {
    /// Skips comments and separators.
    fn peek(&mut self) -> Option<char> {
        loop {
            self.take(|c| c.is_whitespace() || ",;:".contains(c));
            if !self.0.starts_with('#') {
                return self.0.chars().next();
            }
            self.take(|c| c != '\n');
        }
    }

    fn take(&mut self, accept: impl Fn(char) -> bool) -> &'s str {
        let (taken, rest) = self.0.split_at(self.0.find(|c| !accept(c)).unwrap_or(self.0.len()));
        self.0 = rest;
        taken
    }

    fn advance(&mut self) -> Option<char> {
        let first = self.0.chars().next()?;
        self.0 = &self.0[first.len_utf8()..];
        Some(first)
    }

    fn word(&mut self, punctuation: &str) -> Option<&'s str> {
        Some(self.take(|c| c.is_alphanumeric() || punctuation.contains(c))).filter(|word| !word.is_empty())
    }

    fn message(&mut self) -> Option<Node> {
        let mut node = Node::default();
        while !matches!(self.peek(), None | Some('}' | '>')) {
            let name = self.word("_[]./")?;
            if self.peek()? != '[' {
                node.fields.push((name.to_owned(), self.value()?));
                continue;
            }
            self.advance();
            while self.peek()? != ']' {
                node.fields.push((name.to_owned(), self.value()?));
            }
            self.advance();
        }
        Some(node)
    }

    fn value(&mut self) -> Option<Node> {
        let mut node = Node::default();
        match self.peek()? {
            '{' | '<' => {
                self.advance();
                node = self.message()?;
                self.advance()?;
            }
            '"' | '\'' => {
                while matches!(self.peek(), Some('"' | '\'')) {
                    self.string(&mut node.bytes)?;
                }
            }
            _ => node.bytes = self.word("_+-.")?.into(),
        }
        Some(node)
    }

    fn string(&mut self, bytes: &mut Vec<u8>) -> Option<()> {
        let quote = self.advance()?;
        loop {
            bytes.extend(self.take(|c| c != quote && c != '\\').bytes());
            if self.advance()? == quote {
                return Some(());
            }
            if let Some(octal) = self.digits(8, 3) {
                bytes.push(octal as u8);
                continue;
            }
            match self.advance()? {
                'x' | 'X' => bytes.push(self.digits(16, 2)? as u8),
                'u' => bytes.extend(char::from_u32(self.digits(16, 4)?)?.to_string().bytes()),
                'U' => bytes.extend(char::from_u32(self.digits(16, 8)?)?.to_string().bytes()),
                other => bytes.push("abtnvfr".find(other).map_or(other as u8, |at| 7 + at as u8)),
            }
        }
    }

    fn digits(&mut self, radix: u32, limit: usize) -> Option<u32> {
        let (digits, rest) = self.0.split_at(self.0.chars().take(limit).take_while(|c| c.is_digit(radix)).count());
        self.0 = rest;
        u32::from_str_radix(digits, radix).ok()
    }
}
