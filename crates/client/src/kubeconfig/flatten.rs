//! Embeds the files that a kubeconfig refers to, as `kubectl config view --flatten` does.
//!
//! Only a kubeconfig on disk may refer to files. One that arrives over the network must not make this process read any.

use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use wheelhouse_base::document;
use wheelhouse_runtime::files::{read_certificates, read_text};

use super::KubeconfigError;

/// The kind of entry, its field that names a file, and its field for the content.
const REFERENCES: [(&str, &str, &str); 4] = [
    ("cluster", "certificate-authority", "certificate-authority-data"),
    ("user", "client-certificate", "client-certificate-data"),
    ("user", "client-key", "client-key-data"),
    ("user", "tokenFile", "token"),
];

/// Reads a kubeconfig with the files of its current context embedded. Relative paths start at the kubeconfig's folder.
pub fn read(path: &Path) -> Result<String, KubeconfigError> {
    let text = read_text(path).map_err(|source| KubeconfigError::Read { path: path.to_owned(), source })?;
    // `Connection::parse` reports what is malformed or missing.
    let Ok(mut config) = document::parse::<Value>(&text) else { return Ok(text) };
    let Some(current) = config.get("current-context").cloned() else { return Ok(text) };
    let Some(context) = entry(&mut config, "context", &current).cloned() else { return Ok(text) };
    let mut is_changed = false;
    for (kind, reference, embedded) in REFERENCES {
        let Some(entry) = entry(&mut config, kind, &context[kind]) else { continue };
        let given = |field: &str| entry[field].as_str().filter(|value| !value.is_empty());
        let (Some(file), None) = (given(reference), given(embedded)) else { continue };
        let file = path.parent().unwrap_or(path).join(file);
        let content = if reference.contains("certificate") { read_certificates(&file) } else { read_text(&file) };
        let content = content.map_err(|source| KubeconfigError::Read { path: file, source })?;
        entry[embedded] = if embedded == "token" { content.trim().into() } else { STANDARD.encode(content).into() };
        is_changed = true;
    }
    Ok(if is_changed { config.to_string() } else { text })
}

fn entry<'a>(config: &'a mut Value, kind: &str, name: &Value) -> Option<&'a mut Value> {
    config.get_mut(format!("{kind}s"))?.as_array_mut()?.iter_mut().find(|entry| entry["name"] == *name)?.get_mut(kind)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kubeconfig::Connection;

    const CONFIG: &str = "current-context: a\r\ncontexts: [{name: a, context: {cluster: b, user: c}}]\r\n\
        users: [{name: unused, user: {client-key: missing}}, {name: c, user: {tokenFile: token}}]\r\n\
        clusters: [{name: b, cluster: {server: 'https://b', certificate-authority: ca.crt}}]  \r\n";

    #[test]
    fn files_of_the_current_context_are_read_next_to_the_kubeconfig() {
        let folder = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), format!("\u{feff}{text}")).unwrap();
        let path = folder.path().join("config");
        write("config", CONFIG);
        assert!(read(&path).unwrap_err().to_string().ends_with("ca.crt"));

        write("ca.crt", "-----BEGIN CERTIFICATE----- \r\nMAA= \r\n-----END CERTIFICATE----- \r\n");
        write("token", "secret\r\n");
        let connection = Connection::parse(&read(&path).unwrap()).unwrap();
        assert_eq!((connection.authority(), connection.token.as_str()), (Some(&[0x30, 0][..]), "secret"));

        let absolute = CONFIG.replace("ca.crt", folder.path().join("ca.crt").to_str().unwrap());
        assert!(Connection::parse(&absolute).is_err(), "a kubeconfig that is not read from disk opens no file");
    }
}
