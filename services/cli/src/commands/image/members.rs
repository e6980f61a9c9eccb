//! The files inside a tar archive, read in place.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::{Component, Path, PathBuf};

use aws_lc_rs::digest::{Context, SHA256};
use flate2::bufread::MultiGzDecoder;
use serde_json::Value;

pub(super) const GZIP: &[u8] = b"\x1f\x8b";
pub(super) const ZSTD: &[u8] = b"\x28\xb5\x2f\xfd";

const BLOCK: u64 = 512;
/// Manifests and configurations are parsed in memory. containerd has the same limit.
const MAX_DOCUMENT: u64 = 20 << 20;
const BUFFER: usize = 256 << 10;

pub(super) struct Members<'a> {
    file: &'a File,
    /// The offset and size of each file.
    files: BTreeMap<PathBuf, (u64, u64)>,
    /// `docker save` stores a layer once, and links to it from other images.
    links: BTreeMap<PathBuf, PathBuf>,
    /// Where the last entry ends.
    pub end: u64,
}

impl<'a> Members<'a> {
    pub fn scan(mut file: &'a File) -> Result<Self, String> {
        let length = file.metadata().and_then(|metadata| file.rewind().map(|()| metadata.len())).map_err(|error| error.to_string())?;
        let mut members = Self { file, files: BTreeMap::new(), links: BTreeMap::new(), end: 0 };
        let mut archive = tar::Archive::new(file);
        for entry in archive.entries_with_seek().map_err(|error| error.to_string())? {
            let entry = entry.map_err(|_| match members.end {
                0 => "it is not a tar archive".to_owned(),
                end => format!("it is damaged or cut off after byte {end}"),
            })?;
            let path = clean(&entry.path().map_err(|error| error.to_string())?);
            let (offset, size) = (entry.raw_file_position(), entry.size());
            members.end = offset.saturating_add(size).checked_next_multiple_of(BLOCK).unwrap_or(u64::MAX);
            if members.end > length {
                return Err(format!("it is cut off inside {}", path.display()));
            }
            let kind = entry.header().entry_type();
            if kind.is_file() {
                members.files.insert(path, (offset, size));
            } else if let Some(target) = entry.link_name().ok().flatten().filter(|_| kind.is_symlink()) {
                members.links.insert(path.clone(), clean(&path.with_file_name("").join(target)));
            }
        }
        Ok(members)
    }

    pub fn has(&self, name: &str) -> bool {
        self.find(name).is_some()
    }

    pub fn json(&self, name: &str) -> Result<Value, String> {
        let reader = self.open(name)?;
        if reader.get_ref().limit() > MAX_DOCUMENT {
            return Err(format!("{name} is larger than {} MiB", MAX_DOCUMENT >> 20));
        }
        serde_json::from_reader(reader).map_err(|error| format!("{name} is not valid JSON: {error}"))
    }

    /// `sha256:…` of a file.
    pub fn digest(&self, name: &str) -> Result<String, String> {
        digest(self.open(name)?).map_err(|error| format!("cannot read {name}: {error}"))
    }

    /// The digest of a layer after its decompression. `None` for zstd, which only the node can check.
    pub fn layer_digest(&self, name: &str) -> Result<Option<String>, String> {
        let mut reader = self.open(name)?;
        let result = match reader.fill_buf() {
            Ok(start) if start.starts_with(ZSTD) => return Ok(None),
            Ok(start) if start.starts_with(GZIP) => digest(MultiGzDecoder::new(reader)),
            _ => digest(reader),
        };
        result.map(Some).map_err(|error| format!("{name} is damaged: {error}"))
    }

    fn find(&self, name: &str) -> Option<(u64, u64)> {
        let path = clean(Path::new(name));
        self.files.get(self.links.get(&path).unwrap_or(&path)).copied()
    }

    fn open(&self, name: &str) -> Result<BufReader<io::Take<&'a File>>, String> {
        let ((offset, size), mut file) = (self.find(name).ok_or_else(|| format!("{name} is missing"))?, self.file);
        file.seek(SeekFrom::Start(offset)).map_err(|error| error.to_string())?;
        Ok(BufReader::with_capacity(BUFFER, file.take(size)))
    }
}

fn digest(mut reader: impl Read) -> io::Result<String> {
    let (mut context, mut buffer) = (Context::new(&SHA256), vec![0; BUFFER]);
    loop {
        match reader.read(&mut buffer)? {
            0 => return Ok(format!("sha256:{}", hex::encode(context.finish()))),
            length => context.update(&buffer[..length]),
        }
    }
}

/// Resolves `.` and `..`.
fn clean(path: &Path) -> PathBuf {
    let mut cleaned = PathBuf::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => cleaned.push(name),
            Component::ParentDir => drop(cleaned.pop()),
            _ => {}
        }
    }
    cleaned
}
