//! A precedence-climbing parser. It stops at the first error.

use super::lexer::{Class, Token, tokenize};
use super::{AND, Access, CONDITIONAL, Element, Expr, Field, IN, INDEX, Issue, Node, OPTIONAL_INDEX, OR, Select, macros};
use crate::names::WORDS;
use crate::syntax_errors::BEGINNINGS;
use crate::value::Value;

/// Levels of recursion: two for a bracket, one for a conditional or a right operand. This takes about 1 MiB of stack without optimization.
const MAX_DEPTH: usize = 280;

/// Levels of the tree. Chains of operators add levels without nesting, and dropping a tree recurses.
const MAX_HEIGHT: u16 = 1024;

pub fn parse(source: &str) -> Result<Expr, Issue> {
    let mut parser = Parser { tokens: tokenize(source)?, position: 0, depth: 0, nodes: 0 };
    let root = parser.expression()?;
    if parser.peek().class == Class::End { Ok(root) } else { Err(parser.mismatch("<EOF>")) }
}

struct Parser<'s> {
    tokens: Vec<Token<'s>>,
    position: usize,
    depth: usize,
    nodes: u32,
}

/// The function and the precedence of a binary operator.
fn operator(symbol: &str) -> Option<(&'static str, u8)> {
    Some(match symbol {
        "||" => (OR, 1),
        "&&" => (AND, 2),
        "==" => ("_==_", 3),
        "!=" => ("_!=_", 3),
        "<" => ("_<_", 3),
        "<=" => ("_<=_", 3),
        ">" => ("_>_", 3),
        ">=" => ("_>=_", 3),
        "in" => (IN, 3),
        "+" => ("_+_", 4),
        "-" => ("_-_", 4),
        "*" => ("_*_", 5),
        "/" => ("_/_", 5),
        "%" => ("_%_", 5),
        _ => return None,
    })
}

fn too_deep(offset: u32) -> Issue {
    Issue::new(offset, "expression recursion limit exceeded")
}

impl<'s> Parser<'s> {
    fn expression(&mut self) -> Result<Expr, Issue> {
        self.depth += 1;
        let mut expr = self.binary(0)?;
        let offset = self.peek().offset;
        if self.eat("?") {
            let then = self.expression()?;
            self.expect(":")?;
            let otherwise = self.expression()?;
            expr = self.build(offset, Node::call(CONDITIONAL, false, vec![expr, then, otherwise]))?;
        }
        self.depth -= 1;
        Ok(expr)
    }

    /// Parses operators whose precedence is higher than `above`.
    fn binary(&mut self, above: u8) -> Result<Expr, Issue> {
        if self.depth > MAX_DEPTH {
            return Err(too_deep(self.peek().offset));
        }
        self.depth += 1;
        let mut left = self.unary()?;
        while let Some((name, precedence)) = operator(self.peek().text).filter(|(_, precedence)| *precedence > above) {
            let token = self.advance();
            let mut args = vec![left, self.binary(precedence)?];
            while matches!(name, AND | OR) && self.eat(token.text) {
                args.push(self.binary(precedence)?);
            }
            left = self.build(token.offset, Node::call(name, false, args))?;
        }
        self.depth -= 1;
        Ok(left)
    }

    fn unary(&mut self) -> Result<Expr, Issue> {
        let first = self.peek();
        let name = match first.text {
            "!" => "!_",
            "-" if !self.at_negative_number() => "-_",
            _ => return self.member(),
        };
        let mut odd = false;
        while self.eat(first.text) {
            odd = !odd;
        }
        let operand = self.member()?;
        if odd { self.build(first.offset, Node::call(name, false, vec![operand])) } else { Ok(operand) }
    }

    fn at_negative_number(&self) -> bool {
        self.peek().text == "-" && matches!(self.tokens[self.position + 1].class, Class::Int | Class::Double)
    }

    fn member(&mut self) -> Result<Expr, Issue> {
        let mut expr = self.primary()?;
        loop {
            expr = match self.peek().text {
                "." => self.selection(expr)?,
                "[" => self.index(expr)?,
                "{" => self.structure(&expr)?,
                _ => return Ok(expr),
            };
        }
    }

    fn selection(&mut self, operand: Expr) -> Result<Expr, Issue> {
        let dot = self.advance();
        let access = if self.eat("?") { Access::Optional } else { Access::Plain };
        let field = self.field_name()?;
        if access == Access::Plain && self.peek().text == "(" {
            return self.call(field, Some(operand));
        }
        self.build(dot.offset, Node::Select(Box::new(Select { operand, field: field.into(), access })))
    }

    fn index(&mut self, operand: Expr) -> Result<Expr, Issue> {
        let bracket = self.advance();
        let name = if self.eat("?") { OPTIONAL_INDEX } else { INDEX };
        let index = self.expression()?;
        self.expect("]")?;
        self.build(bracket.offset, Node::call(name, false, vec![operand, index]))
    }

