//! Carries a pod's actions out. It makes no choices beyond what each action says.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use k8s_openapi::api::core::v1::{Container, LifecycleHandler, Pod};
use tokio::sync::{Semaphore, watch};
use tokio::time::Instant;
use wheelhouse_base::Clock;
use wheelhouse_client::Client;
use wheelhouse_client::events::EventQueue;
use wheelhouse_kinds::plan::{EventNote, EventType};
use wheelhouse_runtime::removal::{self, Loss, Removal};

use super::certificates::Certificates;
use super::cgroup;
use super::id_ranges::IdRanges;
use super::images;
use super::pauses::{self, Thawed};
use super::references::ReferenceReader;
use super::remembered::Freshness;
use super::sandbox_queue;
use super::services::Services;
use super::usage;
use crate::config::KubeletConfig;
use crate::cri::api::{ImageSpec, PodSandboxConfig};
use crate::cri::{CriError, Image, Runtime};
use crate::images::Images;
use crate::lifecycle::{Action, Outcome, Resized, Why, find, restart_all};
use crate::managers::{Context, Managers, Retry};
use crate::observed::PodRuntime;
use crate::probes::{Prober, Target};
use crate::spec::env::{self, Environment};
use crate::spec::user_namespace::{self, IdRange};
use crate::spec::{NodeFacts, References, cgroups, container, labels, meta, resources, sandbox};
use crate::volumes::claims::{self, Claimed};
use crate::volumes::payload::{Inputs, Tokens};
use crate::volumes::{Volumes, claim_record, image_place, mounts, nfs, remove_orphan, sub_path, tear_down};

/// A container gets this long after SIGTERM even if its hook used the grace period up; upstream's minimum.
const LEAST_GRACE: Duration = Duration::from_secs(2);
/// Before a stop that failed is reported, so that a runtime that is away is not asked in a spin.
const STOP_RETRY: Duration = Duration::from_secs(1);
/// Of a file of variables; a process gets no more than two megabytes of them.
const ENV_FILE_MOST: u64 = 1 << 20;
/// Starts at once: each costs processes and disk, and more at once make none faster.
const STARTS: usize = 8;
/// Sandboxes that are made at once. Fewer than starts, so that of many new pods the first run before the last begin.
const SANDBOXES: usize = 4;

pub struct Executor {
    pub config: Arc<KubeletConfig>,
    pub client: Client,
    pub runtime: Runtime,
    pub prober: Prober,
    pub events: EventQueue,
    pub clock: Arc<dyn Clock>,
    /// Changes with the node's addresses and allocatable resources.
    pub facts: Arc<ArcSwap<NodeFacts>>,
    pub services: Arc<Services>,
    pub managers: Managers,
    pub(super) references: ReferenceReader,
    pub(super) certificates: Certificates,
    /// All pods refresh their volumes at whole periods after this, so that they can share reads.
    pub(super) started: tokio::time::Instant,
    pub images: Arc<Images>,
    /// Uids of the pods whose pulls are cancelled.
    pub(super) terminating: watch::Sender<BTreeSet<String>>,
    starts: Semaphore,
    sandboxes: Semaphore,
    image_mounts: tokio::sync::Mutex<()>,
    id_ranges: IdRanges,
}

/// The images of a container, present on the node.
struct Pulled {
    image: Image,
    /// The image volumes that the runtime mounts itself, by name.
    volumes: BTreeMap<String, ImageSpec>,
}

/// A step of an action failed: the reason that the status shows, and why.
pub(super) struct Refusal {
    reason: String,
    message: String,
}

async fn thawed(pod: &Pod) -> Thawed {
    pauses::thawed(meta(&pod.metadata.uid)).await
}

fn retried(usual_reason: &'static str) -> impl Fn(Retry) -> Refusal {
    move |retry| refusal(retry.reason.unwrap_or(usual_reason))(retry.message)
}

pub(super) fn refusal(reason: &'static str) -> impl Fn(String) -> Refusal {
    move |message| Refusal { reason: reason.to_owned(), message }
}

pub(super) fn text(error: impl std::error::Error) -> String {
    let mut out = error.to_string();
    let mut source = error.source();
    while let Some(inner) = source {
        let more = inner.to_string();
        if !out.contains(&more) {
            out = format!("{out}: {more}");
        }
        source = inner.source();
    }
    out
}

