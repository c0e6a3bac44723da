"""Checks of a request's sender, origin and size. Each refusal is an `HTTPException`."""

import inspect
import logging
from collections.abc import Awaitable, Callable
from typing import Literal, get_args
from urllib.parse import parse_qsl

import msgspec
from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.requests import Request

from acemq.errors import ConfigurationError
from acemq.jobs.limits import actor_of

log = logging.getLogger("acemq.deck")

type Role = Literal["view", "operate", "purge"]
ROLES: tuple[Role, ...] = get_args(Role.__value__)

MAX_ADDRESS_BYTES = 32 * 1024
MAX_FORM_BYTES = 1024 * 1024
MAX_FIELDS = 500
OWN_SESSION = "acemq.deck.session"
"""The key in the scope of a request that has passed a `TokenGate`."""


class Operator(msgspec.Struct, frozen=True):
    """A user of the Deck, as `authorize` returns it."""

    name: str
    """The operator's name in the audit, of 1 to 128 characters."""
    role: Role = "view"
    """`view`, `operate` or `purge`. Each includes the one before."""

    def __post_init__(self) -> None:
        if not isinstance(self.name, str):  # pyright: ignore[reportUnnecessaryIsInstance]
            raise ConfigurationError(f"name={self.name!r} of an Operator must be a text")
        actor_of(self.name)
        if self.role not in ROLES:
            raise ConfigurationError(f"role={self.role!r} must be one of: {', '.join(ROLES)}")

    def may(self, role: Role) -> bool:
        """Whether the operator has this role, or one that includes it."""
        return ROLES.index(self.role) >= ROLES.index(role)


type Authorize = Callable[[Request], Operator | Awaitable[Operator | None] | None]


async def operator_of(request: Request, authorize: Authorize) -> Operator:
    """Ask `authorize`. Any result but an `Operator` refuses the request."""
    found: object = None
    try:
        # A plain function may block, for example on a query for the user.
        is_async = inspect.iscoroutinefunction(authorize)
        found = authorize(request) if is_async else await run_in_threadpool(authorize, request)
        if inspect.isawaitable(found):
            found = await found
    except HTTPException:  # The host's own functions refuse a request in this way.
        found = None
    except Exception:
        log.exception("authorize has failed, so the Deck refuses the request")
        found = None
    if isinstance(found, Operator):
        return found
    if found is not None:
        log.error("authorize has returned %s; return an Operator, or None to refuse", type(found).__name__)
    raise HTTPException(403, "You are not signed in as an operator. Sign in, then open this address again.")


def check_role(operator: Operator, role: Role) -> None:
    if not operator.may(role):
        raise HTTPException(403, f"This needs the role {role}, and {operator.name} has the role {operator.role}.")


def is_from_own_page(request: Request) -> bool:
    """Whether the browser says that a page of this origin has caused the request."""
    headers = request.headers
    if (site := headers.get("sec-fetch-site")) is not None:
        return site == "same-origin"
    # Browsers send that header only over HTTPS and to localhost, and no `Origin` with a GET.
    origin = headers.get("origin" if request.method == "POST" else "referer", "")
    host = origin.partition("://")[2].partition("/")[0]
    return bool(host) and host.lower() == headers.get("host", "").lower()


def read_query(request: Request) -> list[tuple[str, str]]:
    query: bytes = request.scope.get("query_string", b"")
    if len(query) + len(request.scope["path"]) > MAX_ADDRESS_BYTES:
        raise HTTPException(414, f"The address has more than {MAX_ADDRESS_BYTES:,} bytes. Select fewer rows.")
    return _parse(query)


async def read_form(request: Request) -> list[tuple[str, str]]:
    """Return the fields of a POST. Refuses one from another site, so forms need no token."""
    if not is_from_own_page(request):
        raise HTTPException(
            403, "This form was not sent by a page of the Deck. If it was, let your proxy pass on the header Host."
        )
    body = bytearray()
    async for part in request.stream():
        body += part
        if len(body) > MAX_FORM_BYTES:
            raise HTTPException(413, f"The form has more than {MAX_FORM_BYTES:,} bytes. Use the command line.")
    return _parse(bytes(body))


def _parse(encoded: bytes) -> list[tuple[str, str]]:
    try:
        return parse_qsl(encoded.decode(), keep_blank_values=True, errors="strict", max_num_fields=MAX_FIELDS)
    except ValueError:
        raise HTTPException(400, f"The request has over {MAX_FIELDS} fields, or text that is not UTF-8.") from None
