//! How near a cluster is to its limits.

use maud::{Markup, html};
use wheelhouse_kinds::fleet::limits::{Limit, Usage};

use super::parts::data_table;

const MIB: f64 = (1 << 20) as f64;

pub fn table(usage: &[Usage]) -> Markup {
    html! {
        @if usage.is_empty() { p.hint { "Usage appears while the control plane runs." } } @else {
            (data_table("Table of limits", &["Limit", "Used", "At the limit"], html! { @for one in usage { (row(one)) } }))
        }
    }
}

fn row(usage: &Usage) -> Markup {
    let (label, consequence) = describe(&usage.name);
    let text = format!("{} of {}", amount(&usage.name, usage.used), amount(&usage.name, usage.limit));
    html! {
        tr {
            th scope="row" { (label) }
            td data-label="Used" { (text) meter aria-label=(label) min="0" max=(usage.limit) value=(usage.used) {} }
            td data-label="At the limit" { (consequence) }
        }
    }
}

/// The limit's label, and what happens when it is reached.
fn describe(name: &str) -> (&str, &'static str) {
    match Limit::named(name) {
        Some(Limit::History) => ("Watch history", "The oldest changes are dropped."),
        Some(Limit::Definitions) => ("Definitions and policies", "New ones are refused."),
        Some(Limit::Transit) => ("Requests and unread responses", "Large requests are asked to retry."),
        Some(Limit::Streams) => ("Watches and streams", "New ones are asked to retry."),
        Some(Limit::Connections) => ("Connections", "New ones are asked to retry."),
        Some(Limit::Handshakes) => ("TLS handshakes", "New ones wait."),
        Some(Limit::Cpu) => ("CPU", "Other clusters go first; idle cores are still used."),
        None if name == Usage::STORED_BYTES => ("Stored objects", "Writes that add data are refused."),
        None if name == Usage::MEMORY_BYTES => ("Memory of a replica", "On a full host, the cluster with the most waits, and then stops."),
        None => (name, ""),
    }
}

fn amount(name: &str, value: u64) -> String {
    match value as f64 / MIB {
        _ if name == Limit::Cpu.name() => format!("{value}m"),
        _ if !name.ends_with("Bytes") => value.to_string(),
        mib if mib >= 1024.0 => format!("{:.1} GiB", mib / 1024.0),
        mib if mib < 1.0 => format!("{} KiB", value >> 10),
        mib => format!("{mib:.0} MiB"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_limit_is_shown_in_its_unit() {
        let stored = Usage { name: Usage::STORED_BYTES.into(), used: 12 << 20, limit: 8 << 30 };
        assert_eq!(amount(Usage::STORED_BYTES, 303 << 10), "303 KiB");
        let newer = Usage { name: "<gadgets>".into(), used: 1, limit: 2 };
        let text = table(&[stored, Usage::of(Limit::Cpu, 250, 100), newer]).into_string();
        for expected in ["Stored objects", "12 MiB of 8.0 GiB", "250m of 100m", "&lt;gadgets&gt;", "1 of 2"] {
            assert!(text.contains(expected), "{expected}: {text}");
        }
    }
}
