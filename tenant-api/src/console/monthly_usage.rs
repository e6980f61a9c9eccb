//! What an account used in a month, and the same as a CSV file.

use axum::extract::Query;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};
use wheelhouse_kinds::fleet::meter::{KEPT_MONTHS, Month};
use wheelhouse_tenant_types::{MonthQuery, MonthlyUsage, UsageHours};

use super::parts::{empty, time, titled};
use super::session::Session;
use crate::accounts::monthly_usage::read;
use crate::problem::Problem;

const COLUMNS: [&str; 6] =
    ["Running replica hours", "Suspended replica hours", "Node hours", "Stored GiB hours", "Archived GiB hours", "Audit GiB hours"];

fn view(usage: &MonthlyUsage, present: Month) -> Markup {
    let months: Vec<String> = (0..=KEPT_MONTHS).map(|back| present.plus(-back).to_string()).collect();
    html! {
        div.title { h1 { "Usage in " (usage.month) } a.button href={ "/usage/monthly.csv?month=" (usage.month) } { "Download CSV" } }
        p.lead { "Each quantity times the hours for which it was held, until " (time(&usage.until)) ". Sizes are rounded down to whole GiB." }
        form.toolbar {
            select name="month" aria-label="Month" { @for month in &months { option value=(month) selected[*month == usage.month] { (month) } } }
            button type="submit" { "Show" }
        }
        @if usage.clusters.is_empty() { (empty("No usage", html! { p { "No cluster was metered in this month." } })) } @else { (table(usage)) }
        @if !usage.total.nodes.is_empty() {
            (titled("types", "Node hours by instance type", html! {
                dl.facts { @for (instance_type, hours) in &usage.total.nodes { dt { (instance_type) } dd { (format!("{hours:.2}")) } } }
            }))
        }
    }
}

fn table(usage: &MonthlyUsage) -> Markup {
    html! {
        div.scroll tabindex="0" role="group" aria-label="Table of hours by cluster" {
            table {
                thead { tr { th scope="col" { "Cluster" } @for title in COLUMNS { th.number scope="col" { (title) } } } }
                tbody {
                    @for cluster in &usage.clusters { tr { th scope="row" { (cluster.name) " " span.dim { (cluster.id) } } (cells(&cluster.hours)) } }
                    tr { th scope="row" { "All clusters" } (cells(&usage.total)) }
                }
            }
        }
    }
}

fn cells(hours: &UsageHours) -> Markup {
    let values = [hours.running_replicas, hours.suspended_replicas, hours.all_nodes(), hours.stored_gib, hours.archived_gib, hours.audit_gib];
    html! { @for (title, value) in COLUMNS.into_iter().zip(values) { td.number data-label=(title) { (format!("{value:.2}")) } } }
}

pub async fn page(session: Session, Query(query): Query<MonthQuery>) -> Result<Response, Problem> {
    let body = view(&read(&session.app, &session.caller, &query).await?, Month::of(session.app.clock.now()));
    Ok(session.account().page("Monthly usage", "/usage", None, body))
}

pub async fn csv(session: Session, Query(query): Query<MonthQuery>) -> Result<Response, Problem> {
    let usage = read(&session.app, &session.caller, &query).await?;
    let file = format!("attachment; filename=\"usage-{}.csv\"", usage.month);
    Ok(([(CONTENT_TYPE, "text/csv; charset=utf-8".to_owned()), (CONTENT_DISPOSITION, file)], MonthlyUsage::csv(&[usage])).into_response())
}

#[cfg(test)]
mod tests {
    use wheelhouse_tenant_types::MeteredCluster;

    use super::*;

    #[test]
    fn page_offers_the_kept_months_and_shows_hours() {
        let hours = UsageHours { running_replicas: 1.5, ..UsageHours::default() };
        let clusters = vec![MeteredCluster { name: "shop".into(), hours, ..MeteredCluster::default() }];
        let usage = MonthlyUsage { month: "2026-12".into(), clusters, ..MonthlyUsage::default() };
        let text = view(&usage, "2027-02".parse().unwrap()).into_string();
        assert!(text.contains(r#"value="2026-12" selected"#) && text.contains("2026-01") && !text.contains("2025-12"), "{text}");
        assert!(text.contains(r#""Running replica hours">1.50<"#) && text.contains(r#""Node hours">0.00<"#), "{text}");
    }
}
