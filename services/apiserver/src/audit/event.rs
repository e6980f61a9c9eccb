//! Encodes one event, and keeps secrets out of it.
//!
//! A body is not the only way for a Secret's data into an event. An error may quote the request or the stored object, and an admission policy
//! or webhook may copy either into an annotation. For requests that hold secrets, all three are left out.

use std::collections::BTreeMap;

use serde_json::Value;
use wheelhouse_access::audit::{Detail, EventStage, Level, Record, Stage, annotation, cut};
use wheelhouse_access::{Target, User};
use wheelhouse_base::Timestamp;
use wheelhouse_meta::Status;

use super::PATCH_PREFIX;
use super::bodies::{self, Kept, Omitted};
use crate::security::{AuditTrail, Exchange, Seen};

/// Kubernetes' limit.
const MAX_USER_AGENT_BYTES: usize = 1024;

/// An error may quote a whole request.
const MAX_MESSAGE_BYTES: usize = 4096;

/// For all annotations of admission together. Those beyond it keep their keys.
const MAX_ADMISSION_BYTES: usize = 32 * 1024;

const ELIDED: &str = "[elided]";

/// The event of a response at level `Metadata`, as the operator's file has it.
pub fn plain_line(trail: &AuditTrail, seen: &Seen, exchange: &Exchange<'_>, now: Timestamp) -> Vec<u8> {
    let stage = if exchange.info.is_long_running() { EventStage::ResponseStarted } else { EventStage::ResponseComplete };
    line(trail, seen, exchange, (Level::Metadata, stage), now)
}

pub fn line(trail: &AuditTrail, seen: &Seen, exchange: &Exchange<'_>, (level, stage): (Level, EventStage), now: Timestamp) -> Vec<u8> {
    let nobody = User::default();
    let mut attributes = exchange.info.attributes(seen.user.as_ref().unwrap_or(&nobody));
    // The path of a create has no name.
    if let (Target::Resource { name, .. }, Some(key), "create") = (&mut attributes.target, &seen.written, exchange.info.verb.as_str()) {
        *name = std::str::from_utf8(key).unwrap_or_default().rsplit('/').next().unwrap_or_default();
    }
    let failure = exchange.failure.map(|status| shown_failure(status, seen, exchange));
    let refusal = exchange.failure.filter(|_| level == Level::RequestResponse).map(|status| bodies::of_failure(status, exchange.info));
    let mut annotations = annotations(seen, exchange, level);
    if stage == EventStage::ResponseComplete && seen.user.is_some() && exchange.info.verb != "watch" {
        seen.latencies.annotate(now.since(exchange.received), &mut annotations);
    }
    let request = seen.request.as_ref().filter(|_| level >= Level::Request);
    let response = refusal.as_ref().or(seen.response.as_ref()).filter(|_| level == Level::RequestResponse);
    let detail = Detail { level, stage, request_object: shown(request), response_object: shown(response) };
    if request.is_some() || response.is_some() {
        annotations.extend(omissions(request, response).map(|text| (annotation::OMITTED.to_owned(), text)));
    }
    let record = Record {
        id: trail.id(),
        stage: Stage::ResponseComplete,
        uri: exchange.uri,
        attributes: &attributes,
        impersonated: seen.impersonated.as_ref().map(|impersonated| &impersonated.user),
        impersonation_constraint: seen.impersonated.as_ref().map_or("", |impersonated| impersonated.constraint.as_str()),
        source_ips: trail.address().map_or(&[], std::slice::from_ref),
        user_agent: cut(exchange.user_agent, MAX_USER_AGENT_BYTES),
        code: exchange.code,
        failure: failure.as_ref(),
        decision: seen.decision.as_ref(),
        received: exchange.received,
        now,
        annotations,
    };
    record.to_line(detail)
}

fn shown(body: Option<&Kept>) -> Option<&Value> {
    body?.as_ref().ok()
}

fn omissions(request: Option<&Kept>, response: Option<&Kept>) -> Option<String> {
    let omission = |field: &str, body: Option<&Kept>| body?.as_ref().err().map(|why: &Omitted| format!("{field}: {why}"));
    let all: Vec<String> = omission("requestObject", request).into_iter().chain(omission("responseObject", response)).collect();
    (!all.is_empty()).then(|| all.join("; "))
}

fn shown_failure(status: &Status, seen: &Seen, exchange: &Exchange<'_>) -> Status {
    // Authentication and authorization refuse before anything is read.
    let quotes_nothing = status.code == 401 || seen.decision.as_ref().is_some_and(|decision| !decision.allowed());
    let is_safe = quotes_nothing || !bodies::holds_secrets(exchange.info);
    let message = if is_safe { cut(&status.message, MAX_MESSAGE_BYTES) } else { ELIDED };
    // A webhook chooses the reason too.
    let is_word = status.reason.len() <= 64 && status.reason.bytes().all(|byte| byte.is_ascii_alphabetic());
    let reason = if is_word { status.reason.clone() } else { String::new() };
    Status { status: status.status.clone(), message: message.to_owned(), reason, code: status.code, ..Status::success(None) }
}

fn annotations(seen: &Seen, exchange: &Exchange<'_>, level: Level) -> BTreeMap<String, String> {
    let mut annotations = seen.annotations.clone();
    let mut room = MAX_ADMISSION_BYTES;
    // Tenants name their policies and webhooks, and so choose these keys. They must not forge a gap or a revision.
    for (key, value) in seen.admission.iter().filter(|(key, _)| !key.starts_with("wheelhouse.dev/")) {
        if level < Level::Request && key.starts_with(PATCH_PREFIX) {
            continue;
        }
        let Some(left) = room.checked_sub(key.len()) else { break };
        let value = if value.len() > left || bodies::holds_secrets(exchange.info) { ELIDED } else { value.as_str() };
        room = left.saturating_sub(value.len());
        annotations.entry(key.clone()).or_insert_with(|| value.to_owned());
    }
    if let Some((first, last)) = seen.revisions {
        annotations.insert(annotation::REVISION.to_owned(), itoa::Buffer::new().format(first - 1).to_owned());
        annotations.insert(annotation::COMMITTED.to_owned(), itoa::Buffer::new().format(last).to_owned());
    }
    annotations
}
