"""tools/metrics: the reference lists the metrics that the sources declare."""

import runpy
import subprocess
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "tools/metrics"


class Metrics(unittest.TestCase):
    def test_the_page_is_current(self):
        result = subprocess.run([SCRIPT, "check"], capture_output=True, text=True, check=False)
        self.assertEqual(result.returncode, 0, result.stderr)

    def test_declarations_are_found_through_variables_and_labels_are_not(self):
        code = """
            metrics.counter("a_total", "First one.", &[("request_kind", kind)]);
            let help = "[ALPHA] Second one.";
            page.family("b_bytes", "gauge", help);
            let name = if is_live { "c_total" } else { "d_total" };
            metrics.counter(name, "Third one.", &[]);
        """
        expected = {"a_total": "First one.", "b_bytes": "Second one.", "c_total": "Third one.", "d_total": "Third one."}
        self.assertEqual(dict(runpy.run_path(str(SCRIPT))["declared"](code)), expected)
