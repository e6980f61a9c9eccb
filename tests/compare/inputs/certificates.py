"""Generates certificate chains with one unusual trait in one position, and spellings of a bundle."""

import itertools
import os
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

CA = "basicConstraints=CA:TRUE"
NAME = "subjectAltName=DNS:peer.default.svc"
_NAME_DER = "8210" + b"peer.default.svc".hex()

_KEYS = {
    **{curve: f"EC -pkeyopt ec_paramgen_curve:{curve}" for curve in ("P-224", "P-256", "P-384", "P-521", "secp256k1")},
    **{f"RSA-{bits}": f"RSA -pkeyopt rsa_keygen_bits:{bits}" for bits in (1024, 2048)},
    "Ed25519": "ED25519",
}

# A word with `=` is an extension in OpenSSL's syntax, which an empty value removes, or the key's
# type. Any other word is an argument of `openssl x509`.
_TRAITS = (
    *(f"key={key}" for key in _KEYS),
    *("-sha1", "-sha384", "-sha512", "-days -1", "-days 40000"),
    *(f"-set_serial {serial}" for serial in ("0", "-1", "0x" + "7f" * 30)),
    *(f"basicConstraints={value}" for value in ("", "CA:FALSE", "critical,CA:TRUE", "CA:TRUE,pathlen:0", "CA:TRUE,pathlen:1", "CA:TRUE,pathlen:300")),
    *(f"basicConstraints=DER:{der}" for der in ("3003010100", "3003010101")),
    "basicConstraints= keyUsage=keyCertSign",
    *(f"keyUsage={value}" for value in ("digitalSignature", "keyEncipherment", "critical,keyCertSign")),
    *(f"extendedKeyUsage={value}" for value in ("serverAuth", "clientAuth", "critical,clientAuth,serverAuth", "anyExtendedKeyUsage", "1.2.3")),
    "extendedKeyUsage=DER:3000",
    *(f"subjectAltName={names}" for names in ("", "critical,DNS:peer.default.svc", "critical,RID:1.2.3", "IP:10.96.0.9")),
    *(f"subjectAltName=DNS:{name}" for name in ("PEER.Default.svc", "*.default.svc", "*.svc", "*.*.svc", "p*.default.svc", "peer.default.svc.")),
    *(f"subjectAltName={name},DNS:peer.default.svc" for name in ("DNS:a_b", "DNS:a..b", "DNS:*", "email:a", "RID:1.2.3", "URI:spiffe://a/b")),
    *(f"{NAME},URI:{uri}" for uri in ("urn:a:b", "https://a..b", "https://a/%zz", "https://a:b", ":a")),
    *(f"subjectAltName=DER:3016{_NAME_DER}{name}" for name in ("8202c3a9", "8102c3a9", "87020101", "8202ffff")),
    *(f"nameConstraints={kind};DNS:{name}" for kind in ("permitted", "excluded") for name in ("svc", ".svc", "other", "a..b", "PEER.default.svc")),
    *(f"nameConstraints=critical,permitted;{name}" for name in ("IP:10.0.0.0/255.0.0.0", "IP:10.0.0.0/255.0.255.0", "email:a.test", "RID:1.2.3")),
    *(f"nameConstraints={value}" for value in ("DER:3000", "permitted;URI:a.test", "permitted;URI:10.0.0.1", "permitted;email:@")),
    *(f"certificatePolicies={value}" for value in ("1.2.3", "critical,1.2.3", "1.2.3,1.2.3")),
    *(f"policyConstraints={value}" for value in ("requireExplicitPolicy:0", "requireExplicitPolicy:5", "critical,inhibitPolicyMapping:0")),
    *("inhibitAnyPolicy=critical,0", "policyMappings=1.2.3:1.2.4", "policyMappings=2.5.29.32.0:1.2.4"),
    *("subjectKeyIdentifier=critical,hash", "subjectKeyIdentifier=none", "authorityKeyIdentifier=DER:3003800101"),
    *("authorityInfoAccess=critical,OCSP;URI:http://a.test", "crlDistributionPoints=critical,URI:http://a.test", "1.2.3=critical,DER:0500"),
    # Each extension with a value of the wrong type.
    *(f"{oid}=DER:0500" for oid in ("1.2.3", "authorityInfoAccess", "subjectKeyIdentifier")),
    *(f"2.5.29.{number}=DER:0500" for number in (18, 32, 33, 36, 54)),
)
# OpenSSL does not serve a leaf with one of these.
_ISSUER_TRAITS = (
    *(f"{oid}=DER:0500" for oid in ("basicConstraints", "subjectAltName", "keyUsage", "nameConstraints", "crlDistributionPoints", "2.5.29.37")),
    *("basicConstraints=DER:30060101ff0201ff", "keyUsage=DER:030100", "-sha224"),
)


@dataclass(frozen=True)
class Identity:
    # The server's key and the chain that it sends.
    file: Path
    bundle: str


