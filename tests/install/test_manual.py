"""The manual and the monitoring files agree."""

import re
import unittest

from package.release import CHECKOUT, HERE

from .monitoring import exported, unknown_names


class Manual(unittest.TestCase):
    def test_every_alert_has_a_cause_and_a_command(self):
        alerts = re.findall(r"alert: (\w+)", (HERE / "monitoring/alerts.yaml").read_text())
        rows = re.findall(r"^\| `(Wheelhouse\w+)` \| .+ \| `.+` \|$", (CHECKOUT / "docs/operator/operations.md").read_text(), re.MULTILINE)
        self.assertTrue(alerts)
        self.assertEqual(rows, alerts)

    def test_unknown_metrics_and_labels_are_detected(self):
        metrics = exported('# HELP b_total Absent.\na_total{code="200"} 1\n')
        query = 'sum by (code, zone) (rate(a_total{job="x",verb=~"GET"}[5m])) / b_total > 0.5'
        self.assertEqual(unknown_names(query, metrics), {"zone", "verb", "b_total"})
