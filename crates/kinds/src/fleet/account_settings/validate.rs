//! What the settings may be. Providers follow kube-apiserver's rules for a `JWTAuthenticator`; the tenant API also compiles their expressions.

use std::collections::BTreeSet;

use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_meta::validation::dns1123_label;

use super::{
    AccountSettings, AccountSettingsSpec, ClaimValidationRule, Issuer, Login, MAX_BYTES, MAX_CREDENTIAL_DAYS, MAX_LOGIN_HOURS, MAX_MEMBERS,
    MAX_PROVIDERS, MAX_REVOKED, Member, NAME, Provider,
};
use crate::admissionregistration::client_config::url;
use crate::domain_names::prefixed_path;
use crate::fleet::api_key::MAX_NAME;
use crate::fleet::role::validate_patterns;
use crate::kind::Verdict;
use crate::validation::{at_most, require};

/// Prefixes of the names that Kubernetes and the service give out.
const RESERVED: [&str; 4] = ["system", "wheelhouse", "tenant", "key"];

/// Items in each list of a provider. Every rule runs for every token.
const MAX_ITEMS: usize = 32;

const BOTH: &str = "claim and expression can't both be set";
const NEITHER: &str = "claim or expression is required";

pub(super) fn settings(new: &AccountSettings, old: &AccountSettingsSpec) -> Verdict {
    let mut errors = ErrorList::new();
    if new.name() != NAME {
        errors.push(FieldError::invalid(&Path::new("metadata.name"), new.name(), format!("must be {NAME:?}")));
    }
    errors.extend(new.outside_tenant_namespace());
    let spec = &new.spec;
    providers(spec, old, &mut errors);
    members(spec, &mut errors);
    if let Some(days) = spec.max_credential_days.filter(|days| !(1..=MAX_CREDENTIAL_DAYS).contains(days)) {
        errors.push(FieldError::invalid(&Path::new("spec.maxCredentialDays"), days, format!("must be between 1 and {MAX_CREDENTIAL_DAYS}")));
    }
    at_most(spec.revoked.len(), MAX_REVOKED, &Path::new("spec.revoked"), &mut errors);
    let bytes = serde_json::json!([spec.providers, spec.members]).to_string().len();
    if bytes > MAX_BYTES {
        let detail = format!("providers and members take {bytes} bytes, and an account may have {MAX_BYTES}");
        errors.push(FieldError::forbidden(&Path::new("spec"), detail));
    }
    Verdict { errors, warnings: Vec::new() }
}

/// Checks the name of a provider. The error does not name the field.
pub fn provider_name(text: &str) -> Result<&str, String> {
    if RESERVED.contains(&text) {
        return Err(format!("is reserved; {} cannot be used", RESERVED.join(", ")));
    }
    dns1123_label(text).into_iter().next().map_or(Ok(text), Err)
}

/// Checks the name of a member's user or group. The error does not name the field.
pub fn member_name(text: &str) -> Result<&str, String> {
    if !text.split_once(':').is_some_and(|(provider, name)| provider_name(provider).is_ok() && !name.is_empty()) {
        Err("must start with the name of an identity provider and a colon, such as acme:ada@example.com".to_owned())
    } else if text.len() > MAX_NAME {
        Err(format!("must be no more than {MAX_NAME} bytes"))
    } else if text.contains(char::is_control) {
        Err("must not contain control characters".to_owned())
    } else {
        Ok(text)
    }
}

fn providers(spec: &AccountSettingsSpec, old: &AccountSettingsSpec, errors: &mut ErrorList) {
    let path = Path::new("spec.providers");
    if !at_most(spec.providers.len(), MAX_PROVIDERS, &path, errors) {
        return;
    }
    for (index, provider) in spec.providers.iter().enumerate() {
        let (at, earlier) = (path.index(index), &spec.providers[..index]);
        // A rule that a newer build adds must not block the revocations of an account whose provider breaks it.
        if !old.providers.contains(provider) {
            validate_provider(provider, &at, errors);
        }
        if earlier.iter().any(|other| other.name == provider.name) {
            errors.push(FieldError::duplicate(&at.child("name"), &provider.name));
        }
        let issuer_url = &provider.issuer.url;
        if let Some(other) = earlier.iter().find(|other| other.issuer.url == *issuer_url) {
            errors.push(FieldError::invalid(&at.child("issuer.url"), issuer_url, format!("provider {:?} already has this issuer", other.name)));
        }
        // Another issuer's users would inherit the members and the RoleBindings.
        if old.provider(&provider.name).is_some_and(|before| before.issuer.url != *issuer_url) {
            errors.push(FieldError::immutable(&at.child("issuer.url"), issuer_url));
        }
    }
}

