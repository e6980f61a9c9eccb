//! Small views that pages are made of.

use jiff::Timestamp;
use maud::{Markup, html};
use wheelhouse_meta::field::FieldErrorKind;
use wheelhouse_meta::uri::escape;
use wheelhouse_meta::validation::{is_dns1123_label_error, is_dns1123_subdomain_error};
use wheelhouse_tenant_types::{ClusterState, Credential as PublicCredential};

use super::form::{TOKEN_FIELD, form_token};
use crate::problem::Problem;

/// The hidden field of every form. `token` is the page's.
pub fn hidden(token: &str) -> Markup {
    hidden_as(&form_token(token))
}

/// The same with a token that a form has had before.
pub fn hidden_as(form_token: &str) -> Markup {
    html! { input type="hidden" name=(TOKEN_FIELD) value=(form_token); }
}

/// A cluster's state, in words and colour.
pub fn pill(state: ClusterState) -> Markup {
    let (class, text) = match state {
        ClusterState::Ready => ("good", "Ready"),
        ClusterState::Pending => ("busy", "Pending"),
        ClusterState::Suspended => ("off", "Suspended"),
        ClusterState::Deleting => ("busy", "Deleting"),
    };
    html! { span.pill.(class) { (text) } }
}

/// A point in time of the API, RFC 3339, as people read it. A dash where there is none.
pub fn time(text: &str) -> Markup {
    match text.parse::<Timestamp>() {
        Ok(at) => html! { time datetime=(text) { (at.strftime("%-d %b %Y, %H:%M UTC")) } },
        Err(_) => html! { span.dim { "–" } },
    }
}

/// A time to the second, in a form that the restore forms accept. The script converts it to local time, and does not make it relative.
pub fn exact_time(at: Timestamp) -> Markup {
    html! { time.exact datetime=(at.strftime("%Y-%m-%dT%H:%M:%SZ")) { (at.strftime("%Y-%m-%d %H:%M:%S UTC")) } }
}

/// A message whose UTC times are shown by [`exact_time`].
fn dated(message: &str) -> Markup {
    html! {
        @for word in message.split_inclusive(' ') {
            @match word.find('Z').map(|end| word.split_at(end + 1)).and_then(|(at, rest)| Some((at.parse::<Timestamp>().ok()?, rest))) {
                Some((at, rest)) => { (exact_time(at)) (rest) },
                None => (word),
            }
        }
    }
}

/// Cuts a string from a cluster that Kubernetes does not limit, such as a message or a container's reason.
pub fn shortened(value: &str) -> String {
    const MAX_CHARS: usize = 1024;
    value.char_indices().nth(MAX_CHARS).map_or_else(|| value.to_owned(), |(end, _)| format!("{}…", &value[..end]))
}

/// A message of the API, with the parts in backticks as code, and readable times.
pub fn prose(message: &str) -> Markup {
    html! { @for (part, is_code) in message.split('`').zip([false, true].into_iter().cycle()) { @if is_code { code { (part) } } @else { (dated(part)) } } }
}

/// `1 issue`, `2 issues`.
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Something to be copied: the text, and a button that copies it where scripts run.
pub fn copyable(id: &str, label: &str, text: &str) -> Markup {
    html! {
        div.copyable {
            pre { code id=(id) { (text) } }
            button.copy type="button" data-copy=(id) { span { "Copy" } span.unseen { " " (label) } }
            span.unseen role="status" {}
        }
    }
}

/// What to say where a list is empty: what it would hold, and what to do next.
pub fn empty(title: &str, next: Markup) -> Markup {
    html! { div.empty { p.what { (title) } (next) } }
}

/// A success that the page before this one led to.
pub fn notice(text: &str) -> Markup {
    html! { p.notice role="status" { (text) } }
}

