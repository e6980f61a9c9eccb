use super::*;
use crate::observed::{Exit, Sandbox};
use k8s_openapi::api::core::v1::PodStatus;
use serde_json::{Value, json};

fn at(seconds: i64) -> Timestamp {
    Timestamp::from_secs(1_000_000 + seconds)
}

fn pod(spec: Value) -> Pod {
    let metadata = json!({"name": "p", "namespace": "n", "uid": "u", "generation": 3});
    serde_json::from_value(json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})).unwrap()
}

fn simple(policy: &str) -> Pod {
    pod(json!({"restartPolicy": policy, "terminationGracePeriodSeconds": 20, "containers": [{"name": "a", "image": "i"}]}))
}

/// A node in miniature: it carries every action out at once and successfully.
struct World {
    pod: Pod,
    runtime: PodRuntime,
    memory: Memory,
    now: Timestamp,
}

impl World {
    fn new(pod: Pod) -> Self {
        Self { pod, runtime: PodRuntime::default(), memory: Memory::new(at(0)), now: at(0) }
    }

    fn decide(&self) -> Decision {
        step(&self.pod, &self.runtime, &self.memory, self.now)
    }

    /// What is due, in short.
    fn due(&self) -> Vec<String> {
        self.decide().actions.iter().map(short).collect()
    }

    /// Carries out what is due until nothing is; answers all of it.
    fn settle(&mut self) -> Vec<String> {
        let mut all = Vec::new();
        loop {
            let actions = self.decide().actions;
            if actions.is_empty() {
                return all;
            }
            assert!(all.len() < 50, "it does not settle: {all:?}");
            for action in actions {
                all.push(short(&action));
                self.carry_out(&action);
            }
        }
    }

    fn carry_out(&mut self, action: &Action) {
        let failed_at = match action {
            Action::StartContainer { name, .. } => self.runtime.latest(name).and_then(|c| c.exit()).map(|exit| exit.finished_at),
            _ => None,
        };
        self.memory.begin(action, failed_at, self.now);
        match action {
            Action::CreateSandbox { attempt } => {
                let id = format!("s{attempt}");
                self.runtime.sandboxes.push(Sandbox {
                    id,
                    attempt: *attempt,
                    ready: true,
                    created_at: self.now,
                    ips: vec!["10.0.0.2".parse().unwrap()],
                    handler: String::new(),
                });
            }
            Action::StartContainer { name, attempt, sandbox_id } => {
                let (wanted, _) = find(self.pod.spec.as_ref().unwrap(), name).unwrap();
                let round = restart_all::round(self.pod.spec.as_ref().unwrap(), &self.runtime);
                self.runtime.containers.push(Container {
                    round,
                    user: None,
                    id: format!("{name}{attempt}"),
                    sandbox_id: sandbox_id.clone(),
                    name: name.clone(),
                    attempt: *attempt,
                    created_at: self.now,
                    state: State::Running { started_at: self.now },
                    image: "i".into(),
                    image_id: "sha256:1".into(),
                    hash: crate::spec::container::hash(&wanted),
                    applied: Some(crate::spec::resources::Applied::in_pod(self.pod.spec.as_ref(), &wanted)),
                });
            }
            Action::StopContainer { id, .. } => self.exit_id(id, 137),
            Action::StopSandbox { id } => self.runtime.sandboxes.iter_mut().filter(|s| s.id == *id).for_each(|s| s.ready = false),
            Action::RemoveContainer { id } => self.runtime.containers.retain(|c| c.id != *id),
            Action::RemoveSandbox { id } => self.runtime.sandboxes.retain(|s| s.id != *id),
            Action::Prepare | Action::CleanUp | Action::Resize { .. } => {}
        }
        self.runtime.sort();
        self.memory.note(action, Outcome::Done, self.now);
    }

    fn exit_id(&mut self, id: &str, exit_code: i32) {
        let finished_at = self.now;
        let container = self.runtime.containers.iter_mut().find(|c| c.id == id).unwrap();
        container.state =
            State::Exited(Exit { exit_code, reason: "Error".into(), message: String::new(), started_at: None, finished_at, is_restart: false });
        self.memory.mark_restarts(&self.pod, &mut self.runtime);
    }

    /// The running container of this name ends by itself.
    fn exit(&mut self, name: &str, exit_code: i32) {
        let id = self.runtime.latest(name).unwrap().id.clone();
        self.exit_id(&id, exit_code);
    }

    fn update(&mut self, container: Value) {
        let old = self.pod.clone();
        self.pod.spec.as_mut().unwrap().containers[0] = serde_json::from_value(container).unwrap();
        self.memory.reset_backoffs(&old, &self.pod);
    }

    fn pass(&mut self, seconds: u64) {
        self.now = self.now.plus(Duration::from_secs(seconds));
    }

    fn delete(&mut self, grace: i64) {
        self.pod.metadata.deletion_timestamp = Some(wheelhouse_kinds::time::api_time(self.now));
        self.pod.metadata.deletion_grace_period_seconds = Some(grace);
        self.memory.ending = Some(Ending { since: self.now, why: Why::Deleted, grace: None });
    }

