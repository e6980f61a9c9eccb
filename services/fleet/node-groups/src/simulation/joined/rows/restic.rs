//! Stands in for the agent's copier and restorer, and for restic. It speaks their protocol, with a key and indexes in restic's format.
//!
//! A copy has two data files: its newest row, and the rest. Like restic, it uploads the rest only into a new repository.

#[path = "../../../../../../backup/src/volumes/tests/files.rs"]
mod files;

use bytes::Bytes;
use http::Method;
use http_body_util::BodyExt;
use serde::de::DeserializeOwned;
use wheelhouse_client::Client;
use wheelhouse_kinds::core::persistentvolume::copies::protocol::{Done, Listed, PATH, Report, Source, Ticket};
use wheelhouse_pki::sha256_hex;

use super::bucket::FaultyBucket;
use super::oracle::Row;

/// The size of every volume.
pub const BYTES: u64 = 2000;

/// One node's requests about one volume.
pub struct Transfer<'a> {
    pub client: Client,
    pub volume: &'a str,
}

impl Transfer<'_> {
    pub async fn begin(&self) -> Option<Ticket> {
        self.json(Method::POST, "copy", "begin").await.ok().flatten()
    }

    pub async fn upload(&self, ticket: &Ticket, row: Row) -> Result<Done, String> {
        let snapshot = format!("{row} {}", ticket.order);
        let mut uploads = vec![("data", newest(row).into()), ("index", files::index(&newest(row))), ("snapshots", snapshot.clone().into())];
        if ticket.is_new {
            self.call(Method::POST, "copy", "config", "config".into()).await?;
            uploads.splice(..0, [("keys", files::key(&ticket.password)), ("data", rest().into()), ("index", files::index(&rest()))]);
        }
        let mut done = Done { files: vec![name("snapshots", &snapshot)], bytes: BYTES, ..Done::default() };
        for (folder, body) in uploads {
            done.uploaded_bytes += body.len() as u64;
            self.call(Method::POST, "copy", &name(folder, &body), body.into()).await?;
        }
        for folder in ["keys", "index"] {
            let listed: Vec<Listed> = self.json(Method::GET, "copy", &format!("{folder}/")).await?;
            done.files.extend(listed.iter().map(|file| format!("{folder}/{}", file.name)));
        }
        Ok(done)
    }

    /// The cluster refuses the report of a volume that has lost its claim.
    pub async fn end(&self, report: &Report) {
        drop(self.call(Method::POST, "copy", "end", serde_json::to_vec(report).unwrap().into()).await);
    }

    pub async fn download(&self) -> Result<Row, String> {
        let source: Source = self.json(Method::POST, "restore", "begin").await?;
        let snapshot = self.call(Method::GET, "restore", &format!("snapshots/{}", source.snapshot), Bytes::new()).await?;
        let row = String::from_utf8_lossy(&snapshot).split(' ').next().unwrap().parse().unwrap();
        for body in [newest(row), rest()] {
            self.call(Method::GET, "restore", &name("data", body), Bytes::new()).await.map_err(|_| "a data file is missing")?;
        }
        Ok(row)
    }

    async fn json<T: DeserializeOwned>(&self, method: Method, verb: &str, path: &str) -> Result<T, String> {
        Ok(serde_json::from_slice(&self.call(method, verb, path, Bytes::new()).await?).unwrap())
    }

    async fn call(&self, method: Method, verb: &str, path: &str, body: Bytes) -> Result<Bytes, String> {
        let response = self.client.send(method, &format!("{PATH}{verb}/{}/{path}", self.volume), None, body).await;
        let (head, body) = response.map_err(|error| error.to_string())?.into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        if head.status.is_success() { Ok(body) } else { Err(String::from_utf8_lossy(&body).into_owned()) }
    }
}

/// Whether one repository has both data files of a copy of `row`.
pub fn is_in(bucket: &FaultyBucket, row: Row) -> bool {
    let repositories =
        |body: String| bucket.names(&sha256_hex(body.as_bytes())).into_iter().map(|name| name.split("/data/").next().unwrap().to_owned());
    repositories(newest(row)).any(|repository| repositories(rest()).any(|other| other == repository))
}

/// Removes one of a copy's two data files from every repository.
pub fn lose(bucket: &FaultyBucket, row: Option<Row>) {
    for name in bucket.names(&sha256_hex(row.map_or_else(rest, newest).as_bytes())) {
        bucket.objects.lock().remove(&name);
    }
}

fn newest(row: Row) -> String {
    format!("{row:1000}")
}

fn rest() -> String {
    format!("{:1000}", "rest")
}

fn name(folder: &str, body: impl AsRef<[u8]>) -> String {
    format!("{folder}/{}", sha256_hex(body.as_ref()))
}
