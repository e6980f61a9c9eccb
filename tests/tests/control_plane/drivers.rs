//! Drivers as their users meet them. `make vm-test` boots real machines.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use wheelhouse_tests::{Ran, Service, Spawned, Terraform, binary, until};

const SOON: Duration = Duration::from_secs(120);
const TOFU_DRIVER: &str = "../tools/package/drivers/tofu";

/// Copies the first code block of a language from a page of the manual.
fn copy_block(page: &str, language: &str, to: &Path) {
    let page = fs::read_to_string(format!("../docs/{page}")).expect("the page exists");
    let (block, _) = page.split_once(&format!("```{language}\n")).and_then(|(_, rest)| rest.split_once("```")).expect("the page has the block");
    fs::write(to, block).expect("the block is written");
}

/// `wheelhouse driver`, with the manual's module for the OpenTofu driver in `home`.
fn with_tofu(home: &Path) -> Option<Command> {
    let tofu = wheelhouse_test_support::installed("opentofu", &[])?;
    fs::create_dir(home.join("module")).expect("the folder is created");
    copy_block("operator/drivers.md", "hcl", &home.join("module/main.tf"));
    copy_block("operator/drivers.md", "json", &home.join("module/driver.json"));
    let mut command = Command::new(binary("wheelhouse"));
    command.arg("driver").env("DRIVER_DIR", home).env("PATH", format!("{}:/usr/bin:/bin", tofu.parent()?.display()));
    Some(command)
}

fn machines(home: &Path) -> Vec<String> {
    let folders = fs::read_dir(home.join("machines")).into_iter().flatten().flatten();
    folders.map(|folder| folder.file_name().to_string_lossy().into_owned()).collect()
}

#[test]
#[ignore = "slow: waits for two interrupted calls"]
fn the_manuals_driver_and_the_tofu_driver_pass_the_check() {
    for driver in ["./driver", TOFU_DRIVER] {
        let home = tempfile::tempdir().unwrap();
        let Some(mut command) = with_tofu(home.path()) else { return };
        if driver != TOFU_DRIVER {
            copy_block("reference/drivers.md", "python", &home.path().join(driver));
            fs::set_permissions(home.path().join(driver), fs::Permissions::from_mode(0o755)).unwrap();
            fs::create_dir(home.path().join("machines")).unwrap();
            command.current_dir(home.path()).env("PATH", std::env::var_os("PATH").unwrap());
        }
        let output = Ran::of(command.args(["check", driver])).ok();
        assert_eq!((output.lines().count(), machines(home.path()).len()), (8, 0), "{output}");
    }
}

#[test]
fn the_tofu_driver_lists_no_empty_address() {
    let home = tempfile::tempdir().unwrap();
    let machine = home.path().join("machines/wh-a-1");
    fs::create_dir_all(&machine).unwrap();
    fs::create_dir(home.path().join("module")).unwrap();
    fs::write(machine.join("note"), r#""a note""#).unwrap();
    fs::write(machine.join("result"), r#"{"state": "running", "addresses": ["", "10.0.0.5", null]}"#).unwrap();
    let listed = Ran::of(Command::new(TOFU_DRIVER).arg("list").env("DRIVER_DIR", home.path())).json();
    assert_eq!(listed["machines"][0]["addresses"], serde_json::json!(["10.0.0.5"]));
}

#[test]
fn only_its_tenant_creates_rolls_and_deletes_a_drivers_group() {
    let home = tempfile::tempdir().unwrap();
    let Some(mut command) = with_tofu(home.path()) else { return };
    let service = Service::start();
    let [owner, stranger] = ["owner", "stranger"].map(|name| service.tenant(name));
    let account = owner.run(&["whoami", "-o", "json"]).json();
    command.args(["run", "lab", TOFU_DRIVER, "--join-address=192.0.2.2:6443", "--tenants", account["id"].as_str().unwrap(), "--kubeconfig"]);
    let _controller = Spawned(command.arg(service.data().join("host-a/credentials/node-groups.kubeconfig")).spawn().unwrap());
    owner.run(&["cluster", "create", "shop", "--wait=120s"]).ok();
    stranger.run(&["cluster", "create", "shop"]).ok();
    until("the provider is listed", SOON, || owner.run(&["node-group", "providers"]).ok().contains("small (2 CPUs, 4 GiB)").then_some(()));
    assert!(!stranger.run(&["node-group", "providers"]).ok().contains("driver.lab"));
    let allow = format!("tenant allow all driver.lab --kubeconfig {}", service.operator().path().display());
    owner.cli(&allow).assert_refused("serves only its --tenants");
    for (tenant, provider, rule) in
        [(&owner, "driver.lab", "must be among small"), (&owner, "ec2.none", "providers` lists"), (&stranger, "driver.lab", "providers` lists")]
    {
        let refused = tenant.run(&["node-group", "create", "shop", "pool", "--provider", provider, "--instance-types", "t3.micro"]);
        assert!(refused.code != 0 && refused.err.contains(rule), "{refused:?}");
    }

    let terraform = Terraform::of(&owner);
    let group = "cluster = \"shop\"\nname = \"pool\"\nmachines = \"driver.lab\"\ninstance_types = [\"small\"]\nwait = false";
    for ordinal in 1..=2 {
        terraform.configure(&format!("resource \"wheelhouse_node_group\" \"pool\" {{\n{group}\nroll_trigger = {ordinal}\n}}\n"));
        terraform.apply().ok();
        let is_next = || matches!(machines(home.path()).as_slice(), [only] if only.ends_with(&format!("-{ordinal}")));
        until("the group has only its next machine", SOON, || is_next().then_some(()));
    }
    until("it is created", SOON, || owner.run(&["node-group", "get", "shop", "pool"]).ok().contains("Joining").then_some(()));
    assert_eq!(owner.run(&["node-group", "roll", "shop", "pool", "-o", "json"]).json()["updated"], 0);
    owner.run(&["node-group", "roll", "shop", "pool", "--cancel"]).ok();
    owner.run(&["node-group", "delete", "shop", "pool", "--yes", "--wait=200s"]).ok();
    assert_eq!(machines(home.path()), [""; 0]);
}
