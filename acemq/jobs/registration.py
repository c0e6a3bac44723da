"""Registers a task with its `Jobs`, and checks its hook and its retry policy."""

from collections.abc import Callable
from functools import partial
from typing import Any

from acemq._util.checks import check_count
from acemq.core.message import callable_name
from acemq.core.retry import RetryPolicy, check_retry
from acemq.errors import ConfigurationError, JobRefusedError, TaskDefinitionError
from acemq.jobs.formats.ids import new_job_id
from acemq.jobs.limits import optional_span
from acemq.jobs.tasks.calls import Call, TaskOptions
from acemq.jobs.tasks.enqueueing import Enqueuer
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.tasks.task import ConfiguredTask, Task
from acemq.jobs.values import JobRecord
from acemq.jobs.worker.once import once_of
from acemq.jobs.worker.once.task import OnceTask


def register_task(
    runtime: JobRuntime,
    enqueuer: Enqueuer,
    name: str,
    options: TaskOptions,
    on_death: ConfiguredTask[[str], Any] | None,
    function: Callable[..., Any],
) -> Task[..., Any]:
    """Make a task of the function. Enter it, its rate and its hook under its name and each alias."""
    names = (name, *options.aliases)
    if isinstance(function, Task):
        raise TaskDefinitionError(f"{function!r} is a task already; for a second name, use aliases=")
    if taken := [each for each in names if each in runtime.tasks]:
        other = runtime.tasks[taken[0]]
        raise TaskDefinitionError(
            f"task {taken[0]!r} exists already, for {callable_name(other.function)!r}; choose another name"
        )
    _check_same_group_rate(runtime, name, options)
    if (once := once_of(function)) is None:
        task: Task[..., Any] = Task(name, function, options, enqueuer)
    else:
        task = OnceTask(name, function, once, options, enqueuer)
    runtime.tasks.update(dict.fromkeys(names, task))
    if options.rate is not None:
        runtime.rates.update(dict.fromkeys(names, options.rate))
    if options.group_rate is not None:
        runtime.group_rates.update(dict.fromkeys(names, options.group_rate))
    if on_death is not None:
        runtime.death_hooks.update(dict.fromkeys(names, partial(_call_after_death, on_death)))
    return task


def _check_same_group_rate(runtime: JobRuntime, name: str, options: TaskOptions) -> None:
    for other, rate in runtime.group_rates.items():
        if options.group_rate not in (None, rate) and runtime.tasks[other].defaults.queue == options.queue:
            raise TaskDefinitionError(
                f"task {name!r} has a group_rate of {options.group_rate}, and {other!r} one of {rate}, but the tasks "
                f"of queue {options.queue!r} share one count for each group; give both the same rate, or another queue"
            )


def check_death_hook(hook: ConfiguredTask[[str], Any], enqueuer: Enqueuer) -> None:
    if getattr(hook, "_enqueuer", None) is not enqueuer:
        raise ConfigurationError(f"on_death={hook!r} must be a task of these Jobs; decorate it with @jobs.task(…)")
    try:
        call = hook.call(new_job_id())
    except (TypeError, JobRefusedError) as error:
        raise ConfigurationError(f"on_death={hook!r} must take the id of a job as a text: {error}") from None
    if call.options.after or call.options.dedupe:
        raise ConfigurationError("after= and dedupe= are for a single job; leave them out in on_death=")


def _call_after_death(hook: ConfiguredTask[[str], Any], job: JobRecord) -> Call:
    return hook.call(job.id)


def check_policy(policy: RetryPolicy) -> RetryPolicy:
    check_retry(policy)
    optional_span("give_up_after", policy.max_age)
    if policy.max_attempts is not None:
        check_count("max_attempts", policy.max_attempts)
    return policy
