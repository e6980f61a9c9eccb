//! Archives in the layouts of Docker, Podman and skopeo, whole and damaged.

use std::io::Write;

use aws_lc_rs::digest::{SHA256, digest};
use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};

use super::archive::Archive;

const LAYER: &[u8] = b"the content of a layer";

type Files = Vec<(String, Vec<u8>)>;

fn sha256(bytes: &[u8]) -> String {
    digest(&SHA256, bytes).as_ref().iter().fold("sha256:".to_owned(), |text, byte| text + &format!("{byte:02x}"))
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

fn config(os: &str, architecture: &str) -> Vec<u8> {
    json!({"os": os, "architecture": architecture, "rootfs": {"diff_ids": [sha256(LAYER)]}}).to_string().into()
}

/// A content that starts with `->` makes a symbolic link.
fn tar(files: &Files) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    for (name, content) in files {
        let mut header = tar::Header::new_gnu();
        if let Some(target) = content.strip_prefix(b"->") {
            header.set_entry_type(tar::EntryType::Symlink);
            header.set_size(0);
            builder.append_link(&mut header, name, str::from_utf8(target).unwrap()).unwrap();
        } else {
            header.set_size(content.len() as u64);
            builder.append_data(&mut header, name, &content[..]).unwrap();
        }
    }
    builder.into_inner().unwrap()
}

fn docker(tags: Value, layer: &[u8]) -> Vec<u8> {
    let table = json!([{"Config": "c.json", "RepoTags": tags, "Layers": ["a/layer.tar"]}]).to_string();
    let files = [("./b.tar", layer), ("a/layer.tar", b"->../b.tar"), ("c.json", &config("linux", "amd64")), ("manifest.json", table.as_bytes())];
    tar(&files.map(|(name, content)| (name.to_owned(), content.to_vec())).to_vec())
}

fn blob(files: &mut Files, content: impl Into<Vec<u8>>) -> Value {
    let content = content.into();
    let descriptor = json!({"digest": sha256(&content), "size": content.len()});
    files.push((format!("blobs/{}", sha256(&content).replace(':', "/")), content));
    descriptor
}

/// An index for two architectures, an attestation, and a platform that was not saved.
fn oci(annotations: Value) -> Vec<u8> {
    let mut files = vec![("oci-layout".to_owned(), br#"{"imageLayoutVersion": "1.0.0"}"#.to_vec())];
    let layer = blob(&mut files, LAYER);
    let mut manifests = vec![json!({"digest": sha256(b"absent")})];
    for (os, architecture) in [("linux", "amd64"), ("linux", "arm64"), ("unknown", "unknown")] {
        let manifest = json!({"config": blob(&mut files, config(os, architecture)), "layers": [layer]});
        manifests.push(blob(&mut files, manifest.to_string()));
    }
    let mut index = blob(&mut files, json!({"manifests": manifests}).to_string());
    index["annotations"] = annotations;
    files.push(("index.json".to_owned(), json!({"manifests": [index]}).to_string().into()));
    tar(&files)
}

fn read(bytes: &[u8], rename: Option<&str>) -> Result<Archive, String> {
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(bytes).unwrap();
    Archive::read(file, rename)
}

fn names(bytes: &[u8], rename: Option<&str>) -> Vec<String> {
    read(bytes, rename).unwrap().images.into_iter().map(|image| image.name).collect()
}

#[test]
fn every_layout_gives_full_names_and_an_id_for_each_architecture() {
    let saved = docker(json!(["shop:1", "localhost/shop"]), LAYER);
    for bytes in [&saved, &gzip(&saved), &docker(json!(["shop:1", "localhost/shop"]), &gzip(LAYER))] {
        assert_eq!(names(bytes, None), ["docker.io/library/shop:1", "localhost/shop:latest"]);
    }
    let by_docker = oci(json!({"io.containerd.image.name": "docker.io/team/shop:1", "org.opencontainers.image.ref.name": "1"}));
    assert_eq!(names(&by_docker, None), ["docker.io/team/shop:1"]);
    assert_eq!(names(&oci(json!({"org.opencontainers.image.ref.name": "shop:1"})), None), ["docker.io/library/shop:1"]);
    let ids = ["amd64", "arm64"].map(|architecture| (architecture.to_owned(), sha256(&config("linux", architecture))));
    assert_eq!(read(&by_docker, None).unwrap().images[0].ids, ids.into());
}

#[test]
fn the_parts_of_a_renamed_archive_are_an_archive_with_that_name() {
    for bytes in [docker(Value::Null, LAYER), docker(json!(["a:1", "a:2"]), LAYER), oci(json!({"org.opencontainers.image.ref.name": "1"}))] {
        let archive = read(&bytes, Some("example.com/shop:2")).unwrap();
        for limit in [100, 512, 1 << 20] {
            let sent: Vec<u8> = (0..archive.size()).step_by(limit).flat_map(|offset| archive.part(offset, limit).unwrap()).collect();
            assert_eq!((sent.len() as u64, names(&sent, None)), (archive.size(), vec!["example.com/shop:2".to_owned()]));
        }
    }
}

#[test]
fn a_broken_file_is_refused_with_the_cause() {
    let (saved, layout) = (docker(json!(["shop:1"]), LAYER), oci(json!({"io.containerd.image.name": "shop:1"})));
    let mut flipped = layout.clone();
    flipped[layout.windows(LAYER.len()).position(|window| window == LAYER).unwrap()] ^= 1;
    for (bytes, cause) in [
        (Vec::new(), "it is empty"),
        (b"FROM scratch\n".to_vec(), "it is not a tar archive"),
        (saved[..520].to_vec(), "it is cut off inside b.tar"),
        (saved[..1100].to_vec(), "it is damaged or cut off after byte 1024"),
        (gzip(&saved)[..100].to_vec(), "it is damaged or cut off: "),
        (tar(&vec![("bin/sh".to_owned(), Vec::new())]), "not `docker export`"),
        (docker(json!(["shop:1"]), b"another layer"), "a/layer.tar is damaged: its digest is wrong"),
        (flipped, "is damaged: its digest is wrong"),
        (docker(Value::Null, LAYER), "give it one with --name"),
        (docker(json!(["Shop:1"]), LAYER), "\"Shop:1\" is not an image name"),
    ] {
        let error = read(&bytes, None).err().unwrap();
        assert!(error.contains(cause), "{error:?} lacks {cause:?}");
    }
}
