//! How errors in an expression's text are printed: what, where, the line and a mark below it.

/// What can begin an expression, in the words of upstream's grammar.
pub const BEGINNINGS: &str = "{'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, STRING, BYTES, IDENTIFIER}";

/// Longer lines are not repeated in errors; cel-go's limit, in bytes.
const MAX_SNIPPET: usize = 16_384;

/// An error at a byte of the text.
pub fn at(text: &str, offset: usize, why: &str) -> String {
    let before = &text[..offset.min(text.len())];
    let line = before.matches('\n').count();
    let column = before.rsplit('\n').next().unwrap_or_default().chars().count() + usize::from(!text.is_empty());
    print(text, line + 1, column, why)
}

fn print(text: &str, line: usize, column: usize, why: &str) -> String {
    let shown = text.split('\n').nth(line - 1).unwrap_or_default();
    let head = format!("ERROR: <input>:{line}:{column}: {why}");
    if shown.is_empty() || shown.len() > MAX_SNIPPET {
        return head;
    }
    format!("{head}\n | {shown}\n | {}^", ".".repeat(column.saturating_sub(1)))
}
