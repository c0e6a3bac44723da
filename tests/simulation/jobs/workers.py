"""The rules for workers: when they start handlers, and when they cancel them."""

from math import inf

from tests.simulation.jobs import scenario as times
from tests.simulation.jobs.history import DEATHS, DELAYS, STOPS
from tests.simulation.jobs.scenario import Job

SLACK_SECONDS = 0.05
POLL_SECONDS = 1.5 * times.HEARTBEAT_SECONDS


def is_deaf(scenario, run):
    source = scenario.source_of(run.label)
    return isinstance(source, Job) and source.trouble == "deaf"


def handlers_are_cancelled_for_a_cause(scenario, history):
    """A handler is cancelled at its time limit, and when its worker learns that it has lost the job.

    guide.md: "is cancelled and retried"
    guide.md: "It cancels the handler when it learns that the job was recovered."
    guide.md: "While the store is unreachable, handlers continue"
    """
    for run in history.runs:
        task = scenario.task_of(run.label)
        what = f"{run.label} runs from {run.began:.3f} to {run.ended:.3f}"
        losses = history.happened({"lease_lost"}, run.began, run.ended, run.process)
        losses = [each for each in losses if (each.label, each.limit) == (run.label, run.fence)]
        if run.cancelled == "lease_lost" and not losses:
            yield f"{what}, and is cancelled although its worker still has the job"
        started = next(each.at for each in history.starts() if (each.label, each.fence) == (run.label, run.fence))
        if run.cancelled == "timeout" and run.ended < started + times.TIMEOUT_SECONDS - SLACK_SECONDS:
            yield f"{what}, and is cancelled before its time limit"
        ends = [each.began for each in losses] + ([run.began + times.TIMEOUT_SECONDS] if task.has_timeout else [])
        due = min(ends, default=inf)
        # results.md: "A cancelled run records the steps that have returned"
        is_late = run.ended > due + SLACK_SECONDS + (scenario.round_trip if task.steps else 0)
        is_held = history.happened(DELAYS if task.steps and run.cancelled else {"freeze"}, due, run.ended, run.process)
        if is_late and not is_held and not (is_deaf(scenario, run) and (run.cancelled or run.result == "killed")):
            yield f"{what}, and should have been cancelled at {due:.3f}"


def due_jobs_start_in_order(scenario, history):
    """A worker keeps to its concurrency, and takes higher priorities first. No due job waits for an idle worker.

    guide.md: "fetches only tasks that it knows, and only as many jobs as it can start at once"
    guide.md: "those with a higher priority run first"
    order.md: "After a dead job, the next one runs."
    """
    spans = [(start, history.end_of(start.label, start.fence)) for start in history.starts()]
    spans = [(start, end.at if end else inf) for start, end in spans]
    for run in history.runs:
        beside = [each for each in history.runs if each.process == run.process and each.began <= run.began < each.ended]
        if sum(not (each.cancelled or is_deaf(scenario, each)) for each in beside) > scenario.concurrency:
            yield f"{run.label} exceeds the concurrency of {run.process} at {run.began:.3f}"
    for start, _ in spans:
        source, task = scenario.source_of(start.label), scenario.task_of(start.label)
        since = _free_since(scenario, history, start)
        if task.is_renamed or task.has_group_rate or since is None or _is_disturbed(history, start.at):
            continue
        for other, _ in spans:
            rival = scenario.source_of(other.label)
            is_lower = getattr(rival, "priority", 0) < getattr(source, "priority", 0)
            is_first = since < other.fetched - SLACK_SECONDS - scenario.round_trip and other.fetched < start.fetched
            if is_lower and is_first and scenario.task_of(other.label).queue == task.queue:
                yield f"{other.label} is fetched at {other.fetched:.3f}, before {start.label} with its higher priority"
        latest = max([since, *(end for _, end in spans if end < start.at)])
        is_busy = sum(other.at <= start.fetched - 1 < end for other, end in spans) >= scenario.concurrency
        if start.at - latest > 1.25 * POLL_SECONDS + 4 * scenario.round_trip and not is_busy:
            yield f"{start.label} starts at {start.at:.3f}, and could have since {latest:.3f}"


def _free_since(scenario, history, start):
    """Return the time from which nothing has kept a job from this start. `None`: a lock or a dependency may have."""
    source = scenario.source_of(start.label)
    if source.lock or getattr(source, "after", ()) or scenario.task_of(start.label).dedupe == "debounce":
        return None
    before = [each for each in history.changes_of(start.label) if each.at < start.at][-1]
    wakes = [each.due for each in history.signals if each.label == start.label and before.at < each.at < start.at]
    return max(before.at, min([before.due, *wakes]))


def _is_disturbed(history, until):
    return history.happened(
        {*DELAYS, *DEATHS, *STOPS, "down", "pause", "cap", "cap_groups", "clock_ahead", "clock_back"}, until=until
    )
