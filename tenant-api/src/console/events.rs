//! What happened in a cluster lately, as its own events tell.

use axum::extract::{Path, Query};
use axum::response::Response;
use k8s_openapi::List;
use k8s_openapi::api::core::v1::Event;
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_meta::uri::escape;
use wheelhouse_tenant_types::Cluster as PublicCluster;

use super::frame::ClusterPage;
use super::inventory::contains_words;
use super::parts::{empty, shortened, time, unread_in};
use super::session::Session;
use crate::cluster_access::reader::ClusterReader;
use crate::problem::Problem;

/// Events that are read. Lists are in the order of names and not of time, so of a busier cluster these are not surely the newest.
const READ: u32 = 1000;

/// Events that are shown: more than anybody reads.
const SHOWN: usize = 100;

pub const WARNINGS: &str = "type=Warning";

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Row {
    warning: bool,
    reason: String,
    /// `Pod default/web-1`
    about: String,
    message: String,
    count: i32,
    last: String,
}

#[derive(Debug, Default)]
pub struct Rows {
    pub rows: Vec<Row>,
    /// Whether the cluster has more than were read.
    more: bool,
}

fn row(event: &Event) -> Row {
    let about = &event.involved_object;
    let text = |part: &Option<String>| shortened(part.as_deref().unwrap_or_default());
    let name = match about.namespace.as_deref() {
        Some(namespace) if !namespace.is_empty() => format!("{namespace}/{}", text(&about.name)),
        _ => text(&about.name),
    };
    let series = event.series.as_ref();
    let last = series
        .and_then(|series| series.last_observed_time.as_ref().map(|at| at.0))
        .or(event.last_timestamp.as_ref().map(|at| at.0))
        .or(event.event_time.as_ref().map(|at| at.0))
        .or(event.metadata.creation_timestamp.as_ref().map(|at| at.0));
    Row {
        warning: event.type_.as_deref() == Some("Warning"),
        reason: text(&event.reason),
        about: format!("{} {name}", text(&about.kind)),
        message: text(&event.message),
        count: series.and_then(|series| series.count).or(event.count).unwrap_or(1).max(1),
        last: last.map(|at| at.to_string()).unwrap_or_default(),
    }
}

/// Warnings first, then the newest first.
fn newest(list: &List<Event>) -> Rows {
    let mut rows: Vec<Row> = list.items.iter().map(row).collect();
    // RFC 3339 in UTC sorts as text but for fractions, and they stand within one second.
    rows.sort_by(|a, b| (b.warning, &b.last).cmp(&(a.warning, &a.last)));
    Rows { rows, more: list.metadata.continue_.as_ref().is_some_and(|token| !token.is_empty()) }
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Filter {
    q: String,
    warnings: bool,
}

fn view(cluster: &PublicCluster, filter: &Filter, events: &Result<Rows, Problem>) -> Markup {
    html! {
        form.toolbar {
            input type="search" name="q" value=(filter.q) placeholder="Filter by reason, object or message" aria-label="Filter events";
            select name="warnings" aria-label="Type" {
                option value="false" { "All events" }
                option value="true" selected[filter.warnings] { "Warnings" }
            }
            button type="submit" { "Filter" }
        }
        div id="events" data-refresh="10" {
            @match events {
                Err(problem) => (unread_in(cluster.state, problem)),
                Ok(events) if events.rows.is_empty() => (empty("No events found", html! { p { "Kubernetes keeps events for one hour." } })),
                Ok(events) => (table(&events.rows)),
            }
            @if events.as_ref().is_ok_and(|events| events.more) {
                p.hint.footnote { "The cluster has more events than this page shows. Run " code { "kubectl get events -A" } " to see all." }
            }
        }
    }
}

pub fn table(rows: &[Row]) -> Markup {
    html! {
        ul.rows.events {
            @for row in rows {
                li.warning[row.warning] {
                    div.what {
                        b { (row.reason) }
                        @if row.warning { span.pill.bad { "Warning" } }
                        @if row.count > 1 { span.dim { "× " (row.count) } }
                    }
                    span.about title=(row.about) { (row.about) }
                    (time(&row.last))
                    p { (row.message) }
                }
            }
        }
    }
}

/// The events that match a field selector.
pub async fn read(reader: &ClusterReader, selector: &str) -> Result<Rows, Problem> {
    let path = format!("/api/v1/events?limit={READ}&fieldSelector={}", escape(selector));
    Ok(newest(&reader.json(&path, "application/json").await?))
}

/// Reads warnings separately, so that many normal events cannot push them out.
async fn load(page: &ClusterPage<'_>, filter: &Filter) -> Result<Rows, Problem> {
    let reader = page.reader().await?;
    let mut events = read(&reader, WARNINGS).await?;
    if !filter.warnings {
        let normal = read(&reader, "type!=Warning").await?;
        events.rows.extend(normal.rows);
        events.more |= normal.more;
    }
    events.rows.retain(|row| contains_words(&format!("{} {} {}", row.reason, row.about, row.message), &filter.q));
    events.more |= events.rows.len() > SHOWN;
    events.rows.truncate(SHOWN);
    Ok(events)
}

pub async fn page(session: Session, Path(name): Path<String>, Query(filter): Query<Filter>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&session, &name).await?;
    Ok(page.show("/events", None, view(&page.cluster, &filter, &load(&page, &filter).await)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn warnings_come_first_and_then_the_newest() {
        let event = |name: &str, at: &str| {
            json!({"metadata": {"name": name}, "involvedObject": {"kind": "Pod", "namespace": "default", "name": name},
                   "type": "Warning", "reason": "FailedScheduling", "message": "0/0 nodes", "count": 3, "lastTimestamp": at})
        };
        let late = json!({"metadata": {"name": "n"}, "involvedObject": {"kind": "Node", "name": "n"}, "eventTime": "2026-12-01T03:00:00.000001Z"});
        let list = json!({"metadata": {}, "items": [event("old", "2026-12-01T01:00:00Z"), late, event("new", "2026-12-01T02:00:00Z")]});
        let rows = newest(&serde_json::from_value(list).unwrap()).rows;
        let about: Vec<_> = rows.iter().map(|row| row.about.as_str()).collect();
        assert_eq!(about, ["Pod default/new", "Pod default/old", "Node n"]);
        let text = table(&rows).into_string();
        assert!(text.contains("Warning") && text.contains("× 3"), "{text}");
    }
}
