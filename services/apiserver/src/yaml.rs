//! YAML in and out. The writer is shared with the CLI.

mod encoding;
mod libyaml;
#[cfg(test)]
mod properties;
mod read;
mod size;
mod tags;

pub use read::parse;
pub(crate) use wheelhouse_client::yaml::to_string;
