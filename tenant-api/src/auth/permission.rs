//! The least role of a route.
//!
//! ```text
//! route table ── Need ──▶ request extension ──▶ the extractor of Caller, Session or the GitOps account ──▶ 403, 404 or the handler
//! ```
//!
//! A handler reaches an account's objects only through one of those extractors, so it cannot skip the check. A route that declares nothing is
//! for owners of the whole account.

use axum::Extension;
use axum::extract::{FromRequestParts, RawPathParams};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::routing::MethodRouter;
use wheelhouse_kinds::fleet::{Grants, Role};
use wheelhouse_tenant_types::parse;

use crate::problem::Problem;
use crate::state::App;

/// What a route requires of its caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Need {
    /// No key.
    Open,
    /// Any valid key. The handler shows only what the caller has a role on.
    Any,
    /// This role on at least one cluster. The handler checks the names in the body, or filters its list.
    Somewhere(Role),
    /// This role on the cluster that the path names as `{name}`.
    Cluster(Role),
    /// This role on `*`.
    Account(Role),
}

impl Need {
    /// Declares this for the methods of `handlers`.
    pub fn guard(self, handlers: MethodRouter<App>) -> MethodRouter<App> {
        handlers.route_layer(Extension(self))
    }

    /// The least role and where it must hold, as the OpenAPI document names them. `None` for an open route.
    pub fn published(self) -> Option<(Role, &'static str)> {
        match self {
            Self::Open => None,
            Self::Any => Some((Role::User, "any")),
            Self::Somewhere(role) => Some((role, "any")),
            Self::Cluster(role) => Some((role, "cluster")),
            Self::Account(role) => Some((role, "account")),
        }
    }

    /// `name` is the cluster in the path. Without any role on it the result is a 404, so that names cannot be probed.
    pub fn check(self, grants: &Grants, name: &str) -> Result<(), Problem> {
        match self {
            Self::Open | Self::Any => Ok(()),
            Self::Somewhere(least) => require(least, grants.highest(), "a cluster"),
            Self::Account(least) => require(least, grants.on_account(), "the whole account"),
            Self::Cluster(least) if grants.on_account() >= Some(least) => Ok(()),
            // A pattern must not match a string that a later step would decode into another name.
            Self::Cluster(least) => match parse::cluster_name(name).ok().and_then(|name| grants.on_cluster(name)) {
                None => Err(Problem::not_found("cluster", name)),
                held => require(least, held, &format!("cluster {name:?}")),
            },
        }
    }
}

/// Checks `grants` against what the request's route declares.
pub(crate) async fn check_route(grants: &Grants, parts: &mut Parts) -> Result<(), Problem> {
    let need = parts.extensions.get().copied().unwrap_or(Need::Account(Role::Owner));
    let parameters = RawPathParams::from_request_parts(parts, &()).await.ok();
    let name = parameters.iter().flat_map(RawPathParams::iter).find(|(key, _)| *key == "name").map_or("", |(_, name)| name);
    need.check(grants, name)
}

/// Fails with 403 unless the role that is `held` on `place` includes `least`.
pub(crate) fn require(least: Role, held: Option<Role>, place: &str) -> Result<(), Problem> {
    if held >= Some(least) {
        return Ok(());
    }
    let held = held.map_or_else(|| "no role there".to_owned(), |role| format!("the role {role}"));
    let detail = format!("this needs the role {least} on {place}, and you have {held}; ask an owner of the account");
    Err(Problem::new(StatusCode::FORBIDDEN, "role-required", "Your role does not allow this", detail))
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::body::Body;
    use axum::extract::Request;
    use axum::routing::get;
    use tower::ServiceExt;
    use wheelhouse_kinds::fleet::Grant;

    use super::*;

    /// A user everywhere, and an admin of `pr-*`.
    fn grants() -> Grants {
        Grants(vec![Grant::everywhere(Role::User), Grant { role: Role::Admin, clusters: vec!["pr-*".into()] }])
    }

    fn status(need: Need, grants: &Grants, name: &str) -> u16 {
        need.check(grants, name).map_or_else(|problem| problem.status.as_u16(), |()| 200)
    }

    #[test]
    fn the_highest_matching_role_counts_and_a_pattern_is_not_the_account() {
        let on = |name| Role::ALL.map(|role| status(Need::Cluster(role), &grants(), name));
        assert_eq!(on("pr-1"), [200, 200, 200, 200, 403]);
        assert_eq!(on("shop"), [200, 403, 403, 403, 403]);
        assert_eq!(Role::ALL.map(|role| status(Need::Account(role), &grants(), "pr-1")), [200, 403, 403, 403, 403]);
        assert_eq!(Role::ALL.map(|role| status(Need::Somewhere(role), &grants(), "")), [200, 200, 200, 200, 403]);
    }

    #[test]
    fn a_cluster_without_a_role_or_with_a_malformed_name_is_not_found() {
        let owner = Grants(vec![Grant { role: Role::Owner, clusters: vec!["pr-*".into()] }]);
        for name in ["shop", "", "pr-1/../shop", "pr-1%2F..%2Fshop", "pr-1,metadata.name=shop"] {
            assert_eq!(status(Need::Cluster(Role::User), &owner, name), 404, "{name}");
        }
    }

    #[test]
    fn a_refusal_names_both_roles() {
        let detail = Need::Cluster(Role::Admin).check(&grants(), "shop").unwrap_err().detail;
        assert!(detail.contains("the role admin on cluster \"shop\"") && detail.contains("you have the role user"), "{detail}");
    }

    #[tokio::test]
    async fn a_route_that_declares_nothing_is_for_owners() {
        let handler = |request: Request| async { check_route(&grants(), &mut request.into_parts().0).await };
        let declared = get(handler).route_layer(Extension(Need::Cluster(Role::Admin)));
        let router: Router = Router::new().route("/declared/{name}", declared).route("/forgotten/{name}", get(handler));
        for (path, status) in [("/declared/pr-1", 200), ("/declared/shop", 403), ("/forgotten/pr-1", 403)] {
            let response = router.clone().oneshot(Request::get(path).body(Body::empty()).unwrap()).await.unwrap();
            assert_eq!(response.status().as_u16(), status, "{path}");
        }
    }
}
