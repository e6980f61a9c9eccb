//! `wheelhouse destination …`: where an account's audit events and notifications go.

use std::path::{Path, PathBuf};

use serde_json::json;
use wheelhouse_tenant_client::Reply;
use wheelhouse_tenant_types::{Destination, DestinationRequest};

use super::provider::{read_file, suggest_replace};
use crate::api;
use crate::args::{Connection, Output};
use crate::error::CliError;
use crate::output;

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Deliver events from now on to a webhook, Slack, S3 or OTLP. The receiver must accept a test event.
    Add {
        /// Name of the destination.
        name: String,
        /// YAML or JSON: one of webhook, s3 and otlp, and optionally send, clusters and account. `-` is standard input.
        #[arg(short, long, value_name = "FILE")]
        file: PathBuf,
        /// Replace the settings and secrets of the destination of this name. It keeps its backlog.
        #[arg(long)]
        replace: bool,
    },
    /// List destinations with their lag and errors.
    #[command(visible_alias = "ls")]
    List,
    /// Send a test event.
    Test {
        /// Name of the destination.
        name: String,
    },
    /// Remove a destination. It still receives the events up to now.
    #[command(visible_alias = "rm")]
    Remove {
        /// Name of the destination.
        name: String,
    },
}

/// The first five need no status.
const COLUMNS: [output::Column<Reply<Destination>>; 8] = [
    ("NAME", |destination| destination.name.clone()),
    ("TYPE", |destination| destination.target().0.to_owned()),
    ("URL", |destination| destination.target().1.to_owned()),
    ("SEND", |destination| destination.send.join(",")),
    ("CLUSTERS", |destination| destination.clusters.join(",")),
    ("STATE", |destination| destination.status.as_ref().map(|status| status.state.to_string()).unwrap_or_default()),
    ("LAG", |destination| destination.status.as_ref().map(|status| format!("{}s", status.lag_seconds)).unwrap_or_default()),
    ("ERROR", |destination| destination.status.as_ref().map(|status| status.error.clone()).unwrap_or_default()),
];

pub async fn run(connection: &Connection, output: Output, command: Command) -> Result<(), CliError> {
    let api = api::connect(connection)?;
    match command {
        Command::Add { name, file, replace } => {
            let request = read_request(name, &file)?;
            let saved = if replace { api.replace_destination(&request).await } else { api.create_destination(&request).await };
            output::one(output, &saved.map_err(|error| suggest_replace(error.into()))?, &COLUMNS[..5]);
        }
        Command::List => {
            output::list(output, &api.destinations().await?, &COLUMNS, "There are no destinations. `wheelhouse destination add` adds one.")
        }
        Command::Test { name } => {
            let tested = api.test_destination(&name).await?;
            if tested.accepted || !output.is_table() {
                output::result(output, &tested, &format!("Destination {name} accepted the test event."));
            }
            if !tested.accepted {
                return Err(CliError::Failed(format!("destination {name}: {}", tested.message)));
            }
        }
        Command::Remove { name } => {
            api.delete_destination(&name).await?;
            output::result(output, &json!({"name": name, "state": "Removed"}), &format!("Destination {name} removed."));
        }
    }
    Ok(())
}

fn read_request(name: String, file: &Path) -> Result<DestinationRequest, CliError> {
    let text = read_file(file)?;
    let request: DestinationRequest = wheelhouse_base::document::parse(text)
        .map_err(|error| CliError::Failed(format!("{} is not a valid destination: {error}", file.display())))?;
    if !request.name.is_empty() && request.name != name {
        return Err(CliError::Usage(format!("the file is for destination {:?}, not {name:?}", request.name)));
    }
    Ok(DestinationRequest { name, ..request })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(content: &str) -> Result<serde_json::Value, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, content).unwrap();
        read_request("siem".into(), file.path()).map(|request| json!(request)).map_err(|error| error.to_string())
    }

    #[test]
    fn a_file_from_windows_is_read_and_a_mistake_is_named() {
        assert_eq!(read("\u{feff}webhook:\r\n  url: https://a\r\n"), Ok(json!({"name": "siem", "webhook": {"url": "https://a"}})));
        assert!(read("webhook: {uri: a}").unwrap_err().contains("unknown field `uri`"));
        assert!(read("name: other").unwrap_err().contains("for destination \"other\""));
    }
}
