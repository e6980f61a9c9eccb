//! The service that Terraform calls, in the order in which it does:
//!
//! ```text
//! validate   GetProviderSchema, Validate…                              nothing is configured, values may be unknown
//! plan       ConfigureProvider, UpgradeResourceState, ReadResource, PlanResourceChange
//! apply      ConfigureProvider, PlanResourceChange, ApplyResourceChange, ReadDataSource, Open… and CloseEphemeralResource
//! Ctrl-C     StopProvider                                              what waits ends, and answers with what there is
//! ```
//!
//! What goes wrong is answered as diagnostics, never as a gRPC status: Terraform shows those to a person with the attribute that is to blame.

use futures::stream::{self, BoxStream};
use parking_lot::Mutex;
use tonic::{Request, Response, Status};
use uuid::Uuid;
use wheelhouse_runtime::{Stop, StopHandle, shutdown::stop_pair};
use wheelhouse_tenant_client::Api;

use super::answers::{diagnostic, diagnostics, path};
use super::dynamic::{decode, decode_json, encode};
use super::generated::tfplugin6::provider_server::Provider;
use super::generated::tfplugin6::{self as pb};
use super::identity;
use super::schema::message;
use crate::framework::registry::{AnyDataSource, AnyEphemeral, AnyResource, Entry};
use crate::framework::{Context, Diagnostic, Path, Registry, Schema, Value, plan, validate};
use crate::replacements::Replacements;
use crate::settings;

type Answer<T> = Result<Response<T>, Status>;

pub struct Server {
    registry: Registry,
    settings: Schema,
    connection: Mutex<Connection>,
    replacements: Mutex<Replacements>,
    stopping: StopHandle,
    stop: Stop,
}

/// What is known of the tenant API.
#[derive(Clone)]
enum Connection {
    NotConfigured,
    /// The provider block depends on something that is made in the same run.
    Unknown(Path),
    Ready(Api),
}

impl Server {
    pub fn new(registry: Registry) -> Self {
        let (stopping, stop) = stop_pair();
        let connection = Mutex::new(Connection::NotConfigured);
        Self { registry, settings: settings::schema(), connection, replacements: Mutex::default(), stopping, stop }
    }

    fn resource(&self, name: &str) -> Result<&Entry<dyn AnyResource>, Diagnostic> {
        self.registry.resources.get(name).ok_or_else(|| unheard_of("resource", name))
    }

    fn data_source(&self, name: &str) -> Result<&Entry<dyn AnyDataSource>, Diagnostic> {
        self.registry.data_sources.get(name).ok_or_else(|| unheard_of("data source", name))
    }

    fn ephemeral(&self, name: &str) -> Result<&Entry<dyn AnyEphemeral>, Diagnostic> {
        self.registry.ephemerals.get(name).ok_or_else(|| unheard_of("ephemeral resource", name))
    }

    fn context(&self, creation: &[u8]) -> Result<Context, Diagnostic> {
        match self.connection.lock().clone() {
            Connection::Ready(api) => Ok(Context::new(api, self.stop.clone(), String::from_utf8_lossy(creation).into_owned())),
            Connection::NotConfigured => {
                Err(Diagnostic::error("The provider is not configured", "Terraform called the provider before configuring it. Report this as a bug."))
            }
            Connection::Unknown(path) => Err(Diagnostic::error(
                format!("The provider's {path} is not known yet"),
                "The value depends on a resource that this run creates. Create that resource first with `terraform apply -target=…`.",
            )),
        }
    }

    /// A configuration against its schema, and what its owner knows beyond that.
    fn check(schema: &Schema, config: Option<&pb::DynamicValue>, further: impl Fn(&Value) -> Vec<Diagnostic>) -> Result<Vec<Diagnostic>, Diagnostic> {
        let config = value(config)?;
        let found = validate::config(schema, &config);
        // A value that is wrong by itself would be told twice.
        Ok(if found.is_empty() { further(&config) } else { found })
    }

