"""Ends a connection so that nothing more of it reaches the server."""

from __future__ import annotations

import asyncio
import socket
import struct
import sys
from contextlib import suppress

_LINGER_FOR_NO_TIME = struct.pack("HH" if sys.platform == "win32" else "ii", 1, 0)


def discard_unsent(transport: asyncio.BaseTransport) -> None:
    """Call it before `abort()`. Otherwise the kernel keeps sending for minutes, and an old publish can arrive late."""
    with suppress(OSError, AttributeError):  # The socket is closed already.
        transport.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _LINGER_FOR_NO_TIME)


def shut_down(number: int) -> None:
    """End the socket with this file descriptor, which wakes each thread that waits for it. Its owner closes it."""
    borrowed = socket.socket(fileno=number)
    try:
        borrowed.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _LINGER_FOR_NO_TIME)
        borrowed.shutdown(socket.SHUT_RDWR)
    finally:
        borrowed.detach()
