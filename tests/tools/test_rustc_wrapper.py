"""tools/rustc-wrapper, under Cargo: clippy lints a test binary on request, even one that was built without it."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

WRAPPER = Path(__file__).resolve().parents[2] / "tools/rustc-wrapper"


class Wrapper(unittest.TestCase):
    def setUp(self):
        self.crate = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.crate / "Cargo.toml").write_text('[package]\nname = "small"\nedition = "2024"\n[lib]\npath = "lib.rs"\n[workspace]\n')
        (self.crate / "lib.rs").write_text("pub fn one() -> u8 { return 1; }\n")

    def build(self, clippy: bool) -> str:
        variables = {name: value for name, value in os.environ.items() if not name.startswith(("WHEELHOUSE_", "CARGO_INCREMENTAL"))}
        variables |= {"RUSTC_WORKSPACE_WRAPPER": str(WRAPPER), "CARGO_TARGET_DIR": str(self.crate / "target")}
        variables |= {"WHEELHOUSE_CLIPPY": "1"} if clippy else {}
        command = ["cargo", "test", "--offline", "--no-run", "--lib"]
        return subprocess.run(command, cwd=self.crate, env=variables, capture_output=True, text=True, check=True).stderr

    def test_a_binary_that_clippy_has_not_seen_is_compiled_again_and_only_once(self):
        self.assertNotIn("needless_return", self.build(clippy=False))
        self.assertNotIn("Compiling", self.build(clippy=False))
        if subprocess.run(["cargo", "clippy", "--version"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs clippy")
        self.assertIn("needless_return", self.build(clippy=True))
        self.assertNotIn("Compiling", self.build(clippy=False))
        replayed = self.build(clippy=True)
        self.assertEqual(("Compiling" in replayed, "needless_return" in replayed), (False, True))

    def test_only_a_later_build_fills_the_incremental_cache(self):
        cache = self.crate / "target/debug/incremental"
        self.build(clippy=False)
        self.assertEqual(list(cache.iterdir()), [])
        (self.crate / "lib.rs").write_text("pub fn two() -> u8 { 2 }\n")
        self.build(clippy=False)
        self.assertNotEqual(list(cache.iterdir()), [])
