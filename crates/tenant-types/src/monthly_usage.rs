//! What an account used in a month, as JSON and as CSV.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::meter::{Amounts, KEPT_MONTHS, MeterSpec, Month, add, level};

use crate::parse::is_unprintable;

/// Selects a month.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct MonthQuery {
    /// The present month or one of the 13 before it, such as `2026-12`. Defaults to the present one, in UTC.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub month: Option<String>,
}

/// What an account used in one calendar month, in UTC.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct MonthlyUsage {
    /// ID of the account.
    pub id: String,
    /// Name of the account.
    pub name: String,
    /// Contact address of the account.
    pub email: String,
    /// Such as `2026-12`.
    pub month: String,
    /// The end of the month, or now.
    #[schema(format = DateTime)]
    pub until: String,
    /// Deleted clusters too, by name.
    pub clusters: Vec<MeteredCluster>,
    /// The sum of all clusters.
    pub total: UsageHours,
}

/// One cluster's part of a month's usage.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct MeteredCluster {
    /// ID of the cluster. Empty for `(others)`, which sums up all clusters after a month's first 2,000.
    pub id: String,
    /// Its last name.
    pub name: String,
    /// What it used.
    pub hours: UsageHours,
}

/// Each quantity times the hours for which it was held. Sizes are rounded down to whole GiB.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct UsageHours {
    /// Control-plane replicas.
    pub running_replicas: f64,
    /// Replicas of suspended clusters.
    pub suspended_replicas: f64,
    /// Running machines of node groups, by instance type.
    pub nodes: BTreeMap<String, f64>,
    /// Size of the objects.
    #[serde(rename = "storedGiB")]
    pub stored_gib: f64,
    /// Size of the backups.
    #[serde(rename = "archivedGiB")]
    pub archived_gib: f64,
    /// Size of the audit log.
    #[serde(rename = "auditGiB")]
    pub audit_gib: f64,
}

impl MonthQuery {
    pub fn pairs(&self) -> Vec<(&'static str, String)> {
        self.month.iter().map(|month| ("month", month.clone())).collect()
    }

    /// Refuses a month without records, whose zeros would mislead. The error does not name the field.
    pub fn month(&self, now: Timestamp) -> Result<Month, String> {
        let present = Month::of(now);
        let month = self.month.as_deref().map_or(Ok(present), |text| text.trim().parse::<Month>())?;
        let first = present.plus(-KEPT_MONTHS);
        if (first..=present).contains(&month) { Ok(month) } else { Err(format!("must be between {first} and {present}")) }
    }
}

impl MonthlyUsage {
    /// Adds the meter's open interval.
    pub fn of(mut meter: MeterSpec, now: Timestamp) -> Self {
        meter.settle(now);
        let (mut total, mut clusters) = (Amounts::new(), Vec::new());
        for row in meter.rows {
            row.totals.iter().for_each(|(name, seconds)| add(&mut total, name, *seconds));
            clusters.push(MeteredCluster { hours: UsageHours::of(&row.totals), id: row.id, name: row.name });
        }
        clusters.sort_by(|a, b| (&a.name, &a.id).cmp(&(&b.name, &b.id)));
        let until = jiff::Timestamp::from_second(meter.since.as_secs()).unwrap_or_default().to_string();
        let (month, total) = (meter.month.to_string(), UsageHours::of(&total));
        Self { id: meter.tenant, name: meter.display_name, email: meter.email, month, until, clusters, total }
    }

    /// RFC 4180, with a line for each cluster and quantity. So the columns are the same whatever instance types were used.
    pub fn csv(accounts: &[Self]) -> String {
        let mut csv = "month,account_id,account,email,cluster_id,cluster,quantity,hours\r\n".to_owned();
        for account in accounts {
            for cluster in &account.clusters {
                for (quantity, hours) in cluster.hours.quantities() {
                    let cells = [&account.month, &account.id, &account.name, &account.email, &cluster.id, &cluster.name, &quantity];
                    csv += &format!("{},{hours}\r\n", cells.map(|cell| text_cell(cell)).join(","));
                }
            }
        }
        csv
    }
}

impl UsageHours {
    /// Of all instance types.
    pub fn all_nodes(&self) -> f64 {
        // The sum of no floats is -0.
        self.nodes.values().fold(0.0, |sum, hours| sum + hours)
    }

