//! `wheelhouse cluster audit` and `wheelhouse account audit`: search and follow an audit log.

use std::io::{self, Write};
use std::time::Duration;

use clap::builder::NonEmptyStringValueParser;
use serde_json::Value;
use wheelhouse_base::Moment;
use wheelhouse_tenant_client::Api;
use wheelhouse_tenant_types::{AuditEvent, AuditPage, AuditQuery};

use crate::args::Output;
use crate::error::CliError;
use crate::moment;
use crate::output::{self, Column};

/// The longest wait, and the largest page, that the service offers.
const WAIT_SECONDS: u32 = 25;
const MAX_PAGE: u32 = 1000;

const RETRY: Duration = Duration::from_secs(2);

/// A longer cell shifts its own row only.
const MAX_WIDTH: usize = 56;

const COLUMNS: [Column<AuditEvent>; 6] = [
    ("TIME", |event| {
        moment::local_time(&event.stage_timestamp.split_once('.').map_or(event.stage_timestamp.clone(), |(time, _)| format!("{time}Z")))
    }),
    ("USER", AuditEvent::author),
    ("VERB", |event| event.verb.clone()),
    ("CODE", |event| event.code().map(|code| code.to_string()).unwrap_or_default()),
    ("OBJECT", AuditEvent::object),
    ("NOTE", AuditEvent::note),
];

const OF_CLUSTER: Column<AuditEvent> = ("REVISION", |event| event.annotation("revision").unwrap_or_default().to_owned());
const OF_ACCOUNT: Column<AuditEvent> = ("CLUSTER", |event| event.annotation("cluster").unwrap_or_default().to_owned());

const WIDE: [Column<AuditEvent>; 3] =
    [("ADDRESS", |event| event.source_ips.join(",")), ("AGENT", |event| event.user_agent.clone()), ("AUDIT ID", |event| event.audit_id.clone())];

#[derive(Debug, clap::Args)]
pub struct Search {
    /// Show all events from this time on, such as 1h or 14:05.
    #[arg(long, value_name = "TIME", value_parser = time)]
    since: Option<String>,
    /// Show events up to this time.
    #[arg(long, value_name = "TIME", value_parser = time, conflicts_with = "follow")]
    until: Option<String>,
    /// Without --since, show this many of the newest events.
    #[arg(long, value_name = "COUNT", default_value_t = 100, conflicts_with = "since", value_parser = clap::value_parser!(u32).range(1..=10_000))]
    tail: u32,
    /// Only this user, such as key:ID or acme:ada, with the kubeconfigs that they created.
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    user: Option<String>,
    /// Only the users of this group.
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    group: Option<String>,
    /// Only this verb, such as delete.
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    verb: Option<String>,
    /// Only objects of this namespace.
    #[arg(short, long, value_parser = NonEmptyStringValueParser::new())]
    namespace: Option<String>,
    /// Only this resource, in the plural, such as deployments or deployments.apps.
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    resource: Option<String>,
    /// Only refused requests.
    #[arg(long)]
    denied: bool,
    /// Leave out reads.
    #[arg(long)]
    writes: bool,
    /// Leave out the control plane's own requests and those of nodes.
    #[arg(long)]
    clients: bool,
    /// Keep printing new events. With `-o json`, each is one line.
    #[arg(short, long)]
    follow: bool,
}

#[derive(Debug, clap::Args)]
pub struct OfCluster {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    name: String,
    #[command(flatten)]
    search: Search,
}

#[derive(Debug, clap::Args)]
pub struct OfAccount {
    #[command(flatten)]
    search: Search,
    /// Only events about this cluster.
    #[arg(long, value_name = "CLUSTER", value_parser = NonEmptyStringValueParser::new())]
    cluster: Option<String>,
    /// Only notifications.
    #[arg(long)]
    notifications: bool,
}

fn time(text: &str) -> Result<String, String> {
    match moment::parse(text)? {
        time @ Moment::Time(_) => Ok(time.to_string()),
        _ => Err("expected a time such as 14:05, or an age such as 1h".to_owned()),
    }
}

impl Search {
    fn query(&self) -> AuditQuery {
        AuditQuery {
            from: self.since.clone(),
            to: self.until.clone(),
            user: self.user.clone(),
            group: self.group.clone(),
            verb: self.verb.clone(),
            namespace: self.namespace.clone(),
            resource: self.resource.clone(),
            denied: Some(self.denied),
            writes: Some(self.writes),
            clients: Some(self.clients),
            ..AuditQuery::default()
        }
    }
}

pub async fn of_cluster(api: &Api, output: Output, args: OfCluster) -> Result<(), CliError> {
    run(api, output, Some(&args.name), args.search.query(), &args.search).await
}

