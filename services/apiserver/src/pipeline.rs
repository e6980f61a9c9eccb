//! The filters that each request passes, and the routing to its handler.
//!
//! ```text
//! request -> who (certificate, token, in-process) -> impersonation -> flow control -> authorization -> body
//!         -> router: discovery, health, OpenAPI | registry: get list watch create update patch delete -> answer
//! ```
//!
//! A panic is the failure of one request.

use std::future::Future;
use std::panic::AssertUnwindSafe;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::{Buf, Bytes};
use futures::FutureExt;
use http::{Request, Response, request};
use http_body_util::{BodyExt, Limited};
use hyper::upgrade::OnUpgrade;
use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::Instrument;
use wheelhouse_access::audit::Level;
use wheelhouse_access::rbac::forbidden;
use wheelhouse_access::{Decision, User, authn};
use wheelhouse_client::{Client, Identity};
use wheelhouse_kinds::core::persistentvolume::copies;
use wheelhouse_maintenance::version::routes;
use wheelhouse_maintenance::{backup, import};
use wheelhouse_meta::Status;
use wheelhouse_meta::duration::GoDuration;
use wheelhouse_mvcc::Fence;
use wheelhouse_objects::frozen;
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_objects::status::RETRY_AFTER_REFUSAL;
use wheelhouse_objects::version::Unreadable;
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_runtime::budget::Account;
use wheelhouse_runtime::trace_context::{self, TRACEPARENT};
use wheelhouse_schema::Minor;

use crate::aggregation;
use crate::audit::latency::Layer;
use crate::audit::{self, StreamPermit};
use crate::body::{Body, ProxyBody};
use crate::connection::{InProcess, Origin};
use crate::custom::CustomResources;
use crate::discovery::extra::{METRICS_GROUP, metrics_versions};
use crate::flow::{Class, Permit};
use crate::host::{downloads, volumes};
use crate::legacy_tokens;
use crate::maintenance;
use crate::nodes::{accept, metrics_api};
use crate::registry::{Call, heartbeats};
use crate::request::Answer;
use crate::request::media;
use crate::request::path::{RequestInfo, is_below, is_mutating};
use crate::request::query::Query;
use crate::respond::{Reply, json_layout, page_not_found, status_response};
use crate::security::{AuditTrail, Exchange, Unanswered};
use crate::server::{ApiServer, Streaming};
use crate::{dispatch, health, heavy, nonresource, transit};

/// A list weighs a seat for so many bytes, and never more than so many seats.
const BYTES_PER_SEAT: usize = 100_000;
const MAX_LIST_SEATS: usize = 10;

/// What is taken in of a body that a refused request had: most bodies, and little of a flood.
const MAX_DRAINED: usize = 256 * 1024;
const DRAIN_TIME: Duration = Duration::from_secs(1);

impl ApiServer {
    /// Answers one request. Never fails: whatever goes wrong is an answer.
    pub async fn handle<B>(self: &Arc<Self>, origin: Origin, request: Request<B>) -> Response<Body>
    where
        B: http_body::Body + Send + 'static,
        B::Data: Send,
        B::Error: std::error::Error + Send + Sync + 'static,
    {
        self.handle_boxed(origin, request.map(proxy_body)).await
    }

