//! The logs' routes on a replica's API server, which admits only the service's own credentials to them.
//!
//! | Route | Served by |
//! |---|---|
//! | `GET /wheelhouse/host/audit` | a tenant's cluster |
//! | `GET /wheelhouse/host/accounts/ID/audit` | the system cluster |
//! | `POST /wheelhouse/host/accounts/ID/audit[?sync=false]`, with an event on each line | the system cluster |

use std::fmt::Display;
use std::sync::{Arc, Weak};

use async_trait::async_trait;
use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{HeaderValue, Method, Response, StatusCode};
use http_body_util::BodyExt;
use wheelhouse_access::audit::Entry;
use wheelhouse_apiserver::audit::{HOST_PREFIX, HostRequest, HostRoutes};
use wheelhouse_archive::CUT_AFTER;
use wheelhouse_audit_log::{ACCOUNT_SPOOL_BYTES, Log};
use wheelhouse_backup::Replica;
use wheelhouse_base::Timestamp;
use wheelhouse_client::ClientError;
use wheelhouse_kinds::fleet::GROUP;
use wheelhouse_meta::Status;
use wheelhouse_meta::gvk::GroupResource;
use wheelhouse_meta::status::Reason;

use crate::peers::Route;
use crate::{HostAudit, Owner, ReplicaAudit, query};

const MAX_APPEND_BYTES: usize = 1 << 20;

/// Events that no request waits for, such as reads and refusals, leave the rest of a spool to changes.
const UNAWAITED_BYTES: u64 = ACCOUNT_SPOOL_BYTES / 2;

const TENANTS: &str = "tenants";

type Answer = Result<Response<Bytes>, Box<Status>>;

struct Routes(Weak<ReplicaAudit>);

/// Appends to the log of the account with the id `account`. Returns once the event is on a system replica's disk.
/// Also succeeds if the account no longer exists.
pub(crate) async fn append_to_account(host: &HostAudit, account: &str, entry: &Entry) -> anyhow::Result<()> {
    let path = format!("{HOST_PREFIX}accounts/{account}/audit");
    let response = host.service.system.send(Method::POST, &path, Some("application/jsonl"), entry.to_line().into()).await?;
    let code = response.status();
    if code.is_success() {
        return Ok(());
    }
    let body = response.into_body().collect().await.map_err(ClientError::Body)?.to_bytes();
    let reason = match serde_json::from_slice::<Status>(&body) {
        Ok(status) if code == StatusCode::NOT_FOUND && status.details.as_ref().is_some_and(|details| details.kind == TENANTS) => return Ok(()),
        Ok(status) => status.message,
        Err(_) => code.to_string(),
    };
    anyhow::bail!("the system cluster refused the events: {reason}")
}

pub(super) fn install(audit: &Arc<ReplicaAudit>) {
    audit.replica.server.set_host_routes(Arc::new(Routes(Arc::downgrade(audit))));
}

#[async_trait]
impl HostRoutes for Routes {
    async fn serve(&self, request: HostRequest) -> Result<Response<Bytes>, Box<Status>> {
        let audit = self.0.upgrade().ok_or_else(|| Status::service_unavailable("the replica is stopping"))?;
        let ReplicaAudit { host, replica, .. } = &*audit;
        let path: Vec<&str> = request.path.strip_prefix(HOST_PREFIX).unwrap_or_default().split('/').collect();
        let owner = match (path.as_slice(), replica.id.cluster.is_system()) {
            (["audit"], false) => Owner::Cluster,
            (["accounts", id, "audit"], true) => account(replica, id).await?,
            (["accounts", id, "destinations", verb], true) if request.method == Method::POST => {
                return crate::destinations::answer(host, replica, id, verb, &request.body).await;
            }
            _ => return Err(Status::path_not_found().into()),
        };
        if request.method == Method::GET {
            read(&audit, &owner, &request.query).await
        } else if request.method == Method::POST && owner != Owner::Cluster {
            append(&audit, &owner, &request).await
        } else {
            Err(Status::method_not_allowed().into())
        }
    }
}