pub async fn of_account(api: &Api, output: Output, args: OfAccount) -> Result<(), CliError> {
    let query = AuditQuery { cluster: args.cluster, notifications: Some(args.notifications), ..args.search.query() };
    run(api, output, None, query, &args.search).await
}

async fn run(api: &Api, output: Output, cluster: Option<&str>, mut query: AuditQuery, search: &Search) -> Result<(), CliError> {
    let mut printer = Printer::new(output, cluster, search.follow);
    let mut page = if search.since.is_some() { api.audit(cluster, &query).await? } else { newest(api, cluster, &query, search.tail).await? };
    loop {
        if !print(&printer.page(&page))? {
            return Ok(());
        }
        if !page.more && !search.follow {
            break;
        }
        (query.after, query.wait) = (Some(page.after), search.follow.then_some(WAIT_SECONDS));
        page = loop {
            match api.audit(cluster, &query).await {
                // The position is kept, so a restart of the service loses nothing.
                Err(error) if search.follow && error.may_pass() => output::hint(&format!("retrying: {error}")),
                page => break page?,
            }
            tokio::time::sleep(RETRY).await;
        };
        if page.expired {
            output::hint("warning: some events expired before they could be shown");
        }
    }
    print(&printer.end())?;
    printer.hint();
    Ok(())
}

/// The newest `count` matches as one page, which ends where the log does.
async fn newest(api: &Api, cluster: Option<&str>, query: &AuditQuery, count: u32) -> Result<AuditPage, CliError> {
    let last = |count: u32, before| AuditQuery { last: Some(count.min(MAX_PAGE)), before, ..query.clone() };
    let mut all = api.audit(cluster, &last(count, None)).await?;
    while all.more && all.before.is_some() && all.items.len() < count as usize {
        let mut older = api.audit(cluster, &last(count - all.items.len() as u32, all.before)).await?;
        older.items.append(&mut all.items);
        all = AuditPage { after: all.after, ..older };
    }
    Ok(AuditPage { more: false, ..all })
}

/// Returns false once the reader has closed the pipe, as `head` does.
fn print(text: &str) -> Result<bool, CliError> {
    let mut stdout = io::stdout().lock();
    match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        written => written.map(|()| true).map_err(|error| CliError::Failed(format!("cannot write to standard output: {error}"))),
    }
}

/// The least width of a column when following, because later rows are not known yet.
fn usual_width(title: &str) -> usize {
    match title {
        "USER" | "OBJECT" => MAX_WIDTH,
        "AGENT" | "AUDIT ID" => 36,
        "ADDRESS" | "CLUSTER" => 16,
        "VERB" => 6,
        _ => 0,
    }
}

/// Renders page after page, so that a month of events needs no more memory than one page.
struct Printer<'a> {
    output: Output,
    cluster: Option<&'a str>,
    follows: bool,
    columns: Vec<Column<AuditEvent>>,
    widths: Vec<usize>,
    count: usize,
    /// The last write that can be undone, and the command for that.
    undo: Option<(String, String)>,
}

impl<'a> Printer<'a> {
    const LIST_START: &'static str = r#"{"kind":"EventList","apiVersion":"audit.k8s.io/v1","items":["#;

    fn new(output: Output, cluster: Option<&'a str>, follows: bool) -> Self {
        let (first, last) = COLUMNS.split_at(4);
        let own = [if cluster.is_some() { OF_CLUSTER } else { OF_ACCOUNT }];
        let columns = [first, &own[..], if output == Output::Wide { &WIDE[..] } else { &[][..] }, last].concat();
        let widths = columns.iter().map(|(title, _)| if follows { usual_width(title) } else { 0 }).collect();
        Self { output, cluster, follows, widths, columns, count: 0, undo: None }
    }

    fn page(&mut self, page: &AuditPage) -> String {
        match self.output {
            Output::Table | Output::Wide => self.table(&page.events()),
            Output::Name => page.events().iter().map(|event| output::printable(&event.object()) + "\n").collect(),
            Output::Json | Output::Yaml => page.items.iter().map(|event| self.document(event.get())).collect(),
        }
    }

    fn document(&mut self, event: &str) -> String {
        self.count += 1;
        let line = output::escape_json(event);
        match (self.output, self.count) {
            // JSON is YAML too, for a body that nests too deeply to decode.
            (Output::Yaml, _) => {
                let yaml = serde_json::from_str::<Value>(event).map_or(line + "\n", |event| wheelhouse_client::yaml::for_users(&event));
                format!("---\n{yaml}")
            }
            _ if self.follows => line + "\n",
            (_, 1) => format!("{}\n{line}", Self::LIST_START),
            _ => format!(",\n{line}"),
        }
    }

