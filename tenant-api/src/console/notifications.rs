//! The notifications that fire, and those of the last ten minutes.

use axum::response::Response;
use maud::{Markup, html};
use wheelhouse_kinds::fleet::Role;
use wheelhouse_tenant_types::Notification;

use super::parts::{data_table, empty, time};
use super::session::Session;
use crate::logs::notifications::visible;
use crate::problem::Problem;

fn view(notifications: &[Notification], reads_log: bool) -> Markup {
    html! {
        div.title { h1 { "Notifications" } @if reads_log { a.button href="/audit?notifications=true" { "History" } } }
        p.lead {
            "Problems that last, and what was sent in the last 10 minutes. "
            @if reads_log { a href="/destinations" { "Destinations" } } @else { "Destinations" }
            " deliver them to a webhook or to Slack."
        }
        @if notifications.is_empty() {
            (empty("No notifications", html! { p { "A problem appears here once it has lasted for 2 minutes." } }))
        } @else {
            (table(notifications))
        }
    }
}

fn table(notifications: &[Notification]) -> Markup {
    let rows = html! {
        @for notification in notifications {
            tr {
                th scope="row" { (notification.kind) }
                td data-label="State" {
                    @if notification.state == "firing" { span.pill.bad { "Firing" } } @else { span.pill.good { "Resolved" } }
                }
                td data-label="Cluster" {
                    @if !notification.cluster.is_empty() { a href={ "/clusters/" (notification.cluster) } { (notification.cluster) } }
                }
                td data-label="Message" { (notification.message) }
                td data-label="Sent" { (time(&notification.sent_at)) }
            }
        }
    };
    data_table("Table of notifications", &["Type", "State", "Cluster", "Message", "Sent"], rows)
}

pub async fn page(session: Session) -> Result<Response, Problem> {
    let mut notifications = visible(&session.caller).await?;
    notifications.sort_by(|a, b| a.state.cmp(&b.state).then(b.sent_at.cmp(&a.sent_at)));
    let body = view(&notifications, session.caller.account_role() >= Some(Role::Auditor));
    Ok(session.account().page("Notifications", "/notifications", None, body))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_stays_text_and_only_auditors_get_the_history() {
        let firing = [Notification { state: "firing".into(), message: "API key k (<b>ci</b>) expires".into(), ..Notification::default() }];
        let page = view(&firing, false).into_string();
        assert!(page.contains("Firing") && page.contains("&lt;b&gt;ci") && !page.contains("/audit"), "{page}");
        let page = view(&[], true).into_string();
        assert!(page.contains("/audit?notifications=true") && page.contains(r#"href="/destinations""#), "{page}");
    }
}
