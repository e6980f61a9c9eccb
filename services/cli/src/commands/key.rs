//! `wheelhouse key …` and `wheelhouse operator-key …`: key rotation for operators. It submits a request to the system cluster, whose leader carries it out.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use clap::builder::{PossibleValuesParser, TypedValueParser};
use serde_json::{Value, json};
use wheelhouse_client::{Client, PatchKind};
use wheelhouse_fleet::names::bundle_name;
use wheelhouse_fleet::rotation::{Action, KeyStatus, Phase, Request, Status, operator};
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_pki::KeyKind;
use wheelhouse_tenant_api::draw::Draw;

use super::host::refused;
use crate::args::{Output, Wait};
use crate::error::CliError;
use crate::output::{self, Progress};
use crate::retry;
use crate::system::System;

const POLL: Duration = Duration::from_millis(250);
/// How long a command without `--wait` waits for its request to be accepted. Listing the dependents of a large cluster can take a minute.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(120);
/// The system cluster's own replicas restart when its keys are rotated.
const RETRY_FOR: Duration = Duration::from_secs(10);

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Generate new keys and start using them. The old keys stay valid until `key retire`.
    Rotate {
        #[command(flatten)]
        keys: Keys,
        /// Do not wait for nodes to trust a new CA and to renew their certificates, nor for the verifiers of a public issuer to learn a new key.
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        wait: Wait,
    },
    /// Stop accepting the old keys. Refuses while anything depends on them.
    Retire {
        #[command(flatten)]
        keys: Keys,
        /// Retire the keys even though their dependents stop working.
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        wait: Wait,
    },
    /// Show a cluster's rotations and what depends on its old keys.
    Status {
        /// ID of the cluster, or `system`.
        cluster: String,
    },
}

#[derive(Debug, clap::Subcommand)]
pub enum OperatorCommand {
    /// Generate a new key, install it on every host and encrypt the clusters' keys with it.
    Rotate {
        #[command(flatten)]
        wait: Wait,
    },
    /// Stop accepting the old key and the host tokens that it signed.
    Retire {
        #[command(flatten)]
        wait: Wait,
    },
    /// Show the phase of the rotation.
    Status,
}

#[derive(Debug, clap::Args)]
pub struct Keys {
    /// ID of the cluster, or `system`.
    cluster: String,
    /// One or more of the cluster's keys.
    #[arg(required = true, value_name = "KEY", value_parser = key_kind())]
    kinds: Vec<KeyKind>,
}

fn key_kind() -> impl TypedValueParser<Value = KeyKind> {
    PossibleValuesParser::new(KeyKind::ALL.map(KeyKind::name)).try_map(|name| serde_json::from_value::<KeyKind>(name.into()))
}

pub async fn run(system: &System, output: Output, command: Command) -> Result<(), CliError> {
    let (action, keys, force, wait) = match command {
        Command::Rotate { keys, force, wait } => (Action::Rotate, keys, force, wait.wait),
        Command::Retire { keys, force, wait } => (Action::Retire, keys, force, wait.wait),
        Command::Status { cluster } => (Action::Inspect, Keys { cluster, kinds: Vec::new() }, false, None),
    };
    let client = system.connect()?.patient(RETRY_FOR);
    let not_found = || {
        let detail = format!("no cluster has the ID {:?}; list the IDs with `kubectl get clusters -A` on the system cluster", keys.cluster);
        CliError::Refused { code: 404, detail }
    };
    let secret = bundle_name(&keys.cluster.parse().map_err(|_| not_found())?);
    client.api("", "v1", "secrets", SYSTEM_NAMESPACE).find::<Value>(&secret).await.map_err(refused)?.ok_or_else(not_found)?;
    Rotation::new(client, secret, wait).run(output, action, keys.kinds, force).await
}

