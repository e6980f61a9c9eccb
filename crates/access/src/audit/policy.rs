//! Kubernetes' audit `Policy` (`audit.k8s.io/v1`): which requests get events, at which stages, and with which bodies.
//!
//! Matching and validation follow `k8s.io/apiserver`. One thing is stricter: an unknown field is an error. kube-apiserver only logs it, and a rule
//! with `level: None` and a misspelled `users` would then match every request.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_meta::validation::dns1123_subdomain;

use super::{API_VERSION, Stage};
use crate::attributes::{Attributes, Target};

const LEVELS: [(&str, Level); 4] =
    [("None", Level::None), ("Metadata", Level::Metadata), ("Request", Level::Request), ("RequestResponse", Level::RequestResponse)];

/// In the order of [`EventStage`].
const STAGES: [&str; 4] = ["RequestReceived", "ResponseStarted", "ResponseComplete", "Panic"];

/// How much of a request its events hold.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Level {
    None,
    #[default]
    Metadata,
    /// Also the request's body.
    Request,
    /// Both bodies.
    RequestResponse,
}

/// Every stage that an event can have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum EventStage {
    RequestReceived,
    /// The headers of a long-running response were sent.
    ResponseStarted,
    #[default]
    ResponseComplete,
    Panic,
}

impl From<Stage> for EventStage {
    fn from(stage: Stage) -> Self {
        match stage {
            Stage::ResponseStarted => Self::ResponseStarted,
            Stage::ResponseComplete => Self::ResponseComplete,
            Stage::Panic => Self::Panic,
        }
    }
}

/// What a policy asks for one request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Verdict {
    pub level: Level,
    pub omit_managed_fields: bool,
    /// By [`EventStage`].
    omitted: [bool; 4],
}

impl Verdict {
    /// No event at any stage.
    pub const NONE: Self = Self { level: Level::None, omit_managed_fields: false, omitted: [true; 4] };

    pub fn records(self, stage: EventStage) -> bool {
        self.level != Level::None && !self.omitted[stage as usize]
    }

    /// The verdict for a request that no policy may hide: at least its metadata, at every stage that has an outcome.
    #[must_use]
    pub fn unhidden(self) -> Self {
        Self { level: self.level.max(Level::Metadata), omitted: [!self.records(EventStage::RequestReceived), false, false, false], ..self }
    }
}

/// A valid policy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Policy {
    rules: Vec<(Rule, Verdict)>,
}

/// Lists every problem, each with the path of its field.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid audit policy: {0}")]
pub struct PolicyError(String);

#[derive(Clone, Debug, PartialEq, Eq)]
struct Rule {
    users: Vec<String>,
    user_groups: Vec<String>,
    verbs: Vec<String>,
    resources: Vec<GroupResources>,
    namespaces: Vec<String>,
    paths: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct GroupResources {
    group: String,
    resources: Vec<String>,
    names: Vec<String>,
}

impl Default for Policy {
    fn default() -> Self {
        Self::parse(&Self::default_document()).expect("a test parses the default policy")
    }
}

impl Policy {
    /// The longest policy, as compact JSON.
    pub const MAX_BYTES: usize = 16 * 1024;

    /// The policy of a cluster that has none of its own.
    pub fn default_document() -> Value {
        let quiet = ["/api*", "/healthz*", "/livez*", "/metrics*", "/openapi*", "/readyz*", "/version*"];
        json!({
            "apiVersion": API_VERSION,
            "kind": "Policy",
            "omitStages": ["RequestReceived"],
            "rules": [
                {"level": "None", "verbs": ["get", "update", "patch"], "resources": [{"group": "coordination.k8s.io", "resources": ["leases"]}]},
                {"level": "None", "verbs": ["get", "head"], "nonResourceURLs": quiet},
                {"level": "Metadata"},
            ],
        })
    }

    pub fn parse(document: &Value) -> Result<Self, PolicyError> {
        if !document.is_object() {
            return Err(PolicyError(format!("expected an object with apiVersion {API_VERSION} and kind Policy")));
        }
        let bytes = document.to_string().len();
        if bytes > Self::MAX_BYTES {
            return Err(PolicyError(format!("it has {bytes} bytes as JSON, and the limit is {}", Self::MAX_BYTES)));
        }
        let mut reader = Reader(ErrorList::new());
        let policy = reader.policy(document);
        if reader.0.is_empty() { Ok(policy) } else { Err(PolicyError(reader.0.aggregate())) }
    }