    fn upgraded(&self, request: &pb::upgrade_resource_state::Request) -> Result<Value, Diagnostic> {
        let schema = &self.resource(&request.type_name)?.schema;
        Ok(schema.complete(stored(request.raw_state.as_ref(), request.version, schema.version)?))
    }

    async fn read(&self, request: &pb::read_resource::Request) -> Result<(Value, Vec<Diagnostic>), Diagnostic> {
        let entry = self.resource(&request.type_name)?;
        let cx = self.context(&request.private)?;
        let outcome = entry.steps.read(&cx, &value(request.current_state.as_ref())?).await;
        self.replacements.lock().observe(&request.type_name, &outcome.state);
        Ok((outcome.state, told(cx, outcome.diagnostics)))
    }

    fn planned(&self, request: &pb::plan_resource_change::Request) -> Result<plan::Change, Diagnostic> {
        let entry = self.resource(&request.type_name)?;
        let [prior, proposed, config] = [&request.prior_state, &request.proposed_new_state, &request.config].map(|v| value(v.as_ref()));
        let mut change = plan::change(&entry.schema, prior?, proposed?, config?);
        if !change.is_deletion() {
            entry.steps.plan(&mut change);
            self.replacements.lock().plan(&request.type_name, &mut change);
        }
        Ok(change)
    }

    async fn reviewed(&self, type_name: &str, change: &plan::Change) -> Vec<Diagnostic> {
        match (self.resource(type_name), self.context(&[])) {
            (Ok(entry), Ok(cx)) => entry.steps.review(&cx, change).await,
            _ => Vec::new(),
        }
    }

    async fn applied(&self, request: &pb::apply_resource_change::Request) -> Result<(Value, Vec<Diagnostic>), Diagnostic> {
        let entry = self.resource(&request.type_name)?;
        let (prior, planned) = (value(request.prior_state.as_ref())?, value(request.planned_state.as_ref())?);
        let cx = self.context(&request.planned_private)?;
        let outcome = entry.steps.apply(&cx, &prior, &planned).await;
        Ok((outcome.state, told(cx, outcome.diagnostics)))
    }

    fn identity(&self, type_name: &str, state: &Value) -> Option<pb::ResourceIdentityData> {
        identity::data(&self.resource(type_name).ok()?.steps.identity(), state)
    }

    fn upgraded_identity(&self, request: &pb::upgrade_resource_identity::Request) -> Result<Option<pb::ResourceIdentityData>, Diagnostic> {
        let stored = stored(request.raw_identity.as_ref(), request.version, identity::VERSION)?;
        Ok(identity::data(&self.resource(&request.type_name)?.steps.identity(), &stored))
    }

    /// A state with only the identity set. Terraform reads the rest next.
    fn imported(&self, request: &pb::import_resource_state::Request) -> Result<pb::import_resource_state::ImportedResource, Diagnostic> {
        let entry = self.resource(&request.type_name)?;
        let identity = entry.steps.identity();
        let given = value(request.identity.as_ref().and_then(|given| given.identity_data.as_ref()))?;
        let id = if given.is_null() { request.id.clone() } else { identity.id(&given) };
        let state = entry.schema.complete(identity.parse(&id)?);
        Ok(pb::import_resource_state::ImportedResource {
            type_name: request.type_name.clone(),
            state: encode(&state),
            private: Vec::new(),
            identity: identity::data(&identity, &state),
        })
    }

    async fn listed(&self, request: &pb::list_resource::Request) -> Result<Vec<pb::list_resource::Event>, Vec<Diagnostic>> {
        let one = |error: Diagnostic| vec![error];
        let entry = self.resource(&request.type_name).map_err(one)?;
        let cx = self.context(&[]).map_err(one)?;
        let parents = value(request.config.as_ref()).map_err(one)?;
        let states = entry.steps.list(&cx, &parents).await?;
        Ok(identity::events(&entry.steps.identity(), &states, request))
    }

