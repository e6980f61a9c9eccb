"""What may happen to a node. Each event checks what is special about it; the common rules are checked after it."""

import re
import shlex
import shutil
import socket
import ssl
from pathlib import Path

from .daemons import daemon_restart
from .life import NAMING_SECONDS, WITNESS, Life
from .machine import STATE, Machine
from .site import GATEWAY, SECOND_RESOLVER, Violation, shell, until
from .traits import Step

# Files that a power cut may leave empty, and that the agent can write again.
_REWRITTEN = ("etc/cni/net.d/05-wheelhouse.conflist", *(f"{STATE}/{name}" for name in ("containerd.toml", "network.json", "machine.json", "serving.pem")))
_ADDRESS_RECORDS = "/run/wheelhouse-node/cni/wheelhouse"
_NO_NEW_PODS = "node.kubernetes.io/network-unavailable:NoSchedule"


def _has_fixed_address(life: Life) -> bool:
    return any(flag.startswith("--node-ip") for flag in life.flags)


def _boot(life: Life) -> None:
    life.machine.boot()
    boot_id = life.machine.run("cat /run/boot_id").strip()
    until("the Node reports the new boot", lambda: life.site.get(f"nodes/{life.node}")["status"]["nodeInfo"]["bootID"] == boot_id)


def _serves_its_address(life: Life) -> bool:
    context = ssl.create_default_context(cafile=life.machine.disk / STATE / "ca.crt")
    try:
        with socket.create_connection((life.machine.address, 10250), 5) as plain, context.wrap_socket(plain, server_hostname=life.machine.address):
            return True
    except OSError:
        return False


def _without_restart(life: Life, change: Step) -> None:
    """No container restarts, and no DNS query of a pod fails."""
    ask = "while :; do nslookup -type=a witness.default.svc.cluster.local. >/dev/null || echo failed; busybox usleep 50000; done"
    pod = life.create_pod(ask)
    life.until_running(pod)
    databases = until("the database runs", life.databases)
    change(life)
    life.check()
    failures = life.site.text("GET", f"{pod}/log")
    life.site.text("DELETE", pod)
    if failures or life.databases() != databases:
        raise Violation(f"DNS queries: {failures!r}; the database ran in {databases}, and now in {life.databases()}")


def _restart(life: Life) -> None:
    life.machine.restart_agent()
    if "port 6443" not in life.warnings:
        until("the stand-in exits", lambda: not life.machine.attempt("pgrep -f 'wheelhouse-node [s]tand-in'")[0])


def agent_restart(life: Life) -> None:
    _without_restart(life, _restart)


def rollback_and_upgrade(life: Life) -> None:
    """Only where the older agent can work."""
    if life.programs.older_agent is None or life.site.has_mesh or life.machine.boot_scripts or _has_fixed_address(life) or (life.machine.disk / "bin/nft").exists():
        return
    if life.machine.run("cat /etc/resolv.conf").split()[-1] not in (GATEWAY, SECOND_RESOLVER):
        return
    life.machine.install("wheelhouse-node", life.programs.older_agent)
    _restart(life)
    life.check()
    life.machine.install("wheelhouse-node", life.programs.agent)
    _without_restart(life, _restart)


def containerd_update(life: Life) -> None:
    """The agent's own restart of a killed containerd first makes it run from a file that this machine can replace."""
    program = life.machine.disk / "bin/containerd"
    install = f"cp {shutil.which('containerd')} {program}.new; mv {program}.new {program}"
    process = "$(pgrep -f '^containerd --config')"

    def runs_that_file() -> bool:
        return life.machine.attempt(f"readlink /proc/{process}/exe")[1].strip() == str(program)

    def update(life: Life) -> None:
        for script in (f"{install}; kill {process}", install):
            life.machine.run(script)
            until("containerd runs from the new file", runs_that_file, NAMING_SECONDS)

    _without_restart(life, update)


def dhcp(life: Life) -> None:
    if not _has_fixed_address(life):
        machine, old = life.machine, life.machine.address
        machine.address = life.machine.new_address()
        promote = "echo 1 >/proc/sys/net/ipv4/conf/eth0/promote_secondaries"
        machine.run(f"{promote}; ip address add {machine.address}/16 brd + dev eth0; ip address del {old}/16 dev eth0")
        until("the kubelet's certificate has the new address", lambda: _serves_its_address(life), NAMING_SECONDS)


def reboot_with_another_address(life: Life) -> None:
    life.machine.cut_power()
    if not _has_fixed_address(life):
        life.machine.address = life.machine.new_address()
    _boot(life)
    until("the kubelet's certificate has the new address", lambda: _serves_its_address(life), NAMING_SECONDS)


def power_cut_with_emptied_files(life: Life) -> None:
    life.machine.cut_power()
    for name in _REWRITTEN:
        if (life.machine.disk / name).exists():
            (life.machine.disk / name).write_text("")
    _boot(life)


