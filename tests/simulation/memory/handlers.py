"""The handlers. Each does what the scenario says about its message, and writes that into the history.

A payload is the label of its message. Each step of a pipeline appends its name.
"""

import asyncio
from contextlib import suppress
from datetime import datetime

from sqlalchemy import text
from sqlalchemy.exc import DBAPIError

from acemq import Ack, FatalError, Message
from tests.simulation.history import Run
from tests.simulation.memory.loops import EPOCH
from tests.simulation.scenario import ASKED_SECONDS, AWAY_AT, HANG_SECONDS, TIMEOUT_SECONDS, retries_halts

ANNOUNCEMENTS = "announcements"
"""The queue to which handlers with `once` send a message. It has no consumer."""

_ANSWERS = {
    "reject": Ack.reject("rejected"),
    "park": Ack.park("parked"),
    "release": Ack.release(),
    "retry_later": Ack.retry(delay=ASKED_SECONDS),
    "in_progress": Ack.in_progress(delay=ASKED_SECONDS),
    "end": Ack.accept(),
    "bad_answer": 42,
}
_ERRORS = {"fail": RuntimeError, "fatal": FatalError, "excepted": KeyError}


def envelope_of(message):
    """Return what a message has of `Send.options`."""
    envelope = message.envelope
    return {
        "message_id": message.id,
        "correlation_id": message.correlation_id,
        "causation_id": envelope.causation_id,
        "version": envelope.version,
        "headers": {name: value for name, value in message.headers.items() if name in ("tenant", "number")},
    }


class Handlers:
    def __init__(self, world, process, crash):
        self._world, self._process, self._crash = world, process, crash
        self.pulled_in_work = 0

    async def message(self, message):
        return await self._handle(self._begin(message))

    async def batch(self, batch):
        """Messages that fail in the ordinary way share the handler's exception, and good ones its return value."""
        runs = [self._begin(message) for message in batch]
        for run in runs:
            run.batch = runs[0].delivery
        try:
            answers = await asyncio.gather(*map(self._work, runs), return_exceptions=True)
        except asyncio.CancelledError:
            for run in runs:
                run.result = self._cause_of_cancellation(run)
            raise
        finally:
            for run in runs:
                run.ended = self._world.clock.stamp()
        shared = next((answer for answer in answers if type(answer) is RuntimeError), None)
        for message, answer in zip(batch, answers, strict=True):
            if type(answer) is not type(shared):
                batch.settle(message, Ack.retry(answer) if isinstance(answer, Exception) else answer or Ack.accept())
        if shared:
            raise shared

    async def pulled(self, message):
        self.pulled_in_work += 1
        try:
            await self._handle_and_settle(message)
        finally:
            self.pulled_in_work -= 1

    async def _handle_and_settle(self, message):
        run = self._begin(message)
        try:
            await self._handle(run)
        except Exception as error:
            await message.retry(error)
        else:
            await (message.accept if run.result == "ok" else getattr(message, run.result))()

    async def unit_of_work(self, message, unit, session):
        index = len(self._world.history.runs)

        async def write(trouble):
            row = {"run": index, "cause": -1 if trouble == "refused_commit" else None}
            await session.execute(text("INSERT INTO effects VALUES (:run, :cause)"), row)
            await unit.send(ANNOUNCEMENTS, f"run/{index}")
            if trouble == "own_commit":
                with suppress(FatalError):
                    await unit.session.commit()

        return await self._handle(self._begin(message), write)

    def step(self, name):
        async def step(payload: str, message: Message[str]) -> str | Ack | None:
            run = self._begin(message)
            run.step, passed = name, tuple(payload.split()[1:])
            run.is_rewound = name in passed and not self._world.scenario.send_of(run.label).via
            run.passed = passed[: passed.index(name)] if run.is_rewound else passed
            answer = await self._handle(run)
            if run.result == "end" and run.stage % 2:
                return None  # the same as `Ack.accept()`
            return answer or " ".join((run.label, *run.passed, name))

        return step

    def _begin(self, message):
        world = self._world
        run = Run(message.payload.split()[0], self._process, world.clock.stamp(), attempt=message.attempt)
        run.envelope, run.delivery = envelope_of(message), world.broker.index_of(message)
        run.first_seen = (message.envelope.first_seen - EPOCH).total_seconds()
        if replayed_at := message.headers.get("acemq-replayed-at"):
            run.replayed_at = (datetime.fromisoformat(replayed_at) - EPOCH).total_seconds()
        world.history.runs.append(run)
        return run

    async def _handle(self, run, write=None):
        try:
            return await self._work(run, write)
        finally:
            run.ended = self._world.clock.stamp()

    async def _work(self, run, write=None):
        world = self._world
        send = world.scenario.send_of(run.label)
        is_troubled = run.stage == send.stage and len(world.history.runs_of(run.label, send.stage)) <= send.times
        trouble = send.trouble if is_troubled and not world.is_repaired else None
        flow = world.scenario.flow_of(run.label)
        if retries_halts(flow) and AWAY_AT <= run.began < AWAY_AT + flow.away_seconds:
            trouble = "fail"
        try:
            if write:
                await write(trouble)
            if seconds := HANG_SECONDS if trouble == "hang" else send.work_seconds:
                await asyncio.sleep(seconds)
            if trouble == "crash":
                run.result = "crash"
                await self._crash()
        except asyncio.CancelledError:
            run.result = self._cause_of_cancellation(run)
            raise
        except DBAPIError:
            run.result = "database_lost"
            raise
        world.reach("result")
        run.result = "ok" if trouble in (None, "hang") else trouble
        if trouble in _ERRORS:
            raise _ERRORS[trouble](f"{run.label} fails")
        return _ANSWERS.get(trouble)

    def _cause_of_cancellation(self, run):
        is_late = abs(self._world.clock.monotonic() - run.began - TIMEOUT_SECONDS) < 0.1
        return "timeout" if is_late and self._world.scenario.flow_of(run.label).has_timeout else "cancelled"
