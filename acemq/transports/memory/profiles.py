"""Profiles: what a broker can do, and how it behaves where a real one differs.

An option that a profile lacks is refused as on the transport it stands for. So the engine's other paths can be tested
without a server. Where a profile promises less about order, position or fencing, the behaviour stays that of `FULL`,
unless a field of the profile says otherwise.
"""

from collections.abc import Mapping
from datetime import timedelta
from types import MappingProxyType
from typing import Any, ClassVar

import msgspec
from msgspec.structs import replace

from acemq.core.headers import text
from acemq.core.topology import Queue
from acemq.core.transport import FOREVER, Capabilities, LeaseTerms
from acemq.transports.base.topology import queue_for_expired

LEASE_STEP = timedelta(milliseconds=1)

MAX_MESSAGE_BYTES = 64 * 1024 * 1024


class Profile(msgspec.Struct, frozen=True, kw_only=True):
    """Capabilities and behaviour of a broker.

    For one of your own: `replace(Profile.FULL, capabilities=replace(Profile.FULL.capabilities, publish_delay=…))`.
    """

    FULL: ClassVar[Profile]
    RABBITMQ: ClassVar[Profile]
    RABBITMQ_4: ClassVar[Profile]
    AWS: ClassVar[Profile]
    BARE: ClassVar[Profile]

    name: str
    capabilities: Capabilities
    by_type: Mapping[str, Mapping[str, Any]] = frozendict()
    """Capabilities that differ for a type of queue."""
    of_ordered: Mapping[str, Any] = frozendict()
    """Capabilities that differ for a queue with `ordered=True`."""
    of_exchanges: Mapping[str, Any] = frozendict()
    """Capabilities that differ for exchanges."""
    native: str = "memory"
    """The transport whose native arguments it reads."""
    fences: bool = True
    """Deliveries have a fencing token, and may have a lease."""
    nacks: bool = False
    """A full queue refuses a message alone: other queues of the fan-out get it, and the publish fails."""
    keeps_leases: bool = False
    """A lost connection requeues nothing. Its deliveries return when their leases end."""
    has_groups: bool = False
    """Only ordered queues and exchanges take an ordering key and keep an order, for each key."""

    @property
    def title(self) -> str:
        """Name in error texts."""
        return "memory" if self is Profile.FULL else f"memory (profile {self.name})"

    def hold(self, capabilities: Capabilities, queue: Queue) -> float | None:
        """Return the seconds for which a delivery may stay unacknowledged; `None`: as long as its connection lasts."""
        terms = capabilities.lease
        length = capabilities.hold_limit if terms is None else queue.lease or terms.default
        return None if length is None else length.total_seconds()

    def with_terms(self, lease: timedelta | None, max_message: int) -> Capabilities:
        """Return the capabilities of a broker with this lease (`None`: that of the profile) and this size limit."""
        terms = self.capabilities.lease
        if lease is not None and terms is not None:
            terms = replace(terms, default=lease)
        elif lease is not None:
            terms = LeaseTerms(default=lease, shortest=LEASE_STEP, longest=FOREVER, step=LEASE_STEP, renewable=True)
        return replace(self.capabilities, lease=terms, max_message=max_message)

    def of_queue(self, capabilities: Capabilities, queue: Queue) -> Capabilities:
        levels = queue.priorities if isinstance(queue.priorities, int) else 0
        own = {**self.by_type.get(queue.type, {}), **(self.of_ordered if queue.ordered else {})}
        can = replace(capabilities, **{**own, "priorities": levels})
        limit = queue.native.get(self.native, {}).get("x-delivery-limit")
        if can.delivery_limit is not None and isinstance(limit, int):
            return replace(can, delivery_limit=limit if limit >= 0 else None)
        return can

    def dead_letters(self, queue: Queue) -> tuple[str, str | None] | None:
        """Return exchange and routing key for messages that expire in this queue. Key `None`: as published."""
        if self.capabilities.retention is not None and not self.capabilities.expiry:
            return None
        if not self.capabilities.dead_letter_routes:
            if target := queue_for_expired(queue):
                return ("", target)
            return None
        arguments = queue.arguments()
        exchange, key = (text(arguments.get(f"x-dead-letter-{name}")) for name in ("exchange", "routing-key"))
        return None if exchange is None else (exchange, key)


_MINIMUM = Capabilities(transport="memory", durable=False)

Profile.FULL = Profile(
    name="FULL",
    capabilities=replace(
        _MINIMUM,
        ordering="fifo",
        ordered_queues=True,
        requeue_place="head",
        unroutable="told",
        publish_delay=FOREVER,
        requeue_delay=FOREVER,
        requeue_rewrites=True,
        expiry=True,
        priorities=256,
        fenced=True,
        counts_deliveries=True,
        exclusive=True,
        max_length=True,
        depth="exact",
        notes=("everything is lost with the process",),
    ),
)

Profile.RABBITMQ = Profile(
    name="RABBITMQ",
    capabilities=replace(
        _MINIMUM,
        ordering="fifo",
        unroutable="told",
        dead_letter_routes=True,
        expiry=True,
        priorities=256,
        hold_limit=timedelta(minutes=30),
        fenced=True,
        exclusive=True,
        max_length=True,
        depth="ready",
    ),
    by_type=MappingProxyType(
        {
            "quorum": MappingProxyType({"requeue_place": "tail", "counts_deliveries": True}),
            "classic": MappingProxyType({"requeue_place": "head"}),
        }
    ),
    native="rabbitmq",
    fences=False,
    nacks=True,
)

Profile.RABBITMQ_4 = replace(
    Profile.RABBITMQ,
    name="RABBITMQ_4",
    capabilities=replace(Profile.RABBITMQ.capabilities, delivery_limit=20),
    by_type=MappingProxyType(
        {
            "quorum": MappingProxyType({"requeue_place": "head", "counts_deliveries": True}),
            "classic": MappingProxyType({"requeue_place": "head", "delivery_limit": None}),
        }
    ),
)

_SECOND = timedelta(seconds=1)
_LONGEST_VISIBILITY = timedelta(hours=12)

Profile.AWS = Profile(
    name="AWS",
    capabilities=replace(
        _MINIMUM,
        ordered_queues=True,
        unroutable="checked",
        publish_delay=timedelta(minutes=15),
        requeue_delay=_LONGEST_VISIBILITY,
        lease=LeaseTerms(
            default=30 * _SECOND, shortest=_SECOND, longest=_LONGEST_VISIBILITY, step=_SECOND, renewable=True
        ),
        hold_limit=_LONGEST_VISIBILITY,
        retention=timedelta(days=14),
        counts_deliveries=True,
        topic_patterns="anchored",
        max_message=1024 * 1024,
        depth="approximate",
    ),
    of_ordered=MappingProxyType({"ordering": "fifo", "requeue_place": "head", "publish_delay": None}),
    of_exchanges=MappingProxyType({"publish_delay": None, "max_message": 256 * 1024}),
    native="aws",
    fences=False,
    keeps_leases=True,
    has_groups=True,
)

Profile.BARE = Profile(
    name="BARE",
    capabilities=replace(_MINIMUM, topic_patterns="none"),
    fences=False,
)