    fn table(&mut self, events: &[AuditEvent]) -> String {
        let cell = |text: String| output::cell(&text, usize::MAX);
        let mut rows: Vec<Vec<String>> = events.iter().map(|event| self.columns.iter().map(|(_, show)| cell(show(event))).collect()).collect();
        let is_first = self.count == 0;
        if is_first && !rows.is_empty() {
            rows.insert(0, self.columns.iter().map(|(title, _)| (*title).to_owned()).collect());
        }
        self.count += events.len();
        let undo = events.iter().rev().find_map(|event| Some((format!("{} {}", event.verb, event.object()), event.undo(self.cluster?)?)));
        self.undo = undo.or(self.undo.take());
        // A follower's rows stay under their titles.
        if is_first || !self.follows {
            for (index, width) in self.widths.iter_mut().enumerate() {
                *width = rows.iter().map(|row| row[index].chars().count().min(MAX_WIDTH)).fold(*width, usize::max);
            }
        }
        output::aligned(&rows, &self.widths)
    }

    fn end(&self) -> String {
        match (self.output, self.count) {
            (Output::Json, 0) => format!("{}]}}\n", Self::LIST_START),
            (Output::Json, _) => "\n]}\n".to_owned(),
            _ => String::new(),
        }
    }

    fn hint(&self) {
        if self.output.is_table() && self.count == 0 {
            output::hint(
                "No events match. A resource is plural, such as pods, and an API key is the user key:ID. A request appears within about ten seconds.",
            );
        }
        if let Some((write, command)) = &self.undo {
            let purpose = if command.ends_with(" --yes") { "undo" } else { "preview an undo of" };
            output::hint(&format!("To {purpose} `{}`:\n  {command}", output::printable(write)));
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use serde_json::json;

    use super::*;
    use crate::args::Args;

    fn printed(output: Output, follows: bool, pages: &[Value]) -> String {
        let mut printer = Printer::new(output, Some("shop"), follows);
        let page = |items: &Value| serde_json::from_str::<AuditPage>(&json!({"items": items}).to_string()).unwrap();
        let text: String = pages.iter().map(|items| printer.page(&page(items))).collect();
        if follows { text } else { text + &printer.end() }
    }

    #[test]
    fn users_text_cannot_control_the_terminal() {
        let evil = "a\u{1b}[2J\u{9b}2J\r\u{202e}\nb";
        let event = json!({
            "verb": evil, "user": {"username": evil}, "userAgent": evil, "stageTimestamp": evil, "objectRef": {"resource": evil, "name": evil},
            "responseStatus": {"code": 403, "message": evil}, "requestObject": {evil: evil},
        });
        for output in [Output::Table, Output::Wide, Output::Name, Output::Json, Output::Yaml] {
            let text = printed(output, false, &[json!([event])]);
            assert!(text.contains("2J") && !text.contains(['\u{1b}', '\u{9b}', '\r', '\u{202e}']), "{text:?}");
        }
        assert_eq!(printed(Output::Wide, false, &[json!([event])]).lines().count(), 2, "a line feed cannot forge a row");
    }

    #[test]
    fn pages_form_one_table_one_list_or_one_line_each() {
        let pages = [json!([]), json!([{"verb": "get"}, {"verb": "list"}]), json!([{"verb": "delete"}])];
        assert_eq!(printed(Output::Table, false, &pages).matches("VERB").count(), 1);
        assert_eq!(printed(Output::Json, true, &pages).lines().last(), Some(r#"{"verb":"delete"}"#));
        for (pages, count) in [(&pages[..], 3), (&pages[..1], 0)] {
            let list: Value = serde_json::from_str(&printed(Output::Json, false, pages)).unwrap();
            assert_eq!(list["items"].as_array().map(Vec::len), Some(count));
        }
    }

    #[test]
    fn a_followers_later_rows_stay_under_their_titles() {
        let by = |user: &str| json!([{"verb": "get", "user": {"username": user}}]);
        let text = printed(Output::Table, true, &[by("a"), by(&"b".repeat(50))]);
        let columns: Vec<_> = text.lines().map(|line| line.find("VERB").or_else(|| line.find("get"))).collect();
        assert_eq!(columns, [text.find("VERB"); 3], "{text}");
    }

    #[test]
    fn both_commands_take_the_same_filters() {
        let is_valid = |line: String| Args::try_parse_from(line.split(' ')).is_ok();
        for command in ["w cluster audit shop", "w account audit"] {
            assert!(is_valid(format!("{command} --since 1h --user u --verb get -n web --resource pods --denied --clients --follow")));
            for flags in ["--since 1234", "--until 1h --follow", "--user=", "--tail 0"] {
                assert!(!is_valid(format!("{command} {flags}")), "{flags}");
            }
        }
    }
}
