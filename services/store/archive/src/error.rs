//! Why the archive cannot be written or read. Tenants see these messages, so details of the operator's bucket are only in the sources.

use std::error::Error;
use std::io::ErrorKind;

use object_store::client::{HttpError, HttpErrorKind};
use wheelhouse_base::phrases::RESTORABLE_PERIODS;
use wheelhouse_base::{Moment, Span};

use crate::mount::NotMounted;

/// The spans that a message lists at most, newest last.
const LISTED_SPANS: usize = 8;

#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    #[error("a request to the backup bucket failed{}", public_cause(.0.as_ref()))]
    Bucket(#[source] Box<dyn Error + Send + Sync>),
    #[error("the backup bucket belongs to another service")]
    ForeignBucket,
    #[error("the backup bucket does not support conditional writes (If-None-Match, or hard links in a folder), which audit logs need")]
    Unconditional,
    #[error("a newer copy of this cluster writes to its archive")]
    Superseded,
    #[error("the cluster has no quorum")]
    NoQuorum,
    #[error("{name} {reason}")]
    Damaged { name: String, reason: &'static str },
    #[error("cannot restore {moment}: {}; {}", damage.as_deref().unwrap_or("it is not in the archive"), reachable(spans))]
    Unreachable { moment: Moment, damage: Option<String>, spans: Vec<Span> },
    #[error("the objects need more than the {} MiB that the cluster may have in transit; select a namespace or a kind", limit >> 20)]
    TooLarge { limit: usize },
}

#[derive(Debug, thiserror::Error)]
#[error("the bucket does not exist")]
pub(crate) struct NoSuchBucket;

impl ArchiveError {
    /// The reason for a [corrupt](Self::is_corrupt) object that decrypts, but does not decode.
    pub const MALFORMED: &'static str = "is malformed";
    pub(crate) const ALTERED: &'static str = "is damaged";
    pub(crate) const TRUNCATED: &'static str = "is truncated";

    pub fn damaged(name: &str, reason: &'static str) -> Self {
        Self::Damaged { name: name.to_owned(), reason }
    }

    /// Whether an object is beyond repair. One that needs another key or a newer build is not.
    pub fn is_corrupt(&self) -> bool {
        matches!(self, Self::Damaged { reason: Self::ALTERED | Self::TRUNCATED | Self::MALFORMED, .. })
    }

    /// Whether the store has answered that it does not allow or support the request, so that a retry would fail too.
    pub(crate) fn is_refusal(&self) -> bool {
        chain(self).any(|cause| match cause.downcast_ref::<std::io::Error>() {
            Some(io) => matches!(io.kind(), ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem),
            None => is_refusing_response(&cause.to_string()),
        })
    }

    /// The message with its sources, for the operator.
    pub fn detailed(&self) -> String {
        // The library's errors repeat some of their sources, and omit others.
        let causes = chain(self).skip(1).map(ToString::to_string);
        causes.fold(self.to_string(), |message, cause| if message.contains(&cause) { message } else { format!("{message}: {cause}") })
    }
}

pub(crate) fn chain<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |error| (*error).source())
}

/// The cause without the bucket's name or address: S3's error code, or how the connection failed. It starts with a colon, or is empty.
fn public_cause(error: &(dyn Error + Send + Sync + 'static)) -> String {
    let cause = |error: &(dyn Error + 'static)| match error.downcast_ref::<HttpError>().map(HttpError::kind) {
        Some(HttpErrorKind::Connect) => Some("cannot connect".to_owned()),
        Some(HttpErrorKind::Timeout) => Some("timed out".to_owned()),
        _ if error.is::<NoSuchBucket>() => Some(error.to_string()),
        _ if error.is::<NotMounted>() => Some("its folder is not mounted".to_owned()),
        _ if is_wrong_region(&error.to_string()) => Some("the bucket is in another region than the configured one".to_owned()),
        _ => error_code(&error.to_string()).map(str::to_owned),
    };
    chain(error).find_map(cause).map(|cause| format!(": {cause}")).unwrap_or_default()
}

/// Amazon S3 redirects without a Location, and the library then drops the body.
fn is_wrong_region(message: &str) -> bool {
    message.contains("redirect without LOCATION") || (error_code(message) == Some("AuthorizationHeaderMalformed") && message.contains("region"))
}

/// The library keeps a response's status only as a part of its message. S3 also answers 400 to an upload that was too slow, and to an old token.
fn is_refusing_response(message: &str) -> bool {
    let status = message.split_once("code: ").and_then(|(_, rest)| rest.get(..3));
    matches!(status, Some("400" | "403" | "405" | "409" | "501")) && !matches!(error_code(message), Some("RequestTimeout" | "ExpiredToken"))
}

/// The library keeps the body of S3's response only as a part of its message.
pub(crate) fn error_code(message: &str) -> Option<&str> {
    let (code, _) = message.split_once("<Code>")?.1.split_once("</Code>")?;
    (code.len() <= 64 && code.chars().all(|letter| letter.is_ascii_alphanumeric())).then_some(code)
}

fn reachable(spans: &[Span]) -> String {
    let (earlier, listed) = spans.split_at(spans.len().saturating_sub(LISTED_SPANS));
    let listed = listed.iter().map(Span::to_string).collect::<Vec<_>>().join(", ");
    match (spans.len(), earlier.len()) {
        (0, _) => "no moment can be restored".to_owned(),
        (_, 0) => format!("{RESTORABLE_PERIODS}{listed}"),
        (_, more) => format!("{RESTORABLE_PERIODS}{listed}, and {more} earlier periods"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("error sending request")]
    struct Outer(#[source] std::io::Error);

    #[test]
    fn only_a_lasting_answer_is_a_refusal() {
        let is_refusal = |message: &str| ArchiveError::Bucket(message.into()).is_refusal();
        assert!(is_refusal("status code: 403 Forbidden") && is_refusal("Bulk delete request failed for key a: immutable (code: 409)"));
        assert!(!is_refusal("status code: 503 Slow Down") && !is_refusal("status code: 400 Bad Request: <Code>RequestTimeout</Code>"));
    }

    #[test]
    fn operator_sees_every_source_and_tenant_only_the_cause() {
        let unsent = Outer(std::io::Error::other("invalid peer certificate: UnknownIssuer"));
        let error = ArchiveError::Bucket(HttpError::new(HttpErrorKind::Connect, unsent).into());
        assert_eq!(error.to_string(), "a request to the backup bucket failed: cannot connect");
        assert!(error.detailed().ends_with("error sending request: invalid peer certificate: UnknownIssuer"), "{}", error.detailed());

        let refused = ArchiveError::Bucket("403: <Error><Code>AccessDenied</Code><BucketName>secret</BucketName></Error>".into());
        assert_eq!(refused.to_string(), "a request to the backup bucket failed: AccessDenied");
    }
}
