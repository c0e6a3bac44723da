"""The waits of a drawn handler or step of a saga, and the rule for them."""

from itertools import pairwise
from math import inf

from acemq import WaitTimeoutError
from acemq.jobs.worker.workflow.branches import Suspended
from tests.simulation.jobs import scenario as times
from tests.simulation.jobs.history import DELAYS, ENDED, Wait
from tests.simulation.jobs.world import label_of, seconds_of

SLACK_SECONDS = 0.05


async def pass_waits(world, job):
    """Go through the waits of a job's task, and record what happens at each."""

    def note(name, kind, value=None):
        moment = world.clock.stamp(), seconds_of(world.store_clock.now())
        world.history.waits.append(Wait(label_of(job), name, *moment, job.fence, kind, value))

    task = world.scenario.task_of(label_of(job))
    for name, kind in task.named_waits.items():
        note(name, "reached")
        try:
            if kind == "sleep":
                value = await job.sleep(name, times.WAIT_SECONDS)
            else:
                value = await job.wait_for(name, int, timeout=times.WAIT_SECONDS if kind == "timed" else None)
        except WaitTimeoutError:
            note(name, "continued", "timeout")
            if task.fails_at_timeout:
                raise
        except Suspended:
            note(name, "suspended")
            raise
        else:
            note(name, "continued", value)


def waits_end_once_and_on_time(scenario, history):
    """A wait ends in one way: by its first signal, or by its time and not before that. Its job is woken for both.

    waiting.md: "It holds no worker, uses no attempt, and outlasts crashes and deploys."
    waiting.md: "A duration or timeout counts from the first time that the job reaches the wait"
    waiting.md: "A signal that comes before its wait is kept. Of several with one name, the first counts"
    waiting.md: "If a signal and the timeout come together, exactly one of them counts"
    waiting.md: "An expiry of the job also ends its wait."
    """
    for label in history.labels():
        for name, kind in scenario.task_of(label).named_waits.items():
            notes = [each for each in history.waits if (each.label, each.name) == (label, name)]
            signals = [each for each in history.signals if (each.label, each.name) == (label, name)]
            deadline = inf if kind == "endless" or not notes else notes[0].store_time + times.WAIT_SECONDS
            for text in (
                *_wrong_outcomes(history, kind, notes, signals, deadline),
                *_wrong_wakes(scenario, history, notes, signals, deadline),
            ):
                yield f"wait {name} of {label} {text}"


def _steps_back(history):
    return sum(each.limit for each in history.happened({"clock_back"})) + SLACK_SECONDS


def _wrong_outcomes(history, kind, notes, signals, deadline):
    firsts = [each for each in signals if each.result == "first"]
    ends = [each for each in notes if each.kind == "continued"]
    if len(firsts) > 1:
        yield f"has accepted {[each.value for each in firsts]} as the first"
    for one, later in pairwise(ends):
        if one.value != later.value:
            yield f"continues with {one.value}, and then with {later.value}"
    for end in ends:
        if kind != "sleep" and [end.value] != [each.value for each in firsts if each.at < end.at][:1]:
            yield f"continues with {end.value} at {end.at:.3f}, which was not accepted as the first"
        if end.value in (None, "timeout") and end.store_time + _steps_back(history) < deadline:
            yield f"continues at {end.at:.3f}, before its time"
    for note in [each for each in notes if each.kind == "suspended"]:
        if any(end.fence < note.fence for end in ends):
            yield f"suspends its job at {note.at:.3f}, after it has ended"
    for signal in signals:
        earlier = [each.value for each in firsts if each.at < signal.at]
        has_ended = history.state_of(signal.label, signal.at) in ENDED
        is_late = not earlier and signal.store_time + _steps_back(history) > deadline
        if signal.result == "refused" and not (has_ended or is_late or earlier == ["timeout"]):
            yield f"refuses the signal {signal.value} at {signal.at:.3f} without a reason"
        elif signal.result == "later" and not earlier:
            yield f"takes the signal {signal.value} at {signal.at:.3f} for a repeated one"


def _wrong_wakes(scenario, history, notes, signals, deadline):
    first = next((each for each in signals if each.result == "first"), None)
    for note in [each for each in notes if each.kind == "suspended"]:
        end = history.end_of(note.label, note.fence)
        if end is None or (end.call, end.state) != ("settle", "pending"):
            continue
        if any(call.is_undo and call.fence == note.fence for call in history.saga_calls_of(note.label)):
            continue  # its saga has given up the wait
        if end.attempt != history.counted_attempt(history.start_of(note.label, note.fence)) - 1:
            yield f"costs an attempt at {end.at:.3f}"
        following = next((each for each in history.changes_of(note.label) if each.at > end.at), None)
        if first and (following is None or first.at < following.at):
            last = max(first, end, key=lambda each: each.at)
            if last.due > last.store_time + SLACK_SECONDS:
                yield f"stays asleep after its signal at {first.at:.3f}"
        if first and first.at < end.at:
            continue
        task = scenario.task_of(note.label)
        has_own_limit = task.has_timeout if task.saga_steps else task.has_expiry  # the job also wakes for that
        steps_ahead = sum(each.limit for each in history.happened({"clock_ahead"}))
        is_early = end.due + _steps_back(history) < min(deadline, end.store_time + times.YEAR_SECONDS)
        if is_early and not has_own_limit and not steps_ahead:
            yield f"is due at {end.due:.3f}, before its time"
        # The time runs from the record of the wait, which the first run may not have made.
        began = next(each for each in notes if each.kind == "suspended")
        latest = began.store_time + times.WAIT_SECONDS + 2 * scenario.round_trip + SLACK_SECONDS
        if deadline < inf and end.due > latest and not history.happened({*DELAYS, "clock_ahead", "clock_back"}):
            yield f"is due at {end.due:.3f}, after its time"
