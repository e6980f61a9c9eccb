"""Client libraries, and tools that need no node."""

import shutil
from pathlib import Path

from .service import HERE, Service, definition, installed

# Each client watches a ConfigMap while it creates, changes and deletes it.
_EVENTS = ["ADDED 1", "MODIFIED 2", "DELETED 2"]


def _expect_events(output: str) -> None:
    assert output.splitlines() == _EVENTS, output


def spark_home() -> Path:
    return next(installed("spark").glob("lib/*/site-packages/pyspark"))


def java(service: Service) -> None:
    libraries = ("kubernetes-", "vertx-", "netty-", "jackson-", "snakeyaml", "slf4j-api", "zjsonpatch")
    class_path = ":".join(str(jar) for jar in sorted(spark_home().glob("jars/*")) if jar.name.startswith(libraries))
    _expect_events(service.run("/usr/bin/java", "-XX:TieredStopAtLevel=1", "-cp", class_path, HERE / "java/Informer.java"))


def python(service: Service) -> None:
    for library in ("kubernetes", "kubernetes_asyncio", "kr8s", "lightkube", "pykube"):
        _expect_events(service.run(installed("python-clients"), HERE / "python/watch.py", library))


def javascript(service: Service) -> None:
    (service.work / "node_modules").symlink_to(installed("javascript-client"))
    _expect_events(service.run(installed("nodejs") / "node", shutil.copy(HERE / "javascript/informer.mjs", service.work)))


def ruby(service: Service) -> None:
    _expect_events(service.run("/usr/bin/ruby", HERE / "ruby/watch.rb"))


def rust(service: Service) -> None:
    _expect_events(service.run(installed("rust-client")))


def ansible(service: Service) -> None:
    service.run(installed("ansible") / "ansible-playbook", HERE / "ansible/playbook.yaml")


def terraform(service: Service) -> None:
    shutil.copytree(HERE / "terraform", service.work / "module")
    command = ("env", "CHECKPOINT_DISABLE=1", installed("terraform"), "-chdir=module")
    service.run(*command, "init", f"-plugin-dir={installed('helm-mirror')}")
    for value in "12":
        service.run(*command, "apply", "-auto-approve", f"-var=value={value}")
        assert service.kubectl("get configmaps typed manifest chart --output=jsonpath={..data.value}").split() == [value] * 3
    service.run(*command, "plan", "-detailed-exitcode", "-var=value=2")
    service.run(*command, "destroy", "-auto-approve", "-var=value=2")
    assert not service.kubectl("get configmaps typed manifest chart --ignore-not-found")


def kubectl(service: Service) -> None:
    """With one URL, the first cluster's cached discovery would hide the second one's kind."""
    for cluster, credentials in (("staging", "--certificate"), ("production", "--exec")):
        service.create_cluster(cluster, credentials)
        service.apply(definition(f"{cluster}.example.com", "Backup"), cluster=cluster)
        service.wait_for_definitions(cluster)
        service.kubectl(f"--kubeconfig={cluster}.kubeconfig get backups")
