"""TLS settings: how acemq checks a server's certificate, and which certificate it shows.

No `repr` and no error of this file shows a secret.
"""

import ssl
from dataclasses import dataclass, field, replace
from ipaddress import ip_address
from typing import Literal

from acemq.core.security.development import check_configured, read_file
from acemq.errors import ConfigurationError, SecurityError

# TLS


@dataclass(frozen=True, kw_only=True, repr=False)
class Tls:
    """How to check a server's certificate, and which certificate to show. Files are read at every connect.

    On Kafka, a client reads them when it is made. It is replaced if it loses a connection after they have changed.

    By default, the system's trust store decides, the host name is checked, and TLS 1.2 is the minimum. Credentials are
    sent only after the certificate has been checked. These settings may add to the `tls_…` keys of the URL, but not
    differ from them. They are refused with `amqp://`, `redis://` and `memory://`.

    The files are in PEM format. A URL can also use the keys of other clients: `ssl_ca_certs`, `cacertfile` or `cafile`;
    `server_name_indication`; `ssl_certfile` or `certfile`; `ssl_keyfile` or `keyfile`; `ssl_password`; and
    `ssl_min_version`. `ssl_cert_reqs=none`, `verify=verify_none` and `no_verify_ssl=1` turn the check off.

    The certificates of acemq's own tests, whose keys are public, are refused unless
    `ACEMQ_ALLOW_DEVELOPMENT_CERTIFICATES=1` is set.
    """

    ca_file: str | None = None
    """PEM file of the authorities to trust. Default: the system's trust store."""
    cert_file: str | None = None
    """PEM file of the client's certificate, for a server that asks for one."""
    key_file: str | None = None
    """PEM file of the key of that certificate. Default: `cert_file`."""
    key_password: str | None = None
    """Password of the key, if it is encrypted."""
    server_name: str | None = None
    """Name that the server's certificate must have. Default: the name of the host."""
    minimum: Literal["1.2", "1.3"] = "1.2"
    """Oldest version of TLS to accept, `"1.2"` or `"1.3"`. Default: `"1.2"`."""
    _is_verified: bool = field(default=True, init=False)

    def __post_init__(self) -> None:
        for setting in ("ca_file", "cert_file", "key_file", "key_password", "server_name"):
            if getattr(self, setting) == "":
                raise SecurityError(f"{setting} is empty; leave it out", setting=setting)
        for setting in ("key_file", "key_password"):
            if getattr(self, setting) is not None and self.cert_file is None:
                raise SecurityError(
                    f"{setting} is given without cert_file, the certificate of the key", setting=setting
                )
        if self.minimum not in _VERSIONS:
            raise SecurityError(f"minimum={self.minimum!r} must be one of {', '.join(_VERSIONS)}", setting="minimum")

    def __repr__(self) -> str:
        if not self._is_verified:
            return "Tls.unverified_for_testing()"
        shown = ((name, getattr(self, name)) for name in ("ca_file", "cert_file", "key_file", "server_name", "minimum"))
        return f"Tls({', '.join(f'{name}={value!r}' for name, value in shown if value is not None)})"

    @staticmethod
    def unverified_for_testing() -> Tls:
        """Encrypt without checking any certificate: an attacker on the network can read and change everything."""
        return without_verification(Tls())

    @property
    def is_verified(self) -> bool:
        return self._is_verified

    def context(self) -> ssl.SSLContext:
        """Read the files, which blocks, and return a context. A `SecurityError` names the setting to correct."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.minimum_version = _VERSIONS[self.minimum]
        # PROTOCOL_TLS_CLIENT sets the same today. Python may change its defaults.
        context.check_hostname = self._is_verified
        context.verify_mode = ssl.CERT_REQUIRED if self._is_verified else ssl.CERT_NONE
        if self.ca_file is not None:
            self._trust(context, self.ca_file)
        elif self._is_verified:
            context.load_default_certs(ssl.Purpose.SERVER_AUTH)
        if self.cert_file is not None:
            self._show(context, self.cert_file)
        return context

    def _trust(self, context: ssl.SSLContext, ca_file: str) -> None:
        check_configured("ca_file", ca_file)
        try:
            context.load_verify_locations(cafile=ca_file)
        except (OSError, ValueError) as error:
            raise SecurityError(
                f"ca_file={ca_file!r} holds no certificate that can be read", setting="ca_file"
            ) from error

    def _show(self, context: ssl.SSLContext, cert_file: str) -> None:
        check_configured("cert_file", cert_file)
        holder = "cert_file" if self.key_file is None else "key_file"
        if self.key_file is not None:
            read_file("key_file", self.key_file)
        asked: list[None] = []

        def password() -> str:
            # Without an answer OpenSSL would ask at the terminal, and wait.
            asked.append(None)
            return self.key_password or ""

        try:
            context.load_cert_chain(cert_file, self.key_file, password)
        except (OSError, ValueError) as error:
            if asked:
                what = "is missing" if self.key_password is None else "does not open it"
                path = getattr(self, holder)
                text = f"the key in {holder}={path!r} is encrypted, and key_password {what}"
                raise SecurityError(text, setting="key_password") from None
            raise SecurityError(_why_no_chain(cert_file, self.key_file, error), setting=holder) from error


_VERSIONS = {"1.2": ssl.TLSVersion.TLSv1_2, "1.3": ssl.TLSVersion.TLSv1_3}


def without_verification(tls: Tls) -> Tls:
    """Return settings that accept any certificate, and still show the client's."""
    unverified = replace(tls, ca_file=None)
    object.__setattr__(unverified, "_is_verified", False)
    return unverified


