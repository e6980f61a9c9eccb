//! Clones: new clusters whose first state is a moment of another cluster of the same account.

use std::collections::BTreeMap;

use wheelhouse_base::Moment;
use wheelhouse_kinds::fleet::cluster::ClusterSpec;
use wheelhouse_kinds::fleet::cluster::backup::{Origin, OriginKind};
use wheelhouse_kinds::fleet::cluster::settings::table::{ADDITIONAL_POD_CIDRS, CLONE_TARGETS};
use wheelhouse_kinds::fleet::{Cluster, Grant, Role};
use wheelhouse_meta::time::rfc3339;
use wheelhouse_tenant_types::{CloneSource, ClonedFrom, Cluster as PublicCluster, ClusterRequest, NetworkRequest, SettingValues, parse};

use super::{deleted, past_moment, require_archive, require_not_deleting, require_on_both};
use crate::auth::Caller;
use crate::clusters::{self, allowed_addresses, cluster_settings, find, issuer};
use crate::idempotency::Idempotency;
use crate::problem::Problem;
use crate::state::App;
use crate::versions;

/// Creates a held clone. A suspended source is fine, because the clone reads only the archive.
pub(in crate::clusters) async fn make(
    app: &App,
    caller: &Caller,
    mut request: ClusterRequest,
    from: &CloneSource,
    settings: &SettingValues,
    idempotency: &Idempotency,
) -> Result<Cluster, Problem> {
    caller.require(Role::Admin, &request.name)?;
    // A retry succeeds even if the source is gone by now.
    if let Some(made) = idempotency.made(&caller.clusters(), "cluster", &request.name).await? {
        return Ok(made);
    }
    if from.cluster.is_empty() || from.cluster.contains(['/', '%']) || from.cluster.starts_with('.') {
        return Err(Problem::invalid("from.cluster", "must be the name of a cluster"));
    }
    let at = from.at.as_deref().map_or(Ok(Moment::Latest), |at| past_moment("from.at", at, app.clock.now()))?;
    let source = source(caller, &from.cluster, at, &request.name).await?;
    require_not_deleting(&source)?;
    let settings = cluster_settings::checked(app, caller, &request.name, settings)?;
    // `spec` checks the ranges against those of the source.
    request.additional_pod_cidrs = serde_json::from_value(settings[ADDITIONAL_POD_CIDRS.setting.name].clone()).ok().or(request.additional_pod_cidrs);
    let spec = ClusterSpec {
        public_issuer: Some(issuer::base(app, request.public_issuer.unwrap_or(source.public_issuer().is_some()), source.public_issuer())?),
        allowed_addresses: Some(addresses(caller, &source, &request.name, request.allowed_addresses.take())?),
        ..spec(&source, at, &request)?
    };
    require_archive(app, caller, &source).await?;
    let mut fields = Cluster { spec, ..source.cloned_at(at) }.fields();
    wheelhouse_meta::patch::merge_value(&mut fields, settings);
    clusters::expiry::add_to_new(app, caller, &mut fields, request.ttl_seconds).await?;
    clusters::submit(caller, &request.name, fields, idempotency).await
}

/// The caller needs a role on the source only if that does not list the clone's name in `cloneTargets`. That setting does not open
/// the past, which has the Secrets that were removed to make the source fit for sharing.
async fn source(caller: &Caller, name: &str, at: Moment, target: &str) -> Result<Cluster, Problem> {
    let lists_target = |source: &Cluster| Grant { role: Role::Admin, clusters: source.setting(&CLONE_TARGETS) }.covers(target);
    if at == Moment::Latest
        && parse::cluster_name(name).is_ok()
        && let Some(source) = caller.clusters().find(name).await.map_err(|error| Problem::from_client("cluster", name, &error))?.filter(lists_target)
    {
        return Ok(source);
    }
    let source = find(caller, name).await?;
    require_on_both(caller, name, target).map(|()| source)
}

/// A clone has its source's data, so replacing its address list needs the owner of both.
fn addresses(caller: &Caller, source: &Cluster, name: &str, asked: Option<Vec<String>>) -> Result<Vec<String>, Problem> {
    let inherited = source.allowed_addresses();
    match asked.filter(|asked| *asked != inherited) {
        Some(list) if inherited.is_empty() => allowed_addresses::check_first(&list).map(|()| list),
        Some(list) => {
            caller.require(Role::Owner, source.name())?;
            allowed_addresses::check(caller, name, &list).map(|()| list)
        }
        None => Ok(inherited),
    }
}

/// The stored objects contain addresses, so a request may repeat the source's network but not change it. Only the archive knows the version
/// of an earlier moment: the fleet corrects `version` to it, or fails a clone that asks for an older one.
fn spec(source: &Cluster, at: Moment, request: &ClusterRequest) -> Result<ClusterSpec, Problem> {
    let ClusterSpec { version, network, .. } = source.spec.clone();
    let minor = request.version.as_deref().filter(|asked| !asked.is_empty()).map(|asked| versions::minor("version", asked)).transpose()?;
    if at == Moment::Latest && minor.is_some() && minor < source.minor() {
        return Err(Problem::invalid("version", format!("a clone cannot be older than its source, which has {version}")));
    }
    let asked_version = minor.map(|minor| minor.to_string());
    let NetworkRequest { pod_cidr, service_cidr, dns } = request.network.clone().unwrap_or_default();
    let pairs = [(pod_cidr, network.pod_cidr), (service_cidr, network.service_cidr), (dns, network.dns)];
    if pairs.into_iter().any(|(asked, inherited)| asked.is_some_and(|asked| asked != inherited)) {
        return Err(Problem::invalid("network", "a clone has the network of its source; omit this field"));
    }
    let inherited = source.additional_pod_cidrs();
    if request.additional_pod_cidrs.as_ref().is_some_and(|asked| !asked.starts_with(&inherited)) {
        return Err(Problem::invalid("additionalPodCIDRs", format!("must start with the ranges of the source: {}", inherited.join(", "))));
    }
    Ok(ClusterSpec {
        additional_pod_cidrs: request.additional_pod_cidrs.clone().or((!inherited.is_empty()).then_some(inherited)),
        replicas: request.replicas.unwrap_or_default(),
        origin: Some(Origin { version: asked_version.clone().unwrap_or_default(), ..Origin::clone_of(source.cluster_id(), at) }),
        version: asked_version.unwrap_or(version),
        ..source.cloned_at(at).spec
    })
}

