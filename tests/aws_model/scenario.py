"""The life of a service on AWS. Each step builds on the previous ones."""

import functools
import json
import re
import shutil
import ssl
from pathlib import Path

from . import artefacts, iam, s3
from .account import Account
from .cloud import Fault
from .isolation import ENDPOINT_NAME
from .machine import Machine
from .support import check, until

INVITATION = "/wheelhouse/hosts/invitation"
OPERATOR = "/var/lib/wheelhouse/host/credentials/operator.kubeconfig"


def three_hosts_form_one_service_despite_failed_writes_and_an_invalid_secret(account: Account) -> None:
    account.cloud.faults.extend([Fault.REJECT] * 3 + [Fault.LOSE_RESPONSE])
    for zone in range(3):
        account.launch_host(zone)
    account.wait("a host has credentials", lambda: (account.site.work / "system").write_text(account.hosts[0].run("cat", OPERATOR)))
    wait_for_replicas(account)
    check(not account.cloud.faults, "the hosts did not meet all injected faults")


def every_host_has_the_ssm_agent_and_operator_credentials(account: Account) -> None:
    hosts = account.hosts.values()
    account.wait("the SSM agents run", lambda: all(host.show("amazon-ssm-agent", "ActiveState") == "active" for host in hosts))
    command = ("wheelhouse", "host", "list", "--kubeconfig", OPERATOR)
    account.wait("each host lists all three", lambda: all(host.run(*command).count("host-") == 3 for host in hosts))


def a_tenant_creates_a_cluster_through_a_restricted_load_balancer(account: Account) -> None:
    check(not account.balancer.admits("192.0.2.1", 443), "allowed_cidrs does not restrict clients")
    install_certificate(account, "first")
    account.wait("a host has published the invitation code", lambda: INVITATION in account.cloud.parameter_keys)
    code = account.cloud.call("ssm", "GetParameter", Name=INVITATION, WithDecryption=True)["Parameter"]["Value"]
    account.wheelhouse("signup", "--name", "acme", "--email", "ops@example.test", "--invitation", code)
    account.wheelhouse("cluster", "create", "shop", "--wait")
    (account.site.work / "shop").write_text(account.wheelhouse("cluster", "kubeconfig", "shop"))
    account.write("created")


def systemd_keeps_the_ports_open_over_a_restart(account: Account) -> None:
    host = account.hosts[0]

    def socket_of_main_process(unit: str, port: int) -> list[str]:
        listener = host.run("ss", "--no-header", "--listening", "--tcp", "--extended", "--processes", f"sport = {port}")
        return [word for word in listener.split() if word.startswith("ino:") and f"pid={host.show(unit, 'MainPID')}," in listener]

    for unit, port in (("wheelhouse-endpoint", 6443), ("wheelhouse-api", 7443)):
        listening = functools.partial(socket_of_main_process, unit, port)
        account.wait(f"{unit} listens", listening)
        before = listening()
        # The second time, it passes on a socket that it has inherited.
        for _ in range(2):
            host.run("systemctl", "restart", unit)
            account.wait(f"{unit} has taken the socket", functools.partial(has_empty_store, host, unit))
            account.wait(f"{unit} listens", listening)
            check(listening() == before, f"{unit} closed its socket")
    account.write("restarted")


def has_empty_store(host: Machine, unit: str) -> bool:
    return host.show(unit, "NFileDescriptorStore") == "0"


