"""Counts what a client asks of a server: a thread on the loopback that passes all bytes on.

Unlike times, these counts do not depend on the machine.
"""

import selectors
import socket
import threading
from collections import Counter
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager, suppress
from typing import Self
from urllib.parse import urlsplit

from msgspec.structs import replace

from benches.running import Task

_LOOPBACK = "127.0.0.1"
_CHUNK_BYTES = 65_536
_POLL_SECONDS = 0.1


class _Turns:
    """Reads a connection of any protocol: a request is all that the client sends until the server answers."""

    def __init__(self, counts: Counter[str]) -> None:
        self._counts = counts
        self._is_asking = False

    def from_client(self, chunk: bytes) -> None:
        if not self._is_asking:
            self._counts["requests"] += 1
        self._is_asking = True

    def from_server(self, chunk: bytes) -> None:
        self._is_asking = False


class _Amqp(_Turns):
    """A request is a method. Heartbeats are none."""

    _GREETING, _METHOD_FRAME = b"AMQP\0\0\x09\x01", 1

    def __init__(self, counts: Counter[str]) -> None:
        super().__init__(counts)
        self._sent = bytearray()

    def from_client(self, chunk: bytes) -> None:
        self._sent += chunk
        if self._sent.startswith(self._GREETING):
            del self._sent[: len(self._GREETING)]
            self._counts["requests"] += 1
        for frame in _take_frames(self._sent, size_at=3, overhead=8):
            self._counts["requests"] += frame[0] == self._METHOD_FRAME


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
    """The clients that use `url` reach the same server as with the given one. `counts` has their `requests`."""

    def __init__(self, url: str, port: int = 0) -> None:
        server = urlsplit(url)
        self.counts = Counter[str]()
        self._server_port = server.port
        self._reader = {"amqp": _Amqp, "kafka": _Kafka}.get(server.scheme, _Turns)
        self._listener = socket.create_server((_LOOPBACK, port), backlog=1_024)
        self.url = url.replace(f":{server.port}", f":{self._listener.getsockname()[1]}")
        self._selector = selectors.DefaultSelector()
        self._selector.register(self._listener, selectors.EVENT_READ)
        self._clients: set[socket.socket] = set()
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

    def _run(self) -> None:
        while not self._is_closed:
            for key, _ in self._selector.select(_POLL_SECONDS):
                if key.fileobj is self._listener:
                    self._accept()
                else:
                    self._read(key.fileobj, *key.data)

    def _accept(self) -> None:
        client, server = self._listener.accept()[0], socket.create_connection((_LOOPBACK, self._server_port))
        reader = self._reader(self.counts)
        self._clients.add(client)
        for source, target, count in ((client, server, reader.from_client), (server, client, reader.from_server)):
            source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._selector.register(source, selectors.EVENT_READ, (target, count))

    def _read(self, source: socket.socket, target: socket.socket, count: Callable[[bytes], None]) -> None:
        try:
            chunk = source.recv(_CHUNK_BYTES)
        except OSError:
            chunk = b""
        if chunk:
            count(chunk)
        _pass_on(target, chunk)
        if not chunk:
            self._selector.unregister(source)
            self._clients.discard(source)
            if target not in self._selector.get_map():
                source.close()
                target.close()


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
