"""`cargo install` gives every program. With --git, Cargo would compile its own checkout again, so this installs the same package by path."""

import os
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from package.release import CHECKOUT, PROGRAMS


class CargoInstall(unittest.TestCase):
    def test_every_program_is_installed_from_the_existing_build(self):
        root = self.enterContext(tempfile.TemporaryDirectory())
        command = [os.environ.get("CARGO", "cargo"), "install", "--locked", "--offline", "--path", "programs", "--root", root, "wheelhouse"]
        log = ""
        with subprocess.Popen(command, cwd=CHECKOUT, stderr=subprocess.PIPE, text=True, start_new_session=True) as cargo:
            for line in cargo.stderr:
                log += line
                if "Compiling" in line:
                    os.killpg(cargo.pid, signal.SIGTERM)
                    self.fail(f"cargo install does not reuse the build:\n{log}")
        self.assertEqual(cargo.returncode, 0, log)
        self.assertEqual(sorted(os.listdir(Path(root, "bin"))), sorted(PROGRAMS))
        commit = os.environ.get("WHEELHOUSE_COMMIT") or subprocess.check_output(["git", "rev-parse", "--short=10", "HEAD"], cwd=CHECKOUT, text=True)
        self.assertIn(f"(commit {commit.strip()})", subprocess.check_output([Path(root, "bin/wheelhouse"), "--version"], cwd=root, text=True))