impl Executor {
    pub fn new(context: Context, services: Arc<Services>, managers: Managers) -> Self {
        let Context { config, client, runtime, events, clock, facts, .. } = context;
        let prober = Prober::new(runtime.clone(), crate::probes::accept_any()).on_node(Arc::clone(&facts));
        let references = ReferenceReader::new(client.clone());
        let certificates = Certificates::new(client.clone(), &config.node_name, Arc::clone(&clock), events.clone());
        let images = Arc::new(Images::new(&config.root, &config.images));
        let terminating = watch::Sender::default();
        let (starts, sandboxes) = (Semaphore::new(STARTS), Semaphore::new(SANDBOXES));
        let image_mounts = tokio::sync::Mutex::default();
        let id_ranges = IdRanges::new(config.root.join("pods"));
        Self {
            config,
            client,
            runtime,
            prober,
            events,
            clock,
            facts,
            services,
            managers,
            references,
            certificates,
            started: tokio::time::Instant::now(),
            images,
            terminating,
            starts,
            sandboxes,
            image_mounts,
            id_ranges,
        }
    }

    /// Copies what the runtime supports into the node's facts.
    pub(super) async fn update_profile(&self) -> Result<(), CriError> {
        let profile = self.runtime.profile().await?;
        if self.facts.load().runtime != *profile {
            self.facts.rcu(|facts| NodeFacts { runtime: (*profile).clone(), ..NodeFacts::clone(facts) });
        }
        Ok(())
    }

    /// Does it, whatever it takes, and says what became of it.
    pub async fn carry_out(&self, pod: &Pod, runtime: &PodRuntime, action: &Action) -> Outcome {
        let done = match action {
            Action::Prepare => self.prepare(pod, runtime).await,
            Action::CreateSandbox { attempt } => self.create_sandbox(pod, *attempt).await,
            Action::StartContainer { name, attempt, sandbox_id } => self.start(pod, runtime, name, *attempt, sandbox_id).await,
            Action::StopContainer { id, name, grace, why } => self.stop(pod, runtime, (id, name), *grace, why).await,
            Action::Resize { containers, .. } => self.resize(pod, containers).await,
            Action::RemoveContainer { id } => self.remove_container(pod, runtime, id).await,
            Action::StopSandbox { id } => {
                thawed(pod).await.run(pauses::COMMAND, self.runtime.stop_sandbox(id)).await.map_err(|error| refusal("FailedKillPod")(text(error)))
            }
            Action::RemoveSandbox { id } => self.runtime.remove_sandbox(id).await.map_err(|error| refusal("")(text(error))),
            Action::CleanUp => self.clean_up(pod).await,
        };
        match done {
            Ok(()) => Outcome::Done,
            Err(Refusal { reason, message }) => {
                tracing::debug!(pod = crate::spec::full_name(pod), ?action, reason, message, "pod action failed");
                if matches!(action, Action::Prepare | Action::StopContainer { .. } | Action::StopSandbox { .. } | Action::CleanUp) {
                    self.event(pod, EventType::Warning, &reason, message.clone());
                }
                if matches!(
                    action,
                    Action::StopContainer { .. } | Action::StopSandbox { .. } | Action::RemoveContainer { .. } | Action::RemoveSandbox { .. }
                ) {
                    tokio::time::sleep(STOP_RETRY).await;
                }
                Outcome::Failed { reason, message }
            }
        }
    }

    fn folder(&self, pod: &Pod) -> PathBuf {
        self.config.pod_folder(meta(&pod.metadata.uid))
    }

    pub(super) fn logs(&self, pod: &Pod) -> PathBuf {
        let m = &pod.metadata;
        self.config.pod_logs(meta(&m.namespace), meta(&m.name), meta(&m.uid))
    }

    /// Recorded whenever the API takes it: a pod's life does not wait for that.
    fn event(&self, pod: &Pod, kind_of_event: EventType, reason: &str, message: String) {
        self.events.push(EventNote::about::<Pod>(&pod.metadata, kind_of_event, reason, message));
    }

