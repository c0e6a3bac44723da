"""Entries about an outbox."""

from __future__ import annotations

from acemq.ops.attention.entries import Entry, Findings, NextStep
from acemq.ops.outbox import OutboxSummary, summarize
from acemq.ops.wording import counted, quoted
from acemq.patterns.relay import OLD_RECORD_AGE
from acemq.stores import OutboxKeeper


async def outbox_findings(store: OutboxKeeper) -> Findings:
    await store.check()
    summary, entries = await summarize(store), list[Entry]()
    for oldest in await store.retired(1) if summary.retired else ():
        count, error = counted(summary.retired, "retired record"), quoted(oldest.last_error or "no error is stored")
        step = NextStep("outbox release", options={"--all": None})
        entries.append(Entry("outbox", "retired", store.name, f"{store.name} has {count}; the oldest: {error}", step))
    if summary.oldest is not None and summary.oldest > OLD_RECORD_AGE:
        detail = f"{store.name} has {counted(summary.pending - summary.retired, 'waiting record')}{_cause(summary)}"
        entries.append(Entry("outbox", "late", store.name, detail, NextStep("outbox status"), summary.oldest))
    return Findings(tuple(entries))


def _cause(summary: OutboxSummary) -> str:
    if summary.is_unattended:
        return "; no relay publishes from it"
    return "" if summary.failing is None else f"; one fails: {quoted(summary.failing.error)}"
