"""Puts a server at a distance: a process on the loopback that passes each chunk of bytes on a little later.

The timers of asyncio are rounded up to a millisecond on Linux, so `tests.support.proxy` cannot make a delay this short.
"""

import select
import selectors
import socket
import subprocess
import sys
import time
from collections import deque
from collections.abc import Generator
from contextlib import contextmanager, suppress
from urllib.parse import urlsplit

from benches.running import ROOT

DELAY_SECONDS = 0.000_45
"""In each direction. With the time that this process needs to wake up, a round trip takes about 1 ms longer."""
_LOOPBACK = "127.0.0.1"
_CHUNK_BYTES = 65_536


@contextmanager
def at_a_distance(url: str) -> Generator[str]:
    """Give a URL that leads to the same server on the loopback, through a forwarder."""
    port = urlsplit(url).port
    command = [sys.executable, "-m", "benches.forwarder", str(port)]
    with subprocess.Popen(command, cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        yield url.replace(f":{port}", f":{int(process.stdout.readline())}")


class Forwarder:
    def __init__(self, server_port: int) -> None:
        self._server_port = server_port
        self._listener = socket.create_server((_LOOPBACK, 0))
        self._selector = selectors.DefaultSelector()
        self._on_the_way: deque[tuple[float, socket.socket, bytes]] = deque()
        """When each chunk is due, and where. An empty chunk is the end of its connection."""

    def run(self) -> None:
        """Print the port, and forward until the standard input is closed."""
        print(self._listener.getsockname()[1], flush=True)
        self._selector.register(self._listener, selectors.EVENT_READ)
        self._selector.register(sys.stdin, selectors.EVENT_READ)
        while True:
            # Unlike the selector itself, `select` can wait for less than a millisecond.
            select.select([self._selector], [], [], self._pass_on_due())
            for key, _ in self._selector.select(0):
                if key.fileobj is sys.stdin:
                    return
                if key.fileobj is self._listener:
                    self._accept()
                else:
                    self._read(*key.data)

    def _accept(self) -> None:
        client, server = self._listener.accept()[0], socket.create_connection((_LOOPBACK, self._server_port))
        for source, target in ((client, server), (server, client)):
            source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._selector.register(source, selectors.EVENT_READ, (source, target))

    def _read(self, source: socket.socket, target: socket.socket) -> None:
        try:
            chunk = source.recv(_CHUNK_BYTES)
        except OSError:
            chunk = b""
        if not chunk:
            self._selector.unregister(source)  # Both sockets close with their last reference.
        self._on_the_way.append((time.perf_counter() + DELAY_SECONDS, target, chunk))

    def _pass_on_due(self) -> float | None:
        """Return the seconds until the next chunk is due."""
        while self._on_the_way:
            if (wait := self._on_the_way[0][0] - time.perf_counter()) > 0:
                return wait
            _, target, chunk = self._on_the_way.popleft()
            with suppress(OSError):  # The target is gone, which its next read shows.
                if chunk:
                    target.sendall(chunk)
                else:
                    target.shutdown(socket.SHUT_WR)
        return None


if __name__ == "__main__":
    Forwarder(int(sys.argv[1])).run()
