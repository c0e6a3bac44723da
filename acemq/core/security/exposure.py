"""Tells operators about a connection that the network can read or change."""

import logging
from collections.abc import Iterable

from acemq.core.security.tls import Tls, is_loopback


def warn_if_exposed(log: logging.Logger, hosts: Iterable[str], tls: Tls | None, *, to_encrypt: str) -> None:
    """Warn of plain text to another machine, and of an unchecked certificate. `to_encrypt`: what a URL needs."""
    if tls is None:
        if remote := [host for host in hosts if not is_loopback(host)]:
            log.warning("the connection to %s is not encrypted; to encrypt it, write %s", ", ".join(remote), to_encrypt)
    elif not tls.is_verified:
        log.warning(
            "the certificate of %s is not checked; to check it, name its authority with ?tls_ca_file=… instead",
            ", ".join(hosts),
        )


def exposure_notes(tls: Tls | None) -> tuple[str, ...]:
    """Return the notes for a transport's capabilities."""
    return () if tls is None or tls.is_verified else (f"No certificate is checked: {tls!r}.",)
