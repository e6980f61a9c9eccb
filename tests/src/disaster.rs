//! Leaves a service nothing but its archive.

use std::time::Duration;

use crate::process::HOSTS;
use crate::{Service, until};

const SOON: Duration = Duration::from_secs(120);

/// Waits until every host has reported a lag of zero for every cluster, twice, because the leaders are asked one after the other.
pub fn until_archived(service: &Service) {
    let is_archived = |host: &&str| {
        let page = service.metrics(host);
        let lags: Vec<&str> = page.lines().filter(|line| line.starts_with("wheelhouse_archive_lag_seconds{")).collect();
        !lags.is_empty() && lags.iter().all(|line| line.ends_with(" 0"))
    };
    until("the archive has caught up", SOON, || {
        (HOSTS.iter().all(is_archived) && service.operator().object(&["hosts"]).is_object() && HOSTS.iter().all(is_archived)).then_some(())
    });
}

/// All hosts lose their disks at once, without a chance to upload anything more.
pub fn burn(service: &mut Service) {
    let hosts = HOSTS.map(|name| service.host(name));
    hosts.iter().for_each(|host| host.signal("STOP").expect("the host takes a signal"));
    HOSTS.iter().for_each(|name| until("the host's folder is gone", SOON, || std::fs::remove_dir_all(service.data().join(name)).ok()));
    hosts.iter().for_each(|host| host.signal("KILL").expect("the host takes a signal"));
    service.stop();
}
