"""Lets a driver's socket read into a buffer that is used again.

For each read, asyncio would allocate 256 KiB and then shrink them. That leaves gaps in the heap of glibc, by which a
busy process grows for hours.
"""

import asyncio
import threading
from typing import cast

_BUFFER_BYTES = 256 * 1024


class _OfThread(threading.local):
    def __init__(self) -> None:
        self.buffer = memoryview(bytearray(_BUFFER_BYTES))
        """Shared by all sockets of an event loop, which fills it and reports that in one step."""


_of_thread = _OfThread()


class _BufferedReads(asyncio.BufferedProtocol):
    def __init__(self, driver: asyncio.Protocol) -> None:
        self._driver = driver

    def get_buffer(self, sizehint: int) -> memoryview:
        return _of_thread.buffer

    def buffer_updated(self, nbytes: int) -> None:
        self._driver.data_received(_of_thread.buffer[:nbytes].tobytes())

    def eof_received(self) -> bool | None:
        return self._driver.eof_received()

    def connection_lost(self, exc: Exception | None) -> None:
        self._driver.connection_lost(exc)

    def pause_writing(self) -> None:
        self._driver.pause_writing()

    def resume_writing(self) -> None:
        self._driver.resume_writing()


def reuse_read_buffer(transport: asyncio.BaseTransport | None) -> None:
    """Call once for a new connection. `None`: the driver does not show its transport."""
    if transport is None or transport.is_closing():
        return
    driver = transport.get_protocol()
    if not isinstance(driver, asyncio.BufferedProtocol):
        transport.set_protocol(_BufferedReads(cast("asyncio.Protocol", driver)))