    fn status(&mut self) -> PodStatus {
        let profile = &crate::cri::Profile { name: "containerd".into(), ..Default::default() };
        let host_ips = &["192.168.0.1".parse().unwrap()];
        let around = status::Surroundings { host_ips, profile, now: self.now, stage: self.decide().stage, resize_pending: None };
        let status = status::of(&self.pod, &self.runtime, &self.memory, &around);
        self.pod.status = Some(status.clone());
        status
    }

    fn phase(&mut self) -> String {
        self.status().phase.unwrap()
    }

    fn waiting(&mut self, index: usize) -> String {
        let status = self.status().container_statuses.unwrap()[index].clone();
        status.state.unwrap().waiting.and_then(|waiting| waiting.reason).unwrap_or_default()
    }
}

fn short(action: &Action) -> String {
    match action {
        Action::Prepare => "prepare".into(),
        Action::CreateSandbox { attempt } => format!("sandbox {attempt}"),
        Action::StartContainer { name, attempt, .. } => format!("start {name} {attempt}"),
        Action::StopContainer { id, grace, .. } => format!("stop {id} {}s", grace.as_secs()),
        Action::RemoveContainer { id } | Action::RemoveSandbox { id } => format!("remove {id}"),
        Action::StopSandbox { id } => format!("stop {id}"),
        Action::Resize { containers, .. } => {
            let each = containers.iter().map(|resized| format!("{}: {}", resized.id, resized.to.text()));
            format!("resize {}", each.collect::<Vec<_>>().join(", "))
        }
        Action::CleanUp => "clean up".into(),
    }
}

#[test]
fn a_pod_comes_up_step_by_step() {
    let mut world = World::new(simple("Always"));
    assert_eq!((world.phase().as_str(), world.waiting(0).as_str()), ("Pending", "ContainerCreating"));
    assert_eq!(world.settle(), ["prepare", "sandbox 0", "start a 0"]);
    let status = world.status();
    assert_eq!(status.phase.as_deref(), Some("Running"));
    assert_eq!(status.pod_ip.as_deref(), Some("10.0.0.2"));
    let conditions: Vec<String> = status.conditions.unwrap().iter().map(|c| format!("{}={}", c.type_, c.status)).collect();
    assert_eq!(conditions, ["PodReadyToStartContainers=True", "Initialized=True", "Ready=True", "ContainersReady=True", "PodScheduled=True"]);
    assert_eq!(status.observed_generation, Some(3));
    assert_eq!(status.container_statuses.unwrap()[0].container_id.as_deref(), Some("containerd://a0"));
}

#[test]
fn what_is_under_way_is_not_begun_again() {
    let mut world = World::new(simple("Always"));
    world.memory.begin(&Action::Prepare, None, at(0));
    assert!(world.due().is_empty());
    world.memory.note(&Action::Prepare, Outcome::Failed { reason: "FailedMount".into(), message: "no".into() }, at(1));
    world.now = at(2);
    let decision = world.decide();
    assert!(decision.actions.is_empty() && decision.wake_at.is_some(), "{decision:?}");
    world.now = at(12);
    assert_eq!(world.due(), ["prepare"]);
}

#[test]
fn a_container_that_the_runtime_lost_is_replaced() {
    let mut world = World::new(simple("Always"));
    world.settle();
    world.runtime.containers[0].state = State::Unknown;
    assert_eq!(world.settle(), ["stop a0 20s", "start a 1"]);
}

/// A kubelet that died between making a container and starting it.
#[test]
fn a_container_that_nobody_started_is_made_anew() {
    let mut world = World::new(simple("Always"));
    world.settle();
    world.runtime.containers[0].state = State::Created;
    let mut deleted = World { pod: world.pod.clone(), runtime: world.runtime.clone(), memory: world.memory.clone(), now: world.now };
    assert_eq!(world.settle(), ["remove a0", "start a 0"], "it is no restart");
    deleted.delete(30);
    assert_eq!(deleted.settle(), ["remove a0", "stop s0", "clean up"]);
    // Between the two steps of a start that is under way it is left alone.
    let start = Action::StartContainer { name: "a".into(), attempt: 0, sandbox_id: "s0".into() };
    world.runtime.containers[0].state = State::Created;
    world.memory.begin(&start, None, world.now);
    assert_eq!(world.settle(), Vec::<String>::new());
}

#[test]
fn crashes_are_backed_off_from_and_old_containers_go() {
    let mut world = World::new(simple("Always"));
    world.settle();
    world.exit("a", 1);
    let start = world.decide().actions.remove(0);
    let mut meanwhile = World { pod: world.pod.clone(), runtime: world.runtime.clone(), memory: world.memory.clone(), now: world.now };
    meanwhile.memory.begin(&start, Some(world.now), world.now);
    assert_eq!(meanwhile.waiting(0), "", "a restart that is under way is not backed off from");
    assert_eq!(world.settle(), ["start a 1"], "the first restart is at once");
    world.exit("a", 1);
    assert_eq!(world.settle(), Vec::<String>::new());
    assert_eq!(world.waiting(0), "CrashLoopBackOff");
    assert_eq!(world.phase(), "Running");
    let message = world.status().container_statuses.unwrap()[0].state.clone().unwrap().waiting.unwrap().message.unwrap();
    assert_eq!(message, "back-off 10s restarting failed container=a pod=p_n(u)");
    assert_eq!(world.decide().wake_at, Some(at(10)));
    world.pass(10);
    assert_eq!(world.settle(), ["start a 2", "remove a0"], "the one before stays for its log");
    let status = world.status().container_statuses.unwrap()[0].clone();
    assert_eq!((status.restart_count, status.last_state.unwrap().terminated.unwrap().exit_code), (2, 1));
}

