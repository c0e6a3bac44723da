"""The turns that groups get, and the rules for their turns and rates."""

from collections import Counter

from acemq.jobs import JobFilter, JobState, Place
from tests.simulation.jobs.history import DELAYS, Turn
from tests.simulation.jobs.scenario import GROUP_PERIOD_SECONDS, GROUP_RATE, THROTTLE_SECONDS
from tests.simulation.jobs.world import MAX_JOBS


async def record_turns(world, process, request, fetched):
    """Record the jobs of a fetch, each with the groups that it has left waiting."""
    active = (await world.store.page(Place.ACTIVE, JobFilter(), None, MAX_JOBS)).rows
    in_flight = Counter((job.queue, job.group) for job in active if job.state is not JobState.PENDING)
    due = [job for job in active if job.state is JobState.PENDING and job.due_at <= fetched.now]
    due = [job for job in due if job.view not in ("locked", "waiting") and job.task in request.tasks and not job.node]
    # The jobs that are fetched may take the rest of their group's rate.
    counted = {(job.queue, job.group) for job in active if job.state is JobState.FETCHED or job.view == "held"}
    due = [job for job in due if job.task not in request.group_rates or (job.queue, job.group) not in counted]
    at = world.clock.stamp()
    for taken in (job for each in fetched.jobs for job in active if job.id == each.job.id):
        cap = world.group_caps.get(taken.queue)
        rivals = {job.group for job in due if (job.queue, job.priority) == (taken.queue, taken.priority)}
        waiting = sorted(each or "" for each in rivals if not (each and cap and in_flight[taken.queue, each] >= cap))
        excess = max(0, in_flight[taken.queue, taken.group] - cap) if taken.group and cap else 0
        line = process, taken.queue, taken.priority
        world.history.turns.append(Turn(world.labels[taken.id], at, line, taken.group or "", waiting, excess))


def groups_take_turns(scenario, history):
    """No worker serves a group twice while another one waits, and no group exceeds its cap.

    limits.md: "workers take one due job of each group in turn, regardless of its task"
    limits.md: "The jobs without a group take their turns like one more group."
    limits.md: "limits the running jobs of each of its groups, on all workers together"
    """
    for index, turn in enumerate(history.turns):
        if turn.excess:
            yield f"{turn.label} is fetched at {turn.at:.3f}, beyond the cap of its group"
        passed = set(turn.waiting) - {turn.group}
        for later in history.turns[index + 1 :]:
            if later.line[1:] == turn.line[1:]:
                passed -= {later.group}
            if later.line == turn.line:
                passed &= set(later.waiting)
                if later.group == turn.group and passed:
                    yield f"{later.label} follows {turn.label} of its group, while the groups {sorted(passed)} wait"
                    break


def groups_keep_their_rates(scenario, history):
    """No job starts while its group has no rate left, or is held after a throttled failure.

    limits.md: "A job starts as long as some budget remains, and is then charged its full cost."
    limits.md: "With a `group_rate`, the job's whole group is then rate-limited on all workers, for those seconds"
    """
    if history.happened({"clock_ahead", "clock_back"}):
        return
    starts = []
    for start in history.starts():
        if (task := scenario.task_of(start.label)).has_group_rate:
            call = scenario.source_of(history.call_of(start.label, start.at).call)
            starts.append((start, (task.queue, call.group), call.cost, history.run_of(start.label, start.fence)))
    for start, group, _, _ in starts:
        earlier = [(each, cost, run) for each, of, cost, run in starts if of == group and each.at < start.at]
        since = start.store_time - GROUP_PERIOD_SECONDS + 0.001
        if (used := sum(cost for each, cost, _ in earlier if each.store_time > since)) >= GROUP_RATE:
            yield f"{start.label} starts at {start.at:.3f}, although its group has used {used}"
        for each, _, run in earlier:
            end = history.end_of(each.label, each.fence)
            is_recorded = run and run.result == "throttle" and end and end.call == "settle" and end.at < start.at
            if (
                is_recorded
                and start.at < run.ended + THROTTLE_SECONDS
                and not history.happened(DELAYS, run.ended, end.at)
            ):
                yield f"{start.label} starts at {start.at:.3f}, although {run.label} was throttled at {run.ended:.3f}"
