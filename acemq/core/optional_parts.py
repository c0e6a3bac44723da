"""The optional parts of the port to a broker. An object has one by having its members, and needs no base class.

A part that `acemq.transport` does not export stands beside its caller, if it has only one.
"""

from collections.abc import Iterable, Sequence
from datetime import timedelta
from typing import Protocol, runtime_checkable

import msgspec

from acemq.core.topology import Binding, Topology
from acemq.core.transport import Delivery, Outgoing, Settled, StreamOffset, Subscription

PARTITION_KEY = "x-acemq-partition-key"
"""A header for a transport that `DividesTopics`, which does not store it: a key, or the hash of a secret one."""


# Declaring and inspecting


@runtime_checkable
class Adviser(Protocol):
    """Optional part of a transport: advice about a topology."""

    def advice(self, topology: Topology) -> Sequence[str]:
        """Return sentences for an operator. Each begins with its object. No I/O."""
        ...


@runtime_checkable
class FindsRisks(Protocol):
    """Optional part of a transport that can read the settings of its broker, for `acemq doctor`."""

    async def find_risks(self) -> Sequence[str]:
        """Return a sentence for each setting that can lose confirmed messages, with its remedy."""
        ...


@runtime_checkable
class FindsUnread(Protocol):
    """Optional part of a transport on which two services can mean different queues by one name."""

    async def why_unread(self, queue: str) -> str | None:
        """Return a warning if messages wait in the queue, and its consumers may look for them elsewhere."""
        ...

    async def has_other_reader(self, queue: str) -> bool:
        """Whether another program is seen to read the queue's messages. It may ask the broker many questions."""
        ...


@runtime_checkable
class Clustered(Protocol):
    """Optional part of a transport whose classic queues live on one node, while its quorum queues outlast a node."""

    async def is_unavailable(self, queue: str) -> bool:
        """Whether the queue exists on a node that is down. False if the broker cannot be asked."""
        ...


# Bindings


@runtime_checkable
class KnowsBindings(Protocol):
    """Optional part of a transport that has the bindings of all programs."""

    def count_bound(self, exchange: str, key: str) -> int:
        """Return the number of queues that a message with this key goes to, as of the last publish. No I/O."""
        ...


@runtime_checkable
class ListsBindings(Protocol):
    """Optional part of a transport that stores the bindings. Without it, only a stray message shows an old one."""

    def stored_bindings_of(self, queue: str, /) -> Sequence[Binding]:
        """Return the bindings of a queue, as of the last `apply` or `subscribe`. No I/O."""
        ...


class Unbinding(msgspec.Struct, frozen=True, kw_only=True):
    """A request to remove one binding."""

    binding: Binding
    kept: Sequence[Binding] = ()
    """The caller's other bindings between these ends, for a broker that merges them all into one filter."""
    within: timedelta = timedelta()
    """Longest wait for the queue's readers, where a binding applies only when they read."""
    force: bool = False
    """Remove it even if the queue may then miss messages."""


@runtime_checkable
class Unbinds(Protocol):
    """Optional part of a transport: it can remove a binding."""

    async def unbind(self, request: Unbinding, /) -> bool | None:
        """Remove a binding, and do not restore it later. Return whether it existed. `None`: the broker does not tell.

        Messages that were published before the call must still arrive. Otherwise, raise `TopologyError` and change
        nothing.
        """
        ...


# Opening, publishing and settling


@runtime_checkable
class OpensAtOnce(Protocol):
    """Optional part of a transport: it can be opened while its broker cannot be reached."""

    async def open_at_once(self) -> None:
        """Return at once, and connect in the background, without a time limit.

        Until the first connection, the phase is `CONNECTING`. Otherwise the transport behaves as after a lost
        connection. An error that waiting does not resolve, such as a wrong password, does not end the attempts:
        `state.terminal` and the log show it.
        """
        ...


@runtime_checkable
class Measures(Protocol):
    """Optional part of a transport that can tell in advance whether it takes a message, such as one for an outbox."""

    def size_of(self, message: Outgoing, /) -> int:
        """Return the bytes that count towards `max_message`. Raises `MessageRefused` if it cannot be sent. No I/O."""
        ...


@runtime_checkable
class PublishesLate(Protocol):
    """Optional part of a transport whose publishes go on after their time limit."""

    async def wait_for_late_publishes(self) -> None:
        """Return when each publish that has timed out so far is answered, or its connection is ended."""
        ...


@runtime_checkable
class DeadLetters(Protocol):
    """Optional part of a transport: its broker can dead-letter a delivery by itself."""

    async def dead_letter(self, delivery: Delivery, /) -> Settled | None:
        """Let the broker move the delivery to `{queue}.dlq` unchanged, for a message of which it accepts no copy.

        `None`: the delivery stays where it is, because the move could lose it.
        """
        ...


# Ordered queues


@runtime_checkable
class Claims(Protocol):
    """Optional part of a transport: it can check whether a queue has an exclusive consumer."""

    async def is_claimed(self, queue: str) -> bool:
        """Whether another exclusive subscription would have to wait now. Reserves nothing."""
        ...


@runtime_checkable
class DividesTopics(Protocol):
    """Optional part of a transport whose broker has partitions of its own, and divides them among the processes.

    An ordered queue is then one topic, and each of its queues has `part_of`.
    """

    def hash_key(self, key: bytes, /) -> int:
        """Return the number whose remainder is the key's partition, as the broker's other clients do. No I/O."""
        ...

    async def count_partitions(self, topic: str, /) -> int:
        """Return the number of partitions of another program's topic. Raises `TopologyError` if it is missing."""
        ...


@runtime_checkable
class GivesBack(Protocol):
    """Optional part of a subscription whose deliveries have a time limit (`hold_limit`). Ordered queues need it."""

    async def give_back(self) -> None:
        """Pause, and return all unsettled deliveries to their position. An exclusive subscription stays exclusive.

        `resume` and a lost connection undo it. `Sink.lost` is not called for these deliveries.
        """
        ...


# Streams


@runtime_checkable
class Seeks(Subscription, GivesBack, Protocol):
    """A subscription to a stream. Each delivery has the header `x-stream-offset`, and none can be requeued.

    After `give_back` or a lost connection, it continues at the oldest unsettled entry, or else behind the newest one.
    """

    def seek(self, offset: StreamOffset, /) -> None:
        """Continue here instead, after `give_back` or if the connection is lost before the first delivery."""
        ...


@runtime_checkable
class FindsOffsets(Protocol):
    """Optional part of a transport with streams. Without it, short subscriptions find an offset."""

    async def offset_at(self, stream: str, start: StreamOffset, /) -> int:
        """Return the offset at which a subscription from `start` would begin now."""
        ...


# Sinks and receipts


@runtime_checkable
class KnowsWork(Protocol):
    """Optional part of a sink. With it, a transport can let running handlers end before another process takes over."""

    def in_work(self) -> Iterable[Delivery]:
        """Return the deliveries that are being handled, without those that wait for their turn or for a retry."""
        ...


@runtime_checkable
class FetchesInBatches(Protocol):
    """Optional part of a sink. With it, a transport that polls need not fetch each time a delivery is settled."""

    least_fetch: int
    """The sink stays busy although a fetch waits until so much of the prefetch is free."""
