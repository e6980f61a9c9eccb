//! Writes docs/reference/annotations.md from the declarations.

use super::REPOSITORY;
use crate::fleet::annotations::ALL;

const MARKER: &str = "<!-- Generated below this line from crates/kinds/src/fleet/annotations.rs. Update with: make generate -->\n";

fn value(encoding: &str) -> &'static str {
    match encoding {
        "string str" => "String",
        "plain bool" => "Switch",
        "plain u64" | "json u64" => "Number",
        "unix_seconds Timestamp" => "Time",
        "list [String]" => "List",
        "reference Key" => "Reference",
        _ if encoding.starts_with("json ") => "JSON",
        _ => panic!("name the encoding {encoding} here, and explain it on the page"),
    }
}

fn render() -> String {
    let mut page = "\n| Key | On | Value | Meaning |\n|---|---|---|---|\n".to_owned();
    for (key, encoding, kinds, meaning) in ALL {
        let suffix = if key.ends_with(['-', '/']) { "*" } else { "" };
        page += &format!("| `{key}{suffix}` | {} | {} | {} |\n", kinds.join(", "), value(encoding), meaning.trim());
    }
    page
}

#[test]
fn page_of_annotations_matches_the_declarations() {
    let path = format!("{REPOSITORY}/docs/reference/annotations.md");
    let page = std::fs::read_to_string(&path).unwrap();
    let (guide, generated) = page.split_once(MARKER).expect("the page contains the marker");
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(&path, format!("{guide}{MARKER}{}", render())).unwrap();
    } else {
        assert!(generated == render(), "docs/reference/annotations.md is stale; run `make generate`");
    }
}
