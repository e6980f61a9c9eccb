//! Query strings. `pairs` lists the parameters that are set, unescaped: `kind` repeats, which `serde_urlencoded` cannot write.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

type Pairs = Vec<(&'static str, String)>;

/// Selects a page of a list.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PageQuery {
    /// Page size. Defaults to 50.
    #[param(minimum = 1, maximum = 500)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<u32>,
    /// The `continue` token of the previous page.
    #[serde(rename = "continue", default, skip_serializing_if = "String::is_empty")]
    pub continue_token: String,
}

/// Waits for an object's next change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct WaitQuery {
    /// Wait until the object's `resourceVersion` differs from this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// How long `after` waits before it returns the unchanged object. Capped at 50, the default.
    #[serde(rename = "timeoutSeconds", skip_serializing_if = "Option::is_none")]
    pub timeout_seconds: Option<u64>,
}

/// Selects the objects to export.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ExportQuery {
    /// The moment to export. A time in RFC 3339, a revision, or `latest`.
    pub at: String,
    /// Selects the objects of one namespace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// Selects kinds, as kubectl names them, such as `deployments` or `widgets.example.com`. Defaults to all kinds.
    #[serde(rename = "kind", default, skip_serializing_if = "Vec::is_empty")]
    pub kinds: Vec<String>,
}

/// Selects the moments and objects to compare.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct DiffQuery {
    /// The earlier moment. A time in RFC 3339, a revision, or `latest`.
    pub from: String,
    /// The later moment. Defaults to now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// Selects the objects of one namespace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// Selects kinds, as kubectl names them, such as `deployments` or `widgets.example.com`. Defaults to all kinds.
    #[serde(rename = "kind", default, skip_serializing_if = "Vec::is_empty")]
    pub kinds: Vec<String>,
}

/// Selects the logins to revoke.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct UserQuery {
    /// The user's name, with the provider's prefix.
    pub user: String,
}

impl UserQuery {
    pub fn pairs(&self) -> Pairs {
        vec![("user", self.user.clone())]
    }
}

impl PageQuery {
    pub fn pairs(&self) -> Pairs {
        let token = Some(self.continue_token.clone()).filter(|token| !token.is_empty());
        pairs([("limit", self.limit.map(|limit| limit.to_string())), ("continue", token)], &[])
    }
}

impl WaitQuery {
    pub fn pairs(&self) -> Pairs {
        pairs([("after", self.after.clone()), ("timeoutSeconds", self.timeout_seconds.map(|seconds| seconds.to_string()))], &[])
    }
}

impl ExportQuery {
    pub fn pairs(&self) -> Pairs {
        pairs([("at", Some(self.at.clone())), ("namespace", self.namespace.clone())], &self.kinds)
    }
}

impl DiffQuery {
    pub fn pairs(&self) -> Pairs {
        pairs([("from", Some(self.from.clone())), ("to", self.to.clone()), ("namespace", self.namespace.clone())], &self.kinds)
    }
}

fn pairs<const N: usize>(single: [(&'static str, Option<String>); N], kinds: &[String]) -> Pairs {
    let set = single.into_iter().filter_map(|(name, value)| Some((name, value?)));
    set.chain(kinds.iter().map(|kind| ("kind", kind.clone()))).collect()
}
