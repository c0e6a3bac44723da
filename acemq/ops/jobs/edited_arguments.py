"""Gives an operator the arguments of a job as JSON, and takes them back after the edit."""

from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from typing import Any

import msgspec

from acemq.codec import JsonCodec
from acemq.errors import DecodeError, EncodeError
from acemq.jobs import JobRecord, Jobs
from acemq.jobs.jobs import opened_store, tasks_of
from acemq.jobs.tasks.records import REDACTED, readable, revealed
from acemq.jobs.tasks.task import Task
from acemq.ops.base.typed_numbers import quoting_decimals
from acemq.ops.messages.edits import keeping_marks


async def editable_arguments(jobs: Jobs, job: JobRecord) -> Mapping[str, object] | None:
    """Return the redacted arguments of a job, also if they no longer fit its task. `None`: they are not JSON."""
    if job.arguments is not None:
        return job.arguments
    stored = await (await opened_store(jobs)).get(job.id)
    if stored is None or (untyped := readable(stored, {}).arguments) is None:
        return None
    task = tasks_of(jobs).get(job.task)
    return {name: REDACTED if task and name in task.defaults.redact else value for name, value in untyped.items()}


async def read_edited(jobs: Jobs, job_id: str, edited: Mapping[str, object]) -> dict[str, object]:
    """Return the edited arguments of a job as its task takes them. Unchanged values and unset fields stay so."""
    job = await (await opened_store(jobs)).get(job_id)
    if job is None or (task := tasks_of(jobs).get(job.task)) is None:
        return dict(edited)
    stored = revealed(job, tasks_of(jobs)).arguments
    originals: dict[str, msgspec.Raw] = {}
    with suppress(EncodeError, msgspec.DecodeError, RecursionError):  # Only JSON has marks.
        whole = job.payload.encode(errors="replace") if stored is None else JsonCodec().encode(stored)
        originals = msgspec.json.decode(whole, type=dict[str, msgspec.Raw])
    arguments = dict[str, object]()
    for name, value in edited.items():
        original = bytes(originals.get(name, b""))
        is_unchanged = stored is not None and name in stored and _as_json(value, original) == original
        arguments[name] = stored[name] if stored and is_unchanged else read_argument(task, name, value, original)
    return arguments


def read_argument(task: Task[..., Any], name: str, value: object, original: bytes = b"") -> object:
    """Return a JSON value as the class of its parameter, such as `bytes` or `UUID`.

    It may have the numbers of `decode_typed`. A value that does not fit is returned in plain types, as the check of all
    arguments then says why.
    """
    if name in task.arguments.names and value != REDACTED and (text := _as_json(value, original)) is not None:
        read = partial(task.arguments.from_json, name)
        with suppress(DecodeError):
            return read(quoting_decimals(text, read))
        return msgspec.json.decode(text)
    return value


def _as_json(value: object, original: bytes) -> bytes | None:
    with suppress(EncodeError, RecursionError):
        return keeping_marks(original, JsonCodec().encode(value))
    return None
