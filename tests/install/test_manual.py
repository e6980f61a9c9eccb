"""The manual and the monitoring files agree."""

import re
import runpy
import unittest

from package.release import CHECKOUT, HERE

from .monitoring import ONLY_IN_FAULTS, exported, queries, recorded, unknown_names


class Manual(unittest.TestCase):
    def test_every_alert_has_a_cause_and_a_command(self):
        rules = (HERE / "monitoring/alerts.yaml").read_text()
        alerts = re.findall(r"alert: (\w+)", rules)
        entries = re.findall(r"^### (\w+)\n\n(?:.+\n)+\n`.+`$", (CHECKOUT / "docs/operator/alerts.md").read_text(), re.MULTILINE)
        self.assertTrue(alerts)
        self.assertEqual(sorted(entries), sorted(alerts))
        links = re.findall(r"runbook_url: file:///usr/share/doc/wheelhouse/docs/operator/alerts.md#(\w+)", rules)
        self.assertEqual(links, [alert.lower() for alert in alerts])

    def test_queries_use_only_metrics_that_the_service_declares(self):
        sections = runpy.run_path(str(CHECKOUT / "tools/metrics"))["sections"]()
        declared = {name for title, metrics in sections.items() if title != "Node" for name in metrics}
        folder = HERE / "monitoring"
        # The sources do not say which labels a metric has. test_packages checks those on a running service.
        labels = set(re.findall(r"\w+", " ".join(queries(folder))))
        names = {"up", *recorded(folder), *declared, *(f"{name}_bucket" for name in declared)}
        self.assertEqual({name for query in queries(folder) for name in unknown_names(query, dict.fromkeys(names, labels))}, set())
        self.assertLessEqual(set(ONLY_IN_FAULTS), declared)

    def test_unknown_metrics_and_labels_are_detected(self):
        metrics = exported('# HELP b_total Absent.\na_total{code="200"} 1\n')
        query = 'sum by (code, zone) (rate(a_total{job="x",verb=~"GET"}[5m])) / b_total > 0.5'
        self.assertEqual(unknown_names(query, metrics), {"zone", "verb", "b_total"})
