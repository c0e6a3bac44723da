"""The arguments of stored jobs for operators: decoded and redacted to be shown, checked when they are edited."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Protocol

import msgspec

from acemq.engine.telemetry.redaction import REDACTED as REDACTED
from acemq.errors import ConfigurationError, DecodeError, EncodeError, UnknownTaskError
from acemq.jobs.formats.headers import REDACT_HEADER
from acemq.jobs.tasks.arguments import Arguments
from acemq.jobs.tasks.calls import TaskOptions
from acemq.jobs.tasks.results import ResultCodec
from acemq.jobs.values import JobRecord, JobState


class KnownTask(Protocol):
    """What a reader of jobs needs of their `Task`."""

    arguments: Arguments
    defaults: TaskOptions
    result_codec: ResultCodec | None


def readable(record: JobRecord, tasks: Mapping[str, KnownTask]) -> JobRecord:
    """Return the record with its arguments decoded, and without the values that its task redacts."""
    if record.state is JobState.SUCCEEDED and record.progress not in (None, 100):
        # The job has done more since its last report, so that note no longer holds.
        record = msgspec.structs.replace(record, progress=100, progress_note=None)
    task = tasks.get(record.task)
    arguments = _decoded(record, task)
    hidden = _hidden(record, task)
    if not hidden:
        return msgspec.structs.replace(record, arguments=arguments)
    if arguments is not None:
        arguments = {name: REDACTED if name in hidden else value for name, value in arguments.items()}
    original = record.original_payload and REDACTED
    return msgspec.structs.replace(record, arguments=arguments, payload=REDACTED, original_payload=original)


def revealed(record: JobRecord, tasks: Mapping[str, KnownTask]) -> JobRecord:
    """Return the record with all its arguments decoded."""
    return msgspec.structs.replace(record, arguments=_decoded(record, tasks.get(record.task)))


def encode_edit(
    record: JobRecord, arguments: Mapping[str, object], task: KnownTask | None, *, unchecked: bool
) -> tuple[str, str]:
    """Return new arguments of a job, encoded, and their content type. A redacted one given as `•••` keeps its value."""
    edited = dict(arguments)
    if kept := [name for name in _hidden(record, task) if edited.get(name) == REDACTED]:
        stored = _decoded(record, task) or _decoded(record, None) or {}
        for name in kept:
            if name not in stored:
                raise ConfigurationError(f"job {record.id} has no value of {name!r} that could be kept; give one")
            edited[name] = stored[name]
    if task is None:
        if not unchecked:
            raise UnknownTaskError(record.task)
        try:
            return msgspec.json.encode(edited).decode(), "application/json"
        except (TypeError, ValueError) as error:
            raise EncodeError(f"the arguments of {record.task!r} cannot be written as JSON: {error}") from error
    return task.arguments.encode(edited)


def _decoded(record: JobRecord, task: KnownTask | None) -> dict[str, object] | None:
    with suppress(DecodeError, msgspec.DecodeError, RecursionError):
        if task is not None:
            return task.arguments.decode(record.payload, record.content_type)
        return msgspec.json.decode(record.payload, type=dict[str, Any])
    return None


def _hidden(record: JobRecord, task: KnownTask | None) -> set[str]:
    return {*record.headers.get(REDACT_HEADER, "").split(), *(() if task is None else task.defaults.redact)}
