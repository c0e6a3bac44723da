"""The checks of `once(failures_to=…)`. They run at the start, when the handlers and outboxes of the `App` are known."""

import logging
from contextlib import suppress

from acemq._util.inspection import implements
from acemq.app.parts import Input, NoticeSender
from acemq.app.program import Program
from acemq.engine.consuming import atomic_handler
from acemq.errors import AcemqError, ConfigurationError
from acemq.mq import AceMQ
from acemq.patterns.once.handler import Once
from acemq.stores.outbox import OutboxTable

log = logging.getLogger("acemq")


def check_notices(program: Program) -> None:
    for sender in program.notice_senders:
        _check_sender(program, sender)
    for each in program.handlers:
        if (queue := notice_queue_of(each)) is not None and queue in _queues_of(each):
            raise ConfigurationError(
                f"failures_to={queue!r} is the queue of its own handler, so each failure would cause the next; "
                "name another queue"
            )


async def warn_of_missing_queues(program: Program, mq: AceMQ) -> None:
    """This is no error, because the service that handles the notices may declare their queue later."""
    declared = {each.name for each in program.topology.queues}
    for queue in sorted({each.queue for each in program.notice_senders} - declared):
        with suppress(AcemqError):  # The user may lack the right to ask.
            if not await mq.exists(queue):
                log.warning(
                    "failures_to=%r names a queue that does not exist, so no notice can be delivered; "
                    "correct the name, or declare the queue",
                    queue,
                )


def notice_queue_of(received: Input) -> str | None:
    once = atomic_handler(received.handler)
    return once.failures_to if isinstance(once, Once) else None


def _queues_of(received: Input) -> list[str]:
    return [f"{received.source}.{number}" for number in range(received.partitions)] or [received.source]


def _check_sender(program: Program, sender: NoticeSender) -> None:
    # A background task or a hook may still give the function to a consumer.
    if program.jobs and not (sender.is_handler or program.services or program.start_hooks):
        raise ConfigurationError(
            f"{sender.name!r} has failures_to=, but handles no queue; for the step of a job, give its task on_death="
        )
    outbox = sender.find_outbox()
    if outbox is None or not implements(outbox.store, OutboxTable):
        raise ConfigurationError(
            f"{sender.name!r} has failures_to=, which needs an outbox in the database of once(); add app.outbox()"
        )
    plain_queues = {each.name for each in program.topology.queues}
    if sender.queue in program.ordered_names - plain_queues:
        raise ConfigurationError(
            f"failures_to={sender.queue!r} is an ordered queue, and a notice has no key; name a plain queue"
        )
