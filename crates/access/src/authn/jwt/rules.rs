//! A provider's rules and mappings, which turn verified claims into a user.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use wheelhouse_cel::check::{Environment, Type, check};
use wheelhouse_cel::{Bindings, Budget, Program, Value as Cel};
use wheelhouse_kinds::fleet::account_settings::Provider;
use wheelhouse_kinds::fleet::api_key::{MAX_GROUPS, MAX_NAME};
use wheelhouse_meta::field::{ErrorList, FieldError, Path};

use super::Refusal;
use crate::authn::CREDENTIAL_ID;
use crate::user::User;

/// For all expressions of one token together: a tenth of what Kubernetes allows each.
const MAX_COST: u64 = 100_000;

const MAX_EXPRESSION_BYTES: usize = 4096;

/// A cluster token carries the groups, and must fit into the 16 KiB of a request's headers.
const MAX_GROUP_BYTES: usize = 9 * 1024;

/// The uid and the extra values together. Every audit event repeats them.
const MAX_EXTRA_BYTES: usize = 8 * 1024;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Strictness {
    New,
    Stored,
}

pub(super) struct Rules {
    prefix: String,
    claim_rules: Vec<Rule>,
    username: Mapping,
    groups: Mapping,
    uid: Mapping,
    extra: Vec<(String, Mapping)>,
    user_rules: Vec<Rule>,
}

/// A value that is read from the claims, or from the user.
struct Mapping {
    /// The provider's field.
    path: String,
    /// The claim's name or the expression.
    text: String,
    source: Source,
}

enum Source {
    Unset,
    Claim,
    Expression(Program),
}

struct Rule {
    mapping: Mapping,
    /// A string for a claim, and `true` for an expression.
    required: Value,
    message: String,
}

struct Compiler<'a> {
    strictness: Strictness,
    environment: Environment,
    errors: &'a mut ErrorList,
}

impl Compiler<'_> {
    /// `field` is the expression's name below `path`.
    fn mapping(&mut self, path: String, field: &str, claim: &str, expression: &str, is_rule: bool) -> Mapping {
        if expression.is_empty() {
            return Mapping { path, text: claim.to_owned(), source: if claim.is_empty() { Source::Unset } else { Source::Claim } };
        }
        let name = format!("{path}.{field}");
        let source = self.program(&Path::new(&name), expression, is_rule).map(Source::Expression).unwrap_or_else(|error| {
            self.errors.push(*error);
            Source::Unset
        });
        Mapping { path, text: expression.to_owned(), source }
    }

    fn program(&self, path: &Path<'_>, expression: &str, is_rule: bool) -> Result<Program, Box<FieldError>> {
        let invalid = |detail: String| Box::new(FieldError::invalid(path, expression, detail));
        if expression.len() > MAX_EXPRESSION_BYTES {
            return Err(Box::new(FieldError::too_long(path, MAX_EXPRESSION_BYTES)));
        }
        if self.strictness == Strictness::Stored {
            return Program::compile(expression).map_err(|error| invalid(format!("compilation failed: {error}")));
        }
        let checked = check(expression, &self.environment).map_err(|error| invalid(format!("compilation failed: {error}")))?;
        if is_rule && !matches!(checked.result, Type::Bool) { Err(invalid("must evaluate to bool".to_owned())) } else { Ok(checked.program) }
    }
}

