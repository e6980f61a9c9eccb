//! YAML in, as Go's decoder reads it: YAML 1.1's words and numbers, the last of two equal keys, and libyaml's complaints.
//!
//! ```text
//! text -> events (saphyr) -> value, repeated keys        text that it refuses -> libyaml, for its complaint
//! ```

use std::collections::HashMap;

use saphyr_parser::{Event, Parser, ScalarStyle, ScanError};
use serde_json::{Map, Value};
use wheelhouse_client::yaml::plain;
use wheelhouse_schema::{MAX_DEPTH, untrusted};

use super::size::Size;

/// A document.
#[derive(Debug, Default, PartialEq)]
pub struct Document {
    pub value: Value,
    /// `line 7: key "k" already set in map`, in order.
    pub repeated: Vec<String>,
}

/// Reads the first document of a text. The error is what follows `yaml: ` in upstream's messages.
pub fn parse(text: &[u8]) -> Result<Document, String> {
    let decoded = super::encoding::decode(text)?;
    let text = decoded.as_bytes();
    // Clients mostly send JSON under this name, which is YAML too and faster to read as what it is.
    if text.iter().find(|b| !b.is_ascii_whitespace()).is_some_and(|b| *b == b'{')
        && let Ok(mut value) = untrusted::check(text).and_then(|()| serde_json::from_str::<Value>(&decoded))
        && !crate::request::strict::has_duplicates(text, &value)
    {
        whole_floats_to_integers(&mut value);
        return Ok(Document { value, repeated: Vec::new() });
    }
    if decoded.contains(|c: char| c.is_control() && !matches!(c, '\t' | '\n' | '\r' | '\u{85}')) {
        return Err("control characters are not allowed".into());
    }
    let document = match Reader::default().read(&decoded) {
        Ok(document) => document,
        Err(Refusal::Final(why)) => return Err(why),
        Err(Refusal::Syntax(why)) if super::libyaml::is_too_slow(text) => return Err(why),
        Err(Refusal::Syntax(_)) => Document { value: super::libyaml::read(text).map_err(|error| complaint(&error))?, repeated: Vec::new() },
    };
    // YAML has escapes of its own, so the check of the request's bytes does not cover it.
    untrusted::check(document.value.to_string().as_bytes()).map_err(|error| error.to_string())?;
    Ok(document)
}

/// Why the reader stopped.
#[derive(derive_more::From)]
enum Refusal {
    #[from]
    Final(String),
    /// libyaml may accept the text, and has Go's words if it does not.
    Syntax(String),
}

impl From<ScanError> for Refusal {
    fn from(error: ScanError) -> Self {
        match error.info() {
            "recursion limit exceeded" => too_deep(),
            why => Self::Syntax(format!("line {}: {why}", error.marker().line())),
        }
    }
}

fn too_deep() -> Refusal {
    Refusal::Final("exceeded max depth".to_owned())
}

/// Reads `2.0` as `2`, as [`number`] does for a document that is not JSON.
fn whole_floats_to_integers(value: &mut Value) {
    match value {
        Value::Number(float) if float.is_f64() => *value = plain(&float.to_string()),
        Value::Array(items) => items.iter_mut().for_each(whole_floats_to_integers),
        Value::Object(fields) => fields.values_mut().for_each(whole_floats_to_integers),
        _ => {}
    }
}

/// A collection that is not closed yet.
enum Open {
    List(Vec<Value>),
    Map {
        fields: Map<String, Value>,
        key: Option<Key>,
        /// What `<<` brought; fields of the map itself win.
        merged: Map<String, Value>,
    },
}

/// A key that waits for its value.
struct Key {
    name: String,
    /// Whether it is `<<` without quotes.
    merges: bool,
}

/// A value that aliases may repeat.
struct Anchor {
    value: Value,
    size: Size,
    depth: usize,
}

#[derive(Default)]
struct Reader {
    open: Vec<Pending>,
    anchors: HashMap<usize, Anchor>,
    /// What was made so far. A copy that is kept for an alias counts, and so does every use of it.
    made: Size,
    repeated: Vec<String>,
}

