"""Replay of dead-lettered and parked messages, with a preview."""

import math
from collections.abc import Callable, Sequence
from datetime import datetime, timedelta

import msgspec
from msgspec.structs import replace

from acemq._util.checks import check_range, check_switch
from acemq.errors import ConfigurationError, TopologyError
from acemq.jobs.values import Acted, Actor
from acemq.mq import AceMQ
from acemq.ops.base.audit import audit_act
from acemq.ops.messages import dead_letters, filters
from acemq.patterns.replay import (
    MAX_BATCH_SIZE,
    MAX_SEARCHED_MESSAGES,
    Replay,
    ReplayResult,
    note_on_hidden_partitions,
    target_of,
)
from acemq.patterns.replay.run import ReplayRun
lazy from acemq.jobs import Jobs


class ReplayRequest(msgspec.Struct, frozen=True, kw_only=True):
    """Options of a replay. Making one with an invalid filter, rate, limit or batch raises `ConfigurationError`."""

    source: str
    into: str | None = None
    where: tuple[str, ...] = ()
    """Filters as `filters.parse` reads them. A message must pass all of them."""
    limit: int | None = None
    before: datetime | None = None
    """The time of a preview. Messages that have failed since then stay."""
    rate: float | None = None
    """Largest number of messages a second."""
    within: timedelta | None = None
    keep_attempts: bool = False
    batch: int = 1
    dry_run: bool = False
    force: bool = False

    def __post_init__(self) -> None:
        check_switch("keep_attempts", self.keep_attempts)
        check_switch("dry_run", self.dry_run)
        check_switch("force", self.force)
        if self.target == self.source:
            raise ConfigurationError(f"a replay of {self.source!r} into itself would never end; name another queue")
        if self.limit is not None:
            check_range("limit", self.limit, 0)
        if self.rate is not None and not (math.isfinite(self.rate) and self.rate > 0):
            raise ConfigurationError(f"rate={self.rate:g} must be more than 0, for example 50 or 0.5")
        check_range("batch", self.batch, 1, MAX_BATCH_SIZE)
        for text in self.where:
            filters.parse(text)

    @property
    def target(self) -> str:
        return self.into if self.into is not None else target_of(self.source)

    @property
    def names_an_id(self) -> bool:
        """Whether it asks for one message, so that finding none is a mistake."""
        return any(text.partition("=")[0].strip() in ("id", "reference") for text in self.where)

    def replay(self, mq: AceMQ) -> Replay:
        replay = replace(mq.replay(self.source), hold=MAX_SEARCHED_MESSAGES, force=self.force).in_batches(self.batch)
        if self.into is not None:
            replay = replay.into(self.into)
        for text in self.where:
            replay = replay.where(filters.parse(text), hold=MAX_SEARCHED_MESSAGES)
        if self.before is not None:
            replay = replay.where(filters.failed_before(self.before), hold=MAX_SEARCHED_MESSAGES)
        if self.rate is not None:
            replay = replay.at_rate(self.rate)
        if self.within is not None:
            replay = replay.until(self.within)
        return replay.keeping_attempts() if self.keep_attempts else replay


class ReplayPreview(msgspec.Struct, frozen=True):
    """Counts before a replay begins."""

    source: str
    target: str
    waiting: int
    total: int
    """Largest number of messages that the replay reads, or replays if there is a limit."""
    note: str | None = None
    """A warning about messages that the replay does not read."""


async def preview(mq: AceMQ, request: ReplayRequest) -> ReplayPreview:
    """Count the waiting messages. Raises `TopologyError` if source or target does not exist. Moves nothing."""
    waiting = await request.replay(mq).pending()
    if not await mq.exists(request.target) and not await _has_other_targets(mq, request):
        raise TopologyError(
            f"there is no queue {request.target!r} to replay into. Nothing was moved",
            advice="Name another queue with --into. To create this one, start its service, "
            "or run `acemq topology apply` with its topology",
        )
    total = waiting if request.limit is None else min(waiting, request.limit)
    note = await note_on_hidden_partitions(mq, request.source)
    return ReplayPreview(request.source, request.target, waiting, total, note)


async def _has_other_targets(mq: AceMQ, request: ReplayRequest) -> bool:
    """Whether messages name queues of their own. Those that share a dead-letter queue need no queue of its name."""
    if request.into is not None:
        return False
    if not await mq.exists(request.source):  # it stands for partitions
        return True
    first = await dead_letters.peek(mq, request.source, limit=dead_letters.MAX_MESSAGES)
    return any(message.failed_queue not in (None, request.target) for message in first)


async def run(
    mq: AceMQ, request: ReplayRequest, progress: Callable[[ReplayResult], None], *, by: Actor, jobs: Jobs | None = None
) -> ReplayResult:
    """Replay the messages, or only count them with `dry_run`. Raises `ReplayError` if a copy fails.

    `progress` is called after each message or batch, and at the end, also after a failure.
    `jobs` keep the audit record.
    """
    acted = Acted()

    def report(so_far: ReplayResult) -> None:
        nonlocal acted
        acted = Acted(affected=so_far.replayed, skipped=skipped(so_far))
        progress(so_far)

    replay = request.replay(mq).reporting(report, every=1)
    if request.dry_run:
        return await replay.dry_run(request.limit)
    try:
        return await ReplayRun(replay, request.target, request.limit, dry=False).go()
    finally:
        detail = audit_detail(request.target, request.where, force=request.force)
        await audit_act(by, "replay", request.source, acted, detail=detail, jobs=jobs)


def audit_detail(target: str, where: Sequence[str], *, force: bool) -> str:
    return "; ".join((f"into {target}", *map(filters.for_audit, where), *["by force"] * force))


def skipped(result: ReplayResult) -> dict[str, int]:
    """Return how many messages were read and not replayed, by reason."""
    missing = sum(result.missing_targets.values())
    unforced = sum(result.needs_force.values())
    counts = {"put_back": result.put_back - missing - unforced, "missing_target": missing, "needs_force": unforced}
    return {reason: count for reason, count in counts.items() if count}