#[test]
fn a_new_image_or_new_resources_end_a_crash_back_off() {
    for mended in [json!({"name": "a", "image": "other"}), json!({"name": "a", "image": "i", "resources": {"limits": {"memory": "1Gi"}}})] {
        let mut world = World::new(simple("Always"));
        world.settle();
        assert_eq!([(); 3].map(|()| crash_after(&mut world, 1)), [0, 10, 20]);
        world.update(json!({"name": "a", "image": "i"}));
        assert_eq!(crash_after(&mut world, 1), 40);
        world.update(mended);
        assert_eq!([(); 2].map(|()| crash_after(&mut world, 1)), [0, 10]);
    }
}

#[test]
fn a_new_image_ends_a_pull_back_off() {
    let mut world = World::new(simple("Always"));
    world.carry_out(&Action::Prepare);
    world.carry_out(&Action::CreateSandbox { attempt: 0 });
    for image in ["second", "third"] {
        let start = world.decide().actions.remove(0);
        world.memory.note(&start, Outcome::Failed { reason: "ErrImagePull".into(), message: String::new() }, world.now);
        assert!(world.due().is_empty());
        assert_eq!(world.memory.failure(&Memory::operation(&start)).unwrap().retry_at, at(10));
        world.update(json!({"name": "a", "image": image}));
        assert_eq!(world.due(), ["start a 0"]);
    }
}

#[test]
fn a_restart_counts_once_its_container_has_started() {
    let mut world = World::new(simple("Always"));
    world.settle();
    crash_after(&mut world, 1);
    for (state, count) in [(State::Created, 0), (State::Running { started_at: world.now }, 1)] {
        world.runtime.containers.iter_mut().find(|container| container.id == "a1").unwrap().state = state;
        assert_eq!(world.status().container_statuses.unwrap()[0].restart_count, count);
    }
}

/// Runs for some seconds, crashes, and waits as long as it is told to. Answers the wait.
fn crash_after(world: &mut World, seconds: u64) -> u64 {
    world.pass(seconds);
    world.exit("a", 1);
    let ended = world.now;
    while !world.settle().iter().any(|action| action.starts_with("start a")) {
        world.now = world.decide().wake_at.unwrap();
    }
    world.now.since(ended).as_secs()
}

#[test]
fn restarts_wait_from_ten_seconds_to_five_minutes_until_it_has_run_for_ten() {
    let mut world = World::new(simple("Always"));
    world.settle();
    let waits: Vec<u64> = (0..8).map(|_| crash_after(&mut world, 1)).collect();
    assert_eq!(waits, [0, 10, 20, 40, 80, 160, 300, 300]);
    assert_eq!(crash_after(&mut world, 600), 300, "ten minutes are not yet more than ten minutes");
    assert_eq!(crash_after(&mut world, 601), 0);
    assert_eq!(crash_after(&mut world, 1), 10, "it begins anew");
}

#[test]
fn policies_decide_what_ends() {
    for (policy, code, restarted, phase) in [
        ("Never", 1, false, "Failed"),
        ("Never", 0, false, "Succeeded"),
        ("OnFailure", 0, false, "Succeeded"),
        ("OnFailure", 3, true, "Running"),
        ("Always", 0, true, "Running"),
    ] {
        let mut world = World::new(simple(policy));
        world.settle();
        world.exit("a", code);
        let done = world.settle();
        assert_eq!(done.contains(&"start a 1".to_owned()), restarted, "{policy} {code}: {done:?}");
        assert_eq!(world.phase(), phase, "{policy} {code}");
        if !restarted {
            assert_eq!(done, ["stop s0", "clean up"]);
            assert_eq!(world.decide().stage, Stage::Ended);
        }
    }
}

