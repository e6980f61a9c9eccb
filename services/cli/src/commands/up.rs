//! `wheelhouse up`: a whole service on this machine, from the binaries beside this one.
//!
//! ```text
//! host-a: init, run     host-b, c …: join, run     endpoint     tenant API     as root: nodes on this machine
//! ```
//!
//! Everything lies in the data directory; starting again on it resumes. A process that dies is started again after a second, which is what the
//! machine's service manager would do.

mod api_ca;
mod archive;
mod child;
mod demo;
mod flags;
mod images;
mod layout;
mod new_hosts;
mod preflight;
mod renewal;
mod resume;
mod sign_up;

use std::path::Path;
use std::time::{Duration, Instant};

use wheelhouse_tenant_api::grants;
use wheelhouse_tenant_client::{Api, Config, Profile};

use crate::error::CliError;
use crate::{output, profiles, retry};

use child::Children;
pub use flags::Up;
use layout::Layout;

/// A first start makes keys and elects leaders; a slow machine may take its time.
const START_LIMIT: Duration = Duration::from_secs(120);
/// Between looks at something that is coming up.
const LOOK: Duration = Duration::from_millis(200);

pub async fn run(up: Up) -> Result<(), CliError> {
    let stop = wheelhouse_runtime::shutdown::listen().map_err(|error| CliError::Failed(format!("failed to handle signals: {error}")))?;
    let with_demo = up.demo;
    let mut layout = Layout::new(up)?;
    let _lock = preflight::lock(&layout.run())?;
    preflight::check_ports(&layout.listeners())?;
    // An existing service starts with a majority of its hosts; a new one needs all of them.
    let new_hosts: Vec<String> = layout.host_names().filter(|name| !layout.is_joined(name)).collect();
    let spare_hosts = if new_hosts.is_empty() { (layout.host_names().count() - 1) / 2 } else { 0 };
    layout.init_first_host().await?;
    layout.prepare_archive().await?;
    renewal::before_start(&layout).await;
    let mut children = Children::new(layout.logs(), layout.run(), spare_hosts, layout.environment());
    let result = tokio::select! {
        biased;
        () = stop => Ok(()),
        () = renewal::run(&layout) => Ok(()),
        failure = serve(&layout, &mut children, &new_hosts, with_demo) => failure,
    };
    children.stop().await;
    result
}

/// Returns only if the service fails to start.
async fn serve(layout: &Layout, children: &mut Children, new_hosts: &[String], with_demo: bool) -> Result<(), CliError> {
    start(layout, children).await?;
    let ca = layout.api_ca()?;
    children.during_start(wait_ready(layout, &ca)).await?;
    children.during_start(new_hosts::wait(layout, new_hosts)).await?;
    children.during_start(raise_level(layout)).await?;
    children.during_start(trust_first_account(layout)).await?;
    if layout.has_taken_over() {
        profiles::trust_recovered_service(&layout.api_url(), &ca).await?;
    }
    let config = write_profile(layout, &ca)?;
    let invitation = sign_up::required_code(layout)?;
    announce(layout, &config, invitation.as_deref(), with_demo);
    let demo = async {
        if with_demo && let Err(error) = demo::run(layout, &config, invitation.as_deref()).await {
            eprintln!("warning: failed to set up the demo: {error}\n  the service keeps running; its logs are in {}", layout.logs().display());
        }
    };
    let save_ca = async {
        if let Err(error) = api_ca::save(layout).await {
            eprintln!("warning: failed to back up the tenant API's CA: {error}");
        }
    };
    futures::future::join3(children.supervise(), demo, save_ca).await.0
}

async fn start(layout: &Layout, children: &mut Children) -> Result<(), CliError> {
    children.launch("host-a", layout.host_command("host-a"))?;
    let names: Vec<String> = layout.host_names().skip(1).collect();
    for name in &names {
        if !layout.is_joined(name) {
            children.during_start(join(layout, name)).await?;
        }
        children.launch(name, layout.host_command(name))?;
    }
    children.launch_server("endpoint", layout.endpoint_command())?;
    // A rehearsal gets another CA, because profiles find their service by it.
    if layout.has_taken_over() {
        children.during_start(api_ca::recover(layout)).await?;
    }
    layout.issue_api_certificate()?;
    children.launch_server("api", layout.api_command())?;
    if let Ok(nodes) = layout.nodes_command() {
        if let Err(error) = images::install(&layout.binaries().join("../share/wheelhouse/images"), &layout.images()) {
            eprintln!("warning: cannot copy the packaged images to {}: {error}", layout.images().display());
        }
        children.launch("nodes", nodes)?;
    }
    Ok(())
}