    async fn prepare(&self, pod: &Pod, runtime: &PodRuntime) -> Result<(), Refusal> {
        let failed = refusal("FailedMount");
        for folder in [self.folder(pod).join("containers"), self.logs(pod)] {
            std::fs::create_dir_all(&folder).map_err(|error| failed(format!("failed to create {}: {error}", folder.display())))?;
        }
        // Volumes are writable by every user, so only this keeps the machine's other users out.
        std::fs::set_permissions(self.folder(pod), std::os::unix::fs::PermissionsExt::from_mode(0o750)).map_err(|error| failed(text(error)))?;
        let facts = self.facts.load_full();
        let timer = self.runtime.instruments.cgroup("create");
        let is_running = runtime.ready_sandbox().is_some();
        // A running pod has its cgroup. Limits that it cannot take yet are those of a resize, which is retried by itself.
        let created = if is_running && cgroup::check_usage(pod, &facts).is_err() { Ok(()) } else { cgroup::create(pod, &facts).await };
        if let Some(error) = created.err().filter(|_| !is_running) {
            let cause = cgroup::problem().unwrap_or_else(|| error.to_string());
            return Err(refusal("FailedCreatePodContainer")(format!("unable to ensure pod container exists: {cause}")));
        }
        drop(timer);
        self.certificates.await_answers(meta(&pod.metadata.uid)).await;
        let (references, tokens) = self.pod_references(pod, Freshness::Current).await.map_err(&failed)?;
        self.managers.prepare(pod).await.map_err(retried("FailedMount"))?;
        let claimed = self.claimed(pod, is_running).await.map_err(&failed)?;
        self.managers.mount(pod, &claimed).await.map_err(retried("FailedMount"))?;
        // After a restart of the agent the pod may be running, and fsGroup must not be applied to its files again.
        let ips = if is_running { pod_ips(runtime, &facts, pod) } else { Vec::new() };
        self.volumes(pod, &ips, &references, &tokens, &claimed).await.map(drop).map_err(failed)
    }

    /// The pod's PersistentVolumes. A running pod keeps those that it started with, whatever became of their claims.
    async fn claimed(&self, pod: &Pod, is_running: bool) -> Result<Claimed, String> {
        let folder = self.folder(pod);
        if is_running && let Some(claimed) = claim_record::read(&folder) {
            self.references.keep_claimed(pod, &claimed);
            return Ok(claimed);
        }
        let claimed = self.references.claimed(pod).await?;
        match if is_running { claim_record::write(&folder, &claimed) } else { claim_record::acquire(&folder, &claimed) } {
            Err(error) if error.kind() == std::io::ErrorKind::ResourceBusy => {
                // Under an older agent both pods may have run, and their records would now block each other.
                let _ = claim_record::remove(&folder);
                return Err(error.to_string());
            }
            Err(error) => tracing::warn!(pod = crate::spec::full_name(pod), %error, "failed to record the volumes of a pod"),
            Ok(()) => {}
        }
        Ok(claimed)
    }

    async fn pod_references(&self, pod: &Pod, freshness: Freshness) -> Result<(References, Tokens), String> {
        let mut references = self.references.read(pod, freshness).await.map_err(text)?;
        let tokens = self.references.tokens(pod, self.clock.now()).await;
        references.certificates.extend(self.certificates.files(meta(&pod.metadata.uid)));
        Ok((references, tokens.into_iter().map(|(wish, token)| (wish, token.map_err(text))).collect()))
    }

    /// Makes the volumes and answers where they lie.
    async fn volumes(
        &self,
        pod: &Pod,
        ips: &[String],
        references: &References,
        tokens: &Tokens,
        claimed: &Claimed,
    ) -> Result<BTreeMap<String, PathBuf>, String> {
        let facts = self.facts.load_full();
        let inputs = Inputs { pod, node: &facts, ips, references, tokens };
        // A pod has an address as soon as it has a sandbox.
        let volumes = Volumes { folder: self.folder(pod), inputs, claimed, first: ips.is_empty(), now: self.clock.now() };
        let measured = |plugin: &str, took, succeeded| self.runtime.instruments.storage_operation(plugin, "volume_mount", took, succeeded);
        let places = volumes.prepare(measured).await.map_err(|error| error.to_string())?;
        volumes.group_conflicts().for_each(|warning| self.event(pod, EventType::Warning, "AlreadyMountedVolume", warning));
        Ok(places)
    }