#[test]
fn init_containers_run_one_by_one_and_sidecars_stay() {
    let mut world = World::new(pod(json!({"restartPolicy": "Never", "terminationGracePeriodSeconds": 20,
        "initContainers": [{"name": "i1"}, {"name": "side", "restartPolicy": "Always", "startupProbe": {"exec": {"command": ["x"]}}}, {"name": "i2"}],
        "containers": [{"name": "a"}, {"name": "b"}]})));
    assert_eq!(world.settle(), ["prepare", "sandbox 0", "start i1 0"]);
    assert_eq!((world.phase().as_str(), world.waiting(0).as_str()), ("Pending", "PodInitializing"));
    world.exit("i1", 0);
    assert_eq!(world.settle(), ["start side 0"]);
    assert_eq!(world.settle(), Vec::<String>::new(), "it has not started yet");
    world.memory.probes.insert("side0".into(), ProbeFacts { started: true, ..ProbeFacts::default() });
    assert_eq!(world.settle(), ["start i2 0"]);
    world.exit("i2", 0);
    assert_eq!(world.settle(), ["start a 0", "start b 0"]);
    world.exit("side", 1);
    assert_eq!(world.settle(), ["start side 1"], "a sidecar is restarted under any policy");
    world.exit("a", 0);
    world.exit("b", 0);
    assert_eq!(world.settle(), ["stop side1 20s", "stop s0", "clean up"]);
    assert_eq!(world.phase(), "Succeeded");
}

#[test]
fn a_created_init_container_waits_with_pod_initializing() {
    let mut world = World::new(pod(json!({"restartPolicy": "Never", "initContainers": [{"name": "i"}], "containers": [{"name": "a"}]})));
    world.settle();
    world.runtime.containers[0].state = State::Created;
    let init = world.status().init_container_statuses.unwrap().remove(0);
    assert_eq!(init.state.unwrap().waiting.unwrap().reason.as_deref(), Some("PodInitializing"));
}

#[test]
fn a_failed_init_container_fails_the_pod_or_is_tried_again() {
    let spec = |policy: &str| json!({"restartPolicy": policy, "initContainers": [{"name": "i"}], "containers": [{"name": "a"}]});
    let mut world = World::new(pod(spec("Never")));
    world.settle();
    world.exit("i", 1);
    assert_eq!(world.settle(), ["stop s0", "clean up"]);
    assert_eq!(world.phase(), "Failed");
    let mut world = World::new(pod(spec("Always")));
    world.settle();
    world.exit("i", 1);
    assert_eq!(world.settle(), ["start i 1"]);
    assert_eq!(world.phase(), "Pending");
}

#[test]
fn deletion_stops_everything_in_order_and_may_only_hurry() {
    let mut world = World::new(pod(json!({"terminationGracePeriodSeconds": 60,
        "initContainers": [{"name": "side", "restartPolicy": "Always"}], "containers": [{"name": "a"}]})));
    world.settle();
    world.delete(60);
    assert_eq!(world.due(), ["stop a0 60s", "stop side0 60s"], "all hooks begin at once");
    for stop in world.decide().actions {
        world.memory.begin(&stop, None, world.now);
    }
    world.pass(10);
    assert!(world.due().is_empty());
    world.pod.metadata.deletion_grace_period_seconds = Some(12);
    assert_eq!(world.due(), ["stop a0 2s", "stop side0 2s"], "a second deletion hurries");
    assert_eq!(world.decide().stage, Stage::Ending);
    let rest = world.settle();
    assert_eq!(rest, ["stop a0 2s", "stop side0 2s", "stop s0", "clean up"]);
    assert_eq!(world.decide().stage, Stage::Ended);
    assert_eq!(world.phase(), "Failed", "137 is a failure");
}

#[test]
fn a_pod_that_is_deleted_before_it_began_only_cleans_up() {
    let mut world = World::new(simple("Always"));
    world.delete(30);
    assert_eq!(world.settle(), ["clean up"]);
    assert_eq!(world.decide().stage, Stage::Ended);
}

#[test]
fn a_lost_sandbox_is_replaced_with_all_that_was_in_it() {
    let mut world = World::new(simple("Always"));
    world.settle();
    world.runtime.sandboxes[0].ready = false;
    world.exit("a", 255);
    assert_eq!(world.settle(), ["stop s0", "sandbox 1", "start a 1"]);
}

#[test]
fn a_new_sandbox_is_initialized_again() {
    let mut world = World::new(pod(json!({"initContainers": [{"name": "i"}], "containers": [{"name": "a"}]})));
    world.settle();
    world.exit("i", 0);
    assert_eq!(world.settle(), ["start a 0"]);
    world.runtime.sandboxes[0].ready = false;
    world.exit("a", 255);
    world.pass(1);
    assert_eq!(world.settle(), ["stop s0", "sandbox 1", "start i 1"], "a reboot took away what it had set up");
    assert_eq!(world.phase(), "Pending");
    world.exit("i", 0);
    assert_eq!(world.settle(), ["start a 1"]);
}

/// The exit code in the state of the first container of a list.
fn first_exit(statuses: Option<Vec<k8s_openapi::api::core::v1::ContainerStatus>>) -> Option<i32> {
    wheelhouse_kinds::core::pod::restart::exit_code(&statuses.unwrap()[0])
}

#[test]
fn an_init_container_that_may_not_restart_stays_terminated_in_a_new_sandbox() {
    for (policy, expected) in [("OnFailure", Some(0)), ("Always", None)] {
        let mut world = World::new(pod(json!({"restartPolicy": policy, "initContainers": [{"name": "i"}], "containers": [{"name": "a"}]})));
        world.settle();
        world.exit("i", 0);
        world.settle();
        assert_eq!(world.phase(), "Running");
        world.runtime.sandboxes[0].ready = false;
        world.exit("a", 255);
        world.pass(1);
        assert_eq!(world.settle(), ["stop s0", "sandbox 1", "start i 1"]);
        assert_eq!(first_exit(world.status().init_container_statuses), expected, "{policy}");
        assert_eq!(world.phase(), "Pending");
    }
}

