"""Tracked messages: each becomes a job, whose id follows from the task and the message."""

import uuid
from collections.abc import Awaitable, Callable
from typing import Any

from acemq.core.ack import Ack
from acemq.core.message import Message
from acemq.engine.telemetry import one_line
from acemq.errors import EncodeError, JobRefusedError, StoreError, TaskDefinitionError
from acemq.jobs.limits import CREATED_BY_LIMIT, cut
from acemq.jobs.tasks.store_loop import Outages
lazy from acemq.jobs.tasks.enqueueing import Enqueuer
lazy from acemq.jobs.tasks.task import Task

type TrackingHandler = Callable[[Message[Any]], Awaitable[Ack]]

_NAMESPACE = uuid.UUID("6f0c1f0e-5d53-4b0b-9a57-2c1d7be3a4c8")
"""Part of every stored id. With another one, no earlier job would be found."""
_STEP = "tracking"


def tracked_job_id(task: str, message_id: object) -> str:
    """Return the id of the job that `task` makes of a message. It is the same in every process."""
    if not isinstance(message_id, str) or not message_id:
        raise JobRefusedError("message id", message_id, "must be a text, such as receipt.message_id")
    name = f"{task} {message_id}"  # the name of a task has no blank
    return str(uuid.uuid5(_NAMESPACE, name.encode(errors="backslashreplace").decode()))


def tracking_handler(task: Task[..., Any], enqueuer: Enqueuer) -> TrackingHandler:
    names = task.arguments.names
    runtime = enqueuer.runtime
    if len(names) != 1:
        raise TaskDefinitionError(
            f"task {task.name!r} takes {', '.join(names) or 'no argument'}; "
            "to track messages, give it exactly one parameter for the payload"
        )
    outages = Outages(runtime.store.name, runtime.clock, runtime.report)

    async def track(message: Message[Any]) -> Ack:
        from_message = task.options(created_by=cut(one_line(f"message {message.id}"), CREATED_BY_LIMIT))
        try:
            call = from_message.call(**{names[0]: message.payload})
            await enqueuer.enqueue_as(tracked_job_id(task.name, message.id), call)
        except (EncodeError, JobRefusedError) as error:
            return Ack.reject(error)
        except StoreError as error:  # no fault of the message, so it costs no attempt
            outages.failed(_STEP, error)
            return Ack.in_progress()
        if outages.errors:
            outages.responded(_STEP)
        return Ack.accept()

    return track
