"""Tests of the runner that need neither the suite nor a cluster."""

import re
import unittest

from e2e import results, schedule, suite, table
from e2e.results import Result
from e2e.selection import RULES, Selection

SELECTION = Selection.parse("""
left_out = [{tests = "Windows", pattern = "windows", reason = "No such nodes"}]
failing = [{tests = "Known", pattern = "known", reason = "No dummy links"}]
""")


def spec(name, state, message=None, kind="It"):
    failure = {} if message is None else {"Failure": {"Message": message}}
    return {"ContainerHierarchyTexts": ["[sig-a]"], "LeafNodeText": name, "LeafNodeType": kind, "State": state, "RunTime": 1_500_000_000, **failure}


class Selecting(unittest.TestCase):
    def test_committed_rules_compile_and_have_reasons(self):
        selection = Selection.parse(RULES.read_text())
        self.assertTrue(selection.left_out)
        for rule in selection.left_out + selection.failing:
            self.assertFalse(rule.matches(""), rule)
            self.assertTrue(rule.reason and rule.tests, rule)

    def test_misspelled_table_is_refused(self):
        with self.assertRaisesRegex(ValueError, "unknown table leftout"):
            Selection.parse("leftout = []")

    def test_no_rule_leaves_out_a_conformance_test(self):
        self.assertIsNotNone(SELECTION.why_left_out("windows"))
        self.assertIsNone(SELECTION.why_left_out("windows [Conformance]"))

    def test_the_vm_runs_only_resizes_and_pod_level_resources(self) -> None:
        selection = Selection.parse(RULES.read_text()).for_vm()
        self.assertIsNone(selection.why_left_out("[sig-node] Pod Level Resources [Serial] [Feature:PodLevelResources] a"))
        self.assertIsNotNone(selection.why_left_out("[sig-node] Pods a"))

    def test_focus_finds_only_whole_names(self):
        focus = suite.focus(["[a] *not* (b)"])
        self.assertTrue(re.search(focus, "Kubernetes e2e suite [a] *not* (b)"))
        self.assertFalse(re.search(focus, "Kubernetes e2e suite [a] *not* (b) [Slow]"))

    def test_focus_finds_a_test_in_a_container_without_a_text(self) -> None:
        name = results.name_of({"ContainerHierarchyTexts": ["[a:  b]", ""], "LeafNodeText": "c"})
        self.assertRegex("Kubernetes e2e suite [a:  b] c", suite.focus([name]))

    def test_shards_cover_each_test_once(self):
        names = [f"test {number}" for number in range(50)]
        self.assertCountEqual([name for index in range(3) for name in schedule.shard(names, index, 3)], names)

    def test_a_batch_holds_fewer_slow_tests_than_quick_ones(self) -> None:
        names = [f"{number}{tag}" for number in range(9) for tag in ("", " [Slow]")]
        self.assertEqual([len(batch) for batch in schedule.batches(names, 8)], [2, 2, 2, 2, 1, 8, 1])


class Running(unittest.TestCase):
    def test_report_keeps_only_tests_that_started(self):
        specs = [spec("a", "passed"), spec("b", "skipped"), spec("c", "skipped", "no\n cloud"), spec("d", "timedout", "late")]
        found = results.of_report([*specs, spec("", "passed", kind="SynchronizedBeforeSuite")], "x.log")
        expected = [("[sig-a] a", "passed", ""), ("[sig-a] c", "skipped", "no cloud"), ("[sig-a] d", "failed", "late")]
        self.assertEqual(found, [Result(*result, 1.5, "x.log") for result in expected])

    def test_crash_fails_only_the_test_that_causes_it(self):
        recorded = []

        def runner(batch):
            return [] if "crash" in batch else [Result(name, "passed") for name in batch]

        schedule.run(["a", "crash", "b"], 2, runner, recorded.append, lambda: True)
        self.assertCountEqual([(result.name, result.status) for result in recorded], [("a", "passed"), ("b", "passed"), ("crash", "failed")])

    def test_slow_tests_run_first_and_serial_tests_last(self):
        recorded = []
        schedule.run(["a [Serial]", "b", "c [Slow]"], 1, lambda batch: [Result(name, "passed") for name in batch], recorded.append, lambda: True)
        self.assertEqual([result.name for result in recorded], ["c [Slow]", "b", "a [Serial]"])

    def test_nothing_is_recorded_after_the_deadline(self):
        schedule.run(["a"], 1, self.fail, self.fail, lambda: False)


class Table(unittest.TestCase):
    def test_each_test_that_did_not_pass_has_a_reason(self):
        ran = [Result("a", "failed"), Result("a", "passed"), Result("known", "failed"), Result("new", "failed", "x|`y`")]
        ran += [Result("[sig-b] s", "skipped", "no cloud"), Result("c [Conformance]", "passed")]
        latest = results.latest(ran)
        page = table.render([*latest, "windows 1", "windows 2", "[sig-c] later"], SELECTION, latest).splitlines()
        self.assertIn("| Conformance | 1 | 0 | 0 | 0 | 0 |", page)
        self.assertIn("| Beyond conformance | 1 | 2 | 1 | 1 | 2 |", page)
        expected = [
            "| Failed | 1 | `known` | No dummy links |",
            "| Failed | 1 | `new` | **Unexplained:** `x\\|'y'` |",
            "| Skipped | 1 | sig-b | The test says: `no cloud` |",
            "| Not run | 1 | sig-c | Selected, but without a result |",
            "| Left out | 2 | Windows | No such nodes |",
        ]
        self.assertEqual(page[-5:], expected)
