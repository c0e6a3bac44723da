"""Checks the options of a subscription, and turns them into the arguments of `basic.consume`."""

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any, Literal, cast

import msgspec

from acemq.core.headers import STREAM_OFFSET, HeaderValue, check
from acemq.core.transport import Delivery, StreamLock
from acemq.errors import ConfigurationError

from .connection import AmqpConnection
from .delivery_channel import ConsumerChannel, consumer_tag
lazy from .subscription import Subscription

_OPTIONS = ("name", "priority", "arguments", "offset", "lock", "prefetch_mark")


class SubscribeOptions(msgspec.Struct, frozen=True, kw_only=True):
    """The `options` of `Transport.subscribe`."""

    name: str | None = None
    """Consumer tag, the same after a reconnect. After a pause it gets a number at its end."""
    priority: int | None = None
    arguments: Mapping[str, HeaderValue] = msgspec.field(default_factory=dict[str, HeaderValue])
    offset: HeaderValue = None
    """Where its next channel begins in a stream, as the broker takes it. `None`: the queue is not a stream."""
    lock: StreamLock | None = None
    prefetch_mark: Literal["leave", "follow"] | None = None
    """Whether an exclusive subscription leaves a prefetch mark, or also follows a higher one. See `PrefetchMark`."""

    @staticmethod
    def parse(given: Mapping[str, object]) -> SubscribeOptions:
        """Read options. Raises for unknown and invalid ones; `None` stands for the default."""
        given = {key: value for key, value in given.items() if value is not None or key not in _OPTIONS}
        for key, value in given.items():
            match key, value:
                case "name", str() if value:
                    given["name"] = consumer_tag(value)
                case "priority", int() if not isinstance(value, bool) and -(2**31) <= value < 2**31:
                    pass
                case "arguments", Mapping():
                    for name, argument in cast("Mapping[str, object]", value).items():
                        check(name, argument)
                case "offset", _:
                    given["offset"] = offset_argument(value)
                case "lock", StreamLock() if "offset" in given:
                    pass
                case "prefetch_mark", "leave" | "follow":
                    pass
                case "name" | "priority" | "arguments" | "lock" | "prefetch_mark", _:
                    raise ConfigurationError(f"{key}={value!r} of a subscription cannot be used")
                case _:
                    raise ConfigurationError(
                        f"option {key!r} of a subscription is unknown; the options are {', '.join(_OPTIONS)}"
                    )
        return SubscribeOptions(**cast("dict[str, Any]", given))

    def consume_arguments(self) -> Mapping[str, HeaderValue]:
        own = {"x-priority": self.priority, STREAM_OFFSET: self.offset}
        return {**self.arguments, **{name: value for name, value in own.items() if value is not None}}


# Subscriptions to a stream: where they begin, and where they continue (`fixtures/wire/CONTRACT.md`, section 15).


def offset_argument(offset: object) -> HeaderValue:
    """Return the consumer argument `x-stream-offset` for a `StreamOffset`."""
    match offset:
        case "first" | "last" | "next":
            return str(offset)
        case int() if not isinstance(offset, bool) and 0 <= offset < 2**63:
            return offset
        case datetime() if offset.utcoffset() is not None:
            return offset.astimezone(UTC).replace(microsecond=0)
        case timedelta() if offset > timedelta():
            return f"{-(-offset // timedelta(seconds=1))}s"  # rounded up, so that no entry is missed
        case _:
            raise ConfigurationError(f"offset={offset!r} of a subscription cannot be used")


class StreamChannel(ConsumerChannel):
    """Channel of a subscription to a stream. Its consumer ends only with the channel, and requeues nothing.

    RabbitMQ 3 closes the whole connection for a requeue on a stream. During a pause, the prefetch fills up instead.
    """

    def __init__(self, connection: AmqpConnection, subscription: Subscription) -> None:
        super().__init__(connection, subscription)
        self._counts_deliveries = False
        self._newest: Delivery | None = None
        self._has_ended = False

    async def open(self) -> None:
        await super().open()
        self.unacked.may_requeue = False

    def cancel(self) -> None: ...

    def requeue_buffered(self) -> None: ...

    def on_delivery(self, tag: int, delivery: Delivery) -> None:
        self._newest = delivery
        if not self._buffered:
            self.connection.protocol.call_after_parsing(self.deliver_buffered)
        self._buffered.append(delivery)

    def take_unsettled(self) -> Sequence[Delivery]:
        """Take the unsettled entries.

        The next channel begins at the oldest of them, or else behind the newest entry.
        """
        # Only the first call seeks: entries that arrive later lie behind those that it has taken.
        newest = None if self._has_ended else self._newest
        self._has_ended = True
        if newest is not None:
            oldest = next(iter(self.unacked.deliveries.values()), None)
            offset = (oldest or newest).headers.get(STREAM_OFFSET)
            if isinstance(offset, int):
                self._subscription.seek(offset + (oldest is None))
        return super().take_unsettled()

    async def close(self) -> None:
        """Cancel the consumer first. Otherwise RabbitMQ 3.10 goes on to list it."""
        if self.is_open:
            self.flush()
            super().cancel()
        await super().close()
