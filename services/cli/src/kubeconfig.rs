//! Merges a cluster's credentials into the user's kubeconfig. Other entries are kept; comments are lost, as with `kubectl config`.

use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use wheelhouse_base::document;
use wheelhouse_runtime::files::read_text;
use wheelhouse_runtime::ignore_not_found;

use crate::error::CliError;
use crate::files;

const LISTS: [&str; 3] = ["clusters", "users", "contexts"];

/// The boolean fields of a kubeconfig.
const BOOLEANS: [&str; 4] = ["insecure-skip-tls-verify", "disable-compression", "provideClusterInfo", "colors"];

/// The first file in `$KUBECONFIG`, or `~/.kube/config`.
pub fn default_path() -> Result<PathBuf, CliError> {
    let listed = std::env::var_os("KUBECONFIG").and_then(|paths| std::env::split_paths(&paths).find(|path| !path.as_os_str().is_empty()));
    let path = listed.or_else(|| Some(std::env::home_dir()?.join(".kube/config")));
    path.ok_or_else(|| CliError::Usage("neither KUBECONFIG nor HOME is set; pass --save=FILE".into()))
}

/// Adds the cluster and user of `issued` to the file under `name`, and selects a context of that name.
pub fn save(path: &Path, name: &str, issued: &str) -> Result<(), CliError> {
    let issued = parse(issued).map_err(|reason| CliError::Failed(format!("the service returned an invalid kubeconfig: {reason}")))?;
    // The shell does not expand the tilde in `--save=~/file`.
    let in_home = path.strip_prefix("~").ok().and_then(|rest| Some(std::env::home_dir()?.join(rest)));
    let path = in_home.as_deref().unwrap_or(path);
    let _lock = lock_directory(path).map_err(|error| CliError::file(path, error))?;
    let existing = ignore_not_found(read_text(path)).map_err(|error| CliError::file(path, error))?;
    let invalid = |reason| CliError::Failed(format!("{} is not a valid kubeconfig and was not changed: {reason}", path.display()));
    let mut config = parse(&existing).map_err(invalid)?;
    entry(&mut config, "clusters", name)["cluster"] = issued["clusters"][0]["cluster"].clone();
    entry(&mut config, "users", name)["user"] = issued["users"][0]["user"].clone();
    // An existing context keeps its namespace.
    let context = &mut entry(&mut config, "contexts", name)["context"];
    if !context.is_object() {
        *context = json!({});
    }
    context["cluster"] = json!(name);
    context["user"] = json!(name);
    config["current-context"] = json!(name);
    files::write_private(path, &wheelhouse_client::yaml::for_users(&config))
}

/// Serializes concurrent saves. The file itself cannot carry the lock, because a save replaces it.
fn lock_directory(path: &Path) -> std::io::Result<File> {
    let mut directory = std::path::absolute(path)?;
    directory.pop();
    DirBuilder::new().recursive(true).mode(0o700).create(&directory)?;
    let lock = File::open(directory)?;
    // Some file systems cannot lock directories; the save is still atomic there.
    let _ = lock.lock();
    Ok(lock)
}

/// Returns an object in which each of [`LISTS`] is an array.
fn parse(text: &str) -> Result<Value, String> {
    let mut config: Value = document::parse(text).map_err(|error| error.to_string())?;
    if !(config.is_object() || config.is_null()) || config["kind"].as_str().is_some_and(|kind| kind != "Config") {
        return Err("expected an object of kind Config".into());
    }
    config["apiVersion"] = json!("v1");
    config["kind"] = json!("Config");
    for list in LISTS {
        match config[list] {
            Value::Array(_) => {}
            Value::Null => config[list] = json!([]),
            _ => return Err(format!("`{list}` must be a list")),
        }
    }
    restore_booleans(&mut config);
    Ok(config)
}

/// kubectl reads `yes` and `off` as booleans, and would reject them once they are written back as strings.
fn restore_booleans(value: &mut Value) {
    value.as_array_mut().into_iter().flatten().for_each(restore_booleans);
    for (key, field) in value.as_object_mut().into_iter().flatten() {
        match field.as_str().filter(|_| BOOLEANS.contains(&key.as_str())).map(str::to_ascii_lowercase).as_deref() {
            Some("y" | "yes" | "on") => *field = json!(true),
            Some("n" | "no" | "off") => *field = json!(false),
            _ => restore_booleans(field),
        }
    }
}

fn entry<'a>(config: &'a mut Value, list: &str, name: &str) -> &'a mut Value {
    let entries = config[list].as_array_mut().expect("`parse` returns every list as an array");
    let index = entries.iter().position(|entry| entry["name"] == name).unwrap_or(entries.len());
    if index == entries.len() {
        entries.push(json!({"name": name}));
    }
    &mut entries[index]
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;

    const ISSUED: &str = "clusters: [{name: demo, cluster: {server: 'https://new'}}]\nusers: [{name: u, user: {token: t}}]\n";

    #[test]
    fn saving_keeps_other_entries_the_namespace_and_a_symlink() {
        let folder = tempfile::tempdir().unwrap();
        let [link, file] = ["link", "file"].map(|name| folder.path().join(name));
        let clusters = "[{name: other, cluster: {insecure-skip-tls-verify: yes}}, {name: ours, cluster: {server: old}}]";
        fs::write(&file, format!("\u{feff}clusters: {clusters}\nusers: null\ncontexts: [{{name: ours, context: {{namespace: web}}}}]\n---\n"))
            .unwrap();
        symlink(&file, &link).unwrap();
        save(&link, "ours", ISSUED).unwrap();
        let expected = json!({
            "apiVersion": "v1", "kind": "Config", "current-context": "ours",
            "clusters": [{"name": "other", "cluster": {"insecure-skip-tls-verify": true}}, {"name": "ours", "cluster": {"server": "https://new"}}],
            "users": [{"name": "ours", "user": {"token": "t"}}],
            "contexts": [{"name": "ours", "context": {"cluster": "ours", "user": "ours", "namespace": "web"}}],
        });
        assert_eq!(serde_norway::from_slice::<Value>(&fs::read(&file).unwrap()).unwrap(), expected);
        assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn a_missing_file_is_created_and_an_invalid_one_is_not_changed() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join(".kube/config");
        save(&file, "ours", ISSUED).unwrap();
        for content in ["a: [", "words", "[1]", "kind: Pod", "users: {a: b}", "users: [{name: a}]\nusers: []"] {
            fs::write(&file, content).unwrap();
            assert!(save(&file, "ours", ISSUED).unwrap_err().to_string().contains("was not changed"), "{content}");
            assert_eq!(fs::read_to_string(&file).unwrap(), content);
        }
    }
}
