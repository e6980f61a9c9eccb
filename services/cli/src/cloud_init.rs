//! Fills in the cloud-init template of `wheelhouse-node` from a join command.

use serde_json::Value;
use wheelhouse_tenant_types::agent_protocol::with_url_check;

use crate::error::CliError;

const TEMPLATE: &str = include_str!("../../../node-bootstrap/agent/src/cloud-init.yaml");

/// Each placeholder, and the word before its value in a join command.
const PLACEHOLDERS: [(&str, &str); 4] =
    [("ENDPOINT", "join"), ("SERVER_NAME", "--server-name"), ("TOKEN", "--token"), ("CA_CERT_HASH", "--ca-cert-hash")];

/// Parses the value of `--cloud-init`.
pub fn binary_url(url: &str) -> Result<String, &'static str> {
    match url.split_once("://") {
        Some(("https" | "http", rest)) if !rest.is_empty() && !rest.contains(char::is_whitespace) => Ok(url.to_owned()),
        _ => Err("expected the URL of wheelhouse-node, such as https://example.com/wheelhouse-node"),
    }
}

pub fn render(join_command: &str, binary_url: &str) -> Result<String, CliError> {
    // A JSON string is also a YAML string.
    let quote = |value: &str| Value::from(value).to_string();
    let mut user_data = TEMPLATE.to_owned();
    for (placeholder, flag) in PLACEHOLDERS {
        let value = join_command.split(' ').skip_while(|word| *word != flag).nth(1);
        let value = value.ok_or_else(|| CliError::Failed(format!("the service returned a join command without `{flag}`; upgrade this program")))?;
        user_data = user_data.replace(placeholder, &quote(value));
    }
    // Last, because a signed URL may contain a word such as TOKEN.
    Ok(with_url_check(&user_data.replace("BINARY_URL", &quote(binary_url)), binary_url))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_user_data_runs_the_join_command_and_keeps_the_url() {
        let join = "wheelhouse-node join [2001:db8::7]:6443 --server-name c-a.example --token a.b --ca-cert-hash sha256:00";
        let url = "https://example.com/node?TOKEN=a,b]\"";
        let user_data = render(join, url).unwrap();
        assert!(user_data.starts_with("#cloud-config\n"));
        let parsed: Value = serde_norway::from_str(&user_data).unwrap();
        let commands: Vec<Vec<String>> = serde_json::from_value(parsed["runcmd"].clone()).unwrap();
        assert!(commands.iter().any(|command| command.iter().any(|word| word == url)), "{user_data}");
        assert!(commands.iter().any(|command| command.join(" ").starts_with(join)), "{user_data}");
    }

    #[test]
    fn a_value_that_is_not_a_url_is_rejected() {
        assert!(["", "demo", "https://", "-o/etc/x", "https://a b"].into_iter().all(|url| binary_url(url).is_err()));
    }
}
