"""The settings of an ordered queue: `Ordered` sets them, and the declared queue follows them."""

from collections.abc import Callable
from datetime import timedelta

import msgspec

from acemq.codec import Codecs, Payload
from acemq.core.retry import RetryPolicy
from acemq.core.topology.objects import ForeignTopic
from acemq.engine.connection import Connection
from acemq.patterns.ordered.held.gate import KeyHolding
from acemq.patterns.ordered.partition import PartitionFailure
from acemq.patterns.ordered.sharing import Sharing

DEFAULT_ATTEMPTS = 3
DEFAULT_DELAY = timedelta(seconds=1)


class OrderedSettings[T](msgspec.Struct, frozen=True):
    """What an ordered queue is, without the methods of `Ordered` that change and declare it."""

    connection: Connection
    name: str
    payload: Payload[T]
    count: int = 4
    key: Callable[[T], str | bytes] | None = None
    failure: PartitionFailure = PartitionFailure.STOP
    attempts: int = DEFAULT_ATTEMPTS
    delay: timedelta = DEFAULT_DELAY
    share: Sharing | None = None
    moves_keys: bool = False
    has_failure_mode: bool = False
    """Whether `on_failure` was called."""
    holding: KeyHolding | None = None
    """An `App` with a database sets this."""
    source: ForeignTopic | None = None
    sets_attempts: bool = False
    """Whether `on_failure` has named the attempts or the delay."""
    codecs: Codecs | None = None
    """`None`: those of the connection."""
    is_external: Callable[[str], bool] = frozenset[str]().__contains__
    """Tells whether the program has declared a queue of this name with `external=True`."""

    def policy(self) -> RetryPolicy:
        """Return the policy for attempts in place. No wait is spent in the broker."""
        attempts = None if self.failure is PartitionFailure.RETRY_IN_PLACE else self.attempts
        return RetryPolicy(max_attempts=attempts, first=self.delay, factor=1.0, broker_from=timedelta())
