//! Gives a cluster its expiry, at its creation or later. The fleet does the deleting.

use std::time::Duration;

use axum::Json;
use serde_json::{Value, json};
use wheelhouse_kinds::fleet::annotations::DEFAULT_CLUSTER_TTL;
use wheelhouse_kinds::fleet::cluster::settings::table::{DELETION_PROTECTION, EXPIRES_AT};
use wheelhouse_kinds::fleet::cluster::unattended::{PROTECTED_AND_EXPIRING, TIME_TO_LIVE};
use wheelhouse_kinds::fleet::{Cluster, Role};
use wheelhouse_tenant_types::{Cluster as PublicCluster, ExtendRequest};

use super::{OnCluster, patch_spec, public};
use crate::auth::{Caller, settings_of};
use crate::pages::Sent;
use crate::problem::Problem;
use crate::state::App;
use crate::time_to_live::{allowed, maximum, text};

const NAME: &str = EXPIRES_AT.setting.name;

/// `POST /v1/clusters/{name}/extend`
pub async fn post(OnCluster(app, caller, cluster): OnCluster, sent: Sent<ExtendRequest>) -> Result<Json<PublicCluster>, Problem> {
    Ok(Json(public(&app, &extend(&app, &caller, &cluster, sent.read()?.ttl_seconds).await?)))
}

/// Gives the cluster this time to live from now on, whether it has one or not.
pub async fn extend(app: &App, caller: &Caller, cluster: &Cluster, seconds: u64) -> Result<Cluster, Problem> {
    caller.require(Role::Admin, cluster.name())?;
    require_not_deleting(cluster)?;
    let fields = json!({NAME: after(app, allowed(caller, "ttlSeconds", seconds)?)});
    patch_spec(caller, cluster.name(), fields).await
}

/// A new expiry would look as if it had saved the cluster.
pub fn require_not_deleting(cluster: &Cluster) -> Result<(), Problem> {
    if !cluster.is_deleting() {
        return Ok(());
    }
    let name = cluster.name();
    Err(Problem::conflict(format!("cluster {name:?} is already being deleted; when it is gone, run `wheelhouse cluster undelete {name}`")))
}

/// Checks a canonical value of the setting.
pub fn check(app: &App, caller: &Caller, value: &Value) -> Result<(), Problem> {
    let at = value.as_str().and_then(|text| text.parse::<jiff::Timestamp>().ok());
    let ahead = at.map(|at| u64::try_from(at.as_second() - app.now().as_second()).unwrap_or(0));
    match (ahead.map(Duration::from_secs), maximum(caller)) {
        (Some(ahead), _) if !TIME_TO_LIVE.contains(&ahead) => Err(Problem::invalid(NAME, "must be from 1 minute to 30 days ahead")),
        (ahead, Some(most)) if ahead.is_none_or(|ahead| ahead > most) => Err(over_maximum(most)),
        _ => Ok(()),
    }
}

pub fn over_maximum(most: Duration) -> Problem {
    Problem::invalid(NAME, format!("must be set and at most {} ahead, the maximum of this key", text(most)))
}

/// Adds the expiry to the fields of a new cluster. `asked` is the request's `ttlSeconds`.
pub async fn add_to_new(app: &App, caller: &Caller, fields: &mut Value, asked: Option<u64>) -> Result<(), Problem> {
    let is_given = !fields[NAME].is_null();
    let is_protected = fields[DELETION_PROTECTION.setting.name] == true;
    if is_protected && maximum(caller).is_some() {
        return Err(Problem::invalid(DELETION_PROTECTION.setting.name, "cannot be set with this key, whose clusters must have a time to live"));
    }
    let ttl = match asked {
        Some(_) if is_given => return Err(Problem::invalid("ttlSeconds", "cannot be set together with the setting expiresAt")),
        Some(seconds) => Some(allowed(caller, "ttlSeconds", seconds)?),
        None if is_given => None,
        None => {
            let default = DEFAULT_CLUSTER_TTL.get(&settings_of(app, caller.id()).await?.metadata).filter(|_| !is_protected);
            default.map(Duration::from_secs).into_iter().chain(maximum(caller)).min()
        }
    };
    set(app, fields, ttl)
}

/// Like [`add_to_new`] for an undeleted or imported cluster. The account's default is not meant for those.
pub fn add_maximum(app: &App, caller: &Caller, fields: &mut Value) -> Result<(), Problem> {
    set(app, fields, maximum(caller))
}

fn set(app: &App, fields: &mut Value, ttl: Option<Duration>) -> Result<(), Problem> {
    if let Some(ttl) = ttl {
        fields[NAME] = after(app, ttl);
    }
    let expires = !fields[NAME].is_null() && fields[NAME] != EXPIRES_AT.setting.default_value();
    if expires && fields[DELETION_PROTECTION.setting.name] == true {
        return Err(Problem::invalid(DELETION_PROTECTION.setting.name, PROTECTED_AND_EXPIRING));
    }
    Ok(())
}

/// Rounded up to a second, so that the cluster lives no shorter than asked.
fn after(app: &App, ttl: Duration) -> Value {
    wheelhouse_base::rfc3339(wheelhouse_base::Timestamp::from_secs(app.clock.now().plus(ttl).as_secs() + 1)).into()
}
