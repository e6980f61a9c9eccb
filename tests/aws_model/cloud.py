"""AWS's APIs as the machines see them: an IAM check in front of moto, and the calls that moto lacks."""

import json
import re
import ssl
import subprocess
import threading
from collections import deque
from dataclasses import dataclass, field
from enum import Enum, auto
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, quote, unquote

from . import iam, s3
from .iam import Permission
from .isolation import CLOUD, REGION
from .modules import Module
from .moto import PORT, moto
from .support import check, until

SSM_AGENT = re.compile(rf"/amazon-ssm-{REGION}/latest/debian_(amd|arm)64/amazon-ssm-agent\.deb")
Response = tuple[int, bytes]


class Fault(Enum):
    REJECT = auto()
    LOSE_RESPONSE = auto()


def error(code: str) -> Response:
    return 400, json.dumps({"__type": code, "message": "from the model"}).encode()


@dataclass
class Cloud:
    ssm_agent: bytes
    # A machine's access key is the name of its module.
    modules: dict[str, Module] = field(default_factory=dict)
    denied: list[Permission] = field(default_factory=list)
    # Applied to the next PutParameter calls.
    faults: deque[Fault] = field(default_factory=deque)
    completed_hooks: list[dict[str, str]] = field(default_factory=list)
    parameter_keys: dict[str, str | None] = field(default_factory=dict)

    def start(self, moto_server: Path, certificate: Path, key: Path) -> None:
        subprocess.Popen([moto_server, "-H", "127.0.0.1", "-p", str(PORT)], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        until("moto creates a bucket", lambda: s3.create_bucket("releases"))
        server = ThreadingHTTPServer((CLOUD, 443), handler_for(self))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def upload(self, key: str, content: bytes) -> None:
        check(moto("s3", "PUT", f"/releases/{quote(key)}", content)[0] == 200, f"failed to upload {key}")

    def call(self, service: str, operation: str, **request: object) -> Any:
        """Calls an API as the account's administrator."""
        status, body = self.forward(service, operation, request)
        check(status == 200, f"{operation} failed: {body!r}")
        return json.loads(body)

    def forward(self, service: str, operation: str, request: dict[str, Any]) -> Response:
        response = moto(service, "POST", "/", json.dumps(request).encode(), operation)
        if operation == "PutParameter" and response[0] == 200:
            self.parameter_keys[request["Name"]] = request.get("KeyId")
        return response

    def permits(self, caller: Module, *needed: Permission) -> bool:
        missing = [permission for permission in needed if not iam.allows(caller.role_statements(), permission)]
        self.denied += missing
        return not missing

    def backups(self, request: s3.Request) -> s3.Response:
        """Serves the service module's bucket."""
        signed = re.search(r"Credential=(\w+)/\d+/([\w-]+)/s3/", request.headers.get("authorization", ""))
        if not signed or signed[2] != REGION:
            return s3.DENIED
        (encryption,) = self.modules["service"].one("aws_s3_bucket_server_side_encryption_configuration")["rule"]
        key = encryption["apply_server_side_encryption_by_default"][0]["kms_master_key_id"]
        return s3.forward(request) if self.permits(self.modules[signed[1]], *s3.permissions(request, key)) else s3.DENIED

    def respond(self, authorization: str, path: str, operation: str, body: bytes) -> Response:
        signed = re.search(r"Credential=(\w+)/\d+/[\w-]+/(\w+)/", authorization)
        if not signed:
            return (200, self.ssm_agent) if SSM_AGENT.fullmatch(path) else (403, b"")
        caller = self.modules[signed[1]]
        match signed[2]:
            case "s3" if self.permits(caller, Permission("s3:GetObject", f"arn:aws:s3:::releases{unquote(path)}")):
                return moto("s3", "GET", f"/releases{path}")
            case "secretsmanager" if self.permits(caller, Permission(f"secretsmanager:{operation}", json.loads(body)["SecretId"])):
                return self.forward("secretsmanager", operation, json.loads(body))
            case "ssm":
                return self.parameter_store(caller, operation, json.loads(body))
            case "autoscaling":
                return self.auto_scaling(caller, dict(parse_qsl(body.decode())))
        return error("AccessDeniedException")

    def parameter_store(self, caller: Module, operation: str, request: dict[str, Any]) -> Response:
        arn = f"arn:aws:ssm:{REGION}:123456789012:parameter{request['Name']}"
        if not self.permits(caller, *iam.for_parameter(operation, request, arn, self.parameter_keys.get(request["Name"]))):
            return error("AccessDeniedException")
        fault = self.faults.popleft() if self.faults and operation == "PutParameter" else None
        if fault is Fault.REJECT:
            return error("TooManyUpdates")
        response = self.forward("ssm", operation, request)
        return (500, b"{}") if fault is Fault.LOSE_RESPONSE else response

    def auto_scaling(self, caller: Module, request: dict[str, str]) -> Response:
        action = request["Action"]
        group = caller.one("aws_autoscaling_group")
        resource = group["arn"] if request.get("AutoScalingGroupName") == group["name"] else "*"
        if not self.permits(caller, Permission(f"autoscaling:{action}", resource)):
            return 403, b"<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>"
        result = ""
        if action == "CompleteLifecycleAction":
            self.completed_hooks.append(request)
        elif action == "DescribeAutoScalingInstances":
            result = f"<AutoScalingInstances><member><AutoScalingGroupName>{group['name']}</AutoScalingGroupName></member></AutoScalingInstances>"
        return 200, f"<{action}Response><{action}Result>{result}</{action}Result></{action}Response>".encode()


def handler_for(cloud: Cloud) -> type[BaseHTTPRequestHandler]:
    # moto's conditional writes are not atomic.
    one_at_a_time = threading.Lock()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            operation = self.headers.get("X-Amz-Target", "").rpartition(".")[2]
            with one_at_a_time:
                if self.headers.get("Host") == s3.HOST and not SSM_AGENT.fullmatch(self.path):
                    sent = {name.lower(): value for name, value in self.headers.items()}
                    status, headers, body = cloud.backups(s3.Request(self.command, self.path, sent, request))
                else:
                    status, body = cloud.respond(self.headers.get("Authorization", ""), self.path, operation, request)
                    headers = {"last-modified": self.date_time_string()}
            self.send_response(status)
            for name, value in ({"content-length": str(len(body))} | headers).items():
                self.send_header(name, value)
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(body)

        do_GET = do_HEAD = do_PUT = do_DELETE = do_POST

        def log_message(self, format: str, *args: object) -> None:
            pass

    return Handler
