"""tests/integration/table.py: what counts as a pass, and that a failure needs a reason."""

import json
import subprocess
import tempfile
import unittest
from pathlib import Path

TABLE = Path(__file__).resolve().parents[1] / "integration/table.py"


def table(*outcomes: tuple[str, list[str]]) -> subprocess.CompletedProcess[str]:
    with tempfile.NamedTemporaryFile("w") as file:
        for index, (status, lacks) in enumerate(outcomes):
            print(json.dumps({"package": "p", "test": f"TestN{index}", "controllers": "none", "status": status, "lacks": lacks}), file=file)
        file.flush()
        return subprocess.run([TABLE, file.name], capture_output=True, text=True, check=False)


class Table(unittest.TestCase):
    def test_passes_are_kept_apart_and_one_without_a_request_does_not_count(self) -> None:
        ran = table(("passed", []), ("passed", ["IPv6"]), ("partly", ["IPv6"]), ("failed", ["IPv6"]), ("unused", []))
        self.assertEqual(ran.returncode, 0)
        self.assertIn("| API server alone | 1 | 1 | 1 | 2 |", ran.stdout)
        self.assertIn("| IPv6 as the first or only family of Services | 2 | `p`: N2¹, N3 |", ran.stdout)

    def test_a_failure_without_a_reason_fails(self) -> None:
        ran = table(("failed", []))
        self.assertEqual(ran.returncode, 1)
        self.assertIn("**Unexplained**", ran.stdout)
