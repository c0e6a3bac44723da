"""The part of a history that the audit knows: who has corrected a dead letter. Its outbox record keeps the old body."""

import asyncio
from collections.abc import Sequence
from datetime import timedelta
from typing import NamedTuple

from acemq.errors import AcemqError
from acemq.jobs import Jobs
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.values import AuditRecord
from acemq.ops.base.audit import CORRECTION
from acemq.ops.base.sources import reason_of
from acemq.ops.explain.history import CLOCK_MARGIN, Event, SourceResult
from acemq.ops.explain.message_rows import MessageRow


class FoundCorrections(NamedTuple):
    acts: Sequence[AuditRecord] = ()
    """The newest first. The sample of each is the id with which its message has gone on."""
    result: SourceResult = SourceResult(source="job store", looked=())


async def read_corrections(jobs: Jobs, rows: Sequence[MessageRow], within: timedelta) -> FoundCorrections:
    """Read the audit back to the first of these records that was published."""
    published = {each.id: each.outcome.at for each in reversed(rows) if each.is_published and each.outcome.at}
    if not published:
        return FoundCorrections()
    since = min(published.values()) - CLOCK_MARGIN
    acts = list[AuditRecord]()
    unsearched = tuple[str, ...]()
    try:
        async with asyncio.timeout(within.total_seconds()):
            page = await jobs.audit.page(None, PAGE_LIMIT)
            acts += page.rows
            while page.next is not None and page.next.at >= since:
                page = await jobs.audit.page(page.next, PAGE_LIMIT)
                acts += page.rows
    except (AcemqError, TimeoutError) as error:
        unsearched = (f"The audit was not searched for corrections: {reason_of(error, within.total_seconds())}",)

    def is_of_record(act: AuditRecord) -> bool:
        return any(id in published and act.at >= published[id] - CLOCK_MARGIN for id in act.sample)

    acts = [each for each in acts if each.action == CORRECTION and is_of_record(each)]
    events = tuple(Event(each.at, "corrected", each.target, by=each.by, message=each.sample[0]) for each in acts)
    return FoundCorrections(acts, SourceResult(source="job store", looked=(), events=events, unsearched=unsearched))
