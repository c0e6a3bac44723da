"""The time limit of a claim in a thread. Nothing can cancel a blocked driver, but it returns when its socket ends."""

from __future__ import annotations

import socket
import threading
from collections.abc import Generator
from contextlib import ExitStack, contextmanager, suppress

from acemq._drivers.sql.borrowed_connection import socket_number
from acemq.core.consuming import MAX_STORE_CALL_SECONDS


@contextmanager
def ending_if_silent(connection: object) -> Generator[None]:
    """End this connection of a driver if the block takes too long. The driver's error becomes a `TimeoutError`."""
    if (number := socket_number(connection)) is None:
        yield
        return
    is_ended = threading.Event()
    own = socket.dup(number)  # The driver may close its number, which another connection could then get.

    def end() -> None:
        is_ended.set()
        with suppress(OSError), socket.socket(fileno=socket.dup(own)) as line:
            line.shutdown(socket.SHUT_RDWR)

    with ExitStack() as stack:
        stack.callback(socket.close, own)
        timer = threading.Timer(MAX_STORE_CALL_SECONDS, end)
        timer.start()
        stack.callback(timer.join)
        stack.callback(timer.cancel)
        try:
            yield
        except Exception as error:
            if is_ended.is_set():
                raise TimeoutError(f"the database has not answered within {MAX_STORE_CALL_SECONDS:g} s") from error
            raise
