"""The handlers. Each does what the scenario says about its message, and writes that into the history.

A payload is the label of its message. Each step of a pipeline appends its name.
"""

from __future__ import annotations

import asyncio

from sqlalchemy import text

from acemq import Ack, FatalError
from tests.simulation.history import Run
from tests.simulation.scenario import HANG_SECONDS, TIMEOUT_SECONDS

ANNOUNCEMENTS = "announcements"
"""The queue to which handlers with `once` send a message. It has no consumer."""


class Handlers:
    def __init__(self, world, process, crash):
        self._world, self._process, self._crash = world, process, crash

    async def message(self, message):
        return await self._run(message.payload)

    async def batch(self, batch):
        async def settle(message):
            try:
                batch.settle(message, await self.message(message) or Ack.accept())
            except Exception as error:
                batch.settle(message, Ack.retry(error))

        await asyncio.gather(*map(settle, batch))

    async def pulled(self, message):
        try:
            answer = await self.message(message)
        except Exception as error:
            await message.retry(error)
        else:
            settle = {None: message.accept, _REJECT: message.reject, _PARK: message.park, _RELEASE: message.release}
            await settle[answer]()

    async def unit_of_work(self, message, unit):
        async def write():
            await unit.session.execute(text("INSERT INTO effects VALUES (:label)"), {"label": message.payload})
            await unit.send(ANNOUNCEMENTS, message.payload, message_id=f"announces {message.payload}")

        return await self._run(message.payload, write=write)

    def step(self, name):
        async def step(payload: str) -> str | Ack:
            label, *passed = payload.split()
            is_rewound = name in passed and not self._world.scenario.send_of(label).via
            passed = passed[: passed.index(name)] if is_rewound else passed
            return await self._run(label, name, passed, is_rewound=is_rewound) or " ".join((label, *passed, name))

        return step

    async def _run(self, label, step="", passed=(), *, is_rewound=False, write=None):
        world = self._world
        send = world.scenario.send_of(label)
        is_troubled = len(passed) == send.stage and len(world.history.runs_of(label, send.stage)) < send.times
        trouble = send.trouble if is_troubled and not world.is_repaired else None
        run = Run(label, self._process, world.clock.stamp(), step, tuple(passed), is_rewound)
        world.history.runs.append(run)
        result = "ok" if trouble in (None, "hang") else trouble
        try:
            if write:
                await write()
            if seconds := HANG_SECONDS if trouble == "hang" else send.work_seconds:
                await asyncio.sleep(seconds)
            if trouble == "crash":
                run.result = "crash"
                await self._crash()
        except asyncio.CancelledError:
            is_late = world.clock.monotonic() - run.began >= TIMEOUT_SECONDS - 0.1
            result = "timeout" if is_late and world.scenario.flow_of(label).has_timeout else "cancelled"
            raise
        except Exception:
            result = "fail"
            raise
        finally:
            run.result, run.ended = result, world.clock.stamp()
        if result == "fail":
            raise RuntimeError(f"{label} fails")
        if result == "fatal":
            raise FatalError(f"{label} can never succeed")
        return {"reject": _REJECT, "park": _PARK, "release": _RELEASE}.get(result)


_REJECT, _PARK, _RELEASE = Ack.reject("rejected"), Ack.park("parked"), Ack.release()
