"""What `make check`, `make suite` and `make quick` select."""

import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools"))

from selection import rules
from selection.workspace import Package

PACKAGES = [
    Package("wheelhouse-base", Path("crates/base")),
    Package("wheelhouse-store", Path("services/store"), frozenset({"wheelhouse-base"}), binaries={"suites": ["simulation", "service"]}),
    Package("wheelhouse-archive", Path("services/store/archive"), frozenset({"wheelhouse-store"}), binaries={"simulation": []}),
    Package("wheelhouse-cli", Path("services/cli"), test_dependencies=frozenset({"wheelhouse-archive"})),
    Package("wheelhouse-host", Path("services/host"), frozenset({"wheelhouse-cli"})),
    Package("wheelhouse-tests", Path("tests"), frozenset({"wheelhouse-host"}), binaries={"nodes": ["service"], "offline": ["layers"]}),
]


def affected(*files: str) -> list[str]:
    return [argument.removeprefix("--package=wheelhouse-") for argument in rules.affected(PACKAGES, list(files)) if "--package" in argument]


class Affected(unittest.TestCase):
    def test_dependents_follow_links_but_stop_at_a_test_dependency(self):
        self.assertEqual(affected("crates/base/src/lib.rs"), ["base", "store", "archive", "cli"])

    def test_a_changed_suite_selects_only_the_innermost_package(self):
        self.assertEqual(affected("services/store/archive/tests/simulation/main.rs"), ["archive"])

    def test_suites_that_start_a_service_are_left_out(self):
        self.assertEqual(affected("services/host/src/lib.rs"), ["host", "tests"])
        self.assertEqual(rules.affected(PACKAGES, ["tests/src/lib.rs"]), ["--package=wheelhouse-tests", *rules.WITHOUT_SERVICES])

    def test_the_lock_file_selects_everything_and_a_page_nothing(self):
        self.assertEqual(affected("Cargo.lock"), ["base", "store", "archive", "cli", "host", "tests"])
        self.assertEqual(affected("docs/limits.md"), [])


class Names(unittest.TestCase):
    def test_a_crate_has_three_spellings(self):
        for name in ("base", "wheelhouse-base", "crates/base/"):
            self.assertEqual(rules.crate(PACKAGES, name), ["--package=wheelhouse-base", "--lib"])
        self.assertRaisesRegex(rules.NotFound, "one of: archive base cli", rules.crate, PACKAGES, "")

    def test_a_suite_of_the_whole_service_wins_over_a_crates(self):
        self.assertEqual(rules.suite(PACKAGES, "service"), ["--package=wheelhouse-tests", "--test=nodes", "--filterset=test(/^service::/)"])

    def test_an_ambiguous_suite_needs_its_crate(self):
        self.assertRaisesRegex(rules.NotFound, "one of: archive/simulation store/simulation$", rules.suite, PACKAGES, "simulation")
        self.assertEqual(rules.suite(PACKAGES, "archive/simulation"), ["--package=wheelhouse-archive", "--test=simulation"])