    async fn looked_up(&self, request: &pb::read_data_source::Request) -> Result<(Value, Vec<Diagnostic>), Diagnostic> {
        let entry = self.data_source(&request.type_name)?;
        let cx = self.context(&[])?;
        let outcome = entry.steps.read(&cx, &value(request.config.as_ref())?).await;
        Ok((outcome.state, told(cx, outcome.diagnostics)))
    }

    async fn opened(&self, request: &pb::open_ephemeral_resource::Request) -> Result<(Value, String, Vec<Diagnostic>), Diagnostic> {
        let entry = self.ephemeral(&request.type_name)?;
        let cx = self.context(Uuid::new_v4().to_string().as_bytes())?;
        let (outcome, private) = entry.steps.open(&cx, &value(request.config.as_ref())?).await;
        Ok((outcome.state, private, told(cx, outcome.diagnostics)))
    }

    async fn closed(&self, request: &pb::close_ephemeral_resource::Request) -> Result<Vec<Diagnostic>, Diagnostic> {
        let entry = self.ephemeral(&request.type_name)?;
        let mut cx = self.context(&[])?;
        // Terraform closes ephemeral resources after StopProvider too, and their credentials must still be revoked.
        let (_running, not_stopped) = stop_pair();
        cx.stop = not_stopped;
        let private = String::from_utf8_lossy(request.private.as_deref().unwrap_or_default()).into_owned();
        let outcome = entry.steps.close(&cx, &private).await;
        Ok(told(cx, outcome.diagnostics))
    }
}

/// Warnings come before what they may explain.
fn told(cx: Context, outcome: Vec<Diagnostic>) -> Vec<Diagnostic> {
    let mut all = cx.into_warnings();
    all.extend(outcome);
    all
}

/// What a step has found, or the error that kept it from running.
fn reported(found: Result<Vec<Diagnostic>, Diagnostic>) -> Vec<pb::Diagnostic> {
    diagnostics(found.unwrap_or_else(|error| vec![error]))
}

fn value(value: Option<&pb::DynamicValue>) -> Result<Value, Diagnostic> {
    decode(value).map_err(|error| undecodable(&error))
}

/// A state or an identity from the state file.
fn stored(raw: Option<&pb::RawState>, version: i64, supported: i64) -> Result<Value, Diagnostic> {
    if version > supported {
        return Err(Diagnostic::error("Unsupported state version", "A newer version of the provider wrote this state. Upgrade the provider."));
    }
    decode_json(raw.map(|raw| raw.json.as_slice()).unwrap_or_default()).map_err(|error| undecodable(&error))
}

fn undecodable(error: &super::dynamic::WireError) -> Diagnostic {
    Diagnostic::error("Failed to decode a value from Terraform", format!("{error}. This is a bug in the provider or in Terraform."))
}

fn unheard_of(what: &str, name: &str) -> Diagnostic {
    Diagnostic::error(format!("Unknown {what} {name}"), "This version of the provider does not support it.")
}

fn capabilities() -> Option<pb::ServerCapabilities> {
    Some(pb::ServerCapabilities { plan_destroy: true, get_provider_schema_optional: true, move_resource_state: false })
}

#[tonic::async_trait]
impl Provider for Server {
    async fn get_metadata(&self, _: Request<pb::get_metadata::Request>) -> Answer<pb::get_metadata::Response> {
        use pb::get_metadata::{DataSourceMetadata, EphemeralMetadata, ListResourceMetadata, ResourceMetadata};
        let resources = self.registry.resources.keys().map(|name| ResourceMetadata { type_name: name.clone() });
        let data_sources = self.registry.data_sources.keys().map(|name| DataSourceMetadata { type_name: name.clone() });
        let ephemerals = self.registry.ephemerals.keys().map(|name| EphemeralMetadata { type_name: name.clone() });
        Ok(Response::new(pb::get_metadata::Response {
            server_capabilities: capabilities(),
            data_sources: data_sources.collect(),
            resources: resources.collect(),
            list_resources: self.registry.identities().map(|(name, _)| ListResourceMetadata { type_name: name.clone() }).collect(),
            ephemeral_resources: ephemerals.collect(),
            ..Default::default()
        }))
    }

