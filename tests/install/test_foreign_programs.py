"""Packages take programs for arm64 only from the same commit."""

import shutil
import tempfile
import unittest
from pathlib import Path

from package.release import ARM64_PROGRAMS, copy_foreign


class ForeignPrograms(unittest.TestCase):
    def test_programs_for_arm64_are_copied_only_if_they_are_from_the_same_commit(self) -> None:
        built = Path(self.enterContext(tempfile.TemporaryDirectory()))
        binaries = built / "copy"
        binaries.mkdir()
        (built / "aarch64").mkdir()
        for name in ARM64_PROGRAMS:
            (built / name).write_bytes(b"\x7fELF (commit 0123456789)")
        self.assertEqual(copy_foreign(built, binaries, "0123456789"), ARM64_PROGRAMS)
        self.assertEqual([(binaries / name).read_bytes() for name in ARM64_PROGRAMS], [b"\x7fELF (commit 0123456789)"] * 2)
        with self.assertRaisesRegex(SystemExit, "not from commit abcdefabcd"):
            copy_foreign(built, binaries, "abcdefabcd")
        shutil.rmtree(built / "aarch64")
        self.assertEqual((copy_foreign(built, binaries, "0123456789"), list(binaries.iterdir())), ((), []))
