"""The Debian packages. `wheelhouse` contains everything, so that one file is enough for a first pod; `wheelhouse-node` is for worker machines."""

import gzip
import hashlib
import os
import subprocess
import tempfile
from email.utils import formatdate
from pathlib import Path

from .archive import Entry
from .release import CHECKOUT, HERE, PROGRAMS, Release, output

# The programs that a node starts. procps has kill(1).
NODE_DEPENDENCIES = "containerd | containerd.io, runc, nftables, iproute2, conntrack, iputils-arping, procps, mount, kmod, ca-certificates"

FIELDS = {
    "wheelhouse": {
        # The client of the backup bucket does not start without the system's CAs.
        "Depends": "passwd, ca-certificates",
        "Recommends": f"{NODE_DEPENDENCIES}, restic (>= 0.14)",
        "Suggests": "jq, libvirt-clients, qemu-utils, genisoimage, nfs-common, wireguard-tools",
        "Provides": "wheelhouse-node",
        "Conflicts": "wheelhouse-node",
        "Replaces": "wheelhouse-node",
        "Description": "Kubernetes control planes as a service\n Contains the command line, host, endpoint, tenant API and node agent.",
    },
    "wheelhouse-node": {
        "Depends": NODE_DEPENDENCIES,
        # For `nfs` volumes. It starts rpcbind, which not every node should have to run.
        "Recommends": "nfs-common, restic (>= 0.14)",
        # It recommends a kernel, which apt would install with it.
        "Suggests": "wireguard-tools",
        "Replaces": "wheelhouse",
        "Description": "node agent for Wheelhouse clusters\n One program provides the kubelet, kube-proxy, CNI plugin and cluster DNS.",
    },
}

COMPLETIONS = {"bash": "bash-completion/completions/{}", "zsh": "zsh/vendor-completions/_{}", "fish": "fish/vendor_completions.d/{}.fish"}


def program_files(program: Path) -> dict[str, Entry]:
    name = program.name
    files = {f"usr/bin/{name}": Entry(program.read_bytes(), 0o755)}
    files[f"usr/share/man/man1/{name}.1.gz"] = Entry(gzip.compress(subprocess.check_output([program, "manual", "man"]), mtime=0))
    for shell, path in COMPLETIONS.items():
        files[f"usr/share/{path.format(name)}"] = Entry(subprocess.check_output([program, "completion", shell]))
    unit = HERE / "systemd" / f"{name}.service"
    if unit.exists():
        role = name.partition("-")[2] or "up"
        files[f"lib/systemd/system/{unit.name}"] = Entry(unit.read_bytes())
        # These files may hold the invitation code. systemd reads them as root.
        files[f"etc/wheelhouse/{role}.env"] = Entry((HERE / "etc" / f"{role}.env").read_bytes(), 0o600)
    return files


def service_files() -> dict[str, Entry]:
    shared = [file for folder in ("balancers", "monitoring") for file in (HERE / folder).iterdir()]
    files = {f"usr/share/wheelhouse/{file.relative_to(HERE)}": Entry(file.read_bytes()) for file in shared}
    files |= {f"usr/share/wheelhouse/drivers/{file.name}": Entry(file.read_bytes(), 0o755) for file in (HERE / "drivers").iterdir()}
    files["lib/systemd/system/wheelhouse-driver@.service"] = Entry((HERE / "systemd/wheelhouse-driver@.service").read_bytes())
    files["usr/share/wheelhouse/images/demo.tar"] = Entry(subprocess.check_output([CHECKOUT / "tools/demo-image", "wheelhouse.local/demo:1"]))
    files["usr/share/doc/wheelhouse/copyright.busybox"] = Entry(Path("/usr/share/doc/busybox-static/copyright").read_bytes())
    for page in output("git", "ls-files", ":(glob)*.md", "docs", "terraform/README.md").splitlines():
        files[f"usr/share/doc/wheelhouse/{page}"] = Entry((CHECKOUT / page).read_bytes())
    return files


def library_dependencies(programs: list[Path]) -> str:
    with tempfile.TemporaryDirectory() as folder:
        # dpkg-shlibdeps runs only in a source package.
        Path(folder, "debian").mkdir()
        Path(folder, "debian/control").touch()
        Path(folder, "debian/tmp/DEBIAN").mkdir(parents=True)
        links = [Path(folder, "debian/tmp", program.name) for program in programs]
        for link, program in zip(links, programs, strict=True):
            link.symlink_to(program)
        return output("dpkg-shlibdeps", "-O", *links, cwd=Path(folder)).removeprefix("shlibs:Depends=")


def control_files(fields: dict[str, str], files: dict[str, Entry]) -> dict[str, Entry]:
    contents = {path: entry.content or b"" for path, entry in sorted(files.items())}
    fields = fields | {"Installed-Size": str(sum(len(content) // 1024 + 1 for content in contents.values()))}
    generated = {
        "control": "".join(f"{key}: {value}\n" for key, value in fields.items()),
        "conffiles": "".join(f"/{path}\n" for path in contents if path.startswith("etc/")),
        "md5sums": "".join(f"{hashlib.md5(content).hexdigest()}  {path}\n" for path, content in contents.items() if not path.startswith("etc/")),
    }
    scripts = {f"DEBIAN/{script.name}": Entry(script.read_bytes(), 0o755) for script in (HERE / "debian").iterdir()}
    return scripts | {f"DEBIAN/{name}": Entry(content.encode()) for name, content in generated.items()}


def build(release: Release, name: str, licenses: bytes, target: Path) -> None:
    programs = [release.binaries / program for program in (PROGRAMS if name == "wheelhouse" else [name])]
    files = service_files() if name == "wheelhouse" else {}
    for program in programs:
        files |= program_files(program)
    if name == "wheelhouse":
        files |= {f"usr/lib/wheelhouse/{path}": Entry((release.binaries / path).read_bytes(), 0o755) for path in release.foreign}
    maintainer = os.environ.get("MAINTAINER") or output("git", "show", "--no-patch", "--no-show-signature", "--format=%cn <%ce>", release.commit)
    changelog = f"{name} ({release.version}) unstable; urgency=medium\n\n  * Built from commit {release.commit}.\n\n"
    changelog += f" -- {maintainer}  {formatdate(release.epoch)}\n"
    files[f"usr/share/doc/{name}/changelog.gz"] = Entry(gzip.compress(changelog.encode(), mtime=0))
    files[f"usr/share/doc/{name}/copyright"] = Entry(licenses)
    fields = {"Package": name, "Version": release.version, "Architecture": release.architecture, "Maintainer": maintainer}
    fields |= {"Section": "admin", "Priority": "optional", **FIELDS[name]}
    fields["Depends"] += ", " + library_dependencies(programs)
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder, "root")
        for path, entry in (files | control_files(fields, files)).items():
            (root / path).parent.mkdir(parents=True, exist_ok=True)
            (root / path).write_bytes(entry.content or b"")
            (root / path).chmod(entry.mode)
        options = ["--root-owner-group", "-Zgzip", f"-z{release.gzip_level}"]
        output("env", f"SOURCE_DATE_EPOCH={release.epoch}", "dpkg-deb", *options, "--build", root, target)
