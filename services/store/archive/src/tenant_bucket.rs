//! A bucket that a tenant names. Hosts dial it, so its address is never the tenant's own string: it is Amazon S3 or an endpoint that the operator allows.

use std::sync::Arc;

use object_store::prefix::PrefixStore;
use tokio::runtime::Handle;

use crate::Bucket;
use crate::objects::{Objects, Remote, Store, retries};

/// Bounds the memory of a listing to about 60 MiB. That is a week of 400 KiB of changes a second.
const MAX_LISTED: usize = 250_000;

#[derive(Clone, Copy)]
pub struct TenantBucket<'a> {
    /// `s3://BUCKET/PREFIX`
    pub url: &'a str,
    pub region: &'a str,
    /// Empty for Amazon S3.
    pub endpoint: &'a str,
    pub access_key_id: &'a str,
    pub secret_access_key: &'a str,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum TenantBucketError {
    #[error("url must be s3://BUCKET or s3://BUCKET/PREFIX, with letters, digits and . - _ /")]
    Url,
    #[error("region must be a name such as eu-west-1")]
    Region,
    #[error("accessKeyID and secretAccessKey must be set, without spaces")]
    Credentials,
    #[error("the operator has not allowed this endpoint; leave it out for Amazon S3")]
    Endpoint,
    #[error("failed to configure the client")]
    Client,
}

impl TenantBucket<'_> {
    /// Reads nothing from the environment, so the tenant never acts with the host's credentials. Requests run on `runtime`.
    pub fn open(&self, allowed_endpoints: &[String], runtime: Handle) -> Result<Bucket, TenantBucketError> {
        self.objects(allowed_endpoints, runtime).map(Bucket::new)
    }

    /// Like [`Self::open`], for objects that are not an archive's.
    pub fn objects(&self, allowed_endpoints: &[String], runtime: Handle) -> Result<Arc<dyn Objects>, TenantBucketError> {
        let is_word =
            |text: &str, marks: &str| (1..=256).contains(&text.len()) && text.chars().all(|c| c.is_ascii_alphanumeric() || marks.contains(c));
        let path = self.url.strip_prefix("s3://").map(|path| path.trim_end_matches('/')).unwrap_or_default();
        if !is_word(path, ".-_/") || path.split('/').any(|segment| matches!(segment, "" | "." | "..")) {
            return Err(TenantBucketError::Url);
        }
        if !is_word(self.region, "-") {
            return Err(TenantBucketError::Region);
        }
        if ![self.access_key_id, self.secret_access_key].iter().all(|key| is_word(key, "+/=-_.")) {
            return Err(TenantBucketError::Credentials);
        }
        let (name, prefix) = path.split_once('/').unwrap_or((path, ""));
        let mut builder = crate::s3::builder().with_bucket_name(name).with_region(self.region).with_retry(retries());
        builder = builder.with_checksum_algorithm(crate::s3::CHECKSUM);
        builder = builder.with_access_key_id(self.access_key_id).with_secret_access_key(self.secret_access_key);
        if !self.endpoint.is_empty() {
            let mut allowed = allowed_endpoints.iter().map(|allowed| allowed.trim().trim_end_matches('/'));
            let endpoint = allowed.find(|allowed| *allowed == self.endpoint.trim_end_matches('/')).ok_or(TenantBucketError::Endpoint)?;
            builder = builder.with_endpoint(endpoint).with_allow_http(endpoint.starts_with("http://"));
        }
        let store = builder.build().map_err(|_| TenantBucketError::Client)?;
        Ok(Arc::new(Remote::new(Store::Open(Arc::new(PrefixStore::new(store, prefix))), runtime, MAX_LISTED)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn tenant_cannot_choose_the_host_that_is_dialled() {
        let valid = TenantBucket { url: "s3://a.b/c/", region: "eu-west-1", endpoint: "", access_key_id: "A", secret_access_key: "b+/=" };
        let refusal = |bucket: TenantBucket<'_>| bucket.open(&["https://s3.example.test/".into()], Handle::current()).err();
        assert_eq!((refusal(valid), refusal(TenantBucket { endpoint: "https://s3.example.test", ..valid })), (None, None));
        assert_eq!(refusal(TenantBucket { endpoint: "https://s3.example.test.other.test", ..valid }), Some(TenantBucketError::Endpoint));
        assert_eq!(refusal(TenantBucket { region: "other.test/", ..valid }), Some(TenantBucketError::Region));
        assert_eq!(refusal(TenantBucket { access_key_id: "", ..valid }), Some(TenantBucketError::Credentials));
        for url in ["/var/lib", "file:///var/lib", "s3://", "s3://a@other.test", "s3://a/../b", "s3://a?b"] {
            assert_eq!(refusal(TenantBucket { url, ..valid }), Some(TenantBucketError::Url), "{url}");
        }
    }
}
