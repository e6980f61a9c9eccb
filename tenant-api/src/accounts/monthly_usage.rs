//! `GET /v1/usage`: an account's `Meter` for one month.
//!
//! Meters outlive their account, so they are not in its namespace. This service reads them as itself, by a name that it builds from the caller's id.

use axum::Json;
use axum::extract::{Query, State};
use wheelhouse_kinds::fleet::host::all_know_visibility;
use wheelhouse_kinds::fleet::meter::{MeterSpec, PLURAL};
use wheelhouse_kinds::fleet::{GROUP, Meter, SYSTEM_NAMESPACE, VERSION};
use wheelhouse_tenant_types::{MonthQuery, MonthlyUsage};

use crate::auth::Caller;
use crate::hosts::require_hosts;
use crate::problem::Problem;
use crate::state::App;

pub async fn get(State(app): State<App>, caller: Caller, Query(query): Query<MonthQuery>) -> Result<Json<MonthlyUsage>, Problem> {
    read(&app, &caller, &query).await.map(Json)
}

pub async fn read(app: &App, caller: &Caller, query: &MonthQuery) -> Result<MonthlyUsage, Problem> {
    let now = app.clock.now();
    let month = query.month(now).map_err(|message| Problem::invalid("month", message))?;
    let mut spec = match app.system.api(GROUP, VERSION, PLURAL, SYSTEM_NAMESPACE).get::<Meter>(&Meter::object_name(caller.id(), month)).await {
        Ok(meter) => meter.spec,
        Err(error) => {
            // An older host neither serves the kind nor grants this read, which must not pass for a month without usage.
            if matches!(error.code(), 403 | 404) {
                require_hosts(app, all_know_visibility).await?;
            }
            if !error.is_not_found() {
                return Err(Problem::from_client("usage", &month.to_string(), &error));
            }
            MeterSpec { tenant: caller.id().to_owned(), month, ..MeterSpec::default() }
        }
    };
    spec.display_name.clone_from(&caller.tenant.spec.display_name);
    spec.email.clone_from(&caller.tenant.spec.email);
    Ok(MonthlyUsage::of(spec, now))
}