    async fn get_provider_schema(&self, _: Request<pb::get_provider_schema::Request>) -> Answer<pb::get_provider_schema::Response> {
        let lists = self.registry.identities().map(|(name, identity)| (name.clone(), message(&identity.list_schema())));
        Ok(Response::new(pb::get_provider_schema::Response {
            list_resource_schemas: lists.collect(),
            provider: Some(message(&self.settings)),
            resource_schemas: self.registry.resources.iter().map(|(name, entry)| (name.clone(), message(&entry.schema))).collect(),
            data_source_schemas: self.registry.data_sources.iter().map(|(name, entry)| (name.clone(), message(&entry.schema))).collect(),
            ephemeral_resource_schemas: self.registry.ephemerals.iter().map(|(name, entry)| (name.clone(), message(&entry.schema))).collect(),
            server_capabilities: capabilities(),
            ..Default::default()
        }))
    }

    async fn validate_provider_config(
        &self,
        request: Request<pb::validate_provider_config::Request>,
    ) -> Answer<pb::validate_provider_config::Response> {
        let found = Self::check(&self.settings, request.get_ref().config.as_ref(), |_| Vec::new());
        Ok(Response::new(pb::validate_provider_config::Response { diagnostics: reported(found) }))
    }

    async fn validate_resource_config(
        &self,
        request: Request<pb::validate_resource_config::Request>,
    ) -> Answer<pb::validate_resource_config::Response> {
        let request = request.get_ref();
        let entry = self.resource(&request.type_name);
        let found = entry.and_then(|entry| Self::check(&entry.schema, request.config.as_ref(), |config| entry.steps.validate(config)));
        Ok(Response::new(pb::validate_resource_config::Response { diagnostics: reported(found) }))
    }

    async fn validate_data_resource_config(
        &self,
        request: Request<pb::validate_data_resource_config::Request>,
    ) -> Answer<pb::validate_data_resource_config::Response> {
        let request = request.get_ref();
        let found = self.data_source(&request.type_name).and_then(|entry| Self::check(&entry.schema, request.config.as_ref(), |_| Vec::new()));
        Ok(Response::new(pb::validate_data_resource_config::Response { diagnostics: reported(found) }))
    }

    async fn validate_ephemeral_resource_config(
        &self,
        request: Request<pb::validate_ephemeral_resource_config::Request>,
    ) -> Answer<pb::validate_ephemeral_resource_config::Response> {
        let request = request.get_ref();
        let found = self.ephemeral(&request.type_name).and_then(|entry| Self::check(&entry.schema, request.config.as_ref(), |_| Vec::new()));
        Ok(Response::new(pb::validate_ephemeral_resource_config::Response { diagnostics: reported(found) }))
    }

    async fn configure_provider(&self, request: Request<pb::configure_provider::Request>) -> Answer<pb::configure_provider::Response> {
        let request = request.get_ref();
        tracing::info!(terraform = request.terraform_version, "configuring");
        let configured = value(request.config.as_ref()).and_then(|config| match settings::unknown(&config) {
            Some(path) => Ok(Connection::Unknown(path)),
            None => settings::connect(&config, |name| std::env::var(name).ok()).map(Connection::Ready),
        });
        let diagnostics = match configured {
            Ok(connection) => {
                *self.connection.lock() = connection;
                Vec::new()
            }
            Err(error) => vec![diagnostic(error)],
        };
        Ok(Response::new(pb::configure_provider::Response { diagnostics }))
    }

