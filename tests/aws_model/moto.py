"""Calls to moto, as the account's administrator."""

from http.client import HTTPConnection

from .isolation import REGION

PORT = 5000
TARGETS = {"ssm": "AmazonSSM", "secretsmanager": "secretsmanager"}


def exchange(service: str, method: str, path: str, body: bytes, headers: dict[str, str]) -> tuple[int, dict[str, str], bytes]:
    """Returns the status, the headers with lower-case names, and the body."""
    signature = f"AWS4-HMAC-SHA256 Credential=model/20260101/{REGION}/{service}/aws4_request, SignedHeaders=host, Signature=0"
    connection = HTTPConnection("127.0.0.1", PORT)
    try:
        connection.request(method, path, body, headers | {"Authorization": signature})
        response = connection.getresponse()
        return response.status, {name.lower(): value for name, value in response.getheaders()}, response.read()
    finally:
        connection.close()


def moto(service: str, method: str, path: str, body: bytes = b"", operation: str = "") -> tuple[int, bytes]:
    headers = {"X-Amz-Target": f"{TARGETS[service]}.{operation}", "Content-Type": "application/x-amz-json-1.1"} if operation else {}
    status, _, content = exchange(service, method, path, body, headers)
    return status, content
