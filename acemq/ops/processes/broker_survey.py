"""The survey of a broker: the processes that answer, and the depths of all queues that any source names."""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Coroutine, Iterable
from contextlib import suppress
from datetime import datetime, timedelta
from math import inf
from typing import Any

import msgspec
from msgspec.structs import replace

from acemq._util.inspection import implements
from acemq.core.optional_parts import FindsUnread, KnowsBindings
from acemq.core.topology import SCHEDULE_QUEUE
from acemq.core.topology.names import DEAD_LETTER_SUFFIXES, dead_letter_queue_of, ordered_queue_of, parked_queue_of
from acemq.core.transport import QueueUnavailable, TimedOut, TransportError
from acemq.engine.connection import runtime_of
from acemq.engine.connection.health import count_unserved
from acemq.errors import AcemqError, AuthenticationError, ClosedError, ConnectionFailedError
from acemq.jobs.values.lag import LATE_AFTER
from acemq.mq import AceMQ
from acemq.ops.base.sources import Reading, Sources, SourceStatus, extra_seconds_of, read_each, reason_of
from acemq.ops.messages.queues import MAX_QUEUES, DepthReader, consumed_queues, queues_named, topic_readers
from acemq.ops.processes.control import ANSWER_WAIT, Processes, read_processes
from acemq.ops.processes.held_keys import HeldKeys, read_held_keys
from acemq.ops.processes.queue_activity import consumers_by_queue
from acemq.patterns.base.partition_keys import queues_of
from acemq.patterns.scheduler import has_control_queue

TIME_OVER_NOTE = "The time was over before all processes could answer, so a halt may be missing."
SILENCE_NOTE = "No process has answered, so lag and halts are unknown: each is down, busy or without control=."
_SILENT_PARTITIONS_NOTE = "No process has answered for these partitions, so each may be halted: "
_BLOCKED_NOTE = "Processes cannot be asked while the broker takes no publishes, so halts and pauses are unknown."
QUICK_ANSWER_WAIT = timedelta(milliseconds=300)
"""Shortest wait for processes while an operator waits for a page. An idle process answers within 250 ms."""
RECOUNT_SECONDS = 0.3
"""Shortest time between the two counts of a queue."""
_SHARE_FOR_PROCESSES = 0.7
"""Share of the broker's time in which processes may answer. The rest is for asking them, and for the second counts."""
_LEAST_SHARE = 1 / 3
"""Share of the time that processes get even if no consumer is missing."""
_MAX_ANSWER_WAITS = 3
"""Longest wait for a known listener, as a multiple of the usual one. It may have died."""
_LOCKED = 405
"""RabbitMQ's code for a queue that is private to another connection."""


class BrokerQueue(msgspec.Struct, frozen=True):
    """Numbers of one queue. `None`: the broker does not count, or the queue does not exist."""

    queue: str
    ready: int | None
    dead: int | None
    parked: int | None
    consumers: int | None
    held: int | None = None
    """Unacknowledged messages."""
    drains_in: timedelta | None = None
    """When the ready messages will be gone, at the pace between two counts. `None`: not counted twice, or never."""

    @property
    def failed(self) -> int:
        """The dead-lettered and parked messages, as far as they are counted."""
        return (self.dead or 0) + (self.parked or 0)


class BrokerSurvey(msgspec.Struct, frozen=True):
    at: datetime
    processes: Processes
    queues: tuple[BrokerQueue, ...]
    notes: tuple[str, ...]
    """Notes on the parts that the survey has left out."""
    unread: tuple[str, ...] = ()
    """Queues that were not counted: the time was over, the broker refused, or they were too many."""
    transport: str = ""
    overdue: int = 0
    """Delayed messages that wait for a scheduler, while none runs."""
    held: HeldKeys = HeldKeys()
    blocked: str | None = None
    """Why the broker takes no publishes, and so no question to the processes."""
    is_refused: bool = False
    """The question to the processes has failed, so their silence says nothing about them."""
    unserved_commands: tuple[tuple[str, str], ...] = ()
    """The queues of commands that the `App` sends and that no service has ever read, each with a sentence."""
    silent_partitions: tuple[str, ...] = ()
    """The partitions whose active consumer has not answered."""
    has_all_counts: bool = False
    """Whether the queues are known also while no process answers, and the broker has counted each of them."""


def tells_of_silence(note: str) -> bool:
    """Whether a note of a survey says only that processes have not answered."""
    return note.startswith((SILENCE_NOTE, _SILENT_PARTITIONS_NOTE))


