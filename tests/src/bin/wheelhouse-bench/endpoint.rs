//! How long writes through the packaged keepalived and HAProxy configurations stand still when a machine restarts its endpoint, is cut off or dies.

use std::time::Duration;

use anyhow::Result;
use tokio::runtime::Runtime;
use wheelhouse_tests::site::{HAPROXY, KEEPALIVED, Site};

use crate::figure::Figure;

const BALANCERS: [(&str, &str); 2] = [("keepalived", KEEPALIVED), ("haproxy", HAPROXY)];

/// Before a failure, for the replicas to recover from the last one; after it, longer than any gap that is not an outage.
const WATCHED: Duration = Duration::from_secs(10);

pub fn run(runtime: &Runtime) -> Result<()> {
    let Some(mut site) = Site::start() else { return Ok(()) };
    measure(runtime, &mut site, "restart", |site, machine| {
        let knockers = BALANCERS.map(|(name, address)| (name, site.knocker(address)));
        site.restart(machine, "endpoint");
        site.restart(machine, "api");
        for (name, knocker) in knockers {
            Figure::new(format!("{name}_restart_refused"), knocker.finish().len() as f64, "connections").target("= 0").print();
        }
    });
    measure(runtime, &mut site, "cut_off", |site, machine| site.cut_off(machine));
    site.heal();
    measure(runtime, &mut site, "dead", Site::kill);
    Ok(())
}

/// Fails the machine that has keepalived's address.
fn measure(runtime: &Runtime, site: &mut Site, failure: &str, fail: impl FnOnce(&mut Site, usize)) {
    let watch = || runtime.block_on(async { tokio::time::sleep(WATCHED).await });
    watch();
    let machine = site.until_whole();
    let writers = BALANCERS.map(|(name, address)| (name, site.writers(address)));
    fail(site, machine);
    watch();
    for (name, writers) in writers {
        writers.until_all_write();
        Figure::time(format!("{name}_{failure}_gap"), writers.longest_gap()).target("<= 5000").print();
    }
}
