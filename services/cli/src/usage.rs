//! Explains `--wait 5m`, which clap reports as an unexpected argument.

use std::ffi::OsString;

use clap::Parser;
use clap::error::{ContextKind, ErrorKind};

use crate::args::Args;
use crate::error::CliError;

/// Their values are optional, so a word after them is the next argument, as in `cluster create --wait demo`.
const NEED_EQUALS: [&str; 4] = ["--autoscaling", "--save", "--spot", "--wait"];

/// Fails if a word is left over because it follows such a flag. Other usage errors are left to clap.
pub fn check(words: &[OsString]) -> Result<(), CliError> {
    for pair in words.windows(2).filter(|pair| NEED_EQUALS.iter().any(|flag| pair[0] == *flag)) {
        let [flag, value] = [&pair[0], &pair[1]].map(|word| word.to_string_lossy());
        let is_left_over = |error: clap::Error| {
            error.kind() == ErrorKind::UnknownArgument && error.get(ContextKind::InvalidArg).is_some_and(|word| word.to_string() == value)
        };
        if !value.starts_with('-') && Args::try_parse_from(words).is_err_and(is_left_over) {
            return Err(CliError::Usage(format!("unexpected argument '{value}'; {flag} takes its value after an equals sign: {flag}={value}")));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    fn advice(line: &str) -> String {
        check(&line.split(' ').map(OsString::from).collect::<Vec<_>>()).err().map(|error| error.to_string()).unwrap_or_default()
    }

    #[test]
    fn a_value_after_a_blank_gets_the_right_form() {
        assert!(advice("w cluster create demo --wait 5m").ends_with(": --wait=5m"));
        assert!(advice("w cluster kubeconfig demo --save my.yaml").ends_with(": --save=my.yaml"));
        for line in ["w cluster create --wait demo", "w cluster create demo --wait --typo", "w cluster create --wait demo extra"] {
            assert_eq!(advice(line), "", "{line}");
        }
    }

    #[test]
    fn every_flag_that_needs_an_equals_sign_is_listed() {
        let mut commands = vec![Args::command()];
        while let Some(command) = commands.pop() {
            for flag in command.get_arguments().filter(|argument| argument.is_require_equals_set()) {
                assert!(NEED_EQUALS.contains(&format!("--{}", flag.get_long().unwrap()).as_str()), "{}", flag.get_id());
            }
            commands.extend(command.get_subcommands().cloned());
        }
    }
}
