"""Tells an operator, before a replay, that the failures in a queue have had notices."""

from __future__ import annotations

from typing import TYPE_CHECKING

from acemq.core.topology.names import DEAD_LETTER_SUFFIXES, ordered_queue_of

if TYPE_CHECKING:
    from acemq.app.parts import Input
    from acemq.app.program import Program


def notice_queues(source: str, program: Program | None) -> list[str]:
    """Return the queues of `failures_to=` for the messages in a dead-letter or parked queue. Only an `App` tells."""
    if program is None or not program.notice_senders or not source.endswith(DEAD_LETTER_SUFFIXES):
        return []
    from acemq.app.notices import notice_queue_of  # SQLAlchemy is optional.

    failed_in = source.rpartition(".")[0]
    found = (notice_queue_of(each) for each in program.handlers if _fails_into(each, failed_in))
    return sorted(set(filter(None, found)))


def notice_warning(source: str, program: Program | None) -> str | None:
    if not (queues := notice_queues(source, program)):
        return None
    announced = f"These failures were announced to {' and '.join(queues)}, and a replay takes no notice back."
    if source.endswith(".parked"):
        return f"{announced} Check that no handler has taken such a notice as final, and cancelled the work."
    return f"{announced} Check that it cannot do work that a notice has cancelled."


def _fails_into(received: Input, queue: str) -> bool:
    """Whether the handler's failed messages go to the `.dlq` and `.parked` of this queue."""
    if received.partitions and received.source == ordered_queue_of(queue):
        return True
    return queue == (received.dead_letter_queue_of or received.source)
