//! This build opens the data of every release and offers its interface. `tests/released/README.md` describes the files.

mod clients;
mod data;
mod interface;
mod roles;
mod saved;
mod since_0_3;
mod since_0_4;
mod since_0_5;
mod time;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use wheelhouse_base::release::Release;

/// A path below the root of the repository.
fn in_checkout(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// Whether the data of `version` has what the sample has had since the release `first`.
fn is_since(version: &str, first: &str) -> bool {
    Release::parse(version) >= Release::parse(first)
}

fn saved_file(version: &str, extension: &str) -> PathBuf {
    in_checkout(&format!("tests/released/{version}.{extension}"))
}

/// The versions in the table of releases, oldest first.
fn releases() -> Vec<String> {
    let page = std::fs::read_to_string(in_checkout("docs/releases.md")).expect("the table of releases is readable");
    let first_cells = page.lines().filter_map(|line| line.strip_prefix('|')?.split('|').next());
    // The header and its rule come first.
    let versions: Vec<String> = first_cells.skip(2).map(|cell| cell.trim().to_owned()).collect();
    assert!(!versions.is_empty(), "docs/releases.md lists no release");
    versions
}

#[test]
fn table_and_saved_files_name_the_same_releases() {
    let expected: BTreeSet<String> = releases().iter().flat_map(|version| [format!("{version}.interface"), format!("{version}.tar.xz")]).collect();
    let entries = std::fs::read_dir(in_checkout("tests/released")).expect("the folder is readable");
    let names = entries.map(|entry| entry.expect("the entry is readable").file_name().to_string_lossy().into_owned());
    let present: BTreeSet<String> = names.filter(|name| !["README.md", "openapi.json"].contains(&name.as_str())).collect();
    assert_eq!(present, expected, "tools/release-save writes a release's row and all its files");
}
