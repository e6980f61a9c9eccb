//! Tables and JSON on standard output; progress on standard error.

use std::io::{IsTerminal, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::fs::{FileType, Mode, fstat};
use serde::Serialize;
use serde_json::{Value, json};
use wheelhouse_tenant_types::parse::is_unprintable;

use crate::args::Output;

/// A column of a table: its title, and a cell's text.
pub type Column<T = Value> = (&'static str, fn(&T) -> String);

/// Characters of free text in a table. One long cell would pad every row.
const MAX_FREE_TEXT: usize = 63;

static QUIET: AtomicBool = AtomicBool::new(false);

/// Switches progress and hints off for this process.
pub fn set_quiet(quiet: bool) {
    QUIET.store(quiet, Ordering::Relaxed);
}

/// Prints a line of advice to standard error, unless `--quiet` is set.
pub fn hint(line: &str) {
    if !QUIET.load(Ordering::Relaxed) {
        eprintln!("{}", printable_lines(line));
    }
}

/// Prints a warning to standard error, also with `--quiet`.
pub fn warn(message: &str) {
    eprintln!("warning: {}", printable(message));
}

impl Output {
    pub fn is_table(self) -> bool {
        matches!(self, Self::Table | Self::Wide)
    }

    /// `columns`, followed by `wide` for `-o wide`.
    pub fn columns<T>(self, columns: &[Column<T>], wide: &[Column<T>]) -> Vec<Column<T>> {
        if self == Self::Wide { [columns, wide].concat() } else { columns.to_vec() }
    }
}

/// Prints the result of a command: `message` for people, otherwise `value`.
pub fn result(output: Output, value: &impl Serialize, message: &str) {
    let value = &json!(value);
    match output {
        Output::Table | Output::Wide => print_text(&format!("{}\n", printable_lines(message.trim_end()))),
        Output::Json => print_text(&format!("{}\n", json(value))),
        Output::Yaml => print_text(&wheelhouse_client::yaml::for_users(value)),
        Output::Name => {
            let name = [&value["name"], &value["metadata"]["name"], &value["id"], &value["version"]].into_iter().find_map(Value::as_str);
            print_text(&format!("{}\n", printable(name.unwrap_or_default())));
        }
    }
}

/// Prints a new credential. The service returns it only once, so `-o name` prints `secret` too.
pub fn credential(output: Output, value: &impl Serialize, secret: &str) {
    result(if output == Output::Name { Output::Table } else { output }, value, secret);
    let is_public_file = |mode| FileType::from_raw_mode(mode) == FileType::RegularFile && Mode::from_raw_mode(mode).contains(Mode::ROTH);
    let file = |descriptor: BorrowedFd<'_>| fstat(descriptor).ok().filter(|file| is_public_file(file.st_mode)).map(|file| file.st_ino);
    // After `2>&1` the warning would corrupt the credential.
    if file(std::io::stdout().as_fd()).is_some_and(|stdout| Some(stdout) != file(std::io::stderr().as_fd())) {
        hint("warning: the output file contains a credential and is world-readable; run `chmod 600` on it");
    }
}

/// Prints one object; as a table it is a single row.
pub fn one<T: Serialize>(output: Output, item: &T, columns: &[Column<T>]) {
    if output.is_table() { list(output, std::slice::from_ref(item), columns, "") } else { result(output, item, "") }
}

/// Prints `items` in the chosen format, by default as a table of `columns` (title, and the cell's text).
pub fn list<T: Serialize>(output: Output, items: &[T], columns: &[Column<T>], empty: &str) {
    list_shortened(output, items, columns, "", empty);
}

/// [`list`] that shortens the column with the title `free_text`, except for `-o wide`. Never pass one that users copy, such as a cluster's name.
pub fn list_shortened<T: Serialize>(output: Output, items: &[T], columns: &[Column<T>], free_text: &str, empty: &str) {
    match output {
        Output::Json | Output::Yaml => return result(output, &json!({"items": items}), ""),
        Output::Name => return items.iter().for_each(|item| result(output, item, "")),
        Output::Table | Output::Wide => {}
    }
    if items.is_empty() {
        hint(empty);
        return;
    }
    let mut rows: Vec<Vec<String>> = vec![columns.iter().map(|(title, _)| (*title).to_owned()).collect()];
    let limit = |title: &str| if title == free_text && output != Output::Wide { MAX_FREE_TEXT } else { usize::MAX };
    rows.extend(items.iter().map(|item| columns.iter().map(|(title, show)| cell(&show(item), limit(title))).collect()));
    print_text(&table(&rows));
}

/// `text` in at most `limit` printable characters, or `-` if it is empty.
pub fn cell(text: &str, limit: usize) -> String {
    match text.chars().count() {
        0 => "-".to_owned(),
        length if length > limit => printable(text).chars().take(limit - 1).chain(['…']).collect(),
        _ => printable(text),
    }
}

/// Pretty JSON in which every character that could control a terminal is escaped.
pub fn json(value: &Value) -> String {
    escape_json(&format!("{value:#}"))
}

/// The same for JSON that is already text.
pub fn escape_json(json: &str) -> String {
    let mut escaped = String::new();
    for c in json.chars() {
        if c != '\n' && is_unprintable(c) { escaped.push_str(&format!("\\u{:04x}", u32::from(c))) } else { escaped.push(c) }
    }
    escaped
}

/// `text` on one line, with a blank for each character that could control a terminal.
pub fn printable(text: &str) -> String {
    text.replace(is_unprintable, " ")
}

/// [`printable`] for each line.
pub fn printable_lines(text: &str) -> String {
    text.replace(|c| c != '\n' && is_unprintable(c), " ")
}

/// `word` as one argument of a shell command.
pub fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Writes text; a reader that closed the pipe (`| head`) is not an error.
pub fn print_text(text: &str) {
    let _ = std::io::stdout().lock().write_all(text.as_bytes());
}

fn table(rows: &[Vec<String>]) -> String {
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..rows.first().map_or(0, Vec::len)).map(width).collect();
    aligned(rows, &widths)
}

/// One line for each row. A cell that is wider than its column shifts the rest of its row.
pub fn aligned(rows: &[Vec<String>], widths: &[usize]) -> String {
    let pad = |(cell, width): (&String, &usize)| format!("{cell}{}", " ".repeat(width.saturating_sub(cell.chars().count())));
    let line = |row: &Vec<String>| row.iter().zip(widths).map(pad).collect::<Vec<_>>().join("   ");
    rows.iter().map(|row| line(row).trim_end().to_owned() + "\n").collect()
}

/// A cell: the field's text, or `-`.
pub fn text(item: &Value, field: &str) -> String {
    match &item[field] {
        Value::String(text) if !text.is_empty() => printable_lines(text),
        Value::Bool(value) => value.to_string(),
        Value::Number(number) => number.to_string(),
        _ => "-".to_owned(),
    }
}

/// How long ago an RFC 3339 time was, as kubectl says it.
pub fn since(time: Option<&str>) -> String {
    let Some(at) = time.and_then(|text| text.parse::<jiff::Timestamp>().ok()) else { return "-".to_owned() };
    let seconds = jiff::Timestamp::now().as_second().saturating_sub(at.as_second()).max(0);
    match seconds {
        0..120 => format!("{seconds}s"),
        120..7_200 => format!("{}m", seconds / 60),
        7_200..172_800 => format!("{}h", seconds / 3_600),
        _ => format!("{}d", seconds / 86_400),
    }
}

/// One line that changes in place on a terminal, and lines otherwise.
#[derive(Default)]
pub struct Progress {
    last: String,
}

impl Progress {
    pub fn say(&mut self, line: &str) {
        let line = printable(line);
        if line == self.last || QUIET.load(Ordering::Relaxed) {
            return;
        }
        if std::io::stderr().is_terminal() {
            eprint!("\r\x1b[K{line}");
        } else {
            eprintln!("{line}");
        }
        self.last = line;
    }

    /// Erases the line after a success, when its last state is out of date. Keeps it after a failure.
    pub fn finish(&mut self, succeeded: bool) {
        if succeeded && !self.last.is_empty() && std::io::stderr().is_terminal() {
            eprint!("\r\x1b[K");
            self.last.clear();
        }
        self.end();
    }

    /// Ends the line.
    pub fn end(&mut self) {
        if !self.last.is_empty() && std::io::stderr().is_terminal() {
            eprintln!();
        }
        self.last.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_line_up_and_lines_end_without_blanks() {
        let rows = [["NAME", "STATE"], ["a", "Ready"], ["longer", "-"]].map(|row| row.map(str::to_owned).to_vec());
        assert_eq!(table(&rows), "NAME     STATE\na        Ready\nlonger   -\n");
    }

    #[test]
    fn a_cell_is_short_and_cannot_control_the_terminal() {
        assert_eq!(["", "ab\u{202e}c\n", "größer", "\u{1b}[2Jmore"].map(|text| cell(text, 5)), ["-", "ab c ", "größ…", " [2J…"]);
    }
}
