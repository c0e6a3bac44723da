"""A task whose function has `once`."""

from collections.abc import Callable, Mapping
from functools import partial, wraps
from typing import Any, cast

from acemq._util.inspection import as_one_partial, signature_of
from acemq.errors import TaskDefinitionError
from acemq.jobs.tasks.calls import TaskOptions
from acemq.jobs.tasks.context import current_job, run_of
from acemq.jobs.tasks.direct_calls import DirectCall
from acemq.jobs.tasks.enqueueing import Enqueuer
from acemq.jobs.tasks.task import Task
from acemq.jobs.worker.once.records import TaskRecord
lazy from acemq.jobs.worker.handling.job_run import JobRun
lazy from acemq.jobs.worker.once.claim import JobFunction
lazy from acemq.jobs.worker.once.function import OnceInJobs


class OnceTask(Task[..., Any]):
    """Its worker sees a function without dependencies, because each transaction gets its own."""

    def __init__(
        self, name: str, written: Callable[..., Any], once: OnceInJobs, defaults: TaskOptions, enqueuer: Enqueuer
    ) -> None:
        if defaults.process:
            raise TaskDefinitionError(f"task {name!r} has once(), but a child cannot end its job; remove process=True")
        self._written = written
        self._once = once
        function = once.for_task(written, enqueuer.runtime.own_store)

        def call_plain(*context: object, **_: object) -> Any:
            return run_as_task(function, lambda arguments: partial(written, *context, **arguments))

        async def call_async(*args: object, **kwargs: object) -> object:
            return await call_plain(*args, **kwargs)

        bound = as_one_partial(written)
        signature = signature_of(written)
        hidden = {*once.supplied, *bound.keywords}
        arguments = [each for each in signature.parameters.values() if each.name not in hidden]
        for_worker = wraps(bound.func, updated=())(call_async if function.is_async else call_plain)
        vars(for_worker)["__signature__"] = signature.replace(parameters=arguments)
        super().__init__(name, for_worker, defaults, enqueuer)
        # A step that is given this task finds its `once`, its result type and its parameters here.
        self.__wrapped__ = written
        self.__signature__ = signature_of(partial(written, None)) if self.arguments.takes_context else signature

    def __call__(self, /, *args: Any, **kwargs: Any) -> Any:
        """A direct call has no record. A caller that brings its own session must also commit it."""
        arguments: dict[str, object] = {}
        context = DirectCall(self, arguments).context(self._enqueuer.runtime.clock)
        first = (context,) if self.arguments.takes_context else ()
        given = signature_of(self._written).bind_partial(*first, *args, **kwargs).arguments
        arguments.update((name, value) for name, value in given.items() if name in self.arguments.names)
        return self._once.call_directly(partial(self._written, *first, *args, **kwargs), context)


def run_as_task(
    function: JobFunction, bind: Callable[[Mapping[str, Any]], Callable[..., object]], *, has_chosen_retry: bool = True
) -> Any:
    """Call the function, and end the current job in its transaction. For an `async` function, await the result.

    `bind` takes the arguments of the job, and returns a call that lacks only the dependencies.
    `has_chosen_retry` is false for a task of Django that has its single attempt only by default.
    """
    run = cast("JobRun", run_of(current_job()))
    is_repeat = False

    def call(**dependencies: object) -> object:
        nonlocal is_repeat
        if is_repeat:  # The call that was rolled back may have changed its arguments.
            run.decode_arguments()
        is_repeat = True
        return bind(run.arguments)(**dependencies)

    return function.in_transaction(call, TaskRecord(run, has_chosen_retry=has_chosen_retry))()
