"""Tells from the error of a call whether it may have had its effect.

The names of classes and attributes decide, and a few texts, as the errors of clients have no common base. For
Python's own errors, the place where they were raised decides. For those of the common HTTP clients, the rule is turned
around: they leave doubt unless they show a refusal.
"""

import re
import struct
import sys
import zlib
from contextlib import suppress
from types import SimpleNamespace
from typing import Any, NamedTuple, Self, cast
lazy from dis import opname
lazy from ssl import SSLCertVerificationError

from acemq.core.reasons import error_chain, flatten_errors, text_of
from acemq.errors import (
    BatchEncodeError,
    BatchPublishError,
    DecodeError,
    EncodeError,
    FatalError,
    NotAwaitedError,
    PublishFailedError,
    ResponderError,
    StoreUnavailableError,
    WaitTimeoutError,
)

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
_UNKNOWN_IN_GRPC = frozenset({"CANCELLED", "UNKNOWN", "DEADLINE_EXCEEDED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS"})
_BAD_DATA_AND_BUGS = (
    ValueError,
    LookupError,
    TypeError,
    AttributeError,
    NameError,
    ArithmeticError,
    SyntaxError,
    StopIteration,
    RuntimeError,
    EOFError,
    ImportError,
    struct.error,
    zlib.error,
)
_UNREADABLE_ANSWERS = frozenset({"JSONDecodeError", "BadGzipFile", "BadZipFile", "ExpatError"})
"""These count wherever they are raised, because clients such as requests raise them again."""
_HTTP_CLIENTS = frozenset({"aiohttp", "httpx", "httpx2", "requests", "urllib3"})
_REFUSALS = range(400, 500)
_SEND_ELSEWHERE = (307, 308)
"""Any other redirect may be the answer to a request that was carried out."""
_ANSWERS_OF_NO_STEP = (EncodeError, BatchEncodeError, DecodeError, NotAwaitedError)
RECORDED_DOUBT = "__acemq_doubt__"
"""The attribute in which an error that is made from a record has its `ErrorDoubt`."""


class PartlyRecorded:
    """Base of the values of which a record has only the numbers. To read anything else of one ends the run."""


class ErrorDoubt(NamedTuple):
    """Whether an error leaves doubt, judged while it is real. Its record has neither traceback nor response."""

    if_raised: bool
    if_fatal: bool
    if_cause: bool

    @classmethod
    def of(cls, error: BaseException) -> Self:
        return cls(leaves_doubt(error), leaves_doubt(error, is_fatal=True), _has_doubt(error, []))


def leaves_doubt(error: BaseException, *, is_fatal: bool = False) -> bool:
    """Whether the outcome of the step that has raised this error is unknown.

    A step or its client refuses with `raise`. If Python or its standard library raises, the step has crashed, and its
    outcome is unknown. It is also unknown if the error, or a cause of it, is a timeout, a lost connection, an error of
    the server, or one of acemq's errors for work that may be done.

    A fatal error is the caller's own answer, so its causes do not count. But a codec's refusal, a forgotten `await`
    and an answer that an HTTP client cannot use are the answer of no step.
    """
    if (recorded := _recorded_doubt(error)) is not None:
        return recorded.if_fatal if is_fatal else recorded.if_raised
    if isinstance(error, BaseExceptionGroup):
        return any(map(leaves_doubt, cast("BaseExceptionGroup[BaseException]", error).exceptions))
    if isinstance(error, _ANSWERS_OF_NO_STEP):
        return True
    if _is_of_http_client(error) and not (_was_refused(error) or _was_never_sent(error)):
        return True
    if is_fatal or isinstance(error, FatalError):
        return _is_lost_answer(error)
    return _is_crash(error) or _has_doubt(error, [])


def _recorded_doubt(error: BaseException) -> ErrorDoubt | None:
    return vars(error).get(RECORDED_DOUBT)


def _is_of_http_client(error: BaseException | None) -> bool:
    """A subclass from another package does not count, because an API may refuse with status 200."""
    return type(error).__module__.partition(".")[0] in _HTTP_CLIENTS


def _was_refused(error: BaseException) -> bool:
    # aiohttp gives status 400 to an answer that it cannot parse. The error of its parser is then the cause.
    if _is_of_http_client(error.__cause__) or not any(status in _REFUSALS for status in _statuses(error)):
        return False
    redirects: Any = _read(error, "history") or _read(_read(error, "response"), "history") or ()
    return all(status in _SEND_ELSEWHERE for each in redirects for status in _statuses(each))


def _was_never_sent(error: BaseException) -> bool:
    """requests and urllib3 wrap the reason in their errors. The context may be the failure of an earlier request."""
    if _is_not_connected(error) or isinstance(error, SSLCertVerificationError):
        return True
    wrapped = (each for each in (_read(error, "reason"), *error.args) if isinstance(each, BaseException))
    return any(map(_was_never_sent, wrapped))


def _is_crash(error: BaseException) -> bool:
    """The last frame tells who has raised. Causes do not count, as a step may turn a `KeyError` into a refusal."""
    if _UNREADABLE_ANSWERS.intersection(_class_names(error)):
        return True
    if not isinstance(error, _BAD_DATA_AND_BUGS) or (last := error.__traceback__) is None:
        return False
    while last.tb_next is not None:
        last = last.tb_next
    package = str(last.tb_frame.f_globals.get("__name__")).partition(".")[0]
    if package in sys.stdlib_module_names:
        return package != "unittest"  # A mock stands for a client.
    return opname[last.tb_frame.f_code.co_code[last.tb_lasti]] != "RAISE_VARARGS"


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
        if (recorded := _recorded_doubt(link)) is not None:
            return recorded.if_cause
        if _is_lost_answer(link) or _is_server_error(link) or _reports_lost_answer(link) or _may_be_done(link):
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


def _may_be_done(error: BaseException) -> bool:
    match error:
        case PublishFailedError():
            return True
        case BatchPublishError():
            return not error.safe_to_resend
        case StoreUnavailableError():
            return bool(error.job_ids)
        case _:
            return isinstance(error, ResponderError) and _read(error, "is_in_doubt") is True


def _is_server_error(error: BaseException) -> bool:
    if "RpcError" in _class_names(error) and callable(code := _read(error, "code")):
        with suppress(Exception):  # Another library may have a class of this name.
            return _read(code(), "name") in _UNKNOWN_IN_GRPC
    return any(status in _SERVER_ERRORS for status in _statuses(error))


def _statuses(owner: object) -> list[int]:
    """Return the HTTP statuses that an error or a response names."""
    response: Any = _read(owner, "response")
    if isinstance(response, PartlyRecorded):
        response = SimpleNamespace(**vars(response))
    statuses = [_read(each, name) for each in (owner, response) for name in _STATUS_ATTRIBUTES]
    with suppress(LookupError, TypeError):
        statuses.append(response["ResponseMetadata"]["HTTPStatusCode"])  # botocore
    return [status for status in statuses if isinstance(status, int)]


def _read(owner: object, name: str) -> object:
    with suppress(Exception):  # It may be a property that needs a response.
        return getattr(owner, name)
    return None
