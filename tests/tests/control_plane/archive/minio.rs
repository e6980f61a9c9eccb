//! MinIO on loopback, with Object Lock, behind a relay that records the head of each request.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::sync::Arc;

use parking_lot::Mutex;
use tempfile::TempDir;
use wheelhouse_tests::{Ran, Spawned, until};

use crate::archive::SOON;

pub const USER: &str = "wheelhouse";
pub const PASSWORD: &str = "only-for-tests";

const RETENTION: &str = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>COMPLIANCE</Mode>\
                         <Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>";
const RETENTION_MD5: &str = "Content-MD5: bAtV4GhRHjlhyrqo+OfhYg==";

pub struct Minio {
    /// The relay's URL.
    pub endpoint: String,
    heads: Arc<Mutex<Vec<String>>>,
    _server: Spawned,
    _data: TempDir,
}

impl Minio {
    /// Starts it with the bucket `backups`. `None` if it is not installed.
    pub fn start() -> Option<Self> {
        let program = wheelhouse_test_support::installed("minio", &[])?;
        let (data, relay) = (tempfile::tempdir().unwrap(), TcpListener::bind("127.0.0.1:0").unwrap());
        let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let mut command = Command::new(program);
        command.args(["server", "--address", &address.to_string()]).arg(data.path().join("disk")).env("HOME", data.path());
        command.envs([("MINIO_ROOT_USER", USER), ("MINIO_ROOT_PASSWORD", PASSWORD), ("MINIO_UPDATE", "off"), ("MINIO_BROWSER", "off")]);
        let server = Spawned(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
        let minio = Self { endpoint: format!("http://{}", relay.local_addr().unwrap()), heads: Arc::default(), _server: server, _data: data };

        let create = || put(&format!("http://{address}/backups"), &["-H", "x-amz-bucket-object-lock-enabled: true"]);
        until("MinIO has the bucket", SOON, || (create().code == 0).then_some(()));
        put(&format!("http://{address}/backups?object-lock="), &["-H", RETENTION_MD5, "--data-binary", RETENTION]).ok();
        let heads = Arc::clone(&minio.heads);
        std::thread::spawn(move || {
            for client in relay.incoming().flatten() {
                let heads = Arc::clone(&heads);
                std::thread::spawn(move || forward(client, address, &heads));
            }
        });
        Some(minio)
    }

    /// The heads of the uploads below a prefix of the bucket, in lower case.
    pub fn uploads(&self, prefix: &str) -> Vec<String> {
        self.heads.lock().iter().filter(|head| head.starts_with(&format!("put /backups/{prefix}"))).cloned().collect()
    }
}

fn put(url: &str, arguments: &[&str]) -> Ran {
    let mut curl = Command::new("curl");
    curl.args(["--disable", "--silent", "--fail-with-body", "--noproxy", "*", "-X", "PUT", url, "--user", &format!("{USER}:{PASSWORD}")]);
    curl.args(["--aws-sigv4", "aws:amz:us-east-1:s3", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]).args(arguments);
    Ran::of(&mut curl)
}

fn forward(mut client: TcpStream, server: SocketAddr, heads: &Mutex<Vec<String>>) -> io::Result<()> {
    let mut server = TcpStream::connect(server)?;
    let (mut requests, mut responses) = (BufReader::new(client.try_clone()?), server.try_clone()?);
    std::thread::spawn(move || io::copy(&mut responses, &mut client).and_then(|_| client.shutdown(Shutdown::Both)));
    loop {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            if requests.read_line(&mut head)? == 0 {
                return server.shutdown(Shutdown::Both);
            }
        }
        server.write_all(head.as_bytes())?;
        head.make_ascii_lowercase();
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok()).unwrap_or(0);
        heads.lock().push(head);
        io::copy(&mut (&mut requests).take(length), &mut server)?;
    }
}
