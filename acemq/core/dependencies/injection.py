"""One run of a function with its dependencies: their set-up, the call, and their clean-up in reverse order."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Callable, Container, Iterable, Sequence
from contextlib import closing
from types import CoroutineType
from typing import Any, TypeAlias

from acemq.core.ack import Ack, Verdict
from acemq.core.dependencies.loop_task import LoopTask
from acemq.core.dependencies.overrides import OVERRIDES
from acemq.core.dependencies.plan import DependencyCall, Plan
from acemq.core.reasons import note_dependency
from acemq.errors import AcemqError

Succeeded: TypeAlias = Callable[[Any, object], bool]
"""Takes the first supplied value and the function's result. Raises if that result has come too late to count."""


class Injection:
    """Calls a function with its dependencies."""

    def __init__(self, function: Any, parameters: Iterable[inspect.Parameter], supplied: Sequence[type]) -> None:
        """`parameters`: those that it fills. `supplied`: classes of the values that each run has, such as `Message`.

        Raises `HandlerTypeError` for a cycle, and for a parameter that nothing supplies.
        """
        self._function, self._parameters, self._supplied = function, tuple(parameters), supplied
        self._plan = Plan(function, self._parameters, supplied, overridden=False)

    def without(self, names: Container[str]) -> Injection:
        """Return one for a caller that has values for these parameters."""
        return Injection(self._function, (each for each in self._parameters if each.name not in names), self._supplied)

    async def run(
        self,
        call: Callable[..., Any],
        first: tuple[Any, ...],
        values: list[Any],
        succeeded: Succeeded,
        task: LoopTask | None = None,
    ) -> Any:
        """Return the result of `call(*first, **dependencies)`, after the clean-up. `values`: the supplied ones.

        With `task`, the coroutine never suspends: it blocks its thread instead.
        """
        plan = self._plan
        if OVERRIDES:
            plan = Plan(self._function, self._parameters, self._supplied, overridden=True)
        entered: list[tuple[DependencyCall, Any]] = []
        result: Any = None
        error: BaseException | None = None
        refusal: BaseException | None = None
        try:
            for each in plan.calls:
                try:
                    value = each.call(**{name: values[position] for name, position in each.arguments})
                    if each.is_generator:
                        manager = value
                        if each.is_async_generator:
                            value = await manager.__aenter__() if task is None else task.wait_for(manager.__aenter__())
                        else:
                            value = manager.__enter__()
                        entered.append((each, manager))
                    elif isinstance(value, CoroutineType):
                        value = await value if task is None else task.wait_for(value)  # pyright: ignore[reportUnknownArgumentType, reportUnknownVariableType]
                except Exception as failure:
                    note_dependency(failure, each.name, "set-up")
                    raise
                values.append(value)
            result = call(*first, **{name: values[position] for name, position in plan.arguments})
            if isinstance(result, CoroutineType) or inspect.isawaitable(result):
                result = await result if task is None else task.wait_for(result)  # pyright: ignore[reportUnknownArgumentType, reportUnknownVariableType]
            if entered and not succeeded(values[0], result):  # pyright: ignore[reportUnknownArgumentType]
                shown = f"Ack.{result.verdict}()" if isinstance(result, Ack) else f"a {type(result).__name__}"  # pyright: ignore[reportUnknownArgumentType]
                error = refusal = AcemqError(f"the run has returned {shown}, so its work must not be committed")
        except BaseException as failure:
            error = failure
        try:
            for each, manager in reversed(entered):
                # A generator that swallows the error changes nothing: the work has not been done.
                failed: Any = (None, None, None) if error is None else (type(error), error, error.__traceback__)
                try:
                    if not each.is_async_generator:
                        manager.__exit__(*failed)
                    elif task is None:
                        await manager.__aexit__(*failed)
                    else:
                        task.wait_for(manager.__aexit__(*failed))
                except BaseException as failure:
                    if isinstance(failure, Exception):
                        note_dependency(failure, each.name, "clean-up")
                    if error is None or isinstance(error, Exception):  # a cancellation is not replaced
                        error = failure
            if error is not refusal and error is not None:
                raise error
            return result  # pyright: ignore[reportUnknownVariableType]
        finally:
            error = refusal = failed = None  # or an error would keep itself alive: its traceback has this frame

    def run_in_thread(
        self,
        call: Callable[..., Any],
        first: tuple[Any, ...],
        values: list[Any],
        succeeded: Succeeded,
        loop: asyncio.AbstractEventLoop | None,
    ) -> Any:
        """The same for a plain function. Plain dependencies run in the current thread, and `async` ones on `loop`."""
        with closing(LoopTask(loop)) as task:
            try:
                self.run(call, first, values, succeeded, task).send(None)
            except StopIteration as end:
                return end.value
        raise AssertionError("a run with a task does not suspend")


def is_success(result: object) -> bool:
    """Whether a function that may return data has done its work."""
    return result.verdict is Verdict.ACCEPT if isinstance(result, Ack) else not isinstance(result, BaseException)