#[test]
fn lost_init_and_ephemeral_containers_keep_their_exit() {
    let mut world = World::new(pod(json!({"restartPolicy": "Never", "initContainers": [{"name": "i"}], "containers": [{"name": "a"}],
        "ephemeralContainers": [{"name": "debug"}]})));
    world.settle();
    world.exit("i", 0);
    world.settle();
    world.exit("debug", 3);
    assert_eq!(world.phase(), "Running");
    world.runtime.containers.retain(|container| container.name == "a");
    let status = world.status();
    assert_eq!(first_exit(status.init_container_statuses), Some(0));
    assert_eq!(first_exit(status.ephemeral_container_statuses), Some(3));
}

#[test]
fn a_container_that_was_never_reached_did_not_fail() {
    let mut world = World::new(pod(json!({"restartPolicy": "Never", "initContainers": [{"name": "i"}, {"name": "j"}, {"name": "k"}],
        "containers": [{"name": "a"}]})));
    world.settle();
    world.exit("i", 0);
    world.settle();
    world.exit("j", 1);
    world.settle();
    assert_eq!(world.decide().stage, Stage::Ended);
    let status = world.status();
    assert_eq!(status.phase.as_deref(), Some("Failed"));
    let state = |status: &k8s_openapi::api::core::v1::ContainerStatus| {
        let state = status.state.clone().unwrap();
        state.waiting.and_then(|waiting| waiting.reason).or(state.terminated.map(|ended| ended.exit_code.to_string())).unwrap()
    };
    let init: Vec<String> = status.init_container_statuses.iter().flatten().map(state).collect();
    assert_eq!(init, ["0", "1", "PodInitializing"]);
    assert_eq!(state(&status.container_statuses.unwrap()[0]), "PodInitializing");
    let initialized = status.conditions.unwrap().into_iter().find(|condition| condition.type_ == "Initialized").unwrap();
    assert_eq!(initialized.message.as_deref(), Some("containers with incomplete status: [j k]"));
}

#[test]
fn a_dead_probe_and_a_new_image_restart_a_container() {
    let mut world = World::new(simple("Always"));
    world.settle();
    world.memory.probes.insert("a0".into(), ProbeFacts { failed: Some(("Liveness", Some(5))), ..ProbeFacts::default() });
    assert_eq!(world.settle(), ["stop a0 5s", "start a 1"]);
    world.pod.spec.as_mut().unwrap().containers[0].image = Some("other".into());
    assert_eq!(world.settle(), ["stop a1 20s"]);
    world.pass(10);
    assert_eq!(world.settle(), ["start a 2", "remove a0"]);
}

#[test]
fn pulls_that_fail_are_shown_and_backed_off_from() {
    let mut world = World::new(simple("Always"));
    world.settle();
    let mut world = World { runtime: PodRuntime { containers: Vec::new(), ..world.runtime }, ..world };
    let start = world.decide().actions.remove(0);
    let mut tries = Vec::new();
    for _ in 0..3 {
        world.memory.begin(&start, None, world.now);
        world.memory.note(&start, Outcome::Failed { reason: "ErrImagePull".into(), message: "no such image".into() }, world.now);
        assert_eq!(world.waiting(0), "ErrImagePull");
        world.pass(3);
        assert_eq!(world.waiting(0), "ImagePullBackOff");
        let wake = world.decide().wake_at.unwrap();
        tries.push(wake.since(world.now).as_secs() + 3);
        world.now = wake;
    }
    assert_eq!(tries, [10, 20, 40]);
    assert_eq!(world.phase(), "Pending");
}

#[test]
fn a_deadline_ends_the_pod_and_says_so() {
    let mut world = World::new(pod(json!({"activeDeadlineSeconds": 100, "containers": [{"name": "a"}]})));
    world.settle();
    assert_eq!(world.phase(), "Running");
    assert_eq!(world.decide().wake_at, Some(at(100)));
    world.pass(100);
    assert_eq!(world.settle(), ["stop a0 30s", "stop s0", "clean up"]);
    let status = world.status();
    assert_eq!((status.phase.as_deref(), status.reason.as_deref()), (Some("Failed"), Some("DeadlineExceeded")));
}

#[test]
fn an_eviction_fails_the_pod_with_its_reason() {
    let mut world = World::new(simple("Always"));
    world.settle();
    let why = Why::Failed { reason: "Evicted".into(), message: "The node was low on resource: memory.".into() };
    world.memory.ending = Some(Ending { since: world.now, why, grace: Some(Duration::ZERO) });
    assert_eq!(world.settle(), ["stop a0 0s", "stop s0", "clean up"]);
    let status = world.status();
    assert_eq!((status.phase.as_deref(), status.reason.as_deref()), (Some("Failed"), Some("Evicted")));
}

