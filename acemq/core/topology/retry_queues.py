"""Retry queues: where a failed message waits in the broker, as the wire contract names them in section 2."""

from collections.abc import Mapping
from datetime import timedelta

from msgspec.structs import replace

from acemq.core.headers import HeaderValue
from acemq.core.topology.names import classic_retry_queue_of, retry_queue_of
from acemq.core.topology.objects import RETRY_EXCHANGE, Declaration, Queue


def retry_queue(queue: str, delay: timedelta) -> Queue:
    """Queue in which messages of `queue` wait for `delay` before their next attempt."""
    name = retry_queue_of(queue, delay)
    back: dict[str, HeaderValue] = {"x-dead-letter-exchange": RETRY_EXCHANGE, "x-dead-letter-routing-key": queue}
    if name == classic_retry_queue_of(queue, delay):
        return Queue(name, type="classic", ttl=delay, native={"rabbitmq": back})
    return Queue(name, ttl=delay, native={"rabbitmq": {**back, **AT_LEAST_ONCE}})


AT_LEAST_ONCE: Mapping[str, HeaderValue] = {"x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"}
"""With this strategy RabbitMQ keeps a due message until its queue has confirmed it. It requires this overflow."""


def as_classic(retry_queue: Queue) -> Queue:
    """The classic retry queue with the same delay as a quorum one."""
    back = {name: value for name, value in retry_queue.native["rabbitmq"].items() if name not in AT_LEAST_ONCE}
    name = retry_queue.name.removesuffix(".quorum")
    return Queue(name, type="classic", ttl=retry_queue.ttl, native={"rabbitmq": back})


def classic_retry_queue(declared: Declaration) -> Declaration | None:
    """Declaration of the classic retry queue with the same delay. `None` for a classic one, and for other objects."""
    if declared.kind != "queue" or declared.arguments.get("x-dead-letter-exchange") != RETRY_EXCHANGE:
        return None
    if declared.type == "classic":
        return None
    arguments = {
        name: value
        for name, value in declared.arguments.items()
        if name not in AT_LEAST_ONCE and name != "x-queue-type"
    }
    name = declared.name.removesuffix(".quorum")
    return replace(declared, name=name, type="classic", arguments=arguments)
