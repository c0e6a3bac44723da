"""TLS settings in the query of a URL. Every transport and store reads them here."""

from collections.abc import Collection, Mapping
from typing import Any

from acemq.core.security.tls import Tls, check_tls, without_verification
from acemq.errors import SecurityError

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
