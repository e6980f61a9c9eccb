//! Asking for a cluster.

use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::cluster::{DEFAULT_DNS, DEFAULT_POD_CIDR, DEFAULT_REPLICAS, DEFAULT_SERVICE_CIDR, DEFAULT_VERSION};
use wheelhouse_tenant_types::{ClusterRequest, NetworkRequest, Version, VersionState};

use super::form::Submitted;
use super::maintenance::{ttl_field, typed_seconds};
use super::named_settings::{self, Typed};
use super::parts::{Field, choice, error_of, field, hidden, name_field, replicas, trouble};
use super::session::Session;
use crate::clusters::backups::deleted::addresses_of_namesake;
use crate::problem::Problem;
use crate::{clusters, versions};

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct NewCluster {
    name: String,
    replicas: String,
    version: String,
    #[serde(rename = "network.podCIDR")]
    pod_cidr: String,
    #[serde(rename = "network.serviceCIDR")]
    service_cidr: String,
    #[serde(rename = "network.dns")]
    dns: String,
    #[serde(rename = "allowedAddresses")]
    addresses: String,
    #[serde(rename = "ttlSeconds")]
    ttl: String,
    families: String,
    #[serde(flatten)]
    settings: Typed,
}

const FIELDS: [&str; 8] = ["name", "replicas", "version", "allowedAddresses", "ttlSeconds", "network.podCIDR", "network.serviceCIDR", "network.dns"];

const DUAL_STACK: &str = "dual-stack";

const TTL_HINT: &str = "The cluster is then deleted with all its volumes. If empty, the account's default applies, if it has one.";

fn view(token: &str, offered: &[Version], fields: &NewCluster, problem: Option<&Problem>) -> Markup {
    let hint = "IP addresses and CIDRs that may connect. If empty, all may, unless a deleted cluster of this name had a list.";
    let addresses = Field { name: "allowedAddresses", label: "Allowed addresses", value: &fields.addresses, hint, ..Field::default() };
    let network = |name, label, value, placeholder| Field { name, label, value, placeholder: Some(placeholder), ..Field::default() };
    let open = offered.iter().rev().filter(|item| item.state != VersionState::Expired);
    let labels: Vec<_> = open.map(|item| (item.version.as_str(), super::version::label(&item.version, item.state))).collect();
    let versions: Vec<_> = labels.iter().map(|(version, label)| (*version, label.as_str())).collect();
    let version = if fields.version.is_empty() { DEFAULT_VERSION } else { &fields.version };
    let network_wrong = FIELDS[5..].iter().any(|name| error_of(problem, name).is_some());
    html! {
        nav.crumbs aria-label="Breadcrumb" { a href="/clusters" { "Clusters" } span aria-hidden="true" { "/" } span { "New" } }
        h1 { "Create a cluster" }
        form.card.form method="post" action="/new-cluster" {
            (hidden(token))
            (trouble(problem, &FIELDS))
            (name_field("Name", &fields.name, problem))
            (replicas(fields.replicas.parse().unwrap_or(DEFAULT_REPLICAS), problem))
            (choice("version", "Kubernetes version", &versions, version, problem))
            (field(&addresses, problem))
            (ttl_field("ttlSeconds", "Time to live", TTL_HINT, &fields.ttl, problem))
            details.more open[network_wrong || fields.families == DUAL_STACK] {
                summary { "Network" }
                p.hint { "You cannot change these later, but you can add pod ranges. Leave them empty to use the defaults." }
                (field(&network("network.podCIDR", "Pod CIDR", &fields.pod_cidr, DEFAULT_POD_CIDR), problem))
                (field(&network("network.serviceCIDR", "Service CIDR", &fields.service_cidr, DEFAULT_SERVICE_CIDR), problem))
                (field(&network("network.dns", "Cluster DNS IP", &fields.dns, DEFAULT_DNS), problem))
                (choice("families", "IP families", &[("", "IPv4"), (DUAL_STACK, "IPv4 and IPv6 (dual-stack)")], &fields.families, problem))
            }
            (named_settings::for_new_cluster(&fields.settings, problem))
            div.buttons { button.primary type="submit" { "Create cluster" } a.button href="/clusters" { "Cancel" } }
        }
    }
}

