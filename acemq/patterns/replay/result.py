"""The result of a replay, and its targets as text."""

from collections.abc import Mapping
from datetime import timedelta
from enum import StrEnum

import msgspec

from acemq.core.claims.replay_marks import name_doubts
from acemq.errors import ReplayError


class ReplayStopReason(StrEnum):
    """Why a replay ended."""

    RUNNING = "running"
    """The replay has not ended. Only in results for `reporting`."""
    DRAINED = "drained"
    """All messages that were waiting at the start have been checked."""
    LIMIT = "limit"
    """The run has replayed `limit` messages. Run it again for the rest, as after `DEADLINE` and `CANCELLED`."""
    DEADLINE = "deadline"
    """The time of `until` is over."""
    HELD = "held"
    """The run has skipped as many messages as may stay unacknowledged. Pass a larger `hold=` to `run`.

    The default is 10,000, or 250,000 with `fault=`. The command `acemq replay` always allows 250,000.
    """
    CANCELLED = "cancelled"
    FAILED = "failed"
    """A copy or the connection failed, or a function of yours raised. The other messages stay in their queue.

    Fix the cause and run it again.
    """


class ReplayResult(msgspec.Struct, frozen=True):
    """Result of a replay. While it runs, the numbers so far."""

    source: str
    target: str
    """The queue of `into`, or the one that the name of the source stands for. See also `other_targets`."""
    looked_at: int
    replayed: int
    """Messages that were copied. In a dry run: those that would be."""
    put_back: int
    """Messages that stay in the source: those that the filters refused, `missing_targets` and `needs_force`."""
    stopped: ReplayStopReason
    took: timedelta
    dry: bool
    last_error: str | None = None
    in_doubt: int = 0
    """Messages that may be in both queues, as the connection was lost before the broker answered. Usually 0."""
    other_targets: Mapping[str, int] = {}
    """How many of the replayed messages have returned to another queue than `target`, by queue."""
    missing_targets: Mapping[str, int] = {}
    """Messages that stay because their own queue is gone, or is not among the `allowed_targets`, by queue."""
    needs_force: Mapping[str, int] = {}
    """Messages that stay because their work may be done or cancelled, by reason. `force=True` replays them."""


def name_targets(result: ReplayResult) -> str:
    """Return the queues that got messages, as text: `orders`, or `charges (2), refunds (1)`."""
    if not result.other_targets:
        return result.target
    rest = result.replayed - sum(result.other_targets.values())
    return name_counts({result.target: rest, **result.other_targets})


def name_unforced(needs_force: Mapping[str, int]) -> str:
    """Return how many messages a replay leaves for lack of force, and why."""
    count = sum(needs_force.values())
    subject = "1 message stays" if count == 1 else f"{count:,} messages stay"
    return f"{subject}, as {name_doubts(needs_force)}"


def check_none_needs_force(result: ReplayResult) -> None:
    """A count in the result would not do, because scripts ignore it."""
    if result.needs_force:
        raise ReplayError(
            f"{name_unforced(result.needs_force)}; {result.replayed:,} replayed. Check that the work is still wanted, "
            "and replay with force=True. Otherwise, purge it",
            result=result,
            routing_key=result.target,
        )


def name_counts(by_queue: Mapping[str, int]) -> str:
    return ", ".join(f"{queue} ({count:,})" for queue, count in by_queue.items() if count)