def new_resolver(life: Life) -> None:
    life.machine.run(f"printf 'search moved.example\\nnameserver {SECOND_RESOLVER}\\n' >/etc/next; mv /etc/next /etc/resolv.conf")
    life.outside_domain = "moved.example"
    # NetworkManager writes the file from its profile at each start.
    for scripts in (life.machine.boot_scripts, life.daemon_scripts):
        scripts[:] = [script.replace(f"dns={GATEWAY}", f"dns={SECOND_RESOLVER}\\ndns-search=moved.example") for script in scripts]

    def reaches_a_new_pod() -> bool:
        pod = life.create_pod("busybox grep moved.example /etc/resolv.conf", restartPolicy="Never")
        phase = until("the pod ends", lambda: {"Succeeded": "yes", "Failed": "no"}.get(life.site.phase(pod)))
        life.site.text("DELETE", pod)
        return phase == "yes"

    until("a new pod has the new search domain", reaches_a_new_pod, NAMING_SECONDS)
    life.pod_lines["search"] = r"search .* moved\.example"


def firewall_reload(life: Life) -> None:
    life.machine.run(f"printf 'flush ruleset\\n%s\\n' {shlex.quote(life.firewall)} | nft -f -")


def closed_firewall(life: Life) -> None:
    rules = "type filter hook input priority 0; policy drop; ct state established,related accept; iifname lo accept;"
    life.machine.run(f"nft 'table inet closed {{ chain input {{ {rules} }}; }}'")
    life.until_named("Ready=False .*resolve a name.* drops by default")
    until("the Node takes no pods", lambda: _NO_NEW_PODS in life.taints(), NAMING_SECONDS)
    life.machine.run("nft delete table inet closed")


def closed_forwarding(life: Life) -> None:
    life.machine.run("nft 'table inet closed { chain forward { type filter hook forward priority 0; reject; }; }'")
    life.until_named("Ready=False .*reach another pod.* chain forward of table inet closed")
    life.machine.run("nft delete table inet closed")


def check_command(life: Life) -> None:
    """The ports that the node's own agent holds are no fault."""
    until("the agent runs", life.machine.agent)
    life.machine.run("wheelhouse-node check")


def network_drops_pod_addresses(life: Life) -> None:
    """The mesh is not affected."""
    rules = "type filter hook postrouting priority 0; oifname eth0 ip saddr 10.244.0.0/16 drop; udp dport 8472 drop;"
    life.machine.run(f"nft 'table ip cloud {{ chain out {{ {rules} }}; }}'")
    if life.site.has_mesh:
        life.machine.run("nft flush chain ip cloud out; nft add rule ip cloud out oifname eth0 ip saddr 10.244.0.0/16 ip daddr 10.244.0.0/16 drop")
        life.check()
        life.machine.run("nft delete table ip cloud")
        return
    # The condition has the reason of its first finding.
    reason = "" if life.warnings else "OtherNodesUnreachable"
    life.until_named(f"NetworkDegraded=True {reason}.*cannot reach the pod network of .*--always-tunnel")
    life.until_ready(0)
    life.machine.run("nft delete table ip cloud")
    until("the condition is cleared", lambda: "cannot reach the pod network" not in life.complaints(), NAMING_SECONDS)


def _wrap_runc(life: Life, before_creating: str) -> Path:
    wrapper = life.machine.disk / "bin/runc"
    wrapper.write_text(f'#!/bin/sh\ncase " $* " in *" create "*) {before_creating} ;; esac\nexec {shutil.which("runc")} "$@"\n')
    wrapper.chmod(0o755)
    return wrapper


def slow_runc(life: Life) -> None:
    """After a reboot each sandbox takes longer than the Node may keep silent. The node must still become Ready."""
    life.machine.cut_power()
    called = life.machine.disk / "runc-was-called"
    wrapper = _wrap_runc(life, f"touch {called}; sleep {NAMING_SECONDS}")
    _boot(life)
    until("a sandbox is started", called.exists)
    life.until_named("NetworkUnavailable=True .*very slow")
    life.until_ready()
    wrapper.unlink()
    called.unlink()


def _addresses(life: Life) -> int:
    return life.machine.run(f"ls {_ADDRESS_RECORDS}").count("address-10.")


