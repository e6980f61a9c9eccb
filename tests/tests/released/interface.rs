//! Commands, flags, environment variables, routes and fields go only if a release's notes say so, with the upgrade step.

use std::collections::BTreeSet;
use std::process::Command;

use wheelhouse_test_support::{announced_breaks, is_announced};
use wheelhouse_tests::{Ran, Service, binary};

use super::{in_checkout, releases, saved_file};

#[test]
fn interface_of_every_release_is_still_offered() {
    let listed = list_this_build();
    let offered: BTreeSet<&str> = listed.lines().collect();
    let breaks = announced_breaks();
    for version in releases() {
        let released = std::fs::read_to_string(saved_file(&version, "interface")).expect("the release has an interface list");
        assert!(released.lines().any(|line| line == "wheelhouse up"), "the list of {version} is incomplete");
        let missing: Vec<&str> = released.lines().filter(|line| !offered.contains(line) && !is_announced(line, &breaks)).collect();
        assert!(missing.is_empty(), "release {version} offers these, this build does not, and no notes list them under \"Removed\": {missing:#?}");
    }
}

/// Uses the code that writes a release's list, so that both spell an item alike.
fn list_this_build() -> String {
    let service = Service::start();
    let openapi = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(&openapi, service.tenant("reader").api().get("/openapi.json").body).expect("the document is written");
    let mut python = Command::new("python3");
    python.args(["-m", "release.interface"]).arg(binary("wheelhouse").with_file_name("")).arg(openapi.path());
    Ran::of_output(python.env("PYTHONPATH", in_checkout("tools")).output().expect("python3 runs")).ok()
}
