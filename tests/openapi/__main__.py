"""Starts a service, plays the story with a generated client, and runs Schemathesis on every operation."""

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from . import service, story

CHECKS = "not_a_server_error,response_schema_conformance,status_code_conformance,content_type_conformance,response_headers_conformance"


def fuzz(api: service.Api, work: Path, seconds: int, seed: int | None) -> int:
    account = api.sign_up("fuzzer")
    options = [f"--checks={CHECKS}", f"--max-time={seconds}", "--workers=1", "--continue-on-failure", "--generation-database=none"]
    # The API allows 50 requests a second, and a read may wait 50 s for a change.
    options += ["--rate-limit=40/s", "--request-timeout=60", f"--tls-verify={api.ca}", "--generation-with-security-parameters=false"]
    options += [] if seed is None else [f"--seed={seed}"]
    environment = {"SCHEMATHESIS_HOOKS": "openapi.hooks", "WHEELHOUSE_ENDPOINT": api.url, "WHEELHOUSE_CA": api.ca, "WHEELHOUSE_API_KEY": account.key}
    command = ["schemathesis", "run", f"{api.url}/openapi.json", *options]
    return subprocess.run(command, cwd=work, env=os.environ | environment, check=False).returncode


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/openapi-test", description=__doc__)
    parser.add_argument("--programs", type=Path, required=True, metavar="FOLDER", help="the built programs (default: those of `make build`)")
    parser.add_argument("--seconds", type=int, default=600, help="how long Schemathesis runs (default: %(default)s)")
    parser.add_argument("--seed", type=int, help="the seed that an earlier run printed")
    parser.add_argument("--port", type=int, default=18600, help="the service uses ports from PORT and from PORT+3000, 40 each (default: %(default)s)")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="wheelhouse-openapi-") as folder:
        work = Path(folder)
        with service.start(arguments.programs.resolve(), work, arguments.port) as api:
            story.generate(api, work)
            story.play(api)
            print("The generated client works.", flush=True)
            status = fuzz(api, work, arguments.seconds, arguments.seed)
        if status != 0:
            print("The end of the tenant API's log:", *(work / "data/logs/api.log").read_text().splitlines()[-40:], sep="\n")
        return status


if __name__ == "__main__":
    sys.exit(main())
