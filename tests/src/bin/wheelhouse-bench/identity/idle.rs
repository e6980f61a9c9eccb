//! What providers and members cost idle clusters: fetches of keys, wake-ups and memory.
//!
//! The clusters hibernate first and get their accounts' settings afterwards, so the difference is that of the settings alone.

use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::json;
use tokio::runtime::Runtime;
use wheelhouse_tests::identity::{Company, merged};
use wheelhouse_tests::{Options, process};

use crate::figure::Figure;
use crate::idle::{ACCOUNTS, create_clusters, wakeups};

/// Sets the number of clusters. A thousand take four minutes to create.
const COUNT_VARIABLE: &str = "WHEELHOUSE_IDENTITY_CLUSTERS";
const COUNT: usize = 200;

const MEMBERS: usize = 20;

/// Before each reading. The clusters hibernate after 10 s, and the hosts have returned freed pages by then.
const SETTLE: Duration = Duration::from_secs(30);

pub fn run(runtime: &Runtime) -> Result<()> {
    let count = std::env::var(COUNT_VARIABLE).map_or(Ok(COUNT), |count| count.parse()).context(COUNT_VARIABLE)?;
    let company = Company::start_with(Options { environment: vec![("WHEELHOUSE_PARK_AFTER_SECONDS", "10".to_owned())], ..Options::default() });
    let accounts: Vec<_> = (0..ACCOUNTS).map(|number| company.sign_up(&format!("idle-{number}"))).collect();
    let clusters = create_clusters(runtime, &company.service, accounts.iter().map(|account| account.cli(&account.api)).collect(), count)?;
    let data = company.service.data();
    let settle = || runtime.block_on(async { tokio::time::sleep(SETTLE).await });
    settle();
    let (wakeups_before, memory_before) = (wakeups(&company.service), process::memory(&data)?.pss);

    for account in &accounts {
        account.add_provider(&merged(company.provider_for(&account.id), &json!({"inClusters": true}))).json();
    }
    // The tenant API checks each new provider.
    let checks = company.provider.requests().len();
    for account in &accounts {
        for number in 0..MEMBERS {
            account.add_user(&format!("user-{number}@example.com"), "viewer", &["*"]);
        }
    }
    settle();
    let growth = (process::memory(&data)?.pss as f64 - memory_before as f64) / 1024.0 / clusters as f64;
    let name = |what: &str| format!("{what}_of_{clusters}_idle_clusters_with_providers");
    Figure::new(name("fetches"), (company.provider.requests().len() - checks) as f64, "requests").target("0").print();
    Figure::new(name("wakeups"), wakeups(&company.service) - wakeups_before, "replicas").target("0").print();
    Figure::new(name("memory_growth"), growth, "KiB PSS for each cluster, over three hosts").target("<= 20").print();
    Ok(())
}
