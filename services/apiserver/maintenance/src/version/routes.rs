//! `GET /wheelhouse/version` and `GET /wheelhouse/version/check?to=v1.37`.
//!
//! The check reads Secrets and names users, so both routes are authorized like the backup's.

use http::Method;
use serde_json::json;
use wheelhouse_access::Answer;
use wheelhouse_meta::Status;
use wheelhouse_meta::time::rfc3339;
use wheelhouse_objects::query::Query;
use wheelhouse_objects::reads::linearizable;
use wheelhouse_objects::status::unavailable;
use wheelhouse_objects::version::{Record, Refusals};
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_schema::Minor;

use super::{Error, check};
use crate::{Cluster, Reply};

pub const PATH: &str = "/wheelhouse/version";

pub fn serve<'a>(cluster: Cluster<'a>, refusals: &'a Refusals, method: &'a Method, path: &'a str, query: &'a Query) -> BoxFuture<'a, Answer<Reply>> {
    Box::pin(async move {
        let body = match (path.strip_prefix(PATH).unwrap_or(path).trim_end_matches('/'), method) {
            ("", &Method::GET) => {
                let record = Record::of(&linearizable(cluster.store).await?)?;
                let at = Some(record.at).filter(|at| at.as_micros() != 0);
                json!({
                    "minor": record.minor, "previous": record.previous, "at": at.map(rfc3339), "order": record.order,
                    "rollbackUntil": record.rollback_until().map(rfc3339),
                })
            }
            ("/check", &Method::GET) => {
                let to: Minor = query.text("to").parse().map_err(|error| Status::bad_request(format!("invalid parameter \"to\": {error}")))?;
                json!(check(cluster, refusals, to).await.map_err(status)?)
            }
            ("" | "/check", _) => return Err(Status::method_not_allowed().into()),
            _ => return Ok(Reply::UnknownPath),
        };
        Reply::json(&body)
    })
}

fn status(error: Error) -> Status {
    match error {
        Error::NotAdjacent { .. } => Status::bad_request(error.to_string()),
        _ => unavailable(error.to_string()),
    }
}
