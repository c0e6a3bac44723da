"""Capabilities of a transport as text: one table for the documentation and the command line."""

from collections.abc import Callable
from datetime import timedelta

from acemq.core.transport import FOREVER, Capabilities

CAPABILITY_ROWS: dict[str, Callable[[Capabilities], object]] = {
    "messages survive a restart of the broker": lambda can: can.durable,
    "delivery": lambda can: can.delivery.replace("_", " "),
    "order of one publisher into one queue": lambda can: can.ordering,
    "an unroutable message is": lambda can: can.unroutable,
    "delayed publish (`delay=`)": lambda can: (
        "by delay queues" if can.publish_delay is None and can.dead_letter_routes else can.publish_delay
    ),
    "delayed retry without a copy": lambda can: can.requeue_delay if can.requeue_rewrites else None,
    "rung queues for long retry waits": lambda can: can.dead_letter_routes,
    "expiry of one message (`expires_in=`)": lambda can: can.expiry or "by the consumer",
    "priority levels a queue may have": lambda can: can.priorities or None,
    "exclusive consumers": lambda can: can.exclusive,
    "consumer priority": lambda can: can.consumer_priority,
    "arguments of a consumer (`arguments=`)": lambda can: can.consumer_arguments,
    "deliveries after which the broker gives a message up": lambda can: can.delivery_limit or "no limit",
    "`max_length` of a queue": lambda can: can.max_length,
    "sending inside your transaction (`transaction=`)": lambda can: can.transactions,
    "longest time a delivery may be held": lambda can: can.hold_limit or FOREVER,
    "largest message": lambda can: can.max_message,
    "`depth()` is": lambda can: can.depth,
}
"""Labels, and functions that read the value. `acemq doctor --json` has the labels as keys, so that they stay."""

_TABLE_LABELS = {
    "rung queues for long retry waits": "retry queues for long waits",
    "longest time a delivery may be held": "longest time unacknowledged",
}
"""Labels that the table of `acemq doctor` shows in place of a key, in the terms of the manual."""

_TABLE_VALUES = {"told": "reported by the broker", "checked": "found by a check of acemq"}
"""The same for values, which say how a publish learns that no queue takes its message."""


def table_row(key: str, value: str) -> tuple[str, str]:
    """Return a capability as the table of `acemq doctor` shows it."""
    return _TABLE_LABELS.get(key, key), _TABLE_VALUES.get(value, value)


def format_capability(value: object) -> str:
    match value:
        case None | False:
            return "no"
        case True:
            return "yes"
        case timedelta():
            return "no limit" if value == FOREVER else _time(value)
        case int() if value >= 1 << 20:
            return f"{value >> 20} MiB"
        case _:
            return str(value)


def _time(length: timedelta) -> str:
    seconds = round(length.total_seconds())
    if seconds > 86_400 and seconds % 86_400 == 0:
        return f"{seconds // 86_400} days"
    for unit, size in (("h", 3600), ("min", 60)):
        if seconds % size == 0:
            return f"{seconds // size} {unit}"
    return f"{seconds} s"
