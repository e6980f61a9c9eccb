//! Prints a large JSON response one list item at a time, so memory does not grow with the response.
//!
//! serde_json parses from a blocking reader. The parser therefore runs on a blocking thread and pulls chunks from the connection as it needs them.

use std::fmt;
use std::io::{self, BufReader, BufWriter, Read, Write};

use bytes::{Buf, Bytes};
use serde::de::{self, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};
use tokio::runtime::Handle;
use wheelhouse_tenant_client::Download;

use crate::error::CliError;

/// Turns a response into text.
pub trait Printer: Send + 'static {
    /// The field of the response that holds the list.
    const LIST: &'static str;

    fn item(&mut self, item: Value) -> String;

    /// Called only if the response is complete. `rest` is the response with an empty list.
    fn end(&mut self, count: usize, rest: &Value) -> String;
}

/// Writes to standard output. A full disk is an error; a reader that closed the pipe (`| head`) is not.
pub async fn print(download: Download, printer: impl Printer) -> Result<(), CliError> {
    let input = BlockingReader { download, runtime: Handle::current(), chunk: Bytes::new() };
    let printing = tokio::task::spawn_blocking(move || convert(BufReader::new(input), printer, BufWriter::new(io::stdout().lock())));
    match printing.await.map_err(|error| CliError::Failed(error.to_string()))? {
        Ok(()) => Ok(()),
        Err(Failure::Write(error)) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        Err(failure) => Err(CliError::Failed(failure.to_string())),
    }
}

#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error("the output is incomplete: cannot read the response: {0}")]
    Read(serde_json::Error),
    #[error("cannot write to standard output: {0}")]
    Write(io::Error),
}

fn convert<P: Printer>(input: impl Read, printer: P, output: impl Write) -> Result<(), Failure> {
    let mut sink = Sink { printer, output, count: 0, write_error: None };
    let mut parser = serde_json::Deserializer::from_reader(input);
    let parsed = parser.deserialize_map(Document(&mut sink)).and_then(|rest| parser.end().map(|()| rest));
    let rest = parsed.map_err(|error| sink.write_error.take().map_or(Failure::Read(error), Failure::Write))?;
    sink.output.flush().map_err(Failure::Write)?;
    let end = sink.printer.end(sink.count, &rest);
    sink.output.write_all(end.as_bytes()).and_then(|()| sink.output.flush()).map_err(Failure::Write)
}

struct Sink<P, W> {
    printer: P,
    output: W,
    count: usize,
    /// Kept here because serde's errors carry only a message.
    write_error: Option<io::Error>,
}

/// Visits the response, and returns it with an empty list.
struct Document<'a, P, W>(&'a mut Sink<P, W>);

impl<'de, P: Printer, W: Write> Visitor<'de> for Document<'_, P, W> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Value, A::Error> {
        let mut rest = Map::new();
        while let Some(key) = fields.next_key::<String>()? {
            if key == P::LIST {
                fields.next_value_seed(&mut *self.0)?;
                rest.insert(key, Value::Array(Vec::new()));
            } else {
                rest.insert(key, fields.next_value()?);
            }
        }
        Ok(rest.into())
    }
}

impl<'de, P: Printer, W: Write> DeserializeSeed<'de> for &mut Sink<P, W> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, list: D) -> Result<(), D::Error> {
        list.deserialize_seq(self)
    }
}

impl<'de, P: Printer, W: Write> Visitor<'de> for &mut Sink<P, W> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while let Some(item) = items.next_element()? {
            if let Err(error) = self.output.write_all(self.printer.item(item).as_bytes()) {
                self.write_error = Some(error);
                return Err(de::Error::custom("cannot write"));
            }
            self.count += 1;
        }
        Ok(())
    }
}

struct BlockingReader {
    download: Download,
    runtime: Handle,
    chunk: Bytes,
}

impl Read for BlockingReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.chunk.is_empty() {
            let Some(chunk) = self.runtime.block_on(self.download.chunk()).map_err(io::Error::other)? else { return Ok(0) };
            self.chunk = chunk;
        }
        (&mut self.chunk).reader().read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Lines;

    impl Printer for Lines {
        const LIST: &'static str = "items";

        fn item(&mut self, item: Value) -> String {
            format!("{item} ")
        }

        fn end(&mut self, count: usize, rest: &Value) -> String {
            format!("{count} {rest}")
        }
    }

    #[test]
    fn items_are_printed_in_order_and_other_fields_at_the_end() {
        let mut output = Vec::new();
        convert(&br#"{"a": 1, "items": [7, [8]], "z": 2}"#[..], Lines, &mut output).expect("a whole response");
        assert_eq!(String::from_utf8_lossy(&output), r#"7 [8] 2 {"a":1,"items":[],"z":2}"#);
    }

    #[test]
    fn truncated_response_and_full_disk_are_errors() {
        assert!(matches!(convert(&br#"{"items": [7, 8]"#[..], Lines, Vec::new()), Err(Failure::Read(_))));
        assert!(matches!(convert(&br#"{"items": [7, 8]}"#[..], Lines, &mut [0; 5][..]), Err(Failure::Write(_))));
    }
}
