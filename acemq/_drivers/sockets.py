"""Lets the kernel check a connection, and ends one so that nothing more of it reaches the server."""

import asyncio
import os
import select
import socket
import struct
import sys
from collections.abc import Generator
from contextlib import contextmanager, suppress
from typing import NamedTuple

KEEPALIVE: dict[int, int] = {
    getattr(socket, name): value
    for name, value in {"TCP_KEEPIDLE": 30, "TCP_KEEPALIVE": 30, "TCP_KEEPINTVL": 5, "TCP_KEEPCNT": 3}.items()
    if hasattr(socket, name)
}
"""With these options, the kernel ends a quiet connection after 45 s if the other machine does not answer."""
UNACKNOWLEDGED_SECONDS = 45
_UNANSWERED_PACKETS = 3
_TCP_INFO = struct.Struct("2xBB52xI")
"""These are `tcpi_retransmits`, `tcpi_probes` and `tcpi_last_ack_recv` of Linux."""
_TCP_TRAFFIC = struct.Struct("44xI4xII60xQQ")
"""These are `tcpi_last_data_sent`, `tcpi_last_data_recv`, `tcpi_last_ack_recv`, and the bytes of each direction."""
_DELAYED_ACK_MILLISECONDS = range(20, 500)
_LINGER_FOR_NO_TIME = struct.pack("HH" if sys.platform == "win32" else "ii", 1, 0)


class Traffic(NamedTuple):
    sent_bytes: int
    received_bytes: int
    has_unread: bool
    has_sent_last: bool
    """It is `False` if the order is unknown."""


def discard_unsent(transport: asyncio.BaseTransport) -> None:
    """Call it before `abort()`. Otherwise the kernel keeps sending for minutes, and an old publish can arrive late."""
    with suppress(OSError, AttributeError):  # The socket is closed already.
        transport.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _LINGER_FOR_NO_TIME)


def shut_down(number: int) -> None:
    """End the socket with this file descriptor, which wakes each thread that waits for it. Its owner closes it."""
    with borrow_socket(number) as borrowed:
        borrowed.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _LINGER_FOR_NO_TIME)
        borrowed.shutdown(socket.SHUT_RDWR)


def keep_alive(number: int) -> None:
    """Keep a firewall from forgetting this connection, and notice if it has. Stricter settings stay."""
    with suppress(OSError, ValueError), borrow_socket(number) as borrowed:  # It may be closed, or a Unix socket.
        for option, value in KEEPALIVE.items():
            borrowed.setsockopt(
                socket.IPPROTO_TCP, option, min(value, borrowed.getsockopt(socket.IPPROTO_TCP, option) or value)
            )
        borrowed.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)


def is_unacknowledged(number: int) -> bool:
    """Whether Linux keeps sending to a machine that does not answer. It would go on for 15 minutes, without keepalive.

    `TCP_USER_TIMEOUT` would also end a large write to a healthy server that reads nothing while it waits for a lock.
    """
    if sys.platform == "linux":
        with suppress(OSError, ValueError), borrow_socket(number) as borrowed:  # It may be closed, or a Unix socket.
            info = borrowed.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TCP_INFO.size)
            repeats, probes, milliseconds = _TCP_INFO.unpack(info)
            return bool(repeats + probes >= _UNANSWERED_PACKETS and milliseconds >= 1000 * UNACKNOWLEDGED_SECONDS)
    return False


def traffic_of(number: int) -> Traffic | None:
    """Return what has passed through a socket. Only Linux tells this, and only for TCP.

    The kernel's clock has steps of up to 10 ms. If data went both ways within one step, a delayed acknowledgement shows
    that this side was the last, because an answer would have carried it. The next keepalive erases that trace.
    """
    if sys.platform == "linux":
        with suppress(OSError, ValueError, struct.error), borrow_socket(number) as borrowed:
            info = borrowed.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TCP_TRAFFIC.size)
            sent_ago, received_ago, acknowledged_ago, sent, received = _TCP_TRAFFIC.unpack(info)
            has_late_ack = sent_ago - acknowledged_ago in _DELAYED_ACK_MILLISECONDS
            has_sent_last = sent_ago < received_ago or (sent_ago == received_ago and has_late_ack)
            unread = select.poll()
            unread.register(number, select.POLLIN)
            if received:  # A sandbox may leave the counters empty.
                return Traffic(sent, received, bool(unread.poll(0)), has_sent_last)
    return None


@contextmanager
def borrow_socket(number: int) -> Generator[socket.socket]:
    """Wrap the file descriptor of a driver, and leave it open."""
    is_blocking = sys.platform != "win32" and os.get_blocking(number)
    # With this flag, Python leaves the mode of the socket alone, which another thread may be reading.
    borrowed = socket.socket(type=socket.SOCK_STREAM | getattr(socket, "SOCK_NONBLOCK", 0), fileno=number)
    try:
        if is_blocking and borrowed.gettimeout():  # Python has applied `socket.setdefaulttimeout`.
            borrowed.settimeout(None)
        yield borrowed
    finally:
        borrowed.detach()
