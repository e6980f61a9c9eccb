"""The stripped programs and their version, from which every release file is built."""

import os
import re
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

from .versions import debian_version

HERE = Path(__file__).resolve().parent
CHECKOUT = HERE.parent.parent
PROGRAMS = ("wheelhouse", "wheelhouse-host", "wheelhouse-endpoint", "wheelhouse-api", "wheelhouse-local", "wheelhouse-node")
# What `tools/arm64` adds, already stripped. The service hands these out.
ARM64_PROGRAMS = ("aarch64/wheelhouse", "aarch64/wheelhouse-node")


def output(*command: str | Path, cwd: Path = CHECKOUT) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, cwd=cwd).stdout.strip()


@dataclass(frozen=True)
class Release:
    binaries: Path
    # A Debian version: a plain number for a release, and otherwise one that grows with the commit's time.
    version: str
    commit: str
    # The commit's time, used for every file so that the same programs give the same archives.
    epoch: int
    # In Debian's spelling, which for amd64 and arm64 is also OCI's.
    architecture: str
    gzip_level: int
    # The programs for another architecture, by their paths below `binaries`.
    foreign: tuple[str, ...] = ()

    def tags(self) -> list[str]:
        """The image's tags: the commit, and the version of a release."""
        return [self.commit] if "git" in self.version else [self.commit, self.version]


def identify(built: Path) -> tuple[str, str]:
    """The version and the abbreviated commit that all programs in `built` print."""
    for name in PROGRAMS:
        if not (built / name).is_file():
            raise SystemExit(f"{built / name} not found; run `make package`")
    versions = {output(built / name, "--version").partition(" ")[2] for name in PROGRAMS}
    match = re.fullmatch(r"(\S+) \(commit ([0-9a-f]+)\)", ", ".join(versions))
    if match is None:
        raise SystemExit(f"the programs in {built} are not from one known commit: {sorted(versions)}; run `make package` in a git clone")
    return match[1], match[2]


def copy_foreign(built: Path, binaries: Path, commit: str) -> tuple[str, ...]:
    """Copies the programs for arm64, if there are any. They cannot run here, so their commit is looked up in their bytes."""
    shutil.rmtree(binaries / "aarch64", ignore_errors=True)
    if not (built / "aarch64").exists():
        return ()
    (binaries / "aarch64").mkdir()
    for name in ARM64_PROGRAMS:
        if not (built / name).is_file() or commit.encode() not in (built / name).read_bytes():
            raise SystemExit(f"{built / name} is missing or not from commit {commit}; run `make package`")
        shutil.copy(built / name, binaries / name)
    return ARM64_PROGRAMS


def prepare(built: Path, binaries: Path, gzip_level: int) -> Release:
    """Writes stripped copies of the programs in `built` to `binaries`."""
    version, commit = identify(built)
    epoch = int(output("git", "show", "--no-patch", "--no-show-signature", "--format=%ct", commit))
    ancestors = int(output("git", "rev-list", "--count", commit))
    version = debian_version(version, commit, epoch, ancestors, os.environ.get("WHEELHOUSE_RELEASE"))
    binaries.mkdir(parents=True, exist_ok=True)
    for name in PROGRAMS:
        output("strip", "-o", binaries / name, built / name)
    return Release(binaries, version, commit, epoch, output("dpkg", "--print-architecture"), gzip_level, copy_foreign(built, binaries, commit))
