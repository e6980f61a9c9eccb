//! `wheelhouse __names WORD…` prints the cluster, node group or profile names that can follow the words.
//!
//! It appends a placeholder and lets clap parse the line. The value name of the argument that receives the placeholder says what to list.

use std::ffi::OsString;
use std::time::Duration;

use clap::{CommandFactory, FromArgMatches};
use wheelhouse_tenant_client::Config;

use crate::args::{Args, Connection};
use crate::{api, output};

/// No real argument contains a NUL.
const PLACEHOLDER: &str = "\0";

/// The user's shell is blocked during the request.
const TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, PartialEq)]
enum Source {
    Profiles,
    Clusters,
    DeletedClusters,
    /// Of the named cluster.
    NodeGroups(String),
}

pub fn is_requested() -> bool {
    std::env::args_os().nth(1).is_some_and(|word| word == "__names")
}

/// Prints one name a line, and nothing on any error.
pub async fn print() {
    for name in tokio::time::timeout(TIMEOUT, names()).await.ok().flatten().unwrap_or_default() {
        output::print_text(&format!("{}\n", output::printable(&name)));
    }
}

async fn names() -> Option<Vec<String>> {
    let (source, connection) = source(std::env::args_os().skip(1))?;
    let api = || api::connect(&connection).ok();
    Some(match source {
        Source::Profiles => Config::load().ok()?.profiles.into_keys().collect(),
        Source::Clusters => api()?.clusters().await.ok()?.into_iter().map(|cluster| cluster.value.name).collect(),
        Source::DeletedClusters => api()?.deleted_clusters().await.ok()?.into_iter().map(|cluster| cluster.value.name).collect(),
        Source::NodeGroups(cluster) => api()?.node_groups(&cluster).await.ok()?.into_iter().map(|group| group.value.name).collect(),
    })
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
        "CLUSTER" | "CLUSTER[@TIME]" => Source::Clusters,
        "NAME|ID" => Source::DeletedClusters,
        "GROUP" => Source::NodeGroups(value("cluster")?.clone()),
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
            assert_eq!(after(line), Some(Source::Clusters), "{line}");
        }
        assert_eq!(after("w node-group scale demo"), Some(Source::NodeGroups("demo".into())));
        for line in ["w cluster restore", "w cluster export --at 10m", "w cluster create copy --from"] {
            assert_eq!(after(line), Some(Source::Clusters), "{line}");
        }
        assert_eq!(after("w cluster undelete"), Some(Source::DeletedClusters));
        for line in ["w profile use", "w cluster get --profile"] {
            assert_eq!(after(line), Some(Source::Profiles), "{line}");
        }
        for line in ["w", "w cluster", "w cluster create", "w cluster get demo", "w cluster get -o"] {
            assert_eq!(after(line), None, "{line}");
        }
    }
}
