//! FlowSchemas: which priority level a request belongs to, and which flow within it.

use serde_json::Value;
use wheelhouse_access::User;

use super::matching::Rule;
use crate::request::path::RequestInfo;

/// Its precedence comes last; it exists even if its object does not.
const CATCH_ALL: &str = "catch-all";

#[derive(Clone, Debug, PartialEq)]
pub struct Schema {
    pub name: String,
    pub uid: String,
    pub level: String,
    precedence: i64,
    distinguisher: Distinguisher,
    rules: Vec<Rule>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Distinguisher {
    None,
    User,
    Namespace,
}

impl Schema {
    pub fn read(name: &str, object: &Value) -> Self {
        let spec = &object["spec"];
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        Self {
            name: name.to_owned(),
            uid: text(&object["metadata"]["uid"]),
            level: text(&spec["priorityLevelConfiguration"]["name"]),
            precedence: spec["matchingPrecedence"].as_i64().unwrap_or(1000),
            distinguisher: match spec["distinguisherMethod"]["type"].as_str() {
                Some("ByUser") => Distinguisher::User,
                Some("ByNamespace") => Distinguisher::Namespace,
                _ => Distinguisher::None,
            },
            rules: Rule::read_all(&spec["rules"]),
        }
    }

    pub fn catch_all() -> Self {
        Self {
            name: CATCH_ALL.into(),
            uid: String::new(),
            level: CATCH_ALL.into(),
            precedence: i64::MAX,
            distinguisher: Distinguisher::User,
            rules: Vec::new(),
        }
    }

    /// The schema of the cluster's masters, in case its object is missing.
    pub fn exempt() -> Self {
        Self { name: "exempt".into(), level: "exempt".into(), precedence: 1, distinguisher: Distinguisher::None, ..Self::catch_all() }
    }

    /// Lower comes first; ties by name.
    pub fn order(&self) -> (i64, &str) {
        (self.precedence, &self.name)
    }

    pub fn matches(&self, user: &User, info: &RequestInfo) -> bool {
        self.rules.iter().any(|rule| rule.matches(user, info))
    }

    /// What tells this request's flow from the others of the schema.
    pub fn distinguish<'a>(&self, user: &'a User, info: &'a RequestInfo) -> &'a str {
        match self.distinguisher {
            Distinguisher::None => "",
            Distinguisher::User => &user.name,
            Distinguisher::Namespace => &info.namespace,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::query::Query;
    use http::Method;
    use serde_json::json;

    fn request(method: &Method, path: &str) -> RequestInfo {
        RequestInfo::parse(method, path, &Query::parse(""))
    }

    #[test]
    fn rules_speak_of_subjects_and_targets() {
        let rule = json!({
            "subjects": [{"kind": "ServiceAccount", "serviceAccount": {"name": "*", "namespace": "kube-system"}}, {"kind": "User", "user": {"name": "jane"}}],
            "resourceRules": [{"verbs": ["get", "update"], "apiGroups": ["coordination.k8s.io"], "resources": ["leases"], "namespaces": ["*"]}],
            "nonResourceRules": [{"verbs": ["*"], "nonResourceURLs": ["/healthz", "/x/*"]}],
        });
        let schema = Schema::read("s", &json!({"spec": {"rules": [rule], "distinguisherMethod": {"type": "ByNamespace"}}}));
        let user = |name: &str| User { name: name.into(), ..User::default() };
        let (bot, jane) = (user("system:serviceaccount:kube-system:bot"), user("jane"));
        let lease = request(&Method::GET, "/apis/coordination.k8s.io/v1/namespaces/a/leases/l");
        assert!(schema.matches(&bot, &lease) && schema.matches(&jane, &lease));
        assert_eq!(schema.distinguish(&bot, &lease), "a");
        assert!(!schema.matches(&user("system:serviceaccount:kube-systemx:bot"), &lease));
        assert!(!schema.matches(&jane, &request(&Method::DELETE, "/apis/coordination.k8s.io/v1/namespaces/a/leases/l")));
        assert!(!schema.matches(&jane, &request(&Method::GET, "/apis/coordination.k8s.io/v1/leases")), "no cluster scope");
        for (path, matches) in [("/healthz", true), ("/healthz/etcd", true), ("/x/y", true), ("/xy", false), ("/metrics", false)] {
            assert_eq!(schema.matches(&jane, &request(&Method::GET, path)), matches, "{path}");
        }
    }
}
