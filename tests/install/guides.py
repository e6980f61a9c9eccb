"""Follows tenants' guides against `wheelhouse up --demo`, and checks the output that they show.

As root, after `make build` and `tools/provision peers`:

    . tools/environment.sh; PYTHONPATH=tests:tools python3 -m install.guides [--record] [PAGE...]

Each page has its own home directory. It also has its own account, unless it needs the demo's node.
transcript.py describes the pages' format.
"""

# Peer: kubectl (kubernetes-client): It runs the commands of the tenants' guides
# Peer: Traefik (traefik): Its chart, at its defaults, serves the Ingress of a guide

import argparse
import contextlib
import json
import os
import re
import shlex
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from ecosystem.images import Image
from ecosystem.manifests import CHECKOUTS, checkout
from package.release import CHECKOUT

from .debian import output
from .machine import ENVIRONMENT
from .terminal import Terminal, open_terminal
from .transcript import Directive, parse

API = "https://127.0.0.1:7443"
# Both names lead to loopback, in a network namespace that has no route out.
PROVIDER = "login.example.com"
RECEIVER = "siem.example.com"
# A service limits the sign-ups from one address.
PAGES_PER_SERVICE = 15
WITH_TRAEFIK = CHECKOUT / "docs/tenant/https.md"
DELETE_CLUSTERS = "wheelhouse --quiet cluster list -o name | xargs -r -n1 wheelhouse cluster delete --yes --wait"


def pages() -> list[Path]:
    """The guides that have commands, except the one that needs a checkout."""
    return [page for page in sorted(CHECKOUT.glob("docs/tenant/*.md")) if parse(page.read_text()) and page != WITH_TRAEFIK]


def traefik_chart() -> Path | None:
    return checkout("traefik") / "traefik" if CHECKOUTS in os.environ and checkout("traefik").is_dir() else None


def installed(name: str) -> str:
    return output(CHECKOUT / "tools/install", name)


@contextlib.contextmanager
def shell_in(home: Path) -> Iterator[Terminal]:
    own = {"HOME": str(home), "PATH": f"{os.environ['CARGO_TARGET_DIR']}/release:{os.environ['PATH']}", "TZ": "UTC", "TERM": "dumb"}
    with open_terminal(["env", f"--chdir={home}", "bash"], ENVIRONMENT | own) as terminal:
        yield terminal


@contextlib.contextmanager
def service(folder: Path) -> Iterator[None]:
    with shell_in(folder) as shell:
        shell.run(f"echo 127.0.0.1 localhost {PROVIDER} {RECEIVER} > hosts && mount --bind hosts /etc/hosts")
        request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc"
        extensions = f"-addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:{PROVIDER},DNS:{RECEIVER}"
        shell.run(f"{request} -subj /CN=ca -keyout peer-ca.key -out peer-ca.crt")
        shell.run(f"{request} -subj /CN=peer -keyout peer.key -out peer.crt -CA peer-ca.crt -CAkey peer-ca.key {extensions}")
        images = ".wheelhouse/nodes/images"
        shell.run(f"mkdir -p {images} && '{CHECKOUT}/tools/demo-image' wheelhouse.local/demo:1 > {images}/demo.tar")
        shell.run(f"wheelhouse up --demo --issuer-listen 127.0.0.1:7444 --egress-allow {PROVIDER}:8443 --egress-allow {RECEIVER}:443 &> up.log &")
        printed = shell.run("cat up.log; grep -Eq 'Cluster demo is ready|^error|^warning: failed' up.log", is_polled=True)
        assert "Deployment web answers" in shell.run("cat up.log"), printed
        try:
            yield
        finally:
            # Nodes' cgroups would outlive the namespaces.
            shell.run(f"{DELETE_CLUSTERS}; kill $!; wait")


