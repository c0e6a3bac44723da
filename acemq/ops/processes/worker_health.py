"""Reads the health of another process over HTTP. Only the process of a stalled consumer knows what that waits for."""

import time
from collections.abc import Iterator
from contextlib import closing
from datetime import timedelta
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from urllib.parse import urlsplit

import msgspec

from acemq._util.urls import without_secrets
from acemq.engine.connection.health import HealthPart, Status
from acemq.errors import ConfigurationError

_DEFAULT_PATH = "/health/acemq"
"""Both `acemq run` and the routes for web applications answer here."""
_MAX_ANSWER_BYTES = 4 << 20


class _HealthAnswer(msgspec.Struct):
    status: Status
    detail: str = ""
    parts: tuple[HealthPart, ...] = ()
    processes: tuple[_HealthAnswer, ...] = ()

    def problems(self, name: str) -> Iterator[HealthPart]:
        for number, process in enumerate(self.processes, 1):
            yield from process.problems(f"{name}, process {number}")
        for part in self.parts:
            if part.status != "up":
                yield HealthPart(f"{name}, {part.name}", part.status, part.detail)
        if self.status != "up" and not self.parts and not self.processes:
            yield HealthPart(name, self.status, self.detail)


class HealthEndpoint:
    """The place where a worker process answers with its health."""

    def __init__(self, address: str) -> None:
        """`address`: `HOST:PORT`, or a URL."""
        full = address if "://" in address else f"http://{address}"
        shown = without_secrets(full) if "@" in address else address
        refusal = ConfigurationError(
            f"{shown!r} is not the address of a worker; write HOST:PORT with its --health-port, "
            "or an http:// or https:// URL without a user"
        )
        try:
            url = urlsplit(full)
            has_port = url.port is not None or "://" in address
        except ValueError:
            raise refusal from None
        if url.scheme not in ("http", "https") or not url.hostname or not has_port or url.username is not None:
            raise refusal
        self._url = url
        self._name = f"worker {url.netloc}"

    def read(self, within: timedelta) -> list[HealthPart]:
        """Return the parts that are not up, or one part for a worker that is well or gives no answer. Blocks."""
        try:
            answer = msgspec.json.decode(self._get(within), type=_HealthAnswer)
        except msgspec.DecodeError, RecursionError:
            return [HealthPart(self._name, "down", "the answer is not the health of acemq; check port and path")]
        except (OSError, HTTPException, UnicodeError) as error:
            return [HealthPart(self._name, "down", f"no answer: {error}; check that it runs with --health-port")]
        return list(answer.problems(self._name)) or [HealthPart(self._name, answer.status, answer.status)]

    def _get(self, within: timedelta) -> bytes:
        url = self._url
        deadline = time.monotonic() + within.total_seconds()
        path = url.path if url.path.strip("/") else _DEFAULT_PATH
        connect = HTTPSConnection if url.scheme == "https" else HTTPConnection
        with closing(connect(url.netloc, timeout=within.total_seconds())) as connection:
            connection.request("GET", f"{path}?{url.query}" if url.query else path)
            with connection.getresponse() as response:
                body = bytearray()
                while part := response.read1(_MAX_ANSWER_BYTES - len(body)):
                    if time.monotonic() > deadline:  # the timeout is for each read, and a wrong path may be a stream
                        raise TimeoutError("timed out")
                    body += part
                return bytes(body)
