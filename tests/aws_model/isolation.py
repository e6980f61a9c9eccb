"""The model's network, and the checks that keep it away from real AWS."""

import ipaddress
import json
import re
from pathlib import Path
from urllib.parse import urlsplit

from .support import check, run

NETWORK = "10.40.0.0/24"
CLOUD = "10.40.0.1"
BALANCER = "10.40.0.2"
METADATA = ("127.0.0.1", 8169)
REGION = "eu-central-1"
ENDPOINT_NAME = "k8s.example.test"
AWS_NAMES = [f"{service}.{REGION}.amazonaws.com" for service in ("ssm", "secretsmanager", "autoscaling", "s3", "releases.s3")]
HOSTS_FILE = f"127.0.0.1 localhost\n{CLOUD} {' '.join(AWS_NAMES)}\n{BALANCER} {ENDPOINT_NAME}\n"


def is_loopback(url: str) -> bool:
    try:
        return ipaddress.ip_address(urlsplit(url).hostname or "").is_loopback
    except ValueError:
        return False


def check_user_data(user_data: str) -> None:
    """Refuses user data that could contact any metadata service but the model's."""
    urls = re.findall(r"^METADATA_URL='(.*)'$", user_data, re.MULTILINE)
    check(len(urls) == 1 and is_loopback(urls[0]), "refusing to start: metadata_url is not a loopback address")
    check(not re.search(r"169\.254\.|fd00:ec2", user_data), "refusing to start: the user data contains a link-local address")
    # The archive's S3 client ignores AWS_EC2_METADATA_DISABLED.
    redirected = "AWS_METADATA_ENDPOINT=$METADATA_URL" in user_data
    check(redirected or "WHEELHOUSE_ARCHIVE" not in user_data, "refusing to start: the archive does not use metadata_url")


def check_routes(routes: str) -> None:
    """Refuses a routing table (`ip -json route`) that leads out of the model's network."""
    check([route["dst"] for route in json.loads(routes)] == [NETWORK], f"refusing to start: unexpected routes {routes}")


def create_network(work: Path) -> None:
    check(not run("ip", "link", "show", "up"), "refusing to start: this is not a new network namespace")
    # `ip netns` and systemd-nspawn keep files in /run.
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    (work / "hosts").write_text(HOSTS_FILE)
    run("mount", "--bind", work / "hosts", "/etc/hosts")
    run("ip", "link", "set", "lo", "up")
    run("ip", "link", "add", "vpc", "address", "02:00:00:00:00:01", "up", "type", "bridge")
    for address in (CLOUD, BALANCER):
        run("ip", "address", "add", f"{address}/24", "dev", "vpc")
    check_routes(run("ip", "-json", "route"))


def attach(name: str, address: str) -> Path:
    """Creates a machine's network namespace on the bridge and returns its path."""
    run("ip", "netns", "add", name)
    run("ip", "link", "add", name, "master", "vpc", "up", "type", "veth", "peer", "name", "ens5", "netns", name)
    run("ip", "-n", name, "address", "add", f"{address}/24", "dev", "ens5")
    for link in ("lo", "ens5"):
        run("ip", "-n", name, "link", "set", link, "up")
    check_routes(run("ip", "-n", name, "-json", "route"))
    return Path("/run/netns") / name
