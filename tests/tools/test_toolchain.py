"""tools/toolchain finds the pinned compiler under any name, and lets a build continue where rustup cannot download."""

import json
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# The instruction counts must be for the pinned compiler.
PINNED = json.loads((ROOT / "tests/instructions/counts.json").read_text())["platform"]["compiler"]
RUSTUP = """#!/bin/sh
case "$1 $2" in
  "toolchain list") printf 'old\\nstable (active, default)\\n' ;;
  "toolchain install") exit "$DOWNLOAD" ;;
  "run $HAS_PINNED") echo "$PINNED" ;;
  *) echo "rustc 1.0.0 (0 2015-05-13)" ;;
esac
"""


class Toolchain(unittest.TestCase):
    def chosen(self, **variables: str) -> tuple[str, bool]:
        """The toolchain, and whether it came with a warning."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "rustup").write_text(RUSTUP)
        (folder / "rustup").chmod(0o755)
        environment = {"PATH": f"{folder}:/usr/bin:/bin", "PINNED": PINNED, "DOWNLOAD": "1"} | variables
        ran = subprocess.run([ROOT / "tools/toolchain"], env=environment, capture_output=True, text=True, check=True)
        return ran.stdout.strip(), "warning" in ran.stderr

    def test_an_installed_toolchain_with_the_pinned_version_is_used(self):
        self.assertEqual([self.chosen(HAS_PINNED=name) for name in ("stable", "old")], [("stable", False), ("old", False)])

    def test_a_missing_one_is_downloaded(self):
        self.assertEqual(self.chosen(DOWNLOAD="0"), (PINNED.split()[1], False))

    def test_without_a_download_the_default_is_used_with_a_warning(self):
        self.assertEqual(self.chosen(), ("stable", True))

    def test_the_callers_choice_stays(self):
        self.assertEqual(self.chosen(RUSTUP_TOOLCHAIN="nightly", HAS_PINNED="stable"), ("nightly", False))
