"""The rules by which tools/instructions passes, fails or skips."""

import runpy
import unittest
from pathlib import Path
from types import SimpleNamespace

ROOT = Path(__file__).resolve().parents[2]
tool = SimpleNamespace(**runpy.run_path(str(ROOT / "tools/instructions")))


class Comparison(unittest.TestCase):
    def test_three_per_cent_more_or_any_less_passes(self) -> None:
        self.assertEqual(tool.regressions({"get": 1000, "event": 1000}, {"get": 1030, "event": 10}), [])

    def test_one_kind_above_the_limit_fails_although_the_sum_shrinks(self) -> None:
        found = tool.regressions({"get": 1000, "create": 9000}, {"get": 1031, "create": 5000})
        self.assertEqual(found, ["get grew by 3.1%, from 1,000 to 1,031 instructions"])

    def test_a_kind_on_only_one_side_fails(self) -> None:
        self.assertEqual(tool.regressions({"get": 1}, {"event": 1}), ["event is not recorded", "get is recorded but was not measured"])

    def test_another_compiler_or_architecture_skips(self) -> None:
        recorded = tool.Platform("rustc 1.95.0", "x86_64")
        self.assertIsNone(tool.skip_reason(recorded, tool.Platform("rustc 1.95.0", "x86_64")))
        self.assertIn("this is rustc 1.96.0 on x86_64", tool.skip_reason(recorded, tool.Platform("rustc 1.96.0", "x86_64")))
        self.assertIn("this is rustc 1.95.0 on aarch64", tool.skip_reason(recorded, tool.Platform("rustc 1.95.0", "aarch64")))

    def test_the_recorded_file_is_as_the_tool_writes_it(self) -> None:
        content = (ROOT / tool.RECORD).read_text()
        counts = tool.Counts.parse(content)
        self.assertEqual(counts.render(), content)
        self.assertLessEqual({"create", "get", "event"}, set(counts.instructions))
