//! From a schema to its rules, and what is wrong with them.

use serde_json::{Value, json};
use wheelhouse_cel::check::{Checked, Environment, Type, check, check_stored};
use wheelhouse_meta::field::{BadValue, ErrorList, FieldError, Path};
use wheelhouse_meta::gotext::escape_html;
use wheelhouse_schema::Minor;

use super::types::{Declaration, limit};
use super::{Node, Reason, Rule, Rules, field_path};

/// The most that one rule, and all rules of a schema, may cost by estimate; upstream's limits.
const MAX_RULE_COST: u64 = 10_000_000;
const MAX_SCHEMA_COST: u64 = 100_000_000;

/// How many of the costliest rules are named when all together cost too much.
const NAMED_CULPRITS: usize = 4;

const RULES: &str = "x-kubernetes-validations";
const REASONS: [(&str, Reason); 4] = [
    ("FieldValueDuplicate", Reason::Duplicate),
    ("FieldValueForbidden", Reason::Forbidden),
    ("FieldValueInvalid", Reason::Invalid),
    ("FieldValueRequired", Reason::Required),
];

/// For rules whose errors are reported elsewhere. The compiled rules are the same in every minor.
pub fn compile_unchecked(props: &Value, path: &Path<'_>) -> Rules {
    compile(Minor::NEWEST, props, path, &mut ErrorList::new())
}

/// Compiles the rules of a whole schema. `path` is where the definition has it. A rule with a type or cost error is reported and
/// still compiled, so that it stays in force in a stored definition. `minor` decides only the cost estimates.
pub fn compile(minor: Minor, props: &Value, path: &Path<'_>, errors: &mut ErrorList) -> Rules {
    let mut compiler = Compiler { minor, total: 0, costs: Vec::new() };
    let place = Place { is_root: true, cardinality: Some(1), fixed: None };
    let node = compiler.node(props, None, path, &place, errors);
    if compiler.total > MAX_SCHEMA_COST {
        compiler.costs.sort_by_key(|(cost, _)| std::cmp::Reverse(*cost));
        for (_, at) in compiler.costs.iter().take(NAMED_CULPRITS) {
            let why = "contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema";
            errors.push(FieldError { field: at.clone(), ..FieldError::forbidden(path, why) });
        }
        let what = "x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema";
        errors.push(FieldError::forbidden(path, too_costly(what, compiler.total, MAX_SCHEMA_COST)));
    }
    Rules(node)
}

/// Where a part of the schema stands.
struct Place<'p> {
    /// Of the object, or of an object inside.
    is_root: bool,
    /// How often it can occur, as far as the schema says.
    cardinality: Option<u64>,
    /// The path of the list whose items are not known again from one version to the next.
    fixed: Option<&'p Path<'p>>,
}

struct Compiler {
    minor: Minor,
    total: u64,
    costs: Vec<(u64, String)>,
}

