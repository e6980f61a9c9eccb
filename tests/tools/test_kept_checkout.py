"""tools/ci/in-kept-checkout: the command sees exactly the clone's files, and unchanged ones keep their times."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "tools/ci/in-kept-checkout"


class KeptCheckout(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="with space ")))
        self.kept = self.folder / "cache/checkout"

    def clone(self, **files: str) -> Path:
        clone = Path(tempfile.mkdtemp(dir=self.folder))
        (clone / "tools/ci").mkdir(parents=True)
        shutil.copy(SCRIPT, clone / "tools/ci")
        for name, content in {".gitignore": "ignored", **files}.items():
            (clone / name).write_text(content)
        for arguments in ("init", "add .", "-c user.name=test -c user.email=test@example.test -c commit.gpgsign=false commit -m test"):
            subprocess.run(["git", *arguments.split()], cwd=clone, check=True, capture_output=True)
        return clone

    def run_in(self, clone: Path, script: str) -> tuple[int, str]:
        environment = os.environ | {"WHEELHOUSE_CACHE": str(self.kept.parent)}
        ran = subprocess.run([clone / "tools/ci" / SCRIPT.name, "bash", "-c", script], env=environment, capture_output=True, text=True, check=False)
        return ran.returncode, ran.stdout

    def test_only_changed_files_get_a_new_time(self):
        self.assertEqual(self.run_in(self.clone(same="1", changed="1"), "touch --date=@1000 same changed"), (0, ""))
        self.assertEqual(self.run_in(self.clone(same="1", changed="2"), "cat changed; exit 7"), (7, "2"))
        self.assertEqual([(self.kept / name).stat().st_mtime == 1000 for name in ("same", "changed")], [True, False])

    def test_nothing_is_left_of_the_last_run(self):
        self.assertEqual(self.run_in(self.clone(edited="1", removed="1"), "touch ignored untracked; echo 2 >edited"), (0, ""))
        self.assertEqual(self.run_in(self.clone(edited="1"), "ls; cat edited"), (0, "edited\ntools\n1"))

    def test_uncommitted_changes_are_not_left_out(self):
        clone = self.clone(edited="1")
        (clone / "edited").write_text("2")
        self.assertEqual(self.run_in(clone, "cat edited"), (0, "2"))
