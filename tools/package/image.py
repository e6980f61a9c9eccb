"""An OCI image of the control plane's programs and this machine's C and C++ libraries, built without a container engine."""

import gzip
import hashlib
import json
import re
from pathlib import Path

from .archive import Entry, tar
from .release import Release, output

# Nodes need the machine itself, so their programs are not in the image.
PROGRAMS = ("wheelhouse", "wheelhouse-host", "wheelhouse-endpoint", "wheelhouse-api")
LIBRARY_PACKAGES = ("libc6", "libgcc-s1", "libstdc++6")
REPOSITORY = "wheelhouse.local/wheelhouse"
USER = 65532
DATA = "/var/lib/wheelhouse"


def root_filesystem(release: Release, licenses: bytes) -> dict[str, Entry]:
    entries = {
        "etc/passwd": Entry(f"root:x:0:0::/root:\nwheelhouse:x:{USER}:{USER}::{DATA}:\n".encode()),
        "etc/group": Entry(f"root:x:0:\nwheelhouse:x:{USER}:\n".encode()),
        "etc/nsswitch.conf": Entry(b"hosts: files dns\n"),
        "tmp": Entry(None, 0o1777),
        "usr/share/doc/wheelhouse/copyright": Entry(licenses),
        DATA[1:]: Entry(None, 0o700, USER),
    }
    for name in PROGRAMS:
        entries[f"usr/bin/{name}"] = Entry((release.binaries / name).read_bytes(), 0o755)
        for library in re.findall(r"(/\S+) \(0x", output("ldd", release.binaries / name)):
            entries[library[1:]] = Entry(Path(library).read_bytes(), 0o755)
    for package in LIBRARY_PACKAGES:
        entries[f"usr/share/doc/{package}/copyright"] = Entry(Path(f"/usr/share/doc/{package}/copyright").read_bytes())
    return entries


def digest(blob: bytes) -> str:
    return "sha256:" + hashlib.sha256(blob).hexdigest()


def blob_path(blob: bytes) -> str:
    return "blobs/" + digest(blob).replace(":", "/")


def descriptor(kind: str, blob: bytes) -> dict[str, object]:
    return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": digest(blob), "size": len(blob)}


def encode(document: object) -> bytes:
    return json.dumps(document).encode()


def build(release: Release, licenses: bytes) -> bytes:
    """An OCI image layout as a tar archive."""
    files = tar(root_filesystem(release, licenses), release.epoch)
    layer = gzip.compress(files, release.gzip_level, mtime=0)
    process = {
        "User": f"{USER}:{USER}",
        "Env": ["PATH=/usr/bin", f"HOME={DATA}"],
        "Cmd": ["wheelhouse", "up", "--data-dir", f"{DATA}/up"],
        "WorkingDir": DATA,
        "Labels": {"org.opencontainers.image.version": release.version, "org.opencontainers.image.revision": release.commit},
    }
    platform = {"architecture": release.architecture, "os": "linux"}
    config = encode({**platform, "config": process, "rootfs": {"type": "layers", "diff_ids": [digest(files)]}})
    parts = {"config": descriptor("config.v1+json", config), "layers": [descriptor("layer.v1.tar+gzip", layer)]}
    manifest = encode({"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", **parts})
    names = {tag: f"{REPOSITORY}:{tag}" for tag in release.tags()}
    annotations = [{"io.containerd.image.name": name, "org.opencontainers.image.ref.name": tag} for tag, name in names.items()]
    entry = {**descriptor("manifest.v1+json", manifest), "platform": platform}
    index = {"schemaVersion": 2, "manifests": [{**entry, "annotations": each} for each in annotations]}
    layout = {blob_path(blob): Entry(blob) for blob in (layer, config, manifest)}
    layout["oci-layout"] = Entry(encode({"imageLayoutVersion": "1.0.0"}))
    layout["index.json"] = Entry(encode(index))
    # `docker load` reads this file instead of the index.
    layout["manifest.json"] = Entry(encode([{"Config": blob_path(config), "RepoTags": list(names.values()), "Layers": [blob_path(layer)]}]))
    return tar(layout, release.epoch)
