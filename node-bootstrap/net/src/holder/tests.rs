use std::path::PathBuf;

use super::*;
use crate::nft::LoadedTable;
use crate::testing::{Namespace, can_run, wait_for};
use crate::{Chain, Set};

struct Machine {
    namespace: Namespace,
    directory: tempfile::TempDir,
}

impl Machine {
    fn new() -> Self {
        Self { namespace: Namespace::new("holder"), directory: tempfile::tempdir().unwrap() }
    }

    fn pipes(&self) -> PathBuf {
        self.directory.path().join("held")
    }

    fn write_pid_file(&self) -> PathBuf {
        let [draft, file] = ["draft", "agent.pid"].map(|name| self.directory.path().join(name));
        std::fs::write(&draft, "1").and_then(|()| std::fs::rename(&draft, &file)).unwrap();
        file
    }

    /// Runs an agent from its start to its end.
    fn agent(&self, work: impl AsyncFnOnce(Holder) + Send) {
        self.namespace.block_on(async || {
            let holder = Holder::attach(&self.pipes()).unwrap();
            holder.outlive(&self.write_pid_file()).await.unwrap();
            work(holder).await;
        });
    }

    fn nft(&self, command: &str) -> String {
        self.namespace.run("nft", &[command], "")
    }

    fn process(&self) -> String {
        std::fs::read_to_string(self.pipes().join("pid")).unwrap()
    }

    /// The last numbers of the addresses that the copy of `ip t` drops after a flush.
    fn dropped(&self) -> Vec<u8> {
        self.nft("flush ruleset");
        let listed = self.nft("list set ip t-held dropped");
        (1..=9).filter(|last| listed.contains(&format!("192.0.2.{last}"))).collect()
    }
}

fn dropping(table: &str, addresses: &[u8]) -> Ruleset {
    let mut ruleset = Ruleset::new(table);
    let elements = addresses.iter().map(|last| (format!("192.0.2.{last}"), String::new())).collect();
    ruleset.sets.insert("dropped".into(), Set { elements, ..Set::plain("type ipv4_addr; flags interval;") });
    ruleset.chains.insert("input".into(), Chain::base("type filter hook input priority 0;", ["ip saddr @dropped drop".to_owned()]));
    ruleset
}

async fn load(holder: Holder, addresses: &[u8]) -> LoadedTable {
    let mut table = LoadedTable::held_by(holder);
    table.load(dropping("ip t", addresses)).await.unwrap();
    table
}

#[test]
fn a_copy_follows_its_table_through_flushes_and_agents_in_one_process_until_it_is_released() {
    if !can_run() {
        return;
    }
    let machine = Machine::new();
    machine.agent(async |holder| load(holder, &[1, 3]).await.load(dropping("ip t", &[3, 5])).await.unwrap());
    let process = machine.process();
    assert_eq!(machine.dropped(), [3, 5]);

    // An agent that crashed has left an error unread.
    std::fs::write(machine.pipes().join("commands"), "delete table ip absent\n").unwrap();
    machine.agent(async |holder| {
        assert_eq!(machine.dropped(), [3, 5]);
        load(holder, &[7]).await;
    });
    assert_eq!((machine.dropped(), machine.process()), (vec![7], process));

    for _ in 0..2 {
        machine.namespace.block_on(async || Holder::release(&machine.pipes()).await.unwrap());
        assert_eq!(machine.nft("list tables"), "");
    }
}

#[test]
fn an_agent_that_does_not_know_the_copies_ends_them_and_keeps_the_tables() {
    if !can_run() {
        return;
    }
    let machine = Machine::new();
    machine.agent(async |holder| drop(load(holder, &[1]).await));
    assert_eq!(machine.nft("list tables"), "table ip t\ntable ip t-held\n");
    machine.write_pid_file();
    wait_for(|| machine.nft("list tables"), |tables| tables == "table ip t\n");
}

#[test]
fn a_killed_process_leaves_the_tables_and_all_copies_return_at_a_check_or_a_change() {
    if !can_run() {
        return;
    }
    let machine = Machine::new();
    machine.agent(async |holder| {
        LoadedTable::held_by(holder.clone()).load(dropping("ip other", &[])).await.unwrap();
        let mut table = load(holder, &[1]).await;
        Holder::release(&machine.pipes()).await.unwrap();
        assert_eq!(machine.nft("list tables"), "table ip other\ntable ip t\n");
        assert!(!table.verify().await.unwrap());
        assert_eq!(machine.dropped(), [1]);

        Holder::release(&machine.pipes()).await.unwrap();
        table.load(dropping("ip t", &[2])).await.unwrap();
        assert_eq!(machine.dropped(), [2]);
        assert_eq!(machine.nft("list tables"), "table ip other-held\ntable ip t-held\n");
    });
}

#[test]
fn a_worn_process_is_replaced_and_a_copy_that_cannot_be_updated_goes() {
    if !can_run() {
        return;
    }
    let machine = Machine::new();
    machine.agent(async |holder| {
        let mut table = load(holder.clone(), &[1]).await;
        let first = machine.process();
        holder.0.as_ref().unwrap().lock().await.session.as_mut().unwrap().transactions = MAX_TRANSACTIONS;
        table.load(dropping("ip t", &[2])).await.unwrap();
        assert_ne!(machine.process(), first);
        assert_eq!(machine.dropped(), [2]);

        let mut refused = dropping("ip t", &[3]);
        refused.chains.insert("broken".into(), Chain::plain(["jump absent".to_owned()]));
        holder.hold(&Arc::new(refused)).await;
        assert_eq!(machine.nft("list tables"), "");
    });
}

#[test]
fn a_removed_table_takes_the_copy_of_an_earlier_agent_along() {
    if !can_run() {
        return;
    }
    let machine = Machine::new();
    machine.agent(async |holder| drop(load(holder, &[1]).await));
    machine.agent(async |holder| LoadedTable::held_by(holder).remove("ip t").await.unwrap());
    assert_eq!(machine.nft("list tables"), "");
}