/// What `?done=` stands for. Only words of ours are shown, whatever a link says.
pub fn done(code: Option<&str>) -> Markup {
    let text = match code {
        Some("deleting") => "The cluster is being deleted.",
        Some("deleted") => "The cluster was deleted.",
        Some("revoked") => "Revoked. The credential no longer works.",
        Some("scaled") => "The number of replicas was changed. Five replicas need five hosts; with fewer, the cluster runs with three.",
        Some("suspended") => "The cluster was suspended, and the machines of its node groups stop. Its data is kept.",
        Some("default-ttl") => "The default time to live was changed. It applies to clusters that are created from now on.",
        Some("resumed") => "The cluster was resumed.",
        Some("range-added") => "The pod range was added.",
        Some("access-changed") => "The change was saved.",
        Some("released") => "The cluster was released.",
        Some("copying") => "The volumes are being copied.",
        Some("protected") => "Deletion protection is on.",
        Some("unprotected") => "Deletion protection is off.",
        Some("group-made") => "The node group was created.",
        Some("group-resized") => "The node group is being resized.",
        Some("group-autoscaled") => "The node group now scales itself.",
        Some("group-changed") => "The node group was changed.",
        Some("group-rolled") => "The machines of the node group are being replaced.",
        Some("group-deleted") => "The node group is being deleted.",
        Some("member-added") => "The member was added.",
        Some("member-removed") => "The member was removed.",
        Some("limited") => "The limit was changed. Existing credentials keep their expiry.",
        Some("provider-added") => "The provider was added. Add members to give its users a role.",
        Some("provider-removed") => "The provider was removed.",
        Some("destination-added") => "The destination was added, and has accepted a test event.",
        Some("destination-tested") => "The destination has accepted the test event.",
        Some("destination-removed") => "The destination was removed.",
        Some("signed-out") => "You are signed out.",
        Some("signed-out-here") => {
            let text = "This browser is signed out, but the service failed to end the session. A copy of its cookie works for up to 12 hours.";
            return warnings(&[text.to_owned()]);
        }
        _ => return html! {},
    };
    notice(text)
}

/// What was wrong with one field.
pub fn error_of<'a>(problem: Option<&'a Problem>, field: &str) -> Option<&'a str> {
    problem?.errors.iter().find(|error| error.field == field).map(|error| rule_of(&error.message))
}

/// The rule in a validation message. The form already shows the rejected value, and a regular expression does not help a user.
fn rule_of(message: &str) -> &str {
    if is_dns1123_subdomain_error(message) {
        return "use only lowercase letters, digits, hyphens and dots, and start and end with a letter or digit";
    }
    if is_dns1123_label_error(message) {
        return "use only lowercase letters, digits and hyphens, and start and end with a letter or digit";
    }
    match message.split_once(": must ") {
        Some((value, _)) if FieldErrorKind::Invalid.strip(value).is_some_and(|shown| !shown.is_empty()) => &message[value.len() + ": ".len()..],
        _ => message,
    }
}

/// What was wrong, where it belongs to none of the `fields` that the form shows.
pub fn trouble(problem: Option<&Problem>, fields: &[&str]) -> Markup {
    let Some(problem) = problem else { return html! {} };
    if !problem.errors.is_empty() && problem.errors.iter().all(|error| fields.contains(&error.field.as_str())) {
        return html! {};
    }
    html! { div.trouble role="alert" { p.what { (problem.title) } p { (prose(&problem.detail)) } } }
}

/// One line of a form.
#[derive(Default)]
pub struct Field<'a> {
    /// Name and id.
    pub name: &'a str,
    pub label: &'a str,
    /// `type` of the input; empty for text.
    pub kind: &'a str,
    pub value: &'a str,
    pub hint: &'a str,
    pub required: bool,
    pub autocomplete: &'a str,
    /// What the value must match, and the longest.
    pub pattern: Option<&'a str>,
    pub max: Option<usize>,
    pub placeholder: Option<&'a str>,
}

