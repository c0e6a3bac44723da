"""Network faults, made by a proxy on the loopback between transport and server.

The proxy runs in a thread, so that it does not depend on the event loops of the scenarios.
"""

import asyncio
import socket
import struct
import threading
from collections.abc import Awaitable, Callable
from contextlib import suppress
from types import TracebackType
from typing import Self
from urllib.parse import urlsplit, urlunsplit
from weakref import WeakKeyDictionary

from acemq._util.aio import TaskSet
from acemq.core.transport import Transport
from acemq.testing.conformance.hooks import NotSupplied

type Action = Callable[[], Awaitable[object] | object]
type Switch = Callable[[bool], Awaitable[object] | object]
type Readdress = Callable[[bytes, int], bytes]

_CHUNK_BYTES = 64 * 1024


class TcpFaults:
    """`Faults` for a broker at the URL `upstream`, which is reached by TCP.

        with TcpFaults("mine://user:secret@localhost:7000/test", restart=server.restart) as faults:
            transport = faults.behind(lambda url: MyTransport(url))

    `url` is the same URL with the address of the proxy. The server's own faults are functions: `restart`, `wipe` and
    `block`. They may be `async`; others run in a thread. A missing one makes its method raise `NotSupplied`.

    `readdress` is for a broker that tells its clients where to connect. It gets each piece that the broker sends and
    the port of the proxy, and returns the piece with that port in place of the broker's.
    """

    def __init__(
        self,
        upstream: str,
        *,
        restart: Action | None = None,
        wipe: Action | None = None,
        block: Switch | None = None,
        readdress: Readdress | None = None,
    ) -> None:
        self._upstream = urlsplit(upstream)
        self._restart = restart
        self._wipe = wipe
        self._block = block
        self._readdress = readdress
        self._loop = asyncio.SelectorEventLoop()  # The default loop of Windows has no `add_reader`.
        self._thread = threading.Thread(target=self._loop.run_forever, name="acemq conformance proxy", daemon=True)
        self._listeners: list[_Listener] = []
        self._owners: WeakKeyDictionary[object, _Listener] = WeakKeyDictionary()
        self._swallows = self._refuses = False
        self._url = ""

    def __enter__(self) -> Self:
        self._thread.start()
        self._url = self._url_of(self._call(self._new_listener))
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        asyncio.run_coroutine_threadsafe(self._shut(), self._loop).result(60)
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    @property
    def url(self) -> str:
        """URL of the proxy, for `make`."""
        return self._url

    def behind[T](self, make: Callable[[str], T]) -> T:
        """Call `make` with the URL of a listener of its own, so that `abandon` can cut off this client alone."""
        listener = self._call(self._new_listener)
        made = make(self._url_of(listener))
        self._owners[made] = listener
        return made

    @property
    def dials(self) -> list[float]:
        """Times of all connection attempts, by the monotonic clock. Refused attempts are included."""
        return sorted(at for listener in self._listeners for at in listener.connected_at)

    # Faults

    async def cut(self) -> None:
        def cut() -> None:
            for listener in self._listeners:
                listener.cut()

        await self._do(cut)

    async def refuse(self, on: bool) -> None:
        def refuse() -> None:
            self._refuses = on
            for listener in self._listeners:
                listener.refuses = on

        await self._do(refuse)

    async def swallow(self, on: bool) -> None:
        def swallow() -> None:
            self._swallows = on
            for listener in self._listeners:
                listener.swallow(on)

        await self._do(swallow)

    async def restart(self) -> None:
        await _run_supplied("restart", self._restart)

    async def wipe(self) -> None:
        await _run_supplied("wipe", self._wipe)

    async def block(self, on: bool) -> None:
        block = self._block
        await _run_supplied("block", None if block is None else lambda: block(on))

    async def abandon(self, transport: Transport) -> None:
        """Reset the connections of this transport, and refuse new ones of it."""
        listener = self._owners.get(transport)
        if listener is None:
            raise NotSupplied("no faults: abandon, for a transport that was not made by behind()")

        def abandon() -> None:
            listener.refuses = listener.abandoned = True
            listener.cut()

        await self._do(abandon)

    # The thread

    def _call[T](self, what: Callable[[], T]) -> T:
        async def call() -> T:
            return what()

        return asyncio.run_coroutine_threadsafe(call(), self._loop).result(10)

    async def _do(self, what: Callable[[], object]) -> None:
        await asyncio.to_thread(self._call, what)

    def _new_listener(self) -> _Listener:
        host = self._upstream.hostname
        port = self._upstream.port
        if host is None or port is None:
            raise ValueError("upstream must be a URL with a host and a port")
        listener = _Listener(host, port, self._readdress)
        listener.refuses = self._refuses
        listener.swallow(self._swallows)
        self._listeners.append(listener)
        return listener

    def _url_of(self, listener: _Listener) -> str:
        user, at, _ = self._upstream.netloc.rpartition("@")
        return urlunsplit(self._upstream._replace(netloc=f"{user}{at}127.0.0.1:{listener.port}"))

    async def _shut(self) -> None:
        for listener in self._listeners:
            listener.shut()
        others = [task for task in asyncio.all_tasks() if task is not asyncio.current_task()]
        for task in others:
            task.cancel()
        await asyncio.gather(*others, return_exceptions=True)


