"""Dead letters: the faults of jobs and messages, the rows of one fault, and one message.

Views take turns: a message that one has fetched is hidden from the other. That wait is not the broker's.
"""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterator
from contextlib import nullcontext
from datetime import timedelta

from starlette.exceptions import HTTPException
from starlette.responses import Response

from acemq.deck import kept_looks
from acemq.deck.addresses import address
from acemq.deck.fields import FILTER_FIELDS, WrongField
from acemq.deck.readings import Snapshot
from acemq.deck.responses import redirect
from acemq.deck.visibility import check_search_of_contents
from acemq.deck.visit import PAGE_ROWS, Visit
from acemq.errors import AcemqError, ConfigurationError, PayloadStoreError
from acemq.jobs.values import Fault, Place
from acemq.ops.attention.entries import Entry
from acemq.ops.base.sources import SOURCE_LIMIT, SourceName, extra_seconds_of, read_each, reason_of
from acemq.ops.facts import message_facts
from acemq.ops.jobs.jobs import failed_steps_of
from acemq.ops.messages import dead_letters, filters
from acemq.ops.messages.bodies import MessageBody
from acemq.ops.messages.bulk_messages import MessageSelection
from acemq.ops.messages.dead_letters import QueueScan
from acemq.ops.messages.excerpts import MAX_BODY_BYTES
from acemq.ops.messages.looks import Extent
from acemq.patterns.replay import MessageFault

LIST_TIME = timedelta(seconds=4)
"""The list of all faults reads each queue for so long. The view of one queue reads all of it."""
FETCH_LIMIT = timedelta(seconds=16)
"""Time limit for reading messages and requeueing them."""
JOBS_GROUPED = 5_000
FAULTS_SHOWN = 20
_ABOUT_DEAD = ("dead letters", "dead jobs", "half done", "no answer", "unknown")


async def show(visit: Visit) -> Response:
    if visit.fields.only("fault", "reason"):
        async with asyncio.timeout(SOURCE_LIMIT.total_seconds()):
            return await _show_job_fault(visit)
    if source := visit.fields.text("source"):
        return await _show_source(visit, source)
    return await _show_faults(visit)


async def _show_faults(visit: Visit) -> Response:
    if not (visit.has("broker") or visit.has("job store")):
        raise HTTPException(404, "This Deck has no broker and no job store, which this address needs.")
    of_jobs = list[Fault]()
    depths = dict[str, int]()
    scans = dict[str, QueueScan]()
    notes = [note for name, note in visit.sources.unread if name == "job store"]
    silent = list[str]()
    uncounted = list[str]()
    elsewhere = list[Entry]()
    is_whole = not visit.sources.further_jobs

    async def read_jobs() -> None:
        of_jobs.extend(await visit.jobs.dead.faults(newest=JOBS_GROUPED))

    async def scan(source: str) -> None:
        try:
            scans[source] = await kept_looks.scan(visit, MessageSelection(source), LIST_TIME)
        except AcemqError as error:  # the other queues are still shown
            silent.append(f"broker, for {source}: {reason_of(error)}")

    async def read_messages() -> None:
        async with asyncio.TaskGroup() as scanning:  # waits until each has requeued what it has fetched
            for source in depths:
                scanning.create_task(scan(source))

    async def read_broker() -> None:
        nonlocal is_whole
        if not (visit.has("broker") or visit.sources.other_services):
            return
        found = await visit.snapshot()
        silent.extend(each.detail for each in found.silence_of("broker"))
        if (survey := found.overview.broker) is not None:
            is_whole &= survey.has_all_counts
            notes.extend(survey.notes)
            uncounted.extend(survey.unread)
            depths.update(kept_looks.depths_in(found))
        elsewhere.extend(_of_other_services(found, depths))
        if survey is not None:
            await read("broker", read_messages, FETCH_LIMIT)

    async def read(name: SourceName, reader: Callable[[], Awaitable[None]], limit: timedelta) -> None:
        if not visit.has(name):
            return
        async with visit.readings.turn("fetch") if name == "broker" and depths else nullcontext():
            (reading,) = await read_each(visit.sources, {name: reader}, limit)
        if reading.status.state == "no answer":
            silent.append(f"{name}: {reading.status.detail}")

    _refuse_refresh(visit)
    await asyncio.gather(read_broker(), read("job store", read_jobs, SOURCE_LIMIT))
    parts = [scans.get(source) or QueueScan(source, (), (), Extent(0, depth)) for source, depth in depths.items()]
    faults: list[MessageFault | Fault] = [*(fault for each in parts for fault in each.faults), *of_jobs]
    dead_jobs = sum(each.count for each in of_jobs)
    return visit.page(
        "dead.html",
        faults=visit.window(sorted(faults, key=lambda each: -each.count)),
        read_at=min((each.read_at for each in scans.values() if each.read_at), default=None),
        dead_jobs=dead_jobs,
        depths={each.source: each.extent.total for each in parts if each.extent.total},
        unread={each.source: each.extent for each in parts if each.extent.unread},
        needing_force={fault.source for each in parts if each.needs_force for fault in each.faults},
        uncounted=uncounted,
        is_whole=is_whole and not silent,
        elsewhere=elsewhere[:PAGE_ROWS],
        notes=notes,
        silent=silent,
        grouped=JOBS_GROUPED if dead_jobs >= JOBS_GROUPED else None,
    )


