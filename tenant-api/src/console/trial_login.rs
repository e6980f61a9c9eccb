//! The result of a trial login. It shows people only what is about themselves, so it needs no key,
//! and an owner can send its address to a colleague who cannot log in.

use axum::response::Response;
use maud::html;
use wheelhouse_access::authn::jwt::UserInfo;
use wheelhouse_tenant_types::{Grant, ProviderTest};

use super::identity_providers::verdict;
use super::layout::{self, Shell};
use super::parts::copyable;
use crate::accounts::oidc::client::Examined;
use crate::auth::settings_of;
use crate::problem::Problem;
use crate::state::App;

pub async fn page(app: &App, account: &str, examined: Examined) -> Result<Response, Problem> {
    let mut members = app.oidc.in_turn(account, settings_of(app, account)).await?.spec.members;
    let mut test = match examined.verdict {
        Ok(user) => ProviderTest { accepted: true, user: user.name, groups: user.groups, ..ProviderTest::default() },
        Err(refusal) => ProviderTest { rule: refusal.rule, message: refusal.message, ..ProviderTest::default() },
    };
    members.retain(|member| test.accepted && (member.user == test.user || test.groups.contains(&member.group)));
    test.grants = members.iter().map(|member| Grant::of(&member.grant)).collect();
    let body = html! {
        h1 { "Trial login" }
        p.lead { "A login would have this result. The trial has granted nothing." }
        (verdict(&test))
        @for member in &members { p { "The member " code { (member.name()) } " gives the role " (member.grant.role) "." } }
        h2 { "Claims of the ID token" }
        (copyable("token-claims", "claims of the ID token", &format!("{:#}", examined.token.unverified_claims())))
        @if let Some(claims) = examined.user_info.as_ref().map(UserInfo::unverified_claims) {
            h2 { "Claims from UserInfo" }
            (copyable("user-info-claims", "claims from UserInfo", &format!("{claims:#}")))
        }
    };
    Ok(layout::page(&Shell { title: "Trial login", body, ..Shell::default() }))
}
