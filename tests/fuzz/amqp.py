"""What the AMQP protocol receives. `received.py` has the properties.

The bytes of a finding, as `read` understands them, become an example of
tests/transports/rabbitmq/unit/test_malformed.py.
"""

import asyncio
from contextlib import closing, contextmanager
from datetime import UTC, datetime

from pamqp import commands

from acemq.transports.rabbitmq import frames
from tests.fuzz import received
from tests.transports.rabbitmq.unit.fake_socket import content, marshal

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
METHODS = sorted(
    value for name, value in vars(frames).items() if name.startswith(("BASIC_", "CHANNEL_", "CONNECTION_"))
)
HEADERS = {"x-acemq-id": "m", "n": 1, "f": 0.5, "t": True, "when": EPOCH, "none": None, "list": [1, {"a": "b"}]}
_PLACES = 8
"""Bytes in front that say where the stream is cut."""


def read(data: bytes) -> tuple[bytes, list[int]]:
    """A stream and the places to cut it: as it stands or, for an even first byte, as whole frames of its payloads."""
    kind, places, rest = data[0], [each * 3 for each in data[1 : 1 + _PLACES]], data[1 + _PLACES :]
    return (rest if kind % 2 else _framed(rest)), places


def _framed(rest: bytes) -> bytes:
    """Each frame from three bytes, for its type, its channel and its length, and so many bytes of payload."""
    out, at = b"", 0
    while at + 3 <= len(rest):
        what, channel, size = rest[at], rest[at + 1] % 5, rest[at + 2] % 64
        payload = rest[at + 3 : at + 3 + size]
        at += 3 + size
        match what % 4:
            case 0 | 1:
                kind, payload = frames.METHOD, METHODS[what // 4 % len(METHODS)].to_bytes(4, "big") + payload
            case 2:
                kind, payload = frames.HEADER, b"\0\x3c\0\0" + (what // 4).to_bytes(8, "big") + payload
            case _:
                kind = frames.BODY
        out += bytes((kind, 0, channel)) + len(payload).to_bytes(4, "big") + payload + frames.FRAME_END
    return out


def _seeds() -> list[bytes]:
    """A beginning: one of each thing that a broker sends."""
    deliver = commands.Basic.Deliver("c", 1, False, "e", "k")
    returned = commands.Basic.Return(312, "NO_ROUTE", "", "gone")
    streams = [
        b"".join(content(received.CONSUMES, deliver, b"body", split=3)),
        b"".join(content(received.CONSUMES, deliver, b"", headers=HEADERS)),
        b"".join(content(received.PULLS, commands.Basic.GetOk(1, True, "e", "k", 2), b"body")),
        b"".join(content(received.PUBLISHES, returned, b"body")) + marshal(commands.Basic.Ack(3, True), 1),
        marshal(commands.Basic.Nack(1, False), received.PUBLISHES),
        marshal(commands.Basic.Cancel("c"), received.CONSUMES),
        marshal(commands.Channel.Close(404, "NOT_FOUND", 60, 40), received.PUBLISHES),
        marshal(commands.Channel.CloseOk(), received.PULLS),
        marshal(commands.Connection.Blocked("memory"), 0) + frames.HEARTBEAT_FRAME,
    ]
    return [b"\1" + bytes(range(_PLACES)) + stream for stream in (*streams, b"".join(streams))]


SEEDS = _seeds()
WORDS = [frames.HEARTBEAT_FRAME, *(method.to_bytes(4, "big") for method in METHODS)]


@contextmanager
def checker():
    failed = []

    def check(data):
        if data:
            loop.run_until_complete(received.receive_cut(*read(data)))
            assert not failed, failed

    with closing(asyncio.new_event_loop()) as loop:
        loop.set_exception_handler(lambda _, context: failed.append(context))
        yield check
