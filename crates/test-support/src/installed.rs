//! Finds third-party programs through `tools/install`.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use crate::skip;

/// The path that `tools/install <tool>` prints. If the script fails, this records a skip and returns `None`.
///
/// Suites run without a network, so its row in `tools/peers.txt` must have the use of the test's tier.
pub fn installed(tool: &str, arguments: &[&str]) -> Option<PathBuf> {
    // Tests run in their package's folder.
    let package = std::env::current_dir().expect("the working directory exists");
    let script = package.ancestors().map(|folder| folder.join("tools/install")).find(|script| script.is_file());
    let script = script.unwrap_or_else(|| panic!("tools/install not found above {}", package.display()));
    let output = Command::new(script).arg(tool).args(arguments).stderr(Stdio::inherit()).output().expect("the script starts");
    if !output.status.success() {
        skip(&format!("tools/install {} failed", [&[tool], arguments].concat().join(" ")));
        return None;
    }
    Some(String::from_utf8_lossy(&output.stdout).trim().into())
}