/// Where a clone comes from, without the source's name.
pub(in crate::clusters) fn origin(cluster: &Cluster) -> Option<ClonedFrom> {
    let origin = cluster.spec.origin.as_ref().filter(|origin| origin.kind == OriginKind::Clone)?;
    let loaded = cluster.status.as_ref().and_then(|status| status.restore.as_ref()).filter(|restore| restore.id == origin.id());
    Some(ClonedFrom {
        id: origin.source.as_ref()?.to_string(),
        cluster: None,
        objects_as_of: loaded.and_then(|loaded| loaded.restored).map(|point| rfc3339(point.time)),
        volumes_as_of: loaded.and_then(|loaded| loaded.oldest_copy.as_ref()).map(|time| time.0.to_string()),
    })
}

/// Gives the clones among `shown` the present names of their sources. After a failed read they keep the IDs.
pub(crate) async fn name_sources(caller: &Caller, shown: &mut [PublicCluster]) {
    let mut sources: Vec<&mut ClonedFrom> = shown.iter_mut().filter_map(|cluster| cluster.cloned_from.as_mut()).collect();
    if sources.is_empty() {
        return;
    }
    let existing = clusters::stored(caller).await.unwrap_or_default();
    let mut names: BTreeMap<String, String> = existing.iter().map(|cluster| (cluster.cluster_id().to_string(), cluster.name().to_owned())).collect();
    if sources.iter().any(|source| !names.contains_key(&source.id)) {
        for deleted in deleted::stored(caller).await.unwrap_or_default() {
            names.entry(deleted.id.to_string()).or_insert(deleted.name);
        }
    }
    sources.iter_mut().for_each(|source| source.cluster = names.get(&source.id).cloned());
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn source() -> Cluster {
        let spec = json!({
            "replicas": 5, "version": "v1.36", "network": {"podCIDR": "10.8.0.0/16"}, "issuer": "https://issuer.test", "storageQuotaBytes": 1 << 30,
            "members": [{"replicaID": 4, "host": "a"}], "lastReplicaID": 4, "suspended": true, "deletionProtection": true, "restore": {"id": "a"},
        });
        serde_json::from_value(json!({"metadata": {"name": "shop", "uid": "u"}, "spec": spec})).expect("a cluster")
    }

    #[test]
    fn clone_inherits_settings_but_not_replicas_or_requests() {
        let expected = json!({
            "replicas": 0, "version": "v1.36", "network": source().spec.network, "issuer": "https://issuer.test", "storageQuotaBytes": 1 << 30,
            "held": true, "origin": Origin::clone_of(source().cluster_id(), Moment::Revision(7)),
        });
        assert_eq!(spec(&source(), Moment::Revision(7), &ClusterRequest::default()).map(|spec| json!(spec)), Ok(expected));
    }

    #[test]
    fn clone_has_the_pod_ranges_of_its_source_and_may_add_some() {
        let mut source = source();
        source.spec.additional_pod_cidrs = Some(vec!["10.1.0.0/16".into()]);
        let ranges = |asked: Value| {
            let request = ClusterRequest { additional_pod_cidrs: serde_json::from_value(asked).unwrap(), ..ClusterRequest::default() };
            spec(&source, Moment::Latest, &request).ok().and_then(|spec| spec.additional_pod_cidrs).map(|ranges| ranges.len())
        };
        assert_eq!([Value::Null, json!(["10.1.0.0/16", "10.2.0.0/16"]), json!(["10.2.0.0/16"])].map(ranges), [Some(1), Some(2), None]);
    }

    #[test]
    fn clone_may_be_newer_than_its_source_and_older_only_at_an_earlier_moment() {
        let versions = |at, asked: &str| {
            let spec = spec(&source(), at, &ClusterRequest { version: Some(asked.into()), ..ClusterRequest::default() }).ok()?;
            Some(format!("{} {}", spec.version, spec.origin?.version))
        };
        assert_eq!(versions(Moment::Latest, "1.37").as_deref(), Some("v1.37 v1.37"));
        assert_eq!(versions(Moment::Revision(7), "v1.35").as_deref(), Some("v1.35 v1.35"));
        assert_eq!([versions(Moment::Latest, "v1.35"), versions(Moment::Latest, "v2")], [None, None]);
    }

    #[test]
    fn network_may_be_repeated_but_not_changed() {
        let accepts = |network| {
            spec(&source(), Moment::Latest, &ClusterRequest { network: serde_json::from_value(network).unwrap(), ..ClusterRequest::default() })
                .is_ok()
        };
        assert!(accepts(json!({"podCIDR": "10.8.0.0/16", "dns": null})));
        assert!(!accepts(json!({"podCIDR": "10.9.0.0/16"})) && !accepts(json!({"dns": "10.96.0.53"})));
    }
}
