"""Reads the parts that all URLs share: scheme, host, credentials, and keys that are options of `connect()`.

Variables of the environment are read here, too, as a .env file can spoil them in the same way.
"""

import os
import re
from urllib.parse import parse_qsl

from acemq.errors import ConfigurationError

_SCHEME = re.compile(r"[a-z][a-z0-9+.-]*\Z")
_SCHEME_ALIASES = {"postgres": "postgresql"}
"""Other names of schemes. Hosting providers write postgres://."""
_HOST = re.compile(r"([\w-]{1,63}(\.|\Z))+")
"""Python cannot look up a name with an empty or longer part."""
_USER_INFORMATION = re.compile(r"//[^/\s]*@")
_LOGIN = re.compile(r"\A[^/?]*@")
_SECRET_IN_QUERY = re.compile(r"([?&][\w-]*password=)[^&\s]*", re.IGNORECASE)
_MISPLACED_KEY = re.compile(r"[^?]*(?:[&;]|\?.*[?;])((?:tls|ssl|sentinel)_[a-z_]+|\w*password)=", re.DOTALL)
"""Such a key would be ignored as a part of a name or a value, and errors would show its password."""
_COMMENT = re.compile(r"\s#(\s|[^@/]*\Z)")
"""A '#' after a space may also be in a password or in the name of a folder."""
_NUMBER = re.compile(r"[0-9]{1,100}")
"""`int` also reads signs and the digits of other scripts, and raises for thousands of digits."""


def read_scheme(url: object) -> tuple[str, str]:
    """Return the scheme in lower case and the rest after `://`.

    No error quotes more than one character or a key of the text, which may contain a password anywhere.
    """
    if url is not None and not isinstance(url, str):
        raise ConfigurationError(
            f"a value of class {type(url).__name__} is not a URL. Pass text that begins with a scheme: str(url) for a "
            "URL of pydantic, url.render_as_string(hide_password=False) for one of SQLAlchemy"
        )
    if url is None or "://" not in url:
        if not url or "$" in url:
            unset = ". Is the environment variable set that it comes from?"
        else:
            unset = ""
        raise ConfigurationError(
            f"{_shown(url)} is not a URL. A URL begins with a scheme, for example memory:// or amqp://host{unset}"
        )
    before, _, rest = url.partition("://")
    found = _SCHEME.search(before.lower())
    scheme = found[0] if found else ""
    if scheme != before.lower():
        extra = before[: len(before) - len(scheme)]
        what = repr(extra) if len(extra) == 1 else "something else"
        raise ConfigurationError(
            f"the URL begins with {what}, not with its scheme; remove that, and what closes it. Some tools pass on the "
            "quotes of a .env file"
        )
    _refuse_comment("the URL", rest)
    # The last '@' may end the login, or be a part of a password in the query.
    if misplaced := _MISPLACED_KEY.match(rest.rpartition("@")[2]) or _MISPLACED_KEY.match(_LOGIN.sub("", rest)):
        raise ConfigurationError(
            f"{misplaced[1]} is misplaced in the URL; write '?' before the first key, and '&' before each further one"
        )
    name, plus, driver = scheme.partition("+")
    return _SCHEME_ALIASES.get(name, name) + plus + driver, rest


def read_variable(name: str) -> str:
    """Return a variable of the environment, or an empty text. Refuses a value that ends with a comment."""
    value = os.environ.get(name, "")
    _refuse_comment(name, value)
    return value


def _refuse_comment(what: str, text: str) -> None:
    if _COMMENT.search(text):
        raise ConfigurationError(
            f"{what} ends with a comment, which begins at ' #'; put that on a line of its own. Some tools, such as "
            "`docker --env-file`, pass on the comments of a .env file"
        )


def without_secrets(text: str) -> str:
    """Remove user and password from the URLs in a text, and the passwords in their queries."""
    return _USER_INFORMATION.sub("//", _SECRET_IN_QUERY.sub(r"\1…", text))


def read_query(text: str) -> dict[str, str]:
    """Return the keys and values of a query. Refuses a key with two values."""
    if "password=" in text and any(part and "=" not in part for part in text.split("&")):
        # It may be the end of that password, which the error for an unknown key would show.
        raise ConfigurationError("the query of the URL has a part without '='; in a password write '&' as %26")
    query: dict[str, str] = {}
    for key, value in parse_qsl(text, keep_blank_values=True):
        if query.setdefault(key, value) != value:
            raise ConfigurationError(f"query key {key!r} is in the URL twice; leave one of them out")
    return query


def _shown(url: str | None) -> str:
    # It may have a password, as a mistyped URL or as `host=… password=…`.
    return "the text" if url and ("@" in url or "=" in url) else repr(url)


def check_host(host: str) -> str:
    """Return the host. Refuses a text that cannot be the name of one."""
    if "=" in host:  # it may be `password=…`
        raise ConfigurationError("the URL has a setting in place of a host; write scheme://user:password@host:port")
    if not _HOST.fullmatch(host):
        raise ConfigurationError(f"{host!r} in the URL is not a host name. Was a variable not replaced by its value?")
    return host


_ABOUT_TLS = re.compile(r"ssl|tls|channel_binding|ca(path|data)$|(ca|cert|key)_file$|server_name|fail_if_no_peer")
_TLS_HINT = (
    ". The keys for TLS are tls_ca_file, tls_cert_file, tls_key_file, tls_key_password, tls_server_name, tls_minimum "
    "and tls_verify"
)
_KEYWORD_OF = {
    "reconnect=Backoff(…)": re.compile(r"connection_attempts|retry"),
    "connect_timeout=": re.compile(r"(connect|connection|socket|login)?_?timeout$"),
    "name=": re.compile(r"name$|application_name"),
}


def option_hint(key: str) -> str:
    """End of an error text: what to write in place of a key that other libraries read from the URL."""
    keyword = next((keyword for keyword, keys in _KEYWORD_OF.items() if keys.match(key.lower())), None)
    return f". Leave it out of the URL, and give connect() {keyword} for it" if keyword else tls_hint(key)


def tls_hint(key: str) -> str:
    """End of an error text: the keys for TLS, if an unknown key seems to be meant as one."""
    return _TLS_HINT if _ABOUT_TLS.match(key.lower()) else ""


def parse_bool(option: str, value: object) -> bool:
    if isinstance(value, bool):
        return value
    words = {"true": True, "1": True, "yes": True, "false": False, "0": False, "no": False}
    if not isinstance(value, str) or value.lower() not in words:
        raise ConfigurationError(f"{option}={value!r} must be true or false")
    return words[value.lower()]


def is_number(text: str) -> bool:
    return _NUMBER.fullmatch(text) is not None


def parse_number(option: str, text: str) -> int:
    if not is_number(text):
        raise ConfigurationError(f"{option}={text!r} must be a whole number")
    return int(text)
