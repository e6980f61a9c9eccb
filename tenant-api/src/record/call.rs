//! What is known of one call, and its events. They hold no body, and no text that looks like a key.

use std::net::IpAddr;

use serde_json::{Map, Value};
use wheelhouse_access::User;
use wheelhouse_access::audit::{Entry, EntryStatus, EventStage, annotation};
use wheelhouse_base::Timestamp;

use super::difference;
use super::route::Target;
use super::sender::Class;
use crate::problem::Problem;

/// Of a URI, a user agent or a message.
const MAX_TEXT_CHARS: usize = 512;

/// A login may have hundreds.
const MAX_GROUPS: usize = 64;

/// The prefixes of API keys, cluster tokens and webhook secrets. Users paste them where an id belongs.
const SECRET_PREFIXES: [&str; 5] = ["whk_", "whr_", "whs_", "whc_", "whsec_"];

/// Parameters whose values are recorded. Others may be a provider's code, or a token.
const PLAIN_PARAMETERS: [&str; 12] = ["at", "from", "to", "namespace", "kind", "name", "pod", "user", "verb", "resource", "dryRun", "watch"];

pub(super) struct Origin<'a> {
    pub path: &'a str,
    pub query: &'a str,
    pub address: Option<IpAddr>,
    pub user_agent: &'a str,
}

#[derive(Default)]
pub(super) struct Call {
    /// Empty while no existing account is known. Such a call is in no account's log.
    pub account: String,
    /// The id of the key, which is only claimed if the caller is anonymous.
    pub key: String,
    pub target: Target,
    /// Why the caller was refused.
    pub refusal: Option<String>,
    pub changes: Map<String, Value>,
    /// What the body asks for, in the service's own words.
    pub order: Option<String>,
    pub is_dry_run: bool,
    pub changed_access: bool,
    pub is_admitted_change: bool,
    /// A poll that an earlier event already covers.
    pub is_repeated: bool,
    is_authenticated: bool,
    /// The title of its problem. The detail can quote the body.
    failure: &'static str,
    entry: Entry,
}

impl Call {
    pub fn new(target: Target, origin: &Origin<'_>, now: Timestamp) -> Self {
        let mut entry = Entry::new(&uuid::Uuid::new_v4().to_string(), User::anonymous(), target.verb, now);
        let is_plain = |pair: &&str| pair.split_once('=').is_some_and(|(name, _)| PLAIN_PARAMETERS.contains(&name));
        let query = origin.query.split('&').filter(is_plain).collect::<Vec<_>>().join("&");
        entry.request_uri = cleaned(&format!("{}{}{query}", origin.path, if query.is_empty() { "" } else { "?" }), MAX_TEXT_CHARS);
        entry.source_ips = origin.address.iter().map(IpAddr::to_string).collect();
        entry.user_agent = cleaned(origin.user_agent, MAX_TEXT_CHARS);
        Self { target, entry, ..Self::default() }
    }

    pub fn identify(&mut self, account: &str, user: &str, groups: &[String], key: &str) {
        (self.account, self.key, self.is_authenticated) = (account.to_owned(), key.to_owned(), true);
        self.entry.user = User { name: user.to_owned(), groups: groups.iter().take(MAX_GROUPS).cloned().collect(), ..User::default() };
    }

    pub fn refuse_key(&mut self, account: &str, key: &str, reason: &str) {
        if !self.is_authenticated {
            (self.account, self.key, self.refusal) = (account.to_owned(), key.to_owned(), Some(reason.to_owned()));
        }
    }

    pub fn fail(&mut self, problem: &Problem) {
        self.failure = problem.title;
        if matches!(problem.status.as_u16(), 401 | 403) {
            self.refusal = Some(problem.detail.clone());
        }
    }

    pub fn class(&self) -> Class {
        match (self.is_admitted_change, self.is_authenticated) {
            (true, _) => Class::Change,
            (false, true) => Class::Read,
            (false, false) => Class::Stranger,
        }
    }

    /// The event before the request runs.
    pub fn received(&self) -> Entry {
        let mut entry = Entry { stage: EventStage::RequestReceived, object_ref: Some(self.target.object.clone()), ..self.entry.clone() };
        let known = [(annotation::KEY_ID, &self.key), (annotation::CLUSTER, &self.target.cluster)];
        entry.annotations.extend(known.into_iter().filter(|(_, value)| !value.is_empty()).map(|(name, value)| (name.to_owned(), value.clone())));
        entry
    }

