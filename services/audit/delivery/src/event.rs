//! What delivery needs to know of an event, and which destinations want it.

use serde::Deserialize;
use serde_json::json;
use serde_json::value::RawValue;
use wheelhouse_access::audit::annotation;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::destinations::{Destination, Topic};

/// Annotates a Gap with the name of the destination that has lost the events.
pub const DESTINATION: &str = "wheelhouse.dev/destination";

/// The type of the notification about a destination.
pub const FAILING: &str = "DestinationFailing";

/// Annotates a delivered event with the log that its sequence number belongs to.
const LOG: &str = "wheelhouse.dev/log";

/// The log that events come from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// Letters, digits and hyphens.
    pub log: String,
    /// The cluster's name; `None` for an account's log.
    pub cluster: Option<String>,
}

impl Source {
    /// Whether the destination wants any of this log's events.
    pub fn feeds(&self, destination: &Destination) -> bool {
        let sends = |topic| destination.send.contains(&topic);
        match &self.cluster {
            Some(cluster) => sends(Topic::Audit) && destination.covers(cluster),
            None => sends(Topic::Notifications) || destination.account,
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Event {
    pub sequence: u64,
    /// When the request began.
    pub received: Timestamp,
    pub time: Timestamp,
    pub marks: Marks,
    /// As it is delivered.
    pub json: String,
}

/// Some of the annotations. A test keeps their names equal to those in `wheelhouse_access`.
#[derive(Clone, Debug, Default, Deserialize)]
pub(crate) struct Marks {
    #[serde(rename = "wheelhouse.dev/notification")]
    pub notification: Option<String>,
    #[serde(rename = "wheelhouse.dev/state")]
    pub state: Option<String>,
    #[serde(rename = "wheelhouse.dev/message")]
    pub message: Option<String>,
    #[serde(rename = "wheelhouse.dev/cluster")]
    pub cluster: Option<String>,
    #[serde(rename = "wheelhouse.dev/gap")]
    pub gap: Option<String>,
    #[serde(rename = "wheelhouse.dev/destination")]
    pub destination: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Fields<'a> {
    request_received_timestamp: &'a str,
    stage_timestamp: &'a str,
    #[serde(borrow)]
    annotations: &'a RawValue,
}

impl Event {
    /// Reads a line that has annotations, as every line from a log has, and adds those that name its source.
    pub fn parse(sequence: u64, line: &[u8], source: &Source) -> Option<Self> {
        let line = std::str::from_utf8(line).ok()?.trim_end();
        let fields: Fields<'_> = serde_json::from_str(line).ok()?;
        let annotations = fields.annotations.get();
        let marks: Marks = serde_json::from_str(annotations).ok()?;
        let time = |text: &str| text.parse::<jiff::Timestamp>().ok().map(|time| Timestamp::from_micros(time.as_microsecond()));
        // The raw value is a part of the line, so the line is not encoded again.
        let (head, tail) = line.split_at(annotations.as_ptr().addr() - line.as_ptr().addr() + 1);
        let cluster = source.cluster.as_ref().filter(|_| marks.cluster.is_none());
        let cluster = cluster.map(|name| format!("\"{}\":{},", annotation::CLUSTER, json!(name))).unwrap_or_default();
        let comma = if tail.trim_start().starts_with('}') { "" } else { "," };
        let json = format!("{head}{cluster}\"{LOG}\":{}{comma}{tail}", json!(source.log));
        Some(Self { sequence, received: time(fields.request_received_timestamp)?, time: time(fields.stage_timestamp)?, marks, json })
    }

    /// Whether a destination that the log feeds wants this event.
    pub fn is_for(&self, destination: &Destination, source: &Source) -> bool {
        let sends = |topic| destination.send.contains(&topic);
        // A call that changes access is a notification too, so the account's log is delivered whole.
        let wants_all = source.cluster.is_some() || (sends(Topic::Audit) && destination.account);
        let is_covered = || self.marks.cluster.as_ref().map_or(destination.account, |cluster| destination.covers(cluster));
        wants_all || (self.marks.notification.is_some() && sends(Topic::Notifications) && is_covered())
    }

    /// Whether a failed delivery caused this event. Losing it causes no further event.
    pub fn is_about_delivery(&self) -> bool {
        self.marks.destination.is_some() || self.marks.notification.as_deref() == Some(FAILING)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::Value;
    use wheelhouse_access::audit::Entry;

    use super::*;

    pub const NOON: Timestamp = Timestamp::from_secs(1_700_000_000);

    pub fn source(cluster: Option<&str>) -> Source {
        Source { log: "c1".into(), cluster: cluster.map(str::to_owned) }
    }

    pub fn notification(message: &str) -> Entry {
        Entry::notification("id", "ClusterDown", true, message, NOON).annotated(annotation::CLUSTER, "shop")
    }

    pub fn event(sequence: u64, entry: &Entry) -> Event {
        Event::parse(sequence, &entry.to_line(), &source(None)).unwrap()
    }

    #[test]
    fn marks_are_read_from_the_events_that_the_service_creates() {
        let Event { marks, time, .. } = event(1, &notification("down"));
        let read = [marks.notification, marks.state, marks.message, marks.cluster].map(Option::unwrap);
        assert_eq!((read, time), (["ClusterDown", "firing", "down", "shop"].map(String::from), NOON));
        let gap = Entry::gap("id", "lost", NOON);
        assert!(event(1, &gap).marks.gap.is_some() && !event(1, &gap).is_about_delivery());
        assert!(event(1, &gap.annotated(DESTINATION, "siem")).is_about_delivery());
    }

    #[test]
    fn the_source_is_added_to_the_events_own_annotations_and_not_to_a_body() {
        let time = "2026-01-02T03:04:05.000006Z";
        let body = json!({"annotations": {"wheelhouse.dev/destination": "siem"}});
        for annotations in [json!({}), json!({"a": "b"})] {
            let mut line = json!({"aBody": body, "requestReceivedTimestamp": time, "stageTimestamp": time, "annotations": annotations});
            let event = Event::parse(1, line.to_string().as_bytes(), &source(Some("shop"))).unwrap();
            line["annotations"][LOG] = json!("c1");
            line["annotations"][annotation::CLUSTER] = json!("shop");
            assert_eq!(serde_json::from_str::<Value>(&event.json).unwrap(), line);
            assert!(!event.is_about_delivery());
        }
        assert!(Event::parse(1, b"{}", &source(None)).is_none());
    }

    #[test]
    fn send_clusters_and_account_select_events() {
        let events = [Entry::gap("id", "", NOON), notification(""), Entry::notification("id", "KeyExpiring", true, "", NOON)];
        let selected = |send: &[Topic], pattern: &str, account| {
            let destination = Destination { send: send.to_vec(), clusters: vec![pattern.into()], account, ..Destination::default() };
            let [call, of_cluster, of_account] = events.each_ref().map(|entry| event(1, entry).is_for(&destination, &source(None)));
            [source(Some("shop")).feeds(&destination), call, of_cluster, of_account]
        };
        assert_eq!(selected(&[Topic::Audit], "sh*", true), [true, true, true, true]);
        assert_eq!(selected(&[Topic::Audit], "sh*", false), [true, false, false, false]);
        assert_eq!(selected(&[Topic::Notifications], "*", false), [false, false, true, false]);
        assert_eq!(selected(&[Topic::Notifications], "prod-*", true), [false, false, false, true]);
    }
}
