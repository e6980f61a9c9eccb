//! Kubernetes' authorization library: what whoever sent the request, or a service account, may do.
//!
//! ```text
//! authorizer.group('apps').resource('deployments').namespace('n').check('create').allowed()
//!            '---------- the question is put together ---------'  '- it is asked -'
//! ```

use std::sync::Arc;

use wheelhouse_meta::validation;

use crate::error::EvalError;
use crate::value::Value;

/// What one question costs; upstream's, so that an expression can ask two.
pub const QUESTION_COST: usize = 350_000;

/// Knows who may do what.
pub trait Authorizer: Sync {
    fn decide(&self, question: &Question) -> Ruling;
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    /// Namespace and name; `None` asks about whoever sent the request.
    pub service_account: Option<(String, String)>,
    pub verb: String,
    pub target: Target,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    Path(String),
    Resource(Resource),
}

/// Empty texts are not set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Resource {
    pub group: String,
    pub resource: String,
    pub subresource: String,
    pub namespace: String,
    pub name: String,
    pub field_selector: String,
    pub label_selector: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ruling {
    pub allowed: bool,
    pub reason: String,
}

/// A question on its way to an answer.
#[derive(Clone, Debug)]
pub struct Asking<'a> {
    authorizer: Handle<'a>,
    service_account: Option<(String, String)>,
    step: Step,
}

#[derive(Clone, Debug)]
enum Step {
    /// With what the request itself is about, which is a question to begin with.
    Authorizer(Option<Resource>),
    Group(String),
    Target(Target),
    Ruling(Ruling),
}

#[derive(Clone, Copy, derive_more::Debug)]
#[debug("Authorizer")]
struct Handle<'a>(&'a dyn Authorizer);

impl<'a> Value<'a> {
    /// The variable `authorizer`. `request` is what `authorizer.requestResource` asks about.
    pub fn authorizer(authorizer: &'a dyn Authorizer, request: Resource) -> Self {
        Asking { authorizer: Handle(authorizer), service_account: None, step: Step::Authorizer(Some(request)) }.into()
    }
}

impl<'a> From<Asking<'a>> for Value<'a> {
    fn from(asking: Asking<'a>) -> Self {
        Value::Asking(Arc::new(asking))
    }
}