pub fn field(field: &Field<'_>, problem: Option<&Problem>) -> Markup {
    let (hint, error) = (format!("{}-hint", field.name), format!("{}-error", field.name));
    let message = error_of(problem, field.name);
    let mut described = Vec::new();
    described.extend((!field.hint.is_empty()).then_some(hint.as_str()));
    described.extend(message.map(|_| error.as_str()));
    let described = (!described.is_empty()).then(|| described.join(" "));
    html! {
        div.field.wrong[message.is_some()] {
            label for=(field.name) { (field.label) @if !field.required { span.dim { " (optional)" } } }
            @if !field.hint.is_empty() { p.hint id=(hint) { (field.hint) } }
            input id=(field.name) name=(field.name) type=(if field.kind.is_empty() { "text" } else { field.kind }) value=(field.value)
                required[field.required] pattern=[field.pattern] maxlength=[field.max] placeholder=[field.placeholder]
                autocomplete=(if field.autocomplete.is_empty() { "off" } else { field.autocomplete }) spellcheck="false" autocapitalize="none"
                aria-describedby=[described] aria-invalid=[message.map(|_| "true")] autofocus[message.is_some()];
            @if let Some(message) = message { p.error id=(error) { (message) } }
        }
    }
}

/// One of several values, each with its words.
pub fn choice(name: &str, label: &str, options: &[(&str, &str)], chosen: &str, problem: Option<&Problem>) -> Markup {
    let message = error_of(problem, name);
    let error = format!("{name}-error");
    html! {
        div.field.wrong[message.is_some()] {
            label for=(name) { (label) }
            select id=(name) name=(name) aria-describedby=[message.map(|_| error.as_str())] aria-invalid=[message.map(|_| "true")] {
                @for (value, text) in options { option value=(value) selected[*value == chosen] { (text) } }
            }
            @if let Some(message) = message { p.error id=(error) { (message) } }
        }
    }
}

/// How many replicas: each choice says what it means.
pub fn replicas(chosen: i64, problem: Option<&Problem>) -> Markup {
    const CHOICES: [(i64, &str); 2] = [(3, "Tolerates one failure."), (5, "Tolerates two failures.")];
    let message = error_of(problem, "replicas");
    html! {
        fieldset.field.wrong[message.is_some()] aria-describedby=[message.map(|_| "replicas-error")] {
            legend { "Control plane replicas" }
            div.radios {
                @for (number, text) in CHOICES {
                    label.radio {
                        input type="radio" name="replicas" value=(number) checked[number == chosen];
                        span { b { (number) " replicas" } span.hint { (text) } }
                    }
                }
            }
            @if let Some(message) = message { p.error id="replicas-error" { (message) } }
        }
    }
}

/// Messages that stay on the page until their cause is gone.
pub fn warnings(messages: &[String]) -> Markup {
    html! { @if !messages.is_empty() { div.trouble role="status" { @for message in messages { p { (prose(message)) } } } } }
}

/// A button that asks once more before it sends its form. `what` is what is acted upon, for those who hear the page.
pub fn confirmed(verb: &str, what: &str, question: &str, action: &str, token: &str) -> Markup {
    html! {
        details.confirm {
            summary.button.small {
                span.shut { (verb) span.unseen { " " (what) } }
                span.opened { "Cancel" span.unseen { ": " (verb) " " (what) } }
            }
            form.ask method="post" action=(action) {
                (hidden(token))
                p { (question) }
                button.danger.small type="submit" { (verb) span.unseen { " " (what) } }
            }
        }
    }
}

/// The column of a row's buttons. Only screen readers get its title.
pub const ACTIONS: &str = "Actions";

/// A table that scrolls sideways. `label` names it for screen readers.
pub fn data_table(label: &str, columns: &[&str], rows: Markup) -> Markup {
    let head = html! { @for title in columns { th scope="col" { @if *title == ACTIONS { span.unseen { (title) } } @else { (title) } } } };
    html! { div.scroll tabindex="0" role="group" aria-label=(label) { table { thead { tr { (head) } } tbody { (rows) } } } }
}

