//! The real S3 client against the responses of stores that differ from MinIO.

use std::sync::Arc;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use wheelhouse_archive::{Bucket, Objects, TenantBucket};

const FOUND: &str = "200 OK\r\netag: 1";

/// Serves requests without a body on loopback. `respond` takes the request line, and returns a status with headers.
/// Returns the store as the service's bucket and as a tenant's.
async fn store(respond: fn(&str) -> String) -> [Arc<dyn Objects>; 2] {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((mut socket, _)) = listener.accept().await {
            let mut lines = BufReader::new(&mut socket).lines();
            let status = respond(&lines.next_line().await.unwrap().unwrap());
            while lines.next_line().await.unwrap().is_some_and(|line| !line.is_empty()) {}
            socket.write_all(format!("HTTP/1.1 {status}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n").as_bytes()).await.unwrap();
        }
    });
    let variables = [("AWS_ENDPOINT", endpoint.as_str()), ("AWS_ACCESS_KEY_ID", "id"), ("AWS_SECRET_ACCESS_KEY", "key")];
    let own = Bucket::open_with("s3://backups", variables.map(|(name, value)| (name.to_owned(), value.to_owned())).into()).unwrap();
    let tenant = TenantBucket { url: "s3://backups", region: "us-east-1", endpoint: &endpoint, access_key_id: "id", secret_access_key: "key" };
    [Arc::clone(own.objects()), tenant.objects(std::slice::from_ref(&endpoint), Handle::current()).unwrap()]
}

#[tokio::test]
async fn deletion_needs_no_bulk_request() {
    for objects in store(|request| if request.starts_with("DELETE /backups/a ") { "204 No Content" } else { "400 Bad Request" }.to_owned()).await {
        objects.delete("a").await.unwrap();
    }
}

#[tokio::test]
async fn redirect_without_a_location_blames_the_region() {
    for objects in store(|_| "301 Moved Permanently".to_owned()).await {
        let error = objects.get("a").await.unwrap_err().to_string();
        assert_eq!(error, "a request to the backup bucket failed: the bucket is in another region than the configured one");
    }
}

#[tokio::test]
async fn version_counts_as_kept_unless_it_is_null_or_a_generation_that_is_gone() {
    let [objects, _] = store(|request| {
        let name = request.split([' ', '/', '?']).nth(3).unwrap();
        if request.contains("versionId=7") { "404 Not Found".to_owned() } else { format!("{FOUND}\r\nx-amz-version-id: {name}") }
    })
    .await;
    for (version, is_kept) in [("null", false), ("a1", true), ("7", false), ("8", true)] {
        assert_eq!(objects.delete_leaves_version(version).await.unwrap(), is_kept, "{version}");
    }
}
