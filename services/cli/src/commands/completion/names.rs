//! `wheelhouse __names WORD…` prints the cluster, node group or profile names that can follow the words.
//!
//! It appends a placeholder and lets clap parse the line. The value name of the argument that receives the placeholder says what to list.

use std::ffi::OsString;
use std::time::Duration;

use clap::{CommandFactory, FromArgMatches};
use wheelhouse_tenant_client::Config;

use crate::args::{Args, Connection};
use crate::commands::backup::deleted;
use crate::{api, output};

/// No real argument contains a NUL.
const PLACEHOLDER: &str = "\0";

/// The user's shell is blocked during the request.
const TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, PartialEq)]
enum Source {
    Profiles,
    /// The path of a list in the tenant API.
    Api(String),
}

pub fn is_requested() -> bool {
    std::env::args_os().nth(1).is_some_and(|word| word == "__names")
}

/// Prints one name a line, and nothing on any error.
pub async fn print() {
    for name in names().await.unwrap_or_default() {
        output::print_text(&format!("{name}\n"));
    }
}

async fn names() -> Option<Vec<String>> {
    match source(std::env::args_os().skip(1))? {
        (Source::Profiles, _) => Some(Config::load().ok()?.profiles.into_keys().collect()),
        (Source::Api(path), connection) => {
            let items = tokio::time::timeout(TIMEOUT, api::connect(&connection).ok()?.list(&path)).await.ok()?.ok()?;
            Some(items.iter().map(|item| output::text(item, "name")).collect())
        }
    }
}

/// The first of `words` stands for the program's name.
fn source(words: impl Iterator<Item = OsString>) -> Option<(Source, Connection)> {
    let mut root = Args::command().ignore_errors(true);
    let parsed = root.try_get_matches_from_mut(words.chain([PLACEHOLDER.into()])).ok()?;
    let mut command = &root;
    let mut matches = &parsed;
    while let Some((name, inner)) = matches.subcommand() {
        command = command.find_subcommand(name)?;
        matches = inner;
    }
    let value = |id: &str| matches.try_get_one::<String>(id).ok().flatten();
    let has_placeholder = |id: &str| matches.try_get_raw(id).ok().flatten().is_some_and(|mut values| values.any(|value| value == PLACEHOLDER));
    let argument = command.get_arguments().find(|argument| has_placeholder(argument.get_id().as_str()))?;
    let source = match argument.get_value_names()?.first()?.as_str() {
        "PROFILE" => Source::Profiles,
        "CLUSTER" | "CLUSTER[@TIME]" => Source::Api("/v1/clusters".into()),
        "NAME|ID" => Source::Api(deleted::PATH.into()),
        "GROUP" => Source::Api(format!("/v1/clusters/{}/node-groups", value("cluster")?)),
        _ => return None,
    };
    Some((source, Connection::from_arg_matches(&parsed).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_argument_decides_which_names_are_listed() {
        let after = |line: &str| source(line.split(' ').map(OsString::from)).map(|(source, _)| source);
        for line in ["w cluster get", "w -o json cluster rm --yes", "w cluster scale", "w node-group create"] {
            assert_eq!(after(line), Some(Source::Api("/v1/clusters".into())), "{line}");
        }
        assert_eq!(after("w node-group scale demo"), Some(Source::Api("/v1/clusters/demo/node-groups".into())));
        for line in ["w cluster restore", "w cluster export --at 10m", "w cluster create copy --from"] {
            assert_eq!(after(line), Some(Source::Api("/v1/clusters".into())), "{line}");
        }
        assert_eq!(after("w cluster undelete"), Some(Source::Api(deleted::PATH.into())));
        for line in ["w profile use", "w cluster get --profile"] {
            assert_eq!(after(line), Some(Source::Profiles), "{line}");
        }
        for line in ["w", "w cluster", "w cluster create", "w cluster get demo", "w cluster get -o"] {
            assert_eq!(after(line), None, "{line}");
        }
    }
}
