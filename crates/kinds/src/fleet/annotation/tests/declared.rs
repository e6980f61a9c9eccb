//! Checks that the product's source uses no `fleet.wheelhouse.dev/` annotation that the table lacks.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use regex::Regex;

use super::REPOSITORY;
use crate::fleet::annotations::ALL;
use crate::fleet::system_registry;

const PRODUCT: [&str; 6] = ["crates", "node-bootstrap", "programs", "services", "tenant-api", "terraform"];

/// The other names in the domain.
const NOT_ANNOTATIONS: &[(&str, &[&str])] = &[
    ("API versions", &["v1"]),
    ("labels", &["audit-open", "cluster-id", "deleted-at", "deleted-cluster", "key-rotation", "month", "scope", "tenant"]),
    ("finalizers", &["node-group", "replica", "tenant"]),
    ("types of Secrets", &["bundle", "node-group-access"]),
];

fn sources(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if ["tests", "tests.rs", "target"].iter().any(|name| path.ends_with(name)) {
            continue;
        }
        if path.is_dir() {
            files.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

/// The keys at the start of string literals.
fn keys_in(source: &str) -> Vec<String> {
    if !source.contains("fleet.wheelhouse.dev/") {
        return Vec::new();
    }
    let literal = Regex::new(r#""((?:[a-z0-9-]+\.)*fleet\.wheelhouse\.dev/[A-Za-z0-9_.-]*)"#).unwrap();
    literal.captures_iter(source).map(|found| found[1].to_owned()).collect()
}

fn is_known(key: &str) -> bool {
    let is_declared = ALL.iter().any(|(declared, ..)| key == *declared || (declared.ends_with(['-', '/']) && key.starts_with(declared)));
    let name = key.strip_prefix("fleet.wheelhouse.dev/").unwrap_or(key);
    is_declared || NOT_ANNOTATIONS.iter().any(|(_, names)| names.contains(&name))
}

#[test]
fn every_key_in_the_source_is_declared() {
    let mut seen = BTreeSet::new();
    for file in PRODUCT.iter().flat_map(|folder| sources(&Path::new(REPOSITORY).join(folder))) {
        for key in keys_in(&std::fs::read_to_string(&file).unwrap()) {
            assert!(
                is_known(&key),
                "{} uses {key}; declare it in crates/kinds/src/fleet/annotations.rs, or add it to NOT_ANNOTATIONS",
                file.display()
            );
            seen.insert(key);
        }
    }
    assert!(ALL.iter().all(|(key, ..)| seen.contains(*key)), "the search missed the table itself");
}

#[test]
fn undeclared_key_is_found() {
    let source = r#"["fleet.wheelhouse.dev/roll", "fleet.wheelhouse.dev/rolled", "fleet.wheelhouse.dev/{name}", "fleet.wheelhouse.dev/month"]"#;
    let unknown: Vec<String> = keys_in(source).into_iter().filter(|key| !is_known(key)).collect();
    assert_eq!(unknown, ["fleet.wheelhouse.dev/rolled", "fleet.wheelhouse.dev/"]);
}

#[test]
fn each_key_is_declared_once_and_on_served_kinds() {
    let registry = system_registry();
    let mut keys = BTreeSet::new();
    for (key, _, kinds, _) in ALL {
        assert!(keys.insert(key), "{key} is declared twice");
        for kind in *kinds {
            assert!(registry.kinds().any(|served| served.info().kind == *kind), "{key} is on the unknown kind {kind}");
        }
    }
}
