"""TLS settings: how acemq checks a server's certificate, and which certificate it shows.

No `repr` and no error of this file shows a secret.
"""

import base64
import binascii
import os
import re
import ssl
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from ipaddress import ip_address
from typing import Any, Literal

from acemq.errors import ConfigurationError, SecurityError

_VERSIONS = {"1.2": ssl.TLSVersion.TLSv1_2, "1.3": ssl.TLSVersion.TLSv1_3}
AUTHORITY_ADVICE = "Name its authority with ?tls_ca_file=… in the URL, or with Tls(ca_file=…)"
NAME_ADVICE = "Give the name that it has with ?tls_server_name=… in the URL, or with Tls(server_name=…)"
_WRONG_NAME = (62, 64)
"""OpenSSL's X509_V_ERR_HOSTNAME_MISMATCH and X509_V_ERR_IP_ADDRESS_MISMATCH."""
_WRONG_TIME = (9, 10)
"""X509_V_ERR_CERT_NOT_YET_VALID and X509_V_ERR_CERT_HAS_EXPIRED."""
DEVELOPMENT = "acemq development only"
"""Organisation in development certificates, whose key is public."""
ALLOW_DEVELOPMENT = "ACEMQ_ALLOW_DEVELOPMENT_CERTIFICATES"
"""Environment variable that allows development certificates if it is 1."""
_PEM = re.compile(rb"-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----(.+?)-----END", re.DOTALL)
_SPELLINGS = {
    "ca_file": ("ssl_ca_certs", "cacertfile", "cafile"),
    "cert_file": ("ssl_certfile", "certfile"),
    "key_file": ("ssl_keyfile", "keyfile"),
    "key_password": ("ssl_password",),
    "server_name": ("server_name_indication",),
    "minimum": ("ssl_min_version",),
    "verify": ("ssl_cert_reqs", "verify", "no_verify_ssl"),
    "check_name": ("ssl_check_hostname",),
}
"""The keys of redis-py, RabbitMQ and aio-pika for each setting."""
_FIELDS = ("ca_file", "cert_file", "key_file", "key_password", "server_name", "minimum")
OWN_TLS_KEYS = tuple(f"tls_{setting}" for setting in (*_FIELDS, "verify"))
TLS_KEYS = {key: key.removeprefix("tls_") for key in OWN_TLS_KEYS} | {
    key: setting for setting, keys in _SPELLINGS.items() for key in keys
}
"""Each key of a query, and its setting."""
_SWITCH = {"true": True, "false": False, "1": True, "0": False, "yes": True, "no": False}
_DEMANDS = {"required": True, "optional": True, "none": False}
"""For a client, OpenSSL treats `optional` as `required`."""
_WORDS: dict[str, Mapping[str, object]] = {
    "tls_verify": _SWITCH,
    "tls_minimum": {"1.2": "1.2", "1.3": "1.3"},
    "ssl_min_version": {"771": "1.2", "772": "1.3"},
    "ssl_cert_reqs": _DEMANDS | {f"cert_{word}": value for word, value in _DEMANDS.items()},
    "ssl_check_hostname": _SWITCH,
    "verify": {"verify_peer": True, "verify_none": False},
    "no_verify_ssl": {"0": True, "1": False},
}
"""The values of the keys that take no free text."""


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


def without_verification(tls: Tls) -> Tls:
    """Return settings that accept any certificate, and still show the client's."""
    unverified = replace(tls, ca_file=None)
    object.__setattr__(unverified, "_is_verified", False)
    return unverified


def check_tls(tls: object) -> None:
    if not isinstance(tls, Tls):
        raise ConfigurationError(f"tls= is of type {type(tls).__name__}; it must be a Tls, for example Tls(ca_file=…)")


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


# The context for a driver, and the errors of its handshake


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


# Development certificates, whose key is public: acemq refuses them outside of development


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


def _certificates(pem: bytes) -> Iterator[bytes]:
    for found in _PEM.finditer(pem):
        try:
            yield base64.b64decode(found[1])
        except binascii.Error:  # OpenSSL says so, naming the file
            continue


# Settings in the query of a URL. Every transport and store reads them here.


def split_tls(query: Mapping[str, str], *, leave: Collection[str] = ()) -> tuple[Tls | None, dict[str, str]]:
    """Return the TLS settings of a query, if it has any, and its other keys. `leave`: keys that a driver reads."""
    settings: dict[str, Any] = {}
    others: dict[str, str] = {}
    for key, text in query.items():
        if key not in TLS_KEYS or key in leave:
            others[key] = text
        elif settings.setdefault(setting := TLS_KEYS[key], value := _parse(key, text)) != value:
            raise SecurityError(f"{key} contradicts another key of the URL; leave one of them out", setting=setting)
    return _make_tls(settings) if settings else None, others


def _parse(key: str, text: str) -> object:
    if not text:
        raise SecurityError(f"{key} in the URL is empty. Is the variable set that it comes from?", setting="tls")
    if key not in _WORDS:
        return text
    if text.lower() not in _WORDS[key]:
        raise SecurityError(f"{key}={text!r} in the URL must be one of {', '.join(_WORDS[key])}", setting="tls")
    return _WORDS[key][text.lower()]


def _make_tls(settings: dict[str, Any]) -> Tls:
    is_verified = settings.pop("verify", True)
    checks_name = settings.pop("check_name", True)
    if is_verified and (not checks_name or settings.get("server_name") == "disable"):
        raise SecurityError(
            "acemq checks no certificate without its name. In place of turning that check off, write the name in the "
            "certificate as tls_server_name=… in the URL",
            setting="server_name",
        )
    return Tls(**settings) if is_verified else without_verification(Tls(**settings))


def choose_tls(in_url: Tls | None, given: Tls | None) -> Tls | None:
    """Return the settings that apply. `tls=` may add to those of the URL, and is refused if it differs from one."""
    if given is None:
        return in_url
    check_tls(given)
    if in_url is not None:
        named = [name for name in _FIELDS if getattr(in_url, name) != getattr(Tls(), name)]
        differing = [name for name in named if getattr(in_url, name) != str(getattr(given, name))]
        if differing or in_url.is_verified != given.is_verified:
            what = differing[0] if differing else "whether the certificate is checked"
            raise SecurityError(f"the URL and tls= disagree on {what}; leave one of them out", setting="tls")
    return given


def tls_of_scheme(in_url: Tls | None, given: Tls | None, *, is_encrypted: bool, scheme: str) -> Tls | None:
    """Choose as `choose_tls` does, for a URL whose scheme decides on encryption. `scheme` is the one that encrypts."""
    tls = choose_tls(in_url, given)
    if tls is not None and not is_encrypted:
        what = "a setting for TLS in the URL" if given is None else "tls="
        raise SecurityError(f"{what} needs {scheme}://; this URL is plain text", setting="tls")
    return tls or Tls() if is_encrypted else None
