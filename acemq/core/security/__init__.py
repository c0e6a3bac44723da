"""Credentials, TLS and development certificates."""

from acemq.core.security.credentials import Credentials, CredentialsSource, check_answer, check_credentials, redact_user
from acemq.core.security.tls import (
    ALLOW_DEVELOPMENT,
    DEVELOPMENT,
    Tls,
    check_presented,
    check_tls,
    is_for_development,
    is_loopback,
    refused_certificate,
)

__all__ = [
    "ALLOW_DEVELOPMENT",
    "DEVELOPMENT",
    "Credentials",
    "CredentialsSource",
    "Tls",
    "check_answer",
    "check_credentials",
    "check_presented",
    "check_tls",
    "is_for_development",
    "is_loopback",
    "redact_user",
    "refused_certificate",
]
