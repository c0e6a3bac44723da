"""The steps of a drawn saga, and the rule for them."""

from __future__ import annotations

import asyncio
from datetime import timedelta
from functools import partial
from itertools import combinations

from acemq import FatalError, Saga, ThrottledError, current_job
from tests.simulation.jobs import scenario as times
from tests.simulation.jobs.history import SagaCall
from tests.simulation.jobs.world import label_of

TIMEOUT = timedelta(seconds=times.TIMEOUT_SECONDS)


class SagaSteps:
    """Each call has its effect in the middle of its time, unless a trouble comes before that."""

    def __init__(self, world, crash):
        self._world, self._crash = world, crash

    def saga(self, task, *, is_new):
        saga = Saga(task.name, str)
        for number in range(task.saga_steps + is_new):
            saga = saga.step(f"s{number}", partial(self._do, number), timeout=TIMEOUT)
            saga = saga.undo(self._undo, attempts=task.attempts, timeout=TIMEOUT)
        return saga

    async def _do(self, number: int, key: str) -> int:
        await self._call(number, is_undo=False)
        return number

    async def _undo(self, key: str, number: int) -> None:
        await self._call(number, is_undo=True)

    async def _call(self, number, *, is_undo):
        job, world = current_job(), self._world
        call = SagaCall(label_of(job), number, is_undo, job.fence, world.clock.stamp())
        world.history.saga_calls.append(call)
        source = world.scenario.source_of(call.label)
        trouble = self._trouble_of(source, call)
        try:
            await asyncio.sleep(times.HANG_SECONDS if trouble == "hang" else source.work_seconds / 2)
            match trouble:
                case "fail":
                    raise ConnectionError("the service is away")
                case "fatal":
                    raise FatalError("the order is wrong")
                case "throttle":
                    raise ThrottledError(retry_after=timedelta(seconds=times.THROTTLE_SECONDS))
            call.has_worked = True
            await (self._crash() if trouble == "crash" else asyncio.sleep(source.work_seconds / 2))
        except BaseException:
            call.has_failed = job.cancelled is None
            raise

    def _trouble_of(self, source, call):
        trouble, step = (source.undo_trouble, 0) if call.is_undo else (source.trouble, source.troubled_step)
        calls = self._world.history.saga_calls_of(call.label)
        made = sum((each.step, each.is_undo) == (call.step, call.is_undo) for each in calls)
        return (
            trouble
            if call.step == step and made <= (min(source.times, 2) if trouble == "crash" else source.times)
            else None
        )


def violations_of_saga(scenario, history, label):
    calls = [call for call in history.saga_calls_of(label) if not _is_late(history, call)]
    for one, later in combinations(calls, 2):
        if one.is_undo and not later.is_undo:
            yield f"{label} runs step {later.step} at {later.at:.3f}, after its undoing has begun"
        elif not later.is_undo and later.step < one.step:
            yield f"{label} repeats the recorded step {later.step} at {later.at:.3f}"
        elif one.is_undo and one.fence == later.fence and later.step > one.step:
            yield f"{label} undoes step {later.step} after step {one.step}"
    done = {call.step for call in calls if call.has_worked and not call.is_undo}
    undone = {call.step for call in calls if call.has_worked and call.is_undo}
    last_calls = {call.step: call for call in calls if not call.is_undo}
    left = done - undone - {step for step, call in last_calls.items() if call.has_failed}
    end, task = history.changes_of(label)[-1], scenario.task_of(label)
    if undone - done:
        yield f"{label} undoes the steps {sorted(undone - done)}, which were never done"
    if end.state == "succeeded":
        if undone or not done >= set(range(task.saga_steps)):
            yield f"{label} has succeeded with the steps {sorted(done)} done and {sorted(undone)} undone"
    elif left and label not in history.half_done:
        yield f"{label} is dead as {end.reason}, leaves the steps {sorted(left)} done, and is not shown as half done"
    elif left and end.call == "cancel":
        yield f"the cancel of {label} leaves the steps {sorted(left)} done"
    is_cancelled = any(each.label == label for each in history.happened({"cancel_done", "cancel_requested"}))
    has_cause = is_cancelled or task.has_timeout or any(call.has_failed and not call.is_undo for call in calls)
    if end.reason in ("compensated", "unresolved") and not has_cause:
        yield f"{label} is undone, although no step has failed"
    if end.reason == "unresolved" and not any(call.has_failed and call.is_undo for call in calls):
        yield f"{label} is unresolved, although no undo has failed"


def _is_late(history, call):
    """Whether a frozen or cut off worker has made the call after it lost the job."""
    end = history.end_of(call.label, call.fence)
    return end is not None and end.call == "recover" and end.at < call.at