async def read_broker(sources: Sources, within: timedelta, *, waits_in_full: bool) -> Reading[BrokerSurvey] | None:
    """Connecting and the survey each have `within`. The survey keeps its own limit, so what it has read is kept."""
    if sources.broker is None:
        return None
    (connected,) = await read_each(sources, {"broker": sources.broker}, within)
    if (mq := connected.value) is None:
        return Reading(connected.status)
    least = None if waits_in_full else within * _LEAST_SHARE
    try:
        survey = await survey_broker(mq, sources, wait=within * _SHARE_FOR_PROCESSES, least_wait=least, within=within)
    except Exception as error:  # Any error is reported, as it is for the other sources.
        reason = reason_of(error, within.total_seconds() + extra_seconds_of(mq))
        return Reading(SourceStatus("broker", "no answer", reason))
    held = await read_held_keys(sources.program, survey.processes, within)
    return Reading(connected.status, replace(survey, held=held))


async def survey_broker(
    mq: AceMQ,
    sources: Sources,
    *,
    wait: timedelta,
    least_wait: timedelta | None = None,
    within: timedelta | None = None,
) -> BrokerSurvey:
    """`wait`: the time that processes have to answer, if that is less than `_longest_wait`.

    RabbitMQ does not tell how many processes listen. There, the wait ends after `least_wait` if no consumer is missing.

    After `within`, and 7 s more on SQS, it returns what it has read. `TimeoutError`: that is nothing.
    The time begins anew when the processes are asked, as a database needs dozens of round trips up to then.
    """
    survey = _Survey(mq, sources, least_wait)
    longest = sources.answer_wait or _longest_wait(mq, least_wait)
    try:
        async with asyncio.timeout(None) as limit:

            def set_limit() -> None:
                if within is not None and not limit.expired():
                    limit.reschedule(asyncio.get_running_loop().time() + within.total_seconds() + extra_seconds_of(mq))

            set_limit()
            await survey.read(min(max(wait, timedelta.resolution), longest), set_limit)
    except TimeoutError:
        if not survey.has_answer and mq.state.blocked is None:
            raise
    return survey.result()


def _longest_wait(mq: AceMQ, least_wait: timedelta | None) -> timedelta:
    """A database that is polled can use up half of the usual wait before a process sees the request.

    So a long limit extends the wait where the broker knows its listeners, as the last answer ends it there.
    """
    if least_wait is None or not implements(runtime_of(mq).transport, KnowsBindings):
        return ANSWER_WAIT
    return min(max(least_wait, ANSWER_WAIT), ANSWER_WAIT * _MAX_ANSWER_WAITS)


def ordered_queues(survey: BrokerSurvey, sources: Sources) -> dict[str, tuple[str, ...]]:
    """Return the partitions of each ordered queue. Those of the `App` are known while no process runs."""
    declared = defaultdict[str, list[str]](list)
    for queue in dict.fromkeys((*(each.queue for each in survey.queues), *survey.unread)):
        if sources.program is not None and (name := ordered_queue_of(queue)) and name in sources.program.ordered_names:
            declared[name].append(queue)
    reported = {each.name: each.queues for answer in survey.processes.answers for each in answer.ordered}
    return {name: tuple(queues) for name, queues in declared.items()} | reported


def dead_letter_depths(survey: BrokerSurvey, sources: Sources) -> dict[str, int | None]:
    """Return the queues in which failed messages may lie, with their depths. Those of `unread` queues are left out.

    `None`: the survey has not asked whether it exists, because it is shared or its own queue is gone.
    """
    declared = () if sources.topology is None else (each.name for each in sources.topology.queues)
    names = [name for name in declared if name.endswith(DEAD_LETTER_SUFFIXES)]
    for queue in (*consumed_queues(sources.topology), *sources.queues, *survey.processes.queues):
        if queue not in survey.unread:
            names += (dead_letter_queue_of(queue), parked_queue_of(queue))
    asked = dict[str, int | None]()
    for each in survey.queues:
        if each.ready is not None:
            asked |= {dead_letter_queue_of(each.queue): each.dead, parked_queue_of(each.queue): each.parked}
    existing = {name: depth for name, depth in asked.items() if depth is not None}
    return {**existing, **{name: None for name in names if name not in asked}}