#[test]
fn readiness_follows_probes_and_gates() {
    let mut world = World::new(pod(json!({"readinessGates": [{"conditionType": "x/y"}],
        "containers": [{"name": "a", "readinessProbe": {"exec": {"command": ["x"]}}}]})));
    world.settle();
    let ready = |world: &mut World| {
        let conditions = world.status().conditions.unwrap();
        let find = |kind: &str| conditions.iter().find(|c| c.type_ == kind).unwrap().clone();
        (find("ContainersReady").status, find("Ready").reason.unwrap_or_default())
    };
    assert_eq!(ready(&mut world), ("False".into(), "ContainersNotReady".into()));
    world.memory.probes.insert("a0".into(), ProbeFacts { ready: true, started: true, failed: None });
    assert_eq!(ready(&mut world), ("True".into(), "ReadinessGatesNotReady".into()));
    let gate = serde_json::from_value(json!({"type": "x/y", "status": "True"})).unwrap();
    world.pod.status.as_mut().unwrap().conditions.as_mut().unwrap().push(gate);
    assert_eq!(ready(&mut world), ("True".into(), String::new()));
}

#[test]
fn an_ephemeral_container_starts_beside_the_others() {
    let mut world = World::new(simple("Never"));
    world.settle();
    world.pod.spec.as_mut().unwrap().ephemeral_containers = serde_json::from_value(json!([{"name": "debug", "image": "b"}])).unwrap();
    assert_eq!(world.settle(), ["start debug 0"]);
    world.exit("debug", 0);
    assert_eq!(world.settle(), Vec::<String>::new(), "it never runs again");
    assert_eq!(world.phase(), "Running");
}

#[test]
fn resources_change_under_a_running_container_or_start_it_again() {
    let resources = |cpu: &str, memory: &str| json!({"requests": {"cpu": cpu, "memory": memory}, "limits": {"cpu": cpu, "memory": memory}});
    let policy = json!([{"resourceName": "cpu", "restartPolicy": "NotRequired"}, {"resourceName": "memory", "restartPolicy": "RestartContainer"}]);
    let spec = |cpu: &str, memory: &str| {
        let containers =
            json!([{"name": "a", "image": "i", "resources": resources(cpu, memory), "resizePolicy": policy}, {"name": "b", "image": "i"}]);
        pod(json!({"terminationGracePeriodSeconds": 20, "containers": containers}))
    };
    let mut world = World::new(spec("500m", "64Mi"));
    world.settle();
    let cpu_of = |status: &PodStatus| status.container_statuses.as_ref().unwrap()[0].resources.clone().unwrap().limits.unwrap()["cpu"].0.clone();
    let resizing = |status: &PodStatus| status.conditions.iter().flatten().any(|condition| condition.type_ == "PodResizeInProgress");
    assert_eq!(cpu_of(&world.status()), "500m");
    world.pod.spec = spec("1", "64Mi").spec;
    let status = world.status();
    assert_eq!((cpu_of(&status).as_str(), resizing(&status)), ("500m", true), "it has what it had until the change is made");
    assert_eq!(world.settle(), ["resize a0: 1024 100000 67108864 67108864"]);
    let status = world.status();
    assert_eq!((cpu_of(&status).as_str(), resizing(&status), status.container_statuses.unwrap()[0].restart_count), ("1", false, 0));
    world.pod.spec = spec("1", "128Mi").spec;
    assert_eq!(world.settle(), ["stop a0 20s", "start a 1"]);
    assert!(!resizing(&world.status()));
    // A change that fails is told and tried again.
    world.pod.spec = spec("2", "128Mi").spec;
    let action = world.decide().actions[0].clone();
    world.memory.begin(&action, None, world.now);
    world.memory.note(&action, Outcome::Failed { reason: "ResizeError".into(), message: "no".into() }, world.now);
    let condition = world.status().conditions.unwrap().into_iter().find(|c| c.type_ == "PodResizeInProgress").unwrap();
    assert_eq!((condition.reason.as_deref(), condition.message.as_deref()), (Some("Error"), Some("no")));
    assert!(world.due().is_empty());
    world.pass(10);
    assert_eq!(world.due(), ["resize a1: 2048 200000 134217728 134217728"]);
}

#[test]
fn post_start_hook_delays_only_later_containers() {
    let proxy = json!({"name": "proxy", "lifecycle": {"postStart": {"exec": {"command": ["wait"]}}}});
    let mut world = World::new(pod(json!({"containers": [{"name": "a"}, proxy, {"name": "b"}]})));
    world.carry_out(&Action::Prepare);
    world.carry_out(&Action::CreateSandbox { attempt: 0 });
    assert_eq!(world.due(), ["start a 0", "start proxy 0"]);
    let starts = world.decide().actions;
    world.carry_out(&starts[0]);
    world.memory.begin(&starts[1], None, world.now);
    assert!(world.due().is_empty());
    world.carry_out(&starts[1]);
    assert_eq!(world.due(), ["start b 0"]);
}

