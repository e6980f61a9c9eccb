//! Checks that every gate that is on has a mark in `data/gate-support.txt`, and writes docs/reference/gates.md from the marks.

use std::collections::BTreeMap;

use crate::{Gate, Minor};

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/gates.md");
const MARKER: &str = "<!-- Generated below this line from crates/schema/data/gate-support.txt. Update with: make generate -->\n";
const MARKS: [&str; 3] = ["implemented", "invisible", "missing"];

struct Support {
    mark: &'static str,
    reason: &'static str,
}

fn support() -> BTreeMap<Gate, Support> {
    let mut all = BTreeMap::new();
    for line in include_str!("../../data/gate-support.txt").lines().filter(|line| !line.starts_with('#')) {
        let [name, mark, reason] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line:?} does not have three columns") };
        assert!(MARKS.contains(&mark) && !reason.is_empty(), "{line:?} needs one of {MARKS:?} and a reason");
        let gate = Gate::from_name(name).unwrap_or_else(|| panic!("{name} is not a gate"));
        assert!(all.insert(gate, Support { mark, reason }).is_none(), "{name} is marked twice");
    }
    all
}

fn minors_with(gate: Gate) -> Vec<&'static str> {
    Minor::all().filter(|minor| minor.has(gate)).map(Minor::name).collect()
}

fn render() -> String {
    let support = support();
    let mut page = "\n| Version | Gates that are on | Implemented | Invisible | Missing |\n|---|---|---|---|---|\n".to_owned();
    for minor in Minor::all() {
        let counts = MARKS.map(|mark| support.iter().filter(|(gate, support)| minor.has(**gate) && support.mark == mark).count());
        let [implemented, invisible, missing] = counts;
        page += &format!("| {minor} | {} | {implemented} | {invisible} | {missing} |\n", implemented + invisible + missing);
    }
    for (mark, title, column) in [("missing", "Missing", "What is missing"), ("invisible", "Invisible", "Why it makes no difference")] {
        page += &format!("\n## {title}\n\n| Gate | On in | {column} |\n|---|---|---|\n");
        for (gate, support) in support.iter().filter(|(_, support)| support.mark == mark) {
            let minors = minors_with(*gate);
            let minors = if minors.len() == Minor::COUNT { "all".to_owned() } else { minors.join(", ") };
            page += &format!("| `{gate}` | {minors} | {} |\n", support.reason);
        }
    }
    page
}

#[test]
fn a_gate_has_a_mark_exactly_if_it_is_on_in_an_offered_minor() {
    let support = support();
    let wrong: Vec<Gate> = Gate::all().filter(|gate| minors_with(*gate).is_empty() == support.contains_key(gate)).collect();
    assert!(wrong.is_empty(), "add or remove these in crates/schema/data/gate-support.txt: {wrong:?}");
}

#[test]
fn the_page_of_gates_matches_the_marks() {
    let page = std::fs::read_to_string(PAGE).unwrap();
    let (guide, generated) = page.split_once(MARKER).expect("the page contains the marker");
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(PAGE, format!("{guide}{MARKER}{}", render())).unwrap();
    } else {
        assert!(generated == render(), "docs/reference/gates.md is stale; run `make generate`");
    }
}
