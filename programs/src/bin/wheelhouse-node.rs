//! The node agent and its CNI plugin.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    wheelhouse_node::program::run(wheelhouse::parse)
}
