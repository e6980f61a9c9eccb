//! Generates the reference part of docs/cli.md from the clap definitions, and fails when the page is stale.

use clap::{Arg, Command, CommandFactory};

use crate::args::Args;

/// Tests run in the crate's directory.
const PAGE: &str = "../../docs/cli.md";
const MARKER: &str = "<!-- Generated below this line. Update with: UPDATE_DOCS=1 cargo test --release -p wheelhouse-cli manual -->\n";

fn reference() -> String {
    let mut root = Args::command().disable_help_subcommand(true);
    root.build();
    let commands: String = root.get_subcommands().map(|command| section(command, &root)).collect();
    format!("\n## Global options\n{}\n## Commands\n{commands}", table(root.get_arguments()))
}

fn section(command: &Command, root: &Command) -> String {
    if command.has_subcommands() {
        return command.get_subcommands().map(|command| section(command, root)).collect();
    }
    let name = command.get_bin_name().unwrap();
    let about = command.get_about().unwrap_or_else(|| panic!("{name} has no help"));
    let aliases: String = command.get_visible_aliases().map(|alias| format!(" Alias: `{alias}`.")).collect();
    let usage = command.clone().render_usage().to_string().replace("Usage: ", "");
    let is_shared = |arg: &Arg| arg.is_global_set() && root.get_arguments().any(|global| global.get_id() == arg.get_id());
    format!("\n### {name}\n\n{about}.{aliases}\n\n```\n{usage}\n```\n{}", table(command.get_arguments().filter(|arg| !is_shared(arg))))
}

fn table<'a>(args: impl Iterator<Item = &'a Arg>) -> String {
    let rows: String = args.filter(|arg| !matches!(arg.get_action(), clap::ArgAction::Help | clap::ArgAction::Version)).map(row).collect();
    if rows.is_empty() { rows } else { format!("\n| Argument | Description |\n|---|---|\n{rows}") }
}

fn row(arg: &Arg) -> String {
    let mut help = format!("{}.", arg.get_help().unwrap_or_else(|| panic!("{arg} has no help")));
    if arg.get_action().takes_values() {
        let values: Vec<String> = arg.get_possible_values().iter().map(|value| format!("`{}`", value.get_name())).collect();
        help.extend((!values.is_empty()).then(|| format!(" One of {}.", values.join(", "))));
        help.extend(arg.get_default_values().iter().filter(|value| !value.is_empty()).map(|value| format!(" Default: `{}`.", value.display())));
    }
    help.extend(arg.get_env().map(|name| format!(" Environment: `{}`.", name.display())));
    let short = arg.get_short().map(|short| format!("-{short}, ")).unwrap_or_default();
    format!("| `{short}{arg}` | {help} |\n")
}

#[test]
fn the_page_matches_the_command_line() {
    let page = std::fs::read_to_string(PAGE).unwrap();
    let (guide, generated) = page.split_once(MARKER).expect("docs/cli.md contains the marker");
    if std::env::var_os("UPDATE_DOCS").is_some() {
        return std::fs::write(PAGE, format!("{guide}{MARKER}{}", reference())).unwrap();
    }
    assert!(generated == reference(), "docs/cli.md is stale; run this test with UPDATE_DOCS=1");
}
