//! Faults of disks and of a bucket that is a folder, through a preloaded library (`storage.c`).
//!
//! Device-mapper's delay target would need a kernel module, and a hung device cannot be cleaned up after a test is killed.

use std::fs;
use std::path::Path;

use tempfile::TempDir;

use crate::Process;

#[derive(Clone, Copy, Debug)]
pub enum StorageFault {
    /// No sync of the process returns.
    HungDisk(Process),
    /// Each takes 150 ms.
    SlowDisk(Process),
    /// Each upload takes 250 ms.
    ThrottledBucket,
    /// Each upload fails, as with S3's `SlowDown`.
    RefusingBucket,
}

/// Dropping it heals every fault.
pub struct Storage(TempDir);

impl Storage {
    /// Compiles the library, for a service whose bucket is this folder.
    pub fn new(bucket: &Path) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let path = |name: &str| folder.path().join(name).display().to_string();
        fs::create_dir(path("faults")).expect("the folder of faults is created");
        fs::write(path("requests"), "").expect("the counter is created");
        fs::write(path("storage.c"), include_str!("storage.c")).expect("the source is written");
        let [own, bucket] = [("FOLDER", folder.path()), ("BUCKET", bucket)].map(|(name, path)| format!("-D{name}=\"{}\"", path.display()));
        super::run("cc", &["-shared", "-fPIC", &own, &bucket, "-o", &path("storage.so"), &path("storage.c"), "-ldl"]);
        Self(folder)
    }

    /// The variable that a process must start with.
    pub fn environment(&self) -> (&'static str, String) {
        ("LD_PRELOAD", self.0.path().join("storage.so").display().to_string())
    }

    pub fn cause(&self, fault: StorageFault) {
        let name = match fault {
            StorageFault::HungDisk(process) => format!("hung-{}", process.id()),
            StorageFault::SlowDisk(process) => format!("slow-{}", process.id()),
            StorageFault::ThrottledBucket => "throttled-0".to_owned(),
            StorageFault::RefusingBucket => "refusing-0".to_owned(),
        };
        fs::write(self.0.path().join("faults").join(name), "").expect("the fault's file is written");
    }

    pub fn heal(&self) {
        for fault in fs::read_dir(self.0.path().join("faults")).expect("the folder of faults").flatten() {
            fs::remove_file(fault.path()).expect("the fault's file is removed");
        }
    }

    /// Files of the bucket that were opened or deleted, and folders that were listed, by all processes so far.
    pub fn bucket_requests(&self) -> u64 {
        fs::metadata(self.0.path().join("requests")).expect("the counter").len()
    }
}