def a_node_joins_and_is_drained_before_termination(account: Account) -> None:
    module = account.cloud.modules["nodes"]
    parameter = module.one("aws_ssm_parameter")
    command = json.loads(account.wheelhouse("node-token", "create", "shop", "-o", "json"))["joinCommand"]
    # The node shares the disk of this machine, however full that is.
    command += " --disk-reserve 0"
    account.cloud.call("ssm", "PutParameter", Name=parameter["name"], Type=parameter["type"], KeyId=parameter["key_id"], Value=command)
    machine = account.launch("nodes")
    account.wait("the node registers", lambda: account.items("/api/v1/nodes"))
    (node,) = account.items("/api/v1/nodes")
    check(node["metadata"]["labels"]["tier"] == "web" and any(taint["key"] == "dedicated" for taint in node["spec"]["taints"]), f"wrong node: {node}")
    # The pod never starts, because there is no registry. The drain still has to evict it.
    overrides = {"spec": {"nodeName": machine.id, "terminationGracePeriodSeconds": 0}}
    account.kubectl("run", "web", "--image=web", "--image-pull-policy=Never", f"--overrides={json.dumps(overrides)}")

    machine.metadata["autoscaling/target-lifecycle-state"] = "Terminated"
    account.wait("the node completes the lifecycle hook", lambda: account.cloud.completed_hooks)
    completed = account.cloud.completed_hooks[0]
    hook = module.one("aws_autoscaling_lifecycle_hook")
    check((completed["LifecycleHookName"], completed["InstanceId"]) == (hook["name"], machine.id), f"wrong lifecycle action: {completed}")
    pods = account.items("/api/v1/namespaces/default/pods")
    check(not pods, f"the hook completed before the pod was evicted: {pods}")
    check(machine.show("wheelhouse-node", "ActiveState") in ("inactive", "failed"), "systemd restarted the agent after the drain")
    machine.cut_power()


def each_host_keeps_its_data_over_a_reboot(account: Account) -> None:
    for zone in account.hosts:
        reboot(account, zone)


def the_founder_is_lost_and_replaced(account: Account) -> None:
    founder = account.cloud.call("ssm", "GetParameter", Name="/wheelhouse/hosts/founder")["Parameter"]["Value"]
    (zone,) = (zone for zone in account.hosts if account.host_name(zone) == founder)
    account.hosts[zone].cut_power()
    account.hosts[(zone + 1) % 3].fire("wheelhouse-publish-join.timer")
    account.launch_host(zone)
    wait_for_replicas(account)
    account.write("replaced")


def a_renewed_certificate_is_served_and_a_mismatched_key_is_not(account: Account) -> None:
    host = account.hosts[0]
    work = account.site.work
    key = "/var/lib/wheelhouse/api/tls.key"
    account.wait("the replacement has fetched the certificate", lambda: all(each.run("cat", key) for each in account.hosts.values()))
    put_secret(account, work / "first.crt", work / "aws.key")
    host.fire("wheelhouse-certificate.timer")
    account.wait("the host reports the mismatch", lambda: "does not match" in host.journal("--identifier=wheelhouse-instance"))
    check(host.run("cat", key) == (work / "first.key").read_text().strip(), "the host installed a mismatched key")
    process = host.show("wheelhouse-api", "MainPID")
    install_certificate(account, "renewed")
    check(host.show("wheelhouse-api", "MainPID") == process, "the renewal restarted the tenant API")


def the_replacement_holds_the_data_and_the_drained_node_is_deleted(account: Account) -> None:
    # Without one of the two original hosts, a quorum needs the replacement.
    min(account.hosts.values(), key=lambda host: host.id).cut_power()
    account.write("last")
    account.wait("the drained Node is deleted", lambda: not account.items("/api/v1/nodes"))


def the_hosts_archive_into_the_bucket_without_the_recovery_key(account: Account) -> None:
    cluster = json.loads(until("the cluster is read", lambda: account.wheelhouse("cluster", "get", "shop", "-o", "json")))["id"]
    account.wait("the bucket holds the cluster", lambda: any(key.startswith("archive/") and cluster in key for key in s3.keys(account.backups)))
    module = account.cloud.modules["service"]
    (secret,) = re.findall(r"wheelhouse-recovery-secret-1:(\S+)", account.recovery_key.read_text())
    check(secret not in json.dumps(module.resources) + "".join(module.user_data()), "the recovery key is in Terraform's state")
    # Retention deletes nothing in a run this short, so the policy is asked directly.
    anything = f"arn:aws:s3:::{account.backups}/archive/anything"
    allowed = [iam.allows(module.role_statements(), iam.Permission(action, anything)) for action in ("s3:DeleteObject", "s3:DeleteObjectVersion")]
    check(allowed == [True, False], "hosts must be able to delete objects, and not their versions")


