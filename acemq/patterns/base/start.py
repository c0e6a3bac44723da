"""`From`: where a reader of a stream starts."""

from datetime import UTC, datetime, timedelta

import msgspec

from acemq.core.clock import Duration, check_duration
from acemq.core.transport import StreamOffset
from acemq.errors import ConfigurationError
from acemq.stores import check_offset

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class From(msgspec.Struct, frozen=True):
    """Where a reader starts.

    RabbitMQ stores entries in batches, and finds `last`, `since` and `back` by batch. They can start a little earlier.
    """

    position: StreamOffset

    @staticmethod
    def first() -> From:
        """The oldest entry that the stream still has."""
        return From("first")

    @staticmethod
    def last() -> From:
        """The newest batch of entries."""
        return From("last")

    @staticmethod
    def next() -> From:
        """The first entry that is appended after the reader has opened."""
        return From("next")

    @staticmethod
    def offset(offset: int) -> From:
        """The entry with this offset. If it is gone, the reader stops. If it is yet to come, the reader waits."""
        return From(check_offset(offset))

    @staticmethod
    def since(moment: datetime) -> From:
        """The first entry that the broker has stored at or after this second."""
        if not isinstance(moment, datetime) or moment.utcoffset() is None:  # pyright: ignore[reportUnnecessaryIsInstance]
            raise ConfigurationError(
                f"moment={moment!r} must be a datetime with a time zone, such as datetime.now(UTC)"
            )
        if moment < _EPOCH:
            raise ConfigurationError(f"moment={moment} is before 1970; to read all entries, use From.first()")
        return From(moment)

    @staticmethod
    def back(age: Duration) -> From:
        """The first entry that is at most this old."""
        age = check_duration("age", age)
        if age > datetime.now(UTC) - _EPOCH:
            raise ConfigurationError(f"age={age} reaches before 1970; to read all entries, use From.first()")
        return From(age)

    @property
    def is_relative(self) -> bool:
        """Whether it means a later entry when the reader starts again."""
        return self.position in ("last", "next") or isinstance(self.position, timedelta)