struct Pending {
    open: Open,
    anchor: usize,
    /// [`Reader::made`] before it.
    before: Size,
}

impl Reader {
    fn read(mut self, text: &str) -> Result<Document, Refusal> {
        for event in Parser::new_from_str(text) {
            let (event, span) = event?;
            let line = span.start.line();
            let merges = matches!(&event, Event::Scalar(text, ScalarStyle::Plain, ..) if &text[..] == "<<");
            let value = match event {
                Event::Scalar(text, style, anchor, tag) => {
                    let value = match tag {
                        Some(tag) => super::tags::resolve(&tag, &text)?,
                        None if style == ScalarStyle::Plain => plain(&text),
                        None => Value::from(text.as_ref()),
                    };
                    let size = Size::one(text.len());
                    self.made.grow(size)?;
                    self.remember(anchor, &value, size)?;
                    value
                }
                Event::Alias(anchor) => {
                    let anchor = self.anchors.get(&anchor).ok_or_else(|| Refusal::Syntax(format!("line {line}: anchor contains itself")))?;
                    if self.open.len() + anchor.depth > MAX_DEPTH {
                        return Err(too_deep());
                    }
                    self.made.grow(anchor.size)?;
                    anchor.value.clone()
                }
                Event::SequenceStart(anchor, _) => {
                    self.begin(Open::List(Vec::new()), anchor)?;
                    continue;
                }
                Event::MappingStart(anchor, _) => {
                    self.begin(Open::Map { fields: Map::new(), key: None, merged: Map::new() }, anchor)?;
                    continue;
                }
                Event::SequenceEnd | Event::MappingEnd => {
                    let unopened = || Refusal::Syntax(format!("line {line}: unexpected end of a collection"));
                    let Pending { open, anchor, before } = self.open.pop().ok_or_else(unopened)?;
                    let value = close(open);
                    self.made.grow(Size::one(0))?;
                    self.remember(anchor, &value, self.made.since(before))?;
                    value
                }
                Event::DocumentEnd | Event::StreamEnd => break,
                Event::Nothing | Event::StreamStart | Event::DocumentStart(_) => continue,
            };
            match self.open.last_mut() {
                None => return Ok(Document { value, repeated: self.repeated }),
                // An unrendered template such as `{{ name }}` is a map in the place of a key.
                Some(Pending { open: Open::Map { key: None, .. }, .. }) if matches!(value, Value::Null | Value::Array(_) | Value::Object(_)) => {
                    return Err(Refusal::Final(format!("invalid map key: {value}")));
                }
                Some(Pending { open, .. }) => {
                    if let Some(repeated) = put(open, value, merges) {
                        self.repeated.push(format!("line {line}: key {} already set in map", wheelhouse_meta::gotext::quote(&repeated)));
                    }
                }
            }
        }
        Ok(Document { value: Value::Null, repeated: self.repeated })
    }

    fn begin(&mut self, open: Open, anchor: usize) -> Result<(), Refusal> {
        if self.open.len() >= MAX_DEPTH {
            return Err(too_deep());
        }
        self.open.push(Pending { open, anchor, before: self.made });
        Ok(())
    }

    fn remember(&mut self, anchor: usize, value: &Value, size: Size) -> Result<(), String> {
        if anchor != 0 {
            self.made.grow(size)?;
            self.anchors.insert(anchor, Anchor { value: value.clone(), size, depth: depth(value) });
        }
        Ok(())
    }
}

fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

fn close(open: Open) -> Value {
    match open {
        Open::List(items) => items.into(),
        Open::Map { fields, mut merged, .. } => {
            merged.extend(fields);
            merged.into()
        }
    }
}

/// Puts a value where it belongs in a collection; answers the key that had a value already.
fn put(open: &mut Open, value: Value, merges: bool) -> Option<String> {
    match open {
        Open::List(items) => items.push(value),
        Open::Map { fields, key, merged } => match key.take() {
            None => {
                let text = match value {
                    Value::String(text) => text,
                    other => other.to_string(),
                };
                let repeated = fields.contains_key(&text).then(|| text.clone());
                *key = Some(Key { name: text, merges });
                return repeated;
            }
            Some(Key { merges: true, .. }) if value.is_object() || value.is_array() => {
                let maps = match value {
                    Value::Array(maps) => maps,
                    one => vec![one],
                };
                for map in maps {
                    let Value::Object(map) = map else { continue };
                    for (name, value) in map {
                        merged.entry(name).or_insert(value);
                    }
                }
            }
            Some(Key { name, .. }) => {
                fields.insert(name, value);
            }
        },
    }
    None
}

