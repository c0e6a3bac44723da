"""Checks that hold for any bytes from a broker: an `AmqpProtocol` with all its channel handlers on a fake socket."""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from types import SimpleNamespace
from typing import Any, NamedTuple, cast

import pamqp.frame
from pamqp import commands

from acemq.core.clock import SYSTEM
from acemq.core.transport import Delivery, LostBy, Outgoing, Published, Settlement, Verb
from acemq.transports.rabbitmq.confirms import PendingBatch
from acemq.transports.rabbitmq.delivery_channel import ConsumerChannel, GetChannel
from acemq.transports.rabbitmq.protocol import AmqpProtocol, CloseReason
from acemq.transports.rabbitmq.publisher import _PublishChannel
from acemq.transports.rabbitmq.unacked import DeliveryHandle, settle
from tests.transports.rabbitmq.unit.fake_socket import FakeSocket

PUBLISHES, CONSUMES, PULLS = 1, 2, 3
"""The channels in use; all others are aiormq's."""
OUTSTANDING = 8
"""Publishes that wait for a confirm, tags 1 to 8; those of even tags may be returned."""
ASKED = 3
"""Messages pulled and not answered."""
KEPT = 3
"""Deliveries whose tag this divides are held and never settled."""


class _Connection:
    """A connection that has only its protocol."""

    frame_max = 4096

    def __init__(self, protocol: AmqpProtocol) -> None:
        self.protocol = protocol
        self._next = 0

    async def open_channel(self, handler: Any, *, confirms: bool = False) -> Any:
        self._next += 1
        self.protocol.attach(self._next, handler)
        return SimpleNamespace(number=self._next, consumers={})


class _Subscription:
    """Acknowledges its deliveries, except for every third tag."""

    queue, name, prefetch, requeues_arrivals = "q", "c", 1000, False
    is_exclusive = False

    def __init__(self) -> None:
        self.got: list[Delivery] = []
        self.handled: set[int] = set()

    def free_prefetch(self, consumer: ConsumerChannel, /) -> int:
        return 1000

    def deliver(self, batch: Sequence[Delivery], /) -> None:
        self.got += batch
        for delivery in batch:
            tag = tag_of(delivery)
            if tag % KEPT:
                self.handled.add(tag)
                settle(Settlement(delivery, Verb.ACCEPT))

    def on_room(self) -> None: ...
    def on_cancelled(self, consumer: ConsumerChannel, /) -> None: ...
    def on_channel_closed(self, consumer: ConsumerChannel, end: CloseReason, /) -> None:
        consumer.take_unsettled()


Fact = tuple[int, bytes, str, str]
"""The tag of a delivery, its body, its routing key, its headers as they were read."""


class Outcome(NamedTuple):
    """All that our side learned."""

    delivered: list[Fact]
    pulled: list[Fact]
    published: list[Published | None]
    ends: list[CloseReason | None]
    """Of the link, and of the channels for publishing, consuming and pulling."""


def tag_of(delivery: Delivery) -> int:
    return cast("DeliveryHandle", delivery.receipt).tag


def _facts(deliveries: Sequence[Delivery]) -> list[Fact]:
    return [(tag_of(each), each.body, each.routing_key, repr(each.headers)) for each in deliveries]


def _message(tag: int) -> Outgoing:
    key = "gone" if tag % 2 == 0 else "k"
    return Outgoing(exchange="", routing_key=key, body=b"x", headers={}, message_id=f"m{tag}", content_type=None)


async def receive(chunks: Sequence[bytes]) -> Outcome:
    """Give bytes to the protocol and check its promises."""
    protocol = AmqpProtocol(15, lambda method, arguments: None)
    protocol.max_frame_bytes = 4096
    socket, subscription, connection = FakeSocket(protocol), _Subscription(), cast("Any", _Connection(protocol))
    publishing, consumer, pulled = (
        _PublishChannel(connection, SYSTEM),
        ConsumerChannel(connection, cast("Any", subscription), counts_deliveries=None),
        GetChannel(connection, "q"),
    )
    for channel in (publishing, consumer, pulled):
        await channel.open()
    consumer.is_registered = True
    call = PendingBatch([_message(tag) for tag in range(1, OUTSTANDING + 1)], float("inf"))
    publishing.write(call, 0)
    request = pulled.get(ASKED)
    protocol.flush()
    socket.written.clear()

    fed = 0
    for chunk in chunks:
        fed += len(chunk)
        protocol.data_received(chunk)
        protocol.flush()
        assert _kept(protocol) <= fed, "it keeps no more than it was given"
    outcome = Outcome(
        _facts(subscription.got),
        _facts(request.got),
        [None if result is None else result.outcome for result in call.results],
        [protocol.close_reason, publishing.close_reason, consumer.close_reason, pulled.close_reason],
    )
    _judge(outcome, subscription.handled, b"".join(socket.written))
    if protocol.close_reason is not None:
        assert protocol.close_reason.by is LostBy.CONNECTION
        assert str(protocol.close_reason)
        assert socket.is_aborted
        assert _kept(protocol) == 0
        assert None not in outcome.published, "each publish has its end"
        assert request.answered.done()
        assert not consumer.unacked.deliveries
    protocol.mark_closed(CloseReason(LostBy.CONNECTION, "the test is over"))
    return outcome


def _kept(protocol: AmqpProtocol) -> int:
    """Bytes of what is not whole yet."""
    return len(protocol._incomplete_frame) + sum(len(assembler.body) for assembler in protocol._assemblers.values())


def _judge(outcome: Outcome, handled: set[int], written: bytes) -> None:
    tags = [tag for tag, *_ in outcome.delivered]
    assert tags == sorted(set(tags)), "no delivery twice"
    for up_to, multiple in _acknowledged(written):
        covered = [tag for tag in tags if tag <= up_to] if multiple else [up_to]
        assert handled.issuperset(covered), "no acknowledgement for what was not handled"


def _acknowledged(written: bytes) -> Iterator[tuple[int, bool]]:
    while written:
        size, channel, frame = pamqp.frame.unmarshal(written)
        written = written[size:]
        assert isinstance(frame, commands.Basic.Ack), "what we write is whole frames"
        assert channel == CONSUMES
        yield frame.delivery_tag % 2**64, frame.multiple  # pamqp reads tags as signed numbers


def cut(data: bytes, places: Sequence[int]) -> list[bytes]:
    """In pieces, at these places; whatever lies outside is no place."""
    edges = [0, *sorted(place for place in places if 0 < place < len(data)), len(data)]
    return [data[begin:end] for begin, end in pairwise(edges)]


async def receive_cut(data: bytes, places: Sequence[int]) -> Outcome:
    """The same bytes whole and in pieces: they must come to the same."""
    whole, pieces = await receive([data]), await receive(cut(data, places))
    if pieces.ends[2] is not None:
        # What arrived together with the end was never handed out, and what came before it was.
        pieces = pieces._replace(delivered=pieces.delivered[: len(whole.delivered)])
    assert pieces == whole
    return whole
