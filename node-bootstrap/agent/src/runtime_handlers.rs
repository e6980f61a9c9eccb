//! Runtime handlers that users add to the node's containerd, as `<state>/runtimes/NAME.toml`.
//!
//! A file holds one entry of containerd's `runtimes` table, whose path depends on containerd's
//! version. Its tables may be relative to that entry, or have their full names of any version, as in
//! vendors' guides. containerd's own `imports` would not do: 1.x replaces a plugin's whole section.

use std::path::Path;
use std::{fs, io};

use tokio::process::Command;
use toml::{Table, Value};
use wheelhouse_runtime::files::read_text;

use crate::layout::Layout;

pub const FOLDER: &str = "runtimes";
const MARK: &str = "\n# From runtimes/";

/// Appends the handlers to a configuration. One that containerd cannot read is logged and left out.
pub async fn append(mut config: String, layout: &Layout, version: (u32, u32)) -> String {
    let entries = fs::read_dir(layout.state().join(FOLDER)).into_iter().flatten().flatten();
    let mut files: Vec<_> = entries.map(|entry| entry.path()).collect();
    files.sort();
    for file in files {
        if !file.extension().is_some_and(|end| end.eq_ignore_ascii_case("toml")) {
            tracing::warn!(file = %file.display(), "ignored a file among the runtime handlers, because its name does not end in .toml");
            continue;
        }
        match extended(&config, &file, layout, version).await {
            Ok(longer) => config = longer,
            Err(error) => tracing::error!(file = %file.display(), %error, "skipped an invalid runtime handler"),
        }
    }
    config
}

/// The settings of a configuration that came from users' files, however they are spelled.
pub fn part_of(config: &str) -> Option<Table> {
    config[config.find(MARK)?..].parse().ok()
}

async fn extended(config: &str, file: &Path, layout: &Layout, version: (u32, u32)) -> io::Result<String> {
    let name = file.file_stem().unwrap_or_default().to_string_lossy();
    let longer = format!("{config}{}", section(&name, &read_text(file)?, version).map_err(io::Error::other)?);
    let trial = layout.containerd_config().with_extension("next");
    fs::write(&trial, &longer)?;
    let checked = Command::new("containerd").arg("--config").arg(&trial).args(["config", "dump"]).output().await?;
    fs::remove_file(&trial)?;
    if checked.status.success() { Ok(longer) } else { Err(io::Error::other(String::from_utf8_lossy(&checked.stderr).trim().to_owned())) }
}

fn section(name: &str, text: &str, version: (u32, u32)) -> Result<String, String> {
    let mut entry: Table = text.parse().map_err(|error: toml::de::Error| error.to_string())?;
    entry.remove("version");
    if let Some(plugins) = entry.remove("plugins") {
        collect("plugins", plugins, name, &mut entry)?;
    }
    if !entry.contains_key("runtime_type") {
        return Err("the file does not set runtime_type".to_owned());
    }
    let plugin = if version >= (2, 0) { "io.containerd.cri.v1.runtime" } else { "io.containerd.grpc.v1.cri" };
    let path = ["plugins", plugin, "containerd", "runtimes", name];
    let nested = path.into_iter().rfold(entry, |inner, key| Table::from_iter([(key.to_owned(), inner.into())]));
    Ok(format!("{MARK}{name}.toml\n{nested}"))
}

/// Moves the settings of the handler `name` from a table with a full name into `entry`.
fn collect(key: &str, value: Value, name: &str, entry: &mut Table) -> Result<(), String> {
    let Value::Table(table) = value else { return Err(format!("{key} is not a setting of the handler {name}")) };
    for (child, value) in table {
        match value {
            Value::Table(_) if key == "runtimes" && child != name => {
                return Err(format!("the file defines the handler {child}, so it must be named {child}.toml"));
            }
            Value::Table(settings) if key == "runtimes" => {
                if let Some(repeated) = settings.keys().find(|setting| entry.contains_key(*setting)) {
                    return Err(format!("the file sets {repeated} twice"));
                }
                entry.extend(settings);
            }
            value => collect(&child, value, name, entry)?,
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relative_and_full_table_names_give_the_same_entry_of_containerd_2() {
        let (table, old) = ("plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.'gpu'", r#"plugins."io.containerd.grpc.v1.cri".containerd"#);
        for text in [
            "runtime_type = ['b']\r\n  [options]\r\nc = 1".to_owned(),
            "runtime_type = [\n  'b',\n]\noptions.c = 1".to_owned(),
            format!("runtime_type = ['b']\n[{old}.runtimes.gpu.options]\nc = 1"),
            format!("version = 2\n[plugins]\n[{old}]\n\n[{old}.runtimes]\n[{old}.runtimes.gpu.options]\nc = 1\n[{table}]\nruntime_type = ['b']"),
        ] {
            let added = section("gpu", &text, (2, 1)).unwrap();
            let expected: Table = format!("[{table}]\nruntime_type = ['b']\n[{table}.options]\nc = 1\n").parse().unwrap();
            assert_eq!(part_of(&added), Some(expected), "{text}");
            // A header above the entry would repeat one of the node's own configuration.
            assert_eq!(added.lines().filter(|line| line.starts_with("[plugins")).count(), 2, "{added}");
        }
    }

    #[test]
    fn a_file_that_would_have_no_effect_is_refused_with_the_cause() {
        for (text, cause) in [
            ("# runtime_type = 'a'", "does not set runtime_type"),
            ("runtime_type = 'a'\n[plugins.cri.containerd.runtimes.gpu]\nruntime_type = 'b'", "sets runtime_type twice"),
            ("[plugins.cri.containerd.runtimes.nvidia]\nruntime_type = 'a'", "must be named nvidia.toml"),
            ("runtime_type = 'a'\n[plugins.cri.containerd]\ndefault_runtime_name = 'gpu'", "default_runtime_name is not a setting"),
        ] {
            assert!(section("gpu", text, (1, 6)).unwrap_err().contains(cause), "{text}");
        }
    }
}