    fn of(totals: &Amounts) -> Self {
        // Four decimals keep every second.
        let hours = |seconds: u64| (seconds as f64 / 0.36).round() / 10_000.0;
        let named = |name: &str| hours(totals.get(name).copied().unwrap_or(0));
        let nodes = totals.iter().filter_map(|(name, seconds)| Some((name.strip_prefix(level::NODES_PREFIX)?.to_owned(), hours(*seconds))));
        Self {
            running_replicas: named(level::RUNNING_REPLICAS),
            suspended_replicas: named(level::SUSPENDED_REPLICAS),
            nodes: nodes.collect(),
            stored_gib: named(level::STORED_GIB),
            archived_gib: named(level::ARCHIVED_GIB),
            audit_gib: named(level::AUDIT_GIB),
        }
    }

    /// Those that are not zero.
    fn quantities(&self) -> Vec<(String, f64)> {
        let fixed = [
            (level::RUNNING_REPLICAS, self.running_replicas),
            (level::SUSPENDED_REPLICAS, self.suspended_replicas),
            (level::STORED_GIB, self.stored_gib),
            (level::ARCHIVED_GIB, self.archived_gib),
            (level::AUDIT_GIB, self.audit_gib),
        ];
        let nodes = self.nodes.iter().map(|(instance_type, hours)| (format!("{}{instance_type}", level::NODES_PREFIX), *hours));
        fixed.into_iter().map(|(name, hours)| (name.to_owned(), hours)).chain(nodes).filter(|(_, hours)| *hours > 0.0).collect()
    }
}

/// A cell that a spreadsheet shows as text. Quotes alone do not stop a formula; an apostrophe does.
fn text_cell(text: &str) -> String {
    let mut cell = String::from('"');
    // A spreadsheet that splits at semicolons starts a cell after each, even between these quotes.
    let mut may_start_cell = true;
    for letter in text.chars().map(|letter| if is_unprintable(letter) { ' ' } else { letter }) {
        if may_start_cell && matches!(letter, '=' | '+' | '-' | '@') {
            cell.push('\'');
        }
        may_start_cell = letter == ';' || (may_start_cell && (letter.is_whitespace() || letter == '"'));
        cell.extend(std::iter::repeat_n(letter, if letter == '"' { 2 } else { 1 }));
    }
    cell + "\""
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn open_interval_ends_with_the_month_and_every_quantity_gets_a_line() {
        let month: Month = "2027-02".parse().unwrap();
        let rows = json!([
            {"id": "c-1", "name": "shop", "levels": {"runningReplicas": 3, "nodes/t3.micro": 1}},
            {"id": "c-2", "name": "gone", "totals": {"runningReplicas": 1}},
        ]);
        let spec = json!({"tenant": "t", "displayName": "=1+1", "email": "a@b", "month": month, "since": month.start(), "rows": rows});
        let usage = MonthlyUsage::of(serde_json::from_value(spec).unwrap(), month.plus(5).end());
        assert_eq!((usage.until.as_str(), usage.total.running_replicas, usage.total.all_nodes()), ("2027-03-01T00:00:00Z", 2016.0003, 672.0));
        let csv = MonthlyUsage::csv(&[usage]);
        let lines: Vec<&str> = csv.lines().skip(1).map(|line| line.strip_prefix(r#""2027-02","t","'=1+1","a@b","#).unwrap()).collect();
        assert_eq!(
            lines,
            [r#""c-2","gone","runningReplicas",0.0003"#, r#""c-1","shop","runningReplicas",2016"#, r#""c-1","shop","nodes/t3.micro",672"#]
        );
    }

    #[test]
    fn no_name_becomes_a_formula_or_leaves_its_cell() {
        for (name, cell) in [
            ("+1", "'+1"),
            ("-1", "'-1"),
            ("@x", "'@x"),
            ("\t=1", " '=1"),
            ("a;=1", "a;'=1"),
            ("a-b, c=d", "a-b, c=d"),
            ("a\",\"b\r\n", "a\"\",\"\"b  "),
        ] {
            assert_eq!(text_cell(name), format!("\"{cell}\""));
        }
    }

    #[test]
    fn only_kept_months_can_be_asked_for() {
        let now = "2027-02".parse::<Month>().unwrap().start();
        let asked = |month: Option<&str>| MonthQuery { month: month.map(str::to_owned) }.month(now).map(|month| month.to_string());
        assert_eq!([asked(None), asked(Some("2026-01"))], [Ok("2027-02".to_owned()), Ok("2026-01".to_owned())]);
        for month in ["2025-12", "2027-03"] {
            assert_eq!(asked(Some(month)), Err("must be between 2026-01 and 2027-02".to_owned()));
        }
    }
}
