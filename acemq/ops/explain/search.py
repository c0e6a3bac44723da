"""Follows an id through the sources, in the order in which a message passes them: outbox, broker, claims and jobs.

Each stage ends in all services before the next one begins, because it looks for the ids that any of them has found.
"""

import asyncio
from collections.abc import Callable, Collection, Sequence
from datetime import UTC, datetime, timedelta
from functools import partial

from msgspec.structs import replace

from acemq.core.clock import Duration, check_duration
from acemq.core.topology.names import DEAD_LETTER_SUFFIXES
from acemq.errors import ConfigurationError
from acemq.jobs.stores.rules import storable
from acemq.jobs.values import Actor
from acemq.ops.base.sources import SOURCE_LIMIT, Coverage, SourceName, Sources, SourceStatus, read_each, read_outboxes
from acemq.ops.explain.answers import claim_keys_of, explanation_of
from acemq.ops.explain.broker import (
    HALTS_PLACE,
    records_of_halts,
    results_of_dead_letters,
    results_of_held_keys,
    results_of_processes,
)
from acemq.ops.explain.claims import FoundClaims, read_claims
from acemq.ops.explain.history import Explanation, Leads, SourceResult
from acemq.ops.explain.jobs import result_of_enqueued_jobs, result_of_job, result_of_related_jobs
from acemq.ops.explain.message_rows import MessageRow
from acemq.ops.explain.outbox import FoundCorrections, OutboxSearch, read_corrections, result_of_record
from acemq.ops.explain.outcomes import Evidence
from acemq.ops.explain.receivers import Receivers
from acemq.ops.explain.tree import without_bodies
from acemq.ops.processes.broker_survey import BrokerSurvey, read_broker, tells_of_silence
from acemq.ops.processes.control import Processes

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


class ServiceSearch:
    """Asks the sources of one service, and keeps what they have found.

    Each method is a stage of the search. A source that has not answered in `begin` is not asked again.
    """

    def __init__(self, sources: Sources, id: str, within: timedelta) -> None:
        self.sources = sources
        self._id = id
        self._within = within
        self.outboxes: list[OutboxSearch] = []
        self.claims = FoundClaims({}, (), SourceResult(source="outbox", looked=()))
        self.corrections = FoundCorrections()
        self.dead_letters: Coverage = "not read"
        self._answered: list[SourceStatus] = []
        self._survey: BrokerSurvey | None = None
        self._of_job: SourceResult | None = None
        self._older: list[SourceResult] = []
        """These come before the results of `outboxes`, so that the records of a key stay in their order."""
        self._later: list[SourceResult] = []

    @property
    def results(self) -> list[SourceResult]:
        found = [*self._older, *(each.result for each in self.outboxes), *self._later]
        for outbox in self.outboxes:
            found = [outbox.with_retired_records(each) for each in found]
        return found if (service := self.sources.service) is None else [_of_service(each, service) for each in found]

    @property
    def statuses(self) -> list[SourceStatus]:
        """How much of each source the search has seen so far."""
        cut = {each.source for each in self.results if each.unsearched}
        statuses = [each.in_part() if each.name in cut else each for each in self._answered]
        asked = {each.name for each in statuses}
        statuses += [SourceStatus(name, "not read") for name, _ in self.sources.unread if name not in asked]
        return [replace(each, service=self.sources.service) for each in statuses]

    @property
    def processes(self) -> Processes:
        return Processes() if self._survey is None else self._survey.processes

    @property
    def silent_partitions(self) -> tuple[str, ...]:
        return () if self._survey is None else self._survey.silent_partitions

    @property
    def has_job(self) -> bool:
        """Whether the id is that of a job."""
        return self._of_job is not None

    @property
    def has_all_records(self) -> bool:
        return all(each.state == "read" and each.is_whole for each in self.statuses if each.name == "outbox")

    @property
    def keep(self) -> timedelta | None:
        """The time for which all its outboxes keep a published record, if they tell it."""
        return min((keep for each in self.outboxes if (keep := each.keep) is not None), default=None)

    async def begin(self) -> None:
        """Ask each source for the id itself."""
        sources = self.sources
        id = self._id
        within = self._within
        outboxes, broker, job_store = await asyncio.gather(
            read_outboxes(sources, partial(result_of_record, id=id), within),
            read_broker(sources, within, waits_in_full=False),
            read_each(sources, {"job store": partial(result_of_job, sources.jobs, id)} if sources.jobs else {}, within),
        )
        self._answered += [reading.status for _, reading in outboxes]
        self._answered += [each.status for each in (broker, *job_store) if each is not None]
        self._older += [reading.value for _, reading in outboxes if reading.value is not None]
        self.outboxes += [OutboxSearch(each, id, within) for each, reading in outboxes if reading.value is not None]
        self._survey = None if broker is None else broker.value
        self._of_job = job_store[0].value if job_store else None

    async def find_enqueued_jobs(self) -> None:
        assert self.sources.jobs is not None
        assert self._of_job is not None
        self._older = [replace(each, gaps=()) for each in self._older]
        self._later += [self._of_job, await result_of_enqueued_jobs(self.sources.jobs, self._of_job, self._within)]

    async def search_broker(self, leads: Callable[[], Leads], receivers: Receivers, by: Actor | None) -> None:
        """`leads` returns what has been found so far, which each question adds to. `by`: see `results_of_processes`."""
        sources = self.sources
        survey = self._survey
        within = self._within
        if sources.broker is None and self.outboxes:
            self._note("broker", "No broker is named, so dead letters were not searched.")
        if sources.broker is not None and survey is not None:
            self._older += await records_of_halts(survey, sources, leads(), within)
            self._later += await results_of_held_keys(survey, sources, leads(), receivers, within)
            known = leads()
            self._later += await results_of_processes(survey, sources, known, within, by)
            letters = await results_of_dead_letters(await sources.broker(), survey, sources, known, receivers)
            self._later += letters
            self.dead_letters = "read in part" if any(each.unsearched for each in letters) else "read"

    async def read_claims(self, keys: Collection[str]) -> None:
        self.claims = await read_claims(self.sources, keys, self._within)
        self._later.append(self.claims.result)

    async def search_job_store(self, leads: Leads, rows: Sequence[MessageRow]) -> None:
        """`rows`: those of all services, as the audit of each may have a correction."""
        if (jobs := self.sources.jobs) is not None and SourceStatus("job store", "read") in self._answered:
            self._later.append(await result_of_related_jobs(jobs, leads, self._within))
            self.corrections = await read_corrections(jobs, rows, self._within)
            self._later.append(self.corrections.result)
        for name, note in self.sources.unread:
            self._note(name, note)

    def _note(self, source: SourceName, unsearched: str) -> None:
        self._later.append(SourceResult(source=source, looked=(), unsearched=(unsearched,)))


def _of_service(result: SourceResult, service: str) -> SourceResult:
    """Name the service in a result. The services share the processes and the names of queues."""

    def named(notes: tuple[str, ...]) -> tuple[str, ...]:
        return tuple(each if tells_of_silence(each) else f"Service {service}: {each}" for each in notes)

    def is_shared(place: str) -> bool:
        return place.endswith(DEAD_LETTER_SUFFIXES) or place.startswith(HALTS_PLACE)

    return replace(
        result,
        looked=tuple(each if is_shared(each) else f"{each} ({service})" for each in result.looked),
        unsearched=named(result.unsearched),
        missing=named(result.missing),
        rows=tuple(replace(each, service=service) for each in result.rows),
        branches=tuple(replace(each, part=replace(each.part, service=service)) for each in result.branches),
    )