    /// Neither generic nor `async`, so that the request path is compiled once, in this crate.
    #[inline(never)]
    fn handle_boxed(self: &Arc<Self>, origin: Origin, mut request: Request<ProxyBody>) -> BoxFuture<'_, Response<Body>> {
        if let Some(uri) = self.host.cluster_id.get().and_then(|cluster| crate::request::prefix::strip(request.uri(), cluster)) {
            *request.uri_mut() = uri;
        }
        let span = tracing::debug_span!(
            "request",
            cluster = self.host.cluster_id.get().map(String::as_str),
            method = %request.method(),
            path = request.uri().path(),
            code = tracing::field::Empty
        );
        if !span.is_disabled() {
            let named = request.headers().get(TRACEPARENT).and_then(|value| value.to_str().ok());
            if let Some(parent) = named.or(origin.traceparent()) {
                trace_context::adopt(&span, parent);
            }
        }
        Box::pin(self.handle_traced(origin, request).instrument(span))
    }

    async fn handle_traced(self: &Arc<Self>, origin: Origin, request: Request<ProxyBody>) -> Response<Body> {
        let began = Instant::now();
        let (parts, body) = request.into_parts();
        let query = Query::parse(parts.uri.query().unwrap_or(""));
        let info = RequestInfo::parse(&parts.method, parts.uri.path(), &query);
        let warnings = Mutex::new(Vec::new());
        let trail = AuditTrail::new(origin.peer());
        let class = OnceLock::new();
        let counted = Counted::default();
        let exchange = Exchange::new(&info, parts.uri.path_and_query().map_or("", |uri| uri.as_str()), &parts.headers, self.clock.now());
        let mut minor = self.minor();
        if minor.is_ok_and(|applied| self.served.may_lag(applied)) && health::Endpoint::of(&info.path).is_none() {
            minor = Box::pin(self.served.catch_up(&**self.store())).await;
        }
        let catalogue: &Catalogue = minor.map_or(&self.catalogue, |minor| self.shared.catalogue_of(minor));
        let incoming = Incoming {
            origin: &origin,
            parts: &parts,
            query: &query,
            info: &info,
            warnings: &warnings,
            trail: &trail,
            exchange: &exchange,
            class: &class,
            counted: &counted,
            minor,
            catalogue,
        };
        let resource = catalogue.find(&info.group, &info.version, &info.resource);
        let known = resource.is_some_and(|resource| info.subresource.is_empty() || resource.subresource(&info.subresource).is_some());
        if matches!(info.verb.as_str(), "update" | "patch") && resource.is_some_and(|resource| heartbeats::applies_to(resource, &info.namespace)) {
            Box::pin(heartbeats::wait_to_handle(&*self.clock)).await;
        }
        let unanswered = Unanswered { security: &self.security, trail: &trail, exchange: &exchange };
        let mut unread = Some(body);
        let answered = AssertUnwindSafe(self.answer_unless_frozen(&incoming, &mut unread)).catch_unwind().await;
        if let Some(body) = unread {
            drain_body(&parts, body).await;
        }
        let answer = answered.unwrap_or_else(|panic| {
            tracing::error!(path = %info.path, panic = wheelhouse_runtime::watchdog::panic_message(&*panic), "a request panicked");
            trail.seen().has_panicked = true;
            Err(Status::internal_error("the request could not be served").into())
        });
        let warnings = std::mem::take(&mut *warnings.lock());
        let (mut response, failure) = self.response(&incoming, answer, warnings).await;
        tracing::Span::current().record("code", response.status().as_u16());
        let took = began.elapsed();
        let known = known || counted.is_custom.load(Ordering::Relaxed);
        self.metrics.answered(&info, known, query.text("dryRun") == "All", response.status().as_u16(), took, trail.waited());
        if counted.is_usage.load(Ordering::Relaxed) {
            self.usage_history.count_response(response.status().as_u16(), (!info.is_long_running()).then_some(took));
        }
        unanswered.answered(response.status().as_u16(), failure.as_deref());
        let class = class.get();
        let headers = [
            ("audit-id", Some(trail.id())),
            ("x-kubernetes-pf-flowschema-uid", class.map(|class| class.schema_uid.as_str())),
            ("x-kubernetes-pf-prioritylevel-uid", class.map(|class| class.level_uid.as_str())),
        ];
        for (name, value) in headers {
            if let Some(Ok(mut value)) = value.map(http::HeaderValue::try_from) {
                // Keeps a value that never repeats from evicting the others out of HPACK's table.
                value.set_sensitive(name == "audit-id");
                response.headers_mut().insert(name, value);
            }
        }
        response
    }

    /// Compresses a response and charges it to the memory budget. Also returns the Status if the request failed.
    async fn response(&self, incoming: &Incoming<'_>, answer: Answer<Reply>, warnings: Vec<String>) -> (Response<Body>, Option<Box<Status>>) {
        let Incoming { origin, parts, .. } = *incoming;
        let is_json = answer.as_ref().map_or_else(|_| media::negotiate_error(&parts.headers) == media::Encoding::Json, Reply::is_plain_json);
        let failed = |status: &Status, warnings: &[String]| status_response(status, media::negotiate_error(&parts.headers), warnings);
        let (mut response, failure) = match answer {
            Ok(reply) => (reply.with_warnings(warnings).into_response(), None),
            Err(status) => (failed(&status, &warnings), Some(status)),
        };
        if is_json {
            json_layout::end_line(response.body_mut());
            if json_layout::is_pretty(incoming.query, incoming.exchange.user_agent) && incoming.info.verb != "watch" {
                json_layout::indent(response.body_mut(), self.account_for(origin));
            }
        }
        heavy::compress(&self.load.cpu, &parts.headers, &mut response).await;
        // A health check must not take a replica out of the endpoint's rotation because of one client.
        let is_read = !is_mutating(&parts.method) && health::Endpoint::of(parts.uri.path()).is_none();
        let (head, body) = response.into_parts();
        match transit::charge_response(body, is_read, self.account_for(origin)).map_err(transit::too_many_requests) {
            Ok(body) => (Response::from_parts(head, body), failure),
            Err(status) => (failed(&status, &[]), Some(status)),
        }
    }

    /// Answers clients on the network with 503 until the store has its first objects.
    pub fn refuse_clients_while_empty(&self) {
        self.storage.first_objects.start_waiting();
    }

    async fn answer_unless_frozen(self: &Arc<Self>, incoming: &Incoming<'_>, body: &mut Option<ProxyBody>) -> Answer<Reply> {
        let info = incoming.info;
        incoming.minor?;
        let is_exempt = is_served_frozen(&info.path);
        let check = || if is_exempt { Ok(()) } else { frozen::check(&self.storage.local()) };
        // Liveness is public, and the policy that says so may be missing from a frozen state.
        let liveness = health::Endpoint::of(&info.path).filter(health::Endpoint::is_liveness);
        let refusal = match check() {
            Err(refusal) => refusal,
            Ok(()) => {
                // This process creates the first objects, and a health check reports by itself what is missing.
                let first_objects = &self.storage.first_objects;
                if first_objects.are_awaited() && !(is_exempt || incoming.origin.is_in_process() || health::Endpoint::of(&info.path).is_some()) {
                    Box::pin(first_objects.require(&**self.storage.store())).await?;
                    check()?;
                }
                let answer = self.answer(incoming, body).await;
                // Refusals, discovery and reviews rest on views of the newest state, which may have frozen meanwhile.
                let rests_on_views = match &answer {
                    Ok(reply) => (!info.is_resource && reply.code.is_success() && !is_mutating(&incoming.parts.method)) || is_review(info),
                    Err(status) => status.code < 500,
                };
                match if rests_on_views { check() } else { Ok(()) } {
                    Ok(()) => return answer,
                    Err(refusal) => refusal,
                }
            }
        };
        match liveness {
            Some(endpoint) => Ok(Box::pin(health::answer(self, endpoint, incoming.query)).await),
            None => Err(refusal),
        }
    }

    async fn answer(self: &Arc<Self>, incoming: &Incoming<'_>, body: &mut Option<ProxyBody>) -> Answer<Reply> {
        let authenticated = self.authenticate(incoming).await;
        self.metrics.authenticated(authenticated.is_ok());
        incoming.warnings.lock().extend(crate::respond::warnings::ignored_bearer_token(&incoming.parts.headers, authenticated.as_ref().ok()));
        if legacy_tokens::may_be_used(authenticated.as_ref().ok())
            && let Some(token) = authn::bearer_token(&incoming.parts.headers)
        {
            Box::pin(legacy_tokens::track(self, &token, incoming.warnings, incoming.trail)).await;
        }
        let authenticated = authenticated?;
        incoming.trail.authenticated(&authenticated);
        if audit::is_host_route(&incoming.info.path) {
            let work = Box::pin(audit::serve_host_route(self, incoming.parts, incoming.info, authenticated, incoming.trail, body));
            return Box::pin(within(self.config.limits.request_timeout, work)).await;
        }
        self.security.auditor.begin(incoming.trail, *incoming.exchange).await?;
        if incoming.info.path.starts_with(import::PATH) {
            import::authorize(&authenticated)?;
            let work = async {
                let (bytes, _charge) = transit::read_body(incoming.parts, body, &self.load.transit).await?;
                maintenance::import(self, incoming.catalogue, &incoming.parts.method, &incoming.info.path, &bytes).await
            };
            // Boxed, so that the futures of all other requests do not grow.
            return Box::pin(within(self.config.limits.request_timeout, work)).await;
        }
        // The service's own requests are not the tenant's usage, and their certificates last only minutes.
        // The console's have its viewer's name.
        if let Origin::Network(connection) = incoming.origin
            && incoming.exchange.user_agent != "wheelhouse-api"
            && self.usage_history.count_request(&authenticated.name)
        {
            incoming.counted.is_usage.store(true, Ordering::Relaxed);
            if let Some(expiry) = connection.certificate_expiry(&authenticated.name) {
                self.metrics.certificate_used(expiry.since(self.clock.now()));
            }
        }
        let user = self.impersonate(incoming, authenticated)?;
        // These have limits of their own. A slow one must not hold a seat, or count as a node that waits for the API.
        if let Some(path) = incoming.info.path.strip_prefix(copies::protocol::PATH) {
            let loopback = Client::new(Arc::new(InProcess(Arc::clone(self)))).identity(Identity::loopback());
            let serving = volumes::Serving { volumes: self.host.volumes.get(), transit: self.transit(), loopback };
            return Box::pin(volumes::serve(serving, &user, incoming.parts, path, incoming.query, body)).await;
        }
        let _of_node = (user.in_group("system:nodes") && !incoming.info.is_long_running()).then(|| self.load.nodes.count());
        if incoming.origin.is_in_process() && self.load.nodes.delays(incoming.info) {
            Box::pin(self.load.nodes.pause()).await;
        }
        let seat = self.admit(incoming, &user).await?;
        if let Some(name) = downloads::name_in(&incoming.info.path) {
            return Box::pin(downloads::serve(&self.host, &incoming.parts.method, &user, name)).await;
        }
        self.authorize(incoming, &user)?;
        if incoming.info.is_long_running() {
            let permit = StreamPermit::new(self.load.streams.try_charge(1).map_err(|_| self.refuse(incoming))?, incoming.trail);
            let streaming = Streaming {
                upgrade: incoming.parts.extensions.get::<OnUpgrade>().cloned(),
                body: Mutex::new(if incoming.info.verb == "watch" { None } else { body.take() }),
                permit: Arc::clone(&permit),
                is_in_process: incoming.origin.is_in_process(),
                bookmarks: incoming.origin.bookmarks(),
            };
            let mut reply = self.serve(incoming, &user, &Bytes::new(), Some(&streaming)).await?;
            // A watch pays for its beginning; the stream counts until its body is dropped, an upgraded one until its task ends.
            drop(seat);
            reply.body = reply.body.holding(permit);
            return Ok(reply);
        }
        let _counted = self.metrics.count_in_flight(is_mutating(&incoming.parts.method));
        let work = async {
            let (bytes, _charge) = transit::read_body(incoming.parts, body, self.account_for(incoming.origin)).await?;
            self.serve(incoming, &user, &bytes, None).await
        };
        within(self.timeout(incoming)?, work).await
    }

    /// Waits for a place among the requests that run. The control plane's own calls get through when clients have taken every one, and streams
    /// but watches are not ordinary requests.
    async fn admit(&self, incoming: &Incoming<'_>, user: &User) -> Answer<Option<Permit<'_>>> {
        let info = incoming.info;
        if incoming.origin.is_in_process() || (info.is_long_running() && info.verb != "watch") {
            return Ok(None);
        }
        let class = incoming.class.get_or_init(|| self.load.flow.classify(&**self.store(), user, info));
        let _waiting = incoming.trail.timer(Layer::Queue);
        match self.load.flow.admit(class, self.weight(incoming), &self.metrics).await {
            Ok(permit) => Ok(Some(permit)),
            Err(_) => Err(self.refuse(incoming)),
        }
    }

    /// How many seats a request takes: a list one for every 100 kB that it reads, up to ten; upstream's estimate.
    fn weight(&self, incoming: &Incoming<'_>) -> u64 {
        let info = incoming.info;
        let lists = info.verb == "list" || (info.verb == "watch" && incoming.query.flag("sendInitialEvents"));
        if !lists || !info.name.is_empty() {
            return 1;
        }
        // A custom resource's keys are named after its group, and so is what does not exist and weighs nothing.
        let group = if info.group.is_empty() { "core" } else { &info.group };
        let namespace = Some(info.object_namespace()).filter(|namespace| !namespace.is_empty()).map(|namespace| format!("{namespace}/"));
        let custom = || format!("/registry/{group}/{}/{}", info.resource, namespace.unwrap_or_default());
        let known = incoming.catalogue.find(&info.group, &info.version, &info.resource);
        let prefix = known.map_or_else(custom, |resource| resource.key_prefix(info.object_namespace()));
        let snapshot = self.storage.local();
        let end = wheelhouse_mvcc::command::prefix_end(prefix.as_bytes());
        let mut bytes = 0;
        for entry in snapshot.entries(prefix.as_bytes(), Some(&end)) {
            bytes += entry.value_len();
            if bytes >= MAX_LIST_SEATS * BYTES_PER_SEAT {
                break;
            }
        }
        (bytes.div_ceil(BYTES_PER_SEAT) as u64).clamp(1, MAX_LIST_SEATS as u64)
    }

    fn refuse(&self, incoming: &Incoming<'_>) -> Box<Status> {
        self.metrics.refused(is_mutating(&incoming.parts.method));
        Status::too_many_requests("Too many requests, please try again later.", RETRY_AFTER_REFUSAL).into()
    }

    fn timeout(&self, incoming: &Incoming<'_>) -> Answer<Duration> {
        let most = if is_for_admins(incoming.info) { backup::TIMEOUT } else { self.config.limits.request_timeout };
        let Some(text) = incoming.query.first("timeout").filter(|text| !text.is_empty()) else { return Ok(most) };
        let asked =
            GoDuration::parse(text).map_err(|error| Status::bad_request(format!("invalid timeout specified in the request URL - {error}")))?;
        let asked = Duration::from_nanos(u64::try_from(asked.0).unwrap_or(0));
        Ok(if asked.is_zero() { most } else { asked.min(most) })
    }

    async fn authenticate(&self, incoming: &Incoming<'_>) -> Answer<User> {
        let _timer = incoming.trail.timer(Layer::Authentication);
        let parts = incoming.parts;
        match incoming.origin {
            Origin::Network(connection) => self.security.authenticate(connection, &parts.headers, incoming.trail).await,
            Origin::InProcess => match parts.extensions.get::<Identity>() {
                Some(identity) => Ok(User { name: identity.user.clone(), groups: identity.groups.clone(), ..User::default() }),
                None => parts.extensions.get::<User>().cloned().ok_or_else(|| Status::unauthorized().into()),
            },
        }
    }

    /// The user that the request acts as.
    fn impersonate(&self, incoming: &Incoming<'_>, user: User) -> Answer<User> {
        let impersonated = self.security.impersonate(&incoming.info.attributes(&user), &incoming.parts.headers, &self.metrics, incoming.trail)?;
        Ok(match impersonated {
            Some(impersonated) => {
                incoming.trail.impersonated(&impersonated);
                impersonated.user
            }
            None => user,
        })
    }

    /// Whether the user may do what the request asks.
    fn authorize(&self, incoming: &Incoming<'_>, user: &User) -> Answer<()> {
        let _timer = incoming.trail.timer(Layer::Authorization);
        let attributes = if is_for_admins(incoming.info) { backup::attributes(user) } else { incoming.info.attributes(user) };
        let decision = self.security.authorize(&attributes);
        self.metrics.authorized(decision.allowed());
        incoming.trail.decided(&decision);
        match decision {
            Decision::Allow { .. } => Ok(()),
            Decision::NoOpinion { reason } => Err(forbidden(&attributes, &reason).into()),
        }
    }

    async fn serve(self: &Arc<Self>, incoming: &Incoming<'_>, user: &User, body: &Bytes, streaming: Option<&Streaming>) -> Answer<Reply> {
        let (info, catalogue) = (incoming.info, incoming.catalogue);
        let reason = heavy::reason(catalogue, info, body.len(), || heavy::has_definitions(&self.storage.local()));
        let compiled = if reason == Some(heavy::CUSTOM_RESOURCE) { heavy::light_read(self, catalogue, info, incoming.query) } else { None };
        // Pinned here, so that this large future is not stored a second time.
        let work = std::pin::pin!(self.route(incoming, user, body, streaming, compiled.as_ref()));
        match reason.or_else(|| heavy::changes_large_object(catalogue, info, &self.storage).then_some("large_object")) {
            Some(heavy::CUSTOM_RESOURCE) if matches!(info.verb.as_str(), "create" | "update" | "patch" | "delete") => {
                Box::pin(heavy::write::run(&self.load.cpu, work)).await
            }
            Some(reason) if compiled.is_none() => self.load.cpu.run(reason, work).await,
            _ => work.await,
        }
    }

    /// `compiled` has the request's custom resource, for a request that must not compile one.
    async fn route(
        self: &Arc<Self>,
        incoming: &Incoming<'_>,
        user: &User,
        body: &Bytes,
        streaming: Option<&Streaming>,
        compiled: Option<&CustomResources>,
    ) -> Answer<Reply> {
        let (info, parts, catalogue) = (incoming.info, incoming.parts, incoming.catalogue);
        if info.path.starts_with("//") {
            return Ok(page_not_found());
        }
        if compiled.is_none()
            && let Some(backend) = aggregation::backend(self, catalogue, info)
        {
            if let Some(reply) = Box::pin(aggregation::openapi::missing(self, &backend, &info.path, &parts.headers)).await {
                return Ok(reply);
            }
            return Box::pin(aggregation::proxy(self, &backend, user, parts, body, streaming, incoming.trail)).await;
        }
        if !info.is_resource {
            if accept::is_tunnel(&info.path) {
                let upgrade = parts.extensions.get::<OnUpgrade>().cloned();
                return accept::answer(self, &info.path, &parts.headers, user, incoming.origin.peer(), upgrade);
            }
            if is_below(&info.path, backup::PATH) {
                let Incoming { query, warnings, trail, .. } = *incoming;
                let writer = maintenance::Writer { server: self, user, warnings, trail, revision: 0.into() };
                return Box::pin(maintenance::backup(writer, catalogue, &parts.method, &info.path, query, body)).await;
            }
            if is_below(&info.path, routes::PATH) {
                return routes::serve(self.cluster(), &self.refusals, &parts.method, &info.path, incoming.query).await.map(Reply::from);
            }
            return Box::pin(nonresource::serve(self, catalogue.minor(), parts, info, incoming.query)).await;
        }
        if info.group == METRICS_GROUP && metrics_versions(catalogue.minor()).contains(&info.version.as_str()) && self.serves_node_metrics() {
            return Box::pin(metrics_api::answer(self, &parts.method, info, incoming.query)).await;
        }
        let route = if catalogue.serves(&info.group, &info.version) {
            catalogue.route(info, &parts.method)?
        } else {
            let custom = compiled.cloned().unwrap_or_else(|| self.custom(catalogue.minor()));
            let for_finalizer = || incoming.origin.is_in_process().then(|| custom.route_for_finalizer(info, &parts.method))?;
            match custom.route(info, &parts.method).or_else(for_finalizer) {
                Some(route) => route.inspect(|_| incoming.counted.is_custom.store(true, Ordering::Relaxed))?,
                // A known group returns a Status, and an unknown one Go's plain 404 page.
                None if catalogue.knows(&info.group) => return Err(Status::path_not_found().into()),
                None => return Ok(page_not_found()),
            }
        };
        let decoded = transit::decoded::Decoded::new(self.account_for(incoming.origin));
        let call = Call {
            server: self,
            user,
            info,
            route: &route,
            query: incoming.query,
            headers: &parts.headers,
            uri: &parts.uri,
            body,
            streaming,
            now: self.clock.now(),
            fence: if incoming.origin.is_in_process() { parts.extensions.get::<Fence>().copied() } else { None },
            seed: rand::random(),
            warnings: incoming.warnings,
            trail: incoming.trail,
            decoded: Some(&decoded),
        };
        let verdict = self.security.auditor.verdict(incoming.trail, info);
        if verdict.level >= Level::Request {
            Box::pin(audit::bodies::keep_request(&call, verdict)).await;
        }
        let reply = dispatch::dispatch(&call, &parts.method).await?;
        Ok(if verdict.level == Level::RequestResponse { Box::pin(audit::bodies::keep_response(&call, verdict, reply)).await } else { reply })
    }

    fn account_for(&self, origin: &Origin) -> &Account {
        if origin.is_in_process() { &self.load.unlimited } else { &self.load.transit }
    }
}