    async fn upgrade_resource_state(&self, request: Request<pb::upgrade_resource_state::Request>) -> Answer<pb::upgrade_resource_state::Response> {
        Ok(Response::new(match self.upgraded(request.get_ref()) {
            Ok(state) => pb::upgrade_resource_state::Response { upgraded_state: encode(&state), diagnostics: Vec::new() },
            Err(error) => pb::upgrade_resource_state::Response { upgraded_state: None, diagnostics: vec![diagnostic(error)] },
        }))
    }

    async fn read_resource(&self, request: Request<pb::read_resource::Request>) -> Answer<pb::read_resource::Response> {
        let request = request.into_inner();
        tracing::debug!(resource = request.type_name, "reading");
        let (new_state, new_identity, found) = match self.read(&request).await {
            Ok((state, found)) => (encode(&state), self.identity(&request.type_name, &state), found),
            Err(error) => (request.current_state, request.current_identity, vec![error]),
        };
        let answer =
            pb::read_resource::Response { new_state, new_identity, private: request.private, diagnostics: diagnostics(found), deferred: None };
        Ok(Response::new(answer))
    }

    async fn plan_resource_change(&self, request: Request<pb::plan_resource_change::Request>) -> Answer<pb::plan_resource_change::Response> {
        let request = request.into_inner();
        Ok(Response::new(match self.planned(&request) {
            Ok(change) => {
                let found = diagnostics(self.reviewed(&request.type_name, &change).await);
                // The idempotency key of the creation. Terraform plans again during the apply, and only 1.16 and later pass the first plan's key back.
                let creation = match (change.is_creation(), request.planned_private.is_empty()) {
                    (true, true) => Uuid::new_v4().to_string().into_bytes(),
                    (true, false) => request.planned_private,
                    (false, _) => request.prior_private,
                };
                pb::plan_resource_change::Response {
                    planned_state: encode(&change.planned),
                    requires_replace: change.replace.iter().map(path).collect(),
                    planned_private: creation,
                    diagnostics: found,
                    planned_identity: self.identity(&request.type_name, &change.prior),
                    ..Default::default()
                }
            }
            Err(error) => pb::plan_resource_change::Response { diagnostics: vec![diagnostic(error)], ..Default::default() },
        }))
    }

    async fn apply_resource_change(&self, request: Request<pb::apply_resource_change::Request>) -> Answer<pb::apply_resource_change::Response> {
        let request = request.into_inner();
        tracing::info!(resource = request.type_name, "applying");
        let (new_state, new_identity, found) = match self.applied(&request).await {
            Ok((state, found)) => (encode(&state), self.identity(&request.type_name, &state), found),
            Err(error) => (request.prior_state, request.planned_identity, vec![error]),
        };
        let answer = pb::apply_resource_change::Response { new_state, new_identity, diagnostics: diagnostics(found), ..Default::default() };
        Ok(Response::new(answer))
    }

    async fn import_resource_state(&self, request: Request<pb::import_resource_state::Request>) -> Answer<pb::import_resource_state::Response> {
        let request = request.get_ref();
        let (imported, found) = match self.imported(request) {
            Ok(resource) => (vec![resource], Vec::new()),
            Err(error) => (Vec::new(), vec![error]),
        };
        let answer = pb::import_resource_state::Response { imported_resources: imported, diagnostics: diagnostics(found), deferred: None };
        Ok(Response::new(answer))
    }

    async fn get_resource_identity_schemas(
        &self,
        _: Request<pb::get_resource_identity_schemas::Request>,
    ) -> Answer<pb::get_resource_identity_schemas::Response> {
        let schemas = self.registry.identities().map(|(name, identity)| (name.clone(), identity::schema(&identity)));
        Ok(Response::new(pb::get_resource_identity_schemas::Response { identity_schemas: schemas.collect(), diagnostics: Vec::new() }))
    }

