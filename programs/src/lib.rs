//! The programs' entry points, and what their command lines share: the version, completions and the manual.
//!
//! One package holds every program that `wheelhouse up` starts, so one `cargo install` or `cargo build -p wheelhouse` produces them all. Only this
//! package knows the commit. Keep it small: every commit recompiles it.

mod help;
mod man;
mod markdown;

use std::io::{ErrorKind, Write};

use clap::{Arg, ArgMatches, Command, Parser, value_parser};
use clap_complete::Shell;

const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " (commit ", env!("WHEELHOUSE_COMMIT"), ")");

/// Parses the process's arguments. Exits after a usage error, `--help`, `--version`, `completion` and `manual`.
pub fn parse<T: Parser>() -> T {
    T::from_arg_matches(&matches(T::command())).unwrap_or_else(|error| error.exit())
}

fn matches(program: Command) -> ArgMatches {
    wheelhouse_runtime::telemetry::set_version(VERSION);
    let program = program.version(VERSION);
    let needs_completion = program.find_subcommand("completion").is_none();
    let mut public = program.clone();
    if needs_completion {
        let shell = Arg::new("SHELL").help("Shell to complete for").required(true).value_parser(value_parser!(Shell));
        public = public.subcommand(Command::new("completion").about("Print a shell completion script").arg(shell));
    }
    let manual = Command::new("manual").hide(true).arg(Arg::new("FORMAT").required(true).value_parser(["man", "markdown"]));
    let matches = public.clone().subcommand(manual).subcommand_negates_reqs(!program.has_subcommands()).get_matches();
    match matches.subcommand() {
        Some(("completion", arguments)) if needs_completion => {
            let shell: Shell = *arguments.get_one("SHELL").expect("the argument is required");
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut public, program.get_name(), &mut script);
            print_and_exit(&script)
        }
        Some(("manual", arguments)) => {
            let mut root = program.disable_help_subcommand(true);
            root.build();
            let format: &String = arguments.get_one("FORMAT").expect("the argument is required");
            let page = if format == "man" { man::render(&root) } else { markdown::render(&root) };
            print_and_exit(page.as_bytes())
        }
        _ => matches,
    }
}

fn print_and_exit(output: &[u8]) -> ! {
    let mut stdout = std::io::stdout();
    match stdout.write_all(output).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            eprintln!("error: cannot write to standard output: {error}");
            std::process::exit(1)
        }
        _ => std::process::exit(0),
    }
}