    /// Writes changed ConfigMaps, Secrets, labels and tokens into the files of a running pod.
    pub(super) async fn refresh(&self, pod: &Pod, ips: &[IpAddr], freshness: Freshness) -> Result<(), String> {
        let has_files = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten()).any(crate::volumes::payload::is_payload);
        if !has_files {
            return Ok(());
        }
        let (references, tokens) = self.pod_references(pod, freshness).await?;
        let facts = self.facts.load_full();
        let ips: Vec<String> = ips.iter().map(ToString::to_string).collect();
        let inputs = Inputs { pod, node: &facts, ips: &ips, references: &references, tokens: &tokens };
        let volumes = Volumes { folder: self.folder(pod), inputs, claimed: &BTreeMap::new(), first: false, now: self.clock.now() };
        volumes.refresh().map_err(|error| error.to_string())
    }

    async fn create_sandbox(&self, pod: &Pod, attempt: u32) -> Result<(), Refusal> {
        for warning in sandbox::dns(pod, &self.facts.load()).1 {
            self.event(pod, EventType::Warning, "DNSConfigForming", warning);
        }
        let made = async {
            let handler = self.handler(pod).await?;
            let (config, _) = self.sandbox_config(pod, attempt, &handler)?;
            if config.hostname.len() > sandbox::KERNEL_MAX {
                let (name, limit) = (&config.hostname, sandbox::KERNEL_MAX);
                let cause = format!("FQDN {name} is too long ({limit} characters is the max, {} characters requested)", name.len());
                return Err(format!("failed to construct FQDN from pod hostname and cluster domain, {cause}"));
            }
            let run = async { thawed(pod).await.run(pauses::START, self.runtime.run_sandbox(config, handler)).await };
            sandbox_queue::run(&self.sandboxes, run).await.map_err(text)
        };
        if let Err(why) = made.await {
            let message = format!("Failed to create pod sandbox: {why}");
            self.event(pod, EventType::Warning, "FailedCreatePodSandBox", message.clone());
            return Err(refusal("CreatePodSandboxError")(message));
        }
        Ok(())
    }

    /// The sandbox, and the ids of its user namespace if it has one.
    fn sandbox_config(&self, pod: &Pod, attempt: u32, handler: &str) -> Result<(PodSandboxConfig, Option<IdRange>), String> {
        let facts = self.facts.load();
        let mut config = sandbox::config(pod, &facts, attempt, &self.logs(pod).display().to_string());
        if !user_namespace::is_wanted(pod) {
            return Ok((config, None));
        }
        // Such a runtime would ignore the request, and run the pod with the node's users.
        if !facts.runtime.has_user_namespaces(handler) {
            let subject = if handler.is_empty() { "runtime".to_owned() } else { format!("RuntimeClass handler {handler:?}") };
            return Err(format!("can't set `spec.hostUsers: false`, {subject} does not support user namespaces"));
        }
        let ids = self.id_ranges.assign(meta(&pod.metadata.uid)).map_err(text)?;
        ids.apply_to_sandbox(&mut config);
        Ok((config, Some(ids)))
    }

    /// The runtime's handler that the pod's RuntimeClass names; empty without one.
    async fn handler(&self, pod: &Pod) -> Result<String, String> {
        let spec = pod.spec.as_ref();
        let Some(name) = spec.and_then(|spec| spec.runtime_class_name.as_deref()).filter(|name| !name.is_empty()) else { return Ok(String::new()) };
        let class = self.references.runtime_class(pod, name).await.map_err(text)?;
        class.map(|class| class.handler).ok_or_else(|| format!("failed to get runtime class: RuntimeClass.node.k8s.io \"{name}\" not found"))
    }

    async fn start(&self, pod: &Pod, runtime: &PodRuntime, name: &str, attempt: u32, sandbox_id: &str) -> Result<(), Refusal> {
        let Some((wanted, _)) = pod.spec.as_ref().and_then(|spec| find(spec, name)) else {
            return Err(refusal("CreateContainerConfigError")(format!("container {name} not found in the pod spec")));
        };
        let pulled = match self.image(pod, name, meta(&wanted.image), images::policy(&wanted)).await {
            Ok(image) => self.image_volumes(pod, &wanted).await.map(|volumes| Pulled { image, volumes }),
            Err(refusal) => Err(refusal),
        };
        let pulled = match pulled {
            Ok(pulled) => pulled,
            Err(Refusal { reason, message }) => {
                self.container_event(pod, name, EventType::Warning, "Failed", format!("Error: {reason}"));
                return Err(Refusal { reason, message });
            }
        };
        // Neither a pull nor a hook holds others up: both may take as long as they like.
        // So may a start that waits for an NFS server.
        let turn = if nfs::is_used(&self.folder(pod)) { None } else { Some(self.starts.acquire().await) };
        let made = Box::pin(async {
            let id = self.create(pod, runtime, &wanted, attempt, sandbox_id, &pulled).await?;
            self.runtime.start_container(&id).await.map(|_| id).map_err(|error| refusal("RunContainerError")(text(error)))
        });
        let id = match thawed(pod).await.run(pauses::START, made).await {
            Ok(id) => id,
            Err(Refusal { reason, message }) => {
                self.container_event(pod, name, EventType::Warning, "Failed", format!("Error: {message}"));
                return Err(Refusal { reason, message });
            }
        };
        drop(turn);
        self.container_event(pod, name, EventType::Normal, "Started", "Container started".to_owned());
        if let Some(hook) = wanted.lifecycle.as_ref().and_then(|lifecycle| lifecycle.post_start.as_ref()) {
            let target = Target { container: wanted.clone(), container_id: id.clone(), pod_ip: pod_ip(runtime, &self.facts.load(), pod) };
            if let Err(why) = self.hook(pod, &target, hook, Duration::from_secs(3600)).await {
                self.hook_failed(pod, name, "PostStartHook", &why);
                self.container_event(pod, name, EventType::Normal, "Killing", "FailedPostStartHook".to_owned());
                let (grace, started) = (crate::lifecycle::grace_of(pod), Instant::now());
                self.pre_stop(pod, &target, grace).await;
                let _ = self.runtime.stop_container(&id, grace.saturating_sub(started.elapsed()).max(LEAST_GRACE)).await;
                return Err(refusal("PostStartHookError")(why));
            }
        }
        Ok(())
    }

    async fn hook(&self, pod: &Pod, target: &Target, hook: &LifecycleHandler, limit: Duration) -> Result<(), String> {
        if let Some(warning) = thawed(pod).await.run(pauses::COMMAND, self.prober.hook(target, hook, limit)).await? {
            self.event(pod, EventType::Warning, "LifecycleHTTPFallback", warning);
        }
        Ok(())
    }

    async fn pre_stop(&self, pod: &Pod, target: &Target, grace: Duration) {
        let hook = target.container.lifecycle.as_ref().and_then(|lifecycle| lifecycle.pre_stop.as_ref());
        if let Some(hook) = hook.filter(|_| !grace.is_zero())
            && let Err(why) = self.hook(pod, target, hook, grace).await
        {
            self.hook_failed(pod, &target.container.name, "PreStopHook", &why);
        }
    }

    /// As in Kubernetes, only the node's log has the cause, because a hook's output may hold secrets.
    fn hook_failed(&self, pod: &Pod, container: &str, hook: &str, cause: &str) {
        tracing::warn!(pod = crate::spec::full_name(pod), container, hook, cause, "a lifecycle hook failed");
        self.container_event(pod, container, EventType::Warning, &format!("Failed{hook}"), format!("{hook} failed"));
    }

    /// Pulls the images that are volumes of the container. Returns those that the runtime mounts, and mounts the others once for the pod.
    async fn image_volumes(&self, pod: &Pod, wanted: &Container) -> Result<BTreeMap<String, ImageSpec>, Refusal> {
        let mut for_runtime = BTreeMap::new();
        for volume in pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten()) {
            let Some(source) = volume.image.as_ref().filter(|_| wanted.volume_mounts.iter().flatten().any(|mount| mount.name == volume.name)) else {
                continue;
            };
            let reference = meta(&source.reference);
            let image = self.image(pod, "", reference, images::policy_of(reference, source.pull_policy.as_deref())).await?;
            let mut uses = wanted.volume_mounts.iter().flatten().filter(|mount| mount.name == volume.name);
            let has_sub_path = uses.any(|mount| !meta(&mount.sub_path).is_empty() || !meta(&mount.sub_path_expr).is_empty());
            if self.facts.load().runtime.mounts_images(has_sub_path) {
                for_runtime.insert(volume.name.clone(), ImageSpec { image: image.id, user_specified_image: reference.into(), ..Default::default() });
                continue;
            }
            let (folder, place) = (self.folder(pod), image_place(&self.folder(pod), &volume.name));
            let failed = |error: std::io::Error| refusal("CreateContainerError")(format!("failed to mount image volume {:?}: {error}", volume.name));
            // Containers of a pod start side by side, and only one may mount it.
            let _turn = self.image_mounts.lock().await;
            if !mounts::below(&folder).map_err(failed)?.contains(&place) {
                mounts::image(&self.config.socket, &image.id, &place).await.map_err(failed)?;
            }
        }
        Ok(for_runtime)
    }

    async fn create(
        &self,
        pod: &Pod,
        runtime: &PodRuntime,
        wanted: &Container,
        attempt: u32,
        sandbox_id: &str,
        Pulled { image, volumes: image_volumes }: &Pulled,
    ) -> Result<String, Refusal> {
        let failed = refusal("CreateContainerConfigError");
        let facts = self.facts.load_full();
        let services = self.services.variables(pod).await;
        let services = services.ok_or_else(|| failed("services have not yet been read at least once, cannot construct envvars".into()))?;
        let (references, tokens) = self.pod_references(pod, Freshness::Current).await.map_err(&failed)?;
        let ips = pod_ips(runtime, &facts, pod);
        let mut claimed = self.references.last_claimed(pod).await.map_err(&failed)?;
        if claims::used_by(wanted.clone()).any(|volume| claims::is_late(pod, &volume)) {
            claimed = self.references.add_claimed(pod, claimed).await.map_err(&failed)?;
            claim_record::acquire(&self.folder(pod), &claimed).map_err(|error| failed(text(error)))?;
            self.managers.mount(pod, &claimed).await.map_err(retried("CreateContainerConfigError"))?;
        }
        let volumes = self.volumes(pod, &ips, &references, &tokens, &claimed).await.map_err(&failed)?;
        let files = env_files(wanted, &volumes);
        let inputs = env::Inputs { pod, node: &facts, ips: &ips, references: &references, services: &services, files: &files };
        let environment: Environment = env::of(wanted, &inputs).map_err(|error| failed(error.0))?;
        let folder = self.folder(pod);
        let disk = |error: std::io::Error| refusal("CreateContainerError")(error.to_string());
        let hosts = self.hosts_file(pod, &facts, &ips).map_err(disk)?;
        let message_file = folder.join("containers").join(&wanted.name).join(attempt.to_string());
        std::fs::create_dir_all(message_file.parent().unwrap_or(&folder)).map_err(disk)?;
        std::fs::write(&message_file, "").map_err(disk)?;
        std::fs::set_permissions(&message_file, std::os::unix::fs::PermissionsExt::from_mode(0o666)).map_err(disk)?;
        std::fs::create_dir_all(self.logs(pod).join(&wanted.name)).map_err(disk)?;
        let target = self.target_of(pod, runtime, &wanted.name);
        let parts = container::Parts {
            pod,
            container: wanted,
            attempt,
            node: &facts,
            environment: &environment,
            image: &image.id,
            image_user: &image.user,
            volumes: &volumes,
            pod_folder: &folder,
            hosts_file: Some(&hosts),
            message_file: &message_file,
            target_id: &target,
            handler: runtime.handler(),
            image_volumes,
        };
        let sub_paths = container::sub_paths(&parts).map_err(|error| failed(error.0))?;
        for part in &sub_paths {
            let is_read_only = claims::is_read_only_local(pod, &claimed, &volumes, &part.volume);
            let mounted = if is_read_only { part.mount_existing().await } else { part.mount().await };
            mounted.map_err(|error| failed(format!("failed to prepare subPath {:?}: {error}", part.path)))?;
        }
        let mut config = container::config(&parts).map_err(|error| failed(error.0))?;
        for group in claims::groups(&claimed) {
            let groups = &mut config.linux.get_or_insert_default().security_context.get_or_insert_default().supplemental_groups;
            if !groups.contains(&group) {
                groups.push(group);
            }
        }
        self.managers.configure(pod, wanted, &mut config).await.map_err(retried("CreateContainerConfigError"))?;
        let whole = |path: &str| sub_paths.iter().find(|part| part.is_whole() && part.at.as_os_str() == path).and_then(|part| part.volume.to_str());
        let mounts: Vec<_> =
            config.mounts.iter().map(|mount| (mount.container_path.as_str(), whole(&mount.host_path).unwrap_or(&mount.host_path))).collect();
        let created = crate::volumes::nested::create_mount_points(pod, &volumes, &mounts).await;
        created.map_err(|error| failed(format!("failed to create a mount point inside a volume: {error}")))?;
        let round = pod.spec.as_ref().map_or(0, |spec| restart_all::round(spec, runtime));
        config.annotations.insert(labels::ROUND.to_owned(), round.to_string());
        let (sandbox, ids) = self.sandbox_config(pod, attempt, runtime.handler()).map_err(&failed)?;
        if let Some(ids) = ids {
            ids.apply_to_container(&mut config);
        }
        let id = self.runtime.create_container(sandbox_id, config, sandbox).await.map_err(|error| refusal("CreateContainerError")(text(error)))?;
        self.container_event(pod, &wanted.name, EventType::Normal, "Created", "Container created".to_owned());
        Ok(id)
    }

    /// For an ephemeral container that names one: the container whose processes it sees.
    fn target_of(&self, pod: &Pod, runtime: &PodRuntime, name: &str) -> String {
        let ephemeral = pod.spec.iter().flat_map(|spec| spec.ephemeral_containers.iter().flatten()).find(|container| container.name == name);
        let target = ephemeral.and_then(|container| container.target_container_name.as_deref());
        target.and_then(|name| runtime.latest(name)).map(|container| container.id.clone()).unwrap_or_default()
    }

    fn hosts_file(&self, pod: &Pod, facts: &NodeFacts, ips: &[String]) -> std::io::Result<PathBuf> {
        let path = self.folder(pod).join("etc-hosts");
        let text = if pod.spec.as_ref().and_then(|spec| spec.host_network) == Some(true) {
            sandbox::host_hosts_file(pod, &std::fs::read_to_string("/etc/hosts").unwrap_or_default())
        } else {
            sandbox::hosts_file(pod, facts, ips)
        };
        std::fs::write(&path, text)?;
        std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o644))?;
        Ok(path)
    }

    async fn stop(&self, pod: &Pod, runtime: &PodRuntime, (id, name): (&str, &str), grace: Duration, why: &Why) -> Result<(), Refusal> {
        let message = match why {
            Why::ProbeFailed(probe) => super::events::probe_failed(pod, name, probe),
            Why::Resized => format!("Container {name} resize requires restart"),
            Why::SpecChanged => format!("Container {name} definition changed, will be restarted"),
            _ => format!("Stopping container {name}"),
        };
        self.container_event(pod, name, EventType::Normal, "Killing", message);
        let started = Instant::now();
        let wanted = pod.spec.as_ref().and_then(|spec| find(spec, name)).map(|(container, _)| container);
        let running = runtime.containers.iter().any(|container| container.id == id && container.is_running());
        if let Some(wanted) = wanted.filter(|_| running) {
            let target = Target { container: wanted, container_id: id.to_owned(), pod_ip: pod_ip(runtime, &self.facts.load(), pod) };
            self.pre_stop(pod, &target, grace).await;
        }
        if let Some(spec) = &pod.spec {
            let turn = super::stop_order::wait_for_turn(&self.runtime, spec, runtime, name, why);
            // At the end of the grace period it is everybody's turn.
            let _ = tokio::time::timeout(grace.saturating_sub(started.elapsed()), turn).await;
        }
        let left = grace.saturating_sub(started.elapsed()).max(LEAST_GRACE);
        thawed(pod).await.run(pauses::COMMAND, self.runtime.stop_container(id, left)).await.map_err(|error| refusal("FailedKillPod")(text(error)))
    }

    /// The pod as a whole is let loose first and held to its new limits last, so that no order of changes within it can fail.
    async fn resize(&self, pod: &Pod, containers: &[Resized]) -> Result<(), Refusal> {
        let failed = refusal("ResizeError");
        let facts = self.facts.load_full();
        cgroup::check_usage(pod, &facts).map_err(&failed)?;
        cgroup::loosen(pod, &facts).await.map_err(|error| failed(error.to_string()))?;
        let mut result = Ok(());
        for Resized { id, name, to } in containers {
            let used = usage::read(&cgroups::container(pod, &facts, id), facts.cgroup_v2).map_or(0, |usage| usage.memory);
            let limit = u64::try_from(to.memory).unwrap_or(0);
            // The kernel would kill it to make it fit.
            let done = if limit > 0 && limit < used {
                Err(format!("attempting to set container {name:?} memory limit ({limit}) below current usage ({used})"))
            } else {
                // With the swap limit, which the runtime would otherwise reset.
                let wanted = pod.spec.as_ref().and_then(|spec| find(spec, name));
                let resources = wanted.map_or_else(|| resources::of_applied(to), |(wanted, _)| resources::of_container(pod, &wanted, &facts));
                self.runtime.update_resources(id, resources).await.map_err(text)
            };
            if let Err(why) = done {
                result = Err(failed(why));
            }
        }
        let held = cgroup::create(pod, &facts).await.map_err(|error| failed(error.to_string()));
        result.and(held)
    }

    async fn remove_container(&self, pod: &Pod, runtime: &PodRuntime, id: &str) -> Result<(), Refusal> {
        if let Some(container) = runtime.containers.iter().find(|container| container.id == id) {
            // A container that never started has no log.
            let _ = crate::logs::rotate::remove(&self.config.container_log(pod, container));
        }
        self.runtime.remove_container(id).await.map_err(|error| refusal("")(text(error)))
    }

    async fn clean_up(&self, pod: &Pod) -> Result<(), Refusal> {
        let failed = |error: std::io::Error| refusal("FailedCleanUp")(error.to_string());
        self.certificates.forget(meta(&pod.metadata.uid));
        for volume in pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten()).filter(|volume| volume.image.is_some()) {
            // What is left of it is taken off below, and containerd forgets its part after a day.
            let _ = mounts::remove_image(&self.config.socket, &image_place(&self.folder(pod), &volume.name)).await;
        }
        self.managers.release(pod).await.map_err(retried("FailedCleanUp"))?;
        tear_down(&self.folder(pod)).await.map_err(failed)?;
        claim_record::remove(&self.folder(pod)).map_err(failed)?;
        self.references.forget(meta(&pod.metadata.uid));
        let _timer = self.runtime.instruments.cgroup("destroy");
        cgroup::remove(pod, &self.facts.load_full()).await.map_err(failed)?;
        self.id_ranges.release(meta(&pod.metadata.uid)).map_err(failed)
    }

    /// Leaves nothing of a pod on the node: for one whose object is gone.
    pub async fn erase(&self, pod: &Pod, runtime: &PodRuntime) {
        self.terminating.send_if_modified(|pods| pods.remove(meta(&pod.metadata.uid)));
        self.certificates.forget(meta(&pod.metadata.uid));
        for sandbox in &runtime.sandboxes {
            // Takes its containers with it.
            if let Err(error) = self.runtime.remove_sandbox(&sandbox.id).await {
                tracing::info!(pod = crate::spec::full_name(pod), error = &error as &dyn std::error::Error, "failed to remove a pod sandbox");
            }
        }
        if let Err(error) = self.managers.release(pod).await {
            tracing::info!(pod = crate::spec::full_name(pod), %error, "failed to release the resources of a pod");
        }
        let logs = removal::permit(&self.config.logs, &self.logs(pod), Loss::Requested).and_then(Removal::run);
        let removed = [(self.folder(pod), remove_orphan(&self.folder(pod)).await), (self.logs(pod), logs)];
        for (folder, result) in removed {
            if let Err(error) = result.or_else(|error| if error.kind() == std::io::ErrorKind::NotFound { Ok(()) } else { Err(error) }) {
                tracing::info!(folder = %folder.display(), %error, "failed to remove a pod directory");
            }
        }
    }

    pub fn note(&self, pod: &Pod, kind: EventType, reason: &str, message: String) {
        self.event(pod, kind, reason, message);
    }
}

/// The files that the container's variables are read from.
fn env_files(container: &Container, volumes: &BTreeMap<String, PathBuf>) -> env::Files {
    let sources = container.env.iter().flatten().filter_map(|variable| variable.value_from.as_ref()?.file_key_ref.as_ref());
    let found = sources.filter_map(|source| {
        let text = sub_path::read(volumes.get(&source.volume_name)?, &source.path, ENV_FILE_MOST).map_err(|error| error.to_string());
        Some(((source.volume_name.clone(), source.path.clone()), text))
    });
    found.collect()
}

/// The pod's addresses; the node's for one with the host's network.
pub(super) fn pod_ips(runtime: &PodRuntime, facts: &NodeFacts, pod: &Pod) -> Vec<String> {
    if pod.spec.as_ref().and_then(|spec| spec.host_network) == Some(true) {
        return facts.ips.iter().map(ToString::to_string).collect();
    }
    runtime.sandboxes.first().iter().flat_map(|sandbox| &sandbox.ips).map(ToString::to_string).collect()
}

pub(super) fn pod_ip(runtime: &PodRuntime, facts: &NodeFacts, pod: &Pod) -> Option<IpAddr> {
    pod_ips(runtime, facts, pod).first().and_then(|ip| ip.parse().ok())
}