    pub fn completed(&self, code: u16, now: Timestamp) -> Entry {
        let message = cleaned(self.refusal.as_deref().unwrap_or(self.failure), MAX_TEXT_CHARS);
        let status = EntryStatus { message, ..EntryStatus::new(code) };
        let mut entry = Entry { stage: EventStage::ResponseComplete, response_status: Some(status), time: now, ..self.received() };
        if self.refusal.is_some() {
            entry = entry.annotated("authorization.k8s.io/decision", "forbid");
        }
        if !self.changes.is_empty() {
            entry = entry.annotated(annotation::CHANGES, difference::render(&self.changes));
        }
        if let Some(order) = &self.order {
            let parts = [if self.is_dry_run { "dry run" } else { "" }, order.as_str(), self.failure];
            entry = entry.annotated(annotation::MESSAGE, parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(": "));
        }
        if self.changed_access {
            let (object, cluster) = (&self.target.object, &self.target.cluster);
            let parts = [object.resource.as_str(), object.name.as_str(), object.subresource.as_str()];
            let object = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/");
            let place = if cluster.is_empty() { "the account".to_owned() } else { format!("cluster {cluster}") };
            let message = format!("{} changed the access to {place}: {} {object}", entry.user.name, entry.verb);
            entry = entry.annotated(annotation::NOTIFICATION, "AccessChanged").annotated(annotation::STATE, "firing");
            entry = entry.annotated(annotation::MESSAGE, message);
        }
        entry
    }

    /// Writes the operator's line, which exists without an archive too.
    pub fn log(&self, status: u16) {
        tracing::info!(
            account = self.account.as_str(),
            key = self.key.as_str(),
            user = self.entry.user.name.as_str(),
            verb = self.target.verb,
            cluster = self.target.cluster.as_str(),
            path = self.entry.request_uri.as_str(),
            address = self.entry.source_ips.first().map_or("", String::as_str),
            status,
            "finished a change"
        );
    }
}

/// At most `limit` characters of a client's text, which ends where a secret begins.
pub(super) fn cleaned(text: &str, limit: usize) -> String {
    let secret = SECRET_PREFIXES.iter().filter_map(|prefix| text.find(prefix)).min();
    text[..secret.unwrap_or(text.len())].chars().take(limit).chain(secret.map_or("", |_| "[elided]").chars()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn call(path: &str, query: &str, id: &str) -> Call {
        let origin = Origin { path, query, address: Some([192, 0, 2, 1].into()), user_agent: "cli" };
        Call::new(Target::of("DELETE", "/v1/api-keys/{id}", &[("id", id)]), &origin, Timestamp::from_secs(1))
    }

    fn line(call: &Call, code: u16) -> String {
        String::from_utf8(call.completed(code, Timestamp::from_secs(2)).to_line()).unwrap()
    }

    #[test]
    fn no_key_code_or_body_reaches_an_event() {
        let mut pasted = call("/v1/api-keys/whk_a_hunter2", "", "whk_a_hunter2");
        pasted.fail(&Problem::invalid("body", "invalid type: string \"hunter2\""));
        for line in [line(&pasted, 422), line(&call("/callback", "code=hunter2&user=ada", "k1"), 200)] {
            assert!(!line.contains("hunter2") && line.contains("192.0.2.1"), "{line}");
        }
    }

    #[test]
    fn an_order_is_told_from_its_dry_run() {
        let mut call = call("/", "", "");
        call.order = Some("upgrade from v1.36 to v1.37".to_owned());
        assert!(line(&call, 202).contains(r#"message":"upgrade from v1.36 to v1.37""#));
        call.is_dry_run = true;
        assert!(line(&call, 200).contains(r#"message":"dry run: upgrade from v1.36 to v1.37""#));
    }

    #[test]
    fn a_refused_key_is_only_a_claim_and_counts_as_a_strangers() {
        let mut call = call("/v1/api-keys/k1", "", "k1");
        call.refuse_key("acme", "acmek2", "the API key is not valid");
        let event = call.completed(422, Timestamp::from_secs(2));
        assert_eq!((event.user.name.as_str(), event.annotations[annotation::KEY_ID].as_str()), ("system:anonymous", "acmek2"));
        assert_eq!((call.class(), event.annotations["authorization.k8s.io/decision"].as_str()), (Class::Stranger, "forbid"));
    }
}
