"""The steps of a drawn saga, and the rule for them."""

import asyncio
from datetime import timedelta
from functools import partial
from itertools import combinations, groupby, pairwise
from math import inf

from acemq import FatalError, Saga, ThrottledError
from acemq.jobs import current_job
from tests.simulation.jobs import scenario as times
from tests.simulation.jobs.history import DELAYS, STOPS, SagaCall
from tests.simulation.jobs.waits import pass_waits
from tests.simulation.jobs.world import label_of

TIMEOUT = timedelta(seconds=times.TIMEOUT_SECONDS)
CANCELS = {"cancel_done", "cancel_requested"}


class SagaSteps:
    """Each call has its effect in the middle of its time, unless a trouble comes before that."""

    def __init__(self, world, crash):
        self._world, self._crash = world, crash

    def saga(self, task, *, is_new):
        saga, own = Saga(task.name, str), {"attempts": task.attempts} if task.undo_has_attempts else {}
        for number in range(task.saga_steps + is_new):
            saga = saga.step(f"s{number}", partial(self._do, number), timeout=TIMEOUT)
            saga = saga.undo(self._undo, timeout=TIMEOUT, **own)
        return saga

    async def _do(self, number: int, key: str) -> int:
        if number == self._world.scenario.task_of(label_of(current_job())).waiting_step:
            await pass_waits(self._world, current_job())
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
                case "fail" if number % 2 and not is_undo:
                    call.has_worked = True
                    raise RuntimeError("the client has no answer") from ConnectionResetError()
                case "fail":
                    raise ConnectionError("the service is away")
                case "fatal":
                    raise FatalError("the order is wrong")
                case "throttle":
                    raise ThrottledError(retry_after=timedelta(seconds=times.THROTTLE_SECONDS))
            call.has_worked = True
            await (self._crash() if trouble == "crash" else asyncio.sleep(source.work_seconds / 2))
            call.answer = "result"
        except BaseException as error:
            call.has_failed = job.cancelled is None
            if isinstance(error.__cause__, ConnectionResetError):
                call.answer = "lost"
            elif isinstance(error, Exception):
                call.answer = "fatal" if trouble == "fatal" else "error"
            raise
        finally:
            call.ended = world.clock.stamp()

    def _trouble_of(self, source, call):
        trouble, step, most = source.trouble, source.troubled_step, source.times
        if call.is_undo:
            trouble, step, most = source.undo_trouble, source.troubled_undo, source.undo_times
        calls = self._world.history.saga_calls_of(call.label)
        made = sum((each.step, each.is_undo) == (call.step, call.is_undo) for each in calls)
        if trouble == "fail" and most == 1:
            step = call.step  # each fails once, and has attempts of its own
        return trouble if call.step == step and made <= (min(most, 2) if trouble == "crash" else most) else None


def violations_of_saga(scenario, history, label):
    calls = [call for call in history.saga_calls_of(label) if not _is_late(history, call)]
    for one, later in combinations(calls, 2):
        if one.is_undo and not later.is_undo:
            yield f"{label} runs step {later.step} at {later.at:.3f}, after its undoing has begun"
        elif not later.is_undo and later.step < one.step:
            yield f"{label} repeats the recorded step {later.step} at {later.at:.3f}"
        elif one.is_undo and one.fence == later.fence and later.step > one.step:
            yield f"{label} undoes step {later.step} after step {one.step}"
    undos = [call for call in calls if call.is_undo]
    for one, following in pairwise(undos):
        is_recorded = one.has_worked and not one.has_failed and one.fence == following.fence
        if is_recorded and (again := [each for each in undos if each.step == one.step and each.at > one.at]):
            yield f"{label} repeats the recorded undo of step {one.step} at {again[0].at:.3f}"
    yield from _wrong_attempts(scenario, history, label, calls)
    yield from _wrong_ends(scenario, history, label, calls)
    done = {call.step for call in calls if call.has_worked and not call.is_undo}
    undone = {call.step for call in calls if call.has_worked and call.is_undo}
    last_calls = {call.step: call for call in calls if not call.is_undo}
    left = done - undone - {step for step, call in last_calls.items() if call.answer == "fatal"}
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
    is_cancelled = any(each.label == label for each in history.happened(CANCELS))
    has_cause = (
        is_cancelled
        or task.fails_at_timeout
        or task.has_timeout
        or any(call.has_failed and not call.is_undo for call in calls)
    )
    if end.reason in ("compensated", "unresolved") and not has_cause:
        yield f"{label} is undone, although no step has failed"
    if end.reason == "compensated" and left:
        yield f"{label} is compensated, and leaves the steps {sorted(left)} done"
    untried = {step for step in left if last_calls[step].answer == "result"} - {call.step for call in undos}
    if end.reason in ("compensated", "unresolved") and untried:
        yield f"{label} is {end.reason}, and has not tried to undo the steps {sorted(untried)}"
    if (end.state == "succeeded" or end.reason == "compensated") and label in history.half_done:
        yield f"{label} is shown as half done, and is not"
    for cancel in [each for each in history.happened(CANCELS) if each.label == label]:
        for call in [each for each in calls if not each.is_undo and each.at > cancel.began + 2]:
            is_requeued = any(each.call == "requeue" and each.at > cancel.began for each in history.changes_of(label))
            has_waited = task.waits and call.step == task.waiting_step  # it has begun before its waits
            if not (is_requeued or has_waited) and not history.happened(
                DELAYS, cancel.began - times.HEARTBEAT_SECONDS, call.at
            ):
                yield f"{label} begins step {call.step} at {call.at:.3f}, after its cancel"


