//! The layers of the workspace: a crate depends only on lower ones, and the pure ones reach no I/O. Generic code names no kind.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

use cargo_metadata::{DependencyKind, MetadataCommand, PackageId};
use wheelhouse_kinds::{Profile, Registry};

/// Decisions only: none of these may reach a runtime, a socket or a disk, even through a dependency of a dependency.
const PURE: &[&str] = &[
    "wheelhouse-base",
    "wheelhouse-schema",
    "wheelhouse-meta",
    "wheelhouse-cel",
    "wheelhouse-kinds",
    "wheelhouse-pki",
    "wheelhouse-access",
    "wheelhouse-mvcc",
    "wheelhouse-etcd-file",
    "wheelhouse-tenant-types",
];

const IMPURE: &[&str] = &["tokio", "hyper", "tonic", "rocksdb", "rustls", "openraft", "axum"];

/// Lower may not depend on higher. Crates of one layer may depend on each other where cargo allows it.
const LAYERS: &[(u8, &[&str])] = &[
    (0, &["wheelhouse-features", "wheelhouse-base", "wheelhouse-schema", "wheelhouse-meta", "wheelhouse-cel", "wheelhouse-history"]),
    (0, &["wheelhouse-test-support", "wheelhouse-heap", "wheelhouse-allocator"]),
    (1, &["wheelhouse-kinds", "wheelhouse-pki", "wheelhouse-access", "wheelhouse-mvcc", "wheelhouse-etcd-file", "wheelhouse-tenant-types"]),
    (2, &["wheelhouse-runtime", "wheelhouse-client", "wheelhouse-store", "wheelhouse-rocks", "wheelhouse-net", "wheelhouse-streaming"]),
    (3, &["wheelhouse-replication", "wheelhouse-archive", "wheelhouse-etcd", "wheelhouse-controllers", "wheelhouse-tenant-client"]),
    (3, &["wheelhouse-audit-log", "wheelhouse-objects", "wheelhouse-maintenance"]),
    (
        4,
        &[
            "wheelhouse-apiserver",
            "wheelhouse-delivery",
            "wheelhouse-scheduler",
            "wheelhouse-endpoint",
            "wheelhouse-fleet",
            "wheelhouse-node-groups",
            "wheelhouse-cli",
            "wheelhouse-tenant-api",
            "wheelhouse-kubelet",
            "wheelhouse-cni",
            "wheelhouse-dns",
            "wheelhouse-proxy",
            "wheelhouse-tunnel",
            "wheelhouse-terraform",
        ],
    ),
    (5, &["wheelhouse-backup", "wheelhouse-audit-leader"]),
    (6, &["wheelhouse-host", "wheelhouse-node", "wheelhouse-ec2", "wheelhouse-local"]),
    (7, &["wheelhouse", "wheelhouse-tests", "wheelhouse-fuzz", "wheelhouse-bench"]),
];

/// The top-level folders. A package depends only on its own folder and on earlier ones, so they form no circle.
const FOLDERS: &[&str] = &["crates", "node-bootstrap", "tenant-api", "services", "terraform", "programs", "tests"];

struct Graph {
    names: BTreeMap<PackageId, String>,
    /// Normal dependencies alone: tests may reach further.
    edges: BTreeMap<PackageId, Vec<PackageId>>,
}

/// False for the edges that only unify features; see crates/features.
fn is_compiled(edge: &cargo_metadata::DepKindInfo) -> bool {
    edge.target.as_ref().is_none_or(|platform| platform.to_string() != "cfg(any())")
}

fn graph() -> Graph {
    let metadata = MetadataCommand::new().manifest_path("../Cargo.toml").exec().expect("cargo metadata");
    let names = metadata.packages.iter().map(|p| (p.id.clone(), p.name.to_string())).collect();
    let mut edges = BTreeMap::new();
    for node in metadata.resolve.expect("a resolved graph").nodes {
        let normal = |dep: &&cargo_metadata::NodeDep| dep.dep_kinds.iter().any(|kind| kind.kind == DependencyKind::Normal && is_compiled(kind));
        edges.insert(node.id, node.deps.iter().filter(normal).map(|dep| dep.pkg.clone()).collect());
    }
    Graph { names, edges }
}

impl Graph {
    fn id(&self, name: &str) -> &PackageId {
        let found = self.names.iter().find(|(_, known)| *known == name);
        found.map(|(id, _)| id).unwrap_or_else(|| panic!("{name} is not in the workspace; mend this test's tables"))
    }

