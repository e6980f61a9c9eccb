//! What every program says about itself, and the pages under docs/ that are generated from it.

use std::path::Path;
use std::process::Command;

const MARKER: &str = "<!-- Generated below this line. Update with: make generate -->\n";

const CLI: &str = "wheelhouse";
const SERVERS: [&str; 5] = ["wheelhouse-host", "wheelhouse-endpoint", "wheelhouse-api", "wheelhouse-local", "wheelhouse-node"];

/// The shell of tools/rustc-wrapper drops variables with a hyphen in their name, so only the path of the CLI is known.
fn command(program: &str) -> Command {
    Command::new(Path::new(env!("CARGO_BIN_EXE_wheelhouse")).with_file_name(program))
}

fn output(program: &str, arguments: &[&str]) -> String {
    let output = command(program).args(arguments).output().expect("the program starts");
    assert!(output.status.success(), "{program} {arguments:?}: {output:?}");
    String::from_utf8(output.stdout).expect("the output is UTF-8")
}

/// `make generate` selects tests by this module's name.
mod manual {
    use super::*;

    #[test]
    fn generated_pages_match_the_command_lines() {
        for (name, programs) in [("docs/reference/cli.md", &[CLI][..]), ("docs/reference/configuration.md", &SERVERS)] {
            let reference: String = programs.iter().map(|program| output(program, &["manual", "markdown"])).collect();
            assert_eq!(reference.lines().find(|line| line.contains("UNDOCUMENTED")), None, "every command and flag needs a doc comment");
            let path = format!("../{name}");
            let page = std::fs::read_to_string(&path).unwrap();
            let (guide, generated) = page.split_once(MARKER).expect("the page contains the marker");
            if std::env::var_os("UPDATE_DOCS").is_some() {
                std::fs::write(&path, format!("{guide}{MARKER}{reference}")).unwrap();
            } else {
                assert!(generated == reference, "{name} is stale; run `make generate`");
            }
        }
    }
}

#[test]
fn every_program_has_a_version_completions_and_a_man_page() {
    for program in SERVERS.into_iter().chain([CLI]) {
        assert_eq!(output(program, &["--version"]), format!("{program} {} (commit {})\n", env!("CARGO_PKG_VERSION"), env!("WHEELHOUSE_COMMIT")));
        assert!(output(program, &["completion", "zsh"]).starts_with(&format!("#compdef {program}\n")));
        assert!(output(program, &["manual", "man"]).contains(".SH OPTIONS\n.TP\n"));
    }
}

#[test]
fn a_server_without_its_required_flags_is_a_usage_error() {
    let output = command("wheelhouse-endpoint").output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("--credentials <DIR>"));
}
