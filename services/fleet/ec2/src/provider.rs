//! The provider: instances found by their tags, made one by one with client tokens.

use async_trait::async_trait;
use aws_lc_rs::digest::{SHA256, digest};
use aws_sdk_ec2::Client;
use aws_sdk_ec2::primitives::{Blob, DateTime};
use aws_sdk_ec2::types::{self, InstanceLifecycleType, InstanceStateName, LaunchTemplateSpecification, ResourceType};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use wheelhouse_kinds::fleet::node_group::{Launch, NodeGroupSpec};
use wheelhouse_node_groups::cluster::Join;
use wheelhouse_node_groups::provider::{Found, Mark, Owner, Provider, ProviderError, Shape};
use wheelhouse_node_groups::user_data;
use wheelhouse_node_groups::world::{Instance, Notice, Phase};
use wheelhouse_tenant_types::offer::Registration;

use crate::config::{Scope, Settings};
use crate::error::{code_of, explain, is_missing};
use crate::{notices, places, shape, tags, template};

/// EC2's limit.
const PAGE: i32 = 1000;
/// Hexadecimal digits of a client token; EC2 takes 64 characters.
const TOKEN_DIGITS: usize = 56;
/// EC2's error for stopping an instance that is starting, or the reverse.
const IN_TRANSITION: &str = "IncorrectInstanceState";

pub struct Ec2 {
    ec2: Client,
    settings: Settings,
    identity: String,
    scope: Scope,
}

impl Ec2 {
    pub fn new(ec2: Client, settings: Settings) -> Self {
        Self { ec2, settings, identity: String::new(), scope: Scope::default() }
    }

    /// A named provider gets its own value of the service's tag. Every controller, also of an older
    /// release, takes an instance with its value and without one of its groups for an orphan.
    pub fn with_scope(mut self, scope: Scope) -> Self {
        if let Some(name) = &scope.name {
            self.settings.service = format!("{}/ec2.{name}", self.settings.service);
        }
        Self { scope, ..self }
    }

    /// Sets the service's identity. Without one, the provider owns no instance that lacks a group.
    pub fn with_identity(self, identity: String) -> Self {
        Self { identity, ..self }
    }

    fn mark(&self, instance: &types::Instance) -> Mark {
        match tags::of(instance.tags(), tags::SERVICE_ID) {
            None | Some("") => Mark::Missing,
            Some(identity) if identity == self.identity => Mark::Ours,
            Some(_) => Mark::Foreign,
        }
    }

    /// Sets the service's identity on an instance, and these tags.
    async fn tag(&self, instance: &str, more: &[(&str, &str)]) -> Result<(), ProviderError> {
        let own = [(tags::SERVICE_ID, self.identity.as_str())];
        let all: Vec<_> = own.iter().chain(more).map(|(key, value)| types::Tag::builder().key(*key).value(*value).build()).collect();
        self.ec2.create_tags().resources(instance).set_tags(Some(all)).send().await.map(drop).map_err(|error| explain("CreateTags", &error))
    }

    async fn instances(&self, filters: Vec<types::Filter>) -> Result<Vec<types::Instance>, ProviderError> {
        let mut pages = self.ec2.describe_instances().set_filters(Some(filters)).max_results(PAGE).into_paginator().send();
        let mut all = Vec::new();
        while let Some(page) = pages.next().await {
            let page = page.map_err(|error| explain("DescribeInstances", &error))?;
            all.extend(page.reservations().iter().flat_map(|reservation| reservation.instances().iter().cloned()));
        }
        Ok(all)
    }
}

/// A name for one request that everybody who asks for the same gives it.
pub fn client_token(parts: &[&str]) -> String {
    let hash = digest(&SHA256, parts.join("/").as_bytes());
    let digits = hex::encode(hash);
    format!("wh-{}", &digits[..TOKEN_DIGITS])
}

#[async_trait]
impl Provider for Ec2 {
    fn registration(&self) -> Registration {
        let name = self.scope.name.as_ref().map_or_else(|| "ec2".to_owned(), |name| format!("ec2.{name}"));
        Registration::new(&name, self.scope.tenants.clone())
    }

    fn places(&self, spec: &NodeGroupSpec) -> i64 {
        places::count(&self.settings, spec)
    }

    fn has_console(&self) -> bool {
        true
    }

