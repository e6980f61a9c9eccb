//! The process that runs control-plane replicas.

use wheelhouse_host::config::{Cli, Command};

#[global_allocator]
static ALLOCATOR: wheelhouse_allocator::Metered = wheelhouse_allocator::Metered;

fn main() -> anyhow::Result<()> {
    let cli: Cli = wheelhouse::parse();
    if matches!(cli.command, Some(Command::Run(_))) {
        wheelhouse_host::memory::allocators::prepare();
    }
    // Otherwise jemalloc returns freed pages only while their arena is in use, and the memory guard would keep counting them.
    tikv_jemalloc_ctl::background_thread::write(true).map_err(|error| anyhow::anyhow!("failed to start jemalloc's background threads: {error}"))?;
    wheelhouse_host::program::run(cli)
}
