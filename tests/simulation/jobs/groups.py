"""The turns that groups get, and the rule for them."""

from collections import Counter

from acemq.jobs import JobFilter, JobState, Place
from tests.simulation.jobs.history import Turn
from tests.simulation.jobs.world import MAX_JOBS


async def record_turns(world, process, request, fetched):
    """Record the jobs of a fetch, each with the groups that it has left waiting."""
    active = (await world.store.page(Place.ACTIVE, JobFilter(), None, MAX_JOBS)).rows
    in_flight = Counter((job.queue, job.group) for job in active if job.state is not JobState.PENDING)
    due = [job for job in active if job.state is JobState.PENDING and job.due_at <= fetched.now]
    due = [job for job in due if job.view not in ("locked", "waiting") and job.task in request.tasks and not job.node]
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

    rates.md: "workers take one due job of each group in turn, regardless of its task"
    rates.md: "The jobs without a group take their turns like one more group."
    rates.md: "limits the running jobs of each of its groups, on all workers together"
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
