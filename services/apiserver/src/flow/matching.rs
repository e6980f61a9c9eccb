//! The rules of a FlowSchema. Every request is compared with most of them, so they are read from their object once.

use serde_json::Value;
use wheelhouse_access::User;

use crate::request::path::RequestInfo;

/// An entry of `spec.rules`: one of its subjects and one of its targets must match.
#[derive(Clone, Debug, PartialEq)]
pub struct Rule {
    subjects: Vec<Subject>,
    resources: Vec<ResourceRule>,
    paths: Vec<PathRule>,
}

/// A name may be `*`.
#[derive(Clone, Debug, PartialEq)]
enum Subject {
    User(String),
    Group(String),
    ServiceAccount { namespace: String, name: String },
}

#[derive(Clone, Debug, PartialEq)]
struct ResourceRule {
    verbs: Vec<String>,
    groups: Vec<String>,
    resources: Vec<String>,
    namespaces: Vec<String>,
    cluster_scope: bool,
}

#[derive(Clone, Debug, PartialEq)]
struct PathRule {
    verbs: Vec<String>,
    urls: Vec<String>,
}

impl Rule {
    pub fn read_all(rules: &Value) -> Vec<Self> {
        let resource = |rule: &Value| ResourceRule {
            verbs: words(&rule["verbs"]),
            groups: words(&rule["apiGroups"]),
            resources: words(&rule["resources"]),
            namespaces: words(&rule["namespaces"]),
            cluster_scope: rule["clusterScope"] == true,
        };
        let path = |rule: &Value| PathRule { verbs: words(&rule["verbs"]), urls: words(&rule["nonResourceURLs"]) };
        let read = |rule: &Value| Self {
            subjects: each(&rule["subjects"]).filter_map(Subject::read).collect(),
            resources: each(&rule["resourceRules"]).map(resource).collect(),
            paths: each(&rule["nonResourceRules"]).map(path).collect(),
        };
        each(rules).map(read).collect()
    }

    pub fn matches(&self, user: &User, info: &RequestInfo) -> bool {
        if !self.subjects.iter().any(|subject| subject.matches(user)) {
            return false;
        }
        if info.is_resource {
            return self.resources.iter().any(|rule| rule.matches(info));
        }
        self.paths.iter().any(|rule| holds(&rule.verbs, &info.verb) && rule.urls.iter().any(|url| is_url(url, &info.path)))
    }
}

impl Subject {
    fn read(subject: &Value) -> Option<Self> {
        let text = |part: &str, field: &str| subject[part][field].as_str().map(str::to_owned);
        let name = |part: &str| text(part, "name").unwrap_or_default();
        match subject["kind"].as_str()? {
            "User" => Some(Self::User(name("user"))),
            "Group" => Some(Self::Group(name("group"))),
            "ServiceAccount" => Some(Self::ServiceAccount { namespace: text("serviceAccount", "namespace")?, name: name("serviceAccount") }),
            _ => None,
        }
    }

    fn matches(&self, user: &User) -> bool {
        match self {
            Self::User(name) => name == "*" || *name == user.name,
            Self::Group(name) => name == "*" || user.in_group(name),
            Self::ServiceAccount { namespace, name } => {
                let account = user.name.strip_prefix("system:serviceaccount:").and_then(|rest| rest.split_once(':'));
                account.is_some_and(|(of, account)| namespace == of && (name == "*" || name == account))
            }
        }
    }
}

impl ResourceRule {
    fn matches(&self, info: &RequestInfo) -> bool {
        let is_resource = |entry: &String| match entry.strip_prefix(&info.resource) {
            Some(rest) if info.subresource.is_empty() => rest.is_empty(),
            Some(rest) => rest.strip_prefix('/') == Some(&info.subresource),
            None => false,
        };
        let place = if info.namespace.is_empty() { self.cluster_scope } else { holds(&self.namespaces, &info.namespace) };
        place
            && holds(&self.verbs, &info.verb)
            && holds(&self.groups, &info.group)
            && self.resources.iter().any(|entry| entry == "*" || is_resource(entry))
    }
}

fn each(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn words(list: &Value) -> Vec<String> {
    each(list).filter_map(Value::as_str).map(str::to_owned).collect()
}

/// Whether a list has the word or `*`.
fn holds(list: &[String], word: &str) -> bool {
    list.iter().any(|entry| entry == word || entry == "*")
}

/// A path, or everything below one that ends in `/*`.
fn is_url(rule: &str, path: &str) -> bool {
    let prefix = rule.strip_suffix('*').unwrap_or(rule);
    rule == "*" || rule == path || path.strip_prefix(prefix.trim_end_matches('/')).is_some_and(|rest| rest.starts_with('/'))
}