/// A request before its body.
struct Incoming<'a> {
    origin: &'a Origin,
    parts: &'a request::Parts,
    query: &'a Query,
    info: &'a RequestInfo,
    warnings: &'a Mutex<Vec<String>>,
    trail: &'a AuditTrail,
    exchange: &'a Exchange<'a>,
    /// Where flow control puts it, once that is known.
    class: &'a OnceLock<Class>,
    counted: &'a Counted,
    /// As the request began. It keeps this minor and its catalogue until it ends.
    minor: Result<Minor, Unreadable>,
    catalogue: &'a Catalogue,
}

/// What the metrics learn about a request while it is served.
#[derive(Default)]
struct Counted {
    /// It is for a custom resource that exists.
    is_custom: AtomicBool,
    /// The usage history has counted it.
    is_usage: AtomicBool,
}

/// Whether the path is one of this server's own routes, which read the whole cluster.
fn is_for_admins(info: &RequestInfo) -> bool {
    !info.is_resource && (is_below(&info.path, backup::PATH) || is_below(&info.path, routes::PATH))
}

/// Whether a frozen cluster serves this path. An import freezes the cluster and then sends its objects.
fn is_served_frozen(path: &str) -> bool {
    is_below(path, "/wheelhouse/import") || audit::is_host_route(path)
}

