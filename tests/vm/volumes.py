"""Copies of a node-disk volume, with cgroup v2's freezer and Debian 13's restic and PostgreSQL."""

import json
from pathlib import Path

from .guest import until
from .node import Node, Object, apply, create, ended, output

SCRIPT = (Path(__file__).parent.parent / "src/volumes/postgres.sh").read_text()
COPIES = 3
HOST_PATHS = ("/usr", "/lib", "/lib64", "/etc/passwd")
VARIABLES = {"PATH": "/usr/lib/postgresql/17/bin:/usr/bin:/bin", "PGDATA": "/data/pg", "PGHOST": "/tmp", "PGDATABASE": "postgres"}


def run_postgres(name: str, scale: str, source: Object) -> None:
    """A pod with the machine's programs, and a claim of the same name. `source` has further fields of the claim."""
    apply("PersistentVolumeClaim", name, spec={"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}} | source)
    named: list[tuple[str, Object]] = [(path, {"hostPath": {"path": path}}) for path in HOST_PATHS]
    named += [("/tmp", {"emptyDir": {}}), ("/data", {"persistentVolumeClaim": {"claimName": name}})]
    spec = {
        # The scheduler must choose the node for the claim.
        "nodeName": None,
        "terminationGracePeriodSeconds": 1,
        "securityContext": {"runAsUser": 65534, "runAsGroup": 65534},
        "volumes": [{"name": f"v{number}", **volume} for number, (_, volume) in enumerate(named)],
    }
    mounts = [{"name": f"v{number}", "mountPath": path, "readOnly": path in HOST_PATHS} for number, (path, _) in enumerate(named)]
    variables = [{"name": key, "value": value} for key, value in (VARIABLES | {"SCALE": scale}).items()]
    create(name, SCRIPT.replace("$", "$$"), spec, volumeMounts=mounts, env=variables)


def copies_of_postgres_under_load_are_whole(node: Node) -> None:
    run_postgres("db", "1", {})
    until("pgbench runs", lambda: node.guest.run("find /var/lib/kubelet/pods/ -path '*empty-dir/*/ready' 2>/dev/null || true"))
    transactions = 0
    for _ in range(COPIES):
        copy = json.loads(output("wheelhouse", "cluster", "backup-volumes", "demo", "default/db", "--wait", "-o", "json"))["items"][0]["lastCopy"]
        assert copy["pauseSeconds"] > 0, copy
        run_postgres("check", "", {"dataSourceRef": {"apiGroup": "storage.wheelhouse.dev", "kind": "VolumeCopy", "name": copy["id"]}})
        code, log = ended("check")["exitCode"], output("kubectl", "logs", "check")
        assert code == 0 and int(log.splitlines()[-1]) > transactions, log
        transactions = int(log.splitlines()[-1])
        output("kubectl", "delete", "pod/check", "pvc/check")
    output("kubectl", "delete", "pod/db", "pvc/db")
