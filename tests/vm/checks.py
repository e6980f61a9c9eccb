"""The checks. Each creates its own pods."""

import json
import re

from . import firewalls, mesh, nfs, volumes
from .guest import HUGE_PAGES, until
from .node import IDLE, IMAGE, Node, create, ended, event, execute, holds, output, running, wait

MEBIBYTE = 1 << 20


def oom_kills_the_whole_container(node: Node) -> None:
    create("oom", "(busybox dd if=/dev/zero of=/dev/null bs=200M count=1); sleep 5", resources={"limits": {"memory": "32Mi"}})
    state = ended("oom")
    assert state["exitCode"] == 137, f"the shell outlived its child: {state}"


def containers_swap_only_with_limited_swap(node: Node) -> None:
    assert node.status["nodeInfo"]["swap"]["capacity"] > 1000 * MEBIBYTE
    create("unlimited")
    script = "busybox dd if=/dev/zero of=/dev/shm/data bs=1M count=40"
    create("swapping", script, resources={"requests": {"memory": "30Mi"}, "limits": {"memory": "32Mi"}})
    assert node.read(f"{node.cgroup('unlimited')}/memory.swap.max") == "0"
    state = ended("swapping")
    assert (state["exitCode"] == 0) == node.has_limited_swap, state


def secrets_cannot_be_swapped_out(node: Node) -> None:
    assert node.read("/sys/fs/cgroup/system.slice/wheelhouse-node.service/memory.swap.max") == "0"


def weights_and_limits_survive_a_systemd_reload(node: Node) -> None:
    create("burstable", resources={"requests": {"cpu": "500m"}, "limits": {"cpu": "750m", "memory": "64Mi"}})
    container = node.cgroup("burstable")
    assert container.endswith(".scope") == node.has_slices, container
    until("the Burstable class has its pod's weight", lambda: node.read(f"{container}/../../cpu.weight") == "20")
    node.guest.run("systemctl daemon-reload")
    assert node.read(f"{container}/../{{cpu.weight,cpu.max,memory.max}}").splitlines() == ["20", "75000 100000", str(64 * MEBIBYTE)]
    assert node.read(f"{container}/../../../*besteffort*/cpu.weight") == "1"
    allocatable = int(node.status["allocatable"]["memory"].removesuffix("Ki")) << 10
    assert abs(int(node.read(f"{container}/../../../memory.max")) - allocatable - 100 * MEBIBYTE) < MEBIBYTE


def resize_changes_both_cgroups_and_deletion_removes_them(node: Node) -> None:
    create("resized", resources={"requests": {"memory": "32Mi"}, "limits": {"memory": "64Mi"}})
    container = node.cgroup("resized")
    swap = node.read(f"{container}/memory.swap.max")
    patch = {"spec": {"containers": [{"name": "main", "resources": {"limits": {"memory": "96Mi"}}}]}}
    output("kubectl", "patch", "pod/resized", "--subresource=resize", "-p", json.dumps(patch))
    until("the limits change", lambda: node.read(f"{container}/{{.,..}}/memory.max").split() == [str(96 * MEBIBYTE)] * 2)
    assert node.read(f"{container}/{{memory.swap.max,memory.oom.group}}").split() == [swap, "1"]
    output("kubectl", "delete", "pod/resized")
    node.guest.run(f"test ! -e {container.rpartition('/')[0]}")


def statistics_come_from_the_containers_cgroup(node: Node) -> None:
    create("measured")
    running("measured")
    pods = json.loads(output("kubectl", "get", "--raw", "/api/v1/nodes/vm/proxy/stats/summary"))["pods"]
    (pod,) = (pod for pod in pods if pod["podRef"]["name"] == "measured")
    assert pod["containers"][0]["memory"]["workingSetBytes"] > 0 and "network" in pod, pod


def pods_get_the_huge_pages_that_they_request(node: Node) -> None:
    assert node.status["allocatable"]["hugepages-2Mi"] == f"{2 * HUGE_PAGES}Mi"
    script = "busybox fallocate -l 4194304 /huge/a && ! busybox fallocate -l 2097152 /huge/b && { " + IDLE + "; }"
    volumes = [{"name": "huge", "emptyDir": {"medium": "HugePages"}}]
    resources = {"limits": {"hugepages-2Mi": "4Mi", "memory": "32Mi"}}
    create("huge", script, {"volumes": volumes}, resources=resources, volumeMounts=[{"name": "huge", "mountPath": "/huge"}])
    container = node.cgroup("huge")
    assert node.read(f"{container}/{{.,..}}/hugetlb.2MB.max").split() == [str(4 * MEBIBYTE)] * 2
    until("the pod has used its pages", lambda: node.read(f"{container}/hugetlb.2MB.current") == str(4 * MEBIBYTE))
    running("huge")


def agent_logs_to_the_journal_and_restarts_below_its_pods(node: Node) -> None:
    create("survivor")
    processes = f"{node.cgroup('survivor')}/cgroup.procs"
    before = node.read(processes)
    node.guest.run("systemctl restart wheelhouse-node")
    journal = "journalctl -o cat _SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID wheelhouse-node)"
    until("the journal has the new agent's log", lambda: "registered the node" in node.guest.run(journal))
    assert "\x1b" not in node.guest.run(f"{journal} --all"), "the journal has colour codes"
    assert node.read("/proc/$(systemctl show -P MainPID wheelhouse-node)/oom_score_adj") == "-999"
    assert node.read(processes) == before


