//! `GET /v1/usage`: an account's `Meter` for one month.
//!
//! Meters outlive their account, so they are not in its namespace. This service reads them as itself, by a name that it builds from the caller's id.

use axum::Json;
use axum::extract::{Query, State};
use wheelhouse_kinds::fleet::meter::{MeterSpec, PLURAL};
use wheelhouse_kinds::fleet::{GROUP, Meter, SYSTEM_NAMESPACE, VERSION};
use wheelhouse_tenant_types::{MonthQuery, MonthlyUsage};

use crate::auth::Caller;
use crate::problem::Problem;
use crate::state::App;

pub async fn get(State(app): State<App>, caller: Caller, Query(query): Query<MonthQuery>) -> Result<Json<MonthlyUsage>, Problem> {
    read(&app, &caller, &query).await.map(Json)
}

pub async fn read(app: &App, caller: &Caller, query: &MonthQuery) -> Result<MonthlyUsage, Problem> {
    let now = app.clock.now();
    let month = query.month(now).map_err(|message| Problem::invalid("month", message))?;
    let meter = app.system.api(GROUP, VERSION, PLURAL, SYSTEM_NAMESPACE).find::<Meter>(&Meter::object_name(caller.id(), month)).await;
    let meter = meter.map_err(|error| Problem::from_client("usage", &month.to_string(), &error))?;
    let mut spec = meter.map_or_else(|| MeterSpec { tenant: caller.id().to_owned(), month, ..MeterSpec::default() }, |meter| meter.spec);
    spec.display_name.clone_from(&caller.tenant.spec.display_name);
    spec.email.clone_from(&caller.tenant.spec.email);
    Ok(MonthlyUsage::of(spec, now))
}
