//! Messages, output formats and files of the command line.

use std::fs;
use std::process::{Command, Stdio};

use wheelhouse_tests::{Ran, Service, Tenant, binary, string};

fn wheelhouse(tenant: &Tenant, arguments: &[&str]) -> Command {
    let mut command = Command::new(binary("wheelhouse"));
    command.args(arguments).env("XDG_CONFIG_HOME", tenant.config()).current_dir(tenant.config());
    command
}

/// Needs the cluster `demo`.
pub fn errors_name_the_next_step(tenant: &Tenant) {
    tenant.json("node-group create demo small --instance-types t3.micro --desired 1");
    for (command, code, advice) in [
        ("node-group scale demo small --desired 2", 1, "--max"),
        ("node-group create demo other", 1, "--instance-types"),
        ("cluster list --ca wheelhouse/config.json", 2, "no PEM certificate"),
        ("cluster list --ca /dev/null", 2, "the file is empty"),
        ("cluster get demo --wait 5m", 2, "--wait=5m"),
        ("cluster suspend c-aaaaaaaaaa", 3, "not its ID"),
        ("host list", 1, "--kubeconfig"),
    ] {
        let ran = Ran::of(wheelhouse(tenant, &command.split(' ').collect::<Vec<_>>()));
        assert!(ran.code == code && ran.err.contains(advice), "{command}: {ran:?}");
    }
}

/// Needs the cluster `demo`.
pub fn names_never_select_another_object(tenant: &Tenant) {
    for name in ["demo#", "demo?", "demo ", "demo/", "%64emo", "", ".", ".."] {
        let commands: [&[&str]; 3] =
            [&["node-group", "delete", name, "workers", "--yes"], &["node-token", "revoke", "demo", name], &["cluster", "get", name]];
        for command in commands {
            let ran = tenant.run(command);
            assert!(ran.code == 3 && ran.err.contains("not found"), "{command:?}: {ran:?}");
        }
    }
    let id = string(&tenant.json("cluster get demo")["id"]);
    assert_eq!(tenant.json(&format!("cluster get {id}"))["state"], "Ready");
}

pub fn ordinary_forms_of_keys_and_files_work(service: &Service, tenant: &Tenant) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let save = |name: &str, bytes: &[u8]| {
        let path = folder.path().join(name);
        fs::write(&path, bytes).expect("the file is written");
        path
    };
    let as_notepad = |text: &str| format!("\u{feff}{}", text.replace('\n', " \r\n"));
    let config = fs::read_to_string(tenant.config().join("wheelhouse/config.json")).expect("the configuration");
    fs::create_dir(folder.path().join("wheelhouse")).expect("a folder");
    save("wheelhouse/config.json", as_notepad(&config).as_bytes());
    let with_copy = |arguments: &[&str]| {
        let mut command = wheelhouse(tenant, arguments);
        command.env("XDG_CONFIG_HOME", folder.path());
        command
    };

    let key = tenant.run(&["api-key", "create"]).ok();
    let ca = save("api.crt", as_notepad(&fs::read_to_string(service.data().join("api/ca.crt")).expect("the CA")).as_bytes());
    Ran::of(with_copy(&["whoami"]).env("WHEELHOUSE_API_KEY", as_notepad(&key)).env("WHEELHOUSE_CA", ca)).ok();
    let utf16: Vec<u8> = as_notepad(&format!("{key}\n")).encode_utf16().flat_map(u16::to_le_bytes).collect();
    Ran::of(with_copy(&["login"]).stdin(fs::File::open(save("key", &utf16)).expect("the key"))).ok();

    save("system.crt", &fs::read(service.data().join("host-a/ca.crt")).expect("the CA"));
    let by_file = |line: &str| match line.split_once("certificate-authority-data") {
        Some((indent, _)) => format!("{indent}certificate-authority: system.crt\n"),
        None => format!("{line}\n"),
    };
    let kubeconfig = save("kubeconfig", as_notepad(&service.operator().kubeconfig().lines().map(by_file).collect::<String>()).as_bytes());
    assert!(Ran::of(wheelhouse(tenant, &["host", "list", "--kubeconfig"]).arg(kubeconfig)).ok().contains("host-a"));
}

/// Needs the cluster `demo`, and deletes the cluster `five`.
pub fn output_suits_scripts(tenant: &Tenant) {
    assert!(tenant.run(&["cluster", "get", "demo", "-o", "yaml"]).ok().contains("name: demo\n"));
    assert!(tenant.run(&["cluster", "list", "-o", "wide"]).ok().contains("ENDPOINT"));
    let long = "long".repeat(20);
    tenant.json(&format!("node-token create demo --description {long}"));
    let is_whole = |format: &str| tenant.run(&["node-token", "list", "demo", "-o", format]).ok().contains(&long);
    assert_eq!(["table", "wide"].map(is_whole), [false, true]);
    assert!(tenant.run(&["cluster", "create", &long]).ok().contains(&long), "names are never shortened");
    tenant.json(&format!("cluster delete {long} --yes"));
    assert_eq!(tenant.json("cluster delete five --yes")["state"], "Deleting");
    Ran::of(wheelhouse(tenant, &["whoami"]).env("WHEELHOUSE_CA", "")).ok();

    let (reader, closed) = std::io::pipe().expect("a pipe");
    drop(reader);
    Ran::of(wheelhouse(tenant, &["completion", "bash"]).stdout(Stdio::from(closed))).ok();
}

pub fn credentials_accept_a_bare_file_name(service: &Service) {
    let arguments = ["credentials", "--data-dir", "host-a", "node-groups", "--out", "bare.kubeconfig"];
    Ran::of(Command::new(binary("wheelhouse-host")).args(arguments).current_dir(service.data())).ok();
    assert!(service.data().join("bare.kubeconfig").exists());
}

pub fn operators_can_look_up_the_quota(service: &Service) {
    assert!(service.operator().run(&["explain", "tenant.spec"]).ok().contains("Limits on what the tenant may create"));
}
