"""Follows an id through the sources, in the order in which a message passes them: outbox, broker, claims and jobs.

Each stage ends in all services before the next one begins, because it looks for the ids that any of them has found.
"""

import asyncio
from collections.abc import Sequence
from datetime import UTC, datetime

from msgspec.structs import replace

from acemq.core.clock import Duration, check_duration
from acemq.errors import ConfigurationError
from acemq.jobs.stores.rules import storable
from acemq.jobs.values import Actor
from acemq.ops.base.sources import SOURCE_LIMIT, Coverage, Sources
from acemq.ops.explain.answers import claim_keys_of, explanation_of
from acemq.ops.explain.history import Explanation, Leads
from acemq.ops.explain.message_rows import MessageRow
from acemq.ops.explain.outcomes import Evidence
from acemq.ops.explain.receivers import Receivers
from acemq.ops.explain.service_search import ServiceSearch
from acemq.ops.explain.tree import without_bodies

MAX_ID_CHARACTERS = 1_000
_UNNAMED = Actor(by="unknown")


async def explain(
    sources: Sources, id: str, *, within: Duration = SOURCE_LIMIT, bodies: bool = True, by: Actor = _UNNAMED
) -> Explanation:
    """Look for a whole id, correlation id or key, also in `other_services`. `within` limits each question to a source.

    Unless a job has this id, the dead-letter and parked queues are read to their ends, however long that takes.
    `bodies=False`: the tree has no payloads. A process logs `by` when it shows the body of a halt.
    """
    if not id.strip() or len(id) > MAX_ID_CHARACTERS or storable(id) != id:
        raise ConfigurationError(f"the id must be a text of 1 to {MAX_ID_CHARACTERS:,} characters; give a whole id")
    limit = check_duration("within", within)
    found = await _search([ServiceSearch(each, id, limit) for each in sources.services], id, by if bodies else None)
    return found if bodies else replace(found, parts=without_bodies(found.parts))


async def _search(services: Sequence[ServiceSearch], id: str, by: Actor | None) -> Explanation:
    await asyncio.gather(*(each.begin() for each in services))
    receivers = Receivers([each.sources for each in services], [each.processes for each in services])
    if with_job := [each for each in services if each.has_job]:
        # The broker may count each fetch as a delivery, so none is made in vain.
        await asyncio.gather(*(each.find_enqueued_jobs() for each in with_job))
    else:
        await _follow_messages(services, id, receivers, by)
    evidence = Evidence(
        receivers,
        claims={key: claim for each in services for key, claim in each.claims.by_key.items()},
        read_inboxes=[inbox for each in services for inbox in each.claims.read],
        halts=[halt for each in services for halt in each.processes.halts],
        silent_partitions={queue for each in services for queue in each.silent_partitions},
        keeps={each.sources.service: keep for each in services if (keep := each.keep) is not None},
        now=datetime.now(UTC),
        is_complete=all(each.has_all_records for each in services),
        dead_letters=_coverage_of_dead_letters(services),
        corrections=[act for each in services for act in each.corrections.acts],
    )
    results = [result for each in services for result in each.results]
    return explanation_of(id, results, {each.sources.service: each.statuses for each in services}, evidence)


async def _follow_messages(services: Sequence[ServiceSearch], id: str, receivers: Receivers, by: Actor | None) -> None:
    await _follow_records(services, id)
    for each in services:  # Two readers of one dead-letter queue would hide its messages from each other.
        await each.search_broker(lambda: _leads(id, services), receivers, by)
    keys = claim_keys_of(id, _rows(services), receivers)
    await asyncio.gather(*(each.read_claims(keys) for each in services))
    # A handler's sends and jobs commit with its claim. Reading them after it keeps the tree from ending too early.
    if any(each.claims.by_key for each in services):
        await asyncio.gather(*(outbox.catch_up() for each in services for outbox in each.outboxes))
    leads = _leads(id, services)
    await asyncio.gather(*(each.search_job_store(leads, _rows(services)) for each in services))
    await asyncio.gather(*(outbox.find_retired() for each in services for outbox in each.outboxes))


async def _follow_records(services: Sequence[ServiceSearch], id: str) -> None:
    """The effects of a record may lie in another outbox, and theirs in the first one again."""
    outboxes = [outbox for each in services for outbox in each.outboxes]
    await asyncio.gather(*(each.run() for each in outboxes))
    followed = {id}
    while ids := {each.id for each in _rows(services)} - followed:
        followed |= ids
        await asyncio.gather(*(each.follow(ids) for each in outboxes))


def _coverage_of_dead_letters(services: Sequence[ServiceSearch]) -> Coverage:
    found = [each.dead_letters for each in services if each.sources.broker is not None]
    if all(each == "not read" for each in found):
        return "not read"
    return "read" if all(each == "read" for each in found) else "read in part"


def _rows(services: Sequence[ServiceSearch]) -> list[MessageRow]:
    return [row for each in services for result in each.results for row in result.rows]


def _leads(text: str, services: Sequence[ServiceSearch]) -> Leads:
    rows = _rows(services)
    ids = frozenset({text, *(each.id for each in rows)})
    correlations = ids.union(each.correlation_id for each in rows)
    queues = frozenset(each.queue for each in rows if each.is_published and not each.exchange)
    times = [each.written_at or each.first_seen for each in rows]
    began_at = min(filter(None, times), default=None) if any(each.id == text for each in rows) else None
    return Leads(text, ids, correlations, queues, began_at)
