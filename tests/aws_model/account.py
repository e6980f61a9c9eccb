"""The modelled AWS account after `terraform apply`, and the commands of its operator and tenant."""

import json
import os
from collections.abc import Callable
from hashlib import sha256
from pathlib import Path
from typing import Any

from . import artefacts, modules, s3
from .balancer import Balancer
from .cloud import Cloud
from .isolation import AWS_NAMES, ENDPOINT_NAME
from .machine import Machine, Site
from .support import check, run, until


class Account:
    def __init__(self, site: Site, moto_server: Path, aws_provider: Path) -> None:
        self.site = site
        self.machines: list[Machine] = []
        self.hosts: dict[int, Machine] = {}
        self.written: set[str] = set()
        artefacts.create_authority(site.work)
        self.cloud = Cloud(artefacts.ssm_agent(site.work))
        self.cloud.start(moto_server, *artefacts.issue(site.work, "aws", AWS_NAMES))
        self.secret = self.cloud.call("secretsmanager", "CreateSecret", Name="api", SecretString="not JSON")["ARN"]
        self.recovery_key = site.work / "recovery.key"
        public_key = run(site.programs / "wheelhouse-host", "recovery-key", "--out", self.recovery_key)
        variables = {"secret_arn": self.secret, "recovery_public_key": public_key}
        for name, content in (("service", artefacts.service_release()), ("node", artefacts.NODE_RELEASE)):
            # The user data must pass this key on unchanged.
            key = f"it's $HOME/{name}"
            self.cloud.upload(key, content)
            variables |= {f"{name}_key": key, f"{name}_sha256": sha256(content).hexdigest()}
        self.cloud.modules = modules.apply(site.work, aws_provider, site.programs, variables)
        self.backups: str = self.cloud.modules["service"].one("aws_s3_bucket")["bucket"]
        check(s3.create_bucket(self.backups), f"failed to create the bucket {self.backups}")
        self.balancer = Balancer(self.cloud.modules["service"])
        os.environ.update(WHEELHOUSE_ENDPOINT=f"https://{ENDPOINT_NAME}:7443", WHEELHOUSE_CA=str(site.work / "ca.crt"))

    def launch(self, module: str, template: int = 0) -> Machine:
        self.machines.append(Machine(self.site, len(self.machines) + 1, module, self.cloud.modules[module].user_data()[template]))
        return self.machines[-1]

    def launch_host(self, zone: int) -> None:
        self.hosts[zone] = self.launch("service", zone)
        self.balancer.hosts[self.hosts[zone].address] = self.cloud.modules["service"].all("aws_eip")[zone]["public_ip"]

    def host_name(self, zone: int) -> str:
        return f"host-{zone}-{self.hosts[zone].id.removeprefix('i-')}"

    def wait(self, what: str, probe: Callable[[], object]) -> None:
        """Like `until`, but fails as soon as a policy or the security group rejects anything."""
        until(what, lambda: self.cloud.denied or self.balancer.rejected or probe())
        check(not self.cloud.denied, f"IAM denied {self.cloud.denied}")
        check(not self.balancer.rejected, f"the load balancer's security group rejected {self.balancer.rejected}")

    def wheelhouse(self, *arguments: str) -> str:
        return run(self.site.programs / "wheelhouse", *arguments)

    def kubectl(self, *arguments: str, cluster: str = "shop") -> str:
        return run("kubectl", f"--kubeconfig={self.site.work / cluster}", "--request-timeout=5s", *arguments)

    def items(self, path: str, cluster: str = "shop") -> list[Any]:
        return list(json.loads(self.kubectl("get", "--raw", path, cluster=cluster))["items"])

    def fleet(self, resource: str) -> list[Any]:
        return self.items(f"/apis/fleet.wheelhouse.dev/v1/{resource}", "system")

    def write(self, name: str) -> None:
        """Writes a ConfigMap, and checks that all earlier ones are intact."""

        def stored() -> set[str]:
            return {item["data"].get("name") for item in self.items("/api/v1/namespaces/default/configmaps")} - {None}

        self.wait(f"{name} is written", lambda: name in stored() or self.kubectl("create", "configmap", name, f"--from-literal=name={name}"))
        self.written.add(name)
        found = until("the ConfigMaps are read", stored)
        check(found == self.written, f"wrote {self.written}, found {found}")
