//! Hands out the node agent through each cluster's API.
//!
//! A file is hashed for the first heartbeat, and again when it has changed. It stays open, so
//! a download ends with the build that it began with.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use http::Response;
use http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use tokio::sync::{Mutex, Semaphore};
use tokio::task::spawn_blocking;
use wheelhouse_access::User;
use wheelhouse_apiserver::body::Body;
use wheelhouse_apiserver::downloads::Downloads;
use wheelhouse_fleet::names::CLUSTER_ADMINS_GROUP;
use wheelhouse_kinds::core::secret::bootstrap_token::NODE_BOOTSTRAPPERS as NODE_BOOTSTRAPPERS_GROUP;
use wheelhouse_meta::{Reason, Status};
use wheelhouse_runtime::{installed, telemetry};
use wheelhouse_tenant_types::AgentBuild;
use wheelhouse_tenant_types::agent_protocol::{DIGEST_HEADER, describe};

const PROGRAM: &str = "wheelhouse-node";
/// For each replica. A limit for the host would let one tenant's stalled downloads block all.
const MAX_DOWNLOADS: usize = 8;
const CHUNK_BYTES: usize = 256 << 10;
const RETRY_AFTER_SECONDS: u32 = 3;

/// By architecture.
type Programs = BTreeMap<String, Arc<Program>>;

/// The agents that were installed with this program, and those in the directory of `--agents`, which come first.
pub struct Agents {
    directory: Option<PathBuf>,
    known: Arc<Mutex<Programs>>,
}

struct Program {
    build: AgentBuild,
    file: File,
    bytes: u64,
    /// Inode and modification time.
    identity: (u64, i64, i64),
}

impl Agents {
    /// Reads no file.
    pub fn new(directory: Option<PathBuf>) -> Arc<Self> {
        Arc::new(Self { directory, known: Arc::default() })
    }

    pub(crate) fn for_replica(self: &Arc<Self>) -> Arc<dyn Downloads> {
        Arc::new(ReplicaDownloads { agents: Arc::clone(self), slots: Arc::new(Semaphore::new(MAX_DOWNLOADS)) })
    }

    /// Waits while a new file is hashed.
    pub(crate) async fn builds(self: &Arc<Self>) -> Vec<AgentBuild> {
        Arc::clone(self).programs().await.values().map(|program| program.build.clone()).collect()
    }

    async fn programs(self: Arc<Self>) -> Programs {
        let mut known = Arc::clone(&self.known).lock_owned().await;
        let refresh = move || {
            *known = self.scan(&known);
            known.clone()
        };
        spawn_blocking(refresh).await.unwrap_or_default()
    }

    fn scan(&self, known: &Programs) -> Programs {
        let installed = installed::builds(PROGRAM).into_iter();
        let mut paths: BTreeMap<_, _> = installed.map(|(architecture, path)| (architecture.to_owned(), (path, telemetry::version()))).collect();
        for entry in self.directory.iter().flat_map(std::fs::read_dir).flatten().flatten() {
            let path = entry.path().join(PROGRAM);
            if path.exists() {
                paths.insert(entry.file_name().to_string_lossy().into_owned(), (path, ""));
            }
        }
        let mut programs = Programs::new();
        for (architecture, (path, version)) in paths {
            match Program::open(&path, &architecture, version, known.get(&architecture)) {
                Ok(program) => drop(programs.insert(architecture, program)),
                Err(error) => tracing::warn!(path = %path.display(), %error, "failed to read a node agent; not offering it"),
            }
        }
        programs
    }
}

impl Program {
    fn open(path: &Path, architecture: &str, version: &str, known: Option<&Arc<Self>>) -> io::Result<Arc<Self>> {
        let file = File::open(path)?;
        let metadata = file.metadata()?;
        let identity = (metadata.ino(), metadata.mtime(), metadata.mtime_nsec());
        if let Some(known) = known.filter(|known| known.identity == identity && known.bytes == metadata.len()) {
            return Ok(Arc::clone(known));
        }
        Ok(Arc::new(Self { build: describe(&file, architecture, version)?, file, bytes: metadata.len(), identity }))
    }

