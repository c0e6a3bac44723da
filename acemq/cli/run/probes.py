"""The health checks of a worker: is it live, is it ready, and can it do its work?

A thread serves them over HTTP, so they are answered while a module or a handler computes.
"""

import asyncio
import json
import socket
import threading
import time
from collections.abc import Callable, Coroutine, Mapping
from contextlib import suppress
from datetime import timedelta
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import TCPServer
from typing import Any, Protocol

from acemq._util.aio.signals import StopSignals
lazy from acemq.app import Run

STANDSTILL_SECONDS = 30.0
"""An event loop that has not turned for this time makes its process not live."""
TURN_SECONDS = 1.0
ANSWER_LIMIT = timedelta(seconds=3)

type Answer = tuple[bool, Mapping[str, object]]

REQUEST_SECONDS = 5.0
"""Longest wait for a request on an open connection."""
PREFIX = "/health/acemq"
"""Path of the same answers in a web application."""


class Probes(Protocol):
    """Answers of the paths `/live`, `/ready` and `/health`. Each call comes from a thread of its own."""

    def live(self) -> Answer: ...

    def ready(self) -> Answer: ...

    def health(self) -> Answer: ...


class RunProbes:
    """The checks of this process, from before the import of the program to its end."""

    def __init__(self, signals: StopSignals, on_turn: Callable[[], object]) -> None:
        """`on_turn` is called on the event loop, once a second while that turns."""
        self._run: Run | None = None
        self._turned_at: float | None = None
        self._signals = signals
        self._on_turn = on_turn

    def watch(self, run: Run) -> None:
        """Answer for this run from now on. Call this on its event loop."""
        self._run = run
        self._turn()

    def _turn(self) -> None:
        self._turned_at = time.monotonic()
        self._on_turn()
        if self._run is not None:
            self._run.loop.call_later(TURN_SECONDS, self._turn)

    def live(self) -> Answer:
        failed = "" if self._run is None else self._run.why_not_live
        return answer(standstill(self._turned_at) or failed)

    def ready(self) -> Answer:
        problem = "starting" if self._run is None else self._run.why_not_ready
        return answer("stopping" if self._signals.count else problem)  # a blocked event loop has not seen the signal

    def health(self) -> Answer:
        run = self._run
        if run is None or not run.is_open or run.task.done():
            return answer("not connected")
        return ask_loop(run.loop, _health_of(run), "the event loop", more_seconds=TURN_SECONDS)


async def _health_of(run: Run) -> Answer:
    health = await run.mq.health(timeout=ANSWER_LIMIT)
    return health.status != "down", health.as_dict()


def ask_loop(
    loop: asyncio.AbstractEventLoop, ask: Coroutine[Any, Any, Answer], who: str, more_seconds: float
) -> Answer:
    try:
        return asyncio.run_coroutine_threadsafe(ask, loop).result(ANSWER_LIMIT.total_seconds() + more_seconds)
    except TimeoutError, RuntimeError:
        return answer(f"{who} does not answer")


def standstill(turned_at: float | None) -> str:
    """Return why an event loop is not live that last turned at this time. Empty if it is live or has not started."""
    still = 0.0 if turned_at is None else time.monotonic() - turned_at
    return f"the event loop has stood still for {still:.0f} s" if still > STANDSTILL_SECONDS else ""


def answer(problem: str) -> Answer:
    return not problem, {"status": "down", "detail": problem} if problem else {"status": "up"}


# The checks over HTTP


class HealthServer:
    """Answers `/live`, `/ready` and `/health`, to the end of the process."""

    def __init__(self, host: str, port: int, probes: Probes) -> None:
        """An empty host stands for all addresses. Raises `OSError` if the port cannot be used."""
        questions = {"/live": probes.live, "/ready": probes.ready, "/health": probes.health, "": probes.health}

        class Handler(BaseHTTPRequestHandler):
            timeout = REQUEST_SECONDS

            def handle(self) -> None:
                with suppress(ConnectionError):  # load balancers end their checks with a reset
                    super().handle()

            def do_GET(self) -> None:
                ask = questions.get(self.path.partition("?")[0].removeprefix(PREFIX).rstrip("/"))
                if ask is None:
                    self.send_error(HTTPStatus.NOT_FOUND)
                    return
                is_well, facts = ask()
                body = json.dumps(facts).encode()
                self.send_response(HTTPStatus.OK if is_well else HTTPStatus.SERVICE_UNAVAILABLE)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                if self.command != "HEAD":
                    self.wfile.write(body)

            do_HEAD = do_GET

            def log_message(self, format: str, *args: Any) -> None:
                """Log nothing: orchestrators ask every few seconds."""

        threading.Thread(target=_Server(host, port, Handler).serve_forever, name="acemq health", daemon=True).start()


class _Server(ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self, host: str, port: int, handler: type[BaseHTTPRequestHandler]) -> None:
        is_ipv6 = ":" in host if host else socket.has_dualstack_ipv6()
        self.address_family = socket.AF_INET6 if is_ipv6 else socket.AF_INET
        super().__init__((host, port), handler)

    def server_bind(self) -> None:
        if self.address_family == socket.AF_INET6:
            self.socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)  # Accept IPv4, too.
        TCPServer.server_bind(self)  # the one of HTTPServer asks the name server for this host, and waits for it