def all_hosts_are_lost_and_the_service_is_recovered_from_the_bucket(account: Account) -> None:
    written = until("the ConfigMaps are read", lambda: account.items("/api/v1/namespaces/default/configmaps"))
    revision = max(int(item["metadata"]["resourceVersion"]) for item in written)

    def is_archived() -> bool:
        spans = json.loads(account.wheelhouse("cluster", "backups", "shop", "-o", "json"))["spans"]
        return any(span["to"]["revision"] >= revision for span in spans)

    account.wait("the last write is archived", is_archived)
    for host in account.hosts.values():
        host.cut_power()
    for zone in range(3):
        account.launch_host(zone)
    founder = account.hosts[0]
    account.wait("a new host has its programs", lambda: (founder.root / "var/lib/wheelhouse.installed").exists())
    # The key goes through the host's memory, as if it were pasted. The units' environment has the model's CA and credentials.
    shutil.copy(account.recovery_key, f"/proc/{founder.init}/root/run/pasted")
    founder.run("env", *founder.run("systemctl", "show-environment").splitlines(), "sh", "-c", "wheelhouse-instance recover </run/pasted")
    check("wheelhouse-recovery." not in founder.run("ls", "/run"), "the host kept the recovery key")
    account.write("recovered")
    account.wait("the tenant's API key works", lambda: "shop" in account.wheelhouse("cluster", "list"))


STEPS = (
    three_hosts_form_one_service_despite_failed_writes_and_an_invalid_secret,
    every_host_has_the_ssm_agent_and_operator_credentials,
    a_tenant_creates_a_cluster_through_a_restricted_load_balancer,
    systemd_keeps_the_ports_open_over_a_restart,
    a_node_joins_and_is_drained_before_termination,
    each_host_keeps_its_data_over_a_reboot,
    the_founder_is_lost_and_replaced,
    a_renewed_certificate_is_served_and_a_mismatched_key_is_not,
    the_replacement_holds_the_data_and_the_drained_node_is_deleted,
    the_hosts_archive_into_the_bucket_without_the_recovery_key,
    all_hosts_are_lost_and_the_service_is_recovered_from_the_bucket,
)


def wait_for_replicas(account: Account) -> None:
    expected = sorted((account.host_name(zone), True, True) for zone in account.hosts)

    def placed() -> bool:
        clusters = account.fleet("clusters")
        for cluster in clusters:
            members = cluster.get("status", {}).get("members", [])
            check(sorted((member["host"], bool(member.get("ready")), bool(member.get("voter"))) for member in members) == expected, f"{members}")
        return bool(clusters)

    account.wait("every cluster has a ready voter on each host", placed)


def reboot(account: Account, zone: int) -> None:
    def incarnation() -> object:
        return next(host["status"]["incarnation"] for host in account.fleet("hosts") if host["metadata"]["name"] == account.host_name(zone))

    before = until("the host is listed", incarnation)
    account.hosts[zone].shut_down()
    # This needs both other hosts, including the one that rebooted last.
    account.write(f"reboot-{zone}")
    account.hosts[zone].boot()
    account.wait(f"{account.host_name(zone)} returns", lambda: incarnation() != before)
    wait_for_replicas(account)


def put_secret(account: Account, certificate: Path, key: Path) -> None:
    secret = json.dumps({"certificate": certificate.read_text(), "private_key": key.read_text()})
    account.cloud.call("secretsmanager", "PutSecretValue", SecretId=account.secret, SecretString=secret)


def install_certificate(account: Account, name: str) -> None:
    certificate, key = artefacts.issue(account.site.work, name, [ENDPOINT_NAME])
    put_secret(account, certificate, key)
    for host in account.hosts.values():
        host.fire("wheelhouse-certificate.timer")

    def serves(host: Machine) -> bool:
        return ssl.get_server_certificate((host.address, 7443), timeout=5) == certificate.read_text()

    account.wait(f"every host serves the {name} certificate", lambda: all(map(serves, account.hosts.values())))
