//! Renders a command line as one man(7) page.

use clap::{Arg, Command};

use crate::help::{about, arguments, describe, leaves, name, spelling, usage};

pub fn render(root: &Command) -> String {
    let program = escape(name(root));
    let mut page = format!(".TH {} 1 \"\" \"Wheelhouse {}\"\n.nh\n.ad l\n", program.to_uppercase(), crate::VERSION);
    page += &format!(".SH NAME\n{program} \\- {}\n", escape(about(root).trim_end_matches('.')));
    page += &format!(".SH SYNOPSIS\n{}\n.SH OPTIONS\n{}", escape(&usage(root)), list(arguments(root, root)));
    if root.has_subcommands() {
        page += ".SH COMMANDS\n";
    }
    for command in leaves(root) {
        page += &format!(".SS \"{}\"\n{}\n.PP\n{}\n", escape(name(command)), escape(&about(command)), escape(&usage(command)));
        page += &list(arguments(command, root));
    }
    page + ".SH \"SEE ALSO\"\nThe manual in /usr/share/doc/wheelhouse.\n"
}

fn list(args: Vec<&Arg>) -> String {
    args.into_iter().map(|arg| format!(".TP\n\\fB{}\\fR\n{}\n", escape(&spelling(arg)), escape(&describe(arg)))).collect()
}

/// Keeps roff from reading `text` as requests, and from turning hyphens and quotes into characters that a shell does not accept.
fn escape(text: &str) -> String {
    let text = text.replace('\\', "\\e").replace('-', "\\-").replace('\'', "\\(aq").replace('`', "\\(dq").replace('…', "...");
    let lines = text.lines().map(|line| if line.starts_with('.') { format!("\\&{line}") } else { line.to_owned() });
    lines.collect::<Vec<_>>().join("\n.br\n")
}

#[cfg(test)]
mod tests {
    #[test]
    fn help_is_not_read_as_roff() {
        assert_eq!(super::escape(".wheelhouse --a\n'b\\n"), "\\&.wheelhouse \\-\\-a\n.br\n\\(aqb\\en");
    }
}