class Accepting(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response_only(204 if self.headers["Authorization"] == "Bearer TOKEN" else 401)
        self.end_headers()


class Fixtures(contextlib.ExitStack):
    """What a page can ask for with `needs`. The page's home is inside the service's folder."""

    def __init__(self, shell: Terminal, folder: Path) -> None:
        super().__init__()
        self.shell = shell
        self.folder = folder

    def demo(self) -> None:
        self.shell.run("cp -r ../.config ../demo.kubeconfig . && ln -s ../.wheelhouse && export KUBECONFIG=~/demo.kubeconfig")

    def account(self) -> None:
        self.shell.run(f"wheelhouse signup --endpoint {API} --ca ca.crt --name acme --email ops@example.com && cp -r .config owner")
        self.callback(self.shell.run, f"unset WHEELHOUSE_API_KEY; cp -rT owner .config; {DELETE_CLUSTERS}")

    def cluster(self) -> None:
        self.shell.run("wheelhouse cluster create shop --wait && wheelhouse cluster kubeconfig shop --save")

    def local(self) -> None:
        account = json.loads(self.shell.run("wheelhouse account show -o json"))["id"]
        self.shell.run(f"wheelhouse tenant allow {account} local --kubeconfig ../.wheelhouse/system.kubeconfig")

    def provider(self) -> None:
        """oidc-provider, and a browser in which a member of `developers` logs in."""
        account = json.loads(self.shell.run("wheelhouse account show -o json"))["id"]
        self.shell.placeholders[re.compile(r"(?<=--account )\S+")] = account
        settings = {
            "url": f"https://{PROVIDER}:8443",
            "certificate": (self.folder / "peer.crt").read_text(),
            "key": (self.folder / "peer.key").read_text(),
            "client": {"client_id": "wheelhouse", "client_secret": "CLIENT_SECRET", "redirect_uris": [f"{API}/sign-in/{account}/acme/callback"]},
            "users": {"dev": {"email": "dev@example.com", "email_verified": True, "groups": ["developers"]}},
        }
        browser = self.folder / "browser"
        browser.write_text(f'#!/bin/sh\nexec node "{CHECKOUT}/tests/oidc/cli.mjs" "$1" dev Allow\n')
        browser.chmod(0o755)
        self.export(BROWSER=str(browser), PROVIDER=json.dumps(settings), WHEELHOUSE_OIDC=installed("oidc"), WHEELHOUSE_BROWSER=installed("browser"))
        # The provider ends with its input.
        self.shell.run(f"tail -f /dev/null | node '{CHECKOUT}/tests/oidc/provider.mjs' &> provider.log &")
        self.shell.run("cat provider.log; grep -q listening provider.log", is_polled=True)

    def receiver(self) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.folder / "peer.crt", self.folder / "peer.key")
        server = self.enter_context(ThreadingHTTPServer(("127.0.0.1", 443), Accepting))
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever).start()
        self.callback(server.shutdown)

    def vault(self) -> None:
        self.export(VAULT_ADDR="http://127.0.0.1:8200", VAULT_TOKEN="root")
        self.shell.run(f"PATH='{Path(installed('vault')).parent}':$PATH; vault server -dev -dev-root-token-id=root &> vault.log &")
        self.shell.run("cat vault.log; grep -q 'Root Token' vault.log", is_polled=True)

    def podman(self) -> None:
        """Podman with a store in the page's home, which has a stand-in for the guides' base image."""
        self.shell.run("""printf '[storage]\\ndriver="vfs"\\ngraphroot="%s/graph"\\nrunroot="/run/netns/podman"\\n' ~ > storage.conf""")
        self.shell.run("export CONTAINERS_STORAGE_CONF=~/storage.conf && printf '*\\n!index.html\\n' > .containerignore")
        self.shell.run(f"'{CHECKOUT}/tools/demo-image' docker.io/library/busybox:1.37 | podman load")

    def registry(self) -> None:
        """The registry's program without its container, and a directory for containerd that the machine does not share."""
        self.shell.run("mount -t tmpfs tmpfs /etc/containerd")
        self.callback(self.shell.run, "umount /etc/containerd")
        self.shell.run("""echo "{version: '0.1', http: {addr: ':5000'}, storage: {filesystem: {rootdirectory: $HOME/registry}}}" > registry.yaml""")
        self.shell.run(f"'{installed('registry')}' serve registry.yaml &> registry.log &")
        self.shell.run("cat registry.log; grep -q listening registry.log", is_polled=True)

    def traefik(self) -> None:
        """Helm, the chart's checkout instead of its repository, and the program in the image that the chart names."""
        chart = traefik_chart()
        assert chart, f"needs a checkout of Traefik's chart in ${CHECKOUTS}/traefik"
        self.shell.placeholders[re.compile(r"traefik --repo \S+")] = shlex.quote(str(chart))
        self.shell.run(f"PATH='{Path(installed('helm')).parent}':$PATH")
        name = self.shell.run(f"helm template '{chart}' | grep -om1 'docker.io/traefik:.*'")
        image = Image.of("traefik", Path(installed("traefik")))
        # The program needs the loader, although ldd calls it statically linked.
        image.files.update({str(loader): loader for loader in Path("/").glob("lib*/ld-linux*")})
        image.write(self.folder)
        self.shell.run(f"wheelhouse image load demo ../traefik.tar --name {name}")

    def etcdctl(self) -> None:
        self.shell.run(f"PATH='{installed('etcd')}':$PATH")

    def export(self, **variables: str) -> None:
        self.shell.run(shlex.join(["export", *(f"{name}={value}" for name, value in variables.items())]))


def follow(page: Path, folder: Path, record: bool) -> None:
    text = page.read_text()
    home = Path(tempfile.mkdtemp(dir=folder))
    with shell_in(home) as shell, Fixtures(shell, folder) as fixtures:
        shell.run("cp ../.wheelhouse/api/ca.crt .")
        # A YAML string, escaped for sed.
        fixtures.export(PEER_CA=json.dumps((folder / "peer-ca.crt").read_text()).replace("\\", "\\\\"))
        for step in parse(text):
            if isinstance(step, Directive) and step.verb == "needs":
                for name in step.text.split():
                    getattr(fixtures, name)()
        followed = shell.follow(text, record)
    if record:
        page.write_text(followed.replace(str(home), "…"))


def passes_isolated(chosen: list[Path], record: bool) -> bool:
    """Runs this program again in new namespaces, and removes its folder once their mounts are gone."""
    with tempfile.TemporaryDirectory(prefix="guides-") as folder:
        flags = ["--folder", folder, *(["--record"] if record else [])]
        return subprocess.call([CHECKOUT / "tools/isolate", sys.executable, "-m", "install.guides", *flags, *chosen]) == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pages", nargs="*", type=Path, help="default: all guides that have commands")
    parser.add_argument("--record", action="store_true", help="write this run's output into the pages")
    parser.add_argument("--folder", type=Path, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("needs root")
    if arguments.folder is None:
        chosen = arguments.pages or pages()
        starts = range(0, len(chosen), PAGES_PER_SERVICE)
        return int(sum(not passes_isolated(chosen[start : start + PAGES_PER_SERVICE], arguments.record) for start in starts) > 0)
    failed = False
    with service(arguments.folder):
        for page in arguments.pages:
            started = time.monotonic()
            try:
                follow(page, arguments.folder, arguments.record)
                print(f"{page.name}: ok in {time.monotonic() - started:.0f} s", flush=True)
            except (AssertionError, TimeoutError) as error:
                print(f"{page.name}: FAILED: {error}", flush=True)
                failed = True
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
