"""The capabilities of RabbitMQ, in general and per queue, and advice on a topology."""

import re
import shlex
from collections.abc import Iterator, Mapping
from datetime import timedelta
from functools import lru_cache

from msgspec.structs import replace

from acemq.core.headers import HeaderValue
from acemq.core.topology import Declaration, Queue, Topology
from acemq.core.topology.names import ordered_queue_of
from acemq.core.transport import Capabilities

from . import frames

DELIVERY_LIMIT = 20
"""Default of quorum queues on RabbitMQ 4. A policy may set another limit, and AMQP does not show policies."""

SEPARATE_CONNECTIONS = Capabilities(
    transport="rabbitmq",
    durable=True,
    ordering="fifo",
    ordered_queues=True,
    requeue_place="any",
    unroutable="told",
    dead_letter_routes=True,
    expiry=True,
    priorities=256,
    hold_limit=timedelta(minutes=30),
    fenced=True,
    delivery_limit=DELIVERY_LIMIT,
    exclusive=True,
    consumer_priority=True,
    consumer_arguments=True,
    max_length=True,
    streams=True,
    max_message=frames.MAX_MESSAGE_BYTES,
    depth="ready",
    notes=(
        "Persistent messages in durable queues survive a restart.",
        "Priority levels need a classic queue declared with priorities=.",
        "Quorum queues count deliveries. RabbitMQ 4 drops or dead-letters a message after 20 of them, "
        "unless a policy sets another limit, which AMQP does not show. acemq replaces it by a copy before that.",
        "The longest time unacknowledged is the default of the broker's consumer_timeout, which AMQP does not show.",
        "Exclusive consumers lock the queue acemq.owner.{queue}. Only consumers with exclusive=True respect that lock.",
    ),
)
"""Capabilities with a separate connection for publishing."""

SHARED_CONNECTION = replace(
    SEPARATE_CONNECTIONS,
    notes=(
        *SEPARATE_CONNECTIONS.notes,
        "One connection for everything: while the broker is short of memory or disk, acknowledgements wait, too.",
    ),
)

_REQUEUE_NOTE = "What is requeued goes to the tail of a quorum queue, or near its head where a delivery limit is set."


def dead_letters_at_least_once(version: tuple[int, ...]) -> bool:
    """Whether a quorum queue can keep an expired message until the next queue has confirmed it."""
    return not version or version >= (3, 10)


def priority_levels(declared: Declaration) -> int:
    """Number of priorities of a queue; 0 if it has none."""
    highest = declared.arguments.get("x-max-priority")
    return highest + 1 if isinstance(highest, int) else 0


def delivery_limit(arguments: Mapping[str, HeaderValue]) -> int | None:
    """Delivery limit of a quorum queue with these arguments."""
    limit = arguments.get("x-delivery-limit", DELIVERY_LIMIT)
    return limit if isinstance(limit, int) and limit >= 0 else None


def of(declared: Declaration, whole: Capabilities) -> Capabilities:
    """Capabilities of one queue or exchange that this transport has declared."""
    if declared.kind != "queue":
        return whole if declared.durable else _transient(whole)
    if declared.type == "stream":
        return _stream(whole)
    if declared.type == "quorum":
        return _quorum(whole, delivery_limit(declared.arguments))
    return _classic(whole, priority_levels(declared), declared.durable)


# Cached, because every publish with a priority or an expiry needs them.


@lru_cache(8)
def _transient(whole: Capabilities) -> Capabilities:
    return replace(whole, durable=False)


@lru_cache(8)
def _stream(whole: Capabilities) -> Capabilities:
    return replace(whole, delivery_limit=None, priorities=0, expiry=False)


@lru_cache(64)
def _quorum(whole: Capabilities, limit: int | None) -> Capabilities:
    notes = (*whole.notes, _REQUEUE_NOTE)
    return replace(whole, counts_deliveries=True, delivery_limit=limit, priorities=0, notes=notes)


@lru_cache(64)
def _classic(whole: Capabilities, priorities: int, durable: bool) -> Capabilities:
    return replace(whole, requeue_place="head", delivery_limit=None, priorities=priorities, durable=durable)


# Advice


def advice(topology: Topology) -> Iterator[str]:
    whole = topology.spelled_out()
    partitions = {queue.name: of for queue in whole.queues if (of := ordered_queue_of(queue.name)) and queue.ordered}
    for name in dict.fromkeys(partitions.values()):
        yield _ordered_advice(name)
    for queue in whole.queues:
        if not (queue.durable or queue.exclusive):
            yield f"queue {queue.name!r}: {NO_LONGER_MADE}"
        if queue.type == "quorum" and queue.name not in partitions:
            yield from _quorum_advice(queue)
    if whole.bindings:
        yield (
            "bindings are not compared, because AMQP cannot list them: a binding counts as present if its queue and "
            "exchange exist; declare() adds missing bindings and removes none"
        )


NO_LONGER_MADE = (
    "From version 4.3 on, RabbitMQ makes no queue that is neither durable nor exclusive, and closes the connection "
    "that asks for one. Declare it with durable=True, or with exclusive=True if only one connection needs it"
)


def _ordered_advice(name: str) -> str:
    """Advice on an ordered queue. AMQP does not show a limit set by a policy, so it is always mentioned."""
    partitions = shlex.quote(rf"^{re.escape(name)}\.[0-9]+$")
    policy = f"rabbitmqctl set_policy {shlex.quote(name)} {partitions} '{{\"delivery-limit\": -1}}' --apply-to queues"
    return (
        f"ordered queue {name!r}: acemq moves a message to the queue {{partition}}.head before RabbitMQ drops it at "
        f"its delivery limit. The limit is {DELIVERY_LIMIT} on version 4, and no policy may set a lower one. Other "
        "libraries do not read that queue. If they consume these partitions, remove the limit: "
        f"{policy} (-p VHOST where it is not /)"
    )


def _quorum_advice(queue: Queue) -> Iterator[str]:
    arguments = queue.arguments()
    limit = delivery_limit(arguments)
    if limit is not None and "x-dead-letter-exchange" not in arguments:
        whose = "RabbitMQ 4" if "x-delivery-limit" not in arguments else "RabbitMQ"
        yield (
            f"queue {queue.name!r}: {whose} drops a message from this quorum queue after its delivery limit of "
            f"{limit}, and nothing keeps a copy; declare it with dead_letter=True "
            "if other programs read it. acemq replaces a message by a copy before that"
        )
