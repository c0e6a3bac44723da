"""Development certificates, whose key is public: acemq refuses them outside of development."""

import base64
import binascii
import os
import re
import ssl
from collections.abc import Iterator

from acemq.errors import SecurityError

DEVELOPMENT = "acemq development only"
"""Organisation in development certificates, whose key is public."""
ALLOW_DEVELOPMENT = "ACEMQ_ALLOW_DEVELOPMENT_CERTIFICATES"
"""Environment variable that allows development certificates if it is 1."""


def read_file(setting: str, path: str) -> bytes:
    try:
        with open(path, "rb") as file:
            return file.read()
    except OSError as error:
        raise SecurityError(f"{setting}={path!r} cannot be read: {error.strerror or error}", setting=setting) from error


def check_configured(setting: str, path: str) -> None:
    if any(map(is_for_development, _certificates(read_file(setting, path)))):
        refuse_development(f"{setting}={path!r}", setting)


def check_presented(connection: ssl.SSLObject | ssl.SSLSocket, endpoint: str) -> None:
    """Refuse a server that shows a development certificate anywhere in its chain, verified or not."""
    if any(map(is_for_development, connection.get_unverified_chain())):
        refuse_development(f"the server at {endpoint}", "tls")


def refuse_development(who: str, setting: str) -> None:
    if os.environ.get(ALLOW_DEVELOPMENT) != "1":
        raise SecurityError(
            f"{who} has a certificate of the organisation {DEVELOPMENT!r}, whose key is no secret; get a real one, or "
            f"set {ALLOW_DEVELOPMENT}=1 on a developer's machine",
            setting=setting,
        )


def is_for_development(certificate: bytes) -> bool:
    """Whether a certificate in DER names the organisation. As its issuer counts too, since that key is as public."""
    return any(DEVELOPMENT.encode(encoding) in certificate for encoding in ("utf-8", "utf-16-be", "utf-32-be"))


_PEM = re.compile(rb"-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----(.+?)-----END", re.DOTALL)


def _certificates(pem: bytes) -> Iterator[bytes]:
    for found in _PEM.finditer(pem):
        try:
            yield base64.b64decode(found[1])
        except binascii.Error:  # OpenSSL says so, naming the file
            continue