fn is_review(info: &RequestInfo) -> bool {
    matches!(info.group.as_str(), "authentication.k8s.io" | "authorization.k8s.io")
}

fn proxy_body<B>(body: B) -> ProxyBody
where
    B: http_body::Body + Send + 'static,
    B::Data: Send,
    B::Error: std::error::Error + Send + Sync + 'static,
{
    body.map_frame(|frame| frame.map_data(|mut data| data.copy_to_bytes(data.remaining()))).map_err(|error| Box::new(error) as _).boxed_unsync()
}

async fn within(most: Duration, work: impl Future<Output = Answer<Reply>>) -> Answer<Reply> {
    match tokio::time::timeout(most, work).await {
        Ok(answer) => answer,
        Err(_) => Err(Status::timeout("request did not complete within the allotted timeout", 0).into()),
    }
}

/// Drains a small unread body. Otherwise an HTTP/2 client that is still sending gets a stream reset instead of the response.
async fn drain_body(parts: &request::Parts, body: ProxyBody) {
    let large = transit::content_length(&parts.headers).is_some_and(|length| length > MAX_DRAINED as u64);
    if !large && !http_body::Body::is_end_stream(&body) {
        // If the body is longer, slow or broken, the stream is reset.
        let rest: ProxyBody = Limited::new(body, MAX_DRAINED).boxed_unsync();
        let _ = tokio::time::timeout(DRAIN_TIME, rest.collect()).await;
    }
}
