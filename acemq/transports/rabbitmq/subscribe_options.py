"""The options of a subscription, which become the arguments of `basic.consume`."""

from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from typing import Any, Literal, cast

import msgspec

from acemq.core.headers import STREAM_OFFSET, HeaderValue, check
from acemq.core.transport import StreamLock
from acemq.errors import ConfigurationError

from .delivery_channel import consumer_tag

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
