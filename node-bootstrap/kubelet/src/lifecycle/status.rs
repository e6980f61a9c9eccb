//! A pod's status as its node sees it.

use std::net::IpAddr;

use k8s_openapi::api::core::v1::{
    Container, ContainerState, ContainerStateRunning, ContainerStateTerminated, ContainerStateWaiting, ContainerStatus, ContainerUser, HostIP,
    LinuxContainerUser, Pod, PodIP, PodSpec, PodStatus, VolumeMount, VolumeMountStatus,
};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::pod::restart;
use wheelhouse_kinds::time::api_time;

use super::containers::{Role, all_containers, progress, restarts};
use super::memory::{ERROR_SHOWN, Ending, Memory, Operation, Why};
use super::{Progress, Stage, conditions, restart_all};
use crate::cri::Profile;
use crate::observed::{self, Exit, PodRuntime, State};
use crate::spec::container::is_recursively_read_only;
use crate::spec::totals;

/// The termination messages of a pod's containers share this many bytes equally, as in the kubelet.
const POD_MESSAGES_MAX: usize = 12 << 10;

/// A container's id in the API: `containerd://ID`.
pub fn container_id(profile: &Profile, id: &str) -> String {
    format!("{}://{id}", profile.name)
}

/// What the status says beside the runtime's facts.
pub struct Surroundings<'a> {
    pub host_ips: &'a [IpAddr],
    pub profile: &'a Profile,
    pub now: Timestamp,
    pub stage: Stage,
    /// Why the node does not give what the spec asks for now: reason and message.
    pub resize_pending: Option<&'a (String, String)>,
}

/// The whole status. Conditions that are others' (gates, disruption) are kept from the pod's own.
pub fn of(pod: &Pod, runtime: &PodRuntime, memory: &Memory, around: &Surroundings<'_>) -> PodStatus {
    let Some(spec) = &pod.spec else { return PodStatus::default() };
    let old = pod.status.clone().unwrap_or_default();
    let view = View { pod, spec, runtime, profile: around.profile, memory, now: around.now, ended: around.stage == Stage::Ended };
    let list = |role: Role| {
        let containers = all_containers(spec).filter(|(_, r)| *r == role);
        let mut all: Vec<ContainerStatus> = containers.map(|(container, _)| view.reported(&container, role)).collect();
        if role != Role::Init {
            all.sort_by(|a, b| a.name.cmp(&b.name));
        }
        (!all.is_empty()).then_some(all)
    };
    let (main, init, ephemeral) = (list(Role::Main).unwrap_or_default(), list(Role::Init), list(Role::Ephemeral));
    // Why it fails now; what is over keeps its reason.
    let failed = match memory.ending.as_ref().map(|ending| &ending.why) {
        _ if matches!(old.phase.as_deref(), Some("Succeeded" | "Failed")) => None,
        _ if view.deadline() => Some(("DeadlineExceeded".to_owned(), "Pod was active on the node longer than the specified deadline".to_owned())),
        Some(Why::Failed { reason, message }) => Some((reason.clone(), message.clone())),
        Some(Why::NodePressure(message)) => Some(("Evicted".to_owned(), message.clone())),
        // A failed pod is replaced at once, so a StatefulSet would run two of it while this one drains.
        Some(Why::NodeShutdown(_)) if runtime.containers.iter().any(observed::Container::is_running) => None,
        Some(Why::NodeShutdown(message)) => Some(("Terminated".to_owned(), message.clone())),
        _ => None,
    };
    let mut phase = view.phase(&main, old.phase.as_deref(), failed.is_some());
    // A final phase frees the pod's resources and lets its Job replace it, so it waits for the last
    // container. An eviction does not wait, because only this process knows of it.
    let is_draining = runtime.containers.iter().any(observed::Container::is_running) && (failed.is_none() || view.deadline());
    if is_draining && matches!(phase, "Succeeded" | "Failed") {
        phase = old.phase.as_deref().unwrap_or("Running");
    }
    let (reason, message) = match failed.filter(|_| phase == "Failed") {
        Some((reason, message)) => (Some(reason), Some(message)),
        // A reason belongs to its phase.
        None if old.phase.as_deref() == Some(phase) => (old.reason.clone(), old.message.clone()),
        None => (None, None),
    };
    let ips: Vec<String> = match spec.host_network {
        Some(true) => around.host_ips.iter().map(ToString::to_string).collect(),
        _ => runtime.sandboxes.first().iter().flat_map(|sandbox| &sandbox.ips).map(ToString::to_string).collect(),
    };
    let host: Vec<HostIP> = around.host_ips.iter().map(|ip| HostIP { ip: ip.to_string() }).collect();
    let changes = super::resize::changes(pod, spec, runtime, memory);
    let is_resizing = changes != super::resize::Changes::default();
    let mut status = PodStatus {
        resources: if changes.pod { old.resources.clone() } else { Some(totals::resources(spec)) },
        allocated_resources: Some(totals::requests(spec)).filter(|requests| !requests.is_empty()),
        observed_generation: pod.metadata.generation,
        qos_class: Some(crate::spec::qos(pod).to_owned()),
        start_time: old.start_time.clone().or_else(|| Some(api_time(memory.first_seen))),
        host_ip: host.first().map(|host| host.ip.clone()),
        host_ips: (!host.is_empty()).then_some(host),
        pod_ip: ips.first().cloned().or_else(|| old.pod_ip.clone()),
        pod_ips: if ips.is_empty() { old.pod_ips.clone() } else { Some(ips.into_iter().map(|ip| PodIP { ip }).collect()) },
        container_statuses: Some(main),
        init_container_statuses: init,
        ephemeral_container_statuses: ephemeral,
        reason,
        message,
        phase: Some(phase.to_owned()),
        ..PodStatus::default()
    };
    let mut conditions = conditions::of(pod, spec, &status, runtime, around.now);
    conditions.extend(conditions::of_resize(pod, around.resize_pending, is_resizing, memory.failure(&Operation::Resize), around.now));
    if let Some(Ending { why: Why::NodePressure(message) | Why::NodeShutdown(message), since, .. }) = &memory.ending {
        let disruption = conditions::disruption(pod, message, *since);
        conditions.retain(|condition| condition.type_ != disruption.type_);
        conditions.push(disruption);
    }
    status.conditions = Some(conditions);
    status
}

