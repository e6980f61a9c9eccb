"""Every test has one tier, and a tier's verdict is that of its tests."""

import contextlib
import io
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools"))

from tiers import binaries, nextest, pool
from tiers.table import Incomplete, Table

TABLE = """
built-for-peers = ["aws"]
[binaries."tests::services"]
test = ["login::basic"]
service = ["login::"]
"""


def case(binary: str, name: str, is_ignored: bool = False) -> binaries.Test:
    return binaries.Test(binaries.Binary(binary, Path(), Path()), name, is_ignored)


LISTED = [case("tests::services", "login::basic_works"), case("tests::services", "login::expires")]


class Tiers(unittest.TestCase):
    def test_the_longest_prefix_decides_and_other_binaries_have_a_default(self):
        tests = [*LISTED, case("store", "unit"), case("aws::moto", "launch"), case("tests::services", "login::basic_slow", True)]
        self.assertEqual(
            {tier: [test.name for test in own] for tier, own in Table.parse(TABLE).sort(tests).items()},
            {"test": ["login::basic_works", "unit"], "service": ["login::expires"], "peers": ["launch"], "soak": ["login::basic_slow"]},
        )

    def test_a_test_without_a_tier_is_named(self):
        with self.assertRaisesRegex(Incomplete, "^tests::services billing::sums has no tier$"):
            Table.parse(TABLE).sort([*LISTED, case("tests::services", "billing::sums")])

    def test_a_renamed_test_cannot_slip_into_another_tier(self):
        with self.assertRaisesRegex(Incomplete, "^the prefix 'login::basic' decides no test of tests::services$"):
            Table.parse(TABLE).sort([case("tests::services", "login::simple_works")])

    def test_an_unknown_tier_and_a_prefix_in_two_tiers_are_refused(self):
        self.assertRaisesRegex(Incomplete, "unknown tier nightly", Table.parse, TABLE + 'nightly = ["a"]')
        self.assertRaisesRegex(Incomplete, "a prefix twice", Table.parse, TABLE + 'peers = ["login::"]')

    def test_a_test_cannot_install_a_program_of_a_later_tier(self):
        for tier, program in (("test", "etcd"), ("service", "vault")):
            variables = os.environ | {"WHEELHOUSE_TIER": tier}
            ran = subprocess.run([ROOT / "tools/install", program], env=variables, capture_output=True, text=True, check=False)
            self.assertEqual((ran.returncode, ran.stdout), (3, ""))
            self.assertIn(f"the tier '{tier}' does not install {program}", ran.stderr)

    def test_without_micromamba_only_the_first_tier_can_be_installed(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for program in ("bash", "dirname", "cksum", "cut"):
            (folder / program).symlink_to(shutil.which(program))
        variables = {"PATH": str(folder), "WHEELHOUSE_CACHE": str(folder)}
        for tier, status, advice in (("test", 0, "^$"), ("service", 3, "cargo-nextest"), ("peers", 3, "need micromamba")):
            ran = subprocess.run([ROOT / "tools/provision", "check", tier], env=variables, capture_output=True, text=True, check=False)
            self.assertEqual(ran.returncode, status, ran.stderr)
            self.assertRegex(ran.stderr, advice)


class Pool(unittest.TestCase):
    def run_script(self, script: str, *names: str, limit: float = pool.LIMIT_SECONDS) -> tuple[dict[str, str | None], str]:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        program = folder / "program"
        program.write_text(f"#!/bin/sh\n{script}\n")
        program.chmod(0o755)
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            results = pool.Pool(limit).run([binaries.Test(binaries.Binary("crate", program, folder), name) for name in names])
        return {result.test: result.failure for result in results}, printed.getvalue()

    def test_only_a_failure_prints_its_output_and_the_others_still_run(self):
        failures, printed = self.run_script('echo "output of $2"; [ -e program ] && [ "$2" != bad ]', "bad", "good")
        self.assertEqual(failures, {"crate bad": "output of bad\nexit status 1", "crate good": None})
        self.assertNotIn("output of good", printed)
        self.assertTrue(printed.endswith("output of bad\nexit status 1\nFAILED: crate bad\n1 passed, 1 failed\n"), printed)

    def test_a_test_that_hangs_is_killed(self):
        self.assertEqual(self.run_script("tail -f /dev/null", "hangs", limit=0.1)[0], {"crate hangs": "killed after 0.1 s"})

    def test_it_isolates_the_same_binaries_as_nextest(self):
        listed = re.findall(r"filter = '(.*)'\nrun-wrapper = \"isolate\"", (ROOT / ".config/nextest.toml").read_text())[0]
        names = [name if "::" in name else f"wheelhouse-tests::{name}" for name in re.findall(r"\((.*?)\)", listed)]
        self.assertEqual(tuple(names), pool.ISOLATED)


class Nextest(unittest.TestCase):
    def test_the_filter_names_each_test_with_its_binary(self):
        self.assertEqual(
            nextest.filterset([*LISTED, case("store", "unit")]),
            "binary_id(=tests::services) & (test(=login::basic_works) | test(=login::expires)) | binary_id(=store) & (test(=unit))",
        )

    def test_failures_and_times_are_read_from_the_report(self):
        cases = '<testcase classname="a" name="x" time="1.5"><system-out/></testcase><testcase classname="a" name="y" time="2"><failure/></testcase>'
        self.assertEqual(nextest.results(f"<testsuite>{cases}</testsuite>"), [pool.Result("a x", 1.5), pool.Result("a y", 2, "failure")])
