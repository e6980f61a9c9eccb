//! The end of a container's log, with its pod's events.

use axum::extract::{Path, Query};
use axum::response::Response;
use k8s_openapi::api::core::v1::Pod;
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_meta::uri::escape;

use super::events;
use super::frame::ClusterPage;
use super::inventory::{contains_words, path_segment};
use super::parts::empty;
use super::session::Session;
use crate::problem::Problem;

/// The page reloads the log every few seconds, so it stays small.
const TAIL_LINES: usize = 500;
const MAX_BYTES: usize = 1 << 20;
const MAX_EVENTS: usize = 20;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Selection {
    namespace: String,
    pod: String,
    container: String,
    previous: bool,
    q: String,
}

pub async fn page(session: Session, Path(name): Path<String>, Query(query): Query<Selection>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&session, &name).await?;
    let content = if query.pod.is_empty() {
        empty("No pod selected", html! { p { "Choose one under " a href={ "/clusters/" (name) "/workloads" } { "Workloads" } "." } })
    } else {
        page.or_unread(load(&page, &query).await)
    };
    Ok(page.show("/workloads", None, html! { div id="logs" data-refresh="4" { (content) } }))
}

async fn load(page: &ClusterPage<'_>, selection: &Selection) -> Result<Markup, Problem> {
    let namespace = path_segment("namespace", &selection.namespace)?;
    let name = path_segment("pod", &selection.pod)?;
    let path = format!("/api/v1/namespaces/{namespace}/pods/{name}");
    let reader = page.reader().await?;
    let containers = container_names(reader.json(&path, "application/json").await?);
    let container = containers.iter().find(|name| **name == selection.container).or(containers.first()).map_or("", String::as_str);
    let options = format!("previous={}&timestamps=true&tailLines={TAIL_LINES}&limitBytes={MAX_BYTES}", selection.previous);
    let log_path = format!("{path}/log?container={}&{options}", escape(container));
    let selector = format!("involvedObject.kind=Pod,involvedObject.namespace={namespace},involvedObject.name={name}");
    let (log, events) = tokio::join!(reader.bytes(&log_path, "*/*"), events::read(&reader, &selector));
    let events = events.unwrap_or_default().rows;
    Ok(html! {
        div.title { h2 { span.dim { (namespace) " / " } (name) } (super::yaml::button(&page.cluster.name, "Pod", namespace, name)) }
        (toolbar(selection, &containers, container))
        @match log {
            Ok(log) if log.is_empty() => (empty("No logs", html! { p { "The container has not started or has not written anything." } })),
            Ok(log) => (lines(&String::from_utf8_lossy(&log), &selection.q)),
            Err(problem) => (empty("No logs", html! { p.hint { (problem.detail) } })),
        }
        @if !events.is_empty() { section id="pod-events" { h2 { "Pod events" } (events::table(&events[..events.len().min(MAX_EVENTS)])) } }
    })
}

/// The container that kubectl would choose comes first.
fn container_names(pod: Pod) -> Vec<String> {
    let default = pod.metadata.annotations.unwrap_or_default().remove("kubectl.kubernetes.io/default-container");
    let spec = pod.spec.unwrap_or_default();
    let mut names: Vec<String> = spec.containers.into_iter().chain(spec.init_containers.into_iter().flatten()).map(|found| found.name).collect();
    names.sort_by_key(|name| Some(name) != default.as_ref());
    names
}

fn toolbar(selection: &Selection, containers: &[String], chosen: &str) -> Markup {
    html! {
        form.toolbar id="filter" {
            input type="hidden" name="namespace" value=(selection.namespace);
            input type="hidden" name="pod" value=(selection.pod);
            input type="search" name="q" value=(selection.q) placeholder="Filter lines" aria-label="Filter lines";
            select name="container" aria-label="Container" { @for name in containers { option selected[name == chosen] { (name) } } }
            select name="previous" aria-label="Run" {
                option value="false" { "Current run" }
                option value="true" selected[selection.previous] { "Previous run" }
            }
            button type="submit" { "Filter" }
        }
    }
}

fn lines(log: &str, query: &str) -> Markup {
    // The tenant's own kubelet applies `tailLines`, so the limit is applied here again.
    let lines: Vec<&str> = log.lines().take(TAIL_LINES).filter(|line| contains_words(line, query)).collect();
    html! {
        div.log id="log" tabindex="0" role="group" aria-label="Log" { div {
            @if lines.is_empty() { p { "No lines match the filter." } }
            @for line in lines {
                @let stamped = line.split_once(' ').and_then(|(at, message)| Some((at.parse::<jiff::Timestamp>().ok()?, message)));
                p {
                    @if let Some((at, _)) = stamped { span.at title=(at) { (at.strftime("%H:%M:%S")) } }
                    span { (without_colours(stamped.map_or(line, |(_, message)| message))) }
                }
            }
        } }
        p.hint.footnote {
            "Up to " (TAIL_LINES) " recent lines, times in UTC. "
            @if log.len() >= MAX_BYTES { "The newest lines are missing because the output exceeds 1 MiB. " }
            "Use " code { "kubectl logs" } " for the whole log."
        }
    }
}

/// Removes ANSI control sequences.
fn without_colours(line: &str) -> String {
    let mut parts = line.split("\x1b[");
    let first = parts.next().unwrap_or_default();
    std::iter::once(first).chain(parts.map(|part| part.split_once(|c| ('@'..='~').contains(&c)).map_or("", |(_, rest)| rest))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_filtered_and_stay_text() {
        let page = lines("2026-12-01T03:04:05.1Z \x1b[31mERROR\x1b[0m <img>\r\n2026-12-01T03:04:06Z fine\nerror, unstamped", "error").into_string();
        assert!(page.contains(">03:04:05</span><span>ERROR &lt;img&gt;</span>") && page.contains("error, unstamped"), "{page}");
        assert!(!page.contains("fine"), "{page}");
    }
}