    /// The first matching rule decides. `attributes` carry the authenticated user, not an impersonated one.
    pub fn evaluate(&self, attributes: &Attributes<'_>) -> Verdict {
        self.rules.iter().find(|(rule, _)| rule.matches(attributes)).map_or(Verdict::NONE, |(_, verdict)| *verdict)
    }
}

impl Rule {
    fn matches(&self, attributes: &Attributes<'_>) -> bool {
        let user = attributes.user;
        let in_groups = self.user_groups.is_empty() || self.user_groups.iter().any(|group| user.in_group(group));
        if !(in_groups && admits(&self.users, &user.name) && admits(&self.verbs, attributes.verb)) {
            return false;
        }
        match attributes.target {
            Target::Resource { group, resource, subresource, namespace, name, .. } => {
                let names_it = |entry: &GroupResources| entry.matches(group, resource, subresource, name);
                self.paths.is_empty() && admits(&self.namespaces, namespace) && (self.resources.is_empty() || self.resources.iter().any(names_it))
            }
            Target::Path(path) => {
                let names_it = |pattern: &String| pattern.strip_suffix('*').map_or(pattern == path, |prefix| path.starts_with(prefix));
                self.namespaces.is_empty() && self.resources.is_empty() && (self.paths.is_empty() || self.paths.iter().any(names_it))
            }
        }
    }
}

impl GroupResources {
    fn matches(&self, group: &str, resource: &str, subresource: &str, name: &str) -> bool {
        let names_it = |pattern: &String| match pattern.split_once('/') {
            None => pattern == "*" || (pattern == resource && subresource.is_empty()),
            // As in Kubernetes, `pods/*` includes `pods` itself.
            Some((parent, "*")) if parent == resource => true,
            Some((parent, child)) => !subresource.is_empty() && child == subresource && (parent == "*" || parent == resource),
        };
        (self.group == group || self.group == "*") && admits(&self.names, name) && (self.resources.is_empty() || self.resources.iter().any(names_it))
    }
}

/// An empty list admits every value.
fn admits(list: &[String], value: &str) -> bool {
    list.is_empty() || list.iter().any(|item| item == value)
}

/// Reads a document and collects its errors. `null` counts as absent.
struct Reader(ErrorList);

impl Reader {
    fn policy(&mut self, document: &Value) -> Policy {
        let root = Path::root();
        self.object(document, &root, &["apiVersion", "kind", "metadata", "rules", "omitStages", "omitManagedFields"]);
        for (field, expected) in [("apiVersion", API_VERSION), ("kind", "Policy")] {
            match self.string(&document[field], &Path::new(field)) {
                "" => self.0.push(FieldError::required(&Path::new(field), format!("must be {expected}"))),
                found if found != expected => self.0.push(FieldError::not_supported(&Path::new(field), found, &[expected])),
                _ => {}
            }
        }
        let inherited = self.omissions(document, &root, Verdict { omitted: [false; 4], ..Verdict::NONE });
        let path = Path::new("rules");
        let rules = self.list(&document["rules"], &path);
        if rules.is_empty() {
            self.0.push(FieldError::required(&path, "a policy needs at least one rule"));
        }
        Policy { rules: rules.iter().enumerate().map(|(index, rule)| self.rule(rule, &path.index(index), inherited)).collect() }
    }

    fn rule(&mut self, rule: &Value, path: &Path<'_>, inherited: Verdict) -> (Rule, Verdict) {
        let fields = ["level", "users", "userGroups", "verbs", "resources", "namespaces", "nonResourceURLs", "omitStages", "omitManagedFields"];
        self.object(rule, path, &fields);
        let level = self.level(&rule["level"], &path.child("level"));
        let [users, user_groups, verbs, namespaces, paths] =
            ["users", "userGroups", "verbs", "namespaces", "nonResourceURLs"].map(|field| self.strings(&rule[field], &path.child(field)));
        let (of_paths, of_resources) = (path.child("nonResourceURLs"), path.child("resources"));
        for (index, url) in paths.iter().enumerate().filter(|(_, url)| *url != "*") {
            let mut refuse = |why: &str| self.0.push(FieldError::invalid(&of_paths.index(index), url.as_str(), why));
            if !url.starts_with('/') {
                refuse("non-resource URL rules must begin with a '/' character");
            }
            if url.strip_suffix('*').unwrap_or(url).contains('*') {
                refuse("non-resource URL wildcards '*' must be the final character of the rule");
            }
        }
        let entries = self.list(&rule["resources"], &of_resources);
        let resources: Vec<_> = entries.iter().enumerate().map(|(index, entry)| self.resources(entry, &of_resources.index(index))).collect();
        let verdict = self.omissions(rule, path, Verdict { level, ..inherited });
        if !(paths.is_empty() || (resources.is_empty() && namespaces.is_empty())) {
            self.0.push(FieldError::invalid(
                &of_paths,
                &rule["nonResourceURLs"],
                "rules cannot apply to both regular resources and non-resource URLs",
            ));
        }
        (Rule { users, user_groups, verbs, resources, namespaces, paths }, verdict)
    }

