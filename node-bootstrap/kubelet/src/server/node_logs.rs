//! `/logs/`: the files of the node's log directory, and queries for the logs of its services.

use std::fs::File;
use std::io;
use std::path::Path;

use bytes::{Bytes, BytesMut};
use http::header::CONTENT_TYPE;
use http::{HeaderValue, StatusCode};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use rustix::fs::{Mode, OFlags, ResolveFlags};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::sync::mpsc;

use super::answer::{self, Answer};
use super::log_query::{self, LogQuery};
use super::query::Query;
use super::{State, journal};

const CHUNK: usize = 64 << 10;
/// Encoding everything else makes a file name safe both in a URL and in HTML.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// Takes the chunks of a response.
pub(super) type Sink = mpsc::Sender<io::Result<Bytes>>;

pub(super) enum Entry {
    File(File),
    Listing(String),
}

pub(super) fn serve(state: &State, path: &str, query: &Query) -> Answer {
    let is_enabled = state.config.containers.enable_system_log_query;
    if !is_enabled && query.text("query").is_some() {
        let message = "log queries are off; join the node with --enable-system-log-query, or request a file below /logs/\n";
        return answer::text(StatusCode::NOT_IMPLEMENTED, message);
    }
    let root = state.config.log_root();
    let path = match if is_enabled { log_query::parse(query) } else { Ok(LogQuery::None) } {
        Ok(LogQuery::None) => percent_decode_str(path).decode_utf8_lossy().into_owned(),
        Ok(LogQuery::File(path)) => path,
        Ok(LogQuery::Services(services, options)) => return stream(state, |sink| journal::send(root.to_owned(), services, options, sink)),
        Err((status, message)) => return answer::text(status, message + "\n"),
    };
    match open(root, &path) {
        Ok(Entry::File(file)) => stream(state, |sink| async move { copy(tokio::fs::File::from(file), &sink).await }),
        Ok(Entry::Listing(page)) => {
            let mut answer = answer::text(StatusCode::OK, page);
            answer.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8"));
            answer
        }
        Err(_) => answer::text(StatusCode::NOT_FOUND, "404 page not found\n"),
    }
}

/// Follows links only within `root`: pods that mount the log directory can create links in it.
pub(super) fn open(root: &Path, path: &str) -> io::Result<Entry> {
    let resolved = root.join(path).canonicalize()?;
    if !resolved.starts_with(root.canonicalize()?) {
        return Err(io::ErrorKind::NotFound.into());
    }
    let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let file = File::from(rustix::fs::openat2(rustix::fs::CWD, &resolved, flags, Mode::empty(), ResolveFlags::NO_SYMLINKS)?);
    if file.metadata()?.is_file() {
        return Ok(Entry::File(file));
    }
    let mut links = Vec::new();
    for entry in rustix::fs::Dir::new(file)? {
        let entry = entry?;
        let name = utf8_percent_encode(&entry.file_name().to_string_lossy(), ENCODED).to_string();
        let slash = if entry.file_type() == rustix::fs::FileType::Directory { "/" } else { "" };
        if name != "." && name != ".." {
            links.push(format!("<a href=\"{name}{slash}\">{name}{slash}</a>\n"));
        }
    }
    links.sort();
    Ok(Entry::Listing(format!("<pre>\n{}</pre>\n", links.concat())))
}

fn stream<F: Future<Output = ()> + Send + 'static>(state: &State, send: impl FnOnce(Sink) -> F) -> Answer {
    let (sink, receiver) = mpsc::channel(1);
    state.tasks.spawn("node log", send(sink));
    answer::pieces(receiver)
}

/// Ends with the source, or when the client is gone.
pub(super) async fn copy(mut source: impl AsyncRead + Unpin, sink: &Sink) {
    loop {
        let mut chunk = BytesMut::with_capacity(CHUNK);
        let read = source.read_buf(&mut chunk).await;
        if matches!(read, Ok(0)) || sink.send(read.map(|_| chunk.freeze())).await.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_within_the_log_directory_are_served() {
        let parent = tempfile::tempdir().unwrap();
        let root = parent.path().join("log");
        std::fs::create_dir(&root).unwrap();
        std::fs::write(root.join("<a>"), "").unwrap();
        std::fs::write(parent.path().join("outside"), "").unwrap();
        std::os::unix::fs::symlink("../outside", root.join("link")).unwrap();
        assert!(matches!(open(&root, "<a>"), Ok(Entry::File(_))));
        assert!(matches!(open(&root, ""), Ok(Entry::Listing(page)) if page.contains(">%3Ca%3E<")));
        assert!(open(&root, "link").is_err() && open(&root, "../outside").is_err());
    }
}
