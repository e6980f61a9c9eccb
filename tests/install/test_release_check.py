"""The release check's bookkeeping, with stand-ins for its steps."""

import contextlib
import io
import os
import tempfile
import unittest
from collections.abc import Callable
from pathlib import Path
from unittest import mock

from release import check, steps
from release.ledger import Ledger
from release.step import Candidate, Failed, Run, Step


class ReleaseCheck(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.ledger = Ledger(self.folder, "rustc 1")
        self.started: list[str] = []

    def step(self, name: str, script: str = "true", builds_checkout: bool = True) -> Step:
        def action(run: Run) -> None:
            self.started.append(name)
            run.command("sh", "-c", script)

        return Step(name, action, builds_checkout)

    def check(self, *selected: Step, difference: Callable[[], str | None] = lambda: None) -> str:
        problems = check.run(list(selected), Candidate("1.0.0", "abc", self.folder), self.ledger, difference)
        return check.table(list(selected), self.ledger, problems)

    def test_a_second_run_repeats_only_what_has_not_passed(self) -> None:
        table = self.check(self.step("a", "echo broken; exit 3"), self.step("b"))
        self.assertRegex(table, r"a  FAILED: sh exited with status 3\n  b  passed .*\nNot ready for release: 1 of 2")
        self.assertIn("\nbroken\n", (self.folder / "a.log").read_text())
        self.assertIn("All steps have passed", self.check(self.step("a"), self.step("b")))
        self.assertEqual(self.started, ["a", "b", "a"])

    def test_an_interrupt_keeps_the_earlier_passes(self) -> None:
        table = self.check(self.step("a"), Step("b", mock.Mock(side_effect=KeyboardInterrupt)), self.step("c"))
        self.assertRegex(table, r"a  passed .*\n  b  INTERRUPTED\n  c  not run\n")

    def test_a_pass_with_another_compiler_does_not_count(self) -> None:
        self.check(self.step("a"))
        self.assertIsNone(Ledger(self.folder, "rustc 2").passed("a"))

    def test_a_step_on_a_changed_checkout_does_not_pass(self) -> None:
        table = self.check(self.step("a"), self.step("b"), self.step("c", builds_checkout=False), difference=iter([None, "edited", "edited"]).__next__)
        self.assertRegex(table, r"a  FAILED: the checkout changed.*\n  b  CANNOT RUN: edited\n  c  passed")

    def test_conformance_without_the_suite_cannot_run(self) -> None:
        with mock.patch.dict(os.environ, {"E2E_TEST": ""}):
            self.assertIn("CANNOT RUN: set E2E_TEST", self.check(*check.select(steps.all_steps(), ["conformance"])))

    def test_variables_that_shorten_a_test_do_not_reach_it(self) -> None:
        with mock.patch.dict(os.environ, {"WHEELHOUSE_SEEDS": "0..1", "MAKEFLAGS": "-- ARGS=soak"}):
            self.assertIn("All steps have passed", self.check(self.step("a", 'test -z "$WHEELHOUSE_SEEDS$MAKEFLAGS"')))

    def test_a_name_selects_a_step_or_all_its_parts(self) -> None:
        def names(*wanted: str) -> list[str]:
            return [step.name for step in check.select(steps.all_steps(), list(wanted))]

        self.assertEqual(names("soak-churn", "packages"), ["packages", "soak-churn"])
        self.assertEqual(names(), ["packages", "install", "upgrade", "tests", "conformance", *names("soak")])
        self.assertIn("soak-power-store", names("soak"))

    def test_a_run_without_tests_fails(self) -> None:
        steps.require_passed_test("test result: ok. 10 passed; 0 failed")
        steps.require_passed_test("Summary [ 1.0s] 1 test run: 1 passed, 3 skipped")
        self.assertRaises(Failed, steps.require_passed_test, "test result: ok. 0 passed; 0 failed; 12 filtered out")

    def test_a_skipped_conformance_test_fails(self) -> None:
        self.assertRaises(Failed, steps.conformance_passes, self.folder)
        cases = '<testcase name="a [Conformance]"/><testcase name="b"><skipped/></testcase>'
        (self.folder / "junit_01.xml").write_text(f"<testsuite>{cases}</testsuite>")
        self.assertEqual(steps.conformance_passes(self.folder), 1)
        (self.folder / "junit_01.xml").write_text(f"<testsuite>{cases.replace('b', 'b [Conformance]')}</testsuite>")
        self.assertRaisesRegex(Failed, "1 of 2", steps.conformance_passes, self.folder)
