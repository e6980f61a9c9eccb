//! Bodies and pages: how requests are read and lists are cut.

use std::marker::PhantomData;

use axum::body::Bytes;
use axum::extract::rejection::BytesRejection;
use axum::extract::{FromRequest, Request};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use utoipa::IntoParams;
use wheelhouse_base::text;
use wheelhouse_client::ListOptions;
use wheelhouse_tenant_types::{Items, PageQuery};

use crate::problem::Problem;

/// Items of a page when the request names no limit.
const DEFAULT_LIMIT: u32 = 50;
/// The most items of one page.
pub(crate) const MAX_LIMIT: u32 = 500;

/// Reads a JSON body. Unknown and repeated fields are refused with their names, so that none is silently ignored. An empty body is `{}`.
pub fn body<T: DeserializeOwned>(bytes: &Bytes) -> Result<T, Problem> {
    let text =
        text::decode(if bytes.is_empty() { b"{}" } else { bytes }).map_err(|error| Problem::bad_request(format!("the body is not JSON: {error}")))?;
    // This type refuses a repeated key at any depth. Maps and `serde_json::Value` would keep the last one.
    let unique = serde_json::from_str::<serde_norway::Value>(&text);
    unique.and_then(|_| wheelhouse_schema::untrusted::from_slice(text.as_bytes())).map_err(|error| match error.classify() {
        serde_json::error::Category::Data => Problem::invalid("body", error.to_string()),
        _ => Problem::bad_request(format!("the body is not JSON: {error}")),
    })
}

/// The body of a request, whose schema is `T`. The handler decodes it when it has checked what comes first, and binds an idempotency key to the bytes.
pub struct Sent<T> {
    pub bytes: Bytes,
    of: PhantomData<fn() -> T>,
}

impl<T: DeserializeOwned> Sent<T> {
    pub fn read(&self) -> Result<T, Problem> {
        let request = body(&self.bytes)?;
        // serde would take an array for the list of a struct's fields.
        if self.bytes.trim_ascii_end().ends_with(b"]") {
            return Err(Problem::invalid("body", "must be a JSON object"));
        }
        Ok(request)
    }
}

impl<T, S: Send + Sync> FromRequest<S> for Sent<T> {
    type Rejection = BytesRejection;

    async fn from_request(request: Request, state: &S) -> Result<Self, BytesRejection> {
        Ok(Self { bytes: Bytes::from_request(request, state).await?, of: PhantomData })
    }
}

/// `?limit=&continue=`
#[derive(Debug, Default, Deserialize, derive_more::From)]
#[serde(transparent)]
pub struct Page(PageQuery);

impl Page {
    /// The first page, as long as one may be.
    pub fn whole() -> Self {
        Self(PageQuery { limit: Some(MAX_LIMIT), continue_token: String::new() })
    }

    /// Whether another page came before.
    pub fn is_further(&self) -> bool {
        !self.0.continue_token.is_empty()
    }

    pub fn options(&self) -> Result<ListOptions, Problem> {
        let limit = self.0.limit.unwrap_or(DEFAULT_LIMIT);
        if limit == 0 || limit > MAX_LIMIT {
            return Err(Problem::invalid("limit", format!("must be between 1 and {MAX_LIMIT}")));
        }
        Ok(ListOptions { limit, continue_token: self.0.continue_token.clone(), ..ListOptions::default() })
    }

    /// Refuses a token that the list cannot have issued, which would otherwise look like the list's end.
    pub(crate) fn check_token(&self, is_issued: impl Fn(&str) -> bool) -> Result<(), Problem> {
        if self.is_further() && !is_issued(&self.0.continue_token) {
            return Err(Problem::invalid("continue", "must be the token of the previous page"));
        }
        Ok(())
    }

    /// This page of `items`, which are sorted by `key`. The token is the key of the page's last item.
    pub(crate) fn cut<T>(&self, mut items: Vec<T>, key: impl Fn(&T) -> &String) -> Result<Items<T>, Problem> {
        let limit = self.options()?.limit as usize;
        items.retain(|item| *key(item) > self.0.continue_token);
        let next = (items.len() > limit).then(|| key(&items[limit - 1]).clone());
        items.truncate(limit);
        Ok(Items { items, next })
    }
}

/// Selects a page of a list that was released without pages, so a request without parameters gets all of it.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct OptionalPage {
    /// Page size. Defaults to 50 with `continue`, and otherwise to the whole list.
    #[param(minimum = 1, maximum = 500)]
    limit: Option<u32>,
    /// The `continue` token of the previous page.
    #[serde(rename = "continue", default)]
    continue_token: String,
}

impl OptionalPage {
    /// `None` for the whole list.
    pub(crate) fn page(self) -> Option<Page> {
        let Self { limit, continue_token } = self;
        (limit.is_some() || !continue_token.is_empty()).then_some(Page(PageQuery { limit, continue_token }))
    }
}

/// A list answer of the system API as a page.
pub fn page<T>(list: &Value, item: impl Fn(&Value) -> Option<T>) -> Items<T> {
    let items = list["items"].as_array().into_iter().flatten().filter_map(item).collect();
    let next = list["metadata"]["continue"].as_str().filter(|token| !token.is_empty()).map(str::to_owned);
    Items { items, next }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Sample {
        #[serde(default)]
        replicas: u32,
    }

    #[test]
    fn a_misspelt_field_is_named() {
        let problem = body::<Sample>(&Bytes::from_static(br#"{"replica": 3}"#)).unwrap_err();
        assert_eq!(problem.status, 422);
        assert!(problem.detail.contains("`replica`"), "{}", problem.detail);
        assert_eq!(body::<Sample>(&Bytes::from_static(b"{")).unwrap_err().status, 400);
        assert_eq!(body::<Sample>(&Bytes::new()).unwrap().replicas, 0);
    }

    #[test]
    fn a_body_is_an_object_and_may_start_with_a_byte_order_mark() {
        let read = |text: &'static str| Sent::<Sample> { bytes: text.into(), of: PhantomData }.read().map(|sample| sample.replicas);
        assert_eq!(read("\u{feff}{\"replicas\": 3}\r\n"), Ok(3));
        assert_eq!(read(" [3]").unwrap_err().status, 422);
    }

    #[test]
    fn a_repeated_key_is_refused_also_inside_a_free_form_value() {
        let problem = body::<Value>(&r#"{"policy": {"rules": [{"level": "Metadata"}], "rules": []}}"#.into()).unwrap_err();
        assert_eq!((problem.status.as_u16(), problem.detail.contains("duplicate entry with key \"rules\"")), (422, true));
    }

    #[test]
    fn a_list_is_cut_after_the_last_key_of_the_previous_page() {
        let cut = |token: &str| {
            let page = Page(PageQuery { limit: Some(2), continue_token: token.into() });
            let Items { items, next } = page.cut(["a", "b", "c", "d"].map(String::from).into(), |name| name).unwrap();
            (items.concat(), next)
        };
        assert_eq!([cut(""), cut("b")], [("ab".to_owned(), Some("b".to_owned())), ("cd".to_owned(), None)]);
    }

    #[test]
    fn pages_have_bounds() {
        let page = |limit| Page(PageQuery { limit: Some(limit), continue_token: String::new() }).options();
        assert!(page(0).is_err() && page(501).is_err());
        assert_eq!(page(500).unwrap().limit, 500);
    }
}