    async fn upgrade_resource_identity(
        &self,
        request: Request<pb::upgrade_resource_identity::Request>,
    ) -> Answer<pb::upgrade_resource_identity::Response> {
        Ok(Response::new(match self.upgraded_identity(request.get_ref()) {
            Ok(upgraded_identity) => pb::upgrade_resource_identity::Response { upgraded_identity, diagnostics: Vec::new() },
            Err(error) => pb::upgrade_resource_identity::Response { upgraded_identity: None, diagnostics: vec![diagnostic(error)] },
        }))
    }

    async fn validate_list_resource_config(
        &self,
        request: Request<pb::validate_list_resource_config::Request>,
    ) -> Answer<pb::validate_list_resource_config::Response> {
        let request = request.get_ref();
        let entry = self.resource(&request.type_name);
        let found = entry.and_then(|entry| Self::check(&entry.steps.identity().list_schema(), request.config.as_ref(), |_| Vec::new()));
        Ok(Response::new(pb::validate_list_resource_config::Response { diagnostics: reported(found) }))
    }

    type ListResourceStream = BoxStream<'static, Result<pb::list_resource::Event, Status>>;

    async fn list_resource(&self, request: Request<pb::list_resource::Request>) -> Answer<Self::ListResourceStream> {
        let failed = |found| vec![pb::list_resource::Event { diagnostic: diagnostics(found), ..Default::default() }];
        let events = self.listed(request.get_ref()).await.unwrap_or_else(failed);
        Ok(Response::new(Box::pin(stream::iter(events.into_iter().map(Ok)))))
    }

    async fn move_resource_state(&self, request: Request<pb::move_resource_state::Request>) -> Answer<pb::move_resource_state::Response> {
        let request = request.get_ref();
        let detail = format!("Moving state from {} to {} is not supported.", request.source_type_name, request.target_type_name);
        let error = diagnostic(Diagnostic::error("The resource cannot be moved", detail));
        Ok(Response::new(pb::move_resource_state::Response { diagnostics: vec![error], ..Default::default() }))
    }

    async fn read_data_source(&self, request: Request<pb::read_data_source::Request>) -> Answer<pb::read_data_source::Response> {
        let request = request.get_ref();
        tracing::debug!(data_source = request.type_name, "reading");
        let (state, found) = match self.looked_up(request).await {
            Ok((state, found)) => (encode(&state), found),
            Err(error) => (None, vec![error]),
        };
        Ok(Response::new(pb::read_data_source::Response { state, diagnostics: diagnostics(found), deferred: None }))
    }

    async fn open_ephemeral_resource(&self, request: Request<pb::open_ephemeral_resource::Request>) -> Answer<pb::open_ephemeral_resource::Response> {
        let request = request.get_ref();
        Ok(Response::new(match self.opened(request).await {
            Ok((state, private, found)) => pb::open_ephemeral_resource::Response {
                result: encode(&state),
                private: Some(private.into_bytes()),
                diagnostics: diagnostics(found),
                ..Default::default()
            },
            Err(error) => pb::open_ephemeral_resource::Response { diagnostics: vec![diagnostic(error)], ..Default::default() },
        }))
    }

    /// Nothing here asks to be renewed: what is opened outlives a run, or ends with it.
    async fn close_ephemeral_resource(
        &self,
        request: Request<pb::close_ephemeral_resource::Request>,
    ) -> Answer<pb::close_ephemeral_resource::Response> {
        let found = self.closed(request.get_ref()).await;
        Ok(Response::new(pb::close_ephemeral_resource::Response { diagnostics: reported(found) }))
    }

    async fn get_functions(&self, _: Request<pb::get_functions::Request>) -> Answer<pb::get_functions::Response> {
        Ok(Response::new(pb::get_functions::Response::default()))
    }

    async fn stop_provider(&self, _: Request<pb::stop_provider::Request>) -> Answer<pb::stop_provider::Response> {
        tracing::info!("stop requested");
        self.stopping.stop();
        Ok(Response::new(pb::stop_provider::Response::default()))
    }
}
