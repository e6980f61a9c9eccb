use std::cell::Cell;
use std::collections::BTreeMap;
use std::os::unix::fs::{FileExt, PermissionsExt};

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::*;

struct Pair {
    volume: PathBuf,
    target: PathBuf,
    mirror: Mirror,
    directory: tempfile::TempDir,
}

impl Pair {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let [volume, target] = ["volume", "mirror"].map(|name| directory.path().join(name));
        fs::create_dir(&volume).unwrap();
        Self { mirror: Mirror::new(&volume, &target), volume, target, directory }
    }

    fn capture(&mut self) -> io::Result<u64> {
        self.mirror.capture(SystemTime::now(), &|| Ok(()))
    }

    /// Trusts every stamp, as after a flush. Returns once the filesystem's clock has ticked, so that the next change gets another.
    fn trust_all(&mut self) {
        self.mirror.flushed = Some(SystemTime::now() + 2 * TIME_GRAIN);
        let tick = || {
            fs::write(self.directory.path().join("tick"), "x").unwrap();
            changed_at(&rustix::fs::stat(self.directory.path().join("tick")).unwrap())
        };
        let now = SystemTime::now();
        while tick() <= now {}
    }
}

/// Everything that a copy keeps, by path. Names of one file have the first of them.
fn describe(root: &Path) -> BTreeMap<PathBuf, String> {
    let mut paths = vec![root.to_owned()];
    let mut next = 0;
    while let Some(path) = paths.get(next).cloned() {
        if path.symlink_metadata().unwrap().is_dir() {
            paths.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
        }
        next += 1;
    }
    paths.sort();
    let mut first_names = HashMap::new();
    let describe = |path: &PathBuf| {
        let (found, name) = (path.symlink_metadata().unwrap(), path.strip_prefix(root).unwrap().to_owned());
        let content = found
            .is_file()
            .then(|| (wheelhouse_pki::sha256_hex(&fs::read(path).unwrap()), first_names.entry(found.ino()).or_insert(name.clone()).clone()));
        let mut note = [0; 512];
        let extended = rustix::fs::lgetxattr(path, "user.note", &mut note).map(|length| note[..length].to_vec()).ok();
        (name, format!("{:o} {:?} {content:?} {:?} {extended:?}", found.mode(), found.modified(), fs::read_link(path).ok()))
    };
    paths.iter().map(describe).collect()
}

/// Most changes fail, because their paths are drawn blindly.
fn change(root: &Path, dice: &mut StdRng) -> io::Result<()> {
    let mut draw = || (0..dice.random_range(1..=3)).fold(root.to_owned(), |path, _| path.join(["a", "b", "c"][dice.random_range(0..3)]));
    let (path, other) = (draw(), draw());
    let open = || File::options().write(true).create(true).truncate(false).custom_flags(OFlags::NOFOLLOW.bits().cast_signed()).open(&path);
    match dice.random_range(0..12) {
        0 | 1 => fs::create_dir(path),
        2..=4 => open()?.write_all_at(&vec![dice.random_range(0..3); dice.random_range(1..9000)], dice.random_range(0..600_000)),
        5 => open()?.set_len(dice.random_range(0..600_000)),
        6 => fs::rename(path, other),
        7 => fs::hard_link(path, other),
        8 => symlink(format!("missing-{}", dice.random_range(0..9)), path),
        9 => fs::remove_file(&path).or_else(|_| removal::permit(root, &path, Loss::Requested)?.run()),
        10 => fs::set_permissions(path, fs::Permissions::from_mode(0o700 | dice.random_range(0..0o100))),
        _ if dice.random_bool(0.5) => Ok(rustix::fs::removexattr(path, "user.note")?),
        _ => Ok(rustix::fs::setxattr(path, "user.note", &vec![dice.random(); dice.random_range(0..300)], rustix::fs::XattrFlags::empty())?),
    }
}

#[test]
fn mirror_equals_the_volume_after_any_changes_and_interrupted_passes() {
    for seed in wheelhouse_test_support::seeds(0..20) {
        let (mut pair, mut dice) = (Pair::new(), StdRng::seed_from_u64(seed));
        for round in 0..12 {
            for _ in 0..dice.random_range(0..25) {
                let _ = change(&pair.volume, &mut dice);
            }
            pair.trust_all();
            let checks = Cell::new(dice.random_range(0..30));
            let interrupt = || if checks.replace(checks.get() - 1) > 0 { Ok(()) } else { Err(ErrorKind::Interrupted.into()) };
            if pair.mirror.capture(SystemTime::now(), &interrupt).is_ok() {
                assert_eq!(describe(&pair.target), describe(&pair.volume), "seed {seed}, round {round}");
            }
        }
    }
}