fn restarting_all(name: &str, policy: &str) -> Value {
    let rule = json!({"action": "RestartAllContainers", "exitCodes": {"operator": "NotIn", "values": [0]}});
    json!({"name": name, "restartPolicy": policy, "restartPolicyRules": [rule]})
}

#[test]
fn restart_all_rule_reruns_init_containers_in_the_same_sandbox() {
    let containers = json!([restarting_all("a", "Never"), {"name": "b"}]);
    let mut world = World::new(pod(json!({"restartPolicy": "Never", "initContainers": [{"name": "i"}], "containers": containers})));
    world.settle();
    world.exit("i", 0);
    world.settle();
    assert_eq!(world.phase(), "Running");
    world.exit("a", 42);
    assert_eq!(world.settle(), ["stop b0 0s", "start i 1"]);
    assert_eq!(world.phase(), "Running");
    world.exit("i", 0);
    assert_eq!(world.settle(), ["start a 1", "start b 1"]);
}

#[test]
fn sidecar_stopped_after_completion_does_not_restart_the_pod() {
    let mut world =
        World::new(pod(json!({"restartPolicy": "Never", "initContainers": [restarting_all("w", "Always")], "containers": [{"name": "a"}]})));
    world.settle();
    world.exit("w", 1);
    world.pass(1);
    assert_eq!(world.settle(), ["stop a0 0s", "start w 1", "start a 1"]);
    world.exit("a", 0);
    assert_eq!(world.settle(), ["stop w1 30s", "stop s0", "clean up"]);
    assert_eq!(world.phase(), "Succeeded");
}

#[test]
fn pressure_eviction_is_a_disruption_and_its_status_outlives_the_containers() {
    let mut world = World::new(simple("Always"));
    world.settle();
    world.memory.ending = Some(Ending { since: world.now, why: Why::NodePressure("low".into()), grace: None });
    world.settle();
    let status = world.status();
    let disruption = status.conditions.iter().flatten().find(|condition| condition.type_ == "DisruptionTarget").unwrap();
    assert_eq!((status.reason.as_deref(), disruption.reason.as_deref()), (Some("Evicted"), Some("TerminationByKubelet")));
    world.runtime.containers.clear();
    assert_eq!(world.status(), status);
}

#[test]
fn termination_messages_of_a_pod_share_twelve_kibibytes() {
    let containers: Vec<Value> = (0..7).map(|index| json!({"name": format!("c{index}"), "image": "i"})).collect();
    let mut world = World::new(pod(json!({"restartPolicy": "Never", "containers": containers})));
    world.settle();
    let exit = Exit { exit_code: 1, reason: String::new(), message: "ä".repeat(2048), started_at: None, finished_at: world.now, is_restart: false };
    world.runtime.containers[0].state = State::Exited(exit);
    let state = world.status().container_statuses.unwrap().remove(0).state.unwrap();
    assert_eq!(state.terminated.unwrap().message.unwrap().len(), 1754, "a seventh, less half a character");
}

#[test]
fn a_running_init_container_is_resized_in_place() {
    let with_cpu = |cpu: &str| {
        let init = json!({"name": "init", "image": "i", "resources": {"limits": {"cpu": cpu}}});
        pod(json!({"initContainers": [init], "containers": [{"name": "a", "image": "i"}]}))
    };
    let mut world = World::new(with_cpu("100m"));
    world.settle();
    world.pod = with_cpu("200m");
    let actions = world.settle();
    assert!(actions.len() == 1 && actions[0].starts_with("resize init0: "), "{actions:?}");
}

/// A running pod whose cgroup has the limits of its spec.
fn running(pod: Pod) -> World {
    let mut world = World::new(pod);
    world.memory.pod_limits = Some(pod_limits(&world.pod));
    world.settle();
    world
}

fn with_resources(shared: Value, own: Value, policy: &str) -> Pod {
    let container = json!({"name": "a", "image": "i", "resources": own, "resizePolicy": [{"resourceName": "cpu", "restartPolicy": policy}]});
    pod(json!({"restartPolicy": "Always", "resources": shared, "containers": [container]}))
}

#[test]
fn a_pod_level_resize_changes_the_pod_and_the_containers_that_inherit_its_limit() {
    let cpu = |amount: &str| json!({"limits": {"cpu": amount}});
    for (own, expected) in [(json!({}), "resize a0: 2048 200000 0"), (cpu("500m"), "resize ")] {
        let mut world = running(with_resources(cpu("1"), own.clone(), "NotRequired"));
        world.pod = with_resources(cpu("2"), own, "NotRequired");
        assert_eq!(world.settle(), [expected]);
        assert_eq!(world.memory.pod_limits.unwrap().quota, Some(200_000));
    }
}