def full_pod_cidr(life: Life) -> None:
    """The agent starts while no address is free for its second probe."""
    until("the database runs", life.databases)
    prefix = life.site.get(f"nodes/{life.node}")["spec"]["podCIDR"].rpartition(".")[0]
    until("only the database and the probes have addresses", lambda: _addresses(life) == 3)
    fill = f"for n in $(seq 2 254); do [ -e address-{prefix}.$n ] || printf 'filler\\neth0\\n' >address-{prefix}.$n; done"
    life.machine.run(f"cd {_ADDRESS_RECORDS}; rm $(grep -l wheelhouse-probe-server address-*); {fill}")
    _restart(life)
    life.until_named("NetworkDegraded=True .*pods are not checked.*no free address")
    life.until_ready(0)
    life.machine.run(f"rm $(grep -l filler {_ADDRESS_RECORDS}/address-*)")
    until("the condition is cleared", lambda: "pods are not checked" not in life.complaints(), NAMING_SECONDS)
    closed_forwarding(life)


def broken_runc(life: Life) -> None:
    """New sandboxes fail. The running pod is fine, and must not be evicted."""
    until("the database runs", life.databases)
    wrapper = _wrap_runc(life, "exit 1")
    pod = life.create_pod("true")
    life.until_named("NetworkUnavailable=True .*start a pod's sandbox")
    if until("the Node takes no pods", life.taints, NAMING_SECONDS) != [_NO_NEW_PODS]:
        raise Violation(f"the Node has the taints {life.taints()}")
    wrapper.unlink()
    life.site.text("DELETE", pod)


def hanging_runc(life: Life) -> None:
    """New sandboxes hang, long before the kubelet would give one up. The running pod is fine, and must not be evicted."""
    until("the database runs", life.databases)
    called = life.machine.disk / "runc-was-called"
    wrapper = _wrap_runc(life, f'touch {called}; while [ -e "$0" ]; do sleep 1; done')
    pod = life.create_pod("sleep 1000")
    until("a sandbox is started", called.exists)
    life.until_named("NetworkUnavailable=True .*or hangs")
    if until("the Node takes no pods", life.taints, NAMING_SECONDS) != [_NO_NEW_PODS]:
        raise Violation(f"the Node has the taints {life.taints()}")
    wrapper.unlink()
    life.until_running(pod)
    life.site.text("DELETE", pod)
    called.unlink()


def host_port_53(life: Life) -> None:
    pod = life.create_pod("sleep 1000", {"ports": [{"containerPort": 53, "hostPort": 53, "protocol": "UDP"}]})
    life.until_running(pod)
    # The port is the pod's now, as the user has asked.
    own_services, life.own_services = life.own_services, [command for command in life.own_services if "127.0.0.1" not in command or "nslookup" not in command]
    resolves_locally = "nameserver" not in life.machine.run("cat /etc/resolv.conf")
    if not resolves_locally:
        life.check()
    life.site.text("DELETE", pod)
    until("the host port is closed", lambda: "udp . 53" not in life.machine.run("nft list table ip wheelhouse-hostports"))
    life.own_services = own_services


def vpn_to_a_pod_cidr(life: Life) -> None:
    cidr = life.site.get(f"nodes/{WITNESS}")["spec"]["podCIDR"]
    life.machine.run(f"ip link add vpn up type bridge; ip route replace {cidr} dev vpn")
    life.until_named(f"RouteConflict.*{re.escape(cidr)} on vpn")
    life.machine.run(f"ip route show {cidr} | grep 'dev vpn'; ip link del vpn")


def _copy(life: Life, keeps_machine_id: bool) -> None:
    """The copy of the disk boots beside the original, refuses, and leaves."""
    original = life.machine
    copy = Machine(life.site, f"{original.name}-copy{len(life.copies)}", life.programs.agent)
    life.copies.append(copy)
    original.cut_power()
    shell(f"cp -a {original.disk}/etc {original.disk}/opt {original.disk}/var {copy.disk}")
    settings = copy.disk / STATE / "node.json"
    # Both machines are on one kernel.
    settings.write_text(settings.read_text().replace(original.cgroup, copy.cgroup))
    if not keeps_machine_id:
        copy.new_machine_id()
    _boot(life)
    until("the database runs", life.databases)
    copy.boot()
    copy.enable()

    def has_refused() -> bool:
        life.check_machine()
        return "belongs to another machine" in (copy.folder / "console").read_text()

    until("the copy refuses to start", has_refused, NAMING_SECONDS)
    joined, said = copy.join("--no-start", f"--node-name={life.node}")
    if joined or "is a copy" not in said:
        raise Violation(f"a join on the copy said: {said}")
    (copy.disk / "unit").unlink()
    copy.run("wheelhouse-node leave")
    copy.cut_power()
    if life.site.get(f"nodes/{life.node}").get("spec", {"unschedulable": True}).get("unschedulable"):
        raise Violation("the copy has drained or deleted the original's Node")


def copy_with_new_id(life: Life) -> None:
    _copy(life, keeps_machine_id=False)


def plain_copy(life: Life) -> None:
    _copy(life, keeps_machine_id=True)