class _Survey:
    def __init__(self, mq: AceMQ, sources: Sources, least_wait: timedelta | None) -> None:
        self._names_queues = sources.names_queues
        self._expected_answers = sources.expected_answers
        self._least_wait = least_wait if self._expected_answers is None else QUICK_ANSWER_WAIT
        self._partitions = _answering_partitions(sources, mq.capabilities.transport)
        self._mq = mq
        self._depths = DepthReader(mq)
        self._loop = asyncio.get_running_loop()
        self._named = list(dict.fromkeys((*consumed_queues(sources.topology), *sources.queues)))
        self._readers = topic_readers(sources.topology)
        self._processes = Processes()
        self._note: str | None = TIME_OVER_NOTE
        self._names: dict[str, None] = {}
        self._queues: dict[str, BrokerQueue] = {}
        self._counted_at: dict[str, float] = {}
        self._missing: set[str] = set()
        self._unread: set[str] = set()
        self._tasks: list[asyncio.Task[None]] = []
        self._overdue = 0
        self._commands = _commands_sent_by(sources)
        self._unserved_commands: dict[str, str] = {}
        self._is_refused = False
        self.has_answer = False

    async def read(self, wait: timedelta, on_asked: Callable[[], None]) -> None:
        try:
            self._start(self._ask_processes(wait, on_asked))
            self._add(self._named)
            if has_control_queue(runtime_of(self._mq).transport):
                self._start(self._count_overdue())
            if implements(transport := runtime_of(self._mq).transport, FindsUnread):
                for name in self._commands:
                    self._start(self._look_for_reader(transport, name))
            await self._finish()
            consumed = consumers_by_queue(self._processes)
            for each in self._queues.values():
                if each.ready and each.queue not in consumed:
                    self._start(self._count_again(each))
            await self._finish()
        finally:
            for task in self._tasks:
                task.cancel()
            await asyncio.gather(*self._tasks, return_exceptions=True)

    def result(self) -> BrokerSurvey:
        blocked = self._mq.state.blocked
        note = _BLOCKED_NOTE if blocked is not None and not self._processes.answers else self._note
        notes = [note] if note else []
        silent = self._silent_partitions()
        if silent and self._processes.answers:
            notes.append(f"{_SILENT_PARTITIONS_NOTE}{', '.join(silent)}.")
        if missing := [name for name in self._named if name in self._missing]:
            notes.append(f"These queues are missing, or closed to this user: {', '.join(missing)}.")
        if not self._names:
            notes.append("No queue of the broker is known, as no app, topology or process names one.")
        queues = tuple(self._queues[name] for name in self._names if name in self._queues)
        unread = tuple(name for name in self._names if name in self._unread)
        now = runtime_of(self._mq).clock.now()
        transport = self._mq.capabilities.transport
        survey = BrokerSurvey(now, self._processes, queues, tuple(notes), unread, transport, self._overdue)
        commands = tuple(sorted(each for each in self._unserved_commands.items() if each[0] not in self._names))
        is_counted = not (unread or missing) and all(each.ready is not None for each in queues)
        return replace(
            survey,
            blocked=blocked,
            is_refused=self._is_refused,
            unserved_commands=commands,
            silent_partitions=silent,
            has_all_counts=self._names_queues and is_counted,
        )

    def _start(self, work: Coroutine[Any, Any, None]) -> None:
        self._tasks.append(asyncio.create_task(work))

    async def _finish(self) -> None:
        """Wait for all tasks, also for those that start meanwhile."""
        while not all(task.done() for task in self._tasks):
            await asyncio.gather(*self._tasks)

    async def _ask_processes(self, wait: timedelta, on_asked: Callable[[], None]) -> None:
        least = self._least_wait
        asked_at = inf

        def is_enough(processes: Processes) -> bool:
            nonlocal asked_at
            self._take(processes)
            if asked_at == inf:
                asked_at = self._loop.time()
                on_asked()
            return least is not None and self._loop.time() - asked_at >= least.total_seconds() and self._has_all()

        try:
            self._take(await read_processes(self._mq, wait=wait, until=is_enough, deletes_later=True))
        except AcemqError as error:  # The user may lack the right to declare a queue, for example.
            if _is_lost(error):
                raise
            self._is_refused = True
            self._note = f"Processes cannot be asked, so halts and pauses are unknown: {reason_of(error)}"
        else:
            self._note = None if self._processes.answers else SILENCE_NOTE

    def _take(self, processes: Processes) -> None:
        self._processes = processes
        self.has_answer = True
        self._add(processes.queues)

    def _silent_partitions(self) -> tuple[str, ...]:
        has_answered = dict.fromkeys(self._partitions, False)
        has_answered |= {each.queue: each.process is not None for each in self._processes.partitions}
        return tuple(queue for queue, is_known in has_answered.items() if not is_known)

    def _has_all(self) -> bool:
        """Whether each consumer that the broker counts has answered, and nothing waits for another.

        A page waits only for the processes that it expects, as it would otherwise be slow beside each foreign consumer.
        """
        processes = self._processes
        if self._silent_partitions():
            return False
        if self._expected_answers is not None:
            return len(processes.answers) >= self._expected_answers
        consumers = consumers_by_queue(self._processes)

        def is_explained(queue: BrokerQueue) -> bool:
            answering = sum(each.state != "paused" for each in consumers.get(queue.queue, ()))
            return queue.consumers is not None and answering >= max(queue.consumers, bool(queue.ready))

        return (
            bool(processes.answers and self._queues and not self._unread)
            and all(each.health is not None for each in processes.answers)
            and all(map(is_explained, self._queues.values()))
        )

    def _add(self, names: Iterable[str]) -> None:
        for name in names:
            if name not in self._names:
                self._names[name] = None
                self._unread.add(name)
                if len(self._names) <= MAX_QUEUES:
                    self._start(self._count(name))

    async def _count(self, name: str) -> None:
        """A queue stays unread until its `.dlq` and `.parked` are counted, too."""
        try:
            if self._mq.capabilities.depth == "none":
                self._queues[name] = BrokerQueue(name, None, None, None, None)
            elif (depth := await self._depths.of(name)) is None:
                self._missing.add(name)
            else:
                self._counted_at[name] = self._loop.time()
                self.has_answer = True
                found = self._queues[name] = BrokerQueue(name, depth.ready, None, None, depth.consumers, depth.held)
                if name in self._readers:
                    self._add(await queues_named(self._mq, self._readers[name]))
                dead, parked = await self._depths.beside(name, depth)
                self._queues[name] = replace(found, dead=dead, parked=parked)
        except AcemqError as error:
            if _is_lost(error) and not isinstance(error.__cause__, QueueUnavailable | TimedOut):
                raise
            if not any(isinstance(each, TransportError) and each.code == _LOCKED for each in (error, error.__cause__)):
                return
            self._missing.add(name)
        self._unread.remove(name)

    async def _count_overdue(self) -> None:
        with suppress(AcemqError):  # The user may lack the right. The other counts report a broker that is away.
            self._overdue = count_unserved(await self._depths.of_optional(SCHEDULE_QUEUE))

    async def _look_for_reader(self, transport: FindsUnread, command: str) -> None:
        """The backlog of another service is not the sender's concern, so the queue of a command is not counted."""
        with suppress(AcemqError):  # The user may lack the right to see that group.
            if (text := await transport.why_unread(command)) is not None:
                self._unserved_commands[command] = text  # It stays if the next question fails.
                if await transport.has_other_reader(command):
                    del self._unserved_commands[command]

    async def _count_again(self, first: BrokerQueue) -> None:
        """Tells a queue that nothing serves from one whose consumers do not answer.

        On SQS, processes do not answer by default. So a consumed queue has some seconds to show a falling count.
        """
        name = first.queue
        at = self._counted_at[first.queue]
        peak = first.ready or 0
        await asyncio.sleep(at + RECOUNT_SECONDS - self._loop.time())
        end = self._loop.time() + extra_seconds_of(self._mq) - 2
        with suppress(AcemqError):  # the last count stands
            while (depth := await self._depths.of(name)) is not None:
                now = self._loop.time()
                fallen = peak - depth.ready
                drains_in = timedelta(seconds=depth.ready * (now - at) / fallen) if fallen > 0 else None
                self._queues[name] = replace(
                    first, ready=depth.ready, consumers=depth.consumers, held=depth.held, drains_in=drains_in
                )
                if now > end or not (first.held or depth.held) or (drains_in is not None and drains_in <= LATE_AFTER):
                    return
                if fallen < 0:
                    at = now
                    peak = depth.ready
                await asyncio.sleep(1)


def _answering_partitions(sources: Sources, transport: str) -> list[str]:
    """Return the partitions of the `App`, if its processes answer while they live."""
    if (program := sources.program) is None or not program.answers_on(transport):
        return []
    return [queue for each in program.handlers if each.partitions for queue in queues_of(each.source, each.partitions)]


def _commands_sent_by(sources: Sources) -> set[str]:
    """Only the outputs of a bus have types, and those of its events have a route."""
    parts = () if sources.program is None else sources.program.parts
    return {each.target for part in parts for each in part.outputs() if each.types and each.route is None}


def _is_lost(error: AcemqError) -> bool:
    """Whether it concerns the whole broker."""
    return isinstance(error, ConnectionFailedError | ClosedError) and not isinstance(error, AuthenticationError)
