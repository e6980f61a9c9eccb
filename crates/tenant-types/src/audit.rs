//! Audit logs: searches, pages of events, a cluster's policy, and the few fields of an event that the CLI and the console show.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use utoipa::{IntoParams, ToSchema};
use wheelhouse_kinds::backup;

/// The certificate of a kubeconfig has this group, followed by the key or person that created it.
pub const ISSUED_BY_GROUP: &str = "wheelhouse:issued-by:";

/// The limits of a summary of changed settings.
const MAX_PATHS: usize = 6;
const MAX_VALUE_BYTES: usize = 40;

/// Selects audit events. A gap in the log passes every filter.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AuditQuery {
    /// The earliest time of an event, in RFC 3339.
    pub from: Option<String>,
    /// The latest time of an event, in RFC 3339.
    pub to: Option<String>,
    /// Selects a user's events, with those of the kubeconfigs that the user created.
    pub user: Option<String>,
    /// Selects the events of a group's users.
    pub group: Option<String>,
    /// Selects a verb, such as `delete`.
    pub verb: Option<String>,
    /// Selects the objects of one namespace.
    pub namespace: Option<String>,
    /// Selects a resource, such as `deployments` or `deployments.apps`.
    pub resource: Option<String>,
    /// Selects the account's events about one cluster.
    pub cluster: Option<String>,
    /// Selects refused requests.
    pub denied: Option<bool>,
    /// Leaves out reads.
    pub writes: Option<bool>,
    /// Leaves out the control plane's own requests and those of nodes.
    pub clients: Option<bool>,
    /// Selects the account's notifications.
    pub notifications: Option<bool>,
    /// The `after` of the previous page.
    pub after: Option<u64>,
    /// The most events of a page. Defaults to 500.
    #[param(minimum = 1, maximum = 1000)]
    pub limit: Option<u32>,
    /// Seconds to wait at the end of the log for an event that matches.
    #[param(maximum = 25)]
    pub wait: Option<u32>,
    /// Returns this many of the newest events. Excludes `after` and `wait`.
    #[param(minimum = 1, maximum = 1000)]
    pub last: Option<u32>,
    /// With `last`, the `before` of the previous page.
    pub before: Option<u64>,
}

impl AuditQuery {
    /// The parameters that are set, unescaped.
    pub fn pairs(&self) -> Vec<(&'static str, String)> {
        let number = |number: Option<u64>| number.map(|number| number.to_string());
        let flag = |flag: Option<bool>| (flag == Some(true)).then(|| "true".to_owned());
        let all = [
            ("from", self.from.clone()),
            ("to", self.to.clone()),
            ("user", self.user.clone()),
            ("group", self.group.clone()),
            ("verb", self.verb.clone()),
            ("namespace", self.namespace.clone()),
            ("resource", self.resource.clone()),
            ("cluster", self.cluster.clone()),
            ("denied", flag(self.denied)),
            ("writes", flag(self.writes)),
            ("clients", flag(self.clients)),
            ("notifications", flag(self.notifications)),
            ("after", number(self.after)),
            ("limit", number(self.limit.map(u64::from))),
            ("wait", number(self.wait.map(u64::from))),
            ("last", number(self.last.map(u64::from))),
            ("before", number(self.before)),
        ];
        all.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }
}

/// A page of an audit log. It is also an `EventList` of `audit.k8s.io/v1`.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct AuditPage {
    /// Kubernetes audit events, in the order in which they reached the log.
    // Not decoded, because a cluster's users choose how deeply a recorded body nests.
    #[schema(required, value_type = Vec<Object>)]
    pub items: Vec<Box<RawValue>>,
    /// Pass it as `after` to get the events that follow.
    #[schema(required)]
    pub after: u64,
    /// With `last`, pass it as `before` to get older events.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<u64>,
    /// Whether the search has not reached the end of the log, or with `last` its start. The page may still be empty.
    #[schema(required)]
    pub more: bool,
    /// Whether events that followed the request's `after` are no longer kept.
    pub expired: bool,
}

