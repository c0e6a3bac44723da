"""Counts what a client asks of a server: a thread on the loopback that passes all bytes on.

Unlike times, these counts do not depend on the machine.
"""

import selectors
import socket
import threading
import time
from collections import Counter
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager, suppress
from typing import Self
from urllib.parse import urlsplit

from msgspec.structs import replace

from benches.running import Task

_LOOPBACK = "127.0.0.1"
_CHUNK_BYTES = 65_536
_POLL_SECONDS, _STEP_POLL_SECONDS = 0.1, 0.001
_ANSWER_SECONDS, _REDIS_ANSWER_SECONDS = 0.5, 0.05
"""A step ends after this much silence even if an answer is missing. On Redis, each blocking fetch has none."""


class _Turns:
    """Reads a connection of any protocol: a request is all that the client sends until the server answers."""

    def __init__(self, counts: Counter[str]) -> None:
        self._counts = counts
        self._is_asking = False

    def from_client(self, chunk: bytes) -> None:
        if not self._is_asking:
            self._counts.update(("requests", "questions"))
        self._is_asking = True

    def from_server(self, chunk: bytes) -> None:
        self._counts["answers"] += self._is_asking
        self._is_asking = False


class _Amqp(_Turns):
    """A request is a method. Heartbeats are none."""

    _GREETING, _METHOD_FRAME = b"AMQP\0\0\x09\x01", 1
    _CHANNEL_OPEN, _CHANNEL_CLOSE = (20, 10), (20, 40)
    _UNANSWERED = frozenset({(10, 31), (20, 41), (60, 80), (60, 90), (60, 120)})
    """Tune-Ok, Close-Ok, Ack, Reject and Nack."""

    def __init__(self, counts: Counter[str]) -> None:
        super().__init__(counts)
        self._sent, self._received = bytearray(), bytearray()

    def from_client(self, chunk: bytes) -> None:
        self._sent += chunk
        if self._sent.startswith(self._GREETING):
            del self._sent[: len(self._GREETING)]
            self._counts.update(("requests", "questions"))
        for method in self._methods(self._sent):
            self._counts["requests"] += 1
            self._counts["questions"] += method not in self._UNANSWERED
            self._counts["channels"] += method == self._CHANNEL_OPEN

    def from_server(self, chunk: bytes) -> None:
        self._received += chunk
        for method in self._methods(self._received):
            self._counts["answers"] += 1
            self._counts["errors"] += method == self._CHANNEL_CLOSE

    def _methods(self, buffer: bytearray) -> Iterator[tuple[int, int]]:
        for frame in _take_frames(buffer, size_at=3, overhead=8):
            if frame[0] == self._METHOD_FRAME:
                yield int.from_bytes(frame[7:9]), int.from_bytes(frame[9:11])


class _Kafka(_Turns):
    """A request is a frame, as a client can send several before an answer."""

    def __init__(self, counts: Counter[str]) -> None:
        super().__init__(counts)
        self._sent = bytearray()

    def from_client(self, chunk: bytes) -> None:
        self._sent += chunk
        self._counts["requests"] += len(list(_take_frames(self._sent, size_at=0, overhead=4)))


def _take_frames(buffer: bytearray, *, size_at: int, overhead: int) -> Iterator[bytearray]:
    """Remove the whole frames from the buffer. Each has the size of its payload in four bytes."""
    while len(buffer) >= (end := overhead + int.from_bytes(buffer[size_at : size_at + 4])):
        yield buffer[:end]
        del buffer[:end]


