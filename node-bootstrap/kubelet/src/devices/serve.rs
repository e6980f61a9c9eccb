//! Serves a gRPC service on a Unix socket.

use std::convert::Infallible;
use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileTypeExt};
use std::path::Path;

use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::service::TowerToHyperService;
use tokio::net::UnixListener;
use tokio::task::JoinSet;
use wheelhouse_runtime::Tasks;
use wheelhouse_runtime::accept;

use super::authority::AnyAuthority;

/// Clients are a node's plugins and exporters. Further connections wait until one closes.
const MAX_CONNECTIONS: usize = 256;

/// Serves at `<directory>/kubelet.sock`. A failure is logged: a node still runs the pods that need no devices.
pub fn serve<S>(tasks: &Tasks, directory: &Path, service: S)
where
    S: tower::Service<http::Request<Incoming>, Response = http::Response<tonic::body::Body>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send,
{
    let listener = match bind(directory) {
        Ok(listener) => listener,
        Err(error) => return tracing::error!(directory = %directory.display(), %error, "failed to listen on kubelet.sock"),
    };
    let accept = async move {
        let mut connections = JoinSet::new();
        loop {
            tokio::select! {
                Some(_) = connections.join_next() => {}
                (stream, _) = accept::next(|| listener.accept()), if connections.len() < MAX_CONNECTIONS => {
                    let (reader, writer) = stream.into_split();
                    let stream = TokioIo::new(tokio::io::join(AnyAuthority::new(reader), writer));
                    let service = TowerToHyperService::new(service.clone());
                    connections.spawn(http2::Builder::new(TokioExecutor::new()).serve_connection(stream, service));
                }
            }
        }
    };
    tasks.spawn_until_stopped("serve kubelet.sock", accept);
}

/// Removes all sockets of the directory first. That is how device plugins learn that the kubelet restarted and that they must register again.
fn bind(directory: &Path) -> io::Result<UnixListener> {
    fs::DirBuilder::new().recursive(true).mode(0o750).create(directory)?;
    for entry in fs::read_dir(directory)?.flatten().filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_socket())) {
        // A plugin may remove its socket at the same moment. If ours remains, `bind` reports it.
        let _ = fs::remove_file(entry.path());
    }
    UnixListener::bind(directory.join("kubelet.sock"))
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::UnixStream;

    use super::*;

    const HEADERS: u8 = 0x1;
    const RST_STREAM: u8 = 0x3;

    async fn ok(_: http::Request<Incoming>) -> Result<http::Response<tonic::body::Body>, Infallible> {
        Ok(http::Response::new(tonic::body::Body::empty()))
    }

    /// Sends `POST /` and returns the type of the first frame on its stream.
    async fn answer_to(mut stream: UnixStream, authority: &str) -> u8 {
        let block = [&[0x83, 0x86, 0x84, 0x41, u8::try_from(authority.len()).unwrap()], authority.as_bytes()].concat();
        let header = [0, 0, u8::try_from(block.len()).unwrap(), HEADERS, 0x5, 0, 0, 0, 1];
        stream.write_all(&[&b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0"[..], &header, &block].concat()).await.unwrap();
        loop {
            let mut header = [0; 9];
            stream.read_exact(&mut header).await.unwrap();
            stream.read_exact(&mut vec![0; usize::from(header[2])]).await.unwrap();
            if header[8] == 1 {
                return header[3];
            }
        }
    }

    #[tokio::test]
    async fn socket_path_as_authority_is_served_although_h2_refuses_it() {
        let directory = tempfile::tempdir().unwrap();
        let tasks = Tasks::new("test");
        serve(&tasks, directory.path(), tower::service_fn(ok));
        for authority in ["/var/lib/kubelet/device-plugins/kubelet.sock", "%2Fvar%2Flib%2Fkubelet%2Fdevice-plugins%2Fkubelet.sock"] {
            let stream = UnixStream::connect(directory.path().join("kubelet.sock")).await.unwrap();
            assert_eq!(answer_to(stream, authority).await, HEADERS, "{authority}");

            let (client, server) = UnixStream::pair().unwrap();
            tokio::spawn(http2::Builder::new(TokioExecutor::new()).serve_connection(TokioIo::new(server), hyper::service::service_fn(ok)));
            assert_eq!(answer_to(client, authority).await, RST_STREAM, "h2 accepts {authority} now; remove AnyAuthority");
        }
    }
}
