"""The life of the packages on two clean Debian machines without systemd. One story, because installing is the expensive part."""

import contextlib
import json
import os
import re
import shlex
import shutil
import sys
import tarfile
import tempfile
import time
import unittest
from pathlib import Path

from package.deb import NODE_DEPENDENCIES
from package.release import ARM64_PROGRAMS, CHECKOUT, PROGRAMS

from . import monitoring
from .debian import cached_root, output
from .machine import ENVIRONMENT, boot, connect
from .terminal import open_terminal

SERVER = "192.0.2.1"
WORKER = "192.0.2.2"
DATA = "/var/lib/wheelhouse"
UP = f"wheelhouse up --demo --data-dir {DATA}/up"
READY = "Cluster demo is ready"
KUBECTL = "kubectl --kubeconfig demo.kubeconfig"
AS_USER = "setpriv --reuid wheelhouse --regid wheelhouse --clear-groups"
FIRST_POD_GOAL_SECONDS = 60


def unit_command(machine, name):
    """What systemd would run: the unit's command, with its environment file and user."""
    unit = (machine.root / f"lib/systemd/system/{name}.service").read_text().replace("\\\n", "")
    fields = dict(re.findall(r"^(\w+)=(.*)", unit, re.MULTILINE))
    user = AS_USER if fields.get("User") == "wheelhouse" else ""
    script = f"test -e {fields.get('AssertPathExists', '/')}; . {fields['EnvironmentFile']}; exec {user} {fields['ExecStart']}"
    return f"bash -aec {shlex.quote(script)}"