fn members(spec: &AccountSettingsSpec, errors: &mut ErrorList) {
    let path = Path::new("spec.members");
    if !at_most(spec.members.len(), MAX_MEMBERS, &path, errors) {
        return;
    }
    let mut ids = BTreeSet::new();
    for (index, member) in spec.members.iter().enumerate() {
        let at = path.index(index);
        validate_member(member, spec, &at, errors);
        if !ids.insert(member.id()) {
            errors.push(FieldError::duplicate(&at, member.name()));
        }
    }
}

impl Member {
    /// What is wrong with this member of `spec`, with paths such as `clusters[0]`.
    pub fn validate(&self, spec: &AccountSettingsSpec) -> ErrorList {
        let mut errors = ErrorList::new();
        validate_member(self, spec, &Path::root(), &mut errors);
        errors
    }
}

fn validate_member(member: &Member, spec: &AccountSettingsSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let field = path.child(if member.group.is_empty() { "user" } else { "group" });
    if member.name().is_empty() {
        errors.push(FieldError::required(&field, "set user or group"));
    } else if !member.user.is_empty() && !member.group.is_empty() {
        errors.push(FieldError::forbidden(&field, "user and group can't both be set"));
    } else if let Err(detail) = member_name(member.name()) {
        errors.push(FieldError::invalid(&field, member.name(), detail));
    } else if spec.provider(member.provider()).is_none() {
        errors.push(FieldError::invalid(&field, member.name(), format!("the account has no identity provider {:?}", member.provider())));
    }
    validate_patterns(&member.grant.clusters, &path.child("clusters"), errors);
}

impl Provider {
    /// What is wrong with this provider, with paths such as `issuer.url`. Does not compile expressions, or parse keys and certificates.
    pub fn validate(&self) -> ErrorList {
        let mut errors = ErrorList::new();
        validate_provider(self, &Path::root(), &mut errors);
        errors
    }
}

fn validate_provider(provider: &Provider, path: &Path<'_>, errors: &mut ErrorList) {
    if let Err(detail) = provider_name(&provider.name) {
        errors.push(FieldError::invalid(&path.child("name"), &provider.name, detail));
    }
    issuer(&provider.issuer, &path.child("issuer"), errors);
    claim_rules(&provider.claim_validation_rules, &path.child("claimValidationRules"), errors);
    mappings(provider, &path.child("claimMappings"), errors);
    let expressions = provider.user_validation_rules.iter().map(|rule| &rule.expression);
    distinct(expressions, &path.child("userValidationRules"), Some("expression"), errors);
    if let Some(given) = &provider.login {
        login(given, &provider.issuer, &path.child("login"), errors);
    }
}

fn issuer(issuer: &Issuer, path: &Path<'_>, errors: &mut ErrorList) {
    require(&issuer.url, &path.child("url"), errors);
    for (name, text) in [("url", &issuer.url), ("discoveryURL", &issuer.discovery_url)] {
        if text.contains(|letter: char| letter.is_whitespace() || letter.is_control()) {
            errors.push(FieldError::invalid(&path.child(name), text, "must not contain blanks or control characters"));
        } else if text.split('/').nth(2).is_some_and(|authority| authority.contains('@')) {
            errors.push(FieldError::forbidden(&path.child(name), "URL must not contain a username or password"));
        } else if !text.is_empty() {
            url(text, &path.child(name), errors);
        }
    }
    if !issuer.url.is_empty() && issuer.discovery_url.trim_end_matches('/') == issuer.url.trim_end_matches('/') {
        errors.push(FieldError::invalid(&path.child("discoveryURL"), &issuer.discovery_url, "discoveryURL must be different from URL"));
    }
    if issuer.audiences.is_empty() {
        errors.push(FieldError::required(&path.child("audiences"), "at least one audience is required"));
    }
    distinct(issuer.audiences.iter(), &path.child("audiences"), None, errors);
    let (policy, is_single) = (&issuer.audience_match_policy, issuer.audiences.len() <= 1);
    if policy != "MatchAny" && !(is_single && policy.is_empty()) {
        let allowed = if is_single { "empty or MatchAny for single audience" } else { "MatchAny for multiple audiences" };
        errors.push(FieldError::invalid(&path.child("audienceMatchPolicy"), policy, format!("audienceMatchPolicy must be {allowed}")));
    }
}

