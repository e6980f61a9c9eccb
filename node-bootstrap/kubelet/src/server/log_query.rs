//! The parameters of `/logs/?query=` (KEP-2258), and the arguments of journalctl for them. Pure.

use http::StatusCode;
use wheelhouse_base::Timestamp;

use super::query::Query;

/// The limits of Kubernetes' kubelet.
const MAX_SERVICES: usize = 4;
const MAX_NAME: usize = 256;
const MAX_TAIL_LINES: i64 = 100_000;

#[derive(Debug, PartialEq)]
pub(super) enum LogQuery {
    /// The request has no query, and is for the file at its path.
    None,
    /// A file in the log directory.
    File(String),
    Services(Vec<String>, Options),
}

/// Filters that only the journal can apply.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Options {
    since: Option<Timestamp>,
    until: Option<Timestamp>,
    tail_lines: Option<i64>,
    boot: Option<i64>,
    pattern: Option<String>,
}

/// As in Kubernetes, a malformed value is a 400, and a value or combination that is not allowed is a 406.
pub(super) fn parse(query: &Query) -> Result<LogQuery, (StatusCode, String)> {
    let options = Options::parse(query).map_err(|message| (StatusCode::BAD_REQUEST, message))?;
    let names: Vec<String> = query.all("query").filter(|name| !name.trim().is_empty()).map(str::to_owned).collect();
    if names.is_empty() && query.all("query").next().is_some() {
        return Err((StatusCode::BAD_REQUEST, "query: cannot be empty".to_owned()));
    }
    resolve(names, options).map_err(|message| (StatusCode::NOT_ACCEPTABLE, message))
}

fn resolve(names: Vec<String>, options: Options) -> Result<LogQuery, String> {
    options.validate()?;
    let is_file = |name: &String| name.contains(['/', '\\']);
    let is_unit = |name: &String| name.len() <= MAX_NAME && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:@".contains(&byte));
    match &names[..] {
        [] if options.is_empty() => Ok(LogQuery::None),
        [] => Err("query: cannot be empty with options".to_owned()),
        [file] if is_file(file) && options.is_empty() => Ok(LogQuery::File(file.replace('\\', "/").trim_start_matches('/').to_owned())),
        [file] if is_file(file) => Err("query: cannot specify a file with options".to_owned()),
        _ if names.iter().any(is_file) => Err("query: cannot specify a file together with a service or another file".to_owned()),
        _ if names.len() > MAX_SERVICES => Err(format!("query: must have at most {MAX_SERVICES} services")),
        _ if !names.iter().all(is_unit) => Err(format!("query: a service has at most {MAX_NAME} letters, digits and characters of -_.:@")),
        _ => Ok(LogQuery::Services(names, options)),
    }
}

impl Options {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Each value is joined to its option in one argument, so journalctl cannot read it as an option or a match. No shell is involved.
    pub(super) fn journalctl_arguments(&self, services: &[String]) -> Vec<String> {
        let mut arguments = ["--utc", "--no-pager", "--output=short-precise"].map(str::to_owned).to_vec();
        arguments.extend(services.iter().map(|service| format!("--unit={service}")));
        arguments.extend(self.since.map(|time| format!("--since=@{}", time.as_secs())));
        arguments.extend(self.until.map(|time| format!("--until=@{}", time.as_secs())));
        arguments.extend(self.tail_lines.map(|lines| format!("--lines={lines}")));
        arguments.extend(self.boot.map(|boot| format!("--boot={boot}")));
        arguments.extend(self.pattern.as_ref().map(|pattern| format!("--grep={pattern}")));
        arguments
    }

    fn parse(query: &Query) -> Result<Self, String> {
        let time = |name: &str| {
            let parsed = query.text(name).map(wheelhouse_meta::time::parse);
            parsed.map(|time| time.ok_or_else(|| format!("{name}: expected a time such as 2026-01-02T15:04:05Z"))).transpose()
        };
        let integer = |name: &str| query.integer(name).map_err(|_| format!("{name}: expected an integer"));
        let pattern = query.text("pattern").map(str::to_owned);
        Ok(Self { since: time("sinceTime")?, until: time("untilTime")?, tail_lines: integer("tailLines")?, boot: integer("boot")?, pattern })
    }

    fn validate(&self) -> Result<(), String> {
        if self.since.zip(self.until).is_some_and(|(since, until)| since > until) {
            return Err("untilTime: must be after sinceTime".to_owned());
        }
        if self.boot.is_some_and(|boot| boot > 0) {
            return Err("boot: must be less than 1".to_owned());
        }
        if self.tail_lines.is_some_and(|lines| !(0..=MAX_TAIL_LINES).contains(&lines)) {
            return Err(format!("tailLines: must be between 0 and {MAX_TAIL_LINES}"));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_parameter_becomes_one_argument() {
        let query =
            "query=crio&query=-x&sinceTime=1970-01-01T01:01:00%2B01:00&untilTime=1970-01-01T00:02:00Z&tailLines=5&boot=-1&pattern=a+--all;$(b)";
        let Ok(LogQuery::Services(services, options)) = parse(&Query::parse(query)) else { panic!("not a query for services") };
        let expected = ["--unit=crio", "--unit=-x", "--since=@60", "--until=@120", "--lines=5", "--boot=-1", "--grep=a --all;$(b)"];
        assert_eq!(options.journalctl_arguments(&services)[3..], expected);
    }

    #[test]
    fn a_name_with_a_slash_is_a_file() {
        assert_eq!(parse(&Query::parse("query=/apt/history.log")), Ok(LogQuery::File("apt/history.log".into())));
        assert_eq!(parse(&Query::parse("other=1")), Ok(LogQuery::None));
    }

    #[test]
    fn invalid_queries_name_their_parameter() {
        for (query, status, parameter) in [
            ("query=+", 400, "query"),
            ("query=a&sinceTime=yesterday", 400, "sinceTime"),
            ("query=a&boot=x", 400, "boot"),
            ("query=a&boot=1", 406, "boot"),
            ("query=a&tailLines=100001", 406, "tailLines"),
            ("query=a&sinceTime=2026-01-02T00:00:00Z&untilTime=2026-01-01T00:00:00Z", 406, "untilTime"),
            ("query=a*", 406, "query"),
            ("query=a&query=/b", 406, "query"),
            ("query=/a&tailLines=1", 406, "query"),
            ("query=a&query=b&query=c&query=d&query=e", 406, "query"),
            ("pattern=a", 406, "query"),
        ] {
            let (code, message) = parse(&Query::parse(query)).unwrap_err();
            assert_eq!((code.as_u16(), message.split(':').next()), (status, Some(parameter)), "{query}");
        }
    }
}
