"""Saves a data directory and the interface list of a release in tests/released, and adds the release to docs/releases.md."""

import argparse
import os
import subprocess
import sys
from pathlib import Path

from package.release import CHECKOUT, identify, output
from package.versions import TABLE, releases


def main() -> None:
    parser = argparse.ArgumentParser(prog="release-save", description=__doc__)
    parser.add_argument("programs", type=Path, help="directory with the release's programs")
    parser.add_argument("--out", type=Path, help="write the files to this directory instead, and leave the table as it is")
    arguments = parser.parse_args()
    if os.geteuid() != 0:
        raise SystemExit("the sample has a node, which needs root; run this as root")
    programs = arguments.programs.resolve()
    version, commit = identify(programs)
    if arguments.out is None and version in releases():
        raise SystemExit(f"{version} is already in {TABLE}; pass --out to save its data elsewhere")
    commit = output("git", "rev-parse", "--verify", f"{commit}^{{commit}}")
    out = (arguments.out or CHECKOUT / "tests/released").resolve()
    out.mkdir(parents=True, exist_ok=True)
    command = [str(CHECKOUT / "tools/isolate"), sys.executable, "-m", "release.snapshot", str(programs), version, str(out)]
    if subprocess.run(command, cwd=CHECKOUT / "tools", check=False).returncode != 0:
        raise SystemExit(f"failed to save the data of {version}")
    print(f"Wrote the files of {version} and openapi.json to {out}")
    if arguments.out is None:
        TABLE.write_text(f"{TABLE.read_text()}| {version} | {commit} |\n")
        print(f"Added {version} to {TABLE}. Raise the version in Cargo.toml, and commit all of it.")