fn claim_rules(rules: &[ClaimValidationRule], path: &Path<'_>, errors: &mut ErrorList) {
    if !at_most(rules.len(), MAX_ITEMS, path, errors) {
        return;
    }
    for (index, rule) in rules.iter().enumerate() {
        let at = path.index(index);
        let (name, value, other_name, other) = match (rule.claim.is_empty(), rule.expression.is_empty()) {
            (false, true) => ("claim", &rule.claim, "message", &rule.message),
            (true, false) => ("expression", &rule.expression, "requiredValue", &rule.required_value),
            (is_empty, _) => {
                errors.push(if is_empty { FieldError::required(&at, NEITHER) } else { FieldError::invalid(&at, &rule.claim, BOTH) });
                continue;
            }
        };
        if !other.is_empty() {
            errors.push(FieldError::invalid(&at.child(other_name), other, format!("may not be specified when {name} is set")));
        }
        if rules[..index].iter().any(|earlier| earlier.claim == rule.claim && earlier.expression == rule.expression) {
            errors.push(FieldError::duplicate(&at.child(name), value));
        }
    }
}

fn mappings(provider: &Provider, path: &Path<'_>, errors: &mut ErrorList) {
    let (mappings, own_prefix) = (&provider.claim_mappings, provider.prefixed(""));
    if mappings.username.claim.is_empty() && mappings.username.expression.is_empty() {
        errors.push(FieldError::required(&path.child("username"), NEITHER));
    }
    for (name, mapping) in [("username", &mappings.username), ("groups", &mappings.groups)] {
        let at = path.child(name);
        if !mapping.claim.is_empty() && !mapping.expression.is_empty() {
            errors.push(FieldError::invalid(&at, "", BOTH));
        }
        if let Some(prefix) = mapping.prefix.as_ref().filter(|prefix| !prefix.is_empty() && **prefix != own_prefix) {
            errors.push(FieldError::invalid(&at.child("prefix"), prefix, format!("names always get the prefix {own_prefix:?}; omit this field")));
        }
    }
    if !mappings.uid.claim.is_empty() && !mappings.uid.expression.is_empty() {
        errors.push(FieldError::invalid(&path.child("uid"), "", BOTH));
    }
    let extra = path.child("extra");
    distinct(mappings.extra.iter().map(|mapping| &mapping.key), &extra, Some("key"), errors);
    for (index, mapping) in mappings.extra.iter().enumerate().take(MAX_ITEMS) {
        let at = extra.index(index);
        if !mapping.key.is_empty() {
            extra_key(&mapping.key, &at.child("key"), errors);
        }
        require(&mapping.value_expression, &at.child("valueExpression"), errors);
    }
}

fn extra_key(key: &str, path: &Path<'_>, errors: &mut ErrorList) {
    prefixed_path(key, path, errors);
    if key != key.to_lowercase() {
        errors.push(FieldError::invalid(path, key, "must be lowercase"));
    }
    let domain = format!(".{}", key.split('/').next().unwrap_or_default());
    if [".k8s.io", ".kubernetes.io", ".wheelhouse.dev"].into_iter().any(|reserved| domain.ends_with(reserved)) {
        errors.push(FieldError::invalid(path, key, "k8s.io, kubernetes.io, wheelhouse.dev and their subdomains are reserved"));
    }
}

fn login(login: &Login, issuer: &Issuer, path: &Path<'_>, errors: &mut ErrorList) {
    if login.client_id.is_empty() {
        errors.push(FieldError::required(&path.child("clientID"), ""));
    } else if !issuer.audiences.contains(&login.client_id) {
        let detail = "must be one of issuer.audiences, because an ID token names the client as its audience";
        errors.push(FieldError::invalid(&path.child("clientID"), &login.client_id, detail));
    }
    let scopes = path.child("scopes");
    distinct(login.scopes.iter(), &scopes, None, errors);
    // RFC 6749, 3.3.
    let is_token = |scope: &str| scope.bytes().all(|byte| byte.is_ascii_graphic() && !matches!(byte, b'"' | b'\\'));
    if let Some((index, scope)) = login.scopes.iter().enumerate().find(|(_, scope)| !is_token(scope)) {
        errors.push(FieldError::invalid(&scopes.index(index), scope, "must be one scope, without blanks or quotes"));
    }
    if let Some(hours) = login.hours.filter(|hours| !(1..=MAX_LOGIN_HOURS).contains(hours)) {
        errors.push(FieldError::invalid(&path.child("hours"), hours, format!("must be between 1 and {MAX_LOGIN_HOURS}")));
    }
}

/// Refuses too many, empty and repeated values: the items of a list, or one `field` of each.
fn distinct<'a>(values: impl ExactSizeIterator<Item = &'a String>, path: &Path<'_>, field: Option<&str>, errors: &mut ErrorList) {
    if !at_most(values.len(), MAX_ITEMS, path, errors) {
        return;
    }
    let mut seen = BTreeSet::new();
    for (index, value) in values.enumerate() {
        let item = path.index(index);
        let at = field.map_or(item, |field| item.child(field));
        if value.is_empty() {
            errors.push(FieldError::required(&at, ""));
        } else if !seen.insert(value) {
            errors.push(FieldError::duplicate(&at, value));
        }
    }
}
