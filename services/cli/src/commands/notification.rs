//! `wheelhouse notification …`

use wheelhouse_tenant_client::Reply;
use wheelhouse_tenant_types::Notification;

use crate::api;
use crate::args::{Connection, Output};
use crate::error::CliError;
use crate::output;

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// List the problems that last, and what was sent in the last 10 minutes. `account audit --notifications` has the history.
    #[command(visible_alias = "ls")]
    List,
}

const COLUMNS: [output::Column<Reply<Notification>>; 5] = [
    ("TYPE", |notification| notification.kind.clone()),
    ("STATE", |notification| notification.state.clone()),
    ("OBJECT", |notification| notification.object.clone()),
    ("AGE", |notification| output::since(Some(&notification.sent_at))),
    ("MESSAGE", |notification| notification.message.clone()),
];

pub async fn run(connection: &Connection, output: Output, command: Command) -> Result<(), CliError> {
    let Command::List = command;
    output::list(output, &api::connect(connection)?.notifications().await?, &COLUMNS, "There are no notifications.");
    Ok(())
}
