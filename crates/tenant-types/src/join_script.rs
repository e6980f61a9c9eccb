//! The script that takes a bare machine to a running node.
//!
//! It holds the cluster's CA but no digest, which arrives with the download. So user data in a
//! launch template or a Terraform state outlives an upgrade of the service.

use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use crate::AgentBuild;

const TEMPLATE: &str = include_str!("join_script.sh");
const BLANKS: &str = "endpoint='' server_name='' ca_hash='' ca='' offered=''";

/// A shell script that installs the agent on a machine, and joins it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct JoinScript {
    /// Run it as root, with a node token in `WHEELHOUSE_NODE_TOKEN`. Its arguments go to `wheelhouse-node join`.
    pub script: String,
}

impl JoinScript {
    /// `endpoint` is `host:port`. The script first checks the machine against `builds`, if any.
    pub fn new(endpoint: &str, server_name: &str, ca_hash: &str, ca_pem: &str, builds: &[AgentBuild]) -> Self {
        let offered: Vec<String> = builds.iter().map(|build| format!("{} {}", build.architecture, build.glibc)).collect();
        let offered = offered.join("\n");
        let values = [("endpoint", endpoint), ("server_name", server_name), ("ca_hash", ca_hash), ("ca", ca_pem), ("offered", offered.as_str())];
        Self { script: TEMPLATE.replacen(BLANKS, &values.map(|(name, value)| format!("{name}={}", quoted(value))).join("\n"), 1) }
    }

    /// The script with a token, and with flags of `wheelhouse-node join`.
    pub fn with_token(&self, token: &str, flags: &[String]) -> String {
        let mut lines = format!("\nexport WHEELHOUSE_NODE_TOKEN={}\n", quoted(token));
        if !flags.is_empty() {
            lines += &format!("set -- {} \"$@\"\n", flags.iter().map(|flag| quoted(flag)).collect::<Vec<_>>().join(" "));
        }
        self.script.replacen('\n', &lines, 1)
    }

    /// User data that runs the script with `--always-tunnel` and these flags.
    pub fn cloud_init(&self, token: &str, flags: &[String]) -> String {
        const PATH: &str = "/run/wheelhouse-join";
        let file = json!({"path": PATH, "permissions": "0600", "content": self.with_token(token, &[])});
        let command: Vec<&str> = ["sh", PATH, "--always-tunnel"].into_iter().chain(flags.iter().map(String::as_str)).collect();
        format!("#cloud-config\nwrite_files:\n- {file}\nruncmd:\n- {}\n", json!(command))
    }
}

fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    fn run(script: &str) -> String {
        let output = Command::new("sh").args(["-c", script]).output().unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    }

    #[test]
    fn values_reach_the_script_as_data() {
        let script = JoinScript { script: "#!/bin/sh\nprintf '%s|' \"$WHEELHOUSE_NODE_TOKEN\" \"$@\"".into() };
        assert_eq!(run(&script.with_token("a'b", &["$(echo x) `y`\n".into(), String::new()])), "a'b|$(echo x) `y`\n||");
    }

    #[test]
    fn another_architecture_or_an_old_glibc_is_named() {
        let refusal = |architecture: &str| {
            let build = crate::agent_protocol::describe(&b"\0GLIBC_2.2.5\0GLIBC_2.999\0GLIBC_2.34\0"[..], architecture, "").unwrap();
            let script = JoinScript::new("", "", "", "", &[build]).with_token("t", &[]);
            // Only the check runs, so that a fault in it cannot change this machine.
            run(&format!("{}check_machine", script.split_once("main() {").unwrap().0))
        };
        assert_eq!(refusal("vax"), format!("error: the service has no agent for {}, only for: vax\n", std::env::consts::ARCH));
        assert!(refusal(std::env::consts::ARCH).starts_with("error: the agent needs glibc 2.999, and this machine has glibc 2."));
    }

    #[test]
    fn a_machine_with_dnf_gets_the_packages_under_its_own_names() {
        let script = JoinScript::new("", "", "", "", &[]).script;
        // With no program on the PATH, the function is the only package manager.
        let said = run(&format!("{}PATH=/var/empty; dnf() {{ echo dnf \"$@\" >&2; }}; install_packages", script.split_once("main() {").unwrap().0));
        let packages = "containerd runc nftables iproute iproute-tc conntrack-tools iputils procps-ng util-linux kmod curl";
        assert_eq!(said, format!("Installing {packages}\ndnf -qy install {packages}\n"));
    }

    #[test]
    fn restic_is_installed_on_a_machine_that_has_everything_else() {
        let script = JoinScript::new("", "", "", "", &[]).script;
        let (functions, main) = script.split_once("main() {").unwrap();
        let line = main.lines().find(|line| line.contains("restic")).unwrap();
        // `command` finds only the package manager, which fails until its lists are updated.
        let machine =
            r#"https_proxy=; command() { [ "$2" = apt-get ]; }; get() { [ "$2" = update ] && lists=1 || [ -n "${lists:-}" ] && echo "$@" >&2; }"#;
        let said = run(&format!("{}{machine}\n{line}", functions.replace("apt-get -qq", "get -qq")));
        assert_eq!(said, "-qq update\n-qq -o DPkg::Lock::Timeout=300 install --no-install-recommends restic\n");
    }

    /// Node groups pass their user data through Jinja.
    #[test]
    fn user_data_is_yaml_without_jinja_markers() {
        let script = JoinScript::new("[::1]:1", "c", "h", "a\nb\n", &[]);
        let text = script.cloud_init("t", &[]);
        assert!(["{{", "{%", "{#"].iter().all(|marker| !text.contains(marker)));
        let parsed: serde_json::Value = serde_norway::from_str(&text).unwrap();
        assert_eq!(parsed["write_files"][0]["content"], script.with_token("t", &[]));
    }
}
