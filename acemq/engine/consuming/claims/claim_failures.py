"""Troubles with claims: failures of the store, and long waits. They use up no attempt."""

from collections import OrderedDict
from typing import Any, Literal

from acemq.core.claims.idempotency import IdempotencyStore
from acemq.core.message import Message
from acemq.engine.consuming.environment import Environment
from acemq.engine.telemetry import (
    IDEMPOTENCY_DERIVED,
    IDEMPOTENCY_FAILED,
    IDEMPOTENCY_WAITING,
    Diagnostic,
)

_LONG_WAIT_SECONDS = 30.0
_FORGET_SECONDS = 60.0
"""A waiting message that has not come back for so long was probably handled by another process."""


class ClaimFailures:
    """Counts the failed calls of one consumer, and reports the first of each series."""

    def __init__(self, env: Environment) -> None:
        self._telemetry = env.telemetry
        self._report = env.report
        self._clock = env.clock
        self._is_private = env.is_private
        self._waits: OrderedDict[str, tuple[float, float]] = OrderedDict()
        """When each key was first and last found in another transaction, in the order of the latter."""
        self.in_a_row = 0
        """Number of failed calls since the last successful claim. 0: the store answers."""
        self.cause = ""
        """The error of the last failed call."""
        self.unanswered = 0
        """Number of claims that wait for the store's answer."""
        self.in_transaction: dict[object, Message[Any]] = {}
        """The runs of `once()` that have their claim, each with its message. Threads change it, too."""
        self.store: IdempotencyStore | None = None
        """The store in which the consumer claims its messages, once that is known."""

    def add(
        self,
        message: Message[Any],
        verb: Literal["claim", "renew", "confirm", "release", "remember a refusal"],
        error: BaseException,
    ) -> None:
        if verb == "claim" and self._telemetry.metering:
            self._telemetry.claimed(message.queue, "failed")
        self.in_a_row += 1
        cause = self._report.named(error)
        self.cause = type(error).__name__ if self._is_private(message.delivery) else cause
        if self.in_a_row == 1:
            self._report(
                Diagnostic(
                    IDEMPOTENCY_FAILED,
                    "error",
                    f"the idempotency store could not {verb}: {cause}",
                    message.queue,
                    message_id=message.id,
                    attempt=message.attempt,
                    failure=self._report.shown(error),
                )
            )

    def clear(self) -> None:
        self.in_a_row = 0

    def add_wait(self, message: Message[Any], key: str) -> None:
        """Note that another transaction has the claim. No lease ends it, so the first long wait is reported."""
        now = self._clock.monotonic()
        waits = self._waits
        while waits and now - next(iter(waits.values()))[1] >= _FORGET_SECONDS:
            waits.popitem(last=False)
        first, last = waits.pop(key, (now, now))
        is_first_long = last - first < _LONG_WAIT_SECONDS <= now - first and self.long_wait is None
        waits[key] = first, now
        if is_first_long:
            text = (
                f"{self.long_wait}. Its handler is slow, or its process is frozen or cut off. On a database server, "
                "acemq ends the transaction of such a process after about a minute"
            )
            self._report(
                Diagnostic(
                    IDEMPOTENCY_WAITING, "warning", text, message.queue, message_id=message.id, attempt=message.attempt
                )
            )

    def add_answer(self, message: Message[Any], key: str, answer: str) -> None:
        """Count the answer of the store to a claim of `once()`."""
        self.clear()
        if self._telemetry.metering:
            self._telemetry.claimed(message.queue, answer)
        if answer == "in_progress":
            self.add_wait(message, key)
        else:
            self.end_wait(key)

    def add_derived(self, message: Message[Any]) -> None:
        """Report that a derived record is claimed under the default key. Only the program knows a better one."""
        queue = message.declared_queue
        text = (
            f"a stream processor has derived message {message.id} in {queue!r} from another, so duplicates of its "
            "input will run again. If the processor has one output for each input, pass key=queue_and_inherited_id "
            "to once() or Idempotency(). Otherwise, pass a key= that comes from the payload"
        )
        self._report.once_for_queue(Diagnostic(IDEMPOTENCY_DERIVED, "warning", text, queue, message_id=message.id))

    def end_wait(self, key: str) -> None:
        self._waits.pop(key, None)

    @property
    def has_waits(self) -> bool:
        """Whether a message has lately found its claim in another transaction, and has not got it since."""
        since = self._clock.monotonic() - _FORGET_SECONDS
        return any(last > since for _, last in self._waits.values())

    @property
    def long_wait(self) -> str | None:
        """Describe the longest wait for a claim. `None`: none is long."""
        since = self._clock.monotonic() - _FORGET_SECONDS
        longest = max((last - first for first, last in self._waits.values() if last > since), default=0.0)
        if longest < _LONG_WAIT_SECONDS:
            return None
        return f"a message has waited {longest:.0f} s for an idempotency claim that another transaction has"
