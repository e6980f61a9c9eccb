//! The tenant API and the console.

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> anyhow::Result<()> {
    wheelhouse_tenant_api::program::run(wheelhouse::parse())
}
