//! The suites that are written in Python. As tests here, they share the pool, the time limit and the record of skips with all others.

use std::process::{Command, Stdio};

use wheelhouse_test_support::skip;
use wheelhouse_tests::{Ran, can_run};

/// About a minute of the comparison. A time would select more cases on a faster machine.
const COMPARED_CASES: &str = "5000";

/// Runs a command in the repository's root. Panics if it fails.
fn run(program: &str, arguments: &[&str]) -> Ran {
    let mut command = Command::new(program);
    command.args(arguments).current_dir("..").env("PYTHONPATH", "tests:tools").stdin(Stdio::null());
    let ran = Ran::of(&mut command);
    println!("{}{}", ran.out, ran.err);
    assert_eq!(ran.code, 0, "{program} {arguments:?} failed");
    ran
}

fn unittest(arguments: &[&str]) {
    let report = run("python3", &[&["-m", "unittest"], arguments, &["--verbose"]].concat()).err;
    assert!(!report.contains("Ran 0 tests"), "{arguments:?} selects no test");
    for (_, reason) in report.lines().filter_map(|line| line.split_once(" ... skipped ")) {
        skip(reason.trim_matches(['\'', '"']));
    }
}

#[test]
fn packages_install_upgrade_and_purge() {
    unittest(&["install.test_packages"]);
}

#[test]
#[ignore = "slow; make soak runs it"]
fn the_join_script_takes_a_bare_machine_behind_a_proxy_to_ready() {
    unittest(&["install.test_join_script"]);
}

#[test]
fn the_first_third_of_the_guides_works_as_written() {
    unittest(&["install.test_guides.Guides.test_first_third"]);
}

#[test]
fn the_second_third_of_the_guides_works_as_written() {
    unittest(&["install.test_guides.Guides.test_second_third"]);
}

#[test]
fn the_last_third_of_the_guides_works_as_written() {
    unittest(&["install.test_guides.Guides.test_last_third"]);
}

#[test]
fn the_guide_from_an_image_to_https_works_as_written() {
    unittest(&["install.test_guides.Guides.test_https"]);
}

#[test]
fn the_release_files_and_tools_pass_their_unit_tests() {
    // tools/test runs `test_cargo` before all others.
    let own_runs = ["test_cargo", "test_guides", "test_join_script", "test_packages"];
    let files = std::fs::read_dir("install").expect("the folder exists").flatten().map(|entry| entry.path());
    for module in files.filter_map(|file| Some(file.file_stem()?.to_str()?.to_owned())) {
        if module.starts_with("test_") && !own_runs.contains(&module.as_str()) {
            unittest(&[&format!("install.{module}")]);
        }
    }
}

#[test]
fn the_aws_modules_boot_against_the_model() {
    if can_run() {
        run("tools/suites/aws-model", &[]);
    }
}

#[test]
fn responses_equal_those_of_kube_apiserver() {
    let report = run("tools/suites/compare", &["--cases", COMPARED_CASES]).out;
    assert!(report.contains(&format!("\n{COMPARED_CASES} cases, 0 with unexplained differences")), "not all cases were played");
}

#[test]
fn admission_equals_that_of_kube_apiserver() {
    run("tools/suites/compare", &["--admission"]);
}

/// These pods have no probes or short grace periods, so a busy machine does not change their course.
#[test]
fn pods_run_as_on_the_stock_kubelet() {
    if can_run() {
        let report = run("tools/suites/compare", &["--nodes", "--shrink=0", "--seeds", "8006", "8008", "8034", "8054", "8694", "27010596"]).out;
        assert!(report.contains("6 pods, of which 6 ran"), "not all pods ran");
    }
}

#[test]
#[ignore = "slow; make soak runs it"]
fn a_node_shows_its_owner_what_the_stock_kubelet_shows() {
    if can_run() {
        run("tools/suites/compare", &["--nodes", "--endpoints", "--probes"]);
    }
}

/// Between them, these have each fault that users have met on their machines. `make soak` draws other lives.
#[test]
fn used_machines_join_and_keep_working_or_say_why_not() {
    const LIVES: [&str; 9] = [
        "local_dnsmasq,final_reject,strict_umask,host_port_53,join_again,dhcp,check_command,join_with_doubtful_flags",
        "link_local_resolver,docker,new_resolver,copy_with_new_id,reboot_with_another_address,closed_forwarding",
        "resolver_without_a_line,two_addresses,strict_reverse_path,closed_firewall,broken_runc,containerd_update",
        "lan_in_pod_range",
        "slow_runc,full_pod_cidr,join_with_another_runtime,hanging_sandbox",
        "hanging_runc",
        "long_name",
        "role_label",
        "reserved_label",
    ];
    if can_run() {
        let programs = wheelhouse_tests::binary("wheelhouse").with_file_name("").display().to_string();
        run("python3", &[&["-m", "life", &programs], &LIVES[..]].concat());
    }
}

#[test]
fn the_comparison_passes_its_unit_tests() {
    unittest(&["discover", "--start-directory", "tests/compare", "--top-level-directory", "tests"]);
}

#[test]
fn the_java_javascript_and_ruby_clients_follow_an_object() {
    run("python3", &["-m", "ecosystem", "java", "javascript", "ruby"]);
}

#[test]
fn kubectl_tells_clusters_at_one_address_apart_by_path() {
    run("python3", &["-m", "ecosystem", "kubectl"]);
}

#[test]
fn the_e2e_runner_passes_its_unit_tests() {
    unittest(&["e2e.test_e2e"]);
}

#[test]
fn the_aws_model_passes_its_unit_tests() {
    unittest(&["discover", "--start-directory", "tests/aws_model", "--top-level-directory", "tests"]);
}

#[test]
fn the_tools_pass_their_unit_tests() {
    for folder in ["tests/instructions", "tests/tools"] {
        unittest(&["discover", "--start-directory", folder]);
    }
}
