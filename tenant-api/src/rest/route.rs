//! A route with its OpenAPI operation.
//!
//! The operation is read from the handler's signature: [`Caller`] or [`OnCluster`] means an API key, `Query<T>` parameters, [`Sent<T>`] a body and
//! `Json<T>` a response. A handler with an argument or a result that is not a [`Part`] does not compile as a route. Only what a handler relays
//! without decoding it is declared by hand.

use axum::Json;
use axum::body::Body;
use axum::extract::{ConnectInfo, Path, Query, State};
use axum::handler::Handler;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use axum::routing::{self, MethodRouter};
use serde_json::{Value, json};
use utoipa::{IntoParams, ToSchema};
use wheelhouse_tenant_types::{self as types, AuditQuery, ClaimQuery, CreatorQuery, MonthQuery, PageQuery, UserQuery, WaitQuery};

use crate::auth::Caller;
use crate::auth::permission::Need;
use crate::changes::Wait;
use crate::clusters::OnCluster;
use crate::clusters::backups::relay::Relayed;
use crate::clusters::metrics::MetricsQuery;
use crate::pages::{OptionalPage, Page, Sent};
use crate::problem::Problem;
use crate::schemas::components;
use crate::state::App;
use crate::state::invitation::Invitation;

pub struct Route {
    pub method: &'static str,
    pub path: &'static str,
    pub handler: MethodRouter<App>,
    /// The status of a success.
    pub status: u16,
    /// An Operation Object.
    pub operation: Value,
    /// The named schemas that the operation refers to, directly or not.
    pub schemas: Vec<components::Named>,
}

pub fn get<H: Handler<T, App> + Signature<A>, T: 'static, A>(path: &'static str, handler: H) -> Route {
    Route::new("get", path, 200, routing::get(handler), H::describe)
}

pub fn patch<H: Handler<T, App> + Signature<A>, T: 'static, A>(path: &'static str, handler: H) -> Route {
    Route::new("patch", path, 200, routing::patch(handler), H::describe)
}

pub fn put<H: Handler<T, App> + Signature<A>, T: 'static, A>(path: &'static str, handler: H) -> Route {
    Route::new("put", path, 200, routing::put(handler), H::describe)
}

pub fn delete<H: Handler<T, App> + Signature<A>, T: 'static, A>(path: &'static str, status: u16, handler: H) -> Route {
    Route::new("delete", path, status, routing::delete(handler), H::describe)
}

pub fn post<H: Handler<T, App> + Signature<A>, T: 'static, A>(path: &'static str, status: u16, handler: H) -> Route {
    let mut route = Route::new("post", path, status, routing::post(handler), H::describe);
    route.parameters().push(json!({
        "name": "Idempotency-Key", "in": "header", "schema": {"type": "string", "minLength": 1, "maxLength": 128, "pattern": "^[!-~]([ -~]*[!-~])?$"},
        "description": "A random value, such as a UUID. A retry with the same key and body returns what the first request created.",
    }));
    route
}

impl Route {
    fn new(method: &'static str, path: &'static str, status: u16, handler: MethodRouter<App>, describe: fn(Self) -> Self) -> Self {
        let names = path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
        let parameters: Value =
            names.map(|name| json!({"name": name, "in": "path", "required": true, "schema": {"type": "string", "minLength": 1}})).collect();
        let mut route = Self { method, path, handler, status, operation: json!({"parameters": parameters}), schemas: Vec::new() };
        let problem = route.content::<types::Problem>("application/problem+json");
        route.operation["responses"] = json!({"default": {"description": "An error", "content": problem}});
        describe(route)
    }

    /// Generated clients name their methods after `id`, so it never changes.
    pub fn named(mut self, id: &str, summary: &str) -> Self {
        self.operation["operationId"] = id.into();
        self.operation["summary"] = summary.into();
        self.operation["responses"][self.status.to_string()]["description"] = summary.into();
        self
    }

    /// Declares the least role, which the extractor of [`Caller`] enforces. A test fails for a route that takes a caller and lacks this.
    pub fn needs(mut self, need: Need) -> Self {
        if let Some((role, scope)) = need.published() {
            self.operation["x-role"] = json!({"least": role, "on": scope});
        }
        Self { handler: need.guard(self.handler), ..self }
    }

    pub fn query<Q: IntoParams>(mut self) -> Self {
        self.parameters().extend(Q::into_params(|| None).iter().map(|parameter| json!(parameter)));
        self
    }

    pub fn body<T: ToSchema>(mut self) -> Self {
        self.operation["requestBody"] = json!({"required": true, "content": self.content::<T>("application/json")});
        self
    }

