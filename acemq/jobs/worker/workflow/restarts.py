"""Turns a `JobRestart` into the outcome of its run."""

from datetime import timedelta
from typing import Any

from acemq.errors import FatalError
from acemq.jobs.stores.signals import RESTARTS, Restarts, as_entry, outlasts_restart, permissions
from acemq.jobs.tasks.task import Call, Task
from acemq.jobs.values import GROUP_HEADER, FetchedJob, Restart, Snooze
from acemq.jobs.worker.workflow.inbox import Inbox
from acemq.jobs.worker.workflow.journal import Journal
lazy from acemq.jobs.worker.handling.job_run import JobRun


async def restart(run: JobRun, journal: Journal, inbox: Inbox, call: Call) -> Snooze:
    if problem := _problem_of(run, call):
        raise FatalError(f"JobRestart {problem}")
    # The journal may lack a step whose write was cancelled. After the restart, its record would skip the next one.
    stored = await journal.ask(lambda store: store.steps(journal.job.id))
    taken = filter(outlasts_restart, inbox.taken.union(permissions(stored)))
    restarts = Restarts(Restarts.of(stored).count + 1, tuple(sorted(taken)))
    new = Restart(
        payload=call.payload,
        content_type=call.content_type,
        headers=run.job.headers,
        forget=tuple(name for name in stored if not outlasts_restart(name)),
        entries={RESTARTS: as_entry(restarts)},
    )
    note = f"restart {restarts.count}"
    return Snooze(job=journal.job, delay=timedelta(), note=note, suspends=True, clears_failure=True, restart=new)


def _problem_of(run: JobRun, call: Call) -> str | None:
    task = run.task
    if task.defaults.process or not task.arguments.takes_context:
        return "is for workflows; give the task a JobContext parameter, and leave out process=True"
    if run.own_end.transaction is not None:
        return "comes after finish_in(), which has ended the job; write in a step with once() instead"
    if call.task != task.name:
        return f"has a call of {call.task!r}, but a job keeps its task {task.name!r}; enqueue the other one in a step"
    if call.options.group not in (None, run.job.headers.get(GROUP_HEADER)):
        return "names another group, but a job keeps its own; write options(group=job.group)"
    if len(call.payload.encode()) > (most := run.worker_context.runtime.limits.payload):
        return f"has arguments of more than {most:,} bytes; store the data elsewhere, and pass its key"
    if task.key_parameters and _key_of(task, call) != _key_of(task, run.job):
        return "has arguments with another idempotency key, but a job keeps its own; leave those of the key as they are"
    return None


def _key_of(task: Task[..., Any], call: Call | FetchedJob) -> str:
    assert task.defaults.idempotency is not None
    given = task.arguments.with_defaults(task.arguments.decode(call.payload, call.content_type))
    return task.defaults.idempotency.key(**{name: given[name] for name in task.key_parameters})