    /// A failed read ends the body short of its announced length.
    fn body(self: Arc<Self>) -> Body {
        Body::stream(futures::stream::unfold((self, 0), |(program, offset): (Arc<Self>, u64)| async move {
            let read = move || {
                let mut chunk = vec![0; CHUNK_BYTES];
                let length = program.file.read_at(&mut chunk, offset).ok().filter(|length| *length > 0)?;
                Some((Bytes::from(chunk).slice(..length), (program, offset + length as u64)))
            };
            spawn_blocking(read).await.ok().flatten()
        }))
    }
}

struct ReplicaDownloads {
    agents: Arc<Agents>,
    slots: Arc<Semaphore>,
}

#[async_trait]
impl Downloads for ReplicaDownloads {
    async fn get(&self, user: &User, name: &str) -> Result<Response<Body>, Box<Status>> {
        if !["system:nodes", NODE_BOOTSTRAPPERS_GROUP, CLUSTER_ADMINS_GROUP].into_iter().any(|group| user.in_group(group)) {
            return Err(Status::failure(403, Reason::Forbidden, "only nodes, node tokens and admins may download the agent", None).into());
        }
        let programs = Arc::clone(&self.agents).programs().await;
        let response = if name.is_empty() {
            let builds: Vec<&AgentBuild> = programs.values().map(|program| &program.build).collect();
            Response::builder().header(CONTENT_TYPE, "application/json").body(Body::from(serde_json::json!(builds).to_string()))
        } else {
            let program = programs.get(name).or_else(|| programs.values().find(|program| program.build.sha256 == name));
            let program = program.ok_or_else(|| Status::failure(404, Reason::NotFound, format!("the service has no agent for {name}"), None))?;
            let slot = Arc::clone(&self.slots).try_acquire_owned();
            let slot = slot.map_err(|_| Status::too_many_requests("too many downloads of the agent", RETRY_AFTER_SECONDS))?;
            Response::builder()
                .header(CONTENT_TYPE, "application/octet-stream")
                .header(CONTENT_LENGTH, program.bytes)
                .header(DIGEST_HEADER, program.build.sha256.as_str())
                .body(Arc::clone(program).body().holding(slot))
        };
        response.map_err(|error| Status::internal_error(error).into())
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt;
    use wheelhouse_pki::sha256_hex;

    use super::*;

    #[tokio::test]
    async fn downloads_keep_their_build_and_are_limited_for_each_cluster() {
        let directory = tempfile::tempdir().unwrap();
        let offer = |content: &[u8]| {
            std::fs::create_dir_all(directory.path().join("vax")).unwrap();
            std::fs::write(directory.path().join("next"), content).unwrap();
            std::fs::rename(directory.path().join("next"), directory.path().join("vax").join(PROGRAM)).unwrap();
        };
        let agents = Agents::new(Some(directory.path().to_owned()));
        let replica = agents.for_replica();
        let node = User { groups: vec!["system:nodes".into()], ..User::default() };
        let refusal = async |user: &User, name: &str| replica.get(user, name).await.err().map(|status| status.code);
        let old = vec![7; CHUNK_BYTES + 1];
        offer(&old);
        let mut open = Vec::new();
        for _ in 0..MAX_DOWNLOADS {
            open.push(replica.get(&node, "vax").await.unwrap());
        }
        assert_eq!(refusal(&node, "vax").await, Some(429));
        assert!(agents.for_replica().get(&node, "vax").await.is_ok());

        offer(b"new");
        let (head, body) = open.remove(0).into_parts();
        assert_eq!(head.headers[DIGEST_HEADER], sha256_hex(&old));
        assert_eq!(body.collect().await.unwrap().to_bytes(), old);
        assert_eq!(refusal(&node, &sha256_hex(b"new")).await, None);
        assert_eq!(refusal(&node, &sha256_hex(&old)).await, Some(404));
        assert_eq!(refusal(&User::default(), "").await, Some(403));
    }
}
