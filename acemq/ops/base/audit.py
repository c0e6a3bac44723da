"""Audit of acts outside the job store: on messages, outbox records and consumers."""

import asyncio
import logging

from acemq._util.aio import run_to_end
from acemq._util.urls import without_secrets
from acemq.engine.telemetry import one_line, text_of
from acemq.jobs.values import Acted, Actor
lazy from acemq.jobs import Jobs
lazy from acemq.jobs.jobs import opened_store

log = logging.getLogger("acemq.audit")

RECORD_SECONDS = 3.0
"""Longest wait for the job store."""
MAX_TARGET_CHARS = 255
CORRECTION = "correct_message"
"""The action of a correction, which `explain` looks for."""


async def audit_act(
    actor: Actor, action: str, target: str, acted: Acted, *, detail: str = "", jobs: Jobs | None = None
) -> None:
    """Write an act that has ended to the logger `acemq.audit`, and with `jobs` as one `AuditRecord` to their store.

    The line is a warning if no store keeps the record, as Python drops lower levels by default. A store that fails
    raises nothing, as the act is done. A cancelled caller still waits for the record.
    `action` is a word of at most 40 characters, such as `replay`.
    """
    target = one_line(target)[:MAX_TARGET_CHARS]
    numbers = f"{acted.affected} affected, {sum(acted.skipped.values())} skipped"
    more = one_line(f"; {detail}") if detail else ""

    async def write() -> None:
        is_kept = jobs is not None and await _record(jobs, actor, action, target, acted, detail)
        level = logging.INFO if is_kept else logging.WARNING
        log.log(level, "%s (%s): %s %s: %s%s", one_line(actor.by), actor.via, action, target, numbers, more)

    await run_to_end(write())


async def _record(jobs: Jobs, actor: Actor, action: str, target: str, acted: Acted, detail: str) -> bool:
    try:
        async with asyncio.timeout(RECORD_SECONDS):
            store = await opened_store(jobs)
            await store.record_act(actor, action, target, acted, detail)
    except Exception as error:
        reason = one_line(without_secrets(text_of(error))) or f"no answer within {RECORD_SECONDS:g} s"
        log.error("%s %s is done, but may be missing in the audit of the job store: %s", action, target, reason)  # noqa: TRY400
        return False
    return True