/// All programs here have one release, so there is no rolling upgrade to wait for.
async fn raise_level(layout: &Layout) -> Result<(), CliError> {
    if let Err(error) = super::level::raise_unless_held(&layout.system()?).await {
        output::warn(&error.to_string());
    }
    Ok(())
}

/// For data that has accounts and no grants. The tenant API does the same at a sign-up.
async fn trust_first_account(layout: &Layout) -> Result<(), CliError> {
    if let Err(error) = grants::trust_first_account(&layout.system()?).await {
        output::warn(&format!("failed to give the first account its node providers: {error}"));
    }
    Ok(())
}

/// The first host may still be starting: its refusals are waited out.
async fn join(layout: &Layout, name: &str) -> Result<(), CliError> {
    retry::within(START_LIMIT, LOOK, || layout.join(name), |_| true).await
}

async fn wait_ready(layout: &Layout, ca: &str) -> Result<(), CliError> {
    let profile = Profile { endpoint: layout.api_url(), ca: ca.to_owned(), api_key: String::new() };
    let api = Api::with_profile(&profile)?;
    let (started, mut progress) = (Instant::now(), output::Progress::default());
    loop {
        match api.readyz().await {
            Ok(_) => break,
            Err(error) if started.elapsed() > START_LIMIT => {
                progress.end();
                let (logs, complaints) = (layout.logs(), complaints(&layout.logs()));
                return Err(CliError::Failed(format!("the service did not become ready: {error}; its logs are in {}{complaints}", logs.display())));
            }
            Err(_) => {
                progress.say("starting …");
                tokio::time::sleep(LOOK).await;
            }
        }
    }
    progress.finish(true);
    Ok(())
}

/// The last warning or error of each process, each on a line of its own: mostly the reason why a start hangs.
fn complaints(logs: &Path) -> String {
    let mut found = String::new();
    let mut paths: Vec<_> = std::fs::read_dir(logs).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
    paths.sort();
    for path in paths {
        let text = std::fs::read_to_string(&path).unwrap_or_default();
        if let Some(line) = text.lines().rfind(|line| line.contains(" WARN ") || line.contains(" ERROR ")) {
            let name = path.file_stem().unwrap_or_default().to_string_lossy();
            found.push_str(&format!("\n  {name}: {line}"));
        }
    }
    found
}

/// Points the CLI at this service. A key that was saved for it stays.
fn write_profile(layout: &Layout, ca: &str) -> Result<Config, CliError> {
    let (mut config, _lock) = Config::load_locked()?;
    let previous = config.current.clone();
    profiles::select_local_service(&mut config, &layout.api_url(), ca);
    config.save()?;
    if !previous.is_empty() && previous != config.current {
        eprintln!("Switched to profile {}; `wheelhouse profile use {previous}` switches back.", config.current);
    }
    Ok(config)
}

fn announce(layout: &Layout, config: &Config, invitation: Option<&str>, with_demo: bool) {
    let profile = &config.current;
    println!("Wheelhouse is up: {} hosts, endpoint {}, tenant API {}.", layout.host_names().count(), layout.endpoint_url(), layout.api_url());
    println!("  logs      {}", layout.logs().display());
    if let Some(archive) = layout.archive() {
        println!("  backups   {}; {}", archive.location, archive.key_advice());
    }
    println!("  console   {}/", layout.api_url());
    println!("  operators kubectl --kubeconfig {} get clusters,hosts -A", layout.system_kubeconfig().display());
    if let Some(code) = invitation {
        println!("  sign-up   needs the invitation code {code}");
    }
    if with_demo {
        println!("  tenants   wheelhouse cluster list");
    } else if config.profiles.get(profile).is_none_or(|profile| profile.api_key.is_empty()) {
        let flag = invitation.map(|code| format!(" --invitation {}", output::quoted(code))).unwrap_or_default();
        println!("  tenants   wheelhouse signup --name demo --email you@example.com{flag} && wheelhouse cluster create demo --wait");
    } else {
        println!("  tenants   wheelhouse cluster list    (profile {profile})");
    }
    match layout.nodes_command() {
        Ok(_) => {
            println!("  nodes     wheelhouse node-group create CLUSTER NAME --provider local --desired 2");
            println!("            accounts after the first need `wheelhouse tenant allow ID local`");
        }
        Err(why) => println!("  nodes     {why}; join other machines with `wheelhouse node-token create CLUSTER`"),
    }
    if let Some(advice) = layout.join_advice() {
        println!("            {advice}");
    }
    println!("Ctrl-C stops it.");
}
