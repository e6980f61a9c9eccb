"""tools/ci/report and tools/ci/step: what a run prints at its end, and when a skip fails it."""

import os
import subprocess
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ALLOWED = "needs kubelet and kube-proxy on the PATH"


def report(script: str, *options: str) -> subprocess.CompletedProcess[str]:
    environment = {name: value for name, value in os.environ.items() if name not in ("WHEELHOUSE_REPORT", "WHEELHOUSE_SKIPS")}
    return subprocess.run(["tools/ci/report", *options, "bash", "-c", script], cwd=ROOT, env=environment, capture_output=True, text=True, check=False)


def skipping(reason: str) -> str:
    return f"printf 'csi::moves\\t{reason}\\n' >> \"$WHEELHOUSE_SKIPS\""


class Report(unittest.TestCase):
    def test_an_unlisted_skip_is_printed_and_fails_only_a_strict_run(self):
        for options, status in (((), 0), (("--strict",), 1)):
            ran = report(skipping("needs root"), *options)
            self.assertEqual(ran.returncode, status)
            self.assertIn("Skipped tests: 1\n  needs root  (not in tests/allowed-skips.txt)\n      csi::moves\n", ran.stdout)

    def test_a_listed_skip_is_printed_and_passes(self):
        ran = report(skipping(ALLOWED), "--strict")
        self.assertEqual(ran.returncode, 0)
        self.assertIn(f"  {ALLOWED}\n      csi::moves\n", ran.stdout)

    def test_a_nested_report_adds_to_the_outer_one(self):
        ran = report(f"tools/ci/report tools/ci/step inner true; {skipping('needs root')}", "--strict")
        self.assertEqual((ran.returncode, ran.stdout.count("\ntotal ")), (1, 1))
        self.assertRegex(ran.stdout, r"\ninner +\d+:\d\d +\d+:\d\d  ok\n")

    def test_the_slowest_tests_of_each_tier_are_printed(self):
        times = "".join(f"test\\t{seconds}\\tcase_{seconds}\\n" for seconds in range(1, 13)) + "service\\t0.5\\tother\\n"
        printed = report(f"printf '{times}' > \"$WHEELHOUSE_REPORT/times\"").stdout
        self.assertIn("Tier test: 12 tests, 78 s in all. The slowest:\n   12.0 s  case_12\n   11.0 s  case_11\n", printed)
        self.assertIn("    3.0 s  case_3\n\nTier service: 1 tests", printed)

    def test_a_failed_step_is_marked_and_its_status_is_kept(self):
        ran = report("tools/ci/step first true; tools/ci/step 'second step' bash -c 'exit 7'")
        self.assertEqual(ran.returncode, 7)
        self.assertRegex(ran.stdout, r"Skipped tests: none\n\nStep.*\nfirst .* ok\nsecond step .* FAILED\ntotal .* FAILED\n$")
