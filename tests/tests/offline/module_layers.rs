//! The layers inside the API server and the tenant API: a top-level module names only those before it. Unit tests may reach further.

use std::collections::BTreeSet;
use std::path::Path;

use crate::layers::sources;

struct Crate {
    source: &'static str,
    /// The top-level modules, from low to high.
    layers: &'static [&'static [&'static str]],
    /// The files that still name a higher module. This list may only shrink.
    upward: &'static [(&'static str, &'static str)],
}

const TENANT_API: Crate = Crate {
    source: "../tenant-api/src",
    layers: &[
        // What every request needs.
        &[
            "problem",
            "draw",
            "pages",
            "changes",
            "schemas",
            "host_routes",
            "config",
            "serve",
            "limits",
            "record",
            "state",
            "old_clients",
            "auth",
            "idempotency",
            "cluster_access",
        ],
        // The operations.
        &[
            "level",
            "versions",
            "time_to_live",
            "accounts",
            "api_keys",
            "clusters",
            "credentials",
            "kubeconfigs",
            "node_tokens",
            "nodes",
            "node_groups",
            "maintenance",
            "logs",
            "tenants",
        ],
        // The fronts.
        &["rest", "openapi", "kubernetes", "console"],
        // The wiring.
        &["program"],
    ],
    upward: &[
        // Released signatures need these three.
        ("limits.rs", "state"),
        ("state/live.rs", "auth"),
        ("cluster_access.rs", "clusters"),
        // A cluster's deletion records consent on its groups.
        ("clusters.rs", "node_groups"),
    ],
};

const API_SERVER: Crate = Crate {
    source: "../services/apiserver/src",
    layers: &[
        // Wire formats.
        &["body", "config", "yaml", "request", "compress", "respond", "transit"],
        // Parts that do not know the server.
        &["host", "storage", "leases", "encode", "discovery", "metrics", "security", "custom", "flow"],
        // The shared state.
        &["server"],
        // Services for handlers.
        &["connection", "bootstrap", "health", "audit", "nodes", "legacy_tokens", "webhooks", "conversion", "heavy"],
        // Handlers.
        &["list", "quota", "registry", "connect", "watch", "aggregation", "subresources", "reviews", "component_status"],
        // Filters and routing.
        &["dispatch", "maintenance", "nonresource", "pipeline"],
    ],
    upward: &[
        // `ApiServer` holds each one's state, whose type is next to the code that uses it.
        ("server.rs", "aggregation"),
        ("server.rs", "conversion"),
        ("server.rs", "legacy_tokens"),
        ("server.rs", "nodes"),
        ("server.rs", "registry"),
        ("server.rs", "watch"),
        ("server.rs", "webhooks"),
        // Released types own parts of the audit log.
        ("server.rs", "audit"),
        ("security/mod.rs", "audit"),
        ("security/audit_trail.rs", "audit"),
        // The cache of repeated lists.
        ("storage.rs", "list"),
        // JSON that is sent as YAML gets the check for repeated keys.
        ("yaml/read.rs", "request"),
        // Its comparison for the fuzzer includes the selectors' shortcut.
        ("encode/verbatim.rs", "list"),
        // Custom resources describe themselves with discovery's types.
        ("discovery/mod.rs", "custom"),
        // The registry calls these with its `Call`.
        ("audit/bodies.rs", "registry"),
        ("quota/status.rs", "registry"),
        ("webhooks/mod.rs", "registry"),
        // Conversions queue with `Turns`.
        ("conversion/cache.rs", "registry"),
        // It finds a Service's endpoint as the proxy does.
        ("webhooks/call.rs", "connect"),
    ],
};

fn first_word(text: &str) -> &str {
    text.trim_start().split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default()
}

/// The first name of each path after `root`, as in `root::a::b` or `root::{a, b::{c, d}}`.
fn names_after<'a>(code: &'a str, root: &str) -> Vec<&'a str> {
    let mut names = Vec::new();
    for (at, _) in code.match_indices(root).filter(|(at, _)| !code[..*at].ends_with(|c: char| c.is_alphanumeric() || "_:".contains(c))) {
        let rest = &code[at + root.len()..];
        names.push(first_word(rest));
        let mut depth = 0;
        for (offset, c) in rest.char_indices() {
            depth += i32::from(c == '{') - i32::from(c == '}');
            match (depth, c) {
                (..=0, _) => break,
                (1, '{' | ',') => names.push(first_word(&rest[offset + 1..])),
                _ => {}
            }
        }
    }
    names.retain(|name| !name.is_empty());
    names
}

