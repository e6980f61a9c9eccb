//! Encodes a [`Record`] as one line of JSON, in Kubernetes' field order.
//!
//! Every request has an event, and serde would escape its forty constant keys byte by byte. The output is what `serde_json` would write, because
//! searches rely on its escapes.

use std::borrow::Cow;

use serde::Serialize;

use super::{API_VERSION, Detail, EventStage, Record};
use crate::attributes::Target;
use crate::time::rfc3339_micro;
use crate::user::User;

/// Holds most events without a second allocation.
const USUAL_LINE_BYTES: usize = 1280;

/// Query parameters whose values are credentials.
const SECRET_PARAMETERS: [&str; 2] = ["token", "access_token"];

const DECISION: &str = "authorization.k8s.io/decision";
const REASON: &str = "authorization.k8s.io/reason";

/// Each value ends with a comma, which the closing bracket replaces. Keys must not need escapes.
struct Line(Vec<u8>);

impl Record<'_> {
    /// The event as JSON on one line, without a line feed.
    pub fn to_line(&self, detail: Detail<'_>) -> Vec<u8> {
        let mut line = Line(Vec::with_capacity(USUAL_LINE_BYTES));
        line.object(|line| {
            line.key("kind").string("Event");
            line.key("apiVersion").string(API_VERSION);
            line.key("level").value(&detail.level);
            line.key("auditID").string(self.id);
            line.key("stage").value(&detail.stage);
            self.write_request(line);
            if detail.stage != EventStage::RequestReceived {
                line.key("responseStatus").object(|line| self.write_status(line));
            }
            for (key, body) in [("requestObject", detail.request_object), ("responseObject", detail.response_object)] {
                if let Some(body) = body {
                    line.key(key).value(body);
                }
            }
            line.key("requestReceivedTimestamp").string(&rfc3339_micro(self.received));
            line.key("stageTimestamp").string(&rfc3339_micro(self.now));
            if self.decision.is_some() || !self.annotations.is_empty() {
                line.key("annotations").object(|line| self.write_annotations(line));
            }
        });
        line.0.pop();
        line.0
    }

    fn write_request(&self, line: &mut Line) {
        line.key("requestURI").string(&mask(self.uri));
        line.key("verb").string(self.attributes.verb);
        line.key("user").user(self.attributes.user);
        if let Some(user) = self.impersonated {
            line.key("impersonatedUser").user(user);
        }
        if !self.impersonation_constraint.is_empty() {
            line.key("authenticationMetadata").object(|line| line.key("impersonationConstraint").string(self.impersonation_constraint));
        }
        if !self.source_ips.is_empty() {
            line.key("sourceIPs").strings(self.source_ips);
        }
        line.unless_empty("userAgent", self.user_agent);
        if let Target::Resource { group, version, resource, subresource, namespace, name } = self.attributes.target {
            line.key("objectRef").object(|line| {
                line.key("resource").string(resource);
                line.unless_empty("namespace", namespace);
                line.unless_empty("name", name);
                line.unless_empty("apiGroup", group);
                line.key("apiVersion").string(version);
                line.unless_empty("subresource", subresource);
            });
        }
    }

    fn write_status(&self, line: &mut Line) {
        line.key("metadata").object(|_| {});
        if let Some(status) = self.failure {
            line.unless_empty("status", &status.status);
            line.unless_empty("message", &status.message);
            line.unless_empty("reason", &status.reason);
        }
        line.key("code").value(&self.code);
    }

    /// The decision replaces annotations with its keys.
    fn write_annotations(&self, line: &mut Line) {
        if let Some(decision) = self.decision {
            line.key(DECISION).string(if decision.allowed() { "allow" } else { "forbid" });
            line.key(REASON).string(decision.reason());
        }
        for (key, value) in self.annotations.iter().filter(|(key, _)| self.decision.is_none() || ![DECISION, REASON].contains(&key.as_str())) {
            line.any_key(key).string(value);
        }
    }
}

impl Line {
    #[inline]
    fn key(&mut self, key: &'static str) -> &mut Self {
        self.quote(key, b':');
        self
    }

    /// A key that may need escapes.
    fn any_key(&mut self, key: &str) -> &mut Self {
        self.string(key);
        self.0.pop();
        self.0.push(b':');
        self
    }

    fn string(&mut self, text: &str) {
        // Without an early exit, the loop is vectorized.
        let has_escapes = text.bytes().fold(false, |found, byte| found | (byte < b' ') | (byte == b'"') | (byte == b'\\'));
        if has_escapes { self.value(text) } else { self.quote(text, b',') }
    }

    fn unless_empty(&mut self, key: &'static str, text: &str) {
        if !text.is_empty() {
            self.key(key).string(text);
        }
    }

    fn strings(&mut self, texts: &[String]) {
        self.0.push(b'[');
        texts.iter().for_each(|text| self.string(text));
        self.close(b']');
    }

    fn user(&mut self, User { name, uid, groups, extra }: &User) {
        self.object(|line| {
            line.unless_empty("username", name);
            line.unless_empty("uid", uid);
            if !groups.is_empty() {
                line.key("groups").strings(groups);
            }
            if !extra.is_empty() {
                line.key("extra").object(|line| extra.iter().for_each(|(key, values)| line.any_key(key).strings(values)));
            }
        });
    }

    fn object(&mut self, members: impl FnOnce(&mut Self)) {
        self.0.push(b'{');
        members(self);
        self.close(b'}');
    }

    fn value(&mut self, value: &(impl Serialize + ?Sized)) {
        serde_json::to_writer(&mut self.0, value).expect("an event has only string keys and plain values");
        self.0.push(b',');
    }

    #[inline]
    fn quote(&mut self, text: &str, end: u8) {
        self.0.push(b'"');
        self.0.extend_from_slice(text.as_bytes());
        self.0.extend_from_slice(&[b'"', end]);
    }

    fn close(&mut self, bracket: u8) {
        self.0.pop_if(|last| *last == b',');
        self.0.extend_from_slice(&[bracket, b',']);
    }
}

/// The URI without the values of parameters that are credentials.
fn mask(uri: &str) -> Cow<'_, str> {
    let Some((path, query)) = uri.split_once('?') else { return uri.into() };
    let pairs = query.split('&').map(|pair| match pair.split_once('=') {
        Some((key, _)) if SECRET_PARAMETERS.contains(&key) => format!("{key}=[elided]"),
        _ => pair.to_owned(),
    });
    format!("{path}?{}", pairs.collect::<Vec<_>>().join("&")).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_is_encoded_as_serde_encodes_it_whatever_its_characters() {
        let texts = (0..=0x80).chain([0xe9, 0x2028, 0x1f600]).filter_map(char::from_u32).map(|character| format!("{character:a>40},"));
        let full = |text: String| User {
            name: text.clone(),
            uid: text.clone(),
            groups: vec![text.clone(), String::new()],
            extra: [(text.clone(), vec![text]), (String::new(), Vec::new())].into(),
        };
        for user in texts.map(full).chain([User::default(), User::anonymous()]) {
            let mut line = Line(Vec::new());
            line.user(&user);
            assert_eq!(String::from_utf8(line.0).unwrap(), serde_json::to_string(&user).unwrap() + ",");
        }
    }
}
