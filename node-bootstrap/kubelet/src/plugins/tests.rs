use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use tokio::net::UnixListener;
use tokio::sync::mpsc;
use tonic::{Request, Response, Status};

use super::api::registration_server::{Registration, RegistrationServer};
use super::api::{InfoRequest, PluginInfo, RegistrationStatus, RegistrationStatusResponse};
use super::*;

/// Plays the handler and the plugins, and logs what each receives.
#[derive(Clone)]
struct Peer {
    log: mpsc::Sender<String>,
    refusals: Arc<AtomicU32>,
    info: PluginInfo,
}

#[async_trait]
impl PluginHandler for Peer {
    async fn register(&self, plugin: &Plugin) -> Result<(), String> {
        if self.refusals.swap(0, Ordering::Relaxed) > 0 {
            return Err("not yet".to_owned());
        }
        self.log.send(format!("register {}", plugin.endpoint.display())).await.map_err(|error| error.to_string())
    }

    async fn deregister(&self, plugin: &Plugin) {
        self.log.send(format!("deregister {}", plugin.endpoint.display())).await.unwrap();
    }
}

#[async_trait]
impl Registration for Peer {
    async fn get_info(&self, _: Request<InfoRequest>) -> Result<Response<PluginInfo>, Status> {
        Ok(Response::new(self.info.clone()))
    }

    async fn notify_registration_status(&self, status: Request<RegistrationStatus>) -> Result<Response<RegistrationStatusResponse>, Status> {
        let RegistrationStatus { plugin_registered, error } = status.into_inner();
        self.log.send(if plugin_registered { "accepted".to_owned() } else { error }).await.unwrap();
        Ok(Response::new(RegistrationStatusResponse {}))
    }
}

struct Node {
    folder: tempfile::TempDir,
    peer: Peer,
    log: mpsc::Receiver<String>,
    tasks: JoinSet<()>,
}

impl Node {
    fn start() -> Self {
        let (sender, log) = mpsc::channel(64);
        let peer = Peer { log: sender, refusals: Arc::default(), info: PluginInfo::default() };
        let (folder, plugins, mut tasks) = (tempfile::tempdir().unwrap(), Plugins::default(), JoinSet::new());
        plugins.handle("Test", Arc::new(peer.clone()));
        let path = folder.path().to_owned();
        tasks.spawn(async move {
            let (_handle, stop) = stop_pair();
            plugins.watch(path, stop).await;
        });
        Self { folder, peer, log, tasks }
    }

    fn at(&self, socket: impl AsRef<Path>) -> PathBuf {
        self.folder.path().join(socket)
    }

    fn serve(&mut self, socket: &str, kind: &str, endpoint: &str) {
        let info = PluginInfo { r#type: kind.into(), name: "driver".into(), endpoint: endpoint.into(), supported_versions: Vec::new() };
        let service = RegistrationServer::new(Peer { info, ..self.peer.clone() });
        let listener = UnixListener::bind(self.at(socket)).unwrap();
        let incoming =
            futures::stream::poll_fn(move |context| listener.poll_accept(context).map(|accepted| Some(accepted.map(|(stream, _)| stream))));
        self.tasks.spawn(async move { tonic::transport::Server::builder().serve_with_incoming(service, incoming).await.unwrap() });
    }

    fn remove(&self, socket: &str) {
        std::fs::remove_file(self.at(socket)).unwrap();
    }

    async fn expect(&mut self, lines: &[&str]) {
        for line in lines {
            assert_eq!(tokio::time::timeout(Duration::from_secs(60), self.log.recv()).await.unwrap().unwrap(), *line);
        }
    }
}

#[tokio::test]
async fn a_plugin_is_deregistered_only_with_its_last_socket() {
    let mut node = Node::start();
    node.serve("1.sock", "Test", "/v1");
    node.expect(&["register /v1", "accepted"]).await;
    node.serve("2.sock", "Test", "unix:///v2");
    node.expect(&["register /v2", "accepted"]).await;
    node.remove("1.sock");
    node.serve("3.sock", "Test", "/v3");
    node.expect(&["register /v3", "accepted"]).await;
    node.remove("3.sock");
    node.expect(&["register /v2"]).await;
    node.remove("2.sock");
    node.expect(&["deregister /v2"]).await;
}

#[tokio::test]
async fn a_refusal_is_reported_and_retried() {
    let mut node = Node::start();
    node.peer.refusals.store(1, Ordering::Relaxed);
    std::fs::create_dir(node.at("below")).unwrap();
    node.serve("below/a.sock", "Test", "");
    node.expect(&["not yet", &format!("register {}", node.at("below/a.sock").display()), "accepted"]).await;
    node.serve("b.sock", "Other", "");
    node.expect(&["this node does not support the plugin type \"Other\""]).await;
}

#[tokio::test]
async fn stale_and_hidden_sockets_block_no_plugin() {
    let mut node = Node::start();
    drop(UnixListener::bind(node.at("a.sock")).unwrap());
    node.serve(".hidden.sock", "Test", "/hidden");
    node.serve("b.sock", "Test", "/b");
    node.expect(&["register /b", "accepted"]).await;
    node.remove("a.sock");
    node.serve("a.sock", "Test", "/a");
    node.expect(&["register /a", "accepted"]).await;
}
