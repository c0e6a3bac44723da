"""The TLS context for a driver, and errors for refused certificates."""

import ssl
from collections.abc import Iterator
from typing import Any

from acemq.core.security.development import check_presented
from acemq.core.security.tls import AUTHORITY_ADVICE, Tls, refused_certificate
from acemq.errors import SecurityError


def make_tls_context(tls: Tls, endpoint: str) -> ssl.SSLContext:
    """Make the TLS context. Reads the certificate files, and blocks meanwhile. The `SecurityError` names the wrong
    setting."""
    context = tls.context()

    class Checked(ssl.SSLObject):
        """Checks the server's certificate for what OpenSSL does not check, before the driver sends anything."""

        def do_handshake(self) -> None:
            super().do_handshake()
            try:
                check_presented(self, endpoint)
            except SecurityError as error:
                raise ssl.SSLError(str(error)) from error  # Drivers expect this error from a handshake.

    context.sslobject_class = Checked
    if tls.server_name is not None:
        _check_server_name(context, tls.server_name)
    return context


def _check_server_name(context: ssl.SSLContext, name: str) -> None:
    """Check this name in place of the host's. No driver has an option for it, so it is put in where asyncio passes it
    on."""
    wrap: Any = context.wrap_bio

    def wrap_bio(incoming: object, outgoing: object, server_side: bool = False, **options: Any) -> object:
        return wrap(incoming, outgoing, server_side=server_side, **{**options, "server_hostname": name})

    setattr(context, "wrap_bio", wrap_bio)  # noqa: B010 - a checker knows it as a method, which is not to be replaced


def handshake_error(endpoint: str, error: BaseException) -> SecurityError | None:
    """Return an error if the server's certificate or TLS version was refused; `None` for every other error."""
    for each in _causes(error):
        if isinstance(each, SecurityError):
            return each
        if isinstance(each, ssl.SSLCertVerificationError):
            return refused_certificate(endpoint, each)
    text = str(error)
    if "TLSV1_ALERT_PROTOCOL_VERSION" in text or "UNSUPPORTED_PROTOCOL" in text:
        return SecurityError(
            f"{endpoint} offers no TLS version that is allowed here. Enable TLS 1.3 on it", setting="tls"
        )
    if "certificate verify failed" in text:  # libpq writes this text
        return SecurityError(
            f"the certificate of {endpoint} is refused: it is not trusted, or has expired. {AUTHORITY_ADVICE}",
            setting="ca_file",
        )
    if "does not match host name" in text:
        return SecurityError(
            f"the certificate of {endpoint} is refused: it has another name. Connect to it by the name that it has",
            setting="server_name",
        )
    return None


def _causes(error: BaseException | None) -> Iterator[BaseException]:
    """Yield the error, the driver's own error, and their causes."""
    seen: set[int] = set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        yield error
        error = getattr(error, "orig", None) or error.__cause__