impl Rules {
    /// The result must not be used if `errors` has grown.
    pub(super) fn compile(provider: &Provider, strictness: Strictness, errors: &mut ErrorList) -> Self {
        if strictness == Strictness::New {
            require_email_verified(provider, errors);
        }
        let mut compiler = Compiler { strictness, environment: Environment::default().with("claims", Type::map(Type::STRING, Type::Dyn)), errors };
        let mut claim_rules = Vec::new();
        for (index, rule) in provider.claim_validation_rules.iter().enumerate() {
            let mapping = compiler.mapping(format!("claimValidationRules[{index}]"), "expression", &rule.claim, &rule.expression, true);
            let required = if rule.expression.is_empty() { json!(rule.required_value) } else { json!(true) };
            claim_rules.push(Rule { mapping, required, message: rule.message.clone() });
        }
        let mappings = &provider.claim_mappings;
        let mut mapping =
            |name: &str, claim: &str, expression: &str| compiler.mapping(format!("claimMappings.{name}"), "expression", claim, expression, false);
        let username = mapping("username", &mappings.username.claim, &mappings.username.expression);
        let groups = mapping("groups", &mappings.groups.claim, &mappings.groups.expression);
        let uid = mapping("uid", &mappings.uid.claim, &mappings.uid.expression);
        let mut extra = Vec::new();
        for (index, entry) in mappings.extra.iter().enumerate() {
            extra.push((
                entry.key.clone(),
                compiler.mapping(format!("claimMappings.extra[{index}]"), "valueExpression", "", &entry.value_expression, false),
            ));
        }
        let strings = || Type::list(Type::STRING);
        let fields = [("username", Type::STRING), ("uid", Type::STRING), ("groups", strings()), ("extra", Type::map(Type::STRING, strings()))];
        compiler.environment = Environment::default().with("user", Type::object("kubernetes.UserInfo", fields));
        let mut user_rules = Vec::new();
        for (index, rule) in provider.user_validation_rules.iter().enumerate() {
            let mapping = compiler.mapping(format!("userValidationRules[{index}]"), "expression", "", &rule.expression, true);
            user_rules.push(Rule { mapping, required: json!(true), message: rule.message.clone() });
        }
        Self { prefix: provider.prefixed(""), claim_rules, username, groups, uid, extra, user_rules }
    }

    pub(super) fn user_of(&self, claims: &Value) -> Result<User, Refusal> {
        let mut budget = Budget::new(MAX_COST);
        self.claim_rules.iter().try_for_each(|rule| rule.check("claims", claims, &mut budget))?;
        let mut user = User { name: self.name(claims, &mut budget)?, groups: self.group_names(claims, &mut budget)?, ..User::default() };
        if !matches!(self.uid.source, Source::Unset) {
            user.uid = self.uid.string(claims, &mut budget)?;
        }
        let mut bytes = user.uid.len();
        if bytes > MAX_NAME {
            return Err(self.uid.refusal(format!("the uid is longer than {MAX_NAME} bytes")));
        }
        if let Some(id) = claims["jti"].as_str().filter(|id| (1..=MAX_NAME).contains(&id.len())) {
            user.extra.insert(CREDENTIAL_ID.to_owned(), vec![format!("JTI={id}")]);
        }
        for (key, mapping) in &self.extra {
            let values = mapping.strings(claims, &mut budget)?;
            bytes += values.iter().map(String::len).sum::<usize>();
            if bytes > MAX_EXTRA_BYTES {
                return Err(mapping.refusal(format!("the extra values take more than {MAX_EXTRA_BYTES} bytes")));
            }
            if !values.is_empty() {
                user.extra.insert(key.clone(), values);
            }
        }
        let described = json!({"username": user.name, "uid": user.uid, "groups": user.groups, "extra": user.extra});
        self.user_rules.iter().try_for_each(|rule| rule.check("user", &described, &mut budget))?;
        Ok(user)
    }

    fn name(&self, claims: &Value, budget: &mut Budget) -> Result<String, Refusal> {
        let name = self.username.string(claims, budget)?;
        let is_email = matches!(self.username.source, Source::Claim) && self.username.text == "email";
        if is_email && claims.get("email_verified").is_some_and(|verified| verified.as_bool() != Some(true)) {
            return Err(self.username.refusal("the email is not verified: email_verified is not true"));
        }
        self.prefixed(&self.username, &name)
    }

    fn group_names(&self, claims: &Value, budget: &mut Budget) -> Result<Vec<String>, Refusal> {
        let claim = self.groups.text.as_str();
        if matches!(self.groups.source, Source::Claim) && claims.get(claim).is_none() && claims["_claim_names"].get(claim).is_some() {
            return Err(self.groups.refusal("distributed claims are not supported; let the provider send only the application's groups"));
        }
        let names = self.groups.strings(claims, budget)?;
        let mut seen = BTreeSet::new();
        let distinct: Vec<&String> = names.iter().filter(|name| seen.insert(*name)).collect();
        if distinct.len() > MAX_GROUPS || distinct.iter().map(|name| self.prefix.len() + name.len()).sum::<usize>() > MAX_GROUP_BYTES {
            return Err(self.groups.refusal(format!("more than {MAX_GROUPS} groups or {MAX_GROUP_BYTES} bytes; filter them with an expression")));
        }
        distinct.into_iter().map(|name| self.prefixed(&self.groups, name)).collect()
    }