/// libyaml's complaint with the line that Go's port of it names.
fn complaint(text: &str) -> String {
    let (problem, context) = text.split_once(", while ").unwrap_or((text, ""));
    // Lines count from one here and from nought in libyaml.
    let place = |part: &str| -> Option<(String, usize)> {
        let (what, at) = part.rsplit_once(" at line ")?;
        let line: usize = at.split(' ').next()?.parse().ok()?;
        Some((what.to_owned(), line.saturating_sub(1)))
    };
    let Some((what, line)) = place(problem) else { return text.to_owned() };
    let line = place(context).map(|(_, line)| line).filter(|line| *line != 0).unwrap_or(line);
    if line == 0 {
        return what;
    }
    let line = if context.starts_with("scanning") || what.ends_with("in this context") { line + 1 } else { line };
    format!("line {line}: {what}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn read(text: &str) -> Value {
        parse(text.as_bytes()).unwrap_or_else(|error| panic!("{text:?}: {error}")).value
    }

    #[test]
    fn words_and_numbers_are_those_of_yaml_1_1() {
        let text = "a: y\nb: No\nc: 'y'\nd: 010\ne: 0x1F\nf: 1_000\ng: -2\nh: 1.5\ni: 1e3\nj: ~\nk: 2024-01-01\nl: 1.2.3\nm: 0o17\nr: .5\no: '5'\np: 08\n5: x\ny: z\n";
        let expected = json!({
            "a": true, "b": false, "c": "y", "d": 8, "e": 31, "f": 1000, "g": -2, "h": 1.5, "i": 1000, "j": null, "k": "2024-01-01", "l": "1.2.3",
            "m": 15, "r": 0.5, "o": "5", "p": 8, "5": "x", "true": "z",
        });
        assert_eq!(read(text), expected);
        assert_eq!(read("- [a, {b: c}]\n- |\n  text\n- >-\n  folded\n  text\n"), json!([["a", {"b": "c"}], "text\n", "folded text"]));
        assert_eq!((read(""), read("# nothing\n"), read("---\na: 1\n---\nb: 2\n")), (json!(null), json!(null), json!({"a": 1})));
    }

    #[test]
    fn the_last_of_two_keys_counts_and_both_are_told_of() {
        let document = parse(b"data:\n  k: \"v\"\n  k: \"w\"\n").unwrap();
        assert_eq!((document.value, document.repeated), (json!({"data": {"k": "w"}}), vec!["line 3: key \"k\" already set in map".to_owned()]));
    }

    #[test]
    fn anchors_repeat_and_merge() {
        assert_eq!(
            read("a: &x {p: 1, q: 2}\nb: *x\nc:\n  <<: *x\n  q: 3\n"),
            json!({"a": {"p": 1, "q": 2}, "b": {"p": 1, "q": 2}, "c": {"p": 1, "q": 3}})
        );
        let mut bomb = String::from("a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n");
        for level in 1..12 {
            let items = vec![format!("*a{}", level - 1); 10].join(", ");
            bomb.push_str(&format!("a{level}: &a{level} [{items}]\n"));
        }
        assert_eq!(parse(bomb.as_bytes()).unwrap_err(), "document contains excessive aliasing");
        assert_eq!(parse("- ".repeat(5000).as_bytes()).unwrap_err(), "exceeded max depth");
    }

    #[test]
    fn complaints_are_gos() {
        let error = |text: &str| parse(text.as_bytes()).unwrap_err();
        assert_eq!(error("a: [b\n"), "line 1: did not find expected ',' or ']'");
        assert!(!error("a: b: c\n").is_empty());
        assert!(!error("a: \"\n").is_empty());
    }
}
