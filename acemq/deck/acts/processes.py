"""Acts that running processes carry out: on their consumers, halted partitions and stopped readers."""

from collections.abc import Awaitable, Callable
from functools import partial
from urllib.parse import unquote

from starlette.exceptions import HTTPException
from starlette.responses import Response

from acemq.control.messages import HaltStatus, HeldKeyStatus
from acemq.deck.acts.single import ActForm, SingleAct, check_words
from acemq.deck.addresses import address, packed
from acemq.deck.formats import cut
from acemq.deck.stopped_bodies import bodies_of
from acemq.deck.visit import Visit
from acemq.ops.processes import control
from acemq.ops.processes.control import NO_ANSWER_TEXT, ControlResult

SKIP_WORDS = "skip 1"
FORCE_WORDS = "force"
_NOT_CONSUMED = "No process that has answered consumes this queue. Nothing was changed."
_NOT_HERE = "No process that has answered {}. It may have gone on, or its worker is stopped. Nothing was changed."
_NOT_HALTED = _NOT_HERE.format("has a partition that is halted at this message")
_NOT_HELD = _NOT_HERE.format("holds a key at this message")
_NOT_STOPPED_HERE = _NOT_HERE.format("has a partition or key that waits at this message")
_NOT_STOPPED = _NOT_HERE.format("has a reader that is stopped at this offset")
MAX_OFFSET = 2**63 - 2


async def _pause(visit: Visit) -> Response:
    done = "The consumers are paused in {}. A process that starts later is not paused."
    return await _send(visit, control.pause_consumers, done, _NOT_CONSUMED)


async def _resume(visit: Visit) -> Response:
    return await _send(visit, control.resume_consumers, "The consumers are resumed in {}.", _NOT_CONSUMED)


async def _resume_partition(visit: Visit) -> Response:
    partition, id = _halt_named(visit)
    done = "The partition is resumed in {}. If the message fails again, it halts again."
    return await _send(visit, partial(control.resume_partition, partition=partition, message_id=id), done, _NOT_HALTED)


async def _resume_key(visit: Visit) -> Response:
    partition, id = _halt_named(visit)
    done = "The key is resumed in {}. If the message fails again, it stays held."
    return await _send(visit, partial(control.resume_partition, partition=partition, message_id=id), done, _NOT_HELD)


async def _force_form(visit: Visit) -> ActForm:
    stop = await _stop_named(visit)
    if isinstance(stop, HeldKeyStatus):
        place = "an unnamed key" if stop.key is None else f"key {cut(stop.key)}"
    else:
        place = f"partition {stop.partition}"
    return ActForm(
        heading=f"Force the backlog of {stop.name}, {place}",
        lead=f"Message {cut(stop.message_id)} waits: {cut(stop.error)}. "
        "It and the messages behind it run in their order, until they have caught up.",
        button="Force",
        to=address("acts", "force-backlog", queue=stop.name, partition=stop.partition, message=packed(stop.message_id)),
        back=address("queues", "ordered", stop.name),
        words=FORCE_WORDS,
        warning="A duplicate in this backlog may run again. First check that the work is not done.",
    )


async def _force(visit: Visit) -> Response:
    check_words(visit, FORCE_WORDS)
    partition, id = _halt_named(visit)
    force = partial(control.resume_partition, partition=partition, message_id=id, force=True)
    return await _send(visit, force, "The backlog runs in {}, unchecked until it has caught up.", _NOT_STOPPED_HERE)


async def _stop_named(visit: Visit) -> HaltStatus:
    name = visit.fields.required("queue")
    (partition, id) = _halt_named(visit)
    processes = (await visit.snapshot_of_broker()).processes
    skippable = (*processes.room_waits, *processes.held_keys, *processes.halts)
    stops = {(each.name, each.partition, each.message_id): each for each in skippable}
    if (halt := stops.get((name, partition, id))) is None:
        raise HTTPException(409, _NOT_STOPPED_HERE)
    return halt


