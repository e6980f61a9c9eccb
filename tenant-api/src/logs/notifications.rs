//! The notifications that fire, and those of the last ten minutes. They come from the system cluster, so they need no archive.

use axum::Json;
use axum::extract::Query;
use wheelhouse_client::ListOptions;
use wheelhouse_kinds::fleet::notification::{NotificationSpec, PLURAL};
use wheelhouse_kinds::fleet::{self, Grants, Role};
use wheelhouse_tenant_types::{Items, Notification};

use crate::auth::Caller;
use crate::pages::Page;
use crate::problem::Problem;

/// They reveal events of the audit log, which viewers cannot read.
const FOR_AUDITORS: [&str; 3] = ["OperatorAccess", "AuditGap", "KubeconfigExpiring"];

/// Those that the caller may see, by ID.
pub async fn visible(caller: &Caller) -> Result<Vec<Notification>, Problem> {
    let stored: Vec<fleet::Notification> =
        caller.objects(PLURAL).items(&ListOptions::default()).await.map_err(|error| Problem::from_client("notification", "", &error))?;
    Ok(stored.into_iter().filter(|stored| may_see(caller.grants(), &stored.spec)).map(public).collect())
}

fn may_see(grants: &Grants, spec: &NotificationSpec) -> bool {
    if spec.cluster.is_empty() {
        return grants.on_account() >= Some(Role::Auditor);
    }
    grants.on_cluster(&spec.cluster) >= Some(if FOR_AUDITORS.contains(&spec.kind.as_str()) { Role::Auditor } else { Role::Viewer })
}

fn public(stored: fleet::Notification) -> Notification {
    let NotificationSpec { kind, object, cluster, firing, message, sent_at, .. } = stored.spec;
    let state = if firing { "firing" } else { "resolved" }.to_owned();
    let sent_at = sent_at.map(|at| at.0.to_string()).unwrap_or_default();
    Notification { id: stored.metadata.name.unwrap_or_default(), kind, state, object, cluster, message, sent_at }
}

/// `GET /v1/notifications`
pub async fn list(caller: Caller, Query(query): Query<Page>) -> Result<Json<Items<Notification>>, Problem> {
    query.cut(visible(&caller).await?, |notification| &notification.id).map(Json)
}

#[cfg(test)]
mod tests {
    use wheelhouse_kinds::fleet::Grant;

    use super::*;

    #[test]
    fn a_role_shows_only_the_notifications_of_its_clusters() {
        let seen = |role: Role, pattern: &str| {
            let grants = Grants(vec![Grant { role, clusters: vec![pattern.to_owned()] }]);
            let all = [("ClusterDown", "pr-1"), ("ClusterDown", "shop"), ("OperatorAccess", "pr-1"), ("KeyExpiring", "")];
            all.map(|(kind, cluster)| may_see(&grants, &NotificationSpec { kind: kind.into(), cluster: cluster.into(), ..Default::default() }))
        };
        assert_eq!(seen(Role::Viewer, "pr-*"), [true, false, false, false]);
        assert_eq!(seen(Role::Owner, "pr-*"), [true, false, true, false]);
        assert_eq!(seen(Role::Viewer, "*"), [true, true, false, false]);
        assert_eq!(seen(Role::Auditor, "*"), [true; 4]);
    }
}
