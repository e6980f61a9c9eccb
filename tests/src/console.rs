//! Fills in the console's forms without a browser.

use crate::{Answer, Https, Request};

/// A signed-in browser without scripts.
pub struct Console(Https);

impl Console {
    pub fn sign_in(api: &Https) -> Self {
        let key = api.headers.iter().find_map(|header| header.strip_prefix("Authorization: Bearer ")).expect("a key");
        let with_cookies = |answer: &Answer| {
            let cookies: Vec<&str> = answer.headers["set-cookie"].iter().filter_map(|cookie| cookie.split(';').next()).collect();
            Https { headers: vec!["Accept: text/html".into(), format!("Cookie: {}", cookies.join("; "))], ..api.anonymous() }
        };
        let page = api.anonymous().get("/sign-in");
        let form = Request::form("/sign-in", &[("key", key), ("idempotency-key", hidden_value(&page, "idempotency-key"))]);
        Self(with_cookies(&with_cookies(&page).send(&form)))
    }

    pub fn get(&self, path: &str) -> Answer {
        self.0.get(path)
    }

    /// Follows a redirect to the form's result, and no other.
    pub fn submit(&self, action: &str, fields: &[(&str, &str)]) -> Answer {
        let page = self.get("/new-cluster");
        let answer = self.0.send(&Request::form(action, &[fields, &[("idempotency-key", hidden_value(&page, "idempotency-key"))]].concat()));
        if answer.header("location").contains("result=") { self.get(answer.header("location")) } else { answer }
    }
}

/// The value of a hidden field of a page.
pub fn hidden_value<'a>(page: &'a Answer, name: &str) -> &'a str {
    let (_, rest) = page.body.split_once(&format!(r#"type="hidden" name="{name}" value=""#)).unwrap_or_else(|| panic!("no {name}: {page:?}"));
    rest.split('"').next().unwrap_or_default()
}
