//! Ages, as `kubectl get` shows them.

use wheelhouse_base::Timestamp;

use crate::duration::human_duration;

/// The cell of something that is not known yet, such as a time that is not set.
pub const UNKNOWN: &str = "<unknown>";

/// How long ago a time was: `5m3s`; `<unknown>` if it is not set.
pub fn age(at: Option<Timestamp>, now: Timestamp) -> String {
    at.map_or_else(|| UNKNOWN.to_owned(), |at| human_duration((now.as_micros() - at.as_micros()) / 1_000_000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_read_as_kubectl_users_know_them() {
        let now = Timestamp::from_secs(1000);
        assert_eq!(age(Some(Timestamp::from_secs(400)), now), "10m");
        assert_eq!(age(None, now), "<unknown>");
    }
}
