"""S3 with the bucket in the path, as the hosts' archive calls it: which permissions a request needs, and moto's response to it."""

from typing import NamedTuple
from urllib.parse import parse_qs, unquote, urlsplit
from xml.etree import ElementTree

from .iam import Permission
from .isolation import REGION
from .moto import exchange, moto

HOST = f"s3.{REGION}.amazonaws.com"
REQUEST_HEADERS = ("content-type", "content-md5", "if-match", "if-none-match", "range")
RESPONSE_HEADERS = ("content-length", "content-range", "content-type", "etag", "last-modified")


class Request(NamedTuple):
    method: str
    target: str
    # Names are in lower case.
    headers: dict[str, str]
    body: bytes


Response = tuple[int, dict[str, str], bytes]
DENIED: Response = (403, {}, b"<Error><Code>AccessDenied</Code></Error>")


def permissions(request: Request, kms_key: str) -> list[Permission]:
    """S3 calls KMS as the caller, because the bucket encrypts with `kms_key`. No policy allows a request that the model does not know."""
    url = urlsplit(request.target)
    bucket, _, key = unquote(url.path).removeprefix("/").partition("/")
    query = parse_qs(url.query, keep_blank_values=True)
    arn = f"arn:aws:s3:::{bucket}"
    match request.method:
        case "GET" if not key and "list-type" in query:
            return [Permission("s3:ListBucket", arn)]
        case "POST" if not key and "delete" in query and b"VersionId" not in request.body:
            return [Permission("s3:DeleteObject", f"{arn}/{name}") for name in keys_in(request.body)]
        case "GET" | "HEAD" if key and not query:
            return [Permission("s3:GetObject", f"{arn}/{key}"), Permission("kms:Decrypt", kms_key)]
        case "PUT" if key and not query:
            return [Permission("s3:PutObject", f"{arn}/{key}"), Permission("kms:GenerateDataKey", kms_key)]
        case "DELETE" if key and not query:
            return [Permission("s3:DeleteObject", f"{arn}/{key}")]
    return [Permission("s3:UnknownToTheModel", f"{request.method} {request.target}")]


def forward(request: Request) -> Response:
    sent = {name: value for name, value in request.headers.items() if name in REQUEST_HEADERS}
    status, headers, body = exchange("s3", request.method, request.target, request.body, sent)
    return status, {name: value for name, value in headers.items() if name in RESPONSE_HEADERS}, body


def create_bucket(name: str) -> bool:
    location = f"<CreateBucketConfiguration><LocationConstraint>{REGION}</LocationConstraint></CreateBucketConfiguration>"
    return moto("s3", "PUT", f"/{name}", location.encode())[0] == 200


def keys(bucket: str) -> list[str]:
    """The first 1,000."""
    return keys_in(moto("s3", "GET", f"/{bucket}?list-type=2")[1])


def keys_in(document: bytes) -> list[str]:
    return [element.text or "" for element in ElementTree.fromstring(document).iterfind(".//{*}Key")]