class Traffic:
    """The traffic of the clients that use `url`, which leads to the same server as the given one.

    `counts` has the `requests`, and the `trips` of `in_steps`. On RabbitMQ it also has the opened `channels`, and the
    `errors` with which the broker has closed one. The broker logs each of these errors.
    """

    def __init__(self, url: str, port: int = 0) -> None:
        server = urlsplit(url)
        self.counts = Counter[str]()
        self._server_port = server.port
        self._reader = {"amqp": _Amqp, "kafka": _Kafka}.get(server.scheme, _Turns)
        self._patience = _REDIS_ANSWER_SECONDS if server.scheme == "redis" else _ANSWER_SECONDS
        self._listener = socket.create_server((_LOOPBACK, port), backlog=1_024)
        self.url = url.replace(f":{server.port}", f":{self._listener.getsockname()[1]}")
        self._selector = selectors.DefaultSelector()
        self._selector.register(self._listener, selectors.EVENT_READ)
        self._clients: set[socket.socket] = set()
        self._held: list[tuple[socket.socket, bytes]] = []
        self._is_client_waiting: Callable[[], bool] | None = None
        self._before_step = Counter[str]()
        self._last_read = 0.0
        self._is_closed = False
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._is_closed = True
        self._thread.join()
        for key in self._selector.get_map().values():
            key.fileobj.close()
            if key.fileobj is not self._listener:
                key.data[0].close()  # It is no longer registered if its side has ended first.
        self._selector.close()

    @property
    def connections(self) -> int:
        return len(self._clients)

    @contextmanager
    def in_steps(self, is_client_waiting: Callable[[], bool]) -> Generator[None]:
        """Count the round trips that follow each other, as `trips`.

        Answers are held until all have come and the client waits. Requests that overlap then share a trip, as they do
        with a distant server, however slow the client is.
        """
        self._is_client_waiting = is_client_waiting
        try:
            yield
        finally:
            self._is_client_waiting = None

    def _run(self) -> None:
        while not self._is_closed:
            # The client is looked at first, so that all it has sent before its wait is read before the step ends.
            can_end_step = bool(self._held) and self._is_step_over()
            events = self._selector.select(0 if can_end_step else _STEP_POLL_SECONDS if self._held else _POLL_SECONDS)
            for key, _ in events:
                if key.fileobj is self._listener:
                    self._accept()
                else:
                    self._read(key.fileobj, *key.data)
            if can_end_step and (not events or self._is_client_waiting is None):
                self._end_step()

    def _accept(self) -> None:
        client, server = self._listener.accept()[0], socket.create_connection((_LOOPBACK, self._server_port))
        reader = self._reader(self.counts)
        self._clients.add(client)
        for source, target, count in ((client, server, reader.from_client), (server, client, reader.from_server)):
            source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._selector.register(source, selectors.EVENT_READ, (target, count))

    def _read(self, source: socket.socket, target: socket.socket, count: Callable[[bytes], None]) -> None:
        self._last_read = time.monotonic()
        try:
            chunk = source.recv(_CHUNK_BYTES)
        except OSError:
            chunk = b""
        if chunk:
            count(chunk)
        if target in self._clients and (self._held or self._is_client_waiting):
            self._held.append((target, chunk))
        else:
            _pass_on(target, chunk)
        if not chunk:
            self._selector.unregister(source)
            self._clients.discard(source)
            if target not in self._selector.get_map():
                source.close()
                target.close()

    def _is_step_over(self) -> bool:
        if (is_client_waiting := self._is_client_waiting) is None:
            return True
        step = self.counts - self._before_step
        is_answered = step["answers"] >= step["questions"] or time.monotonic() - self._last_read > self._patience
        return is_answered and is_client_waiting()

    def _end_step(self) -> None:
        self.counts["trips"] += self.counts["answers"] > self._before_step["answers"]
        self._before_step = self.counts.copy()
        for target, chunk in self._held:
            _pass_on(target, chunk)
        self._held.clear()


def _pass_on(target: socket.socket, chunk: bytes) -> None:
    """An empty chunk is the end of its connection."""
    with suppress(OSError):  # The target is gone, which its next read shows.
        if chunk:
            target.sendall(chunk)
        else:
            target.shutdown(socket.SHUT_WR)


@contextmanager
def counting(task: Task) -> Generator[tuple[Task, Callable[[], int]]]:
    """In a client, give its task and a function for its round trips so far. They stay 0 unless the task is counted."""
    if not task.is_counted:
        yield task, lambda: 0
        return
    with Traffic(task.url) as traffic:
        yield replace(task, url=traffic.url), lambda: traffic.counts["requests"]
