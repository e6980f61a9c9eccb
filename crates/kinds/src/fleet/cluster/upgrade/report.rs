//! The result of the check before an upgrade or a rollback.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};
use wheelhouse_schema::Minor;

/// A tenant's objects must not decide the size of a report.
pub const MAX_FINDINGS: usize = 200;

/// Findings that [`Report::summary`] spells out, and the characters of each. The summary is stored in the system cluster.
const SUMMARY_FINDINGS: usize = 5;
const SUMMARY_CHARS: usize = 400;

/// What stands in the way of a change of minor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub from: Minor,
    pub to: Minor,
    /// The most severe first.
    #[serde(default)]
    pub findings: Vec<Finding>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    pub severity: Severity,
    /// The check that found it, in CamelCase.
    pub reason: String,
    /// The object, user or node. Empty if the finding is about the whole cluster.
    #[serde(default)]
    pub object: String,
    pub message: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Severity {
    Warning,
    /// Blocks an order without `force`.
    Blocks,
    AlwaysBlocks,
}

impl Report {
    /// Keeps the [`MAX_FINDINGS`] most severe findings, and counts the others in one more.
    pub fn new(from: Minor, to: Minor, mut findings: Vec<Finding>) -> Self {
        findings.sort_by_key(|finding| Reverse(finding.severity));
        if let Some(severity) = findings.get(MAX_FINDINGS).map(|first_omitted| first_omitted.severity) {
            let message = format!("{} more findings are not listed", findings.len() - MAX_FINDINGS);
            findings.truncate(MAX_FINDINGS);
            findings.push(Finding { severity, reason: "TooManyFindings".to_owned(), object: String::new(), message });
        }
        Self { from, to, findings }
    }

    pub fn blocks(&self, force: bool) -> bool {
        self.findings.iter().any(|finding| finding.blocks(force))
    }

    /// The first findings that block, in one line of bounded length. Empty if none does.
    pub fn summary(&self, force: bool) -> String {
        let mut blocking = self.findings.iter().filter(|finding| finding.blocks(force));
        let line = |finding: &Finding| finding.to_string().chars().take(SUMMARY_CHARS).collect::<String>();
        let mut lines: Vec<String> = blocking.by_ref().take(SUMMARY_FINDINGS).map(line).collect();
        lines.extend(Some(blocking.count()).filter(|rest| *rest > 0).map(|rest| format!("and {rest} more")));
        lines.join("; ")
    }
}

impl Finding {
    pub fn blocks(&self, force: bool) -> bool {
        self.severity >= if force { Severity::AlwaysBlocks } else { Severity::Blocks }
    }
}

impl std::fmt::Display for Finding {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.object.is_empty() { f.write_str(&self.message) } else { write!(f, "{}: {}", self.object, self.message) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(severities: impl IntoIterator<Item = Severity>) -> Report {
        let finding = |(n, severity): (usize, Severity)| Finding { severity, reason: "Test".into(), object: format!("o{n}"), message: "m".into() };
        Report::new(Minor::UNRECORDED, Minor::NEWEST, severities.into_iter().enumerate().map(finding).collect())
    }

    #[test]
    fn force_passes_everything_but_what_always_blocks() {
        let blocks = |severity| [false, true].map(|force| report([severity]).blocks(force));
        assert_eq!([Severity::Warning, Severity::Blocks, Severity::AlwaysBlocks].map(blocks), [[false, false], [true, false], [true, true]]);
    }

    #[test]
    fn many_warnings_do_not_hide_a_finding_that_blocks() {
        let report = report(vec![Severity::Warning; 300].into_iter().chain([Severity::Blocks]));
        assert_eq!((report.findings.len(), report.summary(false).as_str()), (MAX_FINDINGS + 1, "o300: m"));
        assert_eq!(report.findings[MAX_FINDINGS].message, "101 more findings are not listed");
    }

    #[test]
    fn summary_counts_what_it_does_not_name() {
        assert!(report([Severity::Blocks; 7]).summary(false).ends_with("o4: m; and 2 more"));
    }
}
