//! What real programs find in their copies.

use serde_json::Value;
use wheelhouse_tests::volumes::{Volumes, check_postgres, has_postgres, postgres, stateful_set};

/// Moves money between accounts for ever. With a write-ahead log, SQLite also writes its index through `mmap`.
const SQLITE: &str = r#"exec python3 -c '
import random, sqlite3
db = sqlite3.connect("/data/bank", isolation_level=None)
db.executescript("""pragma journal_mode = wal; pragma mmap_size = 268435456; pragma wal_autocheckpoint = 200;
    create table accounts (id integer primary key, balance, padding); create index by_balance on accounts (balance); create table history (amount);
    with recursive ids (id) as (select 1 union all select id + 1 from ids where id < 50000) insert into accounts select id, 0, zeroblob(300) from ids""")
open("/tmp/ready", "w")
while True:
    amount = random.randrange(1000)
    db.executescript(f"""begin; update accounts set balance = balance + {amount} where id = {random.randint(1, 50000)};
        insert into history values ({amount}); commit""")
'"#;

const CHECK_SQLITE: &str = r#"exec python3 -c '
import sqlite3
one = lambda query, db=sqlite3.connect("/data/bank"): db.execute(query).fetchone()[0]
assert one("pragma integrity_check") == "ok"
assert one("select sum(balance) from accounts") == one("select sum(amount) from history")
print(one("select count(*) from history"))
'"#;

/// Counts in two files, only through `mmap`. Their times do not change while their pages are dirty.
const MAPPED: &str = r#"exec python3 -c '
import mmap, os, time
def mapped(name):
    file = os.open(name, os.O_RDWR | os.O_CREAT)
    os.ftruncate(file, 4096)
    return memoryview(mmap.mmap(file, 4096)).cast("Q")
first, second = mapped("/data/first"), mapped("/data/second")
open("/tmp/ready", "w")
while True:
    first[0] += 1
    second[0] += 1
    with open("/data/written", "a") as file: file.write("x")
    time.sleep(0.001)
'"#;

const CHECK_MAPPED: &str = r#"exec python3 -c '
import os, sys
first, second = (int.from_bytes(open(name, "rb").read(8), sys.byteorder) for name in ("/data/first", "/data/second"))
written = os.path.getsize("/data/written")
assert written <= second <= first <= written + 1, (first, second, written)
print(written)
'"#;

const TREE: &str = r#"exec python3 -c '
import os, socket, time
os.chdir("/data")
os.makedirs("a b/\u00e9/empty")
for name in [b"line\nbreak", b"\xff\xfe", b"-rf", b"back\\slash \"quote\"", b"*", b"n" * 255, b".hidden", b"setuid", b"secret"]:
    open(name, "wb").write(name)
os.link("-rf", "a b/second name")
os.symlink("/etc/passwd", "absolute")
os.symlink("nowhere/../x", "dangling")
os.mkfifo("pipe")
socket.socket(socket.AF_UNIX).bind("socket")
with open("sparse", "wb") as file:
    file.seek(150 << 20)
    file.write(b"middle")
    file.truncate(300 << 20)
for name, owner, mode in [("setuid", 1000, 0o4755), ("secret", 4000000, 0), ("a b", 7, 0o3750), (".", 999, 0o710)]:
    os.chown(name, owner, owner + 1)
    os.chmod(name, mode)
os.lchown("dangling", 5, 6)
os.setxattr("*", "user.binary", bytes(range(256)))
os.setxattr("a b", "user.empty", b"")
os.utime("-rf", ns=(0, 981173106123456789))
open("/tmp/ready", "w")
time.sleep(100000)
'"#;

/// Prints everything about each entry but sockets, and whether a large file has holes.
const LIST_TREE: &str = r#"exec python3 -c '
import hashlib, os, stat
for path in sorted([b"/data"] + [os.path.join(folder, name) for folder, folders, files in os.walk(b"/data") for name in folders + files]):
    found = os.lstat(path)
    if stat.S_ISSOCK(found.st_mode): continue
    line = [path, oct(found.st_mode), found.st_uid, found.st_gid, found.st_mtime_ns]
    if stat.S_ISLNK(found.st_mode): line += [os.readlink(path)]
    else: line += sorted((name, os.getxattr(path, name)) for name in os.listxattr(path))
    if stat.S_ISREG(found.st_mode):
        line += [found.st_nlink, found.st_blocks * 512 < 16 << 20, hashlib.file_digest(open(path, "rb"), "sha256").hexdigest()]
    print(line)
'"#;

#[test]
fn tree_with_links_owners_attributes_holes_and_odd_names_returns_as_it_was() {
    let Some(volumes) = Volumes::start() else { return };
    let _node = volumes.cluster.add_node("vm-1");
    volumes.cluster.create(&stateful_set("tree", TREE));
    volumes.cluster.create(&stateful_set("mapped", MAPPED));
    volumes.cluster.ready("pod/tree-0");
    let original = volumes.cluster.kubectl.run(&["exec", "tree-0", "--", "sh", "-c", LIST_TREE]).ok();
    assert_eq!(original.lines().count(), 18, "{original}");
    assert_eq!(volumes.check(&volumes.copy("data-tree-0"), LIST_TREE), Ok(original));
    volumes.cluster.ready("pod/mapped-0");
    check_copies(&volumes, "data-mapped-0", CHECK_MAPPED, 2);
}

#[test]
#[ignore = "slow; make soak runs it"]
fn fifty_copies_of_postgres_under_load_are_whole_on_ext4() {
    postgres_on("ext4");
}

#[test]
#[ignore = "slow; make soak runs it"]
fn fifty_copies_of_postgres_under_load_are_whole_on_xfs() {
    postgres_on("xfs");
}

#[test]
#[ignore = "slow; make soak runs it"]
fn twenty_copies_of_sqlite_with_mmap_are_whole() {
    for filesystem in ["ext4", "xfs"] {
        let Some(volumes) = Volumes::start() else { return };
        let _node = volumes.add_node_with_disk("vm-1", filesystem, 2048);
        volumes.cluster.create(&stateful_set("db", SQLITE));
        volumes.cluster.ready("pod/db-0");
        check_copies(&volumes, "data-db-0", CHECK_SQLITE, 10);
    }
}

fn postgres_on(filesystem: &str) {
    assert!(has_postgres(), "tools/setup installs PostgreSQL");
    let Some(volumes) = Volumes::start() else { return };
    let _node = volumes.add_node_with_disk("vm-1", filesystem, 4096);
    volumes.cluster.create(&stateful_set("db", &postgres(2)));
    volumes.cluster.ready("pod/db-0");
    check_copies(&volumes, "data-db-0", &check_postgres(), 50);
    assert_eq!(volumes.cluster.ready("pod/db-0")["status"]["containerStatuses"][0]["restartCount"], 0);
}

/// `script` must pass on each copy. Its last line counts the writes, which must have gone on between the copies.
fn check_copies(volumes: &Volumes, claim: &str, script: &str, count: usize) {
    let mut writes = 0;
    for number in 1..=count {
        let copy: Value = volumes.copy(claim);
        let output = volumes.check(&copy, script).unwrap_or_else(|output| panic!("copy {number} is damaged: {output}"));
        let found: u64 = output.lines().last().unwrap().parse().unwrap();
        assert!(found > writes, "copy {number} has {found} writes, and the one before had {writes}");
        writes = found;
        eprintln!("copy {number}: {writes} writes, a pause of {} s", copy["pauseSeconds"]);
    }
}