class _Listener:
    """One port of the proxy, and its connections. It runs in the event loop of the proxy."""

    def __init__(self, host: str, port: int, readdress: Readdress | None) -> None:
        self._readdress = readdress
        self._target = host, port
        self.refuses = self.abandoned = False
        self.connected_at: list[float] = []
        self._flowing = asyncio.Event()
        self._flowing.set()
        self._writers: set[asyncio.StreamWriter] = set()
        self._tasks = TaskSet()
        self._socket = socket.socket()
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self._socket.bind(("127.0.0.1", 0))
        self._socket.listen(128)
        self._socket.setblocking(False)
        self.port: int = self._socket.getsockname()[1]
        asyncio.get_running_loop().add_reader(self._socket, self._accept)

    def swallow(self, on: bool) -> None:
        (self._flowing.clear if on else self._flowing.set)()

    def cut(self) -> None:
        for writer in tuple(self._writers):
            _reset(writer)
        for task in tuple(self._tasks):
            task.cancel()

    def shut(self) -> None:
        asyncio.get_running_loop().remove_reader(self._socket)
        self._socket.close()
        self.cut()

    def _accept(self) -> None:
        try:
            client, _ = self._socket.accept()
        except OSError:
            return
        self.connected_at.append(asyncio.get_running_loop().time())
        if self.refuses:
            # The port stays open, as another program could get it. So the client sees a reset instead of a refusal.
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            client.close()
            return
        task = self._tasks.start(self._serve(client))
        # A task that is cut before its first step never gets the socket.
        task.add_done_callback(lambda done: client.close() if done.cancelled() else None)

    async def _serve(self, client: socket.socket) -> None:
        mine: list[asyncio.StreamWriter] = []
        try:
            from_client, to_client = await asyncio.open_connection(sock=client)
            mine.append(to_client)
            self._writers.add(to_client)
            from_server, to_server = await asyncio.open_connection(*self._target)
            mine.append(to_server)
            self._writers.add(to_server)
            await asyncio.gather(
                self._forward(from_client, to_server), self._forward(from_server, to_client, self._readdress)
            )
        except OSError, asyncio.CancelledError:
            pass  # one side closed its connection, or the test cut it
        finally:
            for writer in mine:
                self._writers.discard(writer)
                _reset(writer)

    async def _forward(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, readdress: Readdress | None = None
    ) -> None:
        while chunk := await reader.read(_CHUNK_BYTES):
            await self._flowing.wait()
            writer.write(chunk if readdress is None else readdress(chunk, self.port))
            await writer.drain()
        await self._flowing.wait()
        with suppress(OSError):
            writer.write_eof()


def _reset(writer: asyncio.StreamWriter) -> None:
    with suppress(OSError, AttributeError):
        raw = writer.get_extra_info("socket")
        raw.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    writer.transport.abort()


async def _run_supplied(fault: str, act: Action | None) -> None:
    if act is None:
        raise NotSupplied(f"no faults: {fault}")
    answer = await asyncio.to_thread(act)
    if isinstance(answer, Awaitable):
        await answer