    fn structure(&mut self, name: &Expr) -> Result<Expr, Issue> {
        let name = name.segments(MAX_DEPTH).ok_or_else(|| self.mismatch("<EOF>"))?.join(".");
        let brace = self.advance();
        let fields = self.separated("}", |parser| {
            let optional = parser.eat("?");
            let name = parser.field_name()?.into();
            let offset = parser.expect(":")?.offset;
            Ok(Field { name, offset, element: Element { value: parser.expression()?, optional } })
        })?;
        self.build(brace.offset, Node::Struct(name.trim_start_matches('.').into(), fields))
    }

    fn call(&mut self, name: &str, receiver: Option<Expr>) -> Result<Expr, Issue> {
        let parenthesis = self.advance();
        let args = self.separated(")", Self::expression)?;
        let node = match receiver {
            Some(receiver) => macros::method(name, receiver, args)?,
            None => macros::function(name, args)?,
        };
        self.build(parenthesis.offset, node)
    }

    fn primary(&mut self) -> Result<Expr, Issue> {
        let token = self.peek();
        if token.class == Class::Ident || token.text == "." {
            return self.identifier();
        }
        if self.eat("(") {
            let inner = self.expression()?;
            return self.expect(")").map(|_| inner);
        }
        let node = if self.eat("[") {
            Node::List(self.separated("]", Self::element)?)
        } else if self.eat("{") {
            Node::Map(self.separated("}", Self::entry)?)
        } else {
            Node::Literal(self.literal()?)
        };
        self.build(token.offset, node)
    }

    fn element(&mut self) -> Result<Element, Issue> {
        Ok(Element { optional: self.eat("?"), value: self.expression()? })
    }

    fn entry(&mut self) -> Result<(Expr, Element), Issue> {
        let key = self.element()?;
        self.expect(":")?;
        Ok((key.value, Element { value: self.expression()?, optional: key.optional }))
    }

    fn literal(&mut self) -> Result<Value<'static>, Issue> {
        let negative = self.at_negative_number() && self.eat("-");
        let token = self.peek();
        let value = match (token.class, token.text) {
            (Class::Int | Class::Uint | Class::Double, _) => token.number(negative)?,
            (Class::Quoted, _) => token.unquote()?,
            (_, "true") => Value::Bool(true),
            (_, "false") => Value::Bool(false),
            (_, "null") => Value::Null,
            _ => return Err(self.mismatch(BEGINNINGS)),
        };
        self.advance();
        Ok(value)
    }

    fn identifier(&mut self) -> Result<Expr, Issue> {
        let dot = if self.eat(".") { "." } else { "" };
        if self.peek().class != Class::Ident {
            return Err(self.mismatch("IDENTIFIER"));
        }
        let token = self.advance();
        if WORDS.contains(&token.text) {
            return Err(Issue::new(token.offset, format!("reserved identifier: {}", token.text)));
        }
        if self.peek().text == "(" {
            return self.call(token.text, None);
        }
        self.build(token.offset, Node::Ident([dot, token.text].concat().into()))
    }

    fn field_name(&mut self) -> Result<&'s str, Issue> {
        match self.peek().class {
            Class::Ident | Class::QuotedIdent => Ok(self.advance().text.trim_matches('`')),
            _ => Err(self.mismatch("IDENTIFIER")),
        }
    }

    /// Parses comma-separated items and the closing bracket.
    fn separated<T>(&mut self, close: &str, item: fn(&mut Self) -> Result<T, Issue>) -> Result<Vec<T>, Issue> {
        let mut items = Vec::new();
        while self.peek().text != close {
            items.push(item(self)?);
            if !self.eat(",") {
                break;
            }
        }
        self.expect(close).map(|_| items)
    }

    fn build(&mut self, offset: u32, node: Node) -> Result<Expr, Issue> {
        let children = node.children();
        let height = 1 + children.iter().map(|child| child.height).max().unwrap_or(0);
        if height > MAX_HEIGHT {
            return Err(too_deep(offset));
        }
        let constant = node.folds() && children.iter().all(|child| child.constant);
        self.nodes += 1;
        Ok(Expr { id: self.nodes - 1, offset, constant, height, node })
    }

    fn peek(&self) -> Token<'s> {
        self.tokens[self.position]
    }

    fn advance(&mut self) -> Token<'s> {
        let token = self.peek();
        self.position += usize::from(token.class != Class::End);
        token
    }

    fn eat(&mut self, symbol: &str) -> bool {
        let found = self.peek().text == symbol;
        self.position += usize::from(found);
        found
    }

    fn expect(&mut self, symbol: &str) -> Result<Token<'s>, Issue> {
        if self.peek().text == symbol { Ok(self.advance()) } else { Err(self.mismatch(&format!("'{symbol}'"))) }
    }

    fn mismatch(&self, expected: &str) -> Issue {
        let token = self.peek();
        Issue::new(token.offset, format!("Syntax error: mismatched input '{}' expecting {expected}", token.text))
    }
}