#[test]
fn only_a_stamp_from_before_a_flush_is_trusted() {
    let mut pair = Pair::new();
    fs::write(pair.volume.join("rows"), "new").unwrap();
    // A write through `mmap` looks like this: the contents differ, and the volume's file has its old times.
    let is_read_again = |pair: &mut Pair| {
        pair.capture().unwrap();
        fs::write(pair.target.join("rows"), "old").unwrap();
        pair.capture().unwrap();
        fs::read(pair.target.join("rows")).unwrap() == b"new"
    };
    assert!(is_read_again(&mut pair));
    pair.mirror.flushed = Some(SystemTime::UNIX_EPOCH + Duration::from_secs(1));
    assert!(is_read_again(&mut pair));
    pair.trust_all();
    assert!(!is_read_again(&mut pair));
}

#[test]
fn only_an_empty_or_unchanged_volume_needs_no_pause() {
    let mut pair = Pair::new();
    let is_still = |pair: &mut Pair| pair.capture().map(|_| pair.mirror.is_still()).unwrap();
    assert!(is_still(&mut pair));
    fs::create_dir(pair.volume.join("a")).unwrap();
    fs::write(pair.volume.join("a/rows"), "one").unwrap();
    assert_eq!([(); 2].map(|()| is_still(&mut pair)), [false, false], "a write through `mmap` may have followed");
    pair.trust_all();
    assert_eq!([(); 2].map(|()| is_still(&mut pair)), [false, true]);
    fs::write(pair.volume.join("a/rows"), "two").unwrap();
    assert!(!is_still(&mut pair));
}

#[test]
fn file_that_is_cloned_in_ranges_gets_its_data_and_its_holes() {
    let pair = Pair::new();
    let size = (40 << 20) + 3;
    let [source, target] = ["source", "target"].map(|name| File::create_new(pair.volume.join(name)).unwrap());
    source.write_all_at(b"across", (16 << 20) - 3).and_then(|()| source.write_all_at(b"end", size - 3)).unwrap();
    target.write_all_at(b"old", 20 << 20).unwrap();
    let checks = Cell::new(0);
    let count = || {
        checks.set(checks.get() + 1);
        Ok(())
    };
    content::copy(&source, &target, size, &mut content::Buffers::new(true), &count).unwrap();
    assert!(fs::read(pair.volume.join("source")).unwrap() == fs::read(pair.volume.join("target")).unwrap());
    assert_eq!(checks.get(), 3);
}

#[test]
fn directory_that_becomes_a_link_during_the_walk_leads_nowhere() {
    for swapped_at in 0..8 {
        let mut pair = Pair::new();
        let (inner, outside) = (pair.volume.join("inner"), pair.directory.path().join("outside"));
        for (folder, content) in [(&inner, "own"), (&outside, "secret")] {
            fs::create_dir(folder).unwrap();
            ["one", "two"].iter().for_each(|name| fs::write(folder.join(name), content).unwrap());
        }
        let checks = Cell::new(0);
        let swap = || match checks.replace(checks.get() + 1) == swapped_at {
            true => fs::rename(&inner, pair.volume.join("moved")).and_then(|()| symlink(&outside, &inner)),
            false => Ok(()),
        };
        pair.mirror.approach(&swap).unwrap();
        let secret = wheelhouse_pki::sha256_hex(b"secret");
        assert!(describe(&pair.target).values().all(|entry| !entry.contains(&secret)), "{swapped_at}");
        pair.capture().unwrap();
        assert_eq!((describe(&pair.target), fs::read(outside.join("one")).unwrap()), (describe(&pair.volume), b"secret".into()));
    }
}

#[test]
fn write_by_a_process_that_was_not_paused_fails_the_capture() {
    for name in ["rows", "new"] {
        let mut pair = Pair::new();
        fs::write(pair.volume.join("rows"), "before").unwrap();
        let since = SystemTime::now();
        pair.trust_all();
        fs::write(pair.volume.join(name), "after").unwrap();
        assert!(Disturbed::is(&pair.mirror.capture(since, &|| Ok(())).unwrap_err()), "{name}");
    }
}

#[test]
fn huge_hole_takes_neither_time_nor_space() {
    let mut pair = Pair::new();
    File::create(pair.volume.join("sparse")).unwrap().write_all_at(b"end", 1 << 40).unwrap();
    assert_eq!(pair.capture().unwrap(), (1 << 40) + 3);
    assert!(pair.target.join("sparse").metadata().unwrap().blocks() < 1024);
}

#[test]
fn link_that_restic_would_garble_is_named() {
    let mut pair = Pair::new();
    fs::create_dir(pair.volume.join("a")).unwrap();
    symlink(OsStr::from_bytes(b"\xff"), pair.volume.join("a/link")).unwrap();
    assert_eq!(pair.capture().unwrap_err().to_string(), r#""/a/link": the link's target is not UTF-8, which restic would store wrongly"#);
}
