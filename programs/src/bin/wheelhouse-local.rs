//! The controller of node groups on this machine.

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> anyhow::Result<()> {
    wheelhouse_local::program::run(wheelhouse::parse())
}