def check_tls(tls: object) -> None:
    if not isinstance(tls, Tls):
        raise ConfigurationError(f"tls= is of type {type(tls).__name__}; it must be a Tls, for example Tls(ca_file=…)")


AUTHORITY_ADVICE = "Name its authority with ?tls_ca_file=… in the URL, or with Tls(ca_file=…)"
NAME_ADVICE = "Give the name that it has with ?tls_server_name=… in the URL, or with Tls(server_name=…)"
_WRONG_NAME = (62, 64)
"""OpenSSL's X509_V_ERR_HOSTNAME_MISMATCH and X509_V_ERR_IP_ADDRESS_MISMATCH."""
_WRONG_TIME = (9, 10)
"""X509_V_ERR_CERT_NOT_YET_VALID and X509_V_ERR_CERT_HAS_EXPIRED."""


def refused_certificate(endpoint: str, error: ssl.SSLCertVerificationError) -> SecurityError:
    """The error for a refused server certificate: the reason, and the setting that may correct it."""
    text = f"the certificate of {endpoint} is refused: {error.verify_message.removesuffix('.')}"
    if error.verify_code in _WRONG_NAME:
        return SecurityError(f"{text}. {NAME_ADVICE}", setting="server_name")
    if error.verify_code in _WRONG_TIME:
        advice = "The server needs another one, unless the clock of this machine is wrong"
        return SecurityError(f"{text}. {advice}", setting="tls")
    return SecurityError(f"{text}. {AUTHORITY_ADVICE}", setting="ca_file")


def is_loopback(host: str) -> bool:
    """Whether the host is this machine. Names other than localhost count as remote, without a look-up."""
    if host.lower() in ("localhost", "localhost."):
        return True
    try:
        return ip_address(host.partition("%")[0]).is_loopback
    except ValueError:
        return False


def _why_no_chain(cert_file: str, key_file: str | None, error: OSError | ValueError) -> str:
    if getattr(error, "reason", None) == "KEY_VALUES_MISMATCH":
        return f"the key in key_file={key_file!r} is not that of cert_file={cert_file!r}"
    if key_file is None:
        return f"cert_file={cert_file!r} does not hold a certificate and its key that can be read; is there a key_file?"
    return f"cert_file={cert_file!r} and key_file={key_file!r} do not hold a certificate and its key that can be read"
