//! Images that tests make themselves: there is no registry.

use std::process::Command;

use serde_json::json;
use wheelhouse_node::image::{self, Content, File};

use crate::service::binary;

/// Debian's static busybox.
pub const BUSYBOX: &str = "wheelhouse.local/busybox:1";
/// The tests' own program, with busybox beside it.
pub const POD: &str = "wheelhouse.local/pod:1";

const PROGRAMS: &[&str] =
    &["sh", "sleep", "cat", "echo", "id", "env", "ls", "touch", "test", "true", "false", "kill", "stat", "dd", "head", "tail", "seq", "tar", "wc"];

pub fn busybox_files() -> Vec<File> {
    let program = ["/bin/busybox", "/usr/bin/busybox"].iter().find_map(|path| std::fs::read(path).ok()).expect("tools/setup installs busybox-static");
    let links = PROGRAMS.iter().map(|name| File { path: format!("bin/{name}"), mode: 0o777, content: Content::Link("busybox".into()) });
    [File { path: "bin/busybox".into(), mode: 0o755, content: Content::Bytes(program) }].into_iter().chain(links).collect()
}

pub fn busybox() -> Vec<u8> {
    image::archive(BUSYBOX, &busybox_files(), &json!({"Env": ["PATH=/bin"], "Cmd": ["/bin/sh"]}))
}

pub fn busybox_layer() -> Vec<u8> {
    image::tar(&busybox_files())
}

/// The program with the libraries that it is linked with.
pub fn pod() -> Vec<u8> {
    let program = binary("wheelhouse-pod");
    let linked = Command::new("ldd").arg(&program).output().expect("ldd runs");
    let text = String::from_utf8_lossy(&linked.stdout).into_owned();
    let libraries = text.split_whitespace().filter(|word| word.starts_with('/'));
    let read = |path: &str| Content::Bytes(std::fs::read(path).expect("a library that ldd names"));
    let mut files = busybox_files();
    files.extend(libraries.map(|path| File { path: path.trim_start_matches('/').to_owned(), mode: 0o755, content: read(path) }));
    files.push(File { path: "pod".into(), mode: 0o755, content: read(&program.display().to_string()) });
    image::archive(POD, &files, &json!({"Env": ["PATH=/bin"], "Entrypoint": ["/pod"]}))
}