def user_namespace_maps_root_and_its_volumes(node: Node) -> None:
    spec = {"hostUsers": False, "volumes": [{"name": "data", "hostPath": {"path": "/srv"}}]}
    create("users", f"id -u > /data/uid; {IDLE}", spec, volumeMounts=[{"name": "data", "mountPath": "/data"}])
    process = node.read(f"{node.cgroup('users')}/cgroup.procs").split()[0]
    assert re.fullmatch(r"0 +[1-9]\d{4,} +65536", node.read(f"/proc/{process}/uid_map"))
    until("root in the pod owns its file as root", lambda: node.guest.attempt("cat /srv/uid; stat -c %u /srv/uid") == (0, "0\n0"))


def recursive_read_only_covers_submounts(node: Node) -> None:
    node.guest.run("mkdir -p /opt/sub; mountpoint -q /opt/sub || mount -t tmpfs tmpfs /opt/sub")
    mounts = [{"name": "opt", "mountPath": f"/{mode}", "readOnly": True, "recursiveReadOnly": mode} for mode in ("Enabled", "Disabled")]
    volumes = [{"name": "opt", "hostPath": {"path": "/opt"}}]
    create("recursive", "touch /Disabled/sub/a && ! touch /Enabled/sub/b", {"volumes": volumes}, volumeMounts=mounts)
    assert ended("recursive")["exitCode"] == 0


def image_volumes_and_strict_groups_work(node: Node) -> None:
    context = {"runAsUser": 1, "runAsGroup": 2, "supplementalGroups": [3], "supplementalGroupsPolicy": "Strict"}
    spec = {"securityContext": context, "volumes": [{"name": "kit", "image": {"reference": IMAGE}}]}
    mounts = [{"name": "kit", "mountPath": "/kit"}]
    create("kit", "test -f /kit/bin/busybox", spec, volumeMounts=mounts)
    assert ended("kit")["exitCode"] == 0
    user = json.loads(output("kubectl", "get", "pod/kit", "-o", "jsonpath={.status.containerStatuses[0].user.linux}"))
    assert user == {"uid": 1, "gid": 2, "supplementalGroups": [2, 3]}, user


def apparmor_confines_pods(node: Node) -> None:
    create("confined", securityContext={"appArmorProfile": {"type": "Localhost", "localhostProfile": "no-tmp"}})
    event("confined", "no-tmp")
    node.guest.run("echo 'profile no-tmp flags=(attach_disconnected) { file, signal, deny /tmp/** w, }' | apparmor_parser --replace")
    create("default")
    create("unconfined", securityContext={"appArmorProfile": {"type": "Unconfined"}})
    expected = {"confined": "no-tmp (enforce)\ndenied", "default": "cri-containerd.apparmor.d (enforce)", "unconfined": "unconfined"}
    for name, wanted in expected.items():
        running(name)
        seen = execute(name, "cat /proc/1/attr/current; touch /tmp/file || echo denied")
        assert seen == wanted, (name, seen)


def reboot_stops_pods_gracefully(node: Node) -> None:
    volumes = [{"name": "data", "hostPath": {"path": "/srv"}}]
    lifecycle = {"preStop": {"exec": {"command": ["sh", "-c", "sleep 2; touch /data/stopped"]}}}
    create("draining", IDLE, {"volumes": volumes}, lifecycle=lifecycle, volumeMounts=[{"name": "data", "mountPath": "/data"}])
    running("draining")
    node.guest.run("rm -f /srv/stopped")
    node.guest.reboot()
    # The machine has no address until `await_boot`, so only the old agent can have written this.
    try:
        status = wait("pod/draining", "is terminated", lambda status: status.get("reason") == "Terminated")
        assert holds(status, "DisruptionTarget"), status
        wait("node/vm", "is not ready", lambda status: not holds(status, "Ready"))
    finally:
        node.guest.await_boot()
    node.guest.run("test -f /srv/stopped; mount -o ro /dev/vdb /mnt; swapon /swap")
    wait("node/vm", "is ready", lambda status: holds(status, "Ready"))


def leaving_removes_all_cgroups_and_mounts(node: Node) -> None:
    with nfs.abandoned_export(node):
        node.guest.run("systemctl disable --no-reload wheelhouse-node; wheelhouse-node leave --force; systemctl stop wheelhouse-node")
        output("kubectl", "delete", "pods", "--all", "--force")
    assert node.guest.run("find /sys/fs/cgroup /run/systemd -name 'kubepods*'") == ""


FOR_EVERY_RUNTIME = [
    oom_kills_the_whole_container,
    containers_swap_only_with_limited_swap,
    secrets_cannot_be_swapped_out,
    weights_and_limits_survive_a_systemd_reload,
    resize_changes_both_cgroups_and_deletion_removes_them,
    statistics_come_from_the_containers_cgroup,
    pods_get_the_huge_pages_that_they_request,
    agent_logs_to_the_journal_and_restarts_below_its_pods,
    volumes.copies_of_postgres_under_load_are_whole,
]
FOR_CONTAINERD_2 = [user_namespace_maps_root_and_its_volumes, recursive_read_only_covers_submounts, image_volumes_and_strict_groups_work]
FOR_ONE_DRIVER = [apparmor_confines_pods, *nfs.CHECKS, *mesh.CHECKS, *firewalls.CHECKS]
LAST = [reboot_stops_pods_gracefully, leaving_removes_all_cgroups_and_mounts]