    fn level(&mut self, value: &Value, path: &Path<'_>) -> Level {
        let name = self.string(value, path);
        if let Some((_, level)) = LEVELS.into_iter().find(|(known, _)| *known == name) {
            return level;
        }
        self.0.push(match name {
            "" => FieldError::required(path, ""),
            _ => FieldError::not_supported(path, name, &LEVELS.map(|(known, _)| known)),
        });
        Level::None
    }

    fn resources(&mut self, entry: &Value, path: &Path<'_>) -> GroupResources {
        self.object(entry, path, &["group", "resources", "resourceNames"]);
        let group = self.string(&entry["group"], &path.child("group"));
        let problems = if matches!(group, "" | "*") { Vec::new() } else { dns1123_subdomain(group) };
        if !problems.is_empty() {
            self.0.push(FieldError::invalid(&path.child("group"), group, problems.join(",")));
        }
        let [resources, names] = ["resources", "resourceNames"].map(|field| self.strings(&entry[field], &path.child(field)));
        if resources.is_empty() && !names.is_empty() {
            let why = "using resourceNames requires at least one resource";
            self.0.push(FieldError::invalid(&path.child("resourceNames"), &entry["resourceNames"], why));
        }
        GroupResources { group: group.to_owned(), resources, names }
    }

    /// A rule adds to the policy's `omitStages`, and overrides its `omitManagedFields`.
    fn omissions(&mut self, parent: &Value, path: &Path<'_>, mut verdict: Verdict) -> Verdict {
        let of_stages = path.child("omitStages");
        for (index, stage) in self.strings(&parent["omitStages"], &of_stages).iter().enumerate() {
            match STAGES.iter().position(|known| known == stage) {
                Some(position) => verdict.omitted[position] = true,
                None => self.0.push(FieldError::invalid(&of_stages.index(index), stage.as_str(), format!("allowed stages are {}", STAGES.join(",")))),
            }
        }
        match &parent["omitManagedFields"] {
            Value::Null => {}
            Value::Bool(omit) => verdict.omit_managed_fields = *omit,
            other => self.0.push(FieldError::invalid(&path.child("omitManagedFields"), other, "must be true or false")),
        }
        verdict
    }

    fn object(&mut self, value: &Value, path: &Path<'_>, known: &[&str]) {
        let Some(fields) = value.as_object() else { return self.0.push(FieldError::invalid(path, value, "must be an object")) };
        for field in fields.keys().filter(|field| !known.contains(&field.as_str())) {
            self.0.push(FieldError::forbidden(&path.child(field), format!("unknown field; expected one of {}", known.join(", "))));
        }
    }

    fn list<'v>(&mut self, value: &'v Value, path: &Path<'_>) -> &'v [Value] {
        if !(value.is_array() || value.is_null()) {
            self.0.push(FieldError::invalid(path, value, "must be a list"));
        }
        value.as_array().map(Vec::as_slice).unwrap_or_default()
    }

    fn string<'v>(&mut self, value: &'v Value, path: &Path<'_>) -> &'v str {
        if !(value.is_string() || value.is_null()) {
            self.0.push(FieldError::invalid(path, value, "must be a string"));
        }
        value.as_str().unwrap_or_default()
    }