impl Compiler {
    /// `declared` is the type of `props`, if a rule above has already needed it.
    fn node(
        &mut self,
        props: &Value,
        declared: Option<&Declaration<'_>>,
        path: &Path<'_>,
        place: &Place<'_>,
        errors: &mut ErrorList,
    ) -> Option<Node> {
        let mut node = Node::default();
        let rules = props[RULES].as_array().map(Vec::as_slice).unwrap_or_default();
        let own = if declared.is_none() && !rules.is_empty() { Declaration::new(self.minor, props, place.is_root) } else { None };
        let declared = declared.or(own.as_ref());
        if !rules.is_empty() {
            let path = path.child(RULES);
            node.rules = rules.iter().enumerate().filter_map(|(at, rule)| self.rule(rule, declared, props, &path.index(at), place, errors)).collect();
            node.rules.shrink_to_fit();
            node.kind = props["type"].as_str().unwrap_or_default().to_owned();
            node.shape = declared.and_then(|declared| declared.shape.clone());
        }
        let below = |cardinality: Option<u64>| Place { is_root: false, cardinality, fixed: place.fixed };
        let times = |most: &str| place.cardinality.and_then(|c| Some(c.saturating_mul(limit(props, most)?)));
        let properties = path.child("properties");
        for (name, field) in props["properties"].as_object().into_iter().flatten() {
            let declared = declared.and_then(|declared| declared.properties.get(name.as_str()));
            if let Some(child) = self.node(field, declared, &properties.key(name), &below(place.cardinality), errors) {
                node.properties.insert(name.clone(), Box::new(child));
            }
        }
        let elements = declared.and_then(|declared| declared.elements.as_deref());
        if props["additionalProperties"].is_object() {
            let at = path.child("additionalProperties");
            node.values = self.node(&props["additionalProperties"], elements, &at, &below(times("maxProperties")), errors).map(Box::new);
        }
        if props["items"].is_object() {
            let is_map = props["x-kubernetes-list-type"] == "map";
            let keys = props["x-kubernetes-list-map-keys"].as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned);
            node.keys = is_map.then(|| keys.collect());
            let place = Place { fixed: place.fixed.or((!is_map).then_some(path)), ..below(times("maxItems")) };
            node.items = self.node(&props["items"], elements, &path.child("items"), &place, errors).map(Box::new);
            if let Some(items) = &mut node.items {
                items.is_untyped = !items.rules.is_empty() && props["type"] == "object" && !props["additionalProperties"].is_object();
            }
        }
        let has_any = !node.rules.is_empty() || !node.properties.is_empty() || node.values.is_some() || node.items.is_some();
        has_any.then_some(node)
    }

    fn rule(
        &mut self,
        rule: &Value,
        declared: Option<&Declaration<'_>>,
        props: &Value,
        path: &Path<'_>,
        place: &Place<'_>,
        errors: &mut ErrorList,
    ) -> Option<Rule> {
        let before = errors.len();
        let given = |key: &str| rule[key].as_str().unwrap_or_default();
        let text = given("rule").trim();
        if text.is_empty() {
            errors.push(FieldError::required(&path.child("rule"), "rule is not specified"));
        }
        message(rule, path, errors);
        let reason = REASONS.iter().find(|(name, _)| *name == given("reason")).map(|(_, reason)| *reason);
        if !rule["reason"].is_null() && reason.is_none() {
            errors.push(FieldError::not_supported(&path.child("reason"), given("reason"), &REASONS.map(|(name, _)| name)));
        }
        let field = field_path::normalize(given("fieldPath"), props);
        if field.is_none() {
            errors.push(FieldError::invalid(&path.child("fieldPath"), given("fieldPath"), "must be a valid path"));
        }
        // What else is wrong is told alone.
        if errors.len() > before || text.is_empty() {
            return None;
        }
        let optional_old = rule["optionalOldSelf"] == true;
        let declared = declared?;
        let of = &declared.of;
        let old = if optional_old { Type::optional(of.clone()) } else { of.clone() };
        let environment = Environment::default().with("self", of.clone()).with("oldSelf", old).with_schema(of.clone());
        let cardinality = place.cardinality.unwrap_or_else(|| declared.occurrences());
        let checked = self.expression("rule", rule, &environment, cardinality, path, errors);
        let uses_old = checked.as_ref().is_some_and(|checked| checked.uses.contains("oldSelf"));
        if rule["optionalOldSelf"].is_boolean() && !uses_old {
            errors.push(FieldError::invalid(&path.child("optionalOldSelf"), optional_old, "may not be set if oldSelf is not used in rule"));
        }
        if let Some(list) = place.fixed.as_ref().filter(|_| uses_old && !optional_old) {
            let why = format!("oldSelf cannot be used on the uncorrelatable portion of the schema within {list}");
            errors.push(FieldError::invalid(&path.child("rule"), text, why));
        }
        let message_expression = given("messageExpression");
        // Kubernetes counts the cost of a message once, however often the rule runs.
        let composed = checked.as_ref().filter(|_| !message_expression.is_empty());
        let composed = composed.and_then(|_| self.expression("messageExpression", rule, &environment, 1, path, errors));
        let composed = composed.or_else(|| check_stored(Some(message_expression).filter(|text| !text.is_empty())?, &environment));
        let checked = checked.or_else(|| check_stored(text, &environment))?;
        Some(Rule {
            text: text.to_owned(),
            program: checked.program,
            uses_old: checked.uses.contains("oldSelf"),
            optional_old,
            message: given("message").trim().to_owned(),
            message_program: composed.map(|checked| (message_expression.to_owned(), checked.program)),
            reason: reason.unwrap_or(Reason::Invalid),
            field: field?,
        })
    }

    fn expression(
        &mut self,
        field: &'static str,
        rule: &Value,
        environment: &Environment,
        cardinality: u64,
        path: &Path<'_>,
        errors: &mut ErrorList,
    ) -> Option<Checked> {
        let path = path.child(field);
        let wrong = |why: String| FieldError::invalid(&path, BadValue::Text(shown(rule)), why);
        let is_rule = field == "rule";
        let checked = match check(rule[field].as_str().unwrap_or_default(), environment) {
            Ok(checked) => checked,
            Err(why) if is_rule => {
                errors.push(wrong(format!("compilation failed: {why}")));
                return None;
            }
            Err(why) => {
                errors.push(wrong(format!("messageExpression compilation failed: {why}")));
                return None;
            }
        };
        if !matches!((&checked.result, is_rule), (Type::Bool, true) | (Type::String(_), false)) {
            let why = if is_rule { "cel expression must evaluate to a bool" } else { "messageExpression must evaluate to a string" };
            errors.push(wrong(why.to_owned()));
            return None;
        }
        let cost = checked.cost.saturating_mul(cardinality);
        if cost > MAX_RULE_COST {
            let what = if is_rule { "estimated rule cost" } else { "estimated messageExpression cost" };
            errors.push(FieldError::forbidden(&path, too_costly(what, cost, MAX_RULE_COST)));
        }
        self.total = self.total.saturating_add(cost);
        if cost >= MAX_SCHEMA_COST / 100 {
            self.costs.push((cost, path.to_string()));
        }
        Some(checked)
    }
}

