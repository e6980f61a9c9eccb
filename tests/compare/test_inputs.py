"""Tests of the rules for known differences in accepted inputs."""

import tomllib
import unittest
from pathlib import Path

from .inputs import explain
from .inputs.requests import REFUSED


class RuleTest(unittest.TestCase):
    def test_a_rule_applies_only_in_its_direction(self) -> None:
        rules = {"strict": {"refuses": ["a"]}}
        self.assertEqual([explain(rules, "a", *results) for results in ((1, REFUSED), (REFUSED, 1), (1, 2))], ["strict", None, None])

    def test_no_rule_excuses_a_certificate_that_go_refuses(self) -> None:
        self.assertIsNone(explain({"all": {"accepts": [""]}}, "certificate: a", REFUSED, "accepted"))

    def test_every_rule_is_documented(self) -> None:
        page = (Path(__file__).parents[2] / "docs/reference/differences.md").read_text()
        rules = tomllib.loads((Path(__file__).parent / "inputs/known.toml").read_text())
        self.assertEqual([name for name in rules if f"`{name}`" not in page], [])