    pub fn body_is_optional(mut self) -> Self {
        self.operation["requestBody"]["required"] = false.into();
        self
    }

    pub fn response<T: ToSchema>(mut self) -> Self {
        self.operation["responses"][self.status.to_string()]["content"] = self.content::<T>("application/json");
        self
    }

    pub fn text_response(mut self) -> Self {
        self.operation["responses"][self.status.to_string()]["content"] = json!({"text/plain": {"schema": {"type": "string"}}});
        self
    }

    /// Adds a 200 with the same body, for the case in `description`.
    pub fn or_200(mut self, description: &str) -> Self {
        let content = self.operation["responses"][self.status.to_string()]["content"].clone();
        self.operation["responses"]["200"] = json!({"description": description, "content": content});
        self
    }

    /// Declares the header with which a client limits what the request gives up.
    pub fn gives_up_volumes(mut self) -> Self {
        self.parameters().push(json!({
            "name": "Wheelhouse-Shown-Volumes", "in": "header", "schema": {"type": "string"},
            "description": "The volumes that the user saw: `GROUP=TIME,…` with the `lastTransitionTime` of each group's condition `HoldsVolumes`, \
                or `none`. A request that would give up others fails with 409.",
        }));
        self
    }

    /// Marks a POST that can be repeated without an `Idempotency-Key`.
    pub fn creates_nothing(mut self) -> Self {
        self.parameters().retain(|parameter| parameter["in"] != "header");
        self
    }

    fn parameters(&mut self) -> &mut Vec<Value> {
        self.operation["parameters"].as_array_mut().expect("every route starts with a list of parameters")
    }

    fn content<T: ToSchema>(&mut self, media_type: &str) -> Value {
        components::add::<T>(&mut self.schemas);
        json!({media_type: {"schema": {"$ref": format!("#/components/schemas/{}", T::name())}}})
    }
}

/// An async function whose arguments, `Arguments`, and result are all [`Part`]s.
pub trait Signature<Arguments> {
    fn describe(route: Route) -> Route;
}

macro_rules! signature {
    ($($argument:ident),+) => {
        impl<F: FnOnce($($argument),+) -> R, R: Future<Output: Part>, $($argument: Part),+> Signature<($($argument,)+)> for F {
            fn describe(route: Route) -> Route {
                $(let route = $argument::describe(route);)+
                R::Output::describe(route)
            }
        }
    };
}

signature!(A);
signature!(A, B);
signature!(A, B, C);
signature!(A, B, C, D);
signature!(A, B, C, D, E);

/// What an argument or the result of a handler adds to its operation.
pub trait Part {
    fn describe(route: Route) -> Route {
        route
    }
}

impl Part for Caller {
    fn describe(mut route: Route) -> Route {
        route.operation["security"] = json!([{"apiKey": []}]);
        route
    }
}

impl Part for OnCluster {
    fn describe(route: Route) -> Route {
        <Caller as Part>::describe(route)
    }
}

/// Each pair is the type that a handler extracts, and the type that declares its parameters.
macro_rules! queries {
    ($($extracted:ty => $declared:ty),+) => {
        $(impl Part for Query<$extracted> {
            fn describe(route: Route) -> Route {
                route.query::<$declared>()
            }
        })+
    };
}

queries!(Page => PageQuery, Wait => WaitQuery, MetricsQuery => MetricsQuery, MonthQuery => MonthQuery, types::PathsQuery => types::PathsQuery);
queries!(ClaimQuery => ClaimQuery, AuditQuery => AuditQuery, CreatorQuery => CreatorQuery, UserQuery => UserQuery, OptionalPage => OptionalPage);

impl<T: ToSchema> Part for Sent<T> {
    fn describe(route: Route) -> Route {
        route.body::<T>()
    }
}

impl<T: ToSchema> Part for Json<T> {
    fn describe(route: Route) -> Route {
        route.response::<T>()
    }
}

impl<T: Part> Part for (StatusCode, T) {
    fn describe(route: Route) -> Route {
        T::describe(route)
    }
}

impl<T: Part> Part for Result<T, Problem> {
    fn describe(route: Route) -> Route {
        T::describe(route)
    }
}

impl<T> Part for ConnectInfo<T> {}
impl<T> Part for Path<T> {}
impl Part for HeaderMap {}
impl Part for Invitation {}
impl Part for State<App> {}
impl Part for StatusCode {}

// What is relayed.
impl Part for Body {}
impl Part for Query<Vec<(String, String)>> {}
impl Part for Relayed {}
impl Part for Response {}