fn message(rule: &Value, path: &Path<'_>, errors: &mut ErrorList) {
    let text = rule["message"].as_str().unwrap_or_default();
    if !text.is_empty() && text.trim().is_empty() {
        errors.push(FieldError::invalid(&path.child("message"), text, "must be non-empty if specified"));
    } else if text.trim().contains(['\n', '\r']) {
        errors.push(FieldError::invalid(&path.child("message"), text, "must not contain line breaks"));
    } else if text.is_empty() && rule["rule"].as_str().is_some_and(|rule| rule.trim().contains(['\n', '\r'])) {
        errors.push(FieldError::required(&path.child("message"), "message must be specified if rule contains line breaks"));
    }
    let composed = rule["messageExpression"].as_str().unwrap_or_default();
    if !composed.is_empty() && composed.trim().is_empty() {
        errors.push(FieldError::required(&path.child("messageExpression"), "messageExpression must be non-empty if specified"));
    }
}

/// The rule as upstream's internal struct shows it.
fn shown(rule: &Value) -> String {
    let text = |key: &str| json!(rule[key].as_str().unwrap_or_default());
    escape_html(&format!(
        "{{\"Rule\":{},\"Message\":{},\"MessageExpression\":{},\"Reason\":{},\"FieldPath\":{},\"OptionalOldSelf\":{}}}",
        text("rule"),
        text("message"),
        text("messageExpression"),
        rule["reason"],
        text("fieldPath"),
        rule["optionalOldSelf"]
    ))
}

fn too_costly(what: &str, cost: u64, limit: u64) -> String {
    let factor = cost as f64 / limit as f64;
    let shown = match factor {
        _ if factor > 100.0 => "more than 100x".to_owned(),
        _ if factor < 1.5 => format!("{factor:.6}x"),
        _ => format!("{factor:.1}x"),
    };
    format!(
        "{what} exceeds budget by factor of {shown} (try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared)"
    )
}
