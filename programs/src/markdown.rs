//! Renders a command line as the reference part of a page under docs/.

use clap::{Arg, Command};

use crate::help::{about, arguments, describe, leaves, name, spelling, usage};

/// One section for the program and one for each of its commands.
pub fn render(root: &Command) -> String {
    let commands: String = leaves(root).into_iter().map(|command| section(command, root)).collect();
    format!("\n## {}\n\n{}\n{}{commands}", name(root), about(root), table(arguments(root, root)))
}

fn section(command: &Command, root: &Command) -> String {
    format!("\n### {}\n\n{}\n\n```\n{}\n```\n{}", name(command), about(command), usage(command), table(arguments(command, root)))
}

fn table(args: Vec<&Arg>) -> String {
    let rows: String = args.into_iter().map(|arg| format!("| `{}` | {} |\n", spelling(arg), describe(arg).replace('|', "\\|"))).collect();
    if rows.is_empty() { rows } else { format!("\n| Argument | Description |\n|---|---|\n{rows}") }
}
