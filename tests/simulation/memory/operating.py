"""What an operator does in a process: continue halted partitions and stopped readers, and send dead letters back."""

import re
from contextlib import suppress
from functools import partial

from acemq import AcemqError, ReplayError
from tests.simulation.history import DeadLetter, Replay
from tests.simulation.memory.broker import payload_in
from tests.simulation.memory.handlers import envelope_of
from tests.simulation.scenario import ALWAYS

DEAD_LETTER_SUFFIXES = (".dlq", ".parked")


def dead_letter_queues(world):
    queues = {message.queue for message in world.broker.snapshot()}
    return sorted(queue for queue in queues if queue.endswith(DEAD_LETTER_SUFFIXES))


def note_dead_letter(world, message, *, is_final=False):
    label, *passed = payload_in(message.body)
    letter = DeadLetter(label, message.queue, len(passed), None, world.clock.stamp(), is_final)
    letter.envelope, letter.attempt = envelope_of(message), message.attempt
    if failure := message.failure:
        letter.how, letter.failed_in, letter.error_type = failure.how, failure.queue, failure.error_type
    world.history.dead_letters.append(letter)
    return label


def _halts(world, service):
    """Yield the label of each message that waits for an operator, with the calls that resume and skip it."""
    for name, queue in service.ordered.items():
        for partition in list(queue.halted_partitions):
            if halt := queue.halted_partitions.get(partition):
                label = f"{name}/{re.search(r'[0-9]+$', halt.message_id)[0]}"
                yield label, partial(queue.resume, partition), partial(queue.skip, partition)
    for name, reader in service.stream_readers.items():
        if reader.stopped_at is not None:
            entry, *_ = world.broker.logs[name][reader.stopped_at]
            yield payload_in(entry.body)[0], reader.resume, partial(_skip_entry, reader)


async def _skip_entry(reader):
    reader.resume(skip=True)


async def resume(world, service):
    """Continue the halted partitions, the stopped readers, and the runs of pipelines that are dead-lettered."""
    for label, try_again, _ in _halts(world, service):
        world.note("resume", service.name, label=label)
        with suppress(AcemqError):
            try_again()
    async with service.operator:
        for pipeline in service.pipelines.values():
            for queue in _dead_letter_queues_of(world, pipeline):
                with suppress(AcemqError):
                    for message in await service.mq.pull_many(queue, bytes):
                        await _resume_run(world, pipeline, message)


async def _resume_run(world, pipeline, message):
    world.note("send_back", label=note_dead_letter(world, message))
    try:
        await pipeline.resume(" ".join(payload_in(message.body)), message.wire_headers)
    except AcemqError:
        await message.release()
    else:
        await message.accept()


async def skip(world, service, *, only_hopeless=False):
    """Skip the halted messages. `only_hopeless`: resume those that can still succeed, and need an operator."""
    for label, try_again, pass_it in _halts(world, service):
        send = world.scenario.send_of(label)
        is_hopeless = not world.is_repaired and (send.times == ALWAYS or send.trouble == "undecodable")
        if only_hopeless and not is_hopeless and _is_retried(service, send):
            continue
        world.note("skip" if is_hopeless or not only_hopeless else "resume", service.name, label=label)
        with suppress(AcemqError):
            if is_hopeless or not only_hopeless:
                await pass_it()
            else:
                try_again()


def _is_retried(service, send):
    halts = service.ordered[send.flow].halted_partitions.values() if send.flow in service.ordered else ()
    return any(halt.is_retried and halt.message_id == send.options["message_id"] for halt in halts)


async def replay(world, service, event):
    def accepts(message):
        return world.scenario.send_of(note_dead_letter(world, message)).is_selected_by(event.selects)

    async with service.operator:
        for queue in dead_letter_queues(world):
            if queue.rpartition(".")[0] not in world.broker.logs:
                await _replay(world, service.name, queue, service.mq.replay(queue).where(accepts), event)


async def _replay(world, process, queue, described, event):
    waiting = [payload_in(each.body)[0] for each in world.broker.snapshot() if each.queue == queue]
    record = Replay(queue, process, world.clock.stamp(), event, waiting)
    world.history.replays.append(record)
    if event.together:
        described = described.in_batches(event.together)
    if event.has_rate:
        described = described.at_rate(1 / event.seconds)
    if event.keeps_attempts:
        described = described.keeping_attempts()
    result = None
    try:
        limit = {"limit": event.most} if event.most else {}
        result = await (described.dry_run() if event.is_dry else described.run(**limit))
    except ReplayError as error:
        result, record.has_failed = error.result, True
    except AcemqError:
        pass
    finally:
        record.ended = world.clock.stamp()
    if result is not None:
        record.replayed, record.in_doubt = result.replayed, result.in_doubt


async def rewind(world, service):
    """Replay the dead letters of each pipeline into its first step, to do all steps again."""
    async with service.operator:
        for pipeline in service.pipelines.values():
            first = pipeline.steps[0]

            def accepts(message, first=first):
                label = note_dead_letter(world, message)
                if first not in payload_in(message.body) or world.scenario.send_of(label).via:
                    return False
                world.note("rewind", label=label)
                return True

            for queue in _dead_letter_queues_of(world, pipeline):
                with suppress(AcemqError):
                    await service.mq.replay(queue).where(accepts).into(pipeline.queue_for(first)).run()


def _dead_letter_queues_of(world, pipeline):
    queues = {f"{pipeline.queue_for(step)}.dlq" for step in pipeline.steps}
    return sorted(queues.intersection(dead_letter_queues(world)))
