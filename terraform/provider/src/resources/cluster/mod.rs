//! `wheelhouse_cluster`: a hosted control plane, with a credential for it.
//!
//! The name is the identity towards the API, the id towards Terraform: a cluster of the same name with another id is somebody's new one, and is
//! neither taken over nor deleted. The version, replicas, additional pod ranges, deletion protection, suspension, access and the hold change in place, everything else
//! that is configured asks for a new cluster.
//!
//! The credential exists only with a `kubeconfig_ttl`. It is a kubeconfig of its own, renewed by reading when two thirds of its life are over: renewing in a plan would leave the providers
//! that are configured from it without a credential in that very plan. One that was revoked is not renewed but planned anew, for a person to see.

mod kept_addresses;
mod life;
mod release;
mod schema;
mod settings;
mod state;
mod unattended;
mod version;

use async_trait::async_trait;
use wheelhouse_tenant_types::ClusterState;

use crate::framework::{Change, Context, Diagnostic, Failure, Path, Resource, Schema, Value};
use crate::service::list;

pub use life::{issue, revoke};
pub use schema::{CLUSTER_NAME, network};
pub use state::{Cluster, Network};

pub struct ClusterResource;

#[async_trait]
impl Resource for ClusterResource {
    const NAME: &'static str = "cluster";
    const IDENTITY: &'static [&'static str] = &["name"];
    type State = Cluster;

    fn schema() -> Schema {
        schema::schema()
    }

    fn validate(config: &Value) -> Vec<Diagnostic> {
        [schema::validate(config), schema::validate_clone(config), settings::validate(config), unattended::validate(config)].concat()
    }

    /// Without a credential, or with another life for it, there will be a new one.
    fn plan(change: &mut Change) {
        // Only an import leaves `kubeconfig_ttl` null. The state then lacks a clone's source, so recording `from` must not replace the cluster.
        if change.prior.get("kubeconfig_ttl").is_null() {
            change.replace.retain(|path| *path != Path::attribute("from"));
        }
        if change.config.get("kubeconfig_ttl").is_null() && change.prior.get("kubeconfig_ttl").is_null() {
            change.planned.set("kubeconfig_ttl", schema::NO_CREDENTIAL.into());
        }
        settings::plan(change);
        unattended::plan(change);
        if change.changes("public_issuer") {
            change.forget(&["issuer"]);
        }
        // A suspended cluster cannot issue a credential.
        let stays_suspended = [&change.prior, &change.planned].iter().all(|state| *state.get("suspended") == Value::Bool(true));
        // It is left over if `none` was applied during a suspension.
        let is_unwanted =
            change.planned.get("kubeconfig_ttl").text() == Some(schema::NO_CREDENTIAL) && change.prior.get("kubeconfig").text() != Some("");
        if change.is_creation() || stays_suspended || !(change.prior.get("kubeconfig").is_null() || change.changes("kubeconfig_ttl") || is_unwanted) {
            return;
        }
        change.forget(&schema::CREDENTIAL);
    }

    async fn review(cx: &Context, change: &Change) -> Vec<Diagnostic> {
        let mut found = super::claims::of_cluster(cx, change).await;
        if !change.is_deletion() {
            found.extend(version::review(cx, change).await);
            found.extend(release::review(cx, change).await);
        }
        found
    }

    async fn create(cx: &Context, wanted: Cluster) -> Result<Cluster, Failure<Cluster>> {
        life::create(cx, wanted).await
    }

    async fn read(cx: &Context, state: Cluster) -> Result<Option<Cluster>, Failure<Cluster>> {
        life::read(cx, state).await
    }

    async fn update(cx: &Context, prior: Cluster, wanted: Cluster) -> Result<Cluster, Failure<Cluster>> {
        life::update(cx, prior, wanted).await
    }

    async fn delete(cx: &Context, state: Cluster) -> Result<(), Failure<Cluster>> {
        life::delete(cx, state).await
    }

    async fn list(cx: &Context, _: &Value) -> Result<Vec<Cluster>, Vec<Diagnostic>> {
        let clusters = list(cx, "clusters", || cx.api.clusters()).await?;
        Ok(clusters.iter().filter(|cluster| cluster.state != ClusterState::Deleting).map(|cluster| Cluster::default().seen(cluster)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of a cluster without a credential.
    fn plan(before: (&str, bool), after: (&str, bool)) -> Change {
        let state = |(version, suspended): (&str, bool)| Value::map([("version", version.into()), ("suspended", suspended.into())]);
        let mut change = Change { prior: state(before), config: Value::Null, planned: state(after), replace: Vec::new() };
        ClusterResource::plan(&mut change);
        change
    }

    #[test]
    fn no_version_replaces_the_cluster_and_an_unset_one_stays() {
        let state = |version: &Value| schema::schema().complete(Value::map([("id", "c-1".into()), ("version", version.clone())]));
        for version in ["1.36".into(), "v1.37".into(), "v1.35".into(), "v1.99".into(), Value::Unknown, Value::Null] {
            let config = Value::map([("version", version.clone())]);
            let mut change = crate::framework::plan::change(&schema::schema(), state(&"v1.36".into()), state(&version), config);
            ClusterResource::plan(&mut change);
            assert!(change.replace.is_empty() && !change.changes("id"), "{version:?}");
            assert_eq!(change.changes("version"), !version.is_null(), "{version:?}");
        }
    }

    #[test]
    fn only_switching_the_public_issuer_changes_the_issuer() {
        let state = |fields| schema::schema().complete(Value::from_json(&fields));
        let older = state(serde_json::json!({"id": "c-1", "name": "a", "replicas": 3, "kubeconfig_ttl": "30d", "kubeconfig": "k"}));
        let plan = |public_issuer: Value| {
            let mut proposed = older.clone();
            proposed.set("public_issuer", public_issuer.clone());
            let config = Value::map([("name", "a".into()), ("public_issuer", public_issuer)]);
            let mut change = crate::framework::plan::change(&schema::schema(), older.clone(), proposed, config);
            ClusterResource::plan(&mut change);
            change
        };
        assert_eq!(plan(Value::Null).planned, older);
        let enabled = plan(true.into());
        assert!(enabled.planned.get("issuer").is_unknown() && enabled.replace.is_empty());
    }

    #[test]
    fn a_state_without_settings_plans_no_change_and_a_setting_makes_its_own_attribute_unknown() {
        let older = serde_json::json!({"name": "a", "replicas": 3, "kubeconfig_ttl": "30d", "kubeconfig": "k", "deletion_protection": true});
        let older = schema::schema().complete(Value::from_json(&older));
        let plan = |settings: Value| {
            let mut proposed = older.clone();
            proposed.set("settings", settings.clone());
            let config = Value::map([("name", "a".into()), ("settings", settings)]);
            let mut change = crate::framework::plan::change(&schema::schema(), older.clone(), proposed, config);
            ClusterResource::plan(&mut change);
            change
        };
        assert_eq!(plan(Value::Null).planned, older);
        let changed = plan(Value::map([("deletionProtection", "false".into())]));
        assert!(changed.planned.get("deletion_protection").is_unknown() && changed.replace.is_empty());
    }

    #[test]
    fn an_invalid_unknown_or_repeated_setting_is_refused_at_its_key() {
        let problems = |name: &str, value: Value, own: Value| -> Vec<String> {
            let config = Value::map([("settings", Value::map([(name, value)])), ("deletion_protection", own)]);
            ClusterResource::validate(&config).into_iter().map(|found| found.detail).collect()
        };
        assert!([" True".into(), Value::Unknown].into_iter().all(|value| problems("deletionProtection", value, Value::Null).is_empty()));
        assert_eq!(problems("deletionProtection", "1".into(), Value::Null), [r#"settings["deletionProtection"] must be true or false."#]);
        assert!(problems("deletionProtection", "true".into(), true.into())[0].contains("together with `deletion_protection`"));
        assert!(problems("held", "true".into(), Value::Null)[0].contains("is not one of the settings"));
    }

    #[test]
    fn only_a_configured_or_stored_lifetime_plans_a_kubeconfig() {
        let plan = |prior: Value, ttl: Value| {
            let config = Value::map([("name", "a".into()), ("kubeconfig_ttl", ttl.clone())]);
            let mut proposed = if prior.is_null() { schema::schema().complete(config.clone()) } else { prior.clone() };
            proposed.set("kubeconfig_ttl", ttl);
            let mut change = crate::framework::plan::change(&schema::schema(), prior, proposed, config);
            ClusterResource::plan(&mut change);
            change.planned
        };
        let state = |ttl: Value, kubeconfig: Value| {
            schema::schema().complete(Value::map([("name", "a".into()), ("replicas", 3.into()), ("kubeconfig_ttl", ttl), ("kubeconfig", kubeconfig)]))
        };
        for new_or_imported in [Value::Null, state(Value::Null, Value::Null)] {
            assert_eq!(plan(new_or_imported.clone(), Value::Null).get("kubeconfig_ttl").text(), Some("none"));
            assert_eq!(plan(new_or_imported, "8h".into()).get("kubeconfig_ttl").text(), Some("8h"));
        }
        let (older, without) = (state("30d".into(), "k".into()), state("none".into(), "".into()));
        assert_eq!([plan(older.clone(), Value::Null), plan(without.clone(), Value::Null)], [older.clone(), without.clone()]);
        for (prior, ttl) in [(older, "none"), (without, "8h"), (state("none".into(), "k".into()), "none")] {
            assert!(plan(prior, ttl.into()).get("kubeconfig").is_unknown(), "{ttl}");
        }
    }

    #[test]
    fn a_missing_credential_is_planned_once_the_cluster_resumes() {
        assert_eq!([true, false].map(|suspended| plan(("v1.36", true), ("v1.36", suspended)).planned.get("kubeconfig").is_unknown()), [false, true]);
    }
}
