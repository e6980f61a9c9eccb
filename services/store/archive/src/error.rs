//! Why the archive cannot be written or read. Tenants see these messages, so details of the operator's bucket are only in the sources.

use wheelhouse_base::{Moment, Span};

/// The spans that a message lists at most, newest last.
const LISTED_SPANS: usize = 8;

#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    #[error("a request to the backup bucket failed")]
    Bucket(#[source] Box<dyn std::error::Error + Send + Sync>),
    #[error("the backup bucket belongs to another service")]
    ForeignBucket,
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

impl ArchiveError {
    pub(crate) fn damaged(name: &str, reason: &'static str) -> Self {
        Self::Damaged { name: name.to_owned(), reason }
    }

    /// The message with its sources, for the operator.
    pub fn detailed(&self) -> String {
        match self {
            Self::Bucket(source) => format!("{self}: {source}"),
            _ => self.to_string(),
        }
    }
}

fn reachable(spans: &[Span]) -> String {
    let (earlier, listed) = spans.split_at(spans.len().saturating_sub(LISTED_SPANS));
    let listed = listed.iter().map(Span::to_string).collect::<Vec<_>>().join(", ");
    match (spans.len(), earlier.len()) {
        (0, _) => "no moment can be restored".to_owned(),
        (_, 0) => format!("these moments can be restored: {listed}"),
        (_, more) => format!("these moments can be restored: {listed}, and {more} earlier periods"),
    }
}
