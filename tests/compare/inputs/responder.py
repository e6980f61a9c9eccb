"""A TLS server that sends the bytes in its script. Arguments: address, port, the script's file.

It is a program of its own, because the comparison cannot start threads once it has unshared its
PID namespace. It reads the script for each connection, and answers one request on it.
"""

import http.client
import json
import re
import socket
import socketserver
import ssl
import sys
from contextlib import suppress
from functools import cache
from pathlib import Path

# Stands for the review's uid, and is as long, so that lengths in a script stay right.
UID = "U" * 36
_DISCOVERY = {"kind": "APIResourceList", "apiVersion": "v1", "resources": [{"name": "things", "kind": "Thing", "verbs": ["get"]}]}


def response(body: bytes, status: str = "200 OK", headers: str = "Content-Type: application/json\r\n") -> bytes:
    return f"HTTP/1.1 {status}\r\nConnection: close\r\n{headers}Content-Length: {len(body)}\r\n\r\n".encode("latin-1") + body


@cache
def tls_context(identity: str) -> ssl.SSLContext:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.set_ciphers("ALL:@SECLEVEL=0")
    tls.load_cert_chain(identity)
    tls.num_tickets = 0
    return tls


class _Handler(socketserver.BaseRequestHandler):
    def handle(self) -> None:
        self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        file = Path(sys.argv[3])
        script = json.loads(file.read_text())
        tls = tls_context(script["identity"])
        # A client that refuses the certificate or the response closes the connection.
        with suppress(OSError, ValueError), tls.wrap_socket(self.request, server_side=True) as stream, stream.makefile("rb") as reader:
            method, target, _ = reader.readline().decode("latin-1").split(" ")
            headers = http.client.parse_headers(reader)
            body = reader.read(int(headers.get("Content-Length", 0)))
            with file.with_suffix(".headers").open("a") as log:
                log.write(json.dumps([method, target, headers.items()]) + "\n")
            if discovery := re.fullmatch(r"/apis/([^/]+/\w+)(\?.*)?", target):
                stream.sendall(response(json.dumps(_DISCOVERY | {"groupVersion": discovery[1]}).encode()))
            elif method == "GET" and not target.startswith("/apis/"):
                stream.sendall(response(b"", "404 Not Found"))
            else:
                file.with_suffix(".target").write_text(target)
                uid = json.loads(body.decode(errors="replace"))["request"]["uid"] if body else UID
                answer = next(answer for pattern, answer in script["responses"].items() if re.match(pattern, target))
                stream.sendall(answer.replace(UID, uid).encode("latin-1"))


if __name__ == "__main__":
    with socketserver.ThreadingTCPServer((sys.argv[1], int(sys.argv[2])), _Handler) as server:
        print("listening", flush=True)
        server.serve_forever()