pub async fn run_operator(system: &System, output: Output, command: OperatorCommand) -> Result<(), CliError> {
    let (action, wait) = match command {
        OperatorCommand::Rotate { wait } => (Action::Rotate, wait.wait),
        OperatorCommand::Retire { wait } => (Action::Retire, wait.wait),
        OperatorCommand::Status => (Action::Inspect, None),
    };
    let client = system.connect()?.patient(RETRY_FOR);
    let secrets = client.api("", "v1", "secrets", SYSTEM_NAMESPACE);
    if secrets.find::<Value>(operator::SECRET).await.map_err(refused)?.is_none() {
        if action != Action::Rotate {
            print(output, &Status::default());
            return Ok(());
        }
        secrets.create::<Value>(&json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": operator::SECRET}})).await.map_err(refused)?;
    }
    Rotation::new(client, operator::SECRET.to_owned(), wait).run(output, action, Vec::new(), false).await?;
    if action != Action::Inspect {
        output::hint("Once the new key is active, replace any copy of operator.key that wheelhouse-api reads, and restart wheelhouse-api.");
    }
    Ok(())
}

/// The Secret through which a rotation is requested and observed.
struct Rotation {
    client: Client,
    secret: String,
    started: Instant,
    wait: Option<Duration>,
}

impl Rotation {
    fn new(client: Client, secret: String, wait: Option<Duration>) -> Self {
        Self { client, secret, started: Instant::now(), wait }
    }

    async fn run(&self, output: Output, action: Action, kinds: Vec<KeyKind>, force: bool) -> Result<(), CliError> {
        if action == Action::Inspect {
            print(output, &self.inspect().await?);
            return Ok(());
        }
        let mut status = self.submit(action, kinds.clone(), force).await?;
        let refusal = status.refusal.clone();
        if refusal.is_empty() && self.wait.is_some() {
            let settled =
                |status: &Status| kinds.iter().filter_map(|kind| status.keys.get(kind)).chain(&status.operator).all(|key| key.phase == Phase::Active);
            self.wait_until(settled).await?;
            status = self.inspect().await?;
        }
        print(output, &status);
        if refusal.is_empty() { Ok(()) } else { Err(CliError::Failed(refusal)) }
    }

    /// The status with fresh dependents. Does not replace a request that is still waiting.
    async fn inspect(&self) -> Result<Status, CliError> {
        let secret = self.secret().await?;
        let status = Status::of(&secret);
        if Request::pending(&secret).is_some() || !status.keys.values().any(|key| key.phase == Phase::Active) {
            return Ok(status);
        }
        self.submit(Action::Inspect, Vec::new(), false).await
    }

    /// Returns once the request has been accepted or refused.
    async fn submit(&self, action: Action, keys: Vec<KeyKind>, force: bool) -> Result<Status, CliError> {
        let request = Request { id: Draw::fresh().id(10), action, keys, force };
        let secrets = self.client.api("", "v1", "secrets", SYSTEM_NAMESPACE);
        // The patch is idempotent, so it is repeated if its outcome is unknown.
        let send = || async { secrets.patch::<Value>(&self.secret, "", PatchKind::Merge, "", &request.patch()).await.map_err(refused) };
        retry::within(self.limit().saturating_sub(self.started.elapsed()), POLL, send, CliError::may_pass).await?;
        self.wait_until(|status| status.request == request.id).await
    }

    async fn wait_until(&self, reached: impl Fn(&Status) -> bool) -> Result<Status, CliError> {
        let mut progress = Progress::default();
        let mut waiting_for = "the system cluster's leader, which must run a build with key rotation".to_owned();
        while self.started.elapsed() < self.limit() {
            match self.secret().await.map(|secret| Status::of(&secret)) {
                Ok(status) if reached(&status) => {
                    progress.finish(true);
                    return Ok(status);
                }
                Ok(status) => {
                    if let Some(first) = status.waiting_for.first() {
                        progress.say(&format!("waiting for {first}"));
                        waiting_for.clone_from(first);
                    }
                }
                Err(error) if error.may_pass() => progress.say("the system cluster is unavailable; retrying"),
                Err(error) => return Err(error),
            }
            tokio::time::sleep(POLL).await;
        }
        progress.end();
        Err(CliError::TimedOut { what: format!("still waiting for {waiting_for},"), seconds: self.limit().as_secs() })
    }

    fn limit(&self) -> Duration {
        self.wait.unwrap_or(ANSWER_TIMEOUT)
    }

    async fn secret(&self) -> Result<Value, CliError> {
        self.client.api("", "v1", "secrets", SYSTEM_NAMESPACE).get(&self.secret).await.map_err(refused)
    }
}

fn print(output: Output, status: &Status) {
    let named = status.keys.iter().map(|(kind, key)| (kind.name(), key));
    let keys: BTreeMap<&str, &KeyStatus> = named.chain(status.operator.iter().map(|key| ("operator", key))).collect();
    output::result(output, &json!({"keys": keys, "waitingFor": status.waiting_for}), &describe(&keys, &status.waiting_for));
}

fn describe(keys: &BTreeMap<&str, &KeyStatus>, waiting_for: &[String]) -> String {
    if keys.is_empty() {
        return "No old key is valid.".to_owned();
    }
    let mut lines = Vec::new();
    for (kind, key) in keys {
        let meaning = match key.phase {
            Phase::Staging => "the new key is being distributed",
            Phase::Activating => "hosts are switching to the new key",
            Phase::Active if key.dependents.is_empty() => "the old key is valid and can be retired",
            Phase::Active => "the old key is valid, and these depend on it:",
            Phase::Retiring => "hosts are dropping the old key",
        };
        lines.push(format!("{kind}: {:?}; {meaning}", key.phase));
        lines.extend(key.dependents.iter().map(|dependent| format!("  {dependent}")));
    }
    lines.extend(waiting_for.iter().map(|what| format!("Waiting for {what}.")));
    lines.join("\n")
}