    fn strings(&mut self, value: &Value, path: &Path<'_>) -> Vec<String> {
        self.list(value, path).iter().enumerate().map(|(index, item)| self.string(item, &path.index(index)).to_owned()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::user::User;

    fn document(rules: Value) -> Value {
        json!({"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": rules})
    }

    /// `what` is a path, or `group resource subresource namespace name` with `-` for an empty part.
    fn evaluate(policy: &Policy, verb: &str, what: &str) -> Verdict {
        let user = User { name: "jane".into(), groups: vec!["dev".into()], ..User::default() };
        let parts: Vec<&str> = what.split(' ').map(|part| if part == "-" { "" } else { part }).collect();
        let target = match parts[..] {
            [group, resource, subresource, namespace, name] => Target::Resource { group, version: "v1", resource, subresource, namespace, name },
            _ => Target::Path(what),
        };
        policy.evaluate(&Attributes::new(&user, verb, target))
    }

    #[test]
    fn rules_match_as_in_kubernetes() {
        let targets = ["- pods - shop web", "- pods log shop web", "apps deployments scale ops api", "- nodes - - a", "/logs/a", "/logs"];
        let core = |resource: &str| json!({"resources": [{"resources": [resource]}]});
        for (mut rule, expected) in [
            (json!({}), "111111"),
            (json!({"users": ["jane"], "userGroups": ["ops", "dev"], "verbs": ["get"]}), "111111"),
            (json!({"users": ["*"]}), "000000"),
            (json!({"userGroups": ["ops"]}), "000000"),
            (json!({"verbs": ["*"]}), "000000"),
            (json!({"namespaces": ["shop"]}), "110000"),
            (json!({"namespaces": [""]}), "000100"),
            (json!({"resources": [{"group": "apps"}]}), "001000"),
            (json!({"resources": [{"group": "*", "resources": ["*/scale", "*/log"]}]}), "011000"),
            (json!({"resources": [{"resources": ["*"], "resourceNames": ["a"]}]}), "000100"),
            (core("pods"), "100000"),
            (core("pods/log"), "010000"),
            (core("pods/*"), "110000"),
            (core("*"), "110100"),
            (core("*/*"), "000000"),
            (json!({"nonResourceURLs": ["*"]}), "000011"),
            (json!({"nonResourceURLs": ["/logs/*"]}), "000010"),
            (json!({"nonResourceURLs": ["/logs"]}), "000001"),
        ] {
            rule["level"] = json!("Request");
            let policy = Policy::parse(&document(json!([rule]))).unwrap();
            let found: String = targets.iter().map(|what| if evaluate(&policy, "get", what).level == Level::Request { '1' } else { '0' }).collect();
            assert_eq!(found, expected, "{rule}");
        }
    }

    #[test]
    fn first_rule_wins_adds_omitted_stages_and_overrides_managed_fields() {
        let mut document =
            document(json!([{"level": "Request", "verbs": ["get"], "omitStages": ["Panic"], "omitManagedFields": false}, {"level": "Metadata"}]));
        document["omitStages"] = json!(["RequestReceived"]);
        document["omitManagedFields"] = json!(true);
        let policy = Policy::parse(&document).unwrap();
        let first = Verdict { level: Level::Request, omit_managed_fields: false, omitted: [true, false, false, true] };
        let second = Verdict { level: Level::Metadata, omit_managed_fields: true, omitted: [true, false, false, false] };
        assert_eq!((evaluate(&policy, "get", "/"), evaluate(&policy, "put", "/")), (first, second));
        assert!(Verdict::NONE.unhidden().records(EventStage::ResponseComplete) && !Verdict::NONE.unhidden().records(EventStage::RequestReceived));
    }

    #[test]
    fn default_policy_leaves_out_only_noise() {
        let lease = "coordination.k8s.io leases - kube-node-lease a";
        let records = |verb, what| evaluate(&Policy::default(), verb, what).records(EventStage::ResponseComplete);
        assert!(!records("update", lease) && !records("get", "/apis/apps/v1") && !records("get", "/readyz") && !records("get", "/metrics"));
        assert!(records("delete", lease) && records("list", "- secrets - - -") && records("get", "/wheelhouse/backup/export"));
    }

    #[test]
    fn errors_name_the_rule_and_the_field() {
        for (rule, expected) in [
            (json!({}), "rules[1].level: Required value"),
            (json!({"level": "All"}), "rules[1].level: Unsupported value"),
            (json!({"level": "None", "user": ["a"]}), "rules[1].user: Forbidden: unknown field"),
            (json!({"level": "None", "users": "a"}), "must be a list"),
            (json!({"level": "None", "omitStages": ["Done"]}), "rules[1].omitStages[0]: Invalid value"),
            (json!({"level": "None", "nonResourceURLs": ["logs"]}), "must begin with a '/'"),
            (json!({"level": "None", "nonResourceURLs": ["/*/a"]}), "must be the final character"),
            (json!({"level": "None", "nonResourceURLs": ["/a"], "namespaces": ["a"]}), "cannot apply to both"),
            (json!({"level": "None", "resources": [{"group": "apps/v1"}]}), "rules[1].resources[0].group: Invalid value"),
            (json!({"level": "None", "resources": [{"resourceNames": ["a"]}]}), "requires at least one resource"),
            (json!({"level": "None", "users": ["a".repeat(Policy::MAX_BYTES)]}), "the limit is 16384"),
        ] {
            let error = Policy::parse(&document(json!([{"level": "None"}, rule]))).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
        assert!(Policy::parse(&document(json!([]))).unwrap_err().to_string().contains("at least one rule"));
        assert!(Policy::parse(&json!({"rules": [{"level": "None"}]})).unwrap_err().to_string().contains("apiVersion: Required value"));
    }
}