    async fn list(&self, owner: &Owner) -> Result<(Vec<Instance>, Vec<String>), ProviderError> {
        let mut found = self.instances(vec![tags::of_service(&self.settings.service), tags::of_group(owner)]).await?;
        found.retain(|instance| self.mark(instance) != Mark::Foreign);
        let mut instances: Vec<Instance> = found.iter().map(seen).collect();
        let ids = |wanted: &dyn Fn(&types::Instance) -> bool| {
            let running = found.iter().filter(|instance| phase(instance).0 == Phase::Running && wanted(instance));
            running.filter_map(|instance| instance.instance_id().map(str::to_owned)).collect::<Vec<_>>()
        };
        let spot = ids(&|instance| instance.instance_lifecycle() == Some(&InstanceLifecycleType::Spot));
        let announced = notices::read(&self.ec2, &ids(&|_| true), &spot).await?;
        for instance in &mut instances {
            instance.region = shape::region(&self.ec2);
            instance.notice = instance.notice.take().or_else(|| announced.get(&instance.id).cloned());
        }
        // A terminated machine's addresses go to somebody else.
        let alive = found.iter().filter(|instance| matches!(phase(instance).0, Phase::Pending | Phase::Running));
        let addresses = alive.flat_map(|instance| [instance.private_ip_address(), instance.public_ip_address(), instance.ipv6_address()]);
        Ok((instances, addresses.flatten().map(str::to_owned).collect()))
    }

    async fn prepare(&self, owner: &Owner, spec: &NodeGroupSpec, join: &Join) -> Result<String, ProviderError> {
        template::prepare(&self.ec2, &self.settings, owner, spec, join).await
    }

    async fn launch(&self, owner: &Owner, spec: &NodeGroupSpec, launch: &Launch, _: Option<&Join>) -> Result<String, ProviderError> {
        let (kind, subnet) = places::of(&self.settings, spec, launch);
        let (ordinal, attempt) = (launch.ordinal.to_string(), launch.attempt.to_string());
        let own = [(tags::ORDINAL, ordinal.as_str()), (tags::FINGERPRINT, launch.fingerprint.as_str()), (tags::SERVICE_ID, self.identity.as_str())];
        let template = LaunchTemplateSpecification::builder().launch_template_name(template::name(owner)).version(&launch.template).build();
        // The type and the subnet are in it: a spec that is changed meanwhile asks for another machine, and not for the same one with other parameters.
        let place = format!("{kind}@{}", subnet.as_deref().unwrap_or_default());
        let token = client_token(&[&owner.uid, &ordinal, &attempt, &launch.template, &place]);
        let profile = self.scope.instance_profile.as_ref().map(|name| types::IamInstanceProfileSpecification::builder().name(name).build());
        let request = self
            .ec2
            .run_instances()
            .launch_template(template)
            .instance_type(kind.as_str().into())
            .set_subnet_id(subnet)
            .set_iam_instance_profile(profile)
            .min_count(1)
            .max_count(1)
            .client_token(token)
            .tag_specifications(tags::specification(ResourceType::Instance, &self.settings.service, owner, &own))
            .tag_specifications(tags::specification(ResourceType::Volume, &self.settings.service, owner, &own));
        let made = request.send().await.map_err(|error| explain("RunInstances", &error))?;
        let id = made.instances().first().and_then(|instance| instance.instance_id());
        id.map(str::to_owned).ok_or_else(|| ProviderError::Unavailable("RunInstances returned no instance".into()))
    }

    async fn terminate(&self, instance: &str) -> Result<(), ProviderError> {
        match self.ec2.terminate_instances().instance_ids(instance).send().await {
            Err(error) if !is_missing(code_of(&error)) => Err(explain("TerminateInstances", &error)),
            _ => Ok(()),
        }
    }

    async fn retain(&self, instance: &str, until: Option<i64>) -> Result<(), ProviderError> {
        let until = until.map_or_else(|| "no".to_owned(), |until| until.to_string());
        self.tag(instance, &[(tags::RETAINED_UNTIL, until.as_str())]).await
    }

    async fn adopt(&self, instance: &str) -> Result<(), ProviderError> {
        self.tag(instance, &[]).await
    }

    async fn renew_token(&self, owner: &Owner, spec: &NodeGroupSpec, instance: &str, join: &Join) -> Result<(), ProviderError> {
        let data = types::SecureBlobAttributeValue::builder().value(Blob::new(user_data::render_rejoin(owner, spec, instance, join))).build();
        match self.ec2.modify_instance_attribute().instance_id(instance).user_data(data).send().await {
            Ok(_) => Ok(()),
            Err(error) if code_of(&error) == Some(IN_TRANSITION) => Err(ProviderError::Unavailable(format!("{instance} is still stopping"))),
            Err(error) => Err(explain("ModifyInstanceAttribute", &error)),
        }
    }

    async fn stop(&self, instance: &str) -> Result<(), ProviderError> {
        match self.ec2.stop_instances().instance_ids(instance).send().await {
            Err(error) if code_of(&error) != Some(IN_TRANSITION) => Err(explain("StopInstances", &error)),
            _ => Ok(()),
        }
    }

