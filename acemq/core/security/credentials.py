"""User and password: given, or read from the environment or a file at each connect.

No text of this file shows a secret: no `repr`, no error, and no error that another one refers to.
"""

import os
import re
from codecs import BOM_UTF8
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from acemq.errors import ConfigurationError, SecurityError


@dataclass(frozen=True, repr=False)
class Credentials:
    """A user and a password, or on SQS an access key and its secret. Neither is shown in any text.

    `credentials=` also takes a function that returns them. A plain one runs in a thread, an `async def` on your event
    loop. If it raises, the attempt to connect fails and is repeated. If the broker refuses credentials at a reconnect,
    acemq tries again every 5 to 30 s, because the secret may be changing. `mq.state.terminal` is true meanwhile.
    """

    user: str
    password: str

    def __repr__(self) -> str:
        return "<Credentials>"

    @staticmethod
    def env(user: str, password: str) -> CredentialsSource:
        """Read user and password from these two environment variables at every connect.

        A variable that is unset or empty is a `SecurityError` naming it.
        """

        def from_environment() -> Credentials:
            return Credentials(_variable(user), _variable(password))

        return from_environment

    @staticmethod
    def file(path: str | os.PathLike[str], *, user: str | None = None) -> CredentialsSource:
        """Read a file at every connect. It contains `user:password`, or with `user=` the password only.

        White space at its end and a byte order mark are ignored. A `SecurityError` names a file that cannot be read.
        """

        def from_file() -> Credentials:
            text = _text_of(path)
            if user is not None:
                found = user
                password = text
            else:
                found, colon, password = text.partition(":")
                if not colon:
                    raise SecurityError(
                        f"credentials file {_name(path)} holds no 'user:password'; write both, or give user=",
                        setting="credentials",
                    )
            if not found or not password:
                raise SecurityError(
                    f"credentials file {_name(path)} holds no {'password' if found else 'user'}", setting="credentials"
                )
            return Credentials(found, password)

        return from_file


type CredentialsSource = Credentials | Callable[[], Credentials | Awaitable[Credentials]]
"""Type alias: `Credentials`, or a function that returns them, `async` or not."""


def check_credentials(source: object) -> None:
    """Refuse other values. The error does not show the value, which may be the password."""
    if not isinstance(source, Credentials) and not callable(source):
        raise ConfigurationError(
            f"credentials= is of type {type(source).__name__}; it must be Credentials(user, password), "
            "or a function that returns them"
        )


def check_answer(answer: object) -> Credentials:
    """Refuse the result of a function that returned something else than `Credentials`."""
    if not isinstance(answer, Credentials):
        raise SecurityError(
            f"the function given as credentials= returned {type(answer).__name__}, not Credentials",
            setting="credentials",
        )
    return answer


def _variable(name: str) -> str:
    value = os.environ.get(name, "")
    if not value:
        raise SecurityError(f"environment variable {name} is not set, or empty", setting="credentials")
    return value


def _text_of(path: str | os.PathLike[str]) -> str:
    try:
        with open(path, "rb") as file:
            data = file.read().removeprefix(BOM_UTF8)
    except OSError as error:
        raise SecurityError(
            f"credentials file {_name(path)} cannot be read: {error.strerror or error}", setting="credentials"
        ) from error
    # Compared and not caught: a UnicodeDecodeError carries the bytes, and an error refers to the one before it.
    text = data.decode(errors="replace").rstrip()
    if text.encode(errors="replace") != data.rstrip():
        raise SecurityError(f"credentials file {_name(path)} is not UTF-8", setting="credentials")
    return text


def _name(path: str | os.PathLike[str]) -> str:
    return repr(os.fspath(path))


_USER = re.compile(r"""\b(user|role) (?:"[^"]*"|'[^']*'(?:@'[^']*')?)""")


def redact_user(text: str) -> str:
    """Text of a server without the name of the user."""
    return _USER.sub(r"the \1", text)