impl<'a> Asking<'a> {
    pub fn type_name(&self) -> &'static str {
        match self.step {
            Step::Authorizer(_) => "kubernetes.authorization.Authorizer",
            Step::Group(_) => "kubernetes.authorization.GroupCheck",
            Step::Target(Target::Path(_)) => "kubernetes.authorization.PathCheck",
            Step::Target(Target::Resource(_)) => "kubernetes.authorization.ResourceCheck",
            Step::Ruling(_) => "kubernetes.authorization.Decision",
        }
    }

    /// `authorizer.requestResource`, the only field there is.
    pub fn field(&self, name: &str) -> Option<Value<'a>> {
        match &self.step {
            Step::Authorizer(Some(request)) if name == "requestResource" => Some(self.then(Step::Target(Target::Resource(request.clone())))),
            _ => None,
        }
    }

    /// The bytes of string data that each step copies.
    pub(crate) fn byte_len(&self) -> usize {
        match &self.step {
            Step::Authorizer(_) => 0,
            Step::Group(text) | Step::Target(Target::Path(text)) | Step::Ruling(Ruling { reason: text, .. }) => text.len(),
            Step::Target(Target::Resource(Resource { group, resource, subresource, namespace, name, field_selector, label_selector })) => {
                [group, resource, subresource, namespace, name, field_selector, label_selector].into_iter().map(String::len).sum()
            }
        }
    }

    fn then(&self, step: Step) -> Value<'a> {
        Self { step, ..self.clone() }.into()
    }

    pub fn call(&self, name: &str, args: &[Value<'a>]) -> Result<Value<'a>, EvalError> {
        let texts: Vec<&str> = args.iter().map(Value::str).collect::<Result<_, _>>()?;
        let needed = |what: &str, text: &str| {
            if text.trim().is_empty() { Err(EvalError::Conversion(format!("{what} must not be empty"))) } else { Ok(text.to_owned()) }
        };
        match (&self.step, name, texts.as_slice()) {
            (Step::Authorizer(_), "path", [path]) => Ok(self.then(Step::Target(Target::Path(needed("path", path)?)))),
            (Step::Authorizer(_), "group", [group]) => Ok(self.then(Step::Group((*group).to_owned()))),
            (Step::Authorizer(_), "serviceAccount", [namespace, name]) => self.as_service_account(namespace, name),
            (Step::Group(group), "resource", [resource]) => {
                let resource = Resource { group: group.clone(), resource: needed("resource", resource)?, ..Resource::default() };
                Ok(self.then(Step::Target(Target::Resource(resource))))
            }
            (Step::Target(target), "check", [verb]) => {
                let question = Question { service_account: self.service_account.clone(), verb: (*verb).to_owned(), target: target.clone() };
                Ok(self.then(Step::Ruling(self.authorizer.0.decide(&question))))
            }
            (Step::Target(Target::Resource(resource)), name, [text]) => {
                let mut resource = resource.clone();
                let part = match name {
                    "subresource" => &mut resource.subresource,
                    "namespace" => &mut resource.namespace,
                    "name" => &mut resource.name,
                    "fieldSelector" => &mut resource.field_selector,
                    "labelSelector" => &mut resource.label_selector,
                    _ => return Err(EvalError::NoOverload),
                };
                (*text).clone_into(part);
                Ok(self.then(Step::Target(Target::Resource(resource))))
            }
            (Step::Ruling(ruling), "allowed", []) => Ok(Value::Bool(ruling.allowed)),
            (Step::Ruling(ruling), "reason", []) => Ok(Value::text(ruling.reason.as_str())),
            // Our authorizers have an answer to everything.
            (Step::Ruling(_), "errored", []) => Ok(Value::Bool(false)),
            (Step::Ruling(_), "error", []) => Ok(Value::text("")),
            _ => Err(EvalError::NoOverload),
        }
    }

    fn as_service_account(&self, namespace: &str, name: &str) -> Result<Value<'a>, EvalError> {
        let wrong = |what: &str| Err(EvalError::Conversion(format!("Invalid service account {what}")));
        if !validation::dns1123_subdomain(name).is_empty() {
            return wrong("name");
        }
        if !validation::dns1123_label(namespace).is_empty() {
            return wrong("namespace");
        }
        let service_account = Some((namespace.to_owned(), name.to_owned()));
        Ok(Self { authorizer: self.authorizer, service_account, step: Step::Authorizer(None) }.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Bindings, Budget, Program};

    /// Allows whatever its reason, the question in short, does not call secret.
    struct Open;

    impl Authorizer for Open {
        fn decide(&self, question: &Question) -> Ruling {
            let who = question.service_account.as_ref().map_or("requester".to_owned(), |(namespace, name)| format!("{namespace}:{name}"));
            let what = match &question.target {
                Target::Path(path) => path.clone(),
                Target::Resource(r) => {
                    [&r.group, &r.resource, &r.subresource, &r.namespace, &r.name, &r.field_selector].map(String::as_str).join("|")
                }
            };
            let reason = format!("{who} {} {what}", question.verb);
            Ruling { allowed: !reason.contains("secrets"), reason }
        }
    }

    fn eval(text: &str) -> Result<String, String> {
        let request = Resource { resource: "pods".into(), namespace: "n".into(), name: "p".into(), ..Resource::default() };
        let bindings = Bindings::default().with("authorizer", Value::authorizer(&Open, request));
        let value = Program::compile(text).unwrap().run(&bindings, &mut Budget::new(Budget::EXPRESSION)).map_err(|error| error.to_string())?;
        Ok(value.to_json().map(|json| json.as_str().map_or_else(|| json.to_string(), str::to_owned)).unwrap_or_default())
    }

    #[test]
    fn questions_are_put_together_and_answered() {
        let cases = [
            (
                "authorizer.group('apps').resource('deployments').subresource('scale').namespace('n').name('d').check('get').reason()",
                "requester get apps|deployments|scale|n|d|",
            ),
            ("authorizer.requestResource.check('create').reason()", "requester create |pods||n|p|"),
            ("authorizer.requestResource.name('').fieldSelector('a=b').check('list').reason()", "requester list |pods||n||a=b"),
            ("authorizer.serviceAccount('n', 'sa').path('/healthz').check('get').reason()", "n:sa get /healthz"),
            ("authorizer.group('').resource('secrets').check('get').allowed()", "false"),
            ("authorizer.path('/x').check('get').allowed() && !authorizer.path('/x').check('get').errored()", "true"),
        ];
        for (text, expected) in cases {
            assert_eq!(eval(text).as_deref(), Ok(expected), "{text}");
        }
    }

    #[test]
    fn faulty_questions_are_errors() {
        let question = "authorizer.path('/x').check('get').allowed()";
        let cases = [
            ("authorizer.path(' ')".to_owned(), "path must not be empty"),
            ("authorizer.group('').resource('')".to_owned(), "resource must not be empty"),
            ("authorizer.serviceAccount('a.b', 'c')".to_owned(), "Invalid service account namespace"),
            ("authorizer.group('').check('get')".to_owned(), "no such overload"),
            (format!("{question} && {question} && {question}"), "operation cancelled: actual cost limit exceeded"),
        ];
        for (text, expected) in cases {
            assert_eq!(eval(&text), Err(expected.to_owned()), "{text}");
        }
    }
}
