"""Package versions order as the releases do, and the manual agrees with the table of releases."""

import itertools
import re
import subprocess
import tomllib
import unittest
from pathlib import Path

from package.release import CHECKOUT, Release
from package.versions import TABLE, debian_version, releases

COMING = tomllib.loads((CHECKOUT / "Cargo.toml").read_text())["workspace"]["package"]["version"]


class Versions(unittest.TestCase):
    def assert_ascending(self, *versions: str) -> None:
        for lower, higher in itertools.pairwise(versions):
            self.assertEqual(subprocess.run(["dpkg", "--compare-versions", lower, "lt", higher], check=False).returncode, 0, f"{lower} < {higher}")

    def test_every_row_is_read_and_the_workspace_has_a_later_version(self) -> None:
        rows = [line for line in TABLE.read_text().splitlines() if line.startswith("|")]
        self.assertEqual(len(releases()), len(rows) - 2)
        self.assertTrue(TABLE.read_text().endswith(f"{rows[-1]}\n"), "tools/release-save appends a row to the page")
        self.assert_ascending(*releases(), COMING)

    def test_builds_order_between_their_releases(self) -> None:
        self.assert_ascending(
            # The last package from before releases had numbers.
            "0.1.0+git1798310749.4f0e786ccc",
            debian_version("0.1.0", "4f0e786ccc", 1798310749, 835, None),
            debian_version("0.2.0", "aaaaaaaaaa", 1798310750, 836, None),
            debian_version(COMING, "ffffffffff", 1798310800, 999, None),
            debian_version(COMING, "9999999999", 1798310800, 1000, None),
            debian_version(COMING, "0000000000", 1798310801, 1, None),
            debian_version(COMING, "0000000000", 1798310801, 1, COMING),
            debian_version("99.0.0", "1111111111", 1798310802, 1002, None),
        )

    def test_a_release_has_a_plain_number_and_an_image_tag(self) -> None:
        self.assertEqual(debian_version("0.1.0", "4f0e786ccc", 1, 1, None), "0.2.0")
        for releasing, tags in ((COMING, ["abcdef0123", COMING]), (None, ["abcdef0123"])):
            version = debian_version(COMING, "abcdef0123", 1, 1, releasing)
            self.assertEqual(Release(Path(), version, "abcdef0123", 1, "amd64", 0).tags(), tags)

    def test_a_wrong_or_used_number_is_refused(self) -> None:
        with self.assertRaisesRegex(SystemExit, "the programs have version"):
            debian_version(COMING, "abcdef0123", 1, 1, "99.0.0")
        with self.assertRaisesRegex(SystemExit, "was released from commit 4f0e786ccc"):
            debian_version("0.2.0", "abcdef0123", 1, 1, "0.2.0")

    def test_each_format_names_a_known_release(self) -> None:
        section = (CHECKOUT / "docs/contributing/formats.md").read_text().partition("\n## Formats\n")[2].partition("\n## ")[0]
        rows = [line for line in section.splitlines() if line.startswith("|")][2:]
        self.assertTrue(rows)
        known = "|".join(map(re.escape, [*releases(), COMING]))
        for row in rows:
            self.assertRegex(row, rf"\| ({known}) \|$")
