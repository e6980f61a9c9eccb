//! Client certificates from `openssl` get the same verdicts as from Go's `crypto/x509`.

#![allow(clippy::unwrap_used, reason = "helpers of tests may panic")]

use std::path::Path;
use std::process::Command;

use wheelhouse_access::authn::x509::{authenticate, certificates_from_pem, is_client_ca};
use wheelhouse_base::{Clock, SystemClock};

/// Issues the certificate at `depth` below the root, with the files of the one before it.
fn issue(folder: &Path, depth: usize, is_ca: bool, settings: &str) -> Vec<u8> {
    let mut arguments =
        format!("req -x509 -config /dev/null -key {depth}.key -out {depth}.pem -subj /CN={depth} -addext basicConstraints=CA:{is_ca}");
    if let Some(parent) = depth.checked_sub(1) {
        arguments += &format!(" -CA {parent}.pem -CAkey {parent}.key");
    }
    for setting in settings.split_whitespace() {
        arguments += if setting.starts_with('-') { " " } else { " -addext " };
        arguments += setting;
    }
    openssl(folder, &arguments);
    certificates_from_pem(&std::fs::read(folder.join(format!("{depth}.pem"))).unwrap()).unwrap().remove(0)
}

fn openssl(folder: &Path, arguments: &str) {
    let output = Command::new("openssl").args(arguments.split(' ')).current_dir(folder).output().unwrap();
    assert!(output.status.success(), "openssl {arguments}: {}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn chains_get_the_verdicts_of_go() {
    let folder = tempfile::tempdir().unwrap();
    for depth in 0..4 {
        openssl(folder.path(), &format!("genpkey -algorithm ed25519 -out {depth}.key"));
    }
    let is_wrong = |case: &&str| {
        let (verdict, settings) = case.split_once(':').unwrap();
        let cas = settings.matches('|').count();
        let mut chain: Vec<Vec<u8>> = settings.split('|').enumerate().map(|(depth, own)| issue(folder.path(), depth, depth < cas, own)).collect();
        let root = chain.remove(0);
        chain.reverse();
        let is_accepted = is_client_ca(&root) && authenticate(&chain, &[root], SystemClock.now()).is_ok();
        verdict != if is_accepted { "accept" } else { "refuse" }
    };
    let cases = include_str!("testdata/client_chains.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let wrong: Vec<&str> = cases.filter(is_wrong).collect();
    assert!(wrong.is_empty(), "Go decides otherwise: {wrong:#?}");
}

#[test]
fn own_ca_for_servers_still_admits_the_clients_that_the_cluster_issues() {
    let folder = tempfile::tempdir().unwrap();
    for depth in 0..2 {
        openssl(folder.path(), &format!("genpkey -algorithm ed25519 -out {depth}.key"));
    }
    let root = issue(folder.path(), 0, true, "extendedKeyUsage=serverAuth nameConstraints=critical,permitted;DNS:a.test");
    let leaf = issue(folder.path(), 1, false, "extendedKeyUsage=clientAuth");
    assert_eq!(authenticate(&[leaf], &[root], SystemClock.now()).unwrap().user.name, "1");
}
