//! `GET /wheelhouse/version` and `GET /wheelhouse/version/check?to=v1.37`.
//!
//! The check reads Secrets and names users, so both routes are authorized like the backup's.

use http::Method;
use serde_json::json;
use wheelhouse_meta::Status;
use wheelhouse_meta::time::rfc3339;
use wheelhouse_objects::status::unavailable;
use wheelhouse_schema::Minor;

use super::{Error, Record, check};
use crate::nonresource::page_not_found;
use crate::request::query::Query;
use crate::request::{Answer, media};
use crate::respond::Reply;
use crate::server::ApiServer;

const PATH: &str = "/wheelhouse/version";

pub fn is_route(path: &str) -> bool {
    path.strip_prefix(PATH).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

pub async fn serve(server: &ApiServer, method: &Method, path: &str, query: &Query) -> Answer<Reply> {
    let body = match (path.strip_prefix(PATH).unwrap_or(path).trim_end_matches('/'), method) {
        ("", &Method::GET) => {
            let record = Record::of(&server.storage.linearizable().await?)?;
            let at = Some(record.at).filter(|at| at.as_micros() != 0);
            json!({
                "minor": record.minor, "previous": record.previous, "at": at.map(rfc3339), "order": record.order,
                "rollbackUntil": record.rollback_until().map(rfc3339),
            })
        }
        ("/check", &Method::GET) => {
            let to: Minor = query.text("to").parse().map_err(|error| Status::bad_request(format!("invalid parameter \"to\": {error}")))?;
            json!(check(server, to).await.map_err(status)?)
        }
        ("" | "/check", _) => return Err(Status::method_not_allowed().into()),
        _ => return Ok(page_not_found()),
    };
    Ok(Reply::ok(media::JSON, body.to_string()))
}

fn status(error: Error) -> Status {
    match error {
        Error::NotAdjacent { .. } => Status::bad_request(error.to_string()),
        _ => unavailable(error.to_string()),
    }
}
