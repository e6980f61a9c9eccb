//! A form for each setting that tenants change by name, derived from its definition.

use std::collections::BTreeMap;

use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use wheelhouse_kinds::fleet::cluster::settings::{Setting, Shape};
use wheelhouse_tenant_types::SettingValues;

use super::cluster_list::Done;
use super::form::Submitted;
use super::frame::ClusterPage;
use super::parts::{Field, choice, done, error_of, field, hidden, trouble};
use super::session::Session;
use crate::clusters::cluster_settings;
use crate::problem::Problem;

/// What the user has typed, by the setting's name.
pub(super) type Typed = BTreeMap<String, String>;

/// With `may_omit`, an empty value means that the setting is not given.
fn input(setting: &Setting, value: &str, hint: &str, may_omit: bool, problem: Option<&Problem>) -> Markup {
    let name = setting.name;
    if setting.shape == Shape::Switch {
        return choice(name, name, &[("", "Not set"), ("false", "Off"), ("true", "On")][usize::from(!may_omit)..], value, problem);
    }
    field(&Field { name, label: name, value, hint, placeholder: Some(setting.example), ..Field::default() }, problem)
}

fn card(token: &str, cluster: &str, setting: &Setting, value: &str, problem: Option<&Problem>) -> Markup {
    let name = setting.name;
    let hint = if setting.shape == Shape::List { "Separate the entries with commas." } else { "" };
    html! {
        section.card.form aria-label=(name) {
            p { (setting.description) }
            form method="post" action={ "/clusters/" (cluster) "/named-settings" } {
                (hidden(token))
                (input(setting, value, hint, false, problem))
                div.buttons {
                    button type="submit" { "Save " (name) }
                    @if !setting.is_permanent { button type="submit" name="reset" value=(name) { "Reset " (name) } }
                }
            }
        }
    }
}

/// The settings' part of a form that creates a cluster. [`given`] reads it.
pub(super) fn for_new_cluster(typed: &Typed, problem: Option<&Problem>) -> Markup {
    html! {
        details.more open[Setting::all_public().any(|setting| error_of(problem, setting.name).is_some())] {
            summary { "Settings" }
            @for setting in Setting::all_public() {
                (input(setting, typed.get(setting.name).map_or("", String::as_str), setting.description, true, problem))
            }
        }
    }
}

pub(super) fn given(typed: &Typed) -> Result<SettingValues, Problem> {
    changes(&typed.clone().into_iter().filter(|(_, text)| !text.trim().is_empty()).collect())
}

fn shown(page: &ClusterPage<'_>, typed: &Typed, code: Option<&str>, problem: Option<&Problem>) -> Response {
    let settings = page.stored.settings();
    let allowed: Vec<&Setting> = Setting::all_public().filter(|setting| setting.role <= page.role).collect();
    let names: Vec<&str> = allowed.iter().map(|setting| setting.name).collect();
    let value = |setting: &Setting| typed.get(setting.name).cloned().unwrap_or_else(|| Setting::text(&settings.get(setting)));
    let body = html! {
        (done(code))
        (trouble(problem, &names))
        @for setting in allowed { (card(&page.account.token, &page.cluster.name, setting, &value(setting), problem)) }
    };
    page.show("/settings", problem, body)
}

fn changes(typed: &Typed) -> Result<SettingValues, Problem> {
    if let Some(name) = typed.get("reset") {
        return Ok(SettingValues::from_iter([(name, serde_json::Value::Null)]));
    }
    let parsed = Setting::all_public().filter_map(|setting| Some((setting.name, setting.parse(typed.get(setting.name)?))));
    parsed.map(|(name, value)| value.map(|value| (name, value)).map_err(|rule| Problem::invalid(name, rule))).collect()
}

pub async fn page(session: Session, Path(name): Path<String>, Query(after): Query<Done>) -> Result<Response, Problem> {
    Ok(shown(&ClusterPage::find(&session, &name).await?, &Typed::new(), after.done.as_deref(), None))
}

pub async fn submit(Path(name): Path<String>, form: Submitted<Session, Typed>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&form.holder, &name).await?;
    let saved = async { cluster_settings::change(&form.holder.app, &form.holder.caller, &name, changes(&form.fields)?).await };
    Ok(match saved.await {
        Ok(_) => Redirect::to(&format!("/clusters/{}/named-settings?done=access-changed", page.cluster.name)).into_response(),
        Err(problem) => shown(&page, &form.fields, None, Some(&problem)),
    })
}
