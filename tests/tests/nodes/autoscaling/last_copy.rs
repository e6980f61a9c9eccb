//! A database on a group's only machine, without any setting.

use serde_json::json;
use wheelhouse_tests::volumes::{has_postgres, stateful_set};
use wheelhouse_tests::{can_run, until};

use super::{Demo, TIMEOUT};

/// Inserts rows until it is stopped, and logs each one that the server has acknowledged. It first notes which rows it has found.
const POSTGRES: &str = r#"exec setpriv --reuid 65534 --regid 65534 --clear-groups sh -ec '
[ -d "$PGDATA" ] || initdb --no-sync -A trust >/dev/null
pg_ctl -w -l /tmp/log -o "-c listen_addresses= -k /tmp" start >/dev/null
psql -qc "create table if not exists rows (id int primary key)"
psql -Atc "select count(*), coalesce(max(id), 0) from rows" >/tmp/found
id=$(cut -d"|" -f2 /tmp/found)
while id=$((id + 1)) && psql -qc "insert into rows values ($id)"; do echo $id; touch /tmp/ready; done
'"#;

/// The same with a file.
const FILE: &str = r#"touch /data/rows; id=$(tail -n 1 /data/rows); echo "$(wc -l </data/rows)|${id:-0}" >/tmp/found
while id=$((id + 1)) && echo $id >>/data/rows; do echo $id; touch /tmp/ready; sleep 0.05; done"#;

#[test]
fn no_acknowledged_row_is_lost_in_a_scale_to_zero_or_an_undelete() {
    keeps_its_rows(FILE);
}

#[test]
#[ignore = "needs PostgreSQL; make soak runs it"]
fn postgres_loses_no_acknowledged_row_in_a_scale_to_zero_or_an_undelete() {
    assert!(has_postgres(), "`tools/setup databases` installs PostgreSQL");
    keeps_its_rows(POSTGRES);
}

fn keeps_its_rows(script: &str) {
    if !can_run() {
        return;
    }
    let demo = Demo::start("--desired 1 --max 1 --wait=120s");
    let mut database = stateful_set("db", script);
    database["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = json!(1);
    demo.kubectl.apply(&database);

    let acknowledged = last_row_during(&demo, "node-group scale demo workers --desired 0 --wait=120s");
    assert_eq!(demo.list(&["pv"]).len(), 0);
    demo.run("node-group scale demo workers --desired 1");
    assert_has_rows(&demo, acknowledged);

    let acknowledged = last_row_during(&demo, "cluster delete demo --yes --wait=120s");
    until("the cluster can be undeleted", TIMEOUT, || (!demo.run("cluster list --deleted")["items"][0].is_null()).then_some(()));
    demo.run("cluster undelete demo --wait=120s");
    until("the old group is gone", TIMEOUT, || demo.run("node-group list demo")["items"][0].is_null().then_some(()));
    demo.run("node-group create demo workers --provider local --desired 1");
    assert_has_rows(&demo, acknowledged);
}

/// Runs a command that stops the database, and returns the last row in its log.
fn last_row_during(demo: &Demo, command: &str) -> u64 {
    demo.await_ready_pods(1);
    until("the node serves logs", TIMEOUT, || (demo.kubectl.run(&["logs", "db-0"]).code == 0).then_some(()));
    let log = std::thread::scope(|scope| {
        let following = scope.spawn(|| demo.kubectl.run(&["logs", "--follow", "db-0"]).out);
        demo.run(command);
        following.join().unwrap()
    });
    log.lines().rev().find_map(|line| line.parse().ok()).unwrap_or_else(|| panic!("no row in the log: {log}"))
}

fn assert_has_rows(demo: &Demo, acknowledged: u64) {
    demo.await_ready_pods(1);
    let found = until("the node takes requests", TIMEOUT, || {
        Some(demo.kubectl.run(&["exec", "db-0", "--", "cat", "/tmp/found"])).filter(|ran| ran.code == 0)
    });
    let (count, last) = found.out.trim().split_once('|').unwrap();
    assert!(count == last && last.parse::<u64>().unwrap() >= acknowledged, "{count} rows up to {last}, and {acknowledged} were acknowledged");
}
