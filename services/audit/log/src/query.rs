//! Which events a search returns, and how a returned event gets its sequence. Pure.
//!
//! The tests run from cheap to exact: a block's times and marks, then substrings of a line, then its JSON.

use std::borrow::Cow;
use std::collections::BTreeMap;

use memchr::memmem::Finder;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use serde_json::value::RawValue;
use wheelhouse_access::audit::{Receipt, annotation};
use wheelhouse_base::Timestamp;

use crate::block::{Block, Times, marks_of};

const READS: [&str; 4] = ["get", "list", "watch", "head"];

/// An event must meet every condition that is set. A `Gap` need only meet the times, unless notifications are asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query {
    /// Both times are included.
    pub from: Option<Timestamp>,
    pub to: Option<Timestamp>,
    /// The user, the impersonated user, or the issuer of the user's kubeconfig.
    pub user: Option<String>,
    pub group: Option<String>,
    pub verb: Option<String>,
    pub namespace: Option<String>,
    /// `deployments` in any API group, or `deployments.apps`.
    pub resource: Option<String>,
    /// The cluster that an event of an account's log is about.
    pub cluster: Option<String>,
    /// Answered with 401 or 403, or forbidden by the authorizer.
    pub denied: bool,
    /// Any verb but `get`, `list`, `watch` and `head`.
    pub writes: bool,
    /// Leaves out the control plane's own requests and those of nodes, unless their events were recovered.
    pub clients: bool,
    pub notifications: bool,
}

impl Query {
    /// The resource, and its API group if one is named.
    fn resource_and_group(&self) -> (Option<&str>, Option<&str>) {
        let resource = self.resource.as_deref();
        resource.and_then(|text| text.split_once('.')).map_or((resource, None), |(resource, group)| (Some(resource), Some(group)))
    }
}

pub(crate) struct Filter<'a> {
    query: &'a Query,
    /// A matching line contains one needle of each list.
    needles: Vec<Vec<Needle>>,
    gap: Option<Needle>,
    verbs: Finder<'static>,
}

