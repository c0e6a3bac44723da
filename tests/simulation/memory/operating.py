"""What an operator does in a process: resume and skip halted partitions, and send dead letters back."""

from __future__ import annotations

import re
from contextlib import suppress

from acemq import AcemqError
from tests.simulation.history import DeadLetter
from tests.simulation.scenario import ALWAYS

DEAD_LETTER_SUFFIXES = (".dlq", ".parked")


def payload_in(body):
    """Return the words of the payload in a body, or none if the message is one of acemq's own."""
    found = re.search(rb"\w+/\d+( \w+)*", body)
    return found[0].decode().split() if found else []


def dead_letter_queues(world):
    queues = {message.queue for message in world.broker.snapshot()}
    return sorted(queue for queue in queues if queue.endswith(DEAD_LETTER_SUFFIXES))


def note_dead_letter(world, message, *, is_final=False):
    label, *passed = payload_in(message.body)
    how = message.failure.how if message.failure else None
    world.history.dead_letters.append(DeadLetter(label, message.queue, len(passed), how, world.clock.stamp(), is_final))
    return label


async def resume(world, service):
    """Continue the halted partitions, and the runs of pipelines that are dead-lettered."""
    for queue in service.ordered.values():
        queue.resume()
    for pipeline in service.pipelines.values():
        for queue in _dead_letter_queues_of(world, pipeline):
            with suppress(AcemqError):
                for message in await service.mq.pull_many(queue, str):
                    await _resume_run(world, pipeline, message)


async def _resume_run(world, pipeline, message):
    note_dead_letter(world, message)
    try:
        await pipeline.resume(message.payload, message.wire_headers)
    except AcemqError:
        await message.release()
    else:
        await message.accept()


async def skip(world, service, *, only_hopeless=False):
    """Skip the halted messages. `only_hopeless`: resume those that can still succeed."""
    for name, queue in service.ordered.items():
        for partition in list(queue.halted_partitions):
            if (halt := queue.halted_partitions.get(partition)) is None:
                continue
            label = f"{name}/{re.search(r'[0-9]+$', halt.message_id)[0]}"
            if only_hopeless and (world.is_repaired or world.scenario.send_of(label).times != ALWAYS):
                queue.resume(partition)
                continue
            world.note("skip", label=label)
            with suppress(AcemqError):
                await queue.skip(partition)


async def replay(world, service, selects, seconds):
    def accepts(message):
        number = world.scenario.send_of(note_dead_letter(world, message)).number
        return selects == "all" or (selects == "even" and number % 2 == 0)

    for queue in dead_letter_queues(world):
        with suppress(AcemqError):
            await service.mq.replay(queue).where(accepts).at_rate(1 / seconds).run()


async def rewind(world, service):
    """Replay the dead letters of each pipeline into its first step, to do all steps again."""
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