def twin_from_one_image(life: Life) -> None:
    """Another machine has the same machine ID and host name, and has not joined yet."""
    twin = Machine(life.site, f"{life.machine.name}-twin{len(life.copies)}", life.programs.agent)
    life.copies.append(twin)
    twin.hostname = life.machine.hostname
    shutil.copy(life.machine.disk / "etc/machine-id", twin.disk / "etc")
    twin.boot()
    joined, said = twin.join("--no-start")
    if joined or "already exists on another machine" not in said:
        raise Violation(f"the twin's join said: {said}")


def join_again(life: Life) -> None:
    mtu = int(life.pod_lines.get("mtu", "mtu 1450").split()[1]) - 10
    succeeded, said = life.machine.join("--taints=new=true:NoSchedule")
    if succeeded or "kubectl taint" not in said:
        raise Violation(f"a join with a taint that the Node will not get said: {said}")

    def change(life: Life) -> None:
        sites = [flag for flag in life.flags if flag.startswith("--labels=network.")]
        succeeded, said = life.machine.join(f"--mtu={mtu}", f"--labels=mtu{mtu}=true", *sites)
        if not succeeded:
            raise Violation(f"the second join failed: {said}")

        def is_applied() -> bool:
            labels = [key for key in life.site.get(f"nodes/{life.node}")["metadata"]["labels"] if key.startswith("mtu")]
            return labels == [f"mtu{mtu}"] and f'"mtu":{mtu}' in Path(life.machine.disk, _REWRITTEN[0]).read_text()

        until(f"the node has the new label and MTU; join said: {said}", is_applied, NAMING_SECONDS)
        life.pod_lines["mtu"] = f"mtu {mtu}"

    _without_restart(life, change)


def join_with_doubtful_flags(life: Life) -> None:
    """Each gets a warning. With `--no-start` they are only stored, so the old settings can be put back."""
    settings = life.machine.disk / STATE / "node.json"
    before = settings.read_text()
    life.machine.join("--no-start", "--mtu=1300")
    succeeded, said = life.machine.join("--no-start", "--mtu=14000", "--resolv-conf=/etc/resolv.typo", "--manifests=/etc/manifests.typo")
    settings.write_text(before)
    if not succeeded or not all(re.search(f"warning: .*{cause}", said) for cause in ("drain it", "check --mtu", "check --resolv-conf", "check --manifests")):
        raise Violation(f"join said: {said}")


def join_with_another_runtime(life: Life) -> None:
    """The agent is stopped, and its containers run on."""
    typo = "--runtime-endpoint=unix:///run/typo.sock"
    until("the database runs", life.databases)
    agent = until("the agent runs", life.machine.agent)
    (life.machine.disk / "unit").rename(life.machine.disk / "disabled")
    life.machine.run(f"kill {agent}")
    until("the agent has exited", lambda: not life.machine.attempt(f"kill -0 {agent}")[0])
    joined, said = life.machine.join("--no-start", *life.flags, typo)
    (life.machine.disk / "disabled").rename(life.machine.disk / "unit")
    checked = life.machine.attempt(f"wheelhouse-node check {typo}")[1]
    if joined or "--runtime-endpoint cannot change" not in said or not all("/run/typo.sock does not exist" in text for text in (said, checked)):
        raise Violation(f"join said: {said}; check said: {checked}")


def hanging_sandbox(life: Life) -> None:
    """It is still starting at `leave`, so this ends a life. Without other pods, `leave` is done before containerd has given it up."""
    life.site.text("DELETE", life.database_pod)
    until("only the probes have addresses", lambda: _addresses(life) == 2)
    called = life.machine.disk / "runc-was-called"
    wrapper = _wrap_runc(life, f"touch {called}; sleep 1000")
    life.create_pod("true")
    until("a sandbox is started", called.exists)
    wrapper.unlink()


def full_disk(life: Life) -> None:
    """The pressure lasts for five minutes, so this ends a life."""
    used = shutil.disk_usage(life.machine.disk).used
    shell(f"mount -o remount,size={used} {life.machine.disk}")
    life.until_named("DiskPressure=True")
    shell(f"mount -o remount,size=4g {life.machine.disk}")


EVENTS: list[Step] = [
    agent_restart,
    rollback_and_upgrade,
    containerd_update,
    dhcp,
    reboot_with_another_address,
    power_cut_with_emptied_files,
    new_resolver,
    daemon_restart,
    firewall_reload,
    closed_firewall,
    closed_forwarding,
    check_command,
    network_drops_pod_addresses,
    broken_runc,
    slow_runc,
    hanging_runc,
    full_pod_cidr,
    host_port_53,
    vpn_to_a_pod_cidr,
    copy_with_new_id,
    plain_copy,
    twin_from_one_image,
    join_again,
    join_with_doubtful_flags,
    join_with_another_runtime,
]
ENDINGS: list[Step] = [full_disk, hanging_sandbox]
