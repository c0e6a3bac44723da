"""Translates the errors of redis-py. The class of the result says whether the command may have run."""

import re

from redis import exceptions

from acemq.core.transport import AccessDenied, Blocked, NotConnected, SchemaMissing, TransportError
from acemq.errors import AcemqError, ConfigurationError


class ReplyLost(TransportError):
    """The command was sent, and no reply came. It may have run."""


class CommandRefused(TransportError):
    """The server replied with an error that waiting does not resolve. A script may have run in part."""

    retryable = False


class ForeignKeyFound(CommandRefused, SchemaMissing):
    """A key under the prefix has another type or content than acemq gives it."""


_UNAVAILABLE = {"LOADING", "READONLY", "CLUSTERDOWN", "MASTERDOWN", "TRYAGAIN", "BUSY", "MOVED", "ASK", "UNBLOCKED"}
_BLOCKED = {
    "OOM": "has used up its memory (OOM). Work off or delete data, or raise maxmemory",
    "MISCONF": "cannot write to its disk (MISCONF); see its log",
    "NOREPLICAS": "has fewer replicas than its min-replicas-to-write (NOREPLICAS)",
}
_CODE_IN_SCRIPT = re.compile(r"user_script: ?\d+: -?([A-Z]{3,}) ")
"""The code of an error that a script raises. Redis 6.2 also puts that of a failed command there."""
_DENIED_IN_SCRIPT = re.compile("The user executing the script|ACL failure")
_TURNED_AWAY = re.compile("DENIED |max number of clients")
_ENDED_AT_LOGIN = re.compile("Error while reading from|Connection closed by server")
_UNKNOWN_COMMAND = re.compile(r"[Uu]nknown (\w+ )?command")


def error_code(error: exceptions.RedisError) -> str:
    """Return the first word of the server's reply, such as `OOM`. Empty if the error is not a reply."""
    inner = _CODE_IN_SCRIPT.search(str(error))
    return inner[1] if inner else error.status_code or ""


def ends_connection(error: exceptions.RedisError) -> bool:
    """Whether the error is no reply to a command. A server that turns a client away says why, and then closes."""
    is_reply = isinstance(error, exceptions.ResponseError) or error.status_code is not None
    return not is_reply or bool(_TURNED_AWAY.match(str(error)))


def with_tls_advice(error: AcemqError, *, may_need_tls: bool) -> str:
    """Return the text of a failure to connect. A TLS port ends a plain connection at its first command."""
    was_ended = isinstance(error, ReplyLost) or _ENDED_AT_LOGIN.search(str(error))
    is_advised = may_need_tls and was_ended and not _TURNED_AWAY.search(str(error))
    reason = str(error).rstrip(".")
    return f"{reason}. If it needs TLS, begin the URL with rediss" if is_advised else reason


def translate(error: exceptions.RedisError, endpoint: str) -> AcemqError:
    """Return the error for an error reply, or for a failure to connect."""
    code = error_code(error)
    server = f"Redis at {endpoint}"
    # The reply may quote arguments, which hold people's data, and the user.
    text = re.sub(r"User \S+ has", "this user has", str(error).partition(", with args beginning")[0])
    text = re.sub(r" script: [0-9a-f]{40}.*", "", text)
    if isinstance(error, exceptions.AuthenticationError):
        return AccessDenied(f"{server} refused the credentials: {text.rstrip('.?')}. Correct user and password")
    if code == "NOPERM" or _DENIED_IN_SCRIPT.search(text):
        return AccessDenied(f"{server} refused a command: {text}. Give the user this right with ACL SETUSER")
    if _UNKNOWN_COMMAND.search(text):
        return AccessDenied(f"{server} lacks a command that acemq needs: {text}. Ask its operator to enable it")
    if code in _BLOCKED:
        return Blocked(f"{server} {_BLOCKED[code]}")
    if code == "WRONGTYPE":
        return ForeignKeyFound(
            f"{server} has a key of another program under the prefix of acemq: {text}. Delete the key, or use "
            "another prefix="
        )
    if "DB index is out of range" in text:
        return ConfigurationError(
            f"{server} has no database with the number in the URL; most servers have 0 to 15. For a cluster, "
            "write redis+cluster://, without a database"
        )
    if "SELECT is not allowed in cluster mode" in text:
        return ConfigurationError(f"{server} is a node of a cluster; write redis+cluster://, without a database")
    if code in _UNAVAILABLE or not isinstance(error, exceptions.ResponseError):
        last = f"{code} {text.removeprefix(code).strip()}".strip()
        return NotConnected(f"{server} is not available: {last}", hosts=[endpoint], last=last)
    return CommandRefused(f"{server} refused a command: {text}")