class Packages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="wheelhouse-install-")))
        # The release check passes the files that will be published.
        if dist := os.environ.get("WHEELHOUSE_DIST"):
            cls.dist = Path(dist).resolve()
            return
        cls.dist = cls.folder / "dist"
        output(sys.executable, "-m", "package", Path(os.environ["CARGO_TARGET_DIR"], "release"), cls.dist, "--gzip-level=0")

    def test_checksums_cover_every_file(self):
        verified = output("env", f"--chdir={self.dist}", "LC_ALL=C", "sha256sum", "--check", "SHA256SUMS").splitlines()
        files = [file.relative_to(self.dist) for file in self.dist.rglob("*") if file.is_file() and file.name != "SHA256SUMS"]
        self.assertCountEqual(verified, [f"{file}: OK" for file in files])

    def test_the_archive_has_the_stripped_programs(self):
        with tarfile.open(self.dist / "wheelhouse.tar.gz") as archive:
            packed = {member.name: member.mode for member in archive if member.isfile()}
        names = PROGRAMS + (ARM64_PROGRAMS if (self.dist / "bin/aarch64").exists() else ())
        self.assertEqual(packed, dict.fromkeys(names, 0o755))
        self.assertNotIn(".symtab", output("readelf", "--sections", *(self.dist / "bin" / name for name in names)))

    def test_the_sbom_lists_only_what_is_shipped(self):
        bom = json.loads((self.dist / "wheelhouse.cdx.json").read_text())
        names = {component["name"] for component in bom["components"]}
        self.assertLessEqual({"librocksdb-sys", "rustls", "libc6", "busybox-static"}, names)
        self.assertFalse({"proptest", "aws-sdk-ec2", "bindgen", "windows-sys"} & names)
        needed = {reference for entry in bom["dependencies"] for reference in entry["dependsOn"]}
        self.assertLessEqual(needed, {component["bom-ref"] for component in bom["components"]})

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_install_first_pod_upgrade_remove_and_purge(self):
        template = cached_root(NODE_DEPENDENCIES)
        self.server = self.enterContext(boot(template, self.folder / "server", self.dist))
        self.worker = self.enterContext(boot(template, self.folder / "worker", self.dist))
        connect(self.server, SERVER, self.worker, WORKER)

        self.assertIn(UP, self.server.run("cd /dist; apt install -y ./wheelhouse.deb"))
        installed = time.monotonic()
        with self.server.daemon("up", UP, READY) as printed:
            self.assertIn("Deployment web answers", printed)
            print(f"\nfirst pod answered {time.monotonic() - installed:.1f} s after apt install (goal: {FIRST_POD_GOAL_SECONDS} s)", flush=True)
            for machine in (self.server, self.worker):
                shutil.copy(shutil.which("kubectl"), machine.root / "usr/local/bin")
            self.server.run(f"{KUBECTL} create configmap kept --from-literal=answer=42")
            self.monitoring_uses_exported_metrics()
            self.completions_and_man_pages_are_installed()
            self.an_upgrade_keeps_the_configuration()
            self.getting_started_works_as_written()
        # The second start runs on a restored copy, as in docs/operator/backups.md.
        self.server.run(f"tar -C /var/lib -cf data.tar wheelhouse; rm -r {DATA}; tar -C /var/lib -xf data.tar")
        with self.server.daemon("up", unit_command(self.server, "wheelhouse"), READY) as printed:
            self.assertIn("Deployment web answers", printed)
            self.assertEqual(self.server.run(f"{KUBECTL} get configmap kept -o jsonpath={{.data.answer}}"), "42")
            self.a_second_machine_joins_and_runs_the_image()
            self.a_client_without_tls_server_name_connects()
        self.separate_units_serve_a_cluster()
        self.removal_keeps_only_the_data()

    def getting_started_works_as_written(self):
        """The page's route for the package, which replaces `make up` and the data directory."""
        page = (CHECKOUT / "docs/getting-started.md").read_text()
        self.assertIn(f"`{UP}`", page)
        page = page.replace(".wheelhouse/", f"{DATA}/up/")
        start, trust = re.findall(r"^```sh\n(.*?)^```", page, re.MULTILINE | re.DOTALL)
        self.assertEqual(start, "make up\n")
        exports = "".join(re.findall(r"^ *export .*\n", (self.server.root / "tmp/up.log").read_text(), re.MULTILINE))
        self.server.run("cp demo.kubeconfig before.kubeconfig")
        with open_terminal(self.server.command(f"{exports}exec bash"), ENVIRONMENT) as terminal:
            terminal.follow(page)
        # This machine has no browser and no certutil.
        self.server.run(f"grep -q 'BEGIN CERTIFICATE' {trust.split()[-1]}")
        self.server.run("mv before.kubeconfig demo.kubeconfig")
        # The killed host may have led this cluster or the system cluster.
        self.server.retry(f"wheelhouse cluster list; {KUBECTL} scale deployment web --replicas=2")
        self.server.run("wheelhouse cluster delete shop --yes --wait")

    def monitoring_uses_exported_metrics(self):
        folder = self.server.root / "usr/share/wheelhouse/monitoring"
        urls = [f"http://{target}/metrics" for target in re.findall(r"127\.0\.0\.1:\d+", (folder / "prometheus.yaml").read_text())]
        metrics = monitoring.exported(self.server.run_outside("curl", "--disable", "--silent", "--fail", "--fail-early", *urls))
        metrics = monitoring.ONLY_IN_FAULTS | monitoring.recorded(folder) | metrics
        for query in monitoring.queries(folder):
            self.assertEqual(monitoring.unknown_names(query, metrics), set(), query)

    def completions_and_man_pages_are_installed(self):
        for name in PROGRAMS:
            self.server.run(f". /usr/share/bash-completion/completions/{name}; complete -p {name}")
            self.assertIn(".SH SYNOPSIS", self.server.run(f"zcat /usr/share/man/man1/{name}.1.gz"))

    def an_upgrade_keeps_the_configuration(self):
        old = self.server.run("dpkg-query --show wheelhouse")
        self.server.run(f"echo 'ARGS=\"--demo --advertise {SERVER}\"' > /etc/wheelhouse/up.env")
        self.server.run("dpkg-deb -R /dist/wheelhouse.deb next; sed -i '/^Version/s/$/.1/' next/DEBIAN/control; dpkg-deb -Znone -b next; rm -r next")
        self.assertIn("Restart hosts one at a time", self.server.run("apt install -y ./next.deb"))
        self.assertEqual(self.server.run("dpkg-query --show wheelhouse"), f"{old}.1")
        self.assertIn(SERVER, self.server.run("cat /etc/wheelhouse/up.env"))
        self.server.run(f"{KUBECTL} get configmap kept")

    def a_second_machine_joins_and_runs_the_image(self):
        self.worker.run("apt install -y --no-install-recommends /dist/wheelhouse-node.deb")
        self.worker.run("install -D -t /var/lib/wheelhouse-node/images /dist/wheelhouse-image.tar")
        self.assertIn("ExecStart=/usr/bin/wheelhouse-node run", self.worker.run("wheelhouse-node unit"))
        self.assertIn(f'"{SERVER}:6443"', self.server.run("wheelhouse node-token create demo --cloud-init https://example.com/wheelhouse-node"))
        join = self.server.run("wheelhouse node-token create demo")
        self.worker.run(f"{join} --no-start --always-tunnel --disk-reserve 0 --cgroup-root /{self.folder.name}")
        version, commit = re.search(r"(\S+) \(commit (\w+)", self.worker.run("wheelhouse-node --version")).groups()
        packaged = self.worker.run("dpkg-query --show --showformat='${Version}' wheelhouse-node")
        self.assertRegex(packaged, rf"^{re.escape(version)}(~git[\d.]+{commit})?$")
        tag = version if packaged == version else commit
        try:
            with self.worker.daemon("node", unit_command(self.worker, "wheelhouse-node")):
                self.server.retry(f"{KUBECTL} wait node worker --for=condition=Ready")
                pod = f"--image=wheelhouse.local/wheelhouse:{tag} --env=WHEELHOUSE_DISK_RESERVE_MIB=64"
                self.server.run(f"{KUBECTL} run image {pod} --overrides='{json.dumps({'spec': {'nodeName': 'worker'}})}'")
                self.server.retry(f"{KUBECTL} logs image | grep 'Wheelhouse is up'")
        finally:
            self.worker.run("wheelhouse-node leave --force")

    def a_client_without_tls_server_name_connects(self):
        default = self.server.attempt("wheelhouse cluster kubeconfig demo")
        self.assertIn("--by-name", default.stderr)
        by_name = self.server.attempt("wheelhouse cluster kubeconfig demo --by-name")
        self.worker.run(f"echo {by_name.stderr.partition('/etc/hosts: ')[2].strip()} >> /etc/hosts")
        for issued, status in ((default, 1), (by_name, 0)):
            (self.worker.root / "root/demo.kubeconfig").write_text(re.sub(r".*tls-server-name.*\n", "", issued.stdout))
            result = self.worker.attempt(f"{KUBECTL} get --raw /api/v1/namespaces/default/configmaps/kept")
            self.assertEqual(result.returncode, status, result)
        self.assertIn("chmod 600", self.server.attempt("umask 022; wheelhouse cluster kubeconfig demo > public").stderr)
        self.assertNotIn("chmod 600", self.server.attempt("umask 077; wheelhouse cluster kubeconfig demo > private").stderr)

    def separate_units_serve_a_cluster(self):
        """The steps of docs/operator/install.md, with the second and third host on other ports."""
        server = self.server
        host = f"{AS_USER} wheelhouse-host"
        server.run(f"{host} init --data-dir {DATA}/host --name a --zone a --advertise {SERVER} --endpoint https://{SERVER}:6443")
        certificate = f"{host} credentials api-certificate --data-dir {DATA}/host --names localhost,{SERVER} --out"
        self.assertIn("choose another --out", server.attempt(f"{certificate} {DATA}/host").stderr)
        server.run(f"{certificate} {DATA}/api; sed -i 's/--listen 127.0.0.1/--listen 0.0.0.0/' /etc/wheelhouse/api.env")
        self.assertIn("needs an archive", server.attempt(f"{host} run --data-dir {DATA}/host").stderr)
        server.run("sed -i 's/^ARGS=.*/ARGS=--no-archive/' /etc/wheelhouse/host.env")
        token = server.run(f"{host} token --data-dir {DATA}/host")
        with contextlib.ExitStack() as running:
            running.enter_context(server.daemon("a", unit_command(server, "wheelhouse-host")))
            for name, port in (("b", 6454), ("c", 6464)):
                ports = f"--clients-listen 127.0.0.1:{port} --peers-listen 127.0.0.1:{port + 1} --metrics-listen 127.0.0.1:{port + 2}"
                join = f"{host} join --data-dir /tmp/{name} --name {name} --zone {name} {ports} {token} --host {SERVER}"
                self.assertIn("peers port", server.attempt(f"{join}:6444").stderr)
                server.retry(f"{join}:6445")
                running.enter_context(server.daemon(name, f"{host} run --data-dir /tmp/{name}"))
            for unit in ("wheelhouse-endpoint", "wheelhouse-api"):
                running.enter_context(server.daemon(unit, unit_command(server, unit)))
            server.retry("wheelhouse host list --kubeconfig /tmp/c/credentials/operator.kubeconfig -o name | grep -x c")
            signup = f"wheelhouse signup --endpoint https://localhost:7443 --ca {DATA}/api/ca.crt --name acme --email ops@example.com"
            server.retry(f"{signup} --invitation $({host} invitation --data-dir /tmp/c)")
            self.assertIn("invitation", server.attempt(signup).stderr)
            self.assertEqual(json.loads(server.run("wheelhouse cluster create shop --wait -o json"))["readyReplicas"], 3)
            self.assertIn("NoArchive", server.run("wheelhouse cluster get shop -o json"))
            self.assertIn("keeps no audit logs", server.attempt("wheelhouse cluster audit-policy shop --strict").stderr)

    def removal_keeps_only_the_data(self):
        data = f"find {DATA} -printf '%p %s %T@ %u\\n'"
        before = self.server.run(data)
        wants = "/etc/systemd/system/multi-user.target.wants"
        self.server.run(f"mkdir -p {wants}; ln -s /lib/systemd/system/wheelhouse.service {wants}")
        self.assertIn(DATA, self.server.run("apt remove -y wheelhouse"))
        self.server.run("test ! -e /usr/bin/wheelhouse; test -e /etc/wheelhouse/up.env")
        self.assertIn(DATA, self.server.run("apt purge -y wheelhouse"))
        self.assertEqual(self.server.run(data), before)
        self.worker.run(f"install -D /etc/hosts {DATA}-node/volumes/kept")
        self.assertIn(f"{DATA}-node", self.worker.run(f"apt purge -y wheelhouse-node; test -e {DATA}-node/volumes/kept"))
        leftovers = "find /etc /opt /usr /var -name '*wheelhouse*' -prune"
        self.assertEqual(self.server.run(leftovers), DATA)
        self.assertEqual(self.worker.run(leftovers), f"{DATA}-node")
