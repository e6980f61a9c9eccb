//! Tells a rehearsal from a real recovery. A rehearsal runs beside the real service, with its ids and its tenants' credentials.

use anyhow::ensure;

use crate::escrow::ServiceSecrets;

/// An empty file in the first host's data directory. `wheelhouse up` starts no provider of nodes if it exists.
pub const MARKER: &str = "rehearsal";

pub const NOTICE: &str = "This is a rehearsal: every cluster is held, and tenants' own buckets are not written. Release no cluster, and start no provider \
                          of nodes.\nTo replace the service instead, recover into a new directory with --take-over.";

/// What a recovery is for.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Purpose {
    /// With --recover: rehearse on a copy of the archive. Every cluster is held, and no other archive is written. Implied if both the archive's
    /// location and --endpoint differ from the service's.
    #[arg(long, requires = "recover")]
    pub rehearse: bool,
    /// With --recover: replace the service, although both the archive's location and --endpoint differ from the service's.
    #[arg(long, requires = "recover", conflicts_with = "rehearse")]
    pub take_over: bool,
    /// With --recover: give the service a new CA and operator key, which locks all old hosts out. Tenants' kubeconfigs and nodes keep working.
    #[arg(long, requires = "recover")]
    pub new_ca: bool,
}

/// One spelling for each location, as far as that can be told without a request.
pub fn canonical(location: &str) -> String {
    let folder = std::fs::canonicalize(location.strip_prefix("file://").unwrap_or(location));
    folder.map_or_else(|_| location.trim_end_matches('/').to_owned(), |folder| folder.display().to_string())
}

/// Whether the recovery from `location` to `endpoint` is a rehearsal. Fails for one that would reach the real service.
pub fn decide(purpose: &Purpose, service: &ServiceSecrets, location: &str, endpoint: &str) -> anyhow::Result<bool> {
    // A host that has inherited a folder records it as it was spelled.
    let is_copy = location != service.archive && location != canonical(&service.archive);
    if !purpose.rehearse {
        return Ok(!purpose.take_over && !service.archive.is_empty() && is_copy && endpoint != service.endpoint);
    }
    ensure!(is_copy, "a rehearsal writes to its archive, and {location} is the service's own; rehearse on a copy");
    // On another machine, a loopback address is another endpoint.
    let is_loopback = ["https://127.", "https://[::1]", "https://localhost"].iter().any(|start| endpoint.starts_with(start));
    ensure!(
        is_loopback || endpoint != service.endpoint,
        "a rehearsal writes through its endpoint, and {endpoint} is the service's own; pass another --endpoint"
    );
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outcomes(purpose: &Purpose, archive: &str) -> [Option<bool>; 4] {
        let service =
            ServiceSecrets { operator_keys: Vec::new(), base_domain: String::new(), endpoint: "https://real".into(), archive: archive.into() };
        [("real", "https://real"), ("real", "https://other"), ("copy", "https://real"), ("copy", "https://other")]
            .map(|(location, endpoint)| decide(purpose, &service, location, endpoint).ok())
    }

    #[test]
    fn rehearsal_needs_its_own_archive_and_endpoint() {
        assert_eq!(outcomes(&Purpose { rehearse: true, ..Purpose::default() }, "real"), [None, None, None, Some(true)]);
    }

    #[test]
    fn recovery_of_a_copy_at_another_endpoint_is_a_rehearsal_unless_it_takes_over() {
        assert_eq!(outcomes(&Purpose::default(), "real"), [false, false, false, true].map(Some));
        assert_eq!(outcomes(&Purpose { take_over: true, ..Purpose::default() }, "real"), [Some(false); 4]);
        assert_eq!(outcomes(&Purpose::default(), ""), [Some(false); 4], "an earlier build recorded no location");
    }

    #[test]
    fn another_spelling_of_the_services_folder_is_not_a_copy() {
        let service = ServiceSecrets { operator_keys: Vec::new(), base_domain: String::new(), endpoint: String::new(), archive: "file:///.".into() };
        assert!(decide(&Purpose { rehearse: true, ..Purpose::default() }, &service, "/", "https://other").is_err());
    }
}
