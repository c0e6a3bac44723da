"""Entries about an outbox."""

from acemq.ops.attention.entries import Entry, Findings, NextStep
from acemq.ops.base.sources import NamedOutbox
from acemq.ops.base.trend import Trend
from acemq.ops.base.wording import counted, quoted, without_code
from acemq.ops.messages.dead_letters import MAX_MESSAGES
from acemq.ops.outbox import OutboxSummary, list_failing, summarize
from acemq.patterns.outbox.relay import OLD_RECORD_AGE


async def outbox_findings(outbox: NamedOutbox) -> Findings:
    store = outbox.store
    await store.check()
    summary = await summarize(store)
    entries = list[Entry]()
    for oldest in await store.retired(1) if summary.retired else ():
        error = quoted(without_code(oldest.last_error or "no error is stored"))
        detail = f"{outbox.name} has {counted(summary.retired, 'retired record')}; the oldest: {error}"
        review = NextStep("outbox retired", (), outbox.options)
        entries.append(Entry("outbox", "retired", outbox.name, detail, review, quoted_error=error))
    waiting = summary.pending - summary.retired
    step = NextStep("outbox status", (), outbox.options)
    detail = f"{outbox.name} has {counted(waiting, 'waiting record')}"
    error = "" if summary.failing is None else quoted(without_code(summary.failing.error))
    if summary.oldest is not None and summary.oldest > OLD_RECORD_AGE:
        error = "" if summary.is_unattended else error
        entries.append(
            Entry("outbox", "late", outbox.name, detail + _cause(summary, error), step, summary.oldest, error)
        )
    elif summary.failing is not None:
        # A store does not count the attempts that have succeeded, so the waiting records stand for the runs.
        failed = len(await list_failing(store, limit=MAX_MESSAGES))
        if Trend((min(waiting, MAX_MESSAGES),), (failed,)).failing(is_retrying=True):
            detail += f", of which most have failed; the oldest: {error}"
            entries.append(Entry("outbox", "failing", outbox.name, detail, step, summary.oldest, error))
    return Findings(tuple(entries))


def _cause(summary: OutboxSummary, error: str) -> str:
    if summary.is_unattended:
        return "; no relay publishes from it"
    if summary.failing is not None:
        return f"; one fails: {error}"
    return "; a retired record holds up the later ones of its key" if summary.retired else ""
