"""Tests of masking, comparing, grouping and the intended differences."""

import unittest
from dataclasses import replace
from pathlib import Path

from . import intended, protobuf
from .case import Case, Resource, Verb
from .differences import Aspect, Difference, Observation, compare
from .normalize import normalize
from .report import Report
from .tree import Edit

ACCEPTED = Observation("write", 201, {"spec": {"size": 1}})
CASE = Case(Resource("Thing", "/things"), {"metadata": {"name": "a"}})


def invalid(*messages: str) -> Observation:
    return Observation("write", 422, {"details": {"causes": [{"field": "spec.size", "message": message} for message in messages]}})


class CompareTest(unittest.TestCase):
    def test_each_disagreement_gets_its_aspect(self) -> None:
        for stock, ours, aspect in [
            (ACCEPTED, Observation("write", 500, {}), Aspect.SERVER_ERROR),
            (invalid("a"), Observation("write", 0, {}), Aspect.SERVER_ERROR),
            (ACCEPTED, invalid("a"), Aspect.TOO_STRICT),
            (invalid("a"), ACCEPTED, Aspect.TOO_LENIENT),
            (ACCEPTED, replace(ACCEPTED, body={"spec": {"size": 1, "mode": None}}), Aspect.OBJECT),
            (ACCEPTED, replace(ACCEPTED, code=200), Aspect.CODE),
            (ACCEPTED, replace(ACCEPTED, warnings=('299 - "a"',)), Aspect.WARNING),
            (invalid("a", "b"), invalid("a"), Aspect.CAUSE),
            (Observation("write", 400, {"message": "a"}), Observation("write", 400, {"message": "b"}), Aspect.MESSAGE),
        ]:
            self.assertEqual([one.aspect for one in compare([stock], [ours])], [aspect])

    def test_order_and_repetition_of_causes_do_not_count(self) -> None:
        self.assertEqual(compare([invalid("a", "b", "a")], [invalid("b", "a")]), [])

    def test_difference_in_a_later_step_is_found(self) -> None:
        found = compare([ACCEPTED, Observation("list", 200, {})], [ACCEPTED, Observation("list", 500, {})])
        self.assertEqual([(one.aspect, one.step) for one in found], [(Aspect.SERVER_ERROR, "list")])

    def test_values_that_a_server_chooses_are_masked(self) -> None:
        one = {"resourceVersion": "7", "time": "2031-01-01T00:00:00Z", "clusterIP": "10.96.3.4", "nodePort": 31000}
        other = {"resourceVersion": "9", "time": "2031-01-01T00:00:01Z", "clusterIP": "10.96.5.6", "nodePort": 30500}
        self.assertEqual(normalize(one), normalize(other))

    def test_values_that_a_case_sends_are_not_masked(self) -> None:
        sent = {"time": "2020-01-02T03:04:05Z", "clusterIP": "10.96.0.77", "nodePort": 30077}
        self.assertEqual(normalize(sent), sent)

    def test_protobuf_list_yields_names_unless_truncated(self) -> None:
        content = b"k8s\0\x12\x09\x12\x07\x0a\x05\x0a\x01a\x38\x01"
        self.assertEqual(protobuf.item_names(content), ["a"])
        self.assertRaises(ValueError, protobuf.item_names, content[:-1])


class ReportTest(unittest.TestCase):
    def test_one_fault_with_two_values_is_one_class_with_the_smaller_case(self) -> None:
        report = Report([])
        report.add(replace(CASE, verb=Verb.UPDATE), compare([invalid("Invalid value: -1: must be positive")], [ACCEPTED]))
        report.add(CASE, compare([invalid("Invalid value: 0: must be positive")], [ACCEPTED]))
        self.assertEqual([(finding.count, finding.case) for finding in report.findings.values()], [(2, CASE)])
        self.assertIn("2 cases, 2 with unexplained differences in 1 classes", report.render())

    def test_rule_explains_only_a_full_match(self) -> None:
        rule = intended.Rule("name", "reason", ["cause"], "Thing", "size", "old", "new")
        known = Difference(Aspect.CAUSE, "write", "size", "old", "new")
        others = [replace(known, ours="newer"), replace(known, field="sizes"), replace(known, aspect=Aspect.OBJECT)]
        self.assertEqual(list(Report([rule]).unexplained(CASE, [known, *others]).values()), others)
        self.assertFalse(replace(rule, kind="Other").matches(CASE, known))
        self.assertFalse(replace(rule, request="update.*").matches(CASE, known))

    def test_replacement_explains_only_its_own_part(self) -> None:
        rules = [intended.Rule("empty", "", ["cause"], replace=["none", "null"]), intended.Rule("unit", "", ["cause"], stock="null a", ours="null b")]
        for ours, names in (("null a", {"empty"}), ("null b", {"empty", "unit"}), ("null c", set())):
            self.assertEqual(intended.explain(rules, CASE, Difference(Aspect.CAUSE, "write", "size", "none a", ours)), names)

    def test_rule_for_a_rejection_explains_the_same_cause_next_to_another(self) -> None:
        rules = [intended.Rule("limit", "", ["too-strict"], stock="accepted", ours="422 too long")]
        for stock, ours, names in [
            (invalid("a"), invalid("a", "too long"), {"limit"}),
            (invalid("a"), invalid("a", "too short"), set()),
            (invalid("a", "too long"), invalid("a"), set()),
            (invalid("a"), invalid("too long"), set()),
        ]:
            self.assertEqual([intended.explain(rules, CASE, one) for one in compare([stock], [ours])], [names])

    def test_rule_can_require_another_cause_from_kubernetes(self) -> None:
        rules = [intended.Rule("first", "", ["cause"], stock="<absent>", refusal=".*size: full.*")]
        for cause, names in (("full", {"first"}), ("empty", set())):
            self.assertEqual([intended.explain(rules, CASE, one) for one in compare([invalid(cause)], [invalid(cause, "b")])], [names])

    def test_realigned_diffs_must_describe_the_same_change(self) -> None:
        rule = intended.Rule("name", "", ["cause"], realigned=True)
        for ours, matches in (("why\n-a\n-}\n+b\n+}", True), ("why\n-a\n+c\n }", False), ("how\n-a\n+b\n }", False)):
            self.assertEqual(rule.matches(CASE, Difference(Aspect.CAUSE, "write", "spec", "why\n-a\n+b\n }", ours)), matches)

    def test_edit_that_only_adds_a_parent_is_neither_empty_nor_combined(self) -> None:
        case = replace(CASE, edits=(Edit(("a",), {}), Edit(("a", "b"), 1)))
        self.assertEqual((case.empties, case.combined), (False, False))
        case = replace(case, edits=(*case.edits, Edit(("c",), [])))
        self.assertEqual((case.empties, case.combined), (True, True))

    def test_version_rules_do_not_apply_to_1_36(self) -> None:
        self.assertEqual([rule.name for rule in intended.load(36) if rule.before], [])

    def test_only_rules_of_wording_apply_between_two_servers_of_1_35(self) -> None:
        self.assertEqual({rule.wording for rule in intended.load(35, 35) if rule.before}, {True})
        self.assertEqual(intended.load(35, 36), [rule for rule in intended.load(34, 36) if rule.before != 35])

    def test_every_rule_is_documented(self) -> None:
        docs = Path(__file__).parents[2] / "docs"
        page = (docs / "reference/differences.md").read_text() + (docs / "contributing/conformance.md").read_text()
        self.assertEqual([rule.name for rule in intended.load(34) if f"`{rule.name}`" not in page], [])
