//! Names the claims whose machines a plan removes, and lets its apply give up no others.
//!
//! A saved plan carries the refreshed state, but Terraform plans each change again when it applies it. So the refresh records the volumes.

use wheelhouse_tenant_client::{Api, ApiError};
use wheelhouse_tenant_types::{NodeGroup, consent, group_volumes};

use crate::framework::{Attribute, Change, Context, Diagnostic};
use crate::service::{CallError, Patience, patiently};

pub(super) fn attribute() -> Attribute {
    let description = "Identifies the volumes that the last refresh found. An apply that would give up other volumes fails, and needs a new plan.";
    Attribute::text("shown_volumes", description).computed()
}

/// The attribute's value for the groups of `cluster`, or `None` if they cannot be read.
pub(super) async fn shown(cx: &Context, cluster: &str) -> Option<String> {
    Some(consent::shown(cx.api.node_groups(cluster).await.ok()?.iter().map(|group| &group.value)))
}

/// Sends a request that may remove machines. `shown` is `None` for a state that this provider has never refreshed.
pub(super) async fn give_up<T, F>(
    cx: &Context,
    patience: Patience,
    cluster: &str,
    shown: Option<&str>,
    call: impl Fn(Api) -> F,
) -> Result<T, CallError>
where
    F: Future<Output = Result<T, ApiError>>,
{
    let Some(shown) = shown else { return patiently(cx, patience, || call(cx.api.clone())).await };
    match patiently(cx, patience, || async { call(cx.api.showing(shown)?).await }).await {
        Err(error) if error.code() == 409 => {}
        sent => return sent,
    }
    // The same apply may have deleted the claims, as when it uninstalls a chart.
    let groups = cx.api.node_groups(cluster).await.unwrap_or_default();
    let emptied = consent::shown(groups.iter().map(|group| &group.value).filter(|group| !group_volumes::holds_claims(group)));
    let shown = format!("{shown},{emptied}");
    patiently(cx, patience, || async { call(cx.api.showing(&shown)?).await }).await
}

/// For a plan of a node group.
pub(super) async fn of_group(cx: &Context, change: &Change) -> Vec<Diagnostic> {
    let is_deleted = change.is_deletion() || !change.replace.is_empty();
    let Some(cluster) = change.prior.get("cluster").text().filter(|_| is_deleted || change.planned != change.prior) else { return Vec::new() };
    let name = change.prior.get("name").text();
    warnings(cx, cluster, |group| match is_deleted {
        _ if name != Some(group.name.as_str()) => None,
        true => group_volumes::deletion_warning(group),
        false => group_volumes::shrink_warning(group, planned_size(change, group.autoscaling)),
    })
    .await
}

/// For a plan of a cluster.
pub(super) async fn of_cluster(cx: &Context, change: &Change) -> Vec<Diagnostic> {
    match change.prior.get("name").text() {
        Some(cluster) if change.is_deletion() || !change.replace.is_empty() => warnings(cx, cluster, group_volumes::deletion_warning).await,
        _ => Vec::new(),
    }
}

/// An unconfigured size follows the minimum, or with autoscaling stays within the maximum.
fn planned_size(change: &Change, autoscales: bool) -> i64 {
    let [min, desired, max] = ["min", "desired", "max"].map(|name| change.planned.get(name).to_json().as_i64());
    let max = max.unwrap_or(i64::MAX);
    let autoscales = autoscales || change.planned.get("autoscaling").to_json().as_bool() == Some(true);
    desired.unwrap_or(if autoscales { max } else { min.unwrap_or(0).max(1).min(max) })
}

/// A failed request does not fail the plan.
async fn warnings(cx: &Context, cluster: &str, warning: impl Fn(&NodeGroup) -> Option<String>) -> Vec<Diagnostic> {
    let groups = cx.api.node_groups(cluster).await.unwrap_or_default();
    let details = groups.iter().filter_map(|group| warning(&group.value));
    details.map(|detail| Diagnostic::warning(format!("Volumes of cluster {cluster} lose their machines"), detail)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framework::Value;

    #[test]
    fn an_unconfigured_size_follows_the_minimum_unless_the_group_autoscales() {
        let size = |desired: Value, autoscales: bool| {
            let planned = Value::map([("min", 2.into()), ("desired", desired), ("max", 5.into())]);
            planned_size(&Change { prior: Value::Null, config: Value::Null, planned, replace: Vec::new() }, autoscales)
        };
        assert_eq!([size(3.into(), true), size(Value::Unknown, false), size(Value::Unknown, true)], [3, 2, 5]);
    }
}
