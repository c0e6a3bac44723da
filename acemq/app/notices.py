"""The checks of `once(failures_to=…)`. They run at the start, when the handlers and outboxes of the `App` are known."""

import logging
from collections.abc import Iterable, Set
from contextlib import suppress

from acemq._util.inspection import implements
from acemq.app.parts import Input, NoticeSender
from acemq.core.topology import Topology
from acemq.engine.consuming import atomic_handler
from acemq.errors import AcemqError, ConfigurationError
from acemq.mq import AceMQ
from acemq.patterns.once.handler import Once
from acemq.stores.outbox import OutboxTable

log = logging.getLogger("acemq")


def check_notices(
    senders: Iterable[NoticeSender], handlers: Iterable[Input], ordered_queues: Set[str], *, must_be_handlers: bool
) -> None:
    """Refuse a `failures_to=` that cannot work. `must_be_handlers`: any other sender would be the step of a job."""
    for sender in senders:
        _check_sender(sender, ordered_queues, must_be_handler=must_be_handlers)
    for each in handlers:
        if (queue := notice_queue_of(each)) is not None and queue in _queues_of(each):
            raise ConfigurationError(
                f"failures_to={queue!r} is the queue of its own handler, so each failure would cause the next; "
                "name another queue"
            )


async def warn_of_missing_queues(senders: Iterable[NoticeSender], topology: Topology, mq: AceMQ) -> None:
    """Warn of a missing queue for notices. The service that handles them may declare it later."""
    declared = {each.name for each in topology.queues}
    for queue in sorted({each.queue for each in senders} - declared):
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


def _check_sender(sender: NoticeSender, ordered_queues: Set[str], *, must_be_handler: bool) -> None:
    if must_be_handler and not sender.is_handler:
        raise ConfigurationError(
            f"{sender.name!r} has failures_to=, but handles no queue; for the step of a job, give its task on_death="
        )
    outbox = sender.find_outbox()
    if outbox is None or not implements(outbox.store, OutboxTable):
        raise ConfigurationError(
            f"{sender.name!r} has failures_to=, which needs an outbox in the database of once(); add app.outbox()"
        )
    if sender.queue in ordered_queues:
        raise ConfigurationError(
            f"failures_to={sender.queue!r} is an ordered queue, and a notice has no key; name a plain queue"
        )