impl Crate {
    fn order(&self) -> Vec<&'static str> {
        self.layers.concat()
    }

    fn root(&self) -> String {
        sources(&Path::new(self.source).join("lib.rs")).remove(0).1
    }

    /// Each file with each top-level module that it names, other than its own. A name that `lib.rs` re-exports counts as its module.
    fn imports(&self) -> BTreeSet<(String, &'static str)> {
        let order = self.order();
        let root = self.root();
        let module_of = |name: &str| {
            let mut exports = root.split(';').filter_map(|item| Some(item.split_once("pub use ")?.1.trim_start_matches("crate::")));
            let exporter = exports.find(|path| path.split(|c: char| !c.is_alphanumeric() && c != '_').skip(1).any(|word| word == name));
            [Some(name), exporter.map(first_word)].into_iter().flatten().find_map(|name| order.iter().copied().find(|module| *module == name))
        };
        let mut imports = BTreeSet::new();
        for (file, code) in sources(Path::new(self.source)) {
            let file = file.strip_prefix(self.source).expect("a file of the crate");
            let path = file.to_string_lossy();
            let own = first_word(&path);
            if !order.contains(&own) || path.split(['/', '.', '_']).any(|part| matches!(part, "tests" | "properties")) {
                continue;
            }
            let depth = file.components().count() - usize::from(file.ends_with("mod.rs"));
            let names = ["crate::", &"super::".repeat(depth)].map(|root| names_after(&code, root)).concat();
            imports.extend(names.into_iter().filter_map(module_of).filter(|module| *module != own).map(|module| (path.to_string(), module)));
        }
        imports
    }

    fn check(&self) {
        let order = self.order();
        let root = self.root();
        let declared = root.lines().filter_map(|line| line.trim_start_matches("pub ").strip_prefix("mod ")?.strip_suffix(';'));
        assert_eq!(declared.collect::<BTreeSet<_>>(), order.iter().copied().collect(), "give each module of {} one layer", self.source);

        let rank = |name: &str| order.iter().position(|module| *module == name);
        let imports = self.imports();
        let found: BTreeSet<_> =
            imports.iter().map(|(file, module)| (file.as_str(), *module)).filter(|(file, module)| rank(module) > rank(first_word(file))).collect();
        let listed: BTreeSet<_> = self.upward.iter().copied().collect();
        assert!(found.is_subset(&listed), "these point back up; move what they need down: {:?}", found.difference(&listed));
        assert!(listed.is_subset(&found), "these no longer point up; remove them from the list: {:?}", listed.difference(&found));
    }
}

#[test]
fn modules_of_the_tenant_api_import_downwards_only() {
    TENANT_API.check();
}

#[test]
fn no_front_of_the_tenant_api_imports_another() {
    let fronts: [&[&str]; 3] = [&["rest", "openapi"], &["kubernetes"], &["console"]];
    let front = |module: &str| fronts.iter().position(|modules| modules.contains(&module));
    let mut imports = TENANT_API.imports();
    imports.retain(|(file, module)| front(first_word(file)).zip(front(module)).is_some_and(|(own, other)| own != other));
    assert!(imports.is_empty(), "move what they share into an operation: {imports:?}");
}

#[test]
fn modules_of_the_api_server_import_downwards_only() {
    API_SERVER.check();
}

#[test]
fn grouped_and_nested_imports_are_detected() {
    let code = "use crate::{a::{x, y}, b,\n c::z}; crate::d::f(g, h); other_crate::e; use super::super::i;";
    assert_eq!(names_after(code, "crate::"), ["a", "b", "c", "d"]);
    assert_eq!(names_after(code, "super::super::"), ["i"]);
}