impl AuditPage {
    /// The events to show, oldest first. The start of a request is left out if its end is on the page too.
    pub fn events(&self) -> Vec<AuditEvent> {
        let unreadable = || AuditEvent { verb: "unreadable".to_owned(), ..AuditEvent::default() };
        let mut events: Vec<AuditEvent> = self.items.iter().map(|item| serde_json::from_str(item.get()).unwrap_or_else(|_| unreadable())).collect();
        let ended: BTreeSet<String> = events.iter().filter(|event| !event.is_start()).map(|event| event.audit_id.clone()).collect();
        events.retain(|event| !event.is_start() || !ended.contains(&event.audit_id));
        // Replicas send in batches. All times are in UTC with six decimals, so they sort as text.
        events.sort_by(|one, other| one.stage_timestamp.cmp(&other.stage_timestamp));
        events
    }
}

/// What a cluster's audit log records.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct AuditPolicy {
    /// The `Policy` of `audit.k8s.io/v1` that is in force.
    #[schema(required, value_type = Object)]
    pub policy: Value,
    /// Whether the cluster has a policy of its own instead of the default.
    #[schema(required)]
    pub custom: bool,
    /// Whether requests that cannot be recorded are refused.
    #[schema(required)]
    pub strict: bool,
}

/// A cluster's new audit settings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AuditPolicyRequest {
    /// A `Policy` of `audit.k8s.io/v1`, at most 16 KiB. Omit it for the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub policy: Option<Value>,
    /// Refuses requests that cannot be recorded, except those of nodes and controllers.
    #[serde(default)]
    pub strict: bool,
}

/// An audit event without its bodies. All its text may come from a cluster's users.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct AuditEvent {
    #[serde(rename = "auditID")]
    pub audit_id: String,
    pub stage: String,
    #[serde(rename = "requestURI")]
    pub request_uri: String,
    pub verb: String,
    #[serde(rename = "sourceIPs")]
    pub source_ips: Vec<String>,
    pub user_agent: String,
    pub stage_timestamp: String,
    user: User,
    impersonated_user: Option<User>,
    object_ref: Option<ObjectRef>,
    response_status: Option<ResponseStatus>,
    annotations: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
struct User {
    username: String,
    groups: Vec<String>,
    extra: BTreeMap<String, Vec<String>>,
}

