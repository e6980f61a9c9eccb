"""`nfs` volumes, against the kernel's server on the same machine."""

import contextlib
import json
from collections.abc import Iterator

from .guest import ADDRESS, until
from .node import IDLE, Node, Object, apply, create, ended, event, execute, holds, output, running, wait

EXPORT = "/srv/export"
INLINE = {"name": "inline", "nfs": {"server": ADDRESS, "path": EXPORT}}


def serve(node: Node) -> None:
    """Exports a directory with one file. The server maps root to nobody, as it does by default."""
    node.guest.run(f"""
        install -d -m 777 {EXPORT}
        echo rows > {EXPORT}/kept
        echo '{EXPORT} *(rw,no_subtree_check)' > /etc/exports
        systemctl start nfs-server
    """)


@contextlib.contextmanager
def outage(node: Node) -> Iterator[None]:
    node.guest.run("nft 'table inet outage { chain input { type filter hook input priority 0; tcp dport { 111, 2049 } drop; }; }'")
    try:
        yield
    finally:
        node.guest.run("nft delete table inet outage")


def claimed(name: str, server: str, *options: str) -> Object:
    """Creates a PersistentVolume with its claim, and returns a pod's volume for it."""
    common = {"accessModes": ["ReadWriteMany"], "storageClassName": ""}
    size = {"storage": "1Gi"}
    apply("PersistentVolume", name, spec=common | {"capacity": size, "mountOptions": options, "nfs": {"server": server, "path": EXPORT}})
    apply("PersistentVolumeClaim", name, spec=common | {"volumeName": name, "resources": {"requests": size}})
    wait(f"pvc/{name}", "is bound", lambda status: status.get("phase") == "Bound")
    return {"name": name, "persistentVolumeClaim": {"claimName": name}}


def create_user(name: str, *volumes: Object) -> None:
    """A pod with each volume at its name, and a subPath of the first at /part."""
    mounts = [{"name": volume["name"], "mountPath": f"/{volume['name']}"} for volume in volumes]
    mounts.append({"name": volumes[0]["name"], "mountPath": "/part", "subPath": "a/b"})
    create(name, IDLE, {"volumes": volumes, "securityContext": {"fsGroup": 7}}, volumeMounts=mounts)


def mounted(node: Node) -> list[str]:
    return [line for line in node.read("/proc/mounts").splitlines() if line.split()[2] in ("nfs", "nfs4")]


def measured(name: str) -> set[str]:
    """The pod's volumes that have statistics."""
    pods = json.loads(output("kubectl", "get", "--request-timeout=60s", "--raw", "/api/v1/nodes/vm/proxy/stats/summary"))["pods"]
    return {volume["name"] for pod in pods if pod["podRef"]["name"] == name for volume in pod.get("volume", []) if volume["capacityBytes"]}


def nfs_volumes_share_files_and_keep_them(node: Node) -> None:
    serve(node)
    read_only = {"name": "ipv6", "nfs": {"server": "::1", "path": EXPORT, "readOnly": True}}
    create_user("writer", INLINE, read_only, claimed("v3", "localhost", "nfsvers=3", "noexec"))
    running("writer")
    assert execute("writer", "echo new > /part/file; cat /inline/kept /v3/a/b/file /ipv6/a/b/file; ! touch /ipv6/file").split() == ["rows", "new", "new"]
    (options,) = (line.split()[3].split(",") for line in mounted(node) if "kubernetes.io~nfs/v3 " in line)
    assert {"vers=3", "noexec"} <= set(options), options
    until("the volumes have statistics", lambda: measured("writer") == {"inline", "ipv6", "v3"})
    output("kubectl", "delete", "pod/writer")
    assert mounted(node) == []
    assert node.read(f"{EXPORT}/{{kept,a/b/file}}").split() == ["rows", "new"]
    assert node.guest.run(f"find {EXPORT} -gid 7") == "", "fsGroup was applied"


def nfs_failures_are_events(node: Node) -> None:
    serve(node)
    node.guest.run("mv /usr/sbin/mount.nfs /root")
    try:
        create_user("refused", {"name": "absent", "nfs": {"server": ADDRESS, "path": f"{EXPORT}/absent"}})
        event("refused", "install nfs-common")
    finally:
        node.guest.run("mv /root/mount.nfs /usr/sbin")
    event("refused", "No such file or directory")


def nfs_outage_blocks_only_new_mounts(node: Node) -> None:
    serve(node)
    create_user("stranded", INLINE, claimed("v3", "localhost", "nfsvers=3", "noexec"), {"name": "scratch", "emptyDir": {}})
    running("stranded")
    before = mounted(node)
    with outage(node):
        until("only the emptyDir has statistics", lambda: measured("stranded") == {"scratch"})
        create_user("late", INLINE)
        event("late", "the server did not respond")
        node.guest.run("timeout 120 systemctl restart wheelhouse-node")
        create("bystander", "true")
        assert ended("bystander")["exitCode"] == 0
        wait("node/vm", "is ready", lambda status: holds(status, "Ready"))
        assert mounted(node) == before
        output("kubectl", "delete", "pod/stranded", "--timeout=300s")
        assert mounted(node) == []
    running("late")
    assert execute("late", "cat /inline/kept") == "rows"


@contextlib.contextmanager
def abandoned_export(node: Node) -> Iterator[None]:
    """Mounts an export. The body must unmount it without its server, and keep its files."""
    serve(node)
    create_user("abandoned", INLINE)
    running("abandoned")
    with outage(node):
        yield
    assert mounted(node) == []
    assert node.read(f"{EXPORT}/kept") == "rows"


CHECKS = [nfs_volumes_share_files_and_keep_them, nfs_failures_are_events, nfs_outage_blocks_only_new_mounts]
