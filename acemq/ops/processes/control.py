"""Asks running processes for their consumers and halted partitions, and has them pause, resume or skip.

A process answers if `control=` is on. RabbitMQ and SQS cannot tell how many there are, so each call waits for answers.
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from secrets import token_hex

import msgspec
from msgspec.structs import replace

from acemq._util.aio import run_to_end
from acemq._util.checks import check_range
from acemq._util.inspection import implements
from acemq.control import messages
from acemq.control.messages import (
    Act,
    ActAnswer,
    HaltStatus,
    HeldKeyStatus,
    Outcome,
    Process,
    ProcessStatus,
    Request,
    plain,
)
from acemq.core.clock import Duration, check_duration
from acemq.core.optional_parts import KnowsBindings
from acemq.core.topology import check_name
from acemq.core.transport import ApplyMode, Delivery, Nacked, Published, Settlement, Transport, Verb
from acemq.engine.connection import Connection, runtime_of
from acemq.engine.publishing.public_errors import publish_error
from acemq.errors import AcemqError
from acemq.jobs.values import Acted, Actor
from acemq.ops.base.audit import audit_act
from acemq.patterns.ordered.samples import PartitionLoad
from acemq.stores import check_offset
lazy from acemq.jobs import Jobs

ANSWER_WAIT = timedelta(seconds=2)
NO_ANSWER_TEXT = (
    'no process has answered. An App that consumes answers unless it has control="off", the default on SQS; '
    'connect() needs control="resume" or control="all". Check that the process runs, on this broker'
)
MAX_ANSWERS_PER_PULL = 100
LAST_PULL_SECONDS = 0.5
SHORT_PULL_SECONDS = 0.05
"""Time between two checks of `until`, where nothing else ends the wait early."""
LAST_POLLS_SECONDS = 2
"""On a broker that counts late, such as SQS, a poll lasts whole seconds, and another one follows it."""
MAX_DELETE_SECONDS = 1.0
LATER_SECONDS = 0.5
"""A command closes its connection meanwhile, which also deletes the queue. A database would do the work twice."""


class PartitionStatus(msgspec.Struct, frozen=True, kw_only=True):
    """One partition of an ordered queue, as its active consumer reports it."""

    name: str
    partition: int
    queue: str
    state: str
    """`halted`, the state of its consumer, or `unknown` if none of the processes that have answered is active."""
    process: Process | None = None
    halt: HaltStatus | None = None
    lag: float | None = None
    """Seconds for which its oldest message has waited."""
    load: PartitionLoad | None = None
    held_keys: tuple[HeldKeyStatus, ...] = ()


class Processes(msgspec.Struct, frozen=True):
    """The processes that have answered, in the order of their names."""

    answers: tuple[ProcessStatus, ...] = ()

    @property
    def halts(self) -> list[HaltStatus]:
        return [halt for each in self.answers for halt in each.halts]

    @property
    def room_waits(self) -> list[HaltStatus]:
        return [wait for each in self.answers for wait in each.room_waits]

    @property
    def held_keys(self) -> list[HeldKeyStatus]:
        """The held keys, the oldest first. On SQS, several processes report the same ones."""
        found = {(key.name, key.message_id, key.since): key for each in self.answers for key in each.held_keys}
        return sorted(found.values(), key=lambda each: each.since)

    @property
    def queues(self) -> list[str]:
        """Names of the queues that they consume, with their priority lanes."""
        return sorted({name for each in self.answers for one in each.consumers for name in (one.queue, *one.lanes)})

    @property
    def partitions(self) -> list[PartitionStatus]:
        """All partitions of their ordered queues, by name and number."""
        found: dict[tuple[str, int], PartitionStatus] = {}
        for answer in self.answers:
            for each in _partitions_of(answer):
                known = found.setdefault((each.name, each.partition), each)
                if known.process is None or each.halt is not None:
                    found[each.name, each.partition] = each
        return [found[key] for key in sorted(found)]


def _partitions_of(answer: ProcessStatus) -> list[PartitionStatus]:
    consumers = {each.queue: each for each in answer.consumers}
    halts = {(each.name, each.partition): each for each in answer.halts}
    found: list[PartitionStatus] = []
    for ordered in answer.ordered:
        for number, queue in enumerate(ordered.queues):
            process = answer.process if number in ordered.owned else None
            halt = halts.get((ordered.name, number))
            active = consumers.get(queue) if process else None
            if halt:
                state = "halted"
            elif active:
                state = active.state
            else:
                state = "unknown"
            found.append(
                PartitionStatus(
                    name=ordered.name,
                    partition=number,
                    queue=queue,
                    state=state,
                    process=process,
                    halt=halt,
                    lag=active.lag if active else None,
                    load=active.load if active else None,
                    held_keys=tuple(
                        each for each in answer.held_keys if (each.name, each.partition) == (ordered.name, number)
                    ),
                )
            )
    return found


class ControlResult(msgspec.Struct, frozen=True):
    """The answers to an act. Without any, a process may still have done it, and then has a line in its log."""

    answers: tuple[ActAnswer, ...] = ()

    def having(self, *outcomes: Outcome) -> list[ActAnswer]:
        return [each for each in self.answers if each.outcome in outcomes]

    @property
    def affected(self) -> int:
        """Number of consumers or messages."""
        return sum(each.affected for each in self.answers)

    @property
    def skipped(self) -> dict[str, int]:
        """Processes that have the consumers or the halt and have not done it, by `refused`, `failed` or `begun`."""
        return dict(Counter[str](each.outcome for each in self.having("refused", "failed", "begun")))


async def read_processes(
    mq: Connection,
    *,
    wait: Duration = ANSWER_WAIT,
    until: Callable[[Processes], object] | None = None,
    deletes_later: bool = False,
) -> Processes:
    """Return the status of each process that answers within `wait`. `until`: return as soon as this is true.

    Where the broker knows how many processes listen, it returns when all have answered. `deletes_later`: it does
    not wait until its queue for the answers is deleted.
    """
    answers: dict[str, ProcessStatus] = {}

    def so_far() -> Processes:
        return Processes(_in_order(answers))

    def is_enough() -> object:
        has_all = _are_all_listeners(mq, len(answers)) and all(each.health is not None for each in answers.values())
        return (until is not None and until(so_far())) or has_all

    await _ask(mq, Request(token_hex(16), action="status"), ProcessStatus, answers, wait, is_enough, deletes_later)
    return so_far()


async def pause_consumers(
    mq: Connection, queue: str, *, by: Actor, jobs: Jobs | None = None, wait: Duration = ANSWER_WAIT
) -> ControlResult:
    """Pause the consumers of a queue or an ordered queue. A process that starts later is not paused.

    Here and below, `jobs` keeps the audit record.
    """
    return await _act(mq, _request("pause_consumers", queue, by), by, jobs, wait)


async def resume_consumers(
    mq: Connection, queue: str, *, by: Actor, jobs: Jobs | None = None, wait: Duration = ANSWER_WAIT
) -> ControlResult:
    """End the pause of the consumers of a queue or an ordered queue. A halted partition stays halted."""
    return await _act(mq, _request("resume_consumers", queue, by), by, jobs, wait)


async def resume_partition(
    mq: Connection,
    name: str,
    partition: int,
    message_id: str,
    *,
    force: bool = False,
    by: Actor,
    jobs: Jobs | None = None,
    wait: Duration = ANSWER_WAIT,
) -> ControlResult:
    """Try the message again, if it halts the partition or holds a key there. `force`: see `OrderedQueue.resume`."""
    request = replace(_request("resume_partition", name, by, partition, message_id), force=force)
    return await _act(mq, request, by, jobs, wait)


async def skip_message(
    mq: Connection,
    name: str,
    partition: int,
    message_id: str,
    *,
    since: datetime | None = None,
    by: Actor,
    jobs: Jobs | None = None,
    wait: Duration = ANSWER_WAIT,
) -> ControlResult:
    """Dead-letter or park the message, if it holds up the partition or a key. So a repeat skips no second one.

    `since`: that of the halt. With it, this also holds if the next message has the same id.
    """
    return await _act(mq, _request("skip_message", name, by, partition, message_id, since), by, jobs, wait)


async def show_message(
    mq: Connection, name: str, partition: int, message_id: str, *, by: Actor, wait: Duration = ANSWER_WAIT
) -> ActAnswer | None:
    """Return the answer with the body of the message that holds up a partition. It needs `control="all"` there."""
    answers: dict[str, ActAnswer] = {}

    def shown() -> ActAnswer | None:
        return next((each for each in answers.values() if each.outcome == "done"), None)

    request = _request("show_message", name, by, partition, message_id)
    await _ask(mq, request, ActAnswer, answers, wait, lambda: shown() or _are_all_listeners(mq, len(answers)))
    return shown()


async def resume_reader(
    mq: Connection, stream: str, offset: int, *, by: Actor, jobs: Jobs | None = None, wait: Duration = ANSWER_WAIT
) -> ControlResult:
    """Try the entry again, in each reader of the stream that has stopped at it."""
    return await _act(mq, replace(_request("resume_reader", stream, by), offset=check_offset(offset)), by, jobs, wait)


async def skip_entry(
    mq: Connection, stream: str, offset: int, *, by: Actor, jobs: Jobs | None = None, wait: Duration = ANSWER_WAIT
) -> ControlResult:
    """Pass the entry, in each reader of the stream that has stopped at it. So a repeated call skips no second entry."""
    return await _act(mq, replace(_request("skip_entry", stream, by), offset=check_offset(offset)), by, jobs, wait)


def _request(
    action: Act,
    target: str,
    by: Actor,
    partition: int | None = None,
    message_id: str | None = None,
    since: datetime | None = None,
) -> Request:
    if partition is not None:
        check_range("partition", partition, 0, 1_000_000)
    return Request(
        token_hex(16),
        action=action,
        by=plain(by.by)[:128],
        target=check_name("queue", target),
        partition=partition,
        message_id=message_id and plain(message_id),
        since=since,
    )


async def _act(mq: Connection, request: Request, by: Actor, jobs: Jobs | None, wait: Duration) -> ControlResult:
    answers: dict[str, ActAnswer] = {}

    def is_enough() -> bool:
        return _are_all_listeners(mq, len(answers)) and all(each.outcome != "begun" for each in answers.values())

    try:
        await _ask(mq, request, ActAnswer, answers, wait, is_enough)
    finally:  # This also runs if the caller is interrupted, or loses its connection while it waits.
        result = ControlResult(_in_order(answers))
        if acting := result.having("done", "begun"):
            sample = tuple(str(each) for each in (request.message_id, request.offset) if each is not None)
            acted = Acted(affected=result.affected, skipped=result.skipped, sample=sample)
            detail = plain(", ".join(f"{each.outcome} by {each.process}" for each in acting))
            detail = f"with force, {detail}" if request.force else detail
            await audit_act(by, request.action, request.subject, acted, detail=detail, jobs=jobs)
    return result


def _are_all_listeners(mq: Connection, processes: int) -> bool:
    """Return whether the broker knows that no more than this number of processes have got the request."""
    transport = runtime_of(mq).transport
    if not implements(transport, KnowsBindings):
        return False
    return 0 < transport.count_bound(messages.EXCHANGE, messages.REQUEST_KEY) <= processes


async def _ask[A: (ActAnswer, ProcessStatus)](
    mq: Connection,
    request: Request,
    kind: type[A],
    answers: dict[str, A],
    wait: Duration,
    is_enough: Callable[[], object],
    deletes_later: bool = False,
) -> None:
    """Publish a request, and put the last answer of each process into `answers`."""
    wait = check_duration("wait", wait)
    runtime = runtime_of(mq)
    loop = asyncio.get_running_loop()
    transport = runtime.transport
    queue = messages.answer_queue_of(request)
    if not await mq.exists(messages.EXCHANGE, "exchange"):
        return  # no process has ever listened
    try:
        await runtime.ask(transport.apply(messages.answer_queue(request, transport.capabilities), ApplyMode.CREATE))
        # It expires, so that a process that was away does not act after the operator has left.
        message = messages.outgoing(messages.REQUEST_KEY, request, transport.capabilities, wait)
        (result,) = await runtime.ask(transport.publish([message], within=runtime.producer.timeout))
        if result.outcome is Published.UNROUTABLE:
            return
        # RabbitMQ 4.2 confirms nothing while one of the bound queues is on a node that is down. The others have it.
        if result.outcome is not Published.ROUTED and not isinstance(result.error, Nacked):
            raise publish_error(result, message)
        end = loop.time() + wait.total_seconds()
        while (left := end - loop.time()) > 0 and not is_enough():
            is_polled = not implements(transport, KnowsBindings) and transport.capabilities.depth != "approximate"
            pulled = await runtime.ask(_pull(transport, queue, min(left, SHORT_PULL_SECONDS) if is_polled else left))
            for delivery in pulled:
                with suppress(ValueError):  # any client can publish here
                    answer = messages.decode(delivery.body, kind)
                    answers[answer.process.id] = answer
            await transport.settle([Settlement(each, Verb.ACCEPT) for each in pulled])
    finally:
        if deletes_later and transport.capabilities.depth != "approximate":
            runtime.run_background(_delete(transport, queue, LATER_SECONDS), "deletes a queue of answers")
        else:
            await run_to_end(_delete(transport, queue))


async def _pull(transport: Transport, queue: str, seconds: float) -> Sequence[Delivery]:
    extra = LAST_POLLS_SECONDS if transport.capabilities.depth == "approximate" else 0
    with suppress(TimeoutError):  # in memory, the wait is measured by a clock that may stand still
        async with asyncio.timeout(seconds + LAST_PULL_SECONDS + extra):
            return await transport.pull(queue, most=MAX_ANSWERS_PER_PULL, wait=timedelta(seconds=seconds))
    return ()


async def _delete(transport: Transport, queue: str, after: float = 0) -> None:
    await asyncio.sleep(after)
    with suppress(AcemqError, TimeoutError):  # then it ends with the connection
        async with asyncio.timeout(MAX_DELETE_SECONDS):
            await transport.delete(queue)


def _in_order[A: (ActAnswer, ProcessStatus)](answers: dict[str, A]) -> tuple[A, ...]:
    return tuple(sorted(answers.values(), key=lambda each: (str(each.process), each.process.id)))