impl NewCluster {
    /// The request to the API, whose validation has the last word: a number that is none is passed on as 0.
    fn request(&self) -> ClusterRequest {
        let given = |text: &str| Some(text.trim().to_owned()).filter(|text| !text.is_empty());
        let network = NetworkRequest { pod_cidr: given(&self.pod_cidr), service_cidr: given(&self.service_cidr), dns: given(&self.dns) };
        ClusterRequest {
            name: self.name.trim().to_owned(),
            replicas: given(&self.replicas).map(|text| text.parse().unwrap_or(-1)),
            version: given(&self.version),
            network: (network != NetworkRequest::default()).then_some(network),
            ..ClusterRequest::default()
        }
    }
}

async fn shown(session: &Session, fields: &NewCluster, problem: Option<&Problem>) -> Result<Response, Problem> {
    let offered = versions::described(&session.app);
    let account = session.account();
    Ok(account.page("Create a cluster", "/clusters", problem, view(&account.token, &offered, fields, problem)))
}

pub async fn page(session: Session) -> Result<Response, Problem> {
    shown(&session, &NewCluster::default(), None).await
}

pub async fn submit(form: Submitted<Session, NewCluster>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, once } = form;
    let mut list: Vec<String> = fields.addresses.replace(',', " ").split_whitespace().map(str::to_owned).collect();
    if list.is_empty() {
        list = addresses_of_namesake(&session.caller, fields.name.trim()).await?;
    }
    let made = async {
        let (mut settings, ttl_seconds) = (named_settings::given(&fields.settings)?, typed_seconds("ttlSeconds", &fields.ttl)?);
        if fields.families == DUAL_STACK {
            // A form that is sent twice must be the same request.
            settings.make_dual_stack(once.token.as_bytes());
        }
        let request = ClusterRequest { settings: Some(settings), allowed_addresses: Some(list), ttl_seconds, ..fields.request() };
        clusters::make(&session.app, &session.caller, request, &once.idempotency()).await
    };
    match made.await {
        Ok(cluster) => Ok(Redirect::to(&format!("/clusters/{}", cluster.name())).into_response()),
        Err(problem) => shown(&session, &fields, Some(&problem)).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_left_empty_is_left_to_the_api() {
        let request = NewCluster { name: " demo ".into(), ..NewCluster::default() }.request();
        assert_eq!((request.name.as_str(), request.replicas, request.version, request.network), ("demo", None, None, None));
        let fields = NewCluster { replicas: "many".into(), dns: "10.0.0.10".into(), ..NewCluster::default() };
        let request = fields.request();
        assert_eq!(
            (request.replicas, serde_json::json!(request.network)),
            (Some(-1), serde_json::json!({"dns": "10.0.0.10"})),
            "the API says what is wrong with it"
        );
    }

    #[test]
    fn the_default_version_is_selected_a_preview_is_marked_and_an_expired_one_is_left_out() {
        let offered = [("v1.35", VersionState::Expired), ("v1.36", VersionState::Supported), ("v1.37", VersionState::Preview)];
        let offered = offered.map(|(version, state)| Version { version: version.into(), state, ..Version::default() });
        let text = view("t", &offered, &NewCluster::default(), None).into_string();
        assert!(text.contains(r#"value="v1.36" selected"#) && text.contains(">v1.37 (preview)<") && !text.contains("v1.35"), "{text}");
    }

    #[test]
    fn a_wrong_network_is_not_hidden() {
        let problem = Problem::invalid("network.podCIDR", "must be a CIDR");
        let text = view("t", &[], &NewCluster::default(), Some(&problem)).into_string();
        assert!(text.contains("<details class=\"more\" open>") && text.contains("must be a CIDR"), "{text}");
        assert!(!view("t", &[], &NewCluster::default(), None).into_string().contains(" open>"));
    }
}