def _wrong_ends(scenario, history, label, calls):
    """Yield what is wrong with the ends of a saga before and after a requeue."""
    # sagas.md: "requeue, which tries the remaining ones"
    since = 0
    for end in history.changes_of(label):
        if end.reason not in ("compensated", "unresolved"):
            continue
        last_undos = {call.step: call for call in calls if call.is_undo and call.at < end.at}
        failed = [call for call in last_undos.values() if call.has_failed]
        is_unknown = _has_unknown_step(scenario, history, end, calls)
        # A worker that is lost or stopped may have begun a step, for all that the next one knows.
        is_cut = history.happened(STOPS, until=end.at) or any(c.call == "recover" for c in history.changes_of(label))
        what = f"{label} is {end.reason} at {end.at:.3f}"
        if end.reason == "compensated" and is_unknown:
            yield f"{what}, although the outcome of a step is unknown"
        is_wrong = bool(failed) if end.reason == "compensated" else not (failed or is_unknown or is_cut)
        if is_wrong or any(call.at < since for call in failed):
            yield f"{what}, after the failed undos {[call.step for call in failed]}"
        since = end.at


def _has_unknown_step(scenario, history, end, calls):
    """Whether the last step has lost its answer or was cut off, also in a wait, and has given no answer since."""
    forward, task = [call for call in calls if not call.is_undo and call.at < end.at], scenario.task_of(end.label)
    has_waited = any(each.label == end.label and each.at < end.at for each in history.waits)
    if has_waited and all(call.step < task.waiting_step for call in forward):
        return True
    answers = [call.answer for call in forward if call.step == forward[-1].step and call.answer != "error"]
    return answers[-1:] in ([None], ["lost"])


def _wrong_attempts(scenario, history, label, calls):
    """Yield what is wrong with the number and the times of the calls of each step and undo function."""
    task, source, changes = scenario.task_of(label), scenario.source_of(label), history.changes_of(label)
    for call in calls:
        is_frozen = history.happened({"freeze"}, call.at, call.ended)
        if times.TIMEOUT_SECONDS + 0.1 < call.ended - call.at < inf and not is_frozen:
            yield f"{label} runs step {call.step} at {call.at:.3f} beyond its time limit"
        # The limit of a step includes the calls of the store for its waits.
        is_early = call.has_failed and call.answer is None and call.ended - call.at < times.TIMEOUT_SECONDS - 0.1
        is_frozen = history.happened({"freeze"}, call.at - times.TIMEOUT_SECONDS, call.ended)
        if is_early and not is_frozen and not (task.waits and call.step == task.waiting_step):
            yield f"{label} has step {call.step} cut off at {call.ended:.3f}, before its time limit"
    for before, call in pairwise(calls) if task.has_timeout else ():
        # The first step of a run may be in doubt, and then runs in any case. Waits can delay the call of a step.
        is_limited = not call.is_undo and before.fence == call.fence
        is_limited = is_limited and not (task.waits and call.step == task.waiting_step)
        if is_limited and calls[0].at + times.TIMEOUT_SECONDS + 0.1 < call.at:
            yield f"{label} begins step {call.step} at {call.at:.3f}, after the timeout of its saga"
    # A failure counts only if its worker has recorded it.
    if any(each.call in ("recover", "requeue") for each in changes) or history.happened(
        {"stop", "forced_stop"}, until=changes[-1].at
    ):
        return
    for one, later in pairwise(calls):
        is_same = (one.step, one.is_undo) == (later.step, later.is_undo)
        if is_same and not one.has_failed and one.ended < inf:
            yield f"{label} repeats step {one.step} at {later.at:.3f}, which has not failed"
        elif is_same and not (one.is_undo and task.undo_has_attempts) and not history.happened({"clock_ahead"}):
            trouble = source.undo_trouble if one.is_undo else source.trouble
            wait = max(times.THROTTLE_SECONDS if trouble == "throttle" else 0, task.retry_seconds)
            if trouble == "fatal" or later.at < one.ended + wait - 0.01 or later.fence == one.fence:
                yield f"{label} tries step {one.step} again at {later.at:.3f}, too early, in vain or in the same run"
    is_cut_short = task.has_timeout or any(each.label == label for each in history.happened(CANCELS))
    for (step, is_undo), same in groupby(calls, lambda call: (call.step, call.is_undo)):
        failures = [call.has_failed for call in same]
        may_end_early = not is_undo and (is_cut_short or source.trouble == "fatal")
        if sum(failures) > task.attempts or (all(failures) and len(failures) < task.attempts and not may_end_early):
            yield f"{label} has {len(failures)} attempts at {'undoing ' * is_undo}step {step}, of {task.attempts}"


def _is_late(history, call):
    """Whether a frozen or cut off worker has made the call after it lost the job."""
    end = history.end_of(call.label, call.fence)
    return end is not None and end.call == "recover" and end.at < call.at