    /// A path from `name` to one of `forbidden`, if there is one.
    fn path_to(&self, name: &str, forbidden: &[&str]) -> Option<Vec<String>> {
        let start = self.id(name);
        let mut queue = VecDeque::from([vec![start.clone()]]);
        let mut seen = BTreeSet::from([start.clone()]);
        while let Some(path) = queue.pop_front() {
            let last = path.last().expect("paths are not empty");
            if forbidden.contains(&self.names[last].as_str()) {
                return Some(path.iter().map(|id| self.names[id].clone()).collect());
            }
            for next in &self.edges[last] {
                if seen.insert(next.clone()) {
                    queue.push_back([path.as_slice(), std::slice::from_ref(next)].concat());
                }
            }
        }
        None
    }
}

fn layer(name: &str) -> Option<u8> {
    LAYERS.iter().find(|(_, names)| names.contains(&name)).map(|(layer, _)| *layer)
}

#[test]
fn pure_crates_reach_no_io() {
    let graph = graph();
    for name in PURE {
        if let Some(path) = graph.path_to(name, IMPURE) {
            panic!("{} must stay pure: {}", name, path.join(" -> "));
        }
    }
}

#[test]
fn crates_depend_downwards_only() {
    let graph = graph();
    let mut wrong = Vec::new();
    for (id, name) in graph.names.iter().filter(|(_, name)| name.starts_with("wheelhouse")) {
        let Some(own) = layer(name) else { panic!("{name} has no layer; give it one in this test") };
        for dependency in &graph.edges[id] {
            let dependency = &graph.names[dependency];
            if let Some(other) = layer(dependency)
                && other > own
            {
                wrong.push(format!("{name} (layer {own}) depends on {dependency} (layer {other})"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn folders_depend_downwards_only() {
    let metadata = MetadataCommand::new().manifest_path("../Cargo.toml").no_deps().exec().expect("cargo metadata");
    let rank = |path: &Path| {
        let rank = FOLDERS.iter().position(|folder| path.starts_with(metadata.workspace_root.join(folder)));
        rank.unwrap_or_else(|| panic!("{} is in no folder of FOLDERS; give its folder a place there", path.display()))
    };
    let mut wrong = Vec::new();
    for package in &metadata.packages {
        let own = rank(package.manifest_path.as_std_path());
        for dependency in package.dependencies.iter().filter(|dependency| dependency.kind != DependencyKind::Development) {
            if let Some(other) = dependency.path.as_ref().map(|path| rank(path.as_std_path()))
                && other > own
            {
                wrong.push(format!("{} ({}) depends on {} ({})", package.name, FOLDERS[own], dependency.name, FOLDERS[other]));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_crate_selects_the_same_third_party_features() {
    let metadata = MetadataCommand::new().manifest_path("../Cargo.toml").no_deps().exec().expect("cargo metadata");
    let features = metadata.packages.iter().find(|package| package.name.as_str() == "wheelhouse-features").expect("crates/features is a member");
    for package in metadata.packages.iter().filter(|package| package.id != features.id) {
        let (own, third_party): (Vec<_>, Vec<_>) = package.dependencies.iter().partition(|dependency| dependency.path.is_some());
        assert!(own.iter().any(|dependency| dependency.kind == DependencyKind::Normal), "{} does not reach crates/features", package.name);
        for dependency in third_party {
            let listed = features.dependencies.iter().any(|listed| listed.name == dependency.name && listed.features == dependency.features);
            assert!(listed, "{} uses {}: add it to crates/features/Cargo.toml with the same features", package.name, dependency.name);
        }
    }
}

const KINDS: &str = "../crates/kinds/src";

/// The Rust files at or below `path`, without comment lines and unit tests.
pub fn sources(path: &Path) -> Vec<(PathBuf, String)> {
    if path.is_dir() {
        return path.read_dir().expect("a folder").flat_map(|entry| sources(&entry.expect("an entry").path())).collect();
    }
    if path.extension().is_some_and(|extension| extension != "rs") {
        return Vec::new();
    }
    let source = std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    let code = source.lines().take_while(|line| *line != "mod tests {").filter(|line| !line.trim_start().starts_with("//"));
    vec![(path.to_owned(), code.collect::<Vec<_>>().join("\n"))]
}

/// The modules of `crates/kinds` outside the framework that `code` reaches through `root`, as in `root::a::b` or `root::{a, b::c}`.
fn kind_modules(code: &str, root: &str) -> Vec<String> {
    let mut paths = Vec::new();
    for rest in code.split(root).skip(1) {
        match rest.strip_prefix('{') {
            Some(group) => paths.extend(group.split(';').take(1).flat_map(|group| group.split(','))),
            None => paths.push(rest),
        }
    }
    let modules = paths.into_iter().filter_map(|path| path.trim_start().split(|c: char| !c.is_alphanumeric() && c != '_').next());
    let exists = |name: &str| Path::new(KINDS).join(name).is_dir() || Path::new(KINDS).join(name).with_extension("rs").is_file();
    modules.filter(|name| !matches!(*name, "" | "framework") && exists(name)).map(str::to_owned).collect()
}

/// Lists the imports of a kind, and the strings that equal a kind's name or plural.
fn mentions_of_kinds(path: &str) -> Vec<String> {
    let registry = Registry::of(Profile::System, wheelhouse_schema::Minor::UNRECORDED);
    let names = registry.entries().iter().flat_map(|entry| [entry.info().kind, entry.info().plural]);
    let literals: BTreeSet<String> = names.map(|name| format!("{name:?}")).collect();
    let mut found = Vec::new();
    for (file, code) in sources(Path::new(path)) {
        let imports = kind_modules(&code, "wheelhouse_kinds::").into_iter();
        let strings = literals.iter().filter(|literal| code.contains(*literal)).cloned();
        found.extend(imports.chain(strings).map(|name| format!("{}: {name}", file.display())));
    }
    found
}

#[test]
fn only_envtest_uses_the_switches_of_a_test_server() {
    let all =
        ["crates", "node-bootstrap", "programs", "services", "tenant-api"].into_iter().flat_map(|folder| sources(&Path::new("..").join(folder)));
    let users: Vec<PathBuf> =
        all.filter(|(_, code)| code.contains(".with_test_switches(") || code.contains("::for_test_server")).map(|(file, _)| file).collect();
    assert!(!users.is_empty() && users.iter().all(|file| file.starts_with("../services/cli/src/commands/envtest")), "{users:?}");
}

#[test]
fn the_generic_registry_names_no_kind() {
    for path in ["../services/apiserver/src/registry", "../services/apiserver/src/dispatch.rs"] {
        let found = mentions_of_kinds(path);
        assert!(found.is_empty(), "add a hook to Strategy instead:\n{}", found.join("\n"));
    }
}

#[test]
fn restores_and_imports_name_no_kind() {
    let mut found = ["../services/apiserver/maintenance/src/backup", "../services/apiserver/maintenance/src/import"].map(mentions_of_kinds).concat();
    // These two modules find any kind, and that file lists API versions that no kind serves.
    found.retain(|line| !line.ends_with(": backup") && !line.ends_with(": registry") && !line.contains("import/versions.rs"));
    assert!(found.is_empty(), "add a hook to Restore or Import instead:\n{}", found.join("\n"));
}

#[test]
fn the_framework_imports_no_kind() {
    for (file, code) in sources(&Path::new(KINDS).join("framework")) {
        let imports = ["crate::", "super::super::"].map(|root| kind_modules(&code, root)).concat();
        assert!(imports.is_empty(), "{} imports {imports:?}", file.display());
    }
}

#[test]
fn imports_and_names_of_kinds_are_detected() {
    assert_eq!(kind_modules("use crate::{typed, fleet::GROUP}; crate::core::pod::f(); crate::framework::g();", "crate::"), ["fleet", "core"]);
    let found = mentions_of_kinds("../services/apiserver/src/subresources").join("\n");
    assert!(found.contains("binding.rs: core") && found.contains("binding.rs: \"pods\""), "{found}");
}

#[test]
fn only_the_gate_removes_directory_trees() {
    let metadata = MetadataCommand::new().manifest_path("../Cargo.toml").no_deps().exec().expect("cargo metadata");
    let root = metadata.workspace_root.as_std_path();
    let folders = metadata.packages.iter().map(|package| package.manifest_path.as_std_path().with_file_name("src"));
    let mut files: Vec<_> = folders.filter(|folder| !folder.starts_with(root.join("tests"))).flat_map(|folder| sources(&folder)).collect();
    files.retain(|(file, code)| !file.ends_with("tests.rs") && ["remove_dir_all", "new(\"rm\")", "rm -r"].iter().any(|call| code.contains(call)));
    let found: Vec<PathBuf> = files.into_iter().map(|(file, _)| file).collect();
    assert_eq!(found, [root.join("crates/runtime/src/removal.rs")], "call wheelhouse_runtime::removal::permit instead");
}
