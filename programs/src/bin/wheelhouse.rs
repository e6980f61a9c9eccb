//! The command line for tenants and operators.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    wheelhouse_cli::run(wheelhouse::parse)
}
