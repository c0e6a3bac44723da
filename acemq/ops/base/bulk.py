"""The parts that all bulk acts share: the preview, the scope that it fixes, and the count of the changes."""

import asyncio
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from datetime import datetime, timedelta

import msgspec
from msgspec.structs import replace

from acemq._util.aio import run_to_end
from acemq._util.checks import check_range
from acemq.core.clock import convert_durations
from acemq.errors import ConfigurationError
from acemq.jobs.values import Acted, Cursor

MAX_ITEMS = 10_000
"""Largest number of items that one act changes."""
MAX_EXAMPLES = 10


class BulkResult(msgspec.Struct, frozen=True, kw_only=True):
    """Result of a bulk act. While it runs, the numbers so far."""

    asked: int
    affected: int = 0
    skipped: Mapping[str, int] = {}
    """Unchanged items by reason. `gone`: they no longer match."""
    in_doubt: int = 0
    """Items of a call without an answer. They may be changed, and count as `left`."""
    sample: tuple[str, ...] = ()
    took: timedelta = timedelta()
    position: Cursor | None = None
    """The last job that the act has dealt with."""
    references: tuple[str, ...] = ()
    """The messages that it has changed. A further slice must not take equal ones in their place."""

    @property
    def left(self) -> int:
        """Number of items that the act has not reached."""
        return self.asked - self.affected - sum(self.skipped.values())

    @property
    def acted(self) -> Acted:
        return Acted(affected=self.affected, skipped=self.skipped, sample=self.sample)


class BulkScope(msgspec.Struct, frozen=True, kw_only=True):
    """Limits of an act: at most `most` items, and none that was created or has failed at `before` or later.

    But for `covered`, it has only plain values, so that another process can begin or continue the act.
    """

    most: int
    before: datetime
    after: Cursor | None = None
    """The position at which the earlier slices of the act have ended."""
    affected: int = 0
    """Items that the earlier slices have changed."""
    covered: frozenset[str] | None = None
    """Fingerprints of the messages that the preview has counted, as a queue can change its order."""

    def __post_init__(self) -> None:
        check_range("most", self.most, 0, MAX_ITEMS)
        check_range("affected", self.affected, 0, MAX_ITEMS)
        if self.before.utcoffset() is None:
            raise ConfigurationError(f"before={self.before.isoformat()} is naive; give the time of the preview")

    def rest(self, result: BulkResult) -> BulkScope:
        """Return the scope of the next slice."""
        after = result.position or self.after
        return replace(self, most=result.left, after=after, affected=self.affected + result.affected)


class Preview[T](msgspec.Struct, frozen=True, kw_only=True):
    """The items that an act would change."""

    verb: str
    scope: BulkScope
    examples: Sequence[T]
    more: bool
    """Whether there are items beyond those that one act reads."""
    built_in: int = 0
    """Jobs of acemq itself that a filter has counted, and that a cancel skips."""
    hidden: int = 0
    """Messages that the broker has counted, and has not given to the preview."""
    ids: tuple[str, ...] = ()
    """The ticked rows that it has counted, if the scope cannot tell them from the other ticked rows."""
    needs_force: Mapping[str, int] = {}
    """Messages that a replay leaves without force, by reason."""
    left_out: str | None = None
    """A sentence about the items that an act on all of them leaves."""

    @property
    def words(self) -> str:
        """The text with which an operator confirms, such as `purge 40`."""
        return f"{self.verb} {self.scope.most}"


class Pace(msgspec.Struct, frozen=True, kw_only=True):
    """Time limits of an act, and the listener to its progress."""

    per_call: timedelta | None = None
    """Longest wait for one call of a store. The act then raises `TimeoutError`."""
    within: timedelta | None = None
    """Length of a slice. After it the act returns, and `BulkScope.rest` continues it."""
    progress: Callable[[BulkResult], None] = lambda so_far: None
    """Called with each new result. An act that raises or is cancelled has reported its last one."""

    def __post_init__(self) -> None:
        convert_durations(self, "per_call", "within", zero=True, optional=True)


UNLIMITED = Pace()


class Tally:
    """Makes the calls of one act, and adds up their results."""

    def __init__(self, asked: int, pace: Pace) -> None:
        self.result = BulkResult(asked=asked)
        self._pace = pace
        self._began = time.monotonic()

    @property
    def goes_on(self) -> bool:
        """Whether items and time are left. Each slice makes one change, so that the act ends with any limit."""
        within = self._pace.within
        result = self.result
        return result.left > 0 and (within is None or result.left == result.asked or result.took < within)

    async def read[T](self, call: Awaitable[T]) -> T:
        limit = self._pace.per_call
        async with asyncio.timeout(None if limit is None else limit.total_seconds()):
            return await call

    async def change(self, items: int, call: Callable[[], Awaitable[Acted]], position: Cursor | None = None) -> None:
        """Make a call that changes so many items. A cancelled caller waits for it, so that it is counted."""

        async def counted() -> None:
            try:
                acted = await self.read(call())
            except ConfigurationError:
                raise
            except Exception:
                self.add(Acted(), in_doubt=items)
                raise
            self.add(acted, position=position)

        await run_to_end(counted())

    def add(
        self, acted: Acted, *, position: Cursor | None = None, in_doubt: int = 0, references: Sequence[str] = ()
    ) -> None:
        so_far = self.result
        self.result = BulkResult(
            asked=so_far.asked,
            affected=so_far.affected + acted.affected,
            skipped=dict(Counter(so_far.skipped) + Counter(acted.skipped)),
            in_doubt=in_doubt,
            sample=(*so_far.sample, *acted.sample)[:MAX_EXAMPLES],
            took=timedelta(seconds=time.monotonic() - self._began),
            position=position or so_far.position,
            references=so_far.references + tuple(references),
        )
        self._pace.progress(self.result)

    def no_more_found(self) -> None:
        self.add(Acted(skipped={"gone": self.result.left}))
