"""An instance's metadata service (IMDSv2), on the loopback interface of its network namespace."""

import ctypes
import json
import secrets
import threading
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from .isolation import METADATA
from .support import check

CLONE_NEWNET = 0x40000000


def role_credentials(role: str) -> dict[str, str]:
    """The paths from which a program reads the credentials of the instance's role."""
    credentials = {"AccessKeyId": role, "SecretAccessKey": "model", "Token": "model", "Expiration": "2100-01-01T00:00:00Z"}
    return {"iam/security-credentials/": role, f"iam/security-credentials/{role}": json.dumps(credentials)}


def serve(namespace: Path, values: dict[str, str]) -> None:
    token = secrets.token_hex()

    class Handler(BaseHTTPRequestHandler):
        def do_PUT(self) -> None:
            if self.path == "/latest/api/token" and "X-aws-ec2-metadata-token-ttl-seconds" in self.headers:
                self.reply(token)
            else:
                self.send_error(400)

        def do_GET(self) -> None:
            if self.headers["X-aws-ec2-metadata-token"] != token:
                self.send_error(401)
            elif value := values.get(self.path.removeprefix("/latest/meta-data/")):
                self.reply(value)
            else:
                self.send_error(404)

        def reply(self, body: str) -> None:
            self.send_response(200)
            self.send_header("Content-Length", str(len(body.encode())))
            self.end_headers()
            self.wfile.write(body.encode())

        def log_message(self, format: str, *args: object) -> None:
            pass

    def listen() -> ThreadingHTTPServer:
        with namespace.open() as file:
            check(ctypes.CDLL(None).setns(file.fileno(), CLONE_NEWNET) == 0, f"failed to enter {namespace}")
        return ThreadingHTTPServer(METADATA, Handler)

    # setns moves only the calling thread, and the socket stays in the namespace after that thread exits.
    with ThreadPoolExecutor(1) as thread:
        server = thread.submit(listen).result()
    threading.Thread(target=server.serve_forever, daemon=True).start()
