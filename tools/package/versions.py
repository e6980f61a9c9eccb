"""The table of releases, and the version that a package gets."""

import re
from pathlib import Path

TABLE = Path(__file__).resolve().parents[2] / "docs/releases.md"


def releases() -> dict[str, str]:
    """The commit of each version, oldest first."""
    return dict(re.findall(r"^\| (\d+\.\d+\.\d+) \| ([0-9a-f]{40}) \|$", TABLE.read_text(), re.MULTILINE))


def debian_version(version: str, commit: str, epoch: int, ancestors: int, releasing: str | None) -> str:
    """A plain number for a release; otherwise a version between the releases before and after the commit.

    `version` and `commit` are what the programs print. A commit cannot list its own hash in the table, so `releasing` names the version that it
    is to become. `ancestors` orders commits of the same second, which a rebase creates.
    """
    known = releases()
    if released := [number for number, full in known.items() if full.startswith(commit)]:
        return released[0]
    if not releasing:
        # dpkg sorts `~` before the end of a version, and `+` after it.
        return f"{version}{'+' if version in known else '~'}git{epoch}.{ancestors}.{commit}"
    if releasing != version:
        raise SystemExit(f"WHEELHOUSE_RELEASE is {releasing}, but the programs have version {version}; set the version in Cargo.toml")
    if version in known:
        raise SystemExit(f"{version} was released from commit {known[version][:10]}; raise the version in Cargo.toml")
    return version