    fn prefixed(&self, mapping: &Mapping, name: &str) -> Result<String, Refusal> {
        if name.is_empty() || self.prefix.len() + name.len() > MAX_NAME || name.contains(char::is_control) {
            return Err(mapping.refusal(format!("a name must have 1 to {MAX_NAME} bytes with its prefix, and no control characters")));
        }
        Ok(format!("{}{name}", self.prefix))
    }
}

impl Mapping {
    /// Null for an unset mapping or a missing claim. An expression sees `input` as `variable`.
    fn value(&self, variable: &str, input: &Value, budget: &mut Budget) -> Result<Value, Refusal> {
        match &self.source {
            Source::Unset => Ok(Value::Null),
            Source::Claim => Ok(input[self.text.as_str()].clone()),
            Source::Expression(program) => {
                let bindings = Bindings::default().with(variable, Cel::json(input));
                let value = program.run(&bindings, budget).map_err(|error| self.refusal(format!("the expression failed: {error}")))?;
                value.to_json().ok_or_else(|| self.refusal("the expression has a result of the wrong type"))
            }
        }
    }

    fn string(&self, claims: &Value, budget: &mut Budget) -> Result<String, Refusal> {
        match (self.value("claims", claims, budget)?, &self.source) {
            (Value::String(text), _) => Ok(text),
            (Value::Null, Source::Claim) => Err(self.refusal(format!("the token has no claim {:?}", self.text))),
            _ => Err(self.refusal("the value is not a string")),
        }
    }

    /// A string, a list of strings or null. Empty strings are dropped.
    fn strings(&self, claims: &Value, budget: &mut Budget) -> Result<Vec<String>, Refusal> {
        let values = match self.value("claims", claims, budget)? {
            Value::Null => Vec::new(),
            Value::Array(values) => values,
            value => vec![value],
        };
        let string = |value: &Value| value.as_str().map(str::to_owned).ok_or_else(|| self.refusal("the value is not a string or a list of strings"));
        values.iter().filter(|value| value.as_str() != Some("")).map(string).collect()
    }

    fn refusal(&self, message: impl Into<String>) -> Refusal {
        Refusal::new(self.path.as_str(), message).expecting(self.text.as_str())
    }
}

impl Rule {
    fn check(&self, variable: &str, input: &Value, budget: &mut Budget) -> Result<(), Refusal> {
        let mapping = &self.mapping;
        if mapping.value(variable, input, budget)? == self.required {
            return Ok(());
        }
        Err(match mapping.source {
            Source::Claim => {
                mapping.refusal(format!("the claim {:?} is missing or has another value", mapping.text)).expecting(self.required.to_string())
            }
            _ if self.message.is_empty() => mapping.refusal("the expression is not true"),
            _ => mapping.refusal(self.message.as_str()),
        })
    }
}

/// Kubernetes' guard against a username from an address that its owner never confirmed.
fn require_email_verified(provider: &Provider, errors: &mut ErrorList) {
    let username = &provider.claim_mappings.username.expression;
    let extra = provider.claim_mappings.extra.iter().map(|mapping| &mapping.value_expression);
    let mut expressions = provider.claim_validation_rules.iter().map(|rule| &rule.expression).chain(extra).chain([username]);
    if selects(username, "email") && !expressions.any(|expression| selects(expression, "email_verified")) {
        let detail = "claims.email_verified must be used in claimMappings.username.expression or claimMappings.extra[*].valueExpression or \
                      claimValidationRules[*].expression when claims.email is used in claimMappings.username.expression";
        errors.push(FieldError::invalid(&Path::new("claimMappings.username.expression"), username, detail));
    }
}

/// Whether the text has `claims.NAME` or `claims.?NAME`.
fn selects(expression: &str, name: &str) -> bool {
    expression.split("claims").skip(1).filter_map(|rest| rest.trim_start().strip_prefix('.')).any(|rest| {
        let field = rest.trim_start().trim_start_matches('?').trim_start();
        field.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').next() == Some(name)
    })
}
