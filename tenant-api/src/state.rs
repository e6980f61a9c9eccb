//! What handlers share.

pub mod invitation;
pub(crate) mod live;
mod oidc;
pub(crate) mod operator_key;

use std::net::IpAddr;
use std::sync::Arc;

use aws_lc_rs::hmac;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::{Api, Client};
use wheelhouse_kinds::fleet;
use wheelhouse_pki::SealingKey;
use wheelhouse_runtime::Metrics;

use self::invitation::SignUpPolicy;
use self::live::Live;
use self::oidc::Oidc;
use crate::config::Config;
use crate::limits::Buckets;
use crate::limits::gateway::Gateway;
use crate::limits::known_keys::KnownKeys;
use crate::limits::permits::Permits;
use crate::limits::write_budget::WriteBudget;
use crate::record::Sender;

/// Cloning is cheap.
#[derive(Clone, derive_more::Deref)]
#[deref(forward)]
pub struct App(Arc<Parts>);

pub struct Parts {
    /// The system control plane, as this service's own user.
    pub system: Client,
    /// The file that `system` was loaded from.
    pub(crate) system_kubeconfig: std::path::PathBuf,
    /// As it was at the start.
    pub operator_key: SealingKey,
    pub(crate) operator_key_file: std::path::PathBuf,
    /// `host:port` of the endpoint.
    pub endpoint: String,
    /// `host:port` at which this process reaches the endpoint.
    pub internal_endpoint: String,
    pub kubeconfig_server: crate::config::kubeconfig_server::ServerStyle,
    pub base_domain: String,
    pub(crate) sign_up: SignUpPolicy,
    pub(crate) trusts_first_account: bool,
    /// The base of the clusters' public issuers.
    pub(crate) issuer_url: Option<String>,
    versions_as_of: Option<jiff::civil::Date>,
    /// By address, and by account if the key is known.
    pub requests: Buckets<(IpAddr, Option<String>)>,
    pub(crate) known_keys: KnownKeys,
    pub signups: Buckets<IpAddr>,
    pub(crate) gateway: Gateway,
    pub(crate) read_permits: Permits,
    pub(crate) relay_permits: Permits,
    /// By address.
    pub(crate) download_permits: Permits,
    pub(crate) settings_writers: Permits,
    pub(crate) settings_budget: WriteBudget,
    pub(crate) console_writers: Permits,
    pub(crate) console_budget: WriteBudget,
    pub(crate) login_writers: Permits,
    pub(crate) oidc: Oidc,
    pub(crate) uploads: Permits,
    pub(crate) audit_searches: Permits,
    pub(crate) account_log: Arc<Sender>,
    pub(crate) metrics: Metrics,
    pub clock: Arc<dyn Clock>,
    /// What the console's viewers see change.
    pub live: Arc<Live>,
    /// Seals the console's sessions: from the operator's key, so that all processes have the same and keep it.
    pub session_key: SealingKey,
    /// Signs the console's forms.
    pub form_key: hmac::Key,
}

impl App {
    pub fn new(system: Client, operator_key: SealingKey, config: &Config) -> Self {
        let rate = f64::from(config.requests_per_second);
        let signups = f64::from(config.signups_per_hour);
        let metrics = Metrics::default();
        Self(Arc::new(Parts {
            account_log: Sender::new(system.clone(), &metrics),
            metrics,
            audit_searches: Permits::default(),
            live: Arc::default(),
            session_key: operator_key.derive("console sessions"),
            form_key: hmac::Key::new(hmac::HMAC_SHA256, operator_key.derive("console forms").as_bytes()),
            sign_up: SignUpPolicy::new(config, &operator_key),
            system,
            operator_key,
            operator_key_file: config.operator_key.clone(),
            endpoint: config.endpoint.clone(),
            internal_endpoint: config.internal_endpoint.clone().unwrap_or_else(|| config.endpoint.clone()),
            kubeconfig_server: config.kubeconfig_server,
            base_domain: config.base_domain.clone(),
            trusts_first_account: config.trust_first_account,
            issuer_url: config.issuer.issuer_url.clone(),
            versions_as_of: config.versions_as_of,
            requests: Buckets::new(rate, rate * 10.0),
            known_keys: KnownKeys::default(),
            signups: Buckets::new(signups / 3600.0, signups),
            gateway: Gateway::default(),
            system_kubeconfig: config.kubeconfig.clone(),
            read_permits: Permits::default(),
            relay_permits: Permits::default(),
            download_permits: Permits::default(),
            settings_writers: Permits::default(),
            settings_budget: WriteBudget::default(),
            console_writers: Permits::default(),
            console_budget: WriteBudget::default(),
            login_writers: Permits::default(),
            oidc: Oidc::new(config),
            uploads: Permits::default(),
            clock: Arc::new(SystemClock),
        }))
    }

    /// The `Tenant` objects, as this service's own user.
    pub(crate) fn tenants(&self) -> Api<'_> {
        self.system.api(fleet::GROUP, fleet::VERSION, "tenants", "")
    }

    /// The date that decides the states of Kubernetes versions.
    pub(crate) fn today(&self) -> jiff::civil::Date {
        self.versions_as_of.unwrap_or_else(|| jiff::tz::Offset::UTC.to_datetime(self.now()).date())
    }

    /// For what is shown.
    pub fn now(&self) -> jiff::Timestamp {
        wheelhouse_kinds::time::api_time(self.clock.now()).0
    }
}
