//! The breaks of the interface that the releases' notes announce.

use std::path::Path;

/// What the notes in `docs/releases` list under "Removed", each with an upgrade step.
pub fn announced_breaks() -> Vec<String> {
    let pages = std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/releases")).expect("the notes have a folder");
    let pages = pages.map(|page| page.and_then(|page| std::fs::read_to_string(page.path())).expect("the notes are readable"));
    pages.flat_map(|notes| announced_in(&notes)).collect()
}

/// A row is ``| `ITEM` | STEP |``. Its first cell may have several items.
fn announced_in(notes: &str) -> Vec<String> {
    let section = notes.split("\n## ").find(|section| section.starts_with("Removed\n")).unwrap_or_default();
    let rows = section.lines().filter_map(|row| row.strip_prefix('|')?.strip_suffix('|')?.split_once('|'));
    let with_step = rows.filter(|(_, step)| step.contains(char::is_alphabetic));
    with_step.flat_map(|(items, _)| items.split('`').skip(1).step_by(2)).map(str::to_owned).collect()
}

/// Whether `item` is announced, or is part of something that is, as a flag is of its command.
pub fn is_announced(item: &str, breaks: &[String]) -> bool {
    breaks.iter().any(|announced| item.strip_prefix(announced.as_str()).is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', '.', '['])))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn break_counts_only_under_its_heading_and_with_a_step() {
        let notes = "# 9\n\n## New\n\n| `wheelhouse new` | Use it |\n\n## Removed\n\n| Item | Step |\n|---|---|\n\
            | `wheelhouse up --a`, `wheelhouse old` | Use `wheelhouse new` |\n| `wheelhouse up --b` | |\n";
        let breaks = announced_in(notes);
        assert_eq!(breaks, ["wheelhouse up --a", "wheelhouse old"]);
        let items = ["wheelhouse up --a", "wheelhouse old --flag", "wheelhouse up --all", "wheelhouse up --b", "wheelhouse up"];
        assert_eq!(items.map(|item| is_announced(item, &breaks)), [true, true, false, false, false]);
    }
}
