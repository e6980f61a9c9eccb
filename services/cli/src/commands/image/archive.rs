//! An image archive as nodes get it: an uncompressed tar file with a checked table of contents at its end.

use std::fs::File;
use std::io::{self, BufReader, IsTerminal, Read, Seek};
use std::os::fd::AsFd;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::Command;

use flate2::bufread::MultiGzDecoder;

use super::contents::{self, Contents, Image};
use super::members::{GZIP, Members, ZSTD};
use crate::error::CliError;
use crate::output::Progress;

/// The first bytes of other compressed formats, and the programs that read them. Whoever compressed a file has its program.
const PROGRAMS: [(&[u8], &str); 3] = [(ZSTD, "zstd"), (b"\xfd7zXZ\0", "xz"), (b"BZh", "bzip2")];

pub(super) struct Archive {
    pub images: Vec<Image>,
    file: File,
    /// The bytes of `file` that are sent.
    length: u64,
    /// Follows them. Of two entries with one name, containerd uses the later.
    trailer: Vec<u8>,
}

impl Archive {
    /// `-` is standard input. A pipe or a compressed file is copied to a temporary file.
    pub fn open(path: &Path, rename: Option<&str>) -> Result<Self, CliError> {
        let is_stdin = path == Path::new("-");
        if is_stdin && io::stdin().is_terminal() {
            return Err(CliError::Usage(
                "standard input is a terminal; pipe an archive in, as in `docker save shop:1 | wheelhouse image load …`".into(),
            ));
        }
        let source = if is_stdin { "standard input".to_owned() } else { path.display().to_string() };
        let input = if is_stdin { io::stdin().as_fd().try_clone_to_owned().map(File::from) } else { File::open(path) };
        let input = input.map_err(|error| match error.kind() {
            io::ErrorKind::NotFound if source.contains(':') => CliError::Failed(format!(
                "there is no file {source}; for an image of that name, pipe `docker save {source}` into this command with - as the file"
            )),
            _ => CliError::File { path: source.clone(), source: error },
        })?;
        let mut progress = Progress::default();
        progress.say(&format!("Reading {source}"));
        let archive = Self::read(input, rename).map_err(|reason| CliError::Failed(format!("cannot load {source}: {reason}")));
        progress.finish(archive.is_ok());
        archive
    }

    pub(super) fn read(input: File, rename: Option<&str>) -> Result<Self, String> {
        let kind = input.metadata().map_err(|error| error.to_string())?;
        if kind.is_dir() {
            return Err("it is a directory; for an OCI layout, pipe `tar -cC DIRECTORY .` into this command with - as the file".to_owned());
        }
        let file = decompressed(if kind.is_file() { input } else { temporary(input)? })?;
        if file.metadata().is_ok_and(|metadata| metadata.len() == 0) {
            return Err("it is empty".to_owned());
        }
        let members = Members::scan(&file)?;
        let Contents { images, table: (name, table) } = contents::read(&members, rename)?;
        let (length, trailer) = (members.end, entry(name, table.to_string().as_bytes()).map_err(|error| error.to_string())?);
        Ok(Self { images, file, length, trailer })
    }

    pub fn size(&self) -> u64 {
        self.length + self.trailer.len() as u64
    }

    /// Up to `limit` bytes from `offset`.
    pub fn part(&self, offset: u64, limit: usize) -> io::Result<Vec<u8>> {
        let at_most = |bytes: u64, limit: usize| usize::try_from(bytes).map_or(limit, |bytes| bytes.min(limit));
        let mut part = vec![0; at_most(self.length.saturating_sub(offset), limit)];
        self.file.read_exact_at(&mut part, offset)?;
        let rest = &self.trailer[at_most(offset.saturating_sub(self.length), self.trailer.len())..];
        part.extend_from_slice(&rest[..rest.len().min(limit - part.len())]);
        Ok(part)
    }
}

/// A tar archive of one file.
fn entry(name: &str, content: &[u8]) -> io::Result<Vec<u8>> {
    let (mut builder, mut header) = (tar::Builder::new(Vec::new()), tar::Header::new_ustar());
    header.set_size(content.len() as u64);
    header.set_mode(0o644);
    builder.append_data(&mut header, name, content)?;
    builder.into_inner()
}

fn decompressed(mut file: File) -> Result<File, String> {
    let mut start = [0; 6];
    file.read_at(&mut start, 0).and_then(|_| file.rewind()).map_err(|error| error.to_string())?;
    if start.starts_with(GZIP) {
        return temporary(MultiGzDecoder::new(BufReader::new(file)));
    }
    let Some((_, program)) = PROGRAMS.into_iter().find(|(magic, _)| start.starts_with(magic)) else { return Ok(file) };
    let target = temporary(io::empty())?;
    let ended = target.try_clone().and_then(|target| Command::new(program).arg("-dc").stdin(file).stdout(target).output());
    let ended = ended.map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => format!("it is compressed with {program}; install that program"),
        _ => format!("it is compressed with {program}, which cannot be run: {error}"),
    })?;
    let errors = String::from_utf8_lossy(&ended.stderr);
    let cause = errors.lines().map(str::trim).find(|line| !line.is_empty()).unwrap_or_default();
    if ended.status.success() { Ok(target) } else { Err(format!("it is damaged or cut off, or TMPDIR is full: {cause}")) }
}

/// A file without a name, so that nothing is left after Ctrl-C.
fn temporary(mut content: impl Read) -> Result<File, String> {
    let no_room = |error| format!("cannot copy it to {}: {error}; set TMPDIR to another directory", std::env::temp_dir().display());
    let mut file = tempfile::tempfile().map_err(no_room)?;
    match io::copy(&mut content, &mut file) {
        Ok(_) => Ok(file),
        Err(error) if matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) => Err(no_room(error)),
        Err(error) => Err(format!("it is damaged or cut off: {error}")),
    }
}