async def _skip_form(visit: Visit) -> ActForm:
    halt = await _stop_named(visit)
    name, partition, id = halt.name, halt.partition, halt.message_id
    (body,) = await bodies_of(visit, (await visit.snapshot()).processes, [halt])
    ending = "parked" if halt.is_parked_by_skip else "dlq"
    return ActForm(
        heading=f"Skip 1 message of {name}, partition {partition}",
        lead=f"Message {cut(id)} has failed with: {cut(halt.error)}. "
        f"It goes to {name}.{partition}.{ending}, and later messages of its key pass it.",
        button="Skip 1",
        to=address("acts", "skip-message", queue=name, partition=partition, message=packed(id), since=halt.since),
        back=address("queues", "ordered", name),
        words=SKIP_WORDS,
        stop=halt,
        body=body,
    )


async def _skip(visit: Visit) -> Response:
    check_words(visit, SKIP_WORDS)
    partition, id = _halt_named(visit)
    skip = partial(control.skip_message, partition=partition, message_id=id, since=visit.fields.time("since"))
    return await _send(visit, skip, "The message is skipped in {}. It is a dead letter now, or parked.", _NOT_HALTED)


def _halt_named(visit: Visit) -> tuple[int, str]:
    visit.fields.required("partition")
    return visit.fields.number("partition") or 0, unquote(visit.fields.required("message"))


async def _resume_reader(visit: Visit) -> Response:
    done = "The reader is resumed in {}. If the entry fails again, it stops again."
    return await _send(visit, partial(control.resume_reader, offset=_offset_named(visit)), done, _NOT_STOPPED)


async def _skip_entry_form(visit: Visit) -> ActForm:
    stream = visit.fields.required("queue")
    offset = _offset_named(visit)
    processes = (await visit.snapshot_of_broker()).processes
    stops = (each for answer in processes.answers for each in answer.stopped_readers)
    if (stop := next((each for each in stops if (each.stream, each.offset) == (stream, offset)), None)) is None:
        raise HTTPException(409, _NOT_STOPPED)
    return ActForm(
        heading=f"Skip 1 entry of {stream}, at offset {offset}",
        lead=f"It has failed with: {cut(stop.error)}. "
        "Each reader that has stopped at it passes it without handling it. It stays in the stream.",
        button="Skip 1",
        to=address("acts", "skip-entry", queue=stream, offset=offset),
        back=address("queues", "broker", stream),
        words=SKIP_WORDS,
    )


async def _skip_entry(visit: Visit) -> Response:
    check_words(visit, SKIP_WORDS)
    skip = partial(control.skip_entry, offset=_offset_named(visit))
    return await _send(visit, skip, "The entry is skipped in {}. It stays in the stream.", _NOT_STOPPED)


def _offset_named(visit: Visit) -> int:
    visit.fields.required("offset")
    return visit.fields.number("offset", most=MAX_OFFSET) or 0


async def _send(visit: Visit, act: Callable[..., Awaitable[ControlResult]], done: str, not_here: str) -> Response:
    """`done` gets the processes that have done it. `not_here`: the refusal if it concerns none."""
    queue = visit.fields.required("queue")
    result = await act(await visit.mq(), queue, by=visit.actor, jobs=visit.audit_jobs, wait=control.ANSWER_WAIT)
    if not result.answers:
        raise HTTPException(503, NO_ANSWER_TEXT)
    others = [f"{each.process} has {each.outcome}: {each.detail}." for each in result.having("refused", "failed")]
    if not result.having("done", "begun"):
        raise HTTPException(409, f"Nothing was changed. {others[0]}" if others else not_here)
    begun = [f"{each.process} has begun, and has not ended yet." for each in result.having("begun")]
    names = [str(each.process) for each in result.having("done")]
    who = names[0] if len(names) == 1 else f"{len(names):,} processes"
    said = [done.format(who)] if names else []
    said += [f"{each.process}: {each.detail}." for each in result.having("done") if each.detail]
    return visit.done(address("queues", "broker", queue), " ".join((*said, *others, *begun)))


ACTS = {
    "pause-consumers": SingleAct(_pause),
    "resume-consumers": SingleAct(_resume),
    "resume-partition": SingleAct(_resume_partition),
    "resume-key": SingleAct(_resume_key),
    "force-backlog": SingleAct(_force, _force_form),
    "skip-message": SingleAct(_skip, _skip_form, "purge"),
    "resume-reader": SingleAct(_resume_reader),
    "skip-entry": SingleAct(_skip_entry, _skip_entry_form, "purge"),
}