    async fn start(&self, instance: &str) -> Result<(), ProviderError> {
        match self.ec2.start_instances().instance_ids(instance).send().await {
            Err(error) if code_of(&error) != Some(IN_TRANSITION) => Err(explain("StartInstances", &error)),
            _ => Ok(()),
        }
    }

    async fn shape(&self, owner: &Owner, spec: &NodeGroupSpec) -> Result<Shape, ProviderError> {
        shape::describe(&self.ec2, &self.settings, owner, spec).await
    }

    async fn console(&self, instance: &str) -> Result<String, ProviderError> {
        // Without `latest` EC2 returns what it buffered shortly after the launch. Only Nitro instances support it.
        let request = || self.ec2.get_console_output().instance_id(instance);
        let answer = match request().latest(true).send().await {
            Ok(answer) => answer,
            Err(_) => request().send().await.map_err(|error| explain("GetConsoleOutput", &error))?,
        };
        let encoded: String = answer.output().unwrap_or_default().split_whitespace().collect();
        let text = STANDARD.decode(encoded).map_err(|error| ProviderError::Unavailable(format!("GetConsoleOutput: invalid base64: {error}")))?;
        Ok(String::from_utf8_lossy(&text).into_owned())
    }

    async fn clean_up(&self, owner: &Owner) -> Result<(), ProviderError> {
        template::remove(&self.ec2, owner).await
    }

    async fn all(&self) -> Result<Vec<Found>, ProviderError> {
        let found = self.instances(vec![tags::of_service(&self.settings.service)]).await?;
        let living = found.iter().filter(|instance| matches!(phase(instance).0, Phase::Pending | Phase::Running));
        let of = |instance: &types::Instance| {
            let uid = tags::of(instance.tags(), tags::UID)?.to_owned();
            let Instance { id, spot, stopped, retained_until, .. } = seen(instance);
            Some(Found { instance: id, uid, mark: self.mark(instance), can_stop: !spot && !stopped, retained_until })
        };
        Ok(living.filter_map(of).collect())
    }
}

fn launched(instance: &types::Instance) -> i64 {
    instance.launch_time().map_or(0, DateTime::secs)
}

/// A stopped instance still exists. The planner starts it, and replaces it only if its node stays NotReady.
fn phase(instance: &types::Instance) -> (Phase, Option<&'static str>) {
    match instance.state().and_then(|state| state.name()) {
        Some(InstanceStateName::Pending) => (Phase::Pending, None),
        Some(InstanceStateName::Running) => (Phase::Running, None),
        Some(InstanceStateName::Stopping | InstanceStateName::Stopped) => (Phase::Running, Some("it was stopped")),
        Some(InstanceStateName::ShuttingDown) => (Phase::Ending, None),
        Some(InstanceStateName::Terminated) => (Phase::Gone, None),
        // What a later API adds is something that exists.
        _ => (Phase::Pending, None),
    }
}

fn seen(instance: &types::Instance) -> Instance {
    let id = instance.instance_id().unwrap_or_default().to_owned();
    let tag = |key: &str| tags::of(instance.tags(), key).unwrap_or_default().to_owned();
    let (phase, stopped) = phase(instance);
    Instance {
        node: id.clone(),
        id,
        ordinal: tag(tags::ORDINAL).parse().unwrap_or(0),
        fingerprint: tag(tags::FINGERPRINT),
        phase,
        launched: launched(instance),
        instance_type: instance.instance_type().map_or_else(String::new, |kind| kind.as_str().to_owned()),
        zone: instance.placement().and_then(|placement| placement.availability_zone()).unwrap_or_default().to_owned(),
        region: String::new(),
        spot: instance.instance_lifecycle() == Some(&InstanceLifecycleType::Spot),
        stopped: stopped.is_some(),
        can_retain: instance.instance_lifecycle() != Some(&InstanceLifecycleType::Spot),
        retained_until: tag(tags::RETAINED_UNTIL).parse().ok(),
        notice: stopped.map(|what| Notice { what: what.to_owned(), at: launched(instance), survives: false }),
        state_reason: instance.state_reason().and_then(|reason| reason.message()).unwrap_or_default().to_owned(),
        ..Instance::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_token_stands_for_one_request_and_fits() {
        let token = client_token(&["uid", "1", "0", "3"]);
        assert_eq!(token, client_token(&["uid", "1", "0", "3"]));
        assert_ne!(token, client_token(&["uid", "1", "1", "3"]));
        assert!(token.len() <= 64 && token.is_ascii());
    }
}