/// A section that its heading labels. The heading has the id `<id>-title`.
pub fn titled(id: &str, title: &str, body: Markup) -> Markup {
    html! { section aria-labelledby={ (id) "-title" } { h2 id={ (id) "-title" } { (title) } (body) } }
}

/// [`titled`] as a card that holds a form.
pub fn card(id: &str, title: &str, body: Markup) -> Markup {
    html! { section.card.form aria-labelledby={ (id) "-title" } { h2 id={ (id) "-title" } { (title) } (body) } }
}

/// The name of a new cluster.
pub fn name_field(label: &str, value: &str, problem: Option<&Problem>) -> Markup {
    let hint = "Lowercase letters, digits, hyphens and dots. You cannot change it later.";
    field(&Field { name: "name", label, value, hint, required: true, max: Some(63), ..Field::default() }, problem)
}

/// The description of a new credential.
pub fn description_field(value: &str, example: &str, problem: Option<&Problem>) -> Markup {
    field(&Field { name: "description", label: "Description", value, max: Some(256), placeholder: Some(example), ..Field::default() }, problem)
}

/// Kubeconfigs or node tokens of a cluster. `now` tells which have ended; `base` is the path that they are revoked under.
/// `notes` gives an item's label, if any, and the question before its revocation.
pub fn credentials(list: &[PublicCredential], what: &str, notes: impl Fn(&PublicCredential) -> (Markup, &'static str), base: &str, token: &str, now: Timestamp) -> Markup {
    let rows = html! {
        @for item in list {
            @let (label, question) = notes(item);
            tr {
                td { @if item.description.is_empty() { span.dim { "No description" } } @else { (item.description) } (label) }
                td data-label="ID" { code { (item.id) } }
                td data-label="Created" { (time(item.created_at.as_deref().unwrap_or_default())) }
                td data-label="Expires" {
                    (time(&item.expires_at))
                    @if item.expires_at.parse::<Timestamp>().is_ok_and(|at| at <= now) { " " span.pill.off { "Expired" } }
                }
                td.actions { (confirmed("Revoke", &format!("{what} {}", item.id), question, &format!("{base}/{}/revoke", item.id), token)) }
            }
        }
    };
    data_table(&format!("Table of {what}s"), &["Description", "ID", "Created", "Expires", ACTIONS], rows)
}

/// The link to a list's next page.
pub fn more(path: &str, next: Option<&str>) -> Markup {
    html! { @if let Some(next) = next { p.paging { a href={ (path) "?continue=" (escape(next)) } { "Next page" } } } }
}

/// What is said in place of what could not be read.
pub fn unread(problem: &Problem) -> Markup {
    html! { div.trouble role="status" { p.what { (problem.title) } p { (prose(&problem.detail)) } } }
}

/// The same of what lies in a cluster: one that does not answer yet, or is suspended, refuses for that reason and not for the one that it gives.
pub fn unread_in(state: ClusterState, problem: &Problem) -> Markup {
    match state {
        ClusterState::Pending => empty("Not ready yet", html! { p { "The control plane is not ready. Reload this page in a moment." } }),
        ClusterState::Suspended => empty("Suspended", html! { p { "Resume the cluster under Settings to see this page." } }),
        ClusterState::Deleting => empty("Being deleted", html! { p { "The cluster and its data are being deleted." } }),
        ClusterState::Ready => unread(problem),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_and_sections_are_labelled_for_screen_readers() {
        let table = data_table("Table of keys", &["Name", ACTIONS], html! { tr {} }).into_string();
        let head = r#"<thead><tr><th scope="col">Name</th><th scope="col"><span class="unseen">Actions</span></th></tr></thead>"#;
        let frame = r#"<div class="scroll" tabindex="0" role="group" aria-label="Table of keys">"#;
        assert_eq!(table, format!("{frame}<table>{head}<tbody><tr></tr></tbody></table></div>"));
        let rest = r#"aria-labelledby="list-title"><h2 id="list-title">Keys</h2>x</section>"#;
        assert_eq!(titled("list", "Keys", html! { "x" }).into_string(), format!("<section {rest}"));
        assert_eq!(card("list", "Keys", html! { "x" }).into_string(), format!(r#"<section class="card form" {rest}"#));
    }

    #[test]
    fn times_are_for_people_and_programs() {
        let text = time("2026-12-01T03:04:59Z").into_string();
        assert_eq!(text, r#"<time datetime="2026-12-01T03:04:59Z">1 Dec 2026, 03:04 UTC</time>"#);
        assert!(time("").into_string().contains('–'));
    }

    #[test]
    fn times_in_a_message_lose_their_microseconds() {
        let text = prose("Zone <a>: not at 2026-12-26T20:47:41.342913Z, use `2026-12-26T20:47:42Z`").into_string();
        let time = r#"<time class="exact" datetime="2026-12-26T20:47:41Z">2026-12-26 20:47:41 UTC</time>"#;
        assert_eq!(text, format!("Zone &lt;a&gt;: not at {time}, use <code>2026-12-26T20:47:42Z</code>"));
    }

    #[test]
    fn a_problem_stands_beside_its_field_and_is_tied_to_it() {
        let problem = Problem::invalid("name", "must be short & plain");
        let name = Field { name: "name", label: "Name", hint: "A name", value: "\"><script>", required: true, ..Field::default() };
        let text = field(&name, Some(&problem)).into_string();
        assert!(text.contains("must be short &amp; plain") && text.contains(r#"aria-describedby="name-hint name-error""#), "{text}");
        assert!(text.contains(r#"aria-invalid="true""#) && !text.contains("<script>"), "{text}");
        assert!(trouble(Some(&problem), &["name"]).into_string().is_empty(), "it is not said twice");
        assert!(trouble(Some(&problem), &["email"]).into_string().contains("name: must be short"), "what has no field is said above");
        let quota = Problem::conflict("full");
        assert!(trouble(Some(&quota), &["name"]).into_string().contains("full"));
    }

    #[test]
    fn a_field_error_leaves_out_the_rejected_value() {
        assert_eq!(rule_of("Invalid value: 3: must be between min (0) and max (1)"), "must be between min (0) and max (1)");
        assert_eq!(rule_of("Required value"), "Required value");
    }

    #[test]
    fn states_are_told_in_words() {
        for (state, word) in [(ClusterState::Ready, "Ready"), (ClusterState::Pending, "Pending"), (ClusterState::Deleting, "Deleting")] {
            assert!(pill(state).into_string().contains(&format!(">{word}<")));
        }
    }

    #[test]
    fn links_cannot_put_words_into_our_mouth() {
        assert_eq!(done(Some("<b>pay here</b>")).into_string(), "");
        assert!(done(Some("revoked")).into_string().contains("Revoked"));
    }

    #[test]
    fn ended_credentials_are_marked() {
        let credential = PublicCredential { id: "abc".into(), expires_at: "2026-01-01T00:00:00Z".into(), ..PublicCredential::default() };
        let at = |text: &str| credentials(std::slice::from_ref(&credential), "kubeconfig", |_| (html! {}, "Sure?"), "/x", "t", text.parse().unwrap()).into_string();
        assert!(at("2026-01-02T00:00:00Z").contains("Expired") && !at("2025-01-01T00:00:00Z").contains("Expired"));
        assert!(at("2025-01-01T00:00:00Z").contains(r#"action="/x/abc/revoke""#));
    }

    #[test]
    fn page_tokens_are_escaped() {
        assert!(more("/api-keys", Some("a&b=")).into_string().contains("/api-keys?continue=a%26b%3D"));
    }
}
