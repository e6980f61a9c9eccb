//! A `local` PersistentVolume whose path is a block device and whose volume mode is `Filesystem`.
//!
//! Each pod mounts the device in its own folder. The kernel shares one filesystem between these mounts, so nothing has to count the pods.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use k8s_openapi::api::core::v1::PersistentVolume;

use super::claims;
use crate::spec::meta;

/// Below a pod's folder.
pub const MOUNT_POINTS: &str = "volumes/kubernetes.io~local-volume";

const DEFAULT_TYPE: &str = "ext4";
const BLKID_FOUND_NOTHING: i32 = 2;
const FSCK_LEFT_ERRORS: i32 = 4;

pub struct LocalDevice {
    path: PathBuf,
    fs_type: String,
    options: Vec<String>,
    /// Where the pod has it.
    pub place: PathBuf,
}

impl LocalDevice {
    /// `None` for any other volume.
    pub fn of(volume: &PersistentVolume, pod_folder: &Path) -> Option<Self> {
        let spec = volume.spec.as_ref().filter(|_| !claims::is_block(volume))?;
        let local = spec.local.as_ref().filter(|local| fs::metadata(&local.path).is_ok_and(|found| found.file_type().is_block_device()))?;
        Some(Self {
            path: local.path.clone().into(),
            fs_type: local.fs_type.clone().filter(|name| !name.is_empty()).unwrap_or_else(|| DEFAULT_TYPE.to_owned()),
            options: spec.mount_options.clone().unwrap_or_default(),
            place: pod_folder.join(MOUNT_POINTS).join(meta(&volume.metadata.name)),
        })
    }

    /// Formats the device if it is blank, unless the claim is read-only. The runtime enforces that for each container.
    pub async fn mount(self, read_only: bool) -> io::Result<()> {
        tokio::task::spawn_blocking(move || {
            let mut device = File::open(&self.path)?;
            // Two pods that start together must not both find it blank.
            device.lock()?;
            // blkid reports an unreadable device as it does a blank one.
            device.read_exact(&mut [0])?;
            self.ensure_filesystem(read_only)?;
            fs::create_dir_all(&self.place)?;
            let options = self.options.iter().flat_map(|option| ["-o", option]);
            succeed(Command::new("mount").args(["-t", &self.fs_type]).args(options).arg("--").args([&self.path, &self.place]))
        })
        .await?
    }

    fn ensure_filesystem(&self, read_only: bool) -> io::Result<()> {
        if !self.fs_type.chars().all(|letter| letter.is_ascii_alphanumeric()) {
            return Err(io::Error::other(format!("fsType {:?} is not the name of a filesystem", self.fs_type)));
        }
        let probed = run(Command::new("blkid").args(["--probe", "--"]).arg(&self.path))?;
        match probed.status.code() {
            Some(0) if read_only => Ok(()),
            // Whatever else fsck says, such as that the device is mounted, is left to the mount.
            Some(0) => match run(Command::new("fsck").arg("-a").arg(&self.path)) {
                Ok(checked) if checked.status.code() == Some(FSCK_LEFT_ERRORS) => Err(failure("fsck", &checked)),
                _ => Ok(()),
            },
            Some(BLKID_FOUND_NOTHING) if read_only => {
                Err(io::Error::other(format!("{} has no filesystem, and a read-only claim does not format it", self.path.display())))
            }
            Some(BLKID_FOUND_NOTHING) => {
                // No blocks are reserved for root.
                let flags: &[&str] = if self.fs_type.starts_with("ext") { &["-m0"] } else { &[] };
                succeed(Command::new(format!("mkfs.{}", self.fs_type)).args(flags).arg("--").arg(&self.path))
            }
            _ => Err(failure("blkid", &probed)),
        }
    }
}

fn run(command: &mut Command) -> io::Result<Output> {
    command.output().map_err(|error| io::Error::other(format!("cannot run {}: {error}", command.get_program().display())))
}

fn succeed(command: &mut Command) -> io::Result<()> {
    let ran = run(command)?;
    if ran.status.success() { Ok(()) } else { Err(failure(&command.get_program().to_string_lossy(), &ran)) }
}

fn failure(program: &str, ran: &Output) -> io::Error {
    io::Error::other(format!("{program} failed: {}", String::from_utf8_lossy(&[&ran.stderr[..], &ran.stdout].concat()).trim()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use super::*;

    /// The programs take a file for a device.
    fn blank(folder: &Path, fs_type: &str) -> (LocalDevice, File) {
        let path = folder.join("disk");
        let file = File::create(&path).unwrap();
        file.set_len(4 << 20).unwrap();
        (LocalDevice { path, fs_type: fs_type.to_owned(), options: Vec::new(), place: PathBuf::new() }, file)
    }

    fn identity(device: &LocalDevice) -> String {
        String::from_utf8(run(Command::new("blkid").arg("--probe").arg(&device.path)).unwrap().stdout).unwrap()
    }

    #[test]
    fn a_blank_device_is_formatted_once_and_only_for_a_writer() {
        let folder = tempfile::tempdir().unwrap();
        let (device, _) = blank(folder.path(), DEFAULT_TYPE);
        assert!(device.ensure_filesystem(true).unwrap_err().to_string().contains("has no filesystem"));
        assert_eq!(identity(&device), "");
        device.ensure_filesystem(false).unwrap();
        let formatted = identity(&device);
        assert!(formatted.contains(r#" TYPE="ext4""#), "{formatted}");
        LocalDevice { fs_type: "ext3".into(), path: device.path.clone(), options: Vec::new(), place: PathBuf::new() }
            .ensure_filesystem(false)
            .unwrap();
        assert_eq!(identity(&device), formatted, "another fsType does not replace the filesystem");
    }

    #[test]
    fn a_device_with_a_partition_table_is_not_formatted() {
        let folder = tempfile::tempdir().unwrap();
        let (device, file) = blank(folder.path(), DEFAULT_TYPE);
        // An MBR with one Linux partition of 2,048 sectors at sector 2,048.
        file.write_all_at(&[0, 0, 0, 0, 0x83, 0, 0, 0, 0, 8, 0, 0, 0, 8, 0, 0], 446).unwrap();
        file.write_all_at(&[0x55, 0xaa], 510).unwrap();
        let before = fs::read(&device.path).unwrap();
        device.ensure_filesystem(false).unwrap();
        assert!(fs::read(&device.path).unwrap() == before);
    }

    #[test]
    fn an_unknown_type_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let refusal = |fs_type| blank(folder.path(), fs_type).0.ensure_filesystem(false).unwrap_err().to_string();
        assert_eq!(refusal("x/../sh"), r#"fsType "x/../sh" is not the name of a filesystem"#);
        assert!(refusal("nofs").starts_with("cannot run mkfs.nofs: "));
    }
}
