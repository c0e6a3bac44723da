"""Tells from the error of a call whether it may have had its effect.

The names of classes and attributes decide, and a few texts, as the errors of clients have no common base.
"""

import re
from contextlib import suppress
from typing import Any

from acemq.core.reasons import error_chain, flatten_errors, text_of
from acemq.errors import FatalError, WaitTimeoutError

_LOST_ANSWER = re.compile(
    r"Timeout|Connection(Reset|Aborted|Closed)|BrokenPipe|Disconnected|IncompleteRead"
    r"|^(RemoteProtocol|ClientPayload)Error$"
)
_BROKEN_TRANSFERS = ({"NetworkError", "ReadError"}, {"NetworkError", "WriteError"})
"""The classes of httpx. Without that base, such a name may be a refusal, as for a duplicate key in pymongo."""
_SAYS_NO_ANSWER = re.compile(
    r"server closed the connection unexpectedly|connection was closed in the middle|Lost connection to (MySQL )?server"
    r"|^Connection closed by server|too many 5\d\d error responses"
)
"""libpq, asyncpg, MySQL's drivers, redis-py and urllib3's retries have no class of their own for this."""
_NOT_CONNECTED = re.compile(r"Connect(ion)?Timeout|^(Connect|ClientConnector)Error$")
_STATUS_ATTRIBUTES = ("status_code", "status", "http_status")
_SERVER_ERRORS = range(500, 600)


def leaves_doubt(error: BaseException, *, is_fatal: bool = False) -> bool:
    """Whether the error, or a cause of it, is a timeout, a lost connection or an HTTP status of 500 or more.

    A fatal error is the caller's own answer, so only its class counts.
    """
    return any(
        _is_lost_answer(each) if isinstance(each, FatalError) or (is_fatal and each is error) else _has_doubt(each, [])
        for each in flatten_errors(error)
    )


def _has_doubt(error: BaseException, seen: list[BaseException], *, was_connecting: bool = False) -> bool:
    """`seen` ends a circle: the context of an error may be the group that contains it."""
    for link in error_chain(error):
        if any(link is each for each in seen):
            break
        seen.append(link)
        was_connecting = was_connecting or _is_not_connected(link)
        # A client that cannot connect has sent nothing, and a wait that times out has called no service.
        if (was_connecting and type(link).__module__ == "builtins") or isinstance(link, WaitTimeoutError):
            continue
        if _is_lost_answer(link) or _is_server_error(link) or _reports_lost_answer(link):
            return True
        if any(_has_doubt(each, seen, was_connecting=was_connecting) for each in flatten_errors(link)):
            return True
    return False


def _class_names(error: BaseException) -> list[str]:
    return [kind.__name__ for kind in type(error).__mro__]


def _is_not_connected(error: BaseException) -> bool:
    return any(map(_NOT_CONNECTED.search, _class_names(error)))


def _is_lost_answer(error: BaseException) -> bool:
    names = _class_names(error)
    is_lost = any(map(_LOST_ANSWER.search, names)) or any(kinds.issubset(names) for kinds in _BROKEN_TRANSFERS)
    return is_lost and not _is_not_connected(error)


def _reports_lost_answer(error: BaseException) -> bool:
    return _read(error, "connection_invalidated") is True or bool(_SAYS_NO_ANSWER.search(text_of(error)))


def _is_server_error(error: BaseException) -> bool:
    response: Any = _read(error, "response")
    statuses = [_read(each, name) for each in (error, response) for name in _STATUS_ATTRIBUTES]
    with suppress(LookupError, TypeError):
        statuses.append(response["ResponseMetadata"]["HTTPStatusCode"])  # botocore
    return any(isinstance(status, int) and status in _SERVER_ERRORS for status in statuses)


def _read(owner: object, name: str) -> object:
    with suppress(Exception):  # It may be a property that needs a response.
        return getattr(owner, name)
    return None