impl User {
    /// Whether a certificate has a name like `key:ID` or `PROVIDER:NAME`. Keys and logins use tokens, and a cluster's admin can have
    /// any such name signed.
    fn resembles_a_member(&self) -> bool {
        let mut credentials = self.extra.get("authentication.kubernetes.io/credential-id").into_iter().flatten();
        let has_members_name = self.username.split_once(':').is_some_and(|(prefix, _)| !["system", "wheelhouse", "tenant"].contains(&prefix));
        has_members_name && credentials.any(|id| id.starts_with("X509SHA256="))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct ObjectRef {
    resource: String,
    namespace: String,
    name: String,
    api_group: String,
    subresource: String,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
struct ResponseStatus {
    code: u16,
    message: String,
}

impl AuditEvent {
    /// The annotation `wheelhouse.dev/<name>`.
    pub fn annotation(&self, name: &str) -> Option<&str> {
        self.annotations.get(&format!("wheelhouse.dev/{name}")).map(String::as_str)
    }

    /// The HTTP status of the response, once there is one.
    pub fn code(&self) -> Option<u16> {
        self.response_status.as_ref().map(|status| status.code)
    }

    fn is_start(&self) -> bool {
        matches!(self.stage.as_str(), "RequestReceived" | "ResponseStarted")
    }

    /// The key or person behind the request. For a kubeconfig that is its creator. Empty for a certificate that only has such a name.
    pub fn principal(&self) -> &str {
        if self.user.resembles_a_member() {
            return "";
        }
        let creator = self.user.groups.iter().find_map(|group| group.strip_prefix(ISSUED_BY_GROUP));
        creator.filter(|_| kubeconfig_id(&self.user.username).is_some()).unwrap_or(&self.user.username)
    }

    /// Such as `key:abc (kubeconfig def) as jane`.
    pub fn author(&self) -> String {
        let creator = Some(self.principal()).filter(|principal| *principal != self.user.username);
        let name = &self.user.username;
        // In front, because a long name is cut.
        let name = if self.user.resembles_a_member() { format!("certificate named {name}") } else { name.clone() };
        describe_author(&name, creator, self.impersonated_user.as_ref().map(|user| user.username.as_str()))
    }

    /// Such as `deployments.apps/shop/web`, or the path of a request that names no resource.
    pub fn object(&self) -> String {
        let Some(object) = &self.object_ref else { return self.request_uri.split('?').next().unwrap_or_default().to_owned() };
        let kind = object.kind();
        let namespace = if object.resource == "namespaces" { "" } else { &object.namespace };
        [kind.as_str(), namespace, &object.name, &object.subresource].into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/")
    }

    /// What a gap, a notification or a refusal says, or how settings changed.
    pub fn note(&self) -> String {
        let notification = self.annotation("notification").map(|kind| format!("{kind} {}:", self.annotation("state").unwrap_or_default()));
        let count = self.annotation("count").map(|count| format!("{count} requests"));
        let message = self.annotation("message").or(self.response_status.as_ref().map(|status| status.message.as_str()));
        let changes =
            self.annotation("changes").map(summarize).map(|text| if message.is_none_or(str::is_empty) { text } else { format!("({text})") });
        let parts = [notification.as_deref(), count.as_deref(), message, changes.as_deref()];
        parts.into_iter().flatten().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
    }

    /// The command that reverses this request, or a preview if the event does not identify all its
    /// writes. A restore deletes nothing, so it cannot undo a creation.
    pub fn undo(&self, cluster: &str) -> Option<String> {
        // Only a write that was committed has a revision.
        let revision = self.annotation("revision")?.parse::<u64>().ok()?;
        let object = self.object_ref.as_ref().filter(|object| self.can_be_undone(object))?;
        let arguments = self.identity().or_else(|| self.selection(object))?;
        is_plain(cluster).then(|| format!("wheelhouse cluster restore {cluster} --at {revision} {arguments}"))
    }

    fn can_be_undone(&self, object: &ObjectRef) -> bool {
        let is_restored = backup::of(&object.api_group, &object.resource).meaning.is_restored_alone();
        let is_reversible = match self.verb.as_str() {
            "update" | "patch" => self.code() != Some(201) && (is_restored || object.kind() == "nodes"),
            "delete" | "deletecollection" => is_restored,
            _ => false,
        };
        // Nodes, controllers and the service would write it again.
        let is_automatic = match self.user.username.split_once(':') {
            Some(("system", user)) => !user.starts_with("serviceaccount:") || user.starts_with("serviceaccount:kube-system:"),
            Some(("wheelhouse", user)) => user != "operator",
            _ => false,
        };
        is_reversible && !is_automatic && ["", "scale"].contains(&object.subresource.as_str())
    }

    /// The flags that name exactly this request's writes.
    fn identity(&self) -> Option<String> {
        let id = Some(&self.audit_id).filter(|id| !id.is_empty() && is_plain(id))?;
        if self.verb != "deletecollection" {
            return Some(format!("--request {id} --yes"));
        }
        // A rebuilt event has only one of the collection's writes.
        let last = self.annotation("committed-revision").filter(|_| self.annotation("recovered").is_none())?.parse::<u64>().ok()?;
        Some(format!("--request {id} --through {last} --yes"))
    }

    /// The flags of a preview of what the event names.
    fn selection(&self, object: &ObjectRef) -> Option<String> {
        let (kind, name) = (object.kind(), &object.name);
        let term = if name.is_empty() { kind.clone() } else { format!("{kind}/{name}") };
        let selection = match (kind.as_str(), object.namespace.as_str()) {
            ("namespaces", _) if self.verb == "delete" => format!("--namespace {name}"),
            ("namespaces", _) | (_, "") => format!("--kind {term}"),
            (_, namespace) => format!("--namespace {namespace} --kind {term}"),
        };
        [kind.as_str(), name.as_str(), object.namespace.as_str()].into_iter().all(is_plain).then_some(selection)
    }
}

/// Whether a word is safe in a command that users paste into a shell.
fn is_plain(word: &str) -> bool {
    !word.starts_with('-') && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_:".contains(&byte))
}

impl ObjectRef {
    fn kind(&self) -> String {
        if self.api_group.is_empty() { self.resource.clone() } else { format!("{}.{}", self.resource, self.api_group) }
    }
}

impl crate::Change {
    /// Each author once, with the latest last. Empty if none is known.
    pub fn author_names(&self) -> String {
        let mut names: Vec<String> = Vec::new();
        for author in &self.authors {
            let name = describe_author(&author.user, author.issued_by.as_deref(), author.impersonated_user.as_deref());
            names.retain(|other| *other != name);
            names.push(name);
        }
        names.join(", ")
    }
}

/// Shortens the annotation `changes` to text such as `members: 1 added; replicas: 3 → 5`.
fn summarize(changes: &str) -> String {
    let Ok(changes) = serde_json::from_str::<BTreeMap<String, Value>>(changes) else { return "settings changed".to_owned() };
    let shown = changes.iter().take(MAX_PATHS).map(|(path, change)| format!("{path}: {}", describe_change(change)));
    let more = (changes.len() > MAX_PATHS).then(|| format!("and {} more", changes.len() - MAX_PATHS));
    shown.chain(more).collect::<Vec<_>>().join("; ")
}

fn describe_change(change: &Value) -> String {
    let short = |value: &Value| match value {
        Value::Null => Some("none".to_owned()),
        Value::String(text) if !text.is_empty() => (text.len() <= MAX_VALUE_BYTES).then(|| text.clone()),
        Value::Array(_) | Value::Object(_) => None,
        _ => Some(value.to_string()),
    };
    let Some((from, to)) = change.get("from").zip(change.get("to")) else {
        let counts: Vec<String> =
            ["added", "removed"].into_iter().filter_map(|how| Some(format!("{} {how}", change[how].as_array()?.len()))).collect();
        return if counts.is_empty() { "changed".to_owned() } else { counts.join(", ") };
    };
    match short(from).zip(short(to)) {
        Some((from, to)) => format!("{from} → {to}"),
        None if from.is_null() => "added".to_owned(),
        None if to.is_null() => "removed".to_owned(),
        None => "changed".to_owned(),
    }
}

/// The user of a kubeconfig is `tenant:<account>:<id>`.
fn kubeconfig_id(user: &str) -> Option<&str> {
    Some(user.strip_prefix("tenant:")?.split_once(':')?.1)
}

/// Names the author of a request. `creator` created the kubeconfig of `user`.
fn describe_author(user: &str, creator: Option<&str>, impersonated: Option<&str>) -> String {
    let author = creator.zip(kubeconfig_id(user)).map_or_else(|| user.to_owned(), |(creator, id)| format!("{creator} (kubeconfig {id})"));
    impersonated.iter().fold(author, |author, other| format!("{author} as {other}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn deletion(object: Value) -> Value {
        json!({
            "auditID": "1", "stage": "ResponseComplete", "verb": "delete", "objectRef": object, "responseStatus": {"code": 200},
            "user": {"username": "tenant:acme:k1", "groups": ["wheelhouse:issued-by:key:abc"]}, "annotations": {"wheelhouse.dev/revision": "41"},
        })
    }

    fn event(json: Value) -> AuditEvent {
        serde_json::from_value(json).unwrap()
    }

    #[test]
    fn a_kubeconfig_is_shown_with_its_creator_and_no_other_user_can_claim_one() {
        let mut json = deletion(json!({}));
        assert_eq!(event(json.clone()).author(), "key:abc (kubeconfig k1)");
        json["user"]["username"] = "mallory".into();
        json["impersonatedUser"] = json!({"username": "jane"});
        assert_eq!((event(json.clone()).author().as_str(), event(json).principal()), ("mallory as jane", "mallory"));
    }

    #[test]
    fn a_certificate_does_not_pass_for_the_key_or_person_of_its_name() {
        for (name, credential, author, principal) in [
            ("key:abc", "key=abc", "key:abc", "key:abc"),
            ("key:abc", "X509SHA256=00", "certificate named key:abc", ""),
            ("acme:ada", "X509SHA256=00", "certificate named acme:ada", ""),
            ("system:node:a", "X509SHA256=00", "system:node:a", "system:node:a"),
        ] {
            let event = event(json!({"user": {"username": name, "extra": {"authentication.kubernetes.io/credential-id": [credential]}}}));
            assert_eq!((event.author().as_str(), event.principal()), (author, principal));
        }
    }

    /// The flags that undo a deletion of `object`, whose event has other `fields`.
    fn undo(object: Value, fields: Value) -> Option<String> {
        let mut json = deletion(object);
        json.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        event(json).undo("shop").map(|line| line.replace("wheelhouse cluster restore shop --at 41 ", ""))
    }

    #[test]
    fn undo_names_the_request_and_is_offered_only_where_it_works() {
        let web = json!({"resource": "deployments", "apiGroup": "apps", "namespace": "web", "name": "a"});
        let node = json!({"resource": "nodes", "name": "a"});
        assert_eq!(undo(web.clone(), json!({})).as_deref(), Some("--request 1 --yes"));
        assert_eq!(undo(node.clone(), json!({"verb": "patch"})).as_deref(), Some("--request 1 --yes"));
        assert_eq!(undo(node, json!({})), None);
        for fields in [
            json!({"verb": "create"}),
            json!({"verb": "patch", "responseStatus": {"code": 201}}),
            json!({"user": {"username": "system:node:a"}}),
            json!({"user": {"username": "wheelhouse:proof"}}),
            json!({"annotations": {}}),
        ] {
            assert_eq!(undo(web.clone(), fields.clone()), None, "{fields}");
        }
    }

    #[test]
    fn undo_of_unknown_writes_is_a_preview_and_safe_to_paste() {
        let pods = json!({"resource": "pods", "namespace": "web"});
        let annotations = json!({"wheelhouse.dev/revision": "41", "wheelhouse.dev/committed-revision": "45"});
        let mut fields = json!({"verb": "deletecollection", "annotations": annotations});
        assert_eq!(undo(pods.clone(), fields.clone()).as_deref(), Some("--request 1 --through 45 --yes"));
        fields["annotations"]["wheelhouse.dev/recovered"] = "true".into();
        assert_eq!(undo(pods, fields).as_deref(), Some("--namespace web --kind pods"));

        let preview = |object| undo(object, json!({"auditID": "$(id)"}));
        assert_eq!(preview(json!({"resource": "namespaces", "namespace": "web", "name": "web"})).as_deref(), Some("--namespace web"));
        assert_eq!(preview(json!({"resource": "roles", "namespace": "web", "name": "$(id)"})), None);
        assert_eq!(preview(json!({"resource": "pods", "namespace": "a;id"})), None);
    }

    #[test]
    fn changed_settings_are_summarized() {
        let note = |changes: Value| event(json!({"annotations": {"wheelhouse.dev/changes": changes.to_string()}})).note();
        let pem = "A".repeat(900);
        let changes = json!({
            "ca": {"from": "", "to": pem}, "destinations.siem": {"from": null, "to": {"ca": pem}}, "large": "too large to record",
            "members": {"added": ["a", "b"], "removed": ["c"]}, "replicas": {"from": 3, "to": 5},
        });
        assert_eq!(note(changes), "ca: changed; destinations.siem: added; large: changed; members: 2 added, 1 removed; replicas: 3 → 5");
        let many = note(Value::Object((0..8).map(|path| (path.to_string(), json!({"from": "a", "to": null}))).collect()));
        assert!(many.ends_with("; 5: a → none; and 2 more"), "{many}");
    }

    #[test]
    fn a_page_is_shown_in_the_order_of_time() {
        let at = |verb: &str, second: u8| json!({"verb": verb, "stageTimestamp": format!("2026-01-01T00:00:{second:02}.000000Z")});
        let page: AuditPage = serde_json::from_str(&json!({"items": [at("delete", 10), at("create", 9), at("patch", 9)]}).to_string()).unwrap();
        assert_eq!(page.events().into_iter().map(|event| event.verb).collect::<Vec<_>>(), ["create", "patch", "delete"]);
    }

    #[test]
    fn a_page_shows_a_request_once_however_deep_its_body_is() {
        let deep = format!(r#"{{"auditID":"1","stage":"ResponseComplete","requestObject":{}{}}}"#, "[".repeat(500), "]".repeat(500));
        let page = format!(r#"{{"items":[{{"auditID":"1","stage":"RequestReceived"}},{deep},{{"auditID":"2","stage":"RequestReceived"}}]}}"#);
        let events = serde_json::from_str::<AuditPage>(&page).unwrap().events();
        let shown: Vec<_> = events.iter().map(|event| (event.audit_id.as_str(), event.stage.as_str())).collect();
        assert_eq!(shown, [("1", "ResponseComplete"), ("2", "RequestReceived")]);
    }
}