struct Needle {
    finder: Finder<'static>,
    marks: u128,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Fields {
    verb: String,
    user: User,
    impersonated_user: Option<User>,
    #[serde(rename = "sourceIPs")]
    source_ips: Vec<IgnoredAny>,
    object_ref: Option<ObjectRef>,
    response_status: Option<Status>,
    annotations: BTreeMap<String, Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct User {
    username: String,
    groups: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct ObjectRef {
    api_group: String,
    resource: String,
    namespace: String,
    name: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Status {
    code: u16,
}

/// What the fleet writes to prove that a cluster is ready.
const PROBED_OBJECT: [&str; 3] = ["configmaps", "kube-system", "wheelhouse-proof"];

impl Fields {
    /// The service's reports have no address either, nor has an account's count of anonymous calls.
    fn is_of_control_plane_or_node(&self) -> bool {
        let name = self.user.username.as_str();
        let is_control_plane = self.source_ips.is_empty() && name.starts_with("system:") && name != "system:anonymous";
        // An admin can sign a certificate with this name, so it hides no other object.
        let is_probe = name == "wheelhouse:proof"
            && self.object_ref.as_ref().is_some_and(|object| [&*object.resource, &*object.namespace, &*object.name] == PROBED_OBJECT);
        is_control_plane || is_probe || (name.starts_with("system:node:") && self.user.groups.iter().any(|group| group == "system:nodes"))
    }
}

impl Needle {
    fn new(needle: &str) -> Self {
        Self { finder: Finder::new(needle.as_bytes()).into_owned(), marks: marks_of(needle) }
    }
}

impl<'a> Filter<'a> {
    pub(crate) fn new(query: &'a Query) -> Self {
        let quoted = |value: &str| Value::from(value).to_string();
        let field = |key: &str, value: &str| format!("\"{key}\":{}", quoted(value));
        let fields = [
            ("verb", query.verb.as_deref()),
            ("namespace", query.namespace.as_deref()),
            ("resource", query.resource_and_group().0),
            (annotation::CLUSTER, query.cluster.as_deref()),
        ];
        let mut needles: Vec<Vec<String>> = Vec::new();
        needles.extend(query.user.as_deref().map(|user| vec![field("username", user), quoted(&format!("{}{user}", Receipt::ISSUED_BY_GROUP))]));
        needles.extend(query.group.as_deref().map(|group| vec![quoted(group)]));
        needles.extend(fields.into_iter().filter_map(|(key, value)| Some(vec![field(key, value?)])));
        needles.extend(query.denied.then(|| vec![r#""code":401"#.to_owned(), r#""code":403"#.to_owned(), quoted("forbid")]));
        needles.extend(query.notifications.then(|| vec![quoted(annotation::NOTIFICATION)]));
        Self {
            query,
            needles: needles.iter().map(|any| any.iter().map(|needle| Needle::new(needle)).collect()).collect(),
            gap: (!query.notifications).then(|| Needle::new(&quoted(annotation::GAP))),
            verbs: Finder::new(r#""verb":""#.as_bytes()),
        }
    }

    pub(crate) fn overlaps(&self, times: Times) -> bool {
        self.query.from.is_none_or(|from| from <= times.latest) && self.query.to.is_none_or(|to| times.earliest <= to)
    }

    pub(crate) fn may_match(&self, block: &Block) -> bool {
        let is_marked = |needle: &Needle| block.marks & needle.marks == needle.marks;
        self.overlaps(block.times) && (self.needles.iter().all(|any| any.iter().any(is_marked)) || self.gap.as_ref().is_some_and(is_marked))
    }

    pub(crate) fn matches(&self, time: Timestamp, line: &[u8]) -> bool {
        if !self.overlaps(Times::at(time)) {
            return false;
        }
        if self.needles.is_empty() && !self.query.writes && !self.query.clients {
            return true;
        }
        let occurs = |needle: &Needle| needle.finder.find(line).is_some();
        let is_candidate = self.needles.iter().all(|any| any.iter().any(occurs)) && (!self.query.writes || self.may_write(line));
        (is_candidate || self.gap.as_ref().is_some_and(occurs)) && serde_json::from_slice::<Fields>(line).is_ok_and(|fields| self.accepts(&fields))
    }

    fn may_write(&self, line: &[u8]) -> bool {
        let is_read = |verb: &[u8]| READS.iter().any(|read| verb.strip_prefix(read.as_bytes()).is_some_and(|rest| rest.starts_with(b"\"")));
        self.verbs.find_iter(line).any(|at| !is_read(&line[at + self.verbs.needle().len()..]))
    }

    fn accepts(&self, event: &Fields) -> bool {
        let query = self.query;
        let annotated = |key: &str| event.annotations.get(key).and_then(Value::as_str);
        let equals = |wanted: &Option<String>, found: Option<&str>| wanted.is_none() || wanted.as_deref() == found;
        let is_user = |name: &str| {
            event.user.username == name
                || event.impersonated_user.as_ref().is_some_and(|user| user.username == name)
                || event.user.groups.iter().any(|group| group.strip_prefix(Receipt::ISSUED_BY_GROUP) == Some(name))
        };
        let is_denied = event.response_status.as_ref().is_some_and(|status| matches!(status.code, 401 | 403))
            || annotated("authorization.k8s.io/decision") == Some("forbid");
        let (resource, api_group) = query.resource_and_group();
        let is_resource = |object: &ObjectRef| resource == Some(object.resource.as_str()) && api_group.is_none_or(|group| group == object.api_group);
        let meets_all = query.user.as_deref().is_none_or(is_user)
            && query.group.as_ref().is_none_or(|group| event.user.groups.contains(group))
            && equals(&query.verb, Some(event.verb.as_str()))
            && equals(&query.namespace, event.object_ref.as_ref().map(|object| object.namespace.as_str()))
            && (resource.is_none() || event.object_ref.as_ref().is_some_and(is_resource))
            && equals(&query.cluster, annotated(annotation::CLUSTER))
            && (!query.denied || is_denied)
            && (!query.writes || !READS.contains(&event.verb.as_str()))
            && (!query.clients || !event.is_of_control_plane_or_node() || annotated(annotation::RECOVERED).is_some())
            && (!query.notifications || annotated(annotation::NOTIFICATION).is_some());
        meets_all || (self.gap.is_some() && annotated(annotation::GAP).is_some())
    }
}

/// Adds the sequence as the last annotation. A line that is not a JSON object stays as it is.
pub(crate) fn with_sequence(line: &[u8], sequence: u64) -> Vec<u8> {
    #[derive(Deserialize)]
    struct Annotated<'a> {
        #[serde(borrow, default)]
        annotations: Option<&'a RawValue>,
    }

    // Invalid UTF-8 must not make a whole page unreadable.
    let line = std::str::from_utf8(line).map_or_else(|_| String::from_utf8_lossy(line), Cow::Borrowed);
    let line = line.trim();
    let entry = format!("\"{}\":\"{sequence}\"", annotation::SEQUENCE);
    let (object, added) = match serde_json::from_str::<Annotated<'_>>(line).map(|event| event.annotations) {
        Ok(Some(annotations)) => (annotations.get(), entry),
        Ok(None) => (line, format!("\"annotations\":{{{entry}}}")),
        Err(_) => return line.into(),
    };
    let Some(members) = object.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) else { return line.into() };
    let (before, after) = line.split_at(object.as_ptr().addr() - line.as_ptr().addr() + object.len() - 1);
    [before, if members.trim().is_empty() { "" } else { "," }, added.as_str(), after].concat().into_bytes()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::Event;

    #[test]
    fn sequence_goes_into_the_events_own_annotations_wherever_they_are() {
        let annotated = |line: &str| String::from_utf8(with_sequence(line.as_bytes(), 7)).unwrap().replace(annotation::SEQUENCE, "n");
        assert_eq!(annotated("{}\n"), r#"{"annotations":{"n":"7"}}"#);
        assert_eq!(annotated(r#"{"body":{"annotations":{}}}"#), r#"{"body":{"annotations":{}},"annotations":{"n":"7"}}"#);
        assert_eq!(annotated(r#"{"annotations":{"a":"}"},"verb":"get"}"#), r#"{"annotations":{"a":"}","n":"7"},"verb":"get"}"#);
        assert_eq!([annotated("not JSON"), annotated("[]")], ["not JSON", "[]"]);
    }

    /// Each event's time is its index, in seconds.
    fn matching(events: &[Value], query: &Query) -> Vec<usize> {
        let filter = Filter::new(query);
        let matches = |number: &usize| {
            let event = Event { time: Timestamp::from_secs(*number as i64), line: events[*number].to_string().into_bytes() };
            filter.may_match(&Block::of(std::slice::from_ref(&event))[0]) && filter.matches(event.time, &event.line)
        };
        (0..events.len()).filter(matches).collect()
    }

    #[test]
    fn a_resource_may_name_its_group() {
        let events = ["apps", "example.com"].map(|group| json!({"objectRef": {"resource": "deployments", "apiGroup": group}}));
        let found = |resource: &str| matching(&events, &Query { resource: Some(resource.to_owned()), ..Query::default() });
        assert_eq!(["deployments", "deployments.apps", "deployments.example.com", "pods.apps"].map(found), [vec![0, 1], vec![0], vec![1], vec![]]);
    }

    #[test]
    fn clients_leaves_out_only_the_control_plane_and_nodes() {
        let node = json!({"username": "system:node:a", "groups": ["system:nodes"]});
        let controller = json!({"username": "system:serviceaccount:kube-system:job-controller"});
        let probe = |name: &str| {
            let object = json!({"resource": "configmaps", "namespace": "kube-system", "name": name});
            json!({"user": {"username": "wheelhouse:proof"}, "sourceIPs": ["10.0.0.1"], "objectRef": object})
        };
        let events = [
            json!({"user": controller, "requestObject": {"sourceIPs": ["10.0.0.1"]}}),
            json!({"user": node, "sourceIPs": ["10.0.0.1"]}),
            json!({"user": controller, "sourceIPs": ["10.0.0.1"]}),
            json!({"user": {"username": "ann"}, "impersonatedUser": node, "sourceIPs": ["10.0.0.1"]}),
            json!({"user": node, "annotations": {(annotation::RECOVERED): "true"}}),
            json!({"user": {"username": "wheelhouse:service"}, "annotations": {(annotation::GAP): "true"}}),
            json!({"user": {"username": "system:anonymous"}, "verb": "flood"}),
            probe("wheelhouse-proof"),
            probe("coredns"),
        ];
        assert_eq!(matching(&events, &Query { clients: true, ..Query::default() }), [2, 3, 4, 5, 6, 8]);
    }

    #[test]
    fn each_condition_selects_its_events_and_is_not_fooled_by_a_body() {
        let odd = "a \"quoted\", {long} name ".repeat(5);
        let events = [
            json!({"verb": "get", "user": {"username": "ann"}, "objectRef": {"resource": "pods", "namespace": "shop"}}),
            json!({"verb": "delete", "user": {"username": odd, "groups": ["wheelhouse:issued-by:ann", "ops"]}, "responseStatus": {"code": 403}}),
            json!({"verb": "list", "impersonatedUser": {"username": "ann"}, "annotations": {"authorization.k8s.io/decision": "forbid"}}),
            json!({"verb": "get", "requestObject": {"username": "ann", "verb": "delete", "code": 401, (annotation::GAP): "true"}}),
            json!({"verb": "notify", "annotations": {(annotation::NOTIFICATION): "ClusterDown", (annotation::CLUSTER): "shop"}}),
            json!({"verb": "gap", "annotations": {(annotation::GAP): "true"}}),
        ];
        let found = |query: Query| matching(&events, &query);
        let (all, some) = (Query::default, |value: &str| Some(value.to_owned()));
        assert_eq!(found(all()), [0, 1, 2, 3, 4, 5]);
        assert_eq!(found(Query { from: Some(Timestamp::from_secs(1)), to: Some(Timestamp::from_secs(2)), ..all() }), [1, 2]);
        assert_eq!(found(Query { user: some("ann"), ..all() }), [0, 1, 2, 5]);
        assert_eq!(found(Query { user: some(&odd), group: some("ops"), verb: some("delete"), ..all() }), [1, 5]);
        assert_eq!(found(Query { namespace: some("shop"), resource: some("pods"), ..all() }), [0, 5]);
        assert_eq!(found(Query { denied: true, ..all() }), [1, 2, 5]);
        assert_eq!(found(Query { writes: true, ..all() }), [1, 4, 5]);
        assert_eq!(found(Query { notifications: true, cluster: some("shop"), ..all() }), [4]);
    }
}
