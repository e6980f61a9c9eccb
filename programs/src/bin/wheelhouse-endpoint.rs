//! The load balancer in front of all clusters.

fn main() -> anyhow::Result<()> {
    wheelhouse_endpoint::program::run(wheelhouse::parse())
}
