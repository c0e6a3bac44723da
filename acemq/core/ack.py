"""`Ack`: the decision about a delivery, which a handler returns."""

from datetime import timedelta
from enum import StrEnum

from acemq.core.claims.replay_marks import Doubt
from acemq.core.clock import Duration, check_duration
from acemq.errors import ConfigurationError

MAX_IN_PROGRESS_DELAY = timedelta(minutes=15)
"""Longest delay of `Ack.in_progress`, during which the message counts as prefetched: half of RabbitMQ's time limit."""


class Verdict(StrEnum):
    ACCEPT = "accept"
    RETRY = "retry"
    REJECT = "reject"
    PARK = "park"
    IN_PROGRESS = "in_progress"
    RELEASE = "release"


class Ack:
    """The outcome of a message. A handler that returns `None` acknowledges it; an exception leads to a retry.

    Create it with one of the six methods below. Instances compare by value.
    """

    __slots__ = ("delay", "reason", "verdict")

    def __init__(
        self, verdict: Verdict, reason: BaseException | str | None = None, delay: timedelta | None = None
    ) -> None:
        self.verdict = verdict
        self.reason = reason
        self.delay = delay

    @staticmethod
    def accept() -> Ack:
        """Acknowledge the message: its work is done."""
        return ACCEPT

    @staticmethod
    def retry(error: BaseException | str | None = None, *, delay: Duration | None = None) -> Ack:
        """Try again after `delay`, or after the wait of the retry policy. The limits of the policy apply.

        With a `FatalError` the message is dead-lettered instead.
        """
        return Ack(Verdict.RETRY, error, None if delay is None else check_duration("delay", delay, zero=True))

    @staticmethod
    def reject(reason: BaseException | str | None = None) -> Ack:
        """Dead-letter the message without a further attempt."""
        return Ack(Verdict.REJECT, reason)

    @staticmethod
    def park(reason: BaseException | str | None = None) -> Ack:
        """Move the message to `{queue}.parked`, for a person or another version of the program."""
        return Ack(Verdict.PARK, reason)

    @staticmethod
    def in_progress(delay: Duration = timedelta(seconds=5)) -> Ack:
        """Return the message after `delay` (15 minutes at most) with the same attempt: it cannot be handled yet."""
        delay = check_duration("delay", delay, zero=True)
        if delay > MAX_IN_PROGRESS_DELAY:
            raise ConfigurationError(
                f"delay={delay} of in_progress must be {MAX_IN_PROGRESS_DELAY} or less; "
                "to wait longer, send a new message with delay="
            )
        return Ack(Verdict.IN_PROGRESS, None, delay)

    @staticmethod
    def release() -> Ack:
        """Requeue the message at once, for any consumer. The broker chooses its new position."""
        return Ack(Verdict.RELEASE)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Ack):
            return NotImplemented
        return (self.verdict, self.reason, self.delay) == (other.verdict, other.reason, other.delay)

    def __hash__(self) -> int:
        return hash((self.verdict, self.reason, self.delay))

    def __repr__(self) -> str:
        given = [f"{self.reason!r}"] if self.reason is not None else []
        if self.delay is not None:
            given.append(f"delay={self.delay!r}")
        return f"Ack.{self.verdict}({', '.join(given)})"


ACCEPT = Ack(Verdict.ACCEPT)

DUPLICATE = Ack(Verdict.ACCEPT, "duplicate")
"""Accepts a message that was handled before. For the library itself, which compares it by identity."""

UNCLAIMED = Ack.in_progress()
"""Puts off a message that `once()` cannot claim now, or whose database is away.

A stream, which refuses `in_progress`, compares it by identity.
"""


class NoRoom(Ack):
    """Puts off a message like `UNCLAIMED`, because the database had no room for it. Its reason is that error."""

    __slots__ = ()

    def __init__(self, error: BaseException) -> None:
        super().__init__(Verdict.IN_PROGRESS, error, UNCLAIMED.delay)


class RepeatedRefusal(Ack):
    """The answer of `once()` to the duplicate of a refused message. No handler has run, so its error names none."""

    __slots__ = ("original_faults",)

    def __init__(self, verdict: Verdict, reason: str, original_faults: tuple[str, ...]) -> None:
        super().__init__(verdict, reason)
        self.original_faults = original_faults


class InDoubt(Ack):
    """Parks a message whose key is handled, but maybe not its work. That is no failure, so it has no notice."""

    __slots__ = ("doubt",)

    def __init__(self, doubt: Doubt) -> None:
        super().__init__(Verdict.PARK, doubt.parking_text)
        self.doubt = doubt
