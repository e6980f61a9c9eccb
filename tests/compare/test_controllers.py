"""Tests of the parts of the controller comparison that need no server."""

import unittest

from .controllers import findings, kubelet, sequences, snapshot
from .controllers.findings import Trial
from .controllers.sequences import Step
from .controllers.verdict import REPLAYS, Verdict
from .tree import Json


def pod(name: str, phase: str = "Pending", **metadata: Json) -> Json:
    metadata |= {"name": name, "namespace": "trial-000001", "uid": "0102"}
    return {"kind": "Pod", "metadata": {"labels": {}} | metadata, "spec": {"nodeName": "node-a"}, "status": {"phase": phase}}


def event(message: str, count: int = 1) -> Json:
    subject = {"kind": "StatefulSet", "name": "web"}
    return {"kind": "Event", "metadata": {"name": message}, "involvedObject": subject, "reason": "SuccessfulCreate", "message": message, "count": count}


def revision(suffix: str, image: str) -> Json:
    return {"kind": "ReplicaSet", "metadata": {"name": f"web-{suffix}"}, "spec": {"template": {"spec": {"containers": [{"image": image}]}}}}


def played(stock: list[Json], ours: list[Json], minor: int = 34) -> Trial:
    trial = Trial(1, sequences.generate(1), findings.load(minor))
    trial.record(trial.compare(*(snapshot.take(side, snapshot.hashes(side)) for side in (stock, ours))))
    return trial


class SequenceTest(unittest.TestCase):
    def test_a_seed_determines_its_steps(self) -> None:
        self.assertEqual(sequences.generate(7), sequences.generate.__wrapped__(7))
        self.assertNotEqual(sequences.generate(7), sequences.generate(12))

    def test_every_kind_is_deleted_with_every_policy(self) -> None:
        deletions = {str(step) for seed in range(1200) for step in sequences.generate(seed) if step.verb == "delete" and "propagationPolicy" in str(step)}
        self.assertEqual(len(deletions), 7 * 3)

    def test_seeds_refuse_writes_lose_nodes_preempt_and_autoscale(self) -> None:
        drawn = {(step.verb, step.kind) for seed in range(60) for step in sequences.generate(seed)}
        self.assertLessEqual({("refuse", "Job"), ("allow", "Deployment"), ("silence", "Node"), ("create", "Pod"), ("create", "HorizontalPodAutoscaler")}, drawn)


class KubeletTest(unittest.TestCase):
    def test_a_terminating_job_pod_fails_before_it_is_removed(self) -> None:
        running, failed = (pod("p", phase, labels={"job-name": "web"}, deletionTimestamp="now") for phase in ("Running", "Failed"))
        self.assertEqual(kubelet.requests(Step("advance", "Pod", 0), [running], "now")[0].body["status"]["phase"], "Failed")
        self.assertEqual(kubelet.requests(Step("advance", "Pod", 0), [failed], "now")[0].method, "DELETE")

    def test_a_finished_pod_does_not_start_again(self) -> None:
        self.assertEqual(kubelet.requests(Step("advance", "Pod", 0), [pod("p", "Succeeded")], "now"), [])

    def test_a_lost_node_reports_nothing_but_users_can_delete_its_pods(self) -> None:
        counts = [len(kubelet.requests(Step(verb, "Pod", 0), [pod("p")], "now", {"node-a"})) for verb in ("advance", "delete")]
        self.assertEqual(counts, [0, 1])


class FindingTest(unittest.TestCase):
    def test_hashes_and_generated_names_do_not_differ(self) -> None:
        stock = [revision("5d4f8", "v1"), pod("web-5d4f8-bbbbb", "Running"), pod("web-5d4f8-ccccc")]
        ours = [revision("77c9b6", "v1"), pod("web-77c9b6-ddddd"), pod("web-77c9b6-fffff", "Running")]
        self.assertEqual(played(stock, ours).found, [])

    def test_a_pod_of_another_revision_differs_and_ends_the_trial(self) -> None:
        revisions = [revision("5d4f8", "v1"), revision("77c9b6", "v2")]
        trial = played([*revisions, pod("web-5d4f8-bbbbb"), event("a")], [*revisions, pod("web-77c9b6-bbbbb")])
        self.assertEqual([one.name for one in trial.found], ["web-<v1>-*#1", "web-<v2>-*#1"])
        self.assertTrue(trial.finished)

    def test_a_budget_may_differ_only_while_an_owner_is_gone(self) -> None:
        stock, ours = ({"kind": "PodDisruptionBudget", "metadata": {"name": "web"}, "status": {"expectedPods": count}} for count in (1, 2))
        left = pod("p", ownerReferences=[{"uid": "gone"}])
        self.assertEqual(played([stock, left], [ours, left]).found, [])
        self.assertEqual([one.field for one in played([stock], [ours]).found], ["status.expectedPods"])

    def test_an_explained_difference_stays_explained_until_it_changes(self) -> None:
        def budget(count: int) -> Json:
            return {"kind": "PodDisruptionBudget", "metadata": {"name": "web"}, "status": {"expectedPods": count}}

        left = pod("p", ownerReferences=[{"uid": "gone"}])
        trial = played([budget(1), left], [budget(2), left])
        for count in (2, 2, 2, 3):
            trial.record(trial.compare(snapshot.take([budget(1)], {}), snapshot.take([budget(count)], {})))
        self.assertEqual([(one.step, one.ours) for one in trial.found], [(5, "3")])

    def test_events_are_a_set_until_they_are_throttled(self) -> None:
        self.assertEqual(played([event("a", 3)], [event("a")]).found, [])
        self.assertEqual(len(played([event("a")], [event("a"), event("b")]).found), 1)
        self.assertEqual(played([event("a", snapshot.EVENT_BURST)], [event("a"), event("b")]).found, [])

    def test_a_version_rule_applies_only_to_older_servers(self) -> None:
        self.assertEqual([len(played([event("create Pod")], [event("Create Pod")], minor).found) for minor in (34, 36)], [0, 2])

    def test_a_difference_counts_only_if_every_replay_shows_it(self) -> None:
        differing = played([event("a")], [])
        for last, reproduced in ((differing, differing.found), (played([], []), [])):
            verdict = Verdict()
            self.assertEqual(sum(len(verdict.add(differing).replays) for _ in range(REPLAYS)), REPLAYS)
            self.assertEqual(verdict.add(last).reproduced, reproduced)

    def test_only_the_first_diagnosis_of_a_waiting_pod_is_compared(self) -> None:
        def tried(*causes: str) -> list[Json]:
            about = {"reason": "FailedScheduling", "involvedObject": {"kind": "Pod", "name": "p", "uid": "0102"}}
            return [pod("p") | {"spec": {}}, *(event(f"0/2 {cause}") | about | {"eventTime": str(at)} for at, cause in enumerate(causes))]

        self.assertEqual(played(tried("full", "tainted"), tried("full")).found, [])
        self.assertEqual(len(played(tried("tainted", "full"), tried("full")).found), 2)

    def test_a_rule_applies_only_after_its_steps(self) -> None:
        found = played([event("a")], []).found[0]
        rules = (findings.Rule("why", "Event", after=[f"create {kind} .*"]) for kind in ("ReplicaSet", "Service"))
        self.assertEqual([rule.matches(found) for rule in rules], [True, False])

    def test_a_report_has_the_seed_and_the_steps_so_far(self) -> None:
        self.assertRegex(played([event("a")], []).found[0].render(), r"seed 1: Event .*\n.*exists\n.*<absent>\n +1\. create ReplicaSet .*\n$")
