"""A webhook that allows every request, and reports what it saw as a warning. Arguments: port, certificate, key.

It is a program of its own, because the comparison cannot start threads once it has unshared its PID namespace.
"""

import json
import ssl
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from ..tree import Json


def report(phase: str, request: Json) -> str:
    resource, kind = request["resource"], request["kind"]
    # Wheelhouse also names each object of a deletecollection, on purpose.
    name = request["oldObject"]["metadata"]["name"] if request["operation"] == "DELETE" else request.get("name", "")
    parts = (
        f"{phase} {request['operation']} {resource['group']}/{resource['version']} {resource['resource']}/{request.get('subResource', '')}",
        f"name {request.get('namespace', '')}/{name}",
        f"kind {kind['group']}/{kind['version']} {kind['kind']}",
        f"object {_describe(request.get('object'))}",
        f"old {_describe(request.get('oldObject'))}",
        f"options {_describe(request.get('options'))}",
        f"dry run {request.get('dryRun')}",
    )
    return ", ".join(parts)


def _describe(value: Json) -> str:
    return "none" if value is None else f"{value.get('apiVersion')} {value.get('kind')} {value.get('metadata', {}).get('name', 'unnamed')}"


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self) -> None:
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        phase = self.path.removeprefix("/").partition("?")[0]
        body = json.dumps(review | {"response": {"uid": request["uid"], "allowed": True, "warnings": [report(phase, request)]}}).encode()
        self.send_response_only(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def main(port: str, certificate: str, key: str) -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    with ThreadingHTTPServer(("127.0.0.1", int(port)), _Handler) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        print("listening", flush=True)
        server.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
