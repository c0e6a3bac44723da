"""The rule for `on_death=`. No worker serves the queue of the hooks, so their jobs do not concern the other rules."""

from math import inf

from tests.simulation.jobs.history import DEATHS, DELAYS, STOPS

NOTICE_SECONDS = 8
"""Time in which an undisturbed worker stores a hook."""
_DISTURBANCES = {*DEATHS, *DELAYS, *STOPS, "down", "clock_back"}


def each_death_gets_one_hook(scenario, history):
    """A job that stays dead gets a hook. No job gets more hooks than it has had deaths.

    recipes.md: "Workers enqueue the `on_death` task once for each dead job"
    recipes.md: "whichever process has recorded it"
    recipes.md: "may not run if an operator requeues or deletes the dead job before a worker notices it."
    """
    for label in dict.fromkeys([*history.labels(), *(hook.label for hook in history.hooks)]):
        deaths = _deaths(scenario, history, label)
        for earlier, hook in enumerate(each for each in history.hooks if each.label == label):
            if (count := sum(died < hook.at for died, _ in deaths)) <= earlier:
                yield f"{label} gets hook number {earlier + 1} at {hook.at:.3f}, after {count} deaths with a hook"
    for label, died in missing_hooks(scenario, history):
        yield f"{label} is dead from {died:.3f} on, and gets no hook"


def missing_hooks(scenario, history):
    """Yield each job and time of a death that must get a hook, and has none yet."""
    for label in history.labels():
        for died, until in _deaths(scenario, history, label):
            is_disturbed = history.happened(_DISTURBANCES, until=died + NOTICE_SECONDS)
            is_seen = until - died > NOTICE_SECONDS and not is_disturbed
            is_met = any(hook.label == label and died < hook.at < until + NOTICE_SECONDS for hook in history.hooks)
            if (until == inf or is_seen) and not is_met:
                yield label, died


def _deaths(scenario, history, label):
    """Return the times from which and until which a job of a task with a hook was dead."""
    changes = history.changes_of(label)
    if not changes or not scenario.task_of(label).has_hook:
        return []
    purged = next((each.began for each in history.happened({"purge"}) if each.label == label), inf)
    ends = [*(each.at for each in changes[1:]), purged]
    return [(change.at, end) for change, end in zip(changes, ends, strict=True) if change.state == "dead"]
