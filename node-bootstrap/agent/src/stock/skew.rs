//! Kubernetes' version skew policy for a stock kubelet: not newer than the API server, and at most three minors older.

use tokio::process::Command;
use wheelhouse_client::{Client, ClientError};
use wheelhouse_kubelet::node::minor;
use wheelhouse_schema::{MAX_KUBELET_SKEW, minor_number};

#[derive(Debug, thiserror::Error)]
pub enum SkewError {
    #[error("kubelet {kubelet} is newer than the cluster's v1.{cluster}; install kubelet v1.{cluster}, upgrade the cluster, or join without --stock")]
    Newer { kubelet: String, cluster: u32 },
    #[error("kubelet {kubelet} is too old for the cluster's v1.{cluster}; install kubelet v1.{oldest} to v1.{cluster}, or join without --stock")]
    Older { kubelet: String, cluster: u32, oldest: u32 },
    #[error("failed to read the cluster's version")]
    Version(#[source] ClientError),
}

/// Checks the kubelet on the PATH. Later steps report a missing kubelet and a rejected token.
pub async fn check(client: &Client) -> Result<(), SkewError> {
    let Ok(output) = Command::new("kubelet").arg("--version").output().await else { return Ok(()) };
    match minor::of_cluster(client).await {
        Ok(Some(cluster)) => compare(&String::from_utf8_lossy(&output.stdout), cluster),
        Err(error) if error.code() != 401 => Err(SkewError::Version(error)),
        Ok(None) | Err(_) => Ok(()),
    }
}

/// `printed` is like `Kubernetes v1.36.3`. A build without a version passes.
fn compare(printed: &str, cluster: u32) -> Result<(), SkewError> {
    let oldest = cluster.saturating_sub(MAX_KUBELET_SKEW);
    match printed.split_whitespace().find_map(|word| Some((minor_number(word)?, word.to_owned()))) {
        Some((number, kubelet)) if number > cluster => Err(SkewError::Newer { kubelet, cluster }),
        Some((number, kubelet)) if number < oldest => Err(SkewError::Older { kubelet, cluster, oldest }),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kubelet_may_be_up_to_three_minors_older() {
        for printed in ["Kubernetes v1.36.9\n", "Kubernetes v1.33.0-eks-1\n", "Kubernetes v0.0.0-master\n"] {
            assert!(compare(printed, 36).is_ok(), "{printed}");
        }
        assert!(matches!(compare("Kubernetes v1.37.0\n", 36), Err(SkewError::Newer { .. })));
        assert_eq!(
            compare("Kubernetes v1.32.13\n", 36).unwrap_err().to_string(),
            "kubelet v1.32.13 is too old for the cluster's v1.36; install kubelet v1.33 to v1.36, or join without --stock"
        );
    }
}
