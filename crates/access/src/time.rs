//! RFC 3339 as API objects carry it.

pub(crate) use wheelhouse_meta::time::{parse, rfc3339, rfc3339_micro};
