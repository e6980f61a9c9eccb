//! Reads the parts of a manual from a built clap command.

use clap::{Arg, ArgAction, Command};

/// Marks a missing doc comment; tests/programs.rs fails on it.
const UNDOCUMENTED: &str = "UNDOCUMENTED";

/// The visible commands below `parent` that have no subcommands, in the order of `--help`.
pub fn leaves(parent: &Command) -> Vec<&Command> {
    let visible = parent.get_subcommands().filter(|command| !command.is_hide_set());
    visible.flat_map(|command| if command.has_subcommands() { leaves(command) } else { vec![command] }).collect()
}

/// The full name, such as `wheelhouse cluster create`.
pub fn name(command: &Command) -> &str {
    command.get_bin_name().unwrap_or(command.get_name())
}

pub fn about(command: &Command) -> String {
    let aliases: String = command.get_visible_aliases().map(|alias| format!(" Alias: `{alias}`.")).collect();
    format!("{}.{aliases}", command.get_about().map_or_else(|| UNDOCUMENTED.to_owned(), ToString::to_string))
}

pub fn usage(command: &Command) -> String {
    command.clone().render_usage().to_string().replace("Usage: ", "").lines().map(str::trim).collect::<Vec<_>>().join("\n")
}

/// The visible arguments of `command`, without those that it inherits from `root`.
pub fn arguments<'a>(command: &'a Command, root: &Command) -> Vec<&'a Arg> {
    let is_root = std::ptr::eq(command, root);
    let is_inherited = |arg: &Arg| !is_root && arg.is_global_set() && root.get_arguments().any(|global| global.get_id() == arg.get_id());
    let is_builtin = |arg: &Arg| matches!(arg.get_action(), ArgAction::Help | ArgAction::Version);
    command.get_arguments().filter(|arg| !arg.is_hide_set() && !is_builtin(arg) && !is_inherited(arg)).collect()
}

/// Such as `-o, --output <FORMAT>`.
pub fn spelling(arg: &Arg) -> String {
    arg.get_short().map_or_else(|| arg.to_string(), |short| format!("-{short}, {arg}"))
}

/// The help with the possible values, the default and the environment variable.
pub fn describe(arg: &Arg) -> String {
    let mut help = format!("{}.", arg.get_help().map_or_else(|| UNDOCUMENTED.to_owned(), ToString::to_string));
    if arg.is_required_set() && !arg.is_positional() {
        help.push_str(" Required.");
    }
    if arg.get_action().takes_values() {
        let values: Vec<String> = arg.get_possible_values().iter().map(|value| format!("`{}`", value.get_name())).collect();
        help.extend((!values.is_empty()).then(|| format!(" One of {}.", values.join(", "))));
        help.extend(arg.get_default_values().iter().filter(|value| !value.is_empty()).map(|value| format!(" Default: `{}`.", value.display())));
    }
    help.extend(arg.get_env().map(|name| format!(" Environment: `{}`.", name.display())));
    help
}