class Issuer:
    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._numbers = itertools.count()
        self._issued: dict[tuple[str, ...], tuple[Path, Path]] = {}

    def identity(self, chain: list[str], trusted: int = 0, sent: list[int] | None = None) -> Identity:
        """`chain` has each certificate's traits, from the root on. `trusted` and `sent` are indexes into it."""
        issued = [self._issue(tuple(chain[: depth + 1])) for depth in range(len(chain))]
        order = sent or range(len(chain) - 1, 0, -1) or [0]
        file = self._folder / f"{next(self._numbers)}.pem"
        file.write_text(issued[-1][1].read_text() + "".join(issued[index][0].read_text() for index in order))
        return Identity(file, issued[trusted][0].read_text())

    def _issue(self, chain: tuple[str, ...]) -> tuple[Path, Path]:
        """Returns the files of the last certificate and its key."""
        if chain in self._issued:
            return self._issued[chain]
        extensions = dict(word.split("=", 1) for word in chain[-1].split() if "=" in word)
        key_type = extensions.pop("key", "P-256")
        key = self._folder / f"{len(chain)}-{key_type}.key"
        if not key.exists():
            _openssl(f"genpkey -algorithm {_KEYS[key_type]} -out {key}")
            _openssl(f"pkey -in {key} -pubout -out {key}.public")
        signer = f"-key {key}"
        if len(chain) > 1:
            # A signature depends only on the issuer's name and key, and OpenSSL refuses odd issuers.
            plain = tuple(" ".join([CA, *(word for word in traits.split() if word.startswith("key="))]) for traits in chain[:-1])
            if plain != chain[:-1]:
                return self._issue((*plain, chain[-1]))
            signer = "-CA {} -CAkey {} -force_pubkey {}.public".format(*self._issue(plain), key)
        file = self._folder / f"{next(self._numbers)}.crt"
        lines = "".join(f"{name}={value}\n" for name, value in extensions.items() if value)
        arguments = " ".join(word for word in chain[-1].split() if "=" not in word) + (" -extfile /dev/stdin" if lines else "")
        _openssl(f"x509 -new -subj /CN={len(chain)} {signer} -out {file} {arguments}", lines)
        self._issued[chain] = file, key
        return file, key


def _openssl(arguments: str, standard_input: str = "") -> None:
    # Reading the system's bundle would take most of the time.
    environment = os.environ | {"SSL_CERT_FILE": os.devnull}
    subprocess.run(["openssl", *arguments.split()], env=environment, input=standard_input, text=True, capture_output=True, check=True)


def leaves(issuer: Issuer) -> Iterator[tuple[str, Identity]]:
    return ((f"leaf with {trait}", issuer.identity([CA, CA, f"{NAME} {trait}"])) for trait in _TRAITS)


def generate(issuer: Issuer) -> Iterator[tuple[str, Identity]]:
    for trait in _TRAITS + _ISSUER_TRAITS:
        yield f"root with {trait}", issuer.identity([f"{CA} {trait}", CA, NAME])
        yield f"intermediate with {trait}", issuer.identity([CA, f"{CA} {trait}", NAME])
    yield from leaves(issuer)
    for trait in _TRAITS:
        yield f"trusted leaf with {trait}", issuer.identity([CA, CA, f"{NAME} {trait}"], trusted=2)
    for signature in ("-sha1", "-sha512", *(f"-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:{salt}" for salt in (20, 32))):
        yield f"RSA signature with {signature}", issuer.identity([f"{CA} key=RSA-2048", f"{NAME} {signature}"])
    for limit, sent in itertools.product((1, 2), ([3], [3, 2], [3, 1, 2], [3, 0, 2, 1], [3, 3, 2, 2, 1])):
        yield f"order {sent} under pathlen {limit}", issuer.identity([f"{CA},pathlen:{limit}", CA, CA, NAME], sent=sent)
    yield "8 intermediates", issuer.identity([*[CA] * 9, NAME])
    yield "unused malformed certificate", issuer.identity([f"{CA} -set_serial -1", CA, NAME], trusted=1, sent=[2, 0])
    subtrees = ("DNS:default.svc", "DNS:a.default.svc", "IP:10.0.0.0/255.0.0.0", "email:a.test", "URI:a.test")
    names = ("DNS:other", "DNS:*.default.svc", "DNS:a..b", "IP:10.0.0.1", "IP:::1", "email:a@a.test", "email:a", "URI:https://a.test", "URI:urn:a")
    for kind, subtree, name in itertools.product(("permitted", "excluded"), subtrees, names):
        yield f"{name} under {kind} {subtree}", issuer.identity([f"{CA} nameConstraints={kind};{subtree}", f"{NAME},{name}"])
    plain = issuer.identity([CA, NAME])
    for name, bundle in _bundles(plain.bundle, issuer.identity([f"{CA} key=P-384"]).bundle).items():
        yield f"bundle {name}", replace(plain, bundle=bundle)


def _bundles(pem: str, other: str) -> dict[str, str]:
    begin, *lines, end = pem.splitlines()
    return {
        "of another key": other,
        "after another key": other + pem,
        "with CRLF": pem.replace("\n", "\r\n"),
        "with CR": pem.replace("\n", "\r"),
        "without a final newline": pem.strip(),
        "in one line": f"{begin}\n{''.join(lines)}\n{end}\n",
        "with trailing spaces": pem.replace("\n", " \t\n"),
        "with empty lines": pem.replace("\n", "\n\n"),
        "with indented data": "\n  ".join([begin, *lines]) + f"\n{end}\n",
        "indented": "  " + pem.replace("\n", "\n  "),
        "between text": f"subject=é\n{pem}text",
        "with text after its end": pem.strip() + "text\n",
        "after a byte order mark": "\ufeff" + pem,
        "with a header": pem.replace("\n", "\nName: value\n\n", 1),
        "after an unfinished block": f"{begin}\nYQ==\n{pem}",
        "after a broken key": f"-----BEGIN PRIVATE KEY-----\n!\n-----END PRIVATE KEY-----\n{pem}",
        "joined without a newline": other.strip() + pem,
        "of another type": pem.replace("CERTIFICATE", "TRUSTED CERTIFICATE"),
    }