#[test]
fn every_pod_reports_its_allocation_at_once_and_its_resources_after_the_resize() {
    let shown = |status: PodStatus| json!([status.allocated_resources, status.resources]);
    assert_eq!(shown(running(with_resources(Value::Null, json!({}), "NotRequired")).status()), json!([null, {}]));

    let cpu = |amount: &str| json!({"requests": {"cpu": amount}, "limits": {"cpu": amount}});
    let mut world = running(with_resources(Value::Null, cpu("1"), "NotRequired"));
    assert_eq!(shown(world.status()), json!([{"cpu": "1"}, cpu("1")]));
    world.pod.spec = with_resources(cpu("2"), cpu("1"), "NotRequired").spec;
    assert_eq!(shown(world.status()), json!([{"cpu": "2"}, cpu("1")]));
    world.settle();
    assert_eq!(shown(world.status()), json!([{"cpu": "2"}, cpu("2")]));
}

#[test]
fn the_pod_is_resized_between_the_stop_and_the_start_of_a_container_that_restarts_for_it() {
    let cpu = |amount: &str| with_resources(Value::Null, json!({"limits": {"cpu": amount}}), "RestartContainer");
    let mut world = running(cpu("1"));
    world.pod = cpu("2");
    assert_eq!(world.settle(), ["stop a0 30s", "resize ", "start a 1"]);
}

#[test]
fn a_new_memory_request_restarts_a_container_whose_policy_says_so() {
    use crate::spec::resources::Applied;
    let requesting = |amount: &str| {
        let policy = json!([{"resourceName": "memory", "restartPolicy": "RestartContainer"}]);
        pod(json!({"containers": [{"name": "a", "resources": {"requests": {"memory": amount}}, "resizePolicy": policy}]}))
    };
    let mut world = running(requesting("1Ki"));
    let written = world.runtime.containers[0].applied.as_ref().unwrap().text();
    world.runtime.containers[0].applied = Applied::parse("2 0 0");
    assert!(world.settle().is_empty(), "an upgrade of the agent restarts nothing");
    world.runtime.containers[0].applied = Applied::parse(&written);
    world.pod = requesting("2Ki");
    assert_eq!(world.settle(), ["stop a0 30s", "start a 1"]);
}

#[test]
fn a_container_of_an_older_agent_gets_the_pods_limit_without_a_restart() {
    let mut world = running(with_resources(json!({"limits": {"cpu": "1"}}), json!({}), "RestartContainer"));
    world.runtime.containers[0].applied = crate::spec::resources::Applied::parse("2 0 0");
    assert_eq!(world.settle(), ["resize a0: 1024 100000 0"]);
}

#[test]
fn a_container_that_the_node_stops_restarts_although_it_exits_with_zero() {
    let probe = || Why::ProbeFailed("Liveness");
    for (policy, why, restarts) in [("OnFailure", probe(), true), ("Never", probe(), false), ("Never", Why::SpecChanged, true)] {
        let mut world = World::new(simple(policy));
        world.settle();
        world.memory.stop_reasons.insert("a0".into(), why);
        world.exit("a", 0);
        let state = world.status().container_statuses.unwrap().remove(0).state.unwrap();
        world.settle();
        assert_eq!((state.waiting.is_some(), world.runtime.latest("a").unwrap().is_running()), (restarts, restarts), "{policy}");
    }
}

#[test]
fn a_probe_that_fails_during_a_change_of_the_image_does_not_cut_the_grace_period() {
    let mut world = World::new(simple("Always"));
    world.settle();
    world.pod.spec.as_mut().unwrap().containers[0].image = Some("new".into());
    world.memory.probes.entry("a0".into()).or_default().failed = Some(("Liveness", Some(1)));
    let actions = world.decide().actions;
    assert!(matches!(&actions[..], [Action::StopContainer { why: Why::SpecChanged, grace, .. }] if grace.as_secs() == 20), "{actions:?}");
}

#[test]
fn a_running_init_container_can_be_debugged_and_keeps_its_image() {
    let mut world = World::new(pod(json!({"initContainers": [{"name": "i", "image": "old"}], "containers": [{"name": "a"}]})));
    world.settle();
    world.pod =
        pod(json!({"initContainers": [{"name": "i", "image": "new"}], "containers": [{"name": "a"}], "ephemeralContainers": [{"name": "e"}]}));
    assert_eq!(world.settle().len(), 1);
    assert!(world.runtime.latest("e").unwrap().is_running());
}

#[test]
fn a_pod_succeeds_only_after_its_sidecar_has_stopped() {
    let spec = json!({"restartPolicy": "Never", "initContainers": [{"name": "s", "restartPolicy": "Always"}], "containers": [{"name": "a"}]});
    let mut world = World::new(pod(spec));
    world.settle();
    world.exit("a", 0);
    assert_eq!(world.status().phase.unwrap(), "Running");
    world.settle();
    assert_eq!(world.status().phase.unwrap(), "Succeeded");
}

#[test]
fn an_older_agents_quota_for_a_limit_of_zero_causes_no_restart() {
    let policy = json!([{"resourceName": "cpu", "restartPolicy": "RestartContainer"}]);
    let mut world = World::new(pod(json!({"containers": [{"name": "a", "resources": {"limits": {"cpu": "0"}}, "resizePolicy": policy}]})));
    world.settle();
    world.runtime.containers[0].applied.as_mut().unwrap().quota = 1000;
    world.settle();
    assert_eq!(world.runtime.latest("a").unwrap().attempt, 0);
}
