"""The Deck among the URL patterns of a project.

Under WSGI, Django would give each request a new event loop. So a plain view hands each request to one lasting loop.
"""

import asyncio
import atexit
import logging
import threading
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, cast

from asgiref.sync import async_to_sync
from django.core.exceptions import PermissionDenied
from django.db import connections, transaction
from django.http import Http404, HttpRequest, HttpResponse
from django.urls import URLPattern, path
from django.views.decorators.csrf import csrf_exempt
from msgspec.structs import replace
lazy from starlette.requests import Request
lazy from starlette.types import Message, Scope

from acemq._util.aio import LoopThread, Portal
from acemq._util.aio.forks import after_fork
from acemq._util.inspection import is_async
from acemq.contrib.django.messages import connection, named_url
from acemq.contrib.django.project import main_project, projects
from acemq.contrib.django.service import named_app
from acemq.deck import Deck, Operator
from acemq.deck.deck import sources_of
from acemq.errors import ConfigurationError
from acemq.ops.base.sources import Sources
lazy from acemq.core.topology import Topology
lazy from acemq.jobs import Jobs
lazy from acemq.mq import AceMQ
lazy from acemq.stores import OutboxKeeper

log = logging.getLogger("acemq.deck")

_OPERATOR = "acemq.operator"
"""Key in the ASGI scope for what `authorize` has returned."""


def deck_urls(
    *,
    authorize: Callable[[HttpRequest], Operator | Awaitable[Operator | None] | None],
    topology: Topology | None = None,
    jobs: Jobs | None = None,
    outbox: OutboxKeeper | None = None,
    title: str = "",
) -> list[URLPattern]:
    """Return the URL patterns of a Deck, for WSGI and ASGI: `path("deck/", include(deck_urls(…)))`.

    The keywords are those of `acemq.deck.Deck`, but `authorize` gets Django's request. The broker is that of the
    setting `ACEMQ_URL`, if there is one. With the setting `ACEMQ_APP`, the Deck shows the queues and the outbox of
    that `App`, and the tasks. The overview has the name `acemq-deck`. The call connects nowhere.
    """
    if not callable(authorize):
        raise ConfigurationError("authorize= must be a function of the request that returns an Operator or None")
    mounted = _MountedDeck(topology, jobs, outbox, title)

    @csrf_exempt  # the Deck checks the origin of each POST
    def view(request: HttpRequest, deck_path: str = "", **_: object) -> HttpResponse:
        return mounted.respond(_scope_of(request, deck_path, _ask(authorize, request)), request.body)

    for alias in connections:  # an open transaction of Django could lock out the job store
        transaction.non_atomic_requests(alias)(view)
    return [path("", view, name="acemq-deck"), path("<path:deck_path>", view)]


class _MountedDeck:
    """A Deck in the event loop of the process's connection. Without a broker, it has a loop of its own."""

    def __init__(self, topology: Topology | None, jobs: Jobs | None, outbox: OutboxKeeper | None, title: str) -> None:
        app = named_app()
        if app is not None and jobs is None:
            jobs = main_project().jobs
        self._of_app = None if app is None else sources_of(app, topology, jobs, outbox)
        self._make = partial(Deck, topology=topology, jobs=jobs, outbox=outbox, authorize=_operator_in, title=title)
        self._make(None if named_url() is None else Sources())  # This refuses bad arguments early.
        self._jobs = jobs
        self._reset()
        after_fork(self, _MountedDeck._reset)

    def _reset(self) -> None:
        self._lock = threading.Lock()
        self._started: tuple[Deck, Portal] | None = None

    def respond(self, scope: Scope, body: bytes) -> HttpResponse:
        with self._lock:
            deck, portal = self._started = self._started or self._start()
        start, *parts = portal.call(partial(_call, deck, scope, body))
        response = HttpResponse(b"".join(part.get("body", b"") for part in parts), status=start["status"])
        for name, value in start["headers"]:
            if name == b"set-cookie":
                response.cookies.load(value.decode("latin-1"))
            else:
                response[name.decode("latin-1")] = value.decode("latin-1")
        return response

    def _start(self) -> tuple[Deck, Portal]:
        for project in projects():
            if project.jobs is self._jobs:
                project.import_tasks()  # The forms that enqueue and edit need the tasks.
        if named_url() is not None:
            mq, loop = connection().run(_with_loop)
        else:
            thread = LoopThread("acemq Deck loop")
            mq = None
            loop = thread.start()
            atexit.register(thread.stop)
        return self._make(self._source_on(mq)), Portal(loop, "the Deck", is_patient=True)

    def _source_on(self, mq: AceMQ | None) -> Sources | AceMQ | None:
        """The `App` does not run in a web process, so the Deck uses the connection of that process."""
        if self._of_app is None:
            return mq
        return replace(self._of_app(), broker=mq and sources_of(mq, None, None, None)().broker)


async def _with_loop(mq: AceMQ) -> tuple[AceMQ, asyncio.AbstractEventLoop]:
    return mq, asyncio.get_running_loop()


def _ask(authorize: Callable[[HttpRequest], Any], request: HttpRequest) -> object:
    """Call it in Django's thread, where it can use the session and the database."""
    try:
        return async_to_sync(authorize)(request) if is_async(authorize) else authorize(request)
    except PermissionDenied, Http404:
        return None
    except Exception:
        log.exception("authorize has failed, so the Deck refuses the request")
        return None


async def _operator_in(request: Request) -> Operator | None:
    return cast("Operator | None", request.scope[_OPERATOR])


def _scope_of(request: HttpRequest, deck_path: str, operator: object) -> Scope:
    headers = {name.lower(): value for name, value in request.headers.items()} | {"host": request.get_host()}
    return {
        "type": "http",
        "method": request.method,
        "scheme": request.scheme,
        "path": request.path,
        "root_path": request.path.removesuffix(deck_path).rstrip("/"),
        "query_string": request.META.get("QUERY_STRING", "").encode(errors="replace"),
        "headers": [(name.encode(), value.encode("latin-1", "replace")) for name, value in headers.items()],
        _OPERATOR: operator,
    }


async def _call(deck: Deck, scope: Scope, body: bytes) -> list[Message]:
    received = asyncio.Queue["Message"]()
    sent = list["Message"]()
    received.put_nowait({"type": "http.request", "body": body})

    async def send(message: Message) -> None:
        sent.append(message)

    await deck(scope, received.get, send)
    return sent