def _of_other_services(found: Snapshot, listed: Collection[str]) -> Iterator[Entry]:
    """Yield their entries about dead letters and dead jobs, or about a source that could have some."""
    for entry in found.overview.entries:
        is_about_dead = entry.source != "outbox" and entry.what in _ABOUT_DEAD
        if is_about_dead and entry.service != found.service and entry.subject not in listed:
            yield entry


async def _show_job_fault(visit: Visit) -> Response:
    jobs = visit.jobs
    fields = visit.fields.only(*FILTER_FIELDS)
    try:
        match = visit.job_filter()
    except WrongField as error:  # The form keeps the input.
        return visit.page("job_fault.html", 400, filter=fields, refusal=error.detail)
    page = await jobs.dead.page(match, visit.fields.cursor(), PAGE_ROWS)
    count = await jobs.read.count(Place.DEAD, match)
    failed_steps = await failed_steps_of(jobs, page.rows[-1]) if page.rows and match.fault else []
    return visit.page(
        "job_fault.html",
        filter=fields,
        refusal=None,
        page=page,
        count=count,
        faults=visit.window(await jobs.dead.faults(match, JOBS_GROUPED), "faults_from", FAULTS_SHOWN),
        grouped=JOBS_GROUPED if count.value > JOBS_GROUPED else None,
        failed_steps=failed_steps,
    )


async def _show_source(visit: Visit, source: str) -> Response:
    _check_fetch(visit, source)
    where = visit.fields.where()
    form = {"source": source, "where": where, "filter_fields": filters.FIELDS}
    try:
        selection = MessageSelection(source, where)
    except ConfigurationError as error:
        return visit.page("message_fault.html", 400, **form, refusal=reason_of(error))
    if any(map(filters.reads_contents, where)):
        check_search_of_contents(visit.operator)
    await check_answer(visit, source)
    async with visit.readings.turn("fetch"):
        found = await kept_looks.scan(visit, selection)
    return visit.page(
        "message_fault.html",
        **form,
        refusal=None,
        faults=visit.window(found.faults, "faults_from", FAULTS_SHOWN),
        messages=visit.window(found.messages),
        matches=found.matches,
        replayed=sum(each.replays > 0 for each in found.messages),
        extent=found.extent,
        read_at=found.read_at,
        needing_force={source} if found.needs_force else (),
        warning=dead_letters.force_warning(found.needs_force),
    )


async def show_message(visit: Visit, source: str, id: str) -> Response:
    _check_fetch(visit, source)
    await check_answer(visit, source)
    async with visit.readings.turn("fetch"):
        try:
            message = await dead_letters.find(await visit.mq(), source, id, known=kept_looks.known_depth(visit, source))
        except dead_letters.AmbiguousIdError:
            return redirect(visit.request, address("dead", source=source, where=f"id={id}"))
    refusal = await _why_not_correctable(visit, source, message) if visit.operator.may("purge") else None
    facts = [each for each in message_facts(message) if each[0] != "error"]  # `visible_to` does not know facts.
    warning = message.force_warning
    return visit.page("message.html", source=source, message=message, facts=facts, refusal=refusal, warning=warning)


async def _why_not_correctable(visit: Visit, source: str, message: dead_letters.DeadLetter) -> str | None:
    try:
        async with asyncio.timeout(SOURCE_LIMIT.total_seconds()):
            text = await MessageBody(await visit.mq(), source, message, visit.sources.program).as_json()
    except ConfigurationError as error:
        return str(error)
    except PayloadStoreError, TimeoutError:  # The store of a claim check may be back for the form.
        return None
    return "its body is too large for a form; use `acemq dlq correct`" if len(text) > MAX_BODY_BYTES else None


async def check_answer(visit: Visit, source: str) -> None:
    """Raise if the broker is silent, so that it does not get the time of a long queue."""
    try:
        async with asyncio.timeout(SOURCE_LIMIT.total_seconds()) as limit:
            extra = extra_seconds_of(mq := await visit.mq())
            limit.reschedule((limit.when() or 0) + extra)
            await mq.exists(source)
    except TimeoutError:
        advice = "Check that it runs and can be reached, for example with acemq doctor."
        raise HTTPException(503, f"The broker has not answered in time, so {source} was not read. {advice}") from None


def _check_fetch(visit: Visit, source: str) -> None:
    MessageSelection(source)  # This refuses a queue of live messages.
    _refuse_refresh(visit)


def _refuse_refresh(visit: Visit) -> None:
    if visit.is_refresh:
        raise HTTPException(400, "Messages are fetched only when an operator opens the view.")
