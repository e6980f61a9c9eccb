//! What goes around every page: headers that tell browsers what a page may do, and problems shown as pages.

use axum::extract::{FromRequestParts, Request, State};
use axum::http::header::{
    ACCEPT, CACHE_CONTROL, CONTENT_LENGTH, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HeaderName, LOCATION, REFERRER_POLICY, RETRY_AFTER,
    X_CONTENT_TYPE_OPTIONS, X_FRAME_OPTIONS,
};
use axum::http::{HeaderValue, Method, StatusCode, Uri};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};

use super::form::token;
use super::layout::{Account, Shell, document};
use super::parts::prose;
use super::session::{Session, SessionCookie};
use crate::problem::{Problem, is_kubernetes_path};
use crate::state::App;

/// Nothing but our own files, no script in a page, no text made into markup but by the one policy of `console.js`, and no page of ours in a frame.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; \
                      font-src 'self'; base-uri 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types live";

const HEADERS: [(HeaderName, &str); 6] = [
    (CONTENT_SECURITY_POLICY, POLICY),
    (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (X_FRAME_OPTIONS, "DENY"),
    // Not `no-referrer`: browsers then say `Origin: null` of our own forms too.
    (REFERRER_POLICY, "same-origin"),
    (HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
    (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
];

/// A response extension: the page's form may redirect to this origin, which must be valid in a content security policy.
#[derive(Clone)]
pub(super) struct FormTarget(pub String);

/// Whether the REST API answers there, to programs.
fn is_api(uri: &Uri) -> bool {
    let path = uri.path();
    path.starts_with("/v1/") || ["/v1", "/openapi.json", "/healthz", "/readyz"].contains(&path) || is_kubernetes_path(path)
}

/// Lays the headers on what the console answers, and makes pages of problems for whoever takes HTML.
pub async fn as_pages(State(app): State<App>, request: Request, next: Next) -> Response {
    let (uri, method) = (request.uri().clone(), request.method().clone());
    if is_api(&uri) {
        return next.run(request).await;
    }
    let html = request.headers().get_all(ACCEPT).iter().any(|value| value.to_str().is_ok_and(|text| text.contains("text/html")));
    let (mut parts, body) = request.into_parts();
    let mut response = next.run(Request::from_parts(parts.clone(), body)).await;
    if let Some(problem) = response.extensions_mut().remove::<Problem>()
        && html
    {
        // Checking the session takes two reads, which a rate-limited or failing request must not cause.
        let keeps_navigation = matches!(problem.status.as_u16(), 400 | 403..=422);
        let session = if keeps_navigation { Session::of_request(&app, &parts).await.ok() } else { None };
        let mut account = session.map(|session| Account::of(&session, token(&app, &session)));
        if problem.kind == Problem::suspended().kind {
            let cookie = SessionCookie::from_request_parts(&mut parts, &app).await.ok();
            account = cookie.map(|cookie| Account { name: "Suspended account".into(), token: token(&app, &cookie), ..Account::default() });
        }
        response = if problem.status == StatusCode::UNAUTHORIZED { to_sign_in(&method, &uri) } else { shown(problem, account.as_ref(), response) };
    }
    let target = response.extensions_mut().remove::<FormTarget>();
    let headers = response.headers_mut();
    for (name, value) in HEADERS {
        headers.insert(name, HeaderValue::from_static(value));
    }
    if let Some(FormTarget(origin)) = target
        && let Ok(policy) = HeaderValue::from_str(&POLICY.replace("form-action 'self'", &format!("form-action 'self' {origin}")))
    {
        headers.insert(CONTENT_SECURITY_POLICY, policy);
    }
    // What a tenant sees is for nobody's cache, the browser's own included: it outlives signing out.
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

fn to_sign_in(method: &Method, uri: &Uri) -> Response {
    let next = if *method == Method::GET { uri.path() } else { "" };
    let location = if next.is_empty() || next == "/" { "/sign-in".to_owned() } else { format!("/sign-in?next={next}") };
    let location = HeaderValue::from_str(&location).unwrap_or(HeaderValue::from_static("/sign-in"));
    (StatusCode::SEE_OTHER, [(LOCATION, location)]).into_response()
}

fn shown(problem: Problem, account: Option<&Account>, original: Response) -> Response {
    let mut response = (problem.status, document(&Shell { account, ..view(&problem) }).into_string()).into_response();
    let mut headers = original.headers().clone();
    headers.remove(CONTENT_LENGTH);
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8"));
    if let Some(seconds) = problem.retry_after {
        headers.insert(RETRY_AFTER, HeaderValue::from(seconds));
    }
    *response.headers_mut() = headers;
    response
}

/// A page for what has no page to stand on.
fn view(problem: &Problem) -> Shell<'_> {
    Shell { title: problem.title, body: failure(problem), ..Shell::default() }
}

fn failure(problem: &Problem) -> Markup {
    html! {
        section.failure {
            p.code { (problem.status.as_u16()) }
            h1 { (problem.title) }
            p { @if problem.kind == "no-route" { "This page does not exist." } @else { (prose(&problem.detail)) } }
            @if problem.kind != Problem::suspended().kind { p { a.button href="/clusters" { "Go to your clusters" } } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_policy_allows_nothing_inline() {
        assert!(!POLICY.contains("unsafe") && POLICY.starts_with("default-src 'none'"));
    }

    #[test]
    fn a_problem_is_shown_with_its_own_words_and_nothing_of_them_is_markup() {
        let text = document(&view(&Problem::not_found("cluster", "<b>x</b>"))).into_string();
        assert!(text.contains("cluster &quot;&lt;b&gt;x&lt;/b&gt;&quot;") && text.contains(">404<"), "{text}");
    }

    #[test]
    fn programs_get_documents_and_people_pages() {
        for path in ["/v1/clusters", "/v1", "/healthz", "/openapi.json"] {
            assert!(is_api(&path.parse().unwrap()), "{path}");
        }
        for path in ["/", "/v1x", "/clusters/v1", "/favicon.ico"] {
            assert!(!is_api(&path.parse().unwrap()), "{path}");
        }
    }

    #[test]
    fn who_is_not_signed_in_comes_back_to_the_page() {
        let location = |method, path: &str| to_sign_in(&method, &path.parse().unwrap()).headers()[LOCATION].clone();
        assert_eq!(location(Method::GET, "/clusters/demo?x=1"), "/sign-in?next=/clusters/demo");
        assert_eq!(location(Method::POST, "/clusters/demo/scale"), "/sign-in");
    }
}
