"""Runs a release's programs on the sample, and writes their data, their interface and their OpenAPI document.

usage, as root: tools/isolate python3 -m release.snapshot BIN_DIR VERSION OUT_DIR
"""

import http.client
import json
import ssl
import sys
import tempfile
from pathlib import Path

from package.release import output

from . import sample
from .interface import interface
from .service import API, Service, running
from .step import Failed

# Whole paths: the hosts' local audit files are logs, but the archive's folder `audit` is data.
LEFT_OUT = ("up.log", "data/logs", "data/host-*/audit", "data/host-*/ballast", "data/host-*/db/LOG*", "home/.kube", "home/.cache")


def save(programs: Path, version: str, out: Path) -> None:
    with tempfile.TemporaryDirectory(prefix="wheelhouse-save-") as name:
        folder = Path(name)
        with running(programs, folder) as service:
            sample.fill(service)
            document = openapi(service)
            offered = interface(programs, document)
        pack(folder, out / f"{version}.tar.xz")
    (out / f"{version}.interface").write_text(offered)
    (out / "openapi.json").write_text(json.dumps(json.loads(document), indent=1, sort_keys=True) + "\n")


def pack(folder: Path, archive: Path) -> None:
    excluded = [f"--exclude=./{path.relative_to(folder)}" for pattern in LEFT_OUT for path in folder.glob(pattern)]
    output("tar", "--create", "--xz", "--owner=0", "--group=0", *excluded, "--file", archive, ".", cwd=folder)


def openapi(service: Service) -> str:
    connection = http.client.HTTPSConnection(API, context=ssl.create_default_context(cafile=service.folder / "data/api/ca.crt"))
    connection.request("GET", "/openapi.json")
    return connection.getresponse().read().decode()


if __name__ == "__main__":
    try:
        save(Path(sys.argv[1]), sys.argv[2], Path(sys.argv[3]))
    except Failed as error:
        raise SystemExit(str(error)) from error
