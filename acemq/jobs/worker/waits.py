"""The waits of one run: `sleep` and `wait_for`. `acemq.jobs.stores.signals` has their stored form."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from datetime import datetime, timedelta
from itertools import product
from typing import TYPE_CHECKING, Any, NoReturn, cast

import msgspec
from msgspec import UNSET

from acemq._util.inspection import type_name
from acemq.core.clock import Duration, utc_timestamp
from acemq.core.codec.pydantic_types import for_msgspec
from acemq.core.reasons import flatten_errors
from acemq.errors import ConfigurationError, FatalError, HandlerTypeError, UnreadableResultError, WaitTimeoutError
from acemq.jobs.limits import ERROR_LIMIT, LONGEST_DELAY, check_span, cut
from acemq.jobs.results import ResultCodec
from acemq.jobs.stores import JobStore, SignalReceiver
from acemq.jobs.stores.signals import (
    BEGAN,
    ENDED,
    TIMED_OUT,
    StoredWait,
    as_entry,
    name_and_number,
    signal_entry,
    signals_for,
)
from acemq.jobs.values import MAX_RESULT_BYTES, EncodedResult, FencedId, Signal, Snooze
from acemq.jobs.worker.context import WorkerContext

if TYPE_CHECKING:
    from acemq.jobs.worker.steps import RecordedSteps

RENAMED_DELAY = timedelta(minutes=1)
"""How often a job tries again whose recorded waits do not fit the code. A rollback then repairs it."""


class Suspended(BaseException):
    """Leaves a handler at a wait. `except Exception` does not catch it, and a handler that does catch it waits too."""


def is_suspension(error: object) -> bool:
    return isinstance(error, BaseException) and all(isinstance(each, Suspended) for each in flatten_errors(error))


async def until_suspended(call: Awaitable[object]) -> object:
    """Return the result of a call, or `None` if a wait has ended it."""
    try:
        return await call
    except (Suspended, BaseExceptionGroup) as error:
        if not is_suspension(error):
            raise
        return None


class Waits:
    def __init__(self, steps: RecordedSteps, job: FencedId, worker: WorkerContext) -> None:
        self._steps, self._job, self._worker = steps, job, worker
        self._open: list[Snooze] = []
        """Several, if the handler awaits them side by side."""
        self._ends: dict[str, EncodedResult] = {}
        """The outcomes of the waits that have ended in this run, until they are stored."""
        self.is_suspended = False
        self.problem = ""
        """Why the job cannot continue until a person acts."""

    def give_up(self) -> None:
        """End the suspension. A saga decides by itself whether its job waits."""
        self._open = []
        self.is_suspended = False

    def outcome(self) -> Snooze:
        waits = self._open
        return Snooze(
            job=self._job,
            delay=min(each.delay for each in waits),
            note=cut("; ".join(each.note for each in waits), ERROR_LIMIT),
            suspends=True,
            unless=tuple(name for each in waits for name in each.unless),
        )

    async def store_ends(self) -> None:
        """Call it before each step and suspension. Until then, a later run would find the same ends by itself."""
        for name, end in self._ends.copy().items():
            await self._steps.write(ENDED + name, end)
            self._ends.pop(name, None)

    async def wait(self, name: str, kind: Any, limit: Duration | None, saga_step: str | None) -> Any:
        """Return the value of the signal, or raise `Suspended`. `kind` is `UNSET` for a sleep."""
        codec = self._codec_of(name, kind)
        with self._steps.named(BEGAN + name, f"wait {name!r}"):
            recorded = await self._steps.read(name)
            snooze = None if ENDED + name in recorded else await self._look(name, kind, limit, saga_step, codec)
            if snooze is not None:
                await self._suspend(snooze)
        recorded = await self._steps.read(name)
        _check_same(name, StoredWait.of(recorded[BEGAN + name]), kind, saga_step)
        if codec is None:
            return None
        signal = recorded[signal_entry(name, recorded[ENDED + name].payload)]
        if signal == TIMED_OUT:
            raise WaitTimeoutError(name)
        return codec.decode(signal, f"signal {name!r}")

    def _codec_of(self, name: str, kind: Any) -> ResultCodec | None:
        if not self._worker.store.capabilities.signals:
            raise FatalError(f"wait {name!r}: the {self._worker.store.name} job store has no signals; use JobSnooze")
        try:
            return None if kind is UNSET else ResultCodec(kind, self._worker.runtime.codecs)
        except HandlerTypeError as error:
            raise FatalError(f"wait {name!r} cannot decode its signal: {error}") from error

    async def _look(
        self, name: str, kind: Any, limit: Duration | None, saga_step: str | None, codec: ResultCodec | None
    ) -> Snooze | None:
        """Note the end of the wait if it has come. Otherwise return how long the job is to be suspended."""
        steps = self._steps
        with steps.running():
            if BEGAN + name not in await steps.read(name) and (
                stalled := await self._begin(name, kind, limit, saga_step)
            ):
                return stalled
            recorded = await steps.read(name)
            _check_same(name, wait := StoredWait.of(recorded[BEGAN + name]), kind, saga_step)
            while True:
                signals = [] if codec is None else signals_for(name, recorded)
                number, refusal = _first_readable(signals, codec, name)
                if number is not None:
                    break
                left = LONGEST_DELAY if wait.until is None else wait.until - await steps.ask(name, _now)
                if left > timedelta():
                    self.problem = self.problem or refusal
                    note = ", and ".join(filter(None, (describe_wait(name, wait), refusal)))
                    unless = () if codec is None else (signal_entry(name, len(signals) + 1),)
                    return Snooze(job=self._job, delay=min(left, LONGEST_DELAY), note=note, unless=unless)
                if codec is None:
                    break
                await self._time_out(name, len(signals))
                recorded = await steps.read(name, again=True)
            self._ends[name] = steps.note(ENDED + name, as_entry(number))
            return None

    async def _begin(self, name: str, kind: Any, limit: Duration | None, saga_step: str | None) -> Snooze | None:
        """Record a new wait, unless it stands in the place of a recorded one."""
        steps = self._steps
        span = None if limit is None and kind is not UNSET else _check_limit(name, limit)
        await asyncio.sleep(0)  # waits beside this one name themselves first
        for entry in steps.not_reached(BEGAN):
            if StoredWait.of((await steps.read(name))[entry]).saga_step == saga_step:
                self.problem = (
                    f"has recorded the wait {entry.removeprefix(BEGAN)!r}, but its code now reaches {name!r} instead; "
                    "deploy a version with the recorded wait, and record with job.step() whatever decides on a wait"
                )
                return Snooze(job=self._job, delay=RENAMED_DELAY, note=self.problem)
        steps.check_new(f"wait {name!r}", after_suspension=True)
        now = await steps.ask(name, _now)
        shown, schema = (None, {}) if kind is UNSET else (type_name(kind), _schema_of(kind))
        wait = StoredWait(now, None if span is None else now + span, shown, schema, saga_step)
        await steps.write(BEGAN + name, as_entry(wait))
        if kind is not UNSET:
            await steps.read(name, again=True)  # its signal may have come during this run
        return None

    async def refuse_signals(self, given_up: Snooze) -> bool:
        """Let these waits time out now, so that senders learn it. `False`: a signal has come first."""
        slots = [name_and_number(each) for each in given_up.unless]
        return all([await self._time_out(name, number - 1) for name, number in slots])

    async def _time_out(self, name: str, seen: int) -> bool:
        timeout = Signal(job_id=self._job.id, name=name, value=TIMED_OUT, seen=seen)
        return await self._steps.ask(name, lambda store: cast("SignalReceiver", store).signal(timeout))

    async def _suspend(self, snooze: Snooze) -> NoReturn:
        self._open.append(snooze)
        await asyncio.sleep(0)
        await self._steps.until_none_runs()  # a task group would cancel the steps beside this wait
        with self._steps.running():
            await self.store_ends()
        await self._steps.until_none_runs()
        self.is_suspended = bool(self._open)
        raise Suspended(f"job {self._job.id} {snooze.note}")


def describe_wait(name: str, wait: StoredWait) -> str:
    what = f"sleeps in {name!r}" if wait.type is None else f"waits for signal {name!r}"
    return what if wait.until is None else f"{what} until {utc_timestamp(wait.until)}"


async def _now(store: JobStore) -> datetime:
    return await store.now()


def _first_readable(signals: list[EncodedResult], codec: ResultCodec | None, name: str) -> tuple[int | None, str]:
    """Return the number of the signal that ends a wait, or why the last one does not."""
    refusal = ""
    for number, signal in enumerate(signals, 1):
        try:
            if codec is not None and signal != TIMED_OUT:
                codec.decode(signal, f"signal {name!r}")
        except UnreadableResultError as error:
            refusal = f"has passed over a signal {name!r} that does not fit its type: {error.__cause__}; send another"
        else:
            return number, ""
    return None, refusal


def _check_same(name: str, wait: StoredWait, kind: Any, saga_step: str | None) -> None:
    if wait.saga_step != saga_step:
        raise FatalError(f"wait {name!r} belongs to step {wait.saga_step!r} already; give each wait its own name")
    if (wait.type is None) != (kind is UNSET):
        raise UnreadableResultError(
            f"{name!r} is recorded as {'sleep' if wait.type is None else 'wait_for'}; deploy a version that fits"
        )


def _check_limit(name: str, limit: Any) -> timedelta:
    """A time that is computed from a date may have passed."""
    seconds = limit.total_seconds() if isinstance(limit, timedelta) else limit
    if type(seconds) in (int, float) and seconds <= 0:
        return timedelta()
    try:
        return check_span("duration", limit)
    except ConfigurationError as error:
        raise FatalError(f"wait {name!r}: {error}") from None


def _schema_of(kind: Any) -> dict[str, Any]:
    """Return the JSON Schema by which a sender checks its signal. Without one, only the worker does."""

    def of_model(model: Any) -> dict[str, Any]:
        """A model may be written with its aliases or without, and in other types than it reads."""
        forms = product(("validation", "serialization"), (True, False))
        schemas = [model.model_json_schema(mode=mode, by_alias=by_alias) for mode, by_alias in forms]
        return {"anyOf": [each for place, each in enumerate(schemas) if each not in schemas[:place]]}

    try:
        schema = msgspec.json.schema(for_msgspec(kind), schema_hook=of_model)
        return schema if len(msgspec.json.encode(schema)) <= MAX_RESULT_BYTES else {}
    except Exception:  # the hooks of a model may raise anything
        return {}