async fn read(audit: &ReplicaAudit, owner: &Owner, query: &str) -> Answer {
    let ReplicaAudit { host, replica, .. } = audit;
    let read = query::parse(query).map_err(Status::bad_request)?;
    let (Some(backups), Some(spools), false) = (&host.service.backups, &audit.spools, host.is_off()) else {
        return Err(host.no_logs());
    };
    if audit.upload_wait() > CUT_AFTER {
        Route::to_leader_of(host, replica).ask_for_upload().await;
    }
    let log = Log::new(backups.bucket().clone(), owner.log(&replica.id.cluster), Arc::clone(&spools.keys)).charged_to(replica.server.cpu().clone());
    let mut response = Response::new(Bytes::from(audit.gates.of(owner).read(&log, &read).await?));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    Ok(response)
}

/// A follower may not have applied a signup yet, so only a miss asks the leader.
async fn account(replica: &Replica, id: &str) -> Result<Owner, Box<Status>> {
    if let Some(owner) = Owner::account(&replica.store.snapshot(), id) {
        return Ok(owner);
    }
    let state = replica.store.barrier().await.map_err(|error| Status::service_unavailable(error.to_string()))?;
    Owner::account(&state, id).ok_or_else(|| Status::not_found(&GroupResource::new(GROUP, TENANTS), id).into())
}

pub(super) async fn append(audit: &ReplicaAudit, owner: &Owner, request: &HostRequest) -> Answer {
    let waits = match request.query.as_str() {
        "" | "sync=true" => true,
        "sync=false" => false,
        other => return Err(Status::bad_request(format!("expected the query sync=true or sync=false, not {other:?}")).into()),
    };
    let events = parse_lines(&request.body)?;
    let mut response = Response::new(Bytes::new());
    *response.status_mut() = StatusCode::NO_CONTENT;
    let Some(spools) = audit.spools.as_ref().filter(|_| !audit.host.is_off()) else { return Ok(response) };
    // Before anything is appended, so that the caller's next attempt is not a second copy.
    if audit.host.is_disk_slow() {
        let mut status = Status::service_unavailable("this replica's disk is slow; use another replica");
        status.details.get_or_insert_default().retry_after_seconds = 1;
        return Err(status.into());
    }
    let spool = spools.of(owner).await.map_err(insufficient_storage)?;
    spool.ready().await;
    if !waits {
        let has_room = spool.status().bytes < UNAWAITED_BYTES;
        // The spool counts what it refuses, for a Gap.
        events.into_iter().for_each(|(time, line)| if has_room { drop(spool.append(time, line)) } else { spool.count_lost(time) });
        return Ok(response);
    }
    // The caller does not make its change then, so nothing is lost.
    if spool.is_full() {
        return Err(insufficient_storage("its spool is full, or the disk fails"));
    }
    events.into_iter().try_for_each(|(time, line)| spool.append(time, line)).map_err(insufficient_storage)?;
    spool.synced().await.map_err(insufficient_storage)?;
    Ok(response)
}

/// Each line with its event's time.
fn parse_lines(body: &[u8]) -> Result<Vec<(Timestamp, &[u8])>, Box<Status>> {
    if body.len() > MAX_APPEND_BYTES {
        return Err(Status::request_entity_too_large(format!("limit is {MAX_APPEND_BYTES}")).into());
    }
    let mut events = Vec::new();
    for (index, line) in body.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).enumerate().filter(|(_, line)| !line.is_empty()) {
        let invalid = |cause: &dyn Display| Status::bad_request(format!("line {} is not an audit event: {cause}", index + 1));
        let entry: Entry = serde_json::from_slice(line).map_err(|error| invalid(&error))?;
        if entry.kind != "Event" || entry.time == Timestamp::default() {
            return Err(invalid(&"it needs the kind Event and a stageTimestamp").into());
        }
        events.push((entry.time, line));
    }
    Ok(events)
}

fn insufficient_storage(cause: impl Display) -> Box<Status> {
    Box::new(Status::failure(507, Reason::Unknown, format!("failed to record the call in the account's audit log: {cause}"), None))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn append_takes_whole_events_and_names_a_bad_line() {
        let line = String::from_utf8(Entry::gap("id", "lost", Timestamp::from_secs(9)).to_line()).unwrap();
        let body = format!("{line}\r\n\n{line}\n");
        assert_eq!(parse_lines(body.as_bytes()).unwrap(), [(Timestamp::from_secs(9), line.as_bytes()); 2]);
        for bad in ["{", "{}", "[]", r#"{"kind":"Event"}"#] {
            let status = parse_lines(format!("{line}\n{bad}").as_bytes()).unwrap_err();
            assert!(status.code == 400 && status.message.starts_with("line 2 is not an audit event"), "{bad}: {}", status.message);
        }
    }
}