struct View<'a> {
    pod: &'a Pod,
    spec: &'a PodSpec,
    runtime: &'a PodRuntime,
    profile: &'a Profile,
    memory: &'a Memory,
    now: Timestamp,
    ended: bool,
}

impl View<'_> {
    fn deadline(&self) -> bool {
        let Some(seconds) = self.spec.active_deadline_seconds else { return false };
        let started = self.pod.status.as_ref().and_then(|status| status.start_time.as_ref());
        let started = started.map_or(self.memory.first_seen, wheelhouse_kinds::time::timestamp);
        self.now >= started.plus(super::seconds_of(seconds))
    }

    /// Ids of running containers that have other resources than they were given.
    fn resizing(&self) -> Vec<String> {
        let changes = super::resize::changes(self.pod, self.spec, self.runtime, self.memory);
        changes.in_place.into_iter().map(|resized| resized.id).chain(changes.restarts).collect()
    }

    /// What a running container has: what it was given, or while that is being changed what it had.
    fn resources(&self, container: &Container, id: &str) -> Option<k8s_openapi::api::core::v1::ResourceRequirements> {
        if !self.resizing().iter().any(|resizing| resizing == id) {
            return container.resources.clone();
        }
        let statuses = self
            .pod
            .status
            .iter()
            .flat_map(|status| status.container_statuses.iter().flatten().chain(status.init_container_statuses.iter().flatten()));
        statuses.into_iter().find(|status| status.name == container.name).and_then(|status| status.resources.clone())
    }

    /// The last status of a finished pod's container, which stays valid after the container is garbage collected.
    fn final_status(&self, name: &str) -> Option<&ContainerStatus> {
        let status = self.pod.status.as_ref().filter(|status| matches!(status.phase.as_deref(), Some("Succeeded" | "Failed")))?;
        let lists = [&status.init_container_statuses, &status.container_statuses, &status.ephemeral_container_statuses];
        lists.into_iter().flatten().flatten().find(|old| old.name == name && old.state.as_ref().is_some_and(|state| state.terminated.is_some()))
    }

    /// The last status of an init or ephemeral container that the API does not allow to leave the terminated state.
    fn final_exit(&self, container: &Container, role: Role) -> Option<&ContainerStatus> {
        let status = self.pod.status.as_ref()?;
        let statuses = match role {
            Role::Main => return None,
            Role::Init => &status.init_container_statuses,
            Role::Ephemeral => &status.ephemeral_container_statuses,
        };
        let old = statuses.iter().flatten().find(|old| old.name == container.name)?;
        let exit_code = restart::exit_code(old)?;
        let may_restart = role == Role::Init && (restart::all_may_restart(self.spec) || restart::may_restart(container, self.spec, exit_code));
        (!may_restart).then_some(old)
    }

    /// A container's status in a form that the API accepts.
    ///
    /// An init container runs again in a new sandbox, and the runtime can lose a container. If it may not restart, its latest exit is
    /// reported instead: the API would refuse the pod's whole status, including its phase and readiness.
    fn reported(&self, container: &Container, role: Role) -> ContainerStatus {
        let status = self.container(container, role);
        let Some(old) = self.final_exit(container, role).filter(|_| restart::exit_code(&status).is_none()) else { return status };
        match status.last_state.clone().filter(|last| last.terminated.is_some()) {
            Some(last) => ContainerStatus { state: Some(last), ..status },
            None => old.clone(),
        }
    }

    fn container(&self, container: &Container, role: Role) -> ContainerStatus {
        let latest = self.runtime.latest(&container.name);
        if let Some(status) = self.final_status(&container.name).filter(|_| latest.is_none()) {
            return status.clone();
        }
        let previous = self.runtime.of_name(&container.name).nth(1);
        let terminated = |container: &observed::Container| self.terminated(container);
        let (state, last) = match latest {
            None if self.ended && self.was_due(&container.name, role) => (terminated_unknown(), None),
            None if self.pod.metadata.deletion_timestamp.is_some() => (self.starting(), None),
            None => (self.waiting(container, None), None),
            Some(latest) => match &latest.state {
                State::Created => (self.starting(), previous.and_then(terminated)),
                State::Running { started_at } => {
                    let running = ContainerStateRunning { started_at: Some(api_time(*started_at)) };
                    (ContainerState { running: Some(running), ..ContainerState::default() }, previous.and_then(terminated))
                }
                State::Exited(exit) if self.starts_again(container, role, exit) => {
                    let shown = self.waiting(container, Some(exit));
                    match shown.waiting {
                        // Between an exit and its restart: still the exit.
                        Some(ContainerStateWaiting { reason: None, .. }) | None => {
                            (terminated(latest).unwrap_or_default(), previous.and_then(terminated))
                        }
                        Some(_) => (shown, terminated(latest)),
                    }
                }
                State::Exited(_) => (terminated(latest).unwrap_or_default(), previous.and_then(terminated)),
                State::Unknown => (waiting("ContainerStatusUnknown", "The container could not be located"), previous.and_then(terminated)),
            },
        };
        let running = latest.is_some_and(observed::Container::is_running);
        let started = running && latest.is_some_and(|latest| self.memory.is_started(container, &latest.id));
        let ready = match role {
            Role::Init if !super::is_sidecar(container) => latest.and_then(|latest| latest.exit()).is_some_and(|exit| exit.exit_code == 0),
            Role::Ephemeral => false,
            _ if matches!(self.memory.ending, Some(Ending { why: Why::NodeShutdown(_), .. })) => false,
            _ => running && latest.is_some_and(|latest| self.memory.is_ready(container, &latest.id)),
        };
        // Clients take a higher count to mean that the status has the new start time.
        let restarts = latest.map_or(0, |latest| latest.attempt.saturating_sub(u32::from(latest.state == State::Created)));
        ContainerStatus {
            name: container.name.clone(),
            image: latest.map(|latest| latest.image.clone()).filter(|i| !i.is_empty()).or_else(|| container.image.clone()).unwrap_or_default(),
            image_id: latest.map(|latest| latest.image_id.clone()).unwrap_or_default(),
            container_id: latest.map(|latest| container_id(self.profile, &latest.id)),
            restart_count: i32::try_from(restarts).unwrap_or(i32::MAX),
            state: Some(state),
            last_state: Some(last.unwrap_or_default()),
            ready,
            started: (role != Role::Ephemeral).then_some(started),
            allocated_resources: container.resources.as_ref().and_then(|r| r.requests.clone()).filter(|_| latest.is_some()),
            resources: latest.map(|latest| self.resources(container, &latest.id).unwrap_or_default()),
            user: latest.and_then(|latest| latest.user.as_ref()).map(user),
            volume_mounts: self.volume_mounts(container),
            ..ContainerStatus::default()
        }
    }

    fn volume_mounts(&self, container: &Container) -> Option<Vec<VolumeMountStatus>> {
        let mounts = container.volume_mounts.as_ref().filter(|mounts| !mounts.is_empty())?;
        let is_supported = self.profile.has_recursive_read_only(self.runtime.handler());
        let status = |mount: &VolumeMount| {
            let mode = if is_recursively_read_only(mount, is_supported) == Ok(true) { "Enabled" } else { "Disabled" };
            let read_only = mount.read_only.filter(|read_only| *read_only);
            let (name, mount_path) = (mount.name.clone(), mount.mount_path.clone());
            VolumeMountStatus { name, mount_path, read_only, recursive_read_only: read_only.map(|_| mode.to_owned()), ..Default::default() }
        };
        Some(mounts.iter().map(status).collect())
    }

    fn terminated(&self, container: &observed::Container) -> Option<ContainerState> {
        let exit = container.exit()?;
        let spec = self.spec;
        let count = spec.containers.len() + spec.init_containers.iter().flatten().count() + spec.ephemeral_containers.iter().flatten().count();
        let message = &exit.message[..exit.message.floor_char_boundary(POD_MESSAGES_MAX / count.max(1))];
        let terminated = ContainerStateTerminated {
            container_id: Some(container_id(self.profile, &container.id)),
            exit_code: exit.exit_code,
            reason: Some(exit.reason.clone()).filter(|reason| !reason.is_empty()),
            message: (!message.is_empty()).then(|| message.to_owned()),
            started_at: Some(api_time(exit.started_at.unwrap_or(Timestamp::from_secs(0)))),
            finished_at: Some(api_time(exit.finished_at)),
            signal: None,
        };
        Some(ContainerState { terminated: Some(terminated), ..ContainerState::default() })
    }

    fn starts_again(&self, container: &Container, role: Role, exit: &Exit) -> bool {
        let ending = self.ended || self.memory.ending.is_some() || self.pod.metadata.deletion_timestamp.is_some() || self.deadline();
        !ending && !progress(self.spec, self.runtime).is_over() && restarts(self.spec, container, role, exit)
    }

    /// Whether the pod got as far as this container: one that was never reached waits for ever, and did not fail.
    fn was_due(&self, name: &str, role: Role) -> bool {
        let known = |container: &Container| self.runtime.latest(&container.name).is_some();
        let init = self.spec.init_containers.as_deref().unwrap_or_default();
        match role {
            Role::Main => {
                let succeeded =
                    |last: &Container| self.runtime.latest(&last.name).and_then(|latest| latest.exit()).is_some_and(|exit| exit.exit_code == 0);
                self.spec.containers.iter().any(known) || init.last().is_none_or(|last| (super::is_sidecar(last) && known(last)) || succeeded(last))
            }
            Role::Init if init.first().is_some_and(|first| first.name == name) => true,
            Role::Init => {
                let later = init.iter().skip_while(|container| container.name != name);
                later.chain(&self.spec.containers).any(known)
            }
            Role::Ephemeral => false,
        }
    }

    /// Why a container does not run; without a reason if it is about to.
    fn waiting(&self, container: &Container, exit: Option<&Exit>) -> ContainerState {
        let name = &container.name;
        if let Some((_, delay)) = self.memory.restart_wait(name, exit.map(|exit| exit.finished_at), self.now) {
            let meta = &self.pod.metadata;
            let text = |value: &Option<String>| value.clone().unwrap_or_default();
            let back_off = if delay.as_secs() >= 60 && delay.as_secs().is_multiple_of(60) {
                format!("{}m0s", delay.as_secs() / 60)
            } else if delay.as_secs() >= 60 {
                format!("{}m{}s", delay.as_secs() / 60, delay.as_secs() % 60)
            } else {
                format!("{}s", delay.as_secs())
            };
            let pod = format!("{}_{}({})", text(&meta.name), text(&meta.namespace), text(&meta.uid));
            return waiting("CrashLoopBackOff", &format!("back-off {back_off} restarting failed container={name} pod={pod}"));
        }
        if let Some(failed) = self.memory.failure(&Operation::Container(name.clone())) {
            let image = container.image.as_deref().unwrap_or_default();
            return match failed.reason.as_str() {
                "ErrImagePull" if failed.at.plus(ERROR_SHOWN) <= self.now => {
                    waiting("ImagePullBackOff", &format!("Back-off pulling image \"{image}\": ErrImagePull: {}", failed.message))
                }
                reason => waiting(reason, &failed.message),
            };
        }
        match exit {
            Some(exit) if !exit.is_restart => waiting("", ""),
            // The API would not let a container leave an exit that its policy makes final.
            _ => self.starting(),
        }
    }

    /// The state of a container that is about to start, whether or not the runtime has created it.
    fn starting(&self) -> ContainerState {
        let has_init_containers = self.spec.init_containers.as_ref().is_some_and(|list| !list.is_empty());
        waiting(if has_init_containers { "PodInitializing" } else { "ContainerCreating" }, "")
    }

    /// Upstream's `getPhase`.
    fn phase(&self, main: &[ContainerStatus], old: Option<&str>, failed: bool) -> &'static str {
        // A phase that is final stays.
        match old {
            Some("Succeeded") => return "Succeeded",
            Some("Failed") => return "Failed",
            _ if failed => return "Failed",
            _ => {}
        }
        let progress = progress(self.spec, self.runtime);
        match progress {
            Progress::InitFailed => return "Failed",
            Progress::Initializing if self.ended => return "Failed",
            Progress::Initializing if old == Some("Running") && restart_all::round(self.spec, self.runtime) > 0 => return "Running",
            Progress::Initializing => return "Pending",
            Progress::Running | Progress::Over => {}
        }
        let state = |status: &ContainerStatus| status.state.clone().unwrap_or_default();
        let exited_before = |status: &ContainerStatus| status.last_state.as_ref().is_some_and(|last| last.terminated.is_some());
        let running = main.iter().filter(|status| state(status).running.is_some()).count();
        let waiting = main.iter().filter(|status| state(status).waiting.is_some() && !exited_before(status)).count();
        let succeeded = main.iter().filter(|status| state(status).terminated.is_some_and(|t| t.exit_code == 0)).count();
        let over = progress == Progress::Over || self.ended;
        match (running, waiting) {
            _ if over && running == 0 => {
                if succeeded == main.len() {
                    "Succeeded"
                } else {
                    "Failed"
                }
            }
            (_, 1..) => "Pending",
            _ => "Running",
        }
    }
}

fn waiting(reason: &str, message: &str) -> ContainerState {
    let text = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    ContainerState { waiting: Some(ContainerStateWaiting { reason: text(reason), message: text(message) }), ..ContainerState::default() }
}

/// A container of an ended pod that never came to be, or of which nothing is left.
fn terminated_unknown() -> ContainerState {
    let terminated = ContainerStateTerminated {
        exit_code: 137,
        reason: Some("ContainerStatusUnknown".into()),
        message: Some("The container could not be located when the pod was terminated".into()),
        ..ContainerStateTerminated::default()
    };
    ContainerState { terminated: Some(terminated), ..ContainerState::default() }
}

fn user(user: &observed::User) -> ContainerUser {
    let supplemental_groups = (!user.groups.is_empty()).then(|| user.groups.clone());
    ContainerUser { linux: Some(LinuxContainerUser { uid: user.uid, gid: user.gid, supplemental_groups }) }
}
