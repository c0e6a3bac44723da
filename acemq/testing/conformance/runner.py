"""Makes a test of a scenario. The test runs it in an event loop of its own, and reports its result."""

import asyncio
import gc
import io
import logging
import os
import sys
import time
import warnings
from collections.abc import Callable, Coroutine, Mapping
from contextlib import suppress
from typing import Any, ClassVar, Protocol

import msgspec
import pytest

from _acemq_pytest import KEY
from acemq.core.transport import Capabilities
from acemq.testing.conformance.hooks import Hooks, Impossible, NotSupplied
from acemq.testing.conformance.scenario import IS_DECLARED, Scenario, ScenarioResult
from acemq.testing.conformance.timing import time_factor
from acemq.testing.conformance.workbench import Workbench

SCENARIO_SECONDS = 60.0
"""Time limit of a scenario, before the time factor."""
TASKS_END_SECONDS = 2.0
"""Time limit for the last tasks of a closed transport."""
_LEFT_BY_ASYNCPG = "Future exception was never retrieved: ConnectionError('unexpected connection_lost() call')"
"""asyncpg leaves this if a login is cancelled just as its socket opens. No caller can reach that future."""


type Body = Callable[[Any, Workbench], Coroutine[Any, Any, None]]
type Test = Callable[[Any, Callable[[str, object], None]], None]


def scenario(id: str, title: str, *needs: str, small: bool = False) -> Callable[[Body], Test]:
    """Turn a coroutine function into a test function, which runs it in an event loop of its own."""
    for need in needs:
        IS_DECLARED[need]  # a KeyError here is a misspelt capability

    return lambda body: as_test(Scenario(id, title, needs, small), body, run_scenario)


def as_test(this: Scenario, body: Any, run: Callable[[Any, Scenario, Any], ScenarioResult]) -> Test:
    """Make a test function of a scenario."""

    def test(self: Any, record_property: Callable[[str, object], None]) -> None:
        result = run(self, this, body)
        record_property(KEY, result.as_dict())
        result.raise_outcome()

    test.__name__ = body.__name__
    test.__qualname__ = body.__qualname__
    test.__module__ = body.__module__
    test.__doc__ = f"{this.id}: {this.title}"
    test.scenario = this  # type: ignore[attr-defined]  # pyright: ignore[reportFunctionMemberAccess]
    test.body = body  # type: ignore[attr-defined]  # pyright: ignore[reportFunctionMemberAccess]
    return test


def scenarios_of(suite: type) -> dict[str, tuple[Scenario, Body]]:
    """Return the scenarios of a suite by id."""
    found: dict[str, tuple[Scenario, Body]] = {}
    for name in dir(suite):
        test: Any = getattr(suite, name)
        this: object = getattr(test, "scenario", None)
        if isinstance(this, Scenario):
            found[this.id] = this, test.body
    return dict(sorted(found.items()))


def run_scenario(suite: Hooks, which: Scenario, body: Body) -> ScenarioResult:
    """Run a scenario. Its errors are part of the result and not raised."""
    return result_of(suite, which, lambda result: _run(suite, which, body, result))


class Suite(Protocol):
    """The members of a suite that the result of a scenario needs."""

    label: ClassVar[str]
    version: ClassVar[str]
    known_gaps: ClassVar[Mapping[str, str]]


def result_of(suite: Suite, which: Scenario, run: Callable[[ScenarioResult], None]) -> ScenarioResult:
    """Run a scenario, and turn its errors into a result."""
    result = ScenarioResult(id=which.id, title=which.title, label=suite.label, version=suite.version)
    began = time.perf_counter()
    try:
        run(result)
    except Undeclared as missing:
        result.outcome = "skipped"
        result.reason = f"not declared: {missing}"
    except NotSupplied as missing:
        required = os.environ.get("ACEMQ_REQUIRE_SERVICES") == "1" and not isinstance(missing, Impossible)
        result.outcome = "failed" if required else "skipped"
        result.reason = str(missing)
        result.error = missing
    except (Exception, pytest.fail.Exception) as error:
        result.outcome = "failed"
        result.error = error
        result.reason = f"{type(error).__name__}: {error}"[:500]
    result.seconds = round(time.perf_counter() - began, 3)
    gap = suite.known_gaps.get(which.id)
    if gap is not None and result.outcome == "failed":
        result.outcome = "gap"
        result.reason = gap
    elif gap is not None and result.outcome == "passed":
        result.outcome = "failed"
        result.reason = f"{which.id} passes: take it out of known_gaps"
    return result


class Undeclared(Exception):
    """The scenario needs a capability that is not declared."""


def run_strictly(main: Coroutine[Any, Any, None], *, collect: bool = False, debug: bool = True) -> list[str]:
    """Run in a loop of its own, in debug mode and with warnings as errors. Return errors that nothing has raised.

    `collect`: find errors of tasks that were never awaited, too, which takes a while.
    """
    unraised: list[str] = []
    before = sys.unraisablehook
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        # Drivers and clients cause these warnings, and not the code under test.
        warnings.simplefilter("ignore", DeprecationWarning)
        sys.unraisablehook = lambda what: unraised.append(f"{what.exc_value!r} in {what.object!r}")
        try:
            with asyncio.Runner(debug=debug) as runner:
                runner.get_loop().slow_callback_duration = 5.0
                runner.get_loop().set_exception_handler(lambda _, context: unraised.append(_error_text(context)))
                runner.run(main)
            if collect:
                gc.collect()
        finally:
            sys.unraisablehook = before
    return [error for error in unraised if error != _LEFT_BY_ASYNCPG]


def _run(suite: Hooks, which: Scenario, body: Body, result: ScenarioResult) -> None:
    root = logging.getLogger()
    level = root.level
    workbench = Workbench(suite, which)
    # Ask before connecting: this may run a program, and a connection would miss heartbeats meanwhile.
    result.server = suite.server()
    root.addHandler(workbench.logs)
    root.setLevel(min(level, logging.INFO))
    logging.getLogger("asyncio").setLevel(logging.WARNING)
    try:
        unraised = run_strictly(_run_body(workbench, body, result), collect=which.group in "JK")
    finally:
        root.removeHandler(workbench.logs)
        root.setLevel(level)
    slips = [*unraised, *(slip for sink in workbench.sinks for slip in sink.violations)]
    assert not slips, "; ".join(slips)


async def _run_body(workbench: Workbench, body: Body, result: ScenarioResult) -> None:
    me = asyncio.current_task()
    driver = asyncio.create_task(workbench.waiter.drive(), name="moves the clock")
    limit = asyncio.timeout(SCENARIO_SECONDS * time_factor())
    try:
        async with limit:
            try:
                workbench.transport = await workbench.open()
                _describe(workbench, result)
                missing = workbench.scenario.undeclared(workbench.capabilities)
                if missing:
                    raise Undeclared(", ".join(missing))
                await body(workbench.suite, workbench)
            except asyncio.CancelledError:
                if limit.expired():
                    sys.stderr.write(_stacks())
                raise
    except TimeoutError:
        if limit.expired():
            raise AssertionError(
                f"{workbench.scenario.id} hangs: not done within {SCENARIO_SECONDS * time_factor():g} s"
            ) from None
        raise
    finally:
        await workbench.close()
        driver.cancel()
        with suppress(asyncio.CancelledError):
            await driver
        result.measured = workbench.measured
    left = await tasks_left(me)
    assert not left, f"tasks left behind: {left}"


def _describe(workbench: Workbench, result: ScenarioResult) -> None:
    can = workbench.capabilities
    result.label = result.label or can.transport
    result.capabilities = capabilities_as_json(can)


def capabilities_as_json(can: Capabilities) -> dict[str, Any]:
    """Convert capabilities for JSON: durations to seconds, `FOREVER` to "any"."""
    out: dict[str, Any] = msgspec.json.decode(msgspec.json.encode(can))
    for field in ("publish_delay", "requeue_delay", "hold_limit"):
        length = getattr(can, field)
        if length is None:
            out[field] = None
        elif length.days > 100_000_000:
            out[field] = "any"
        else:
            out[field] = length.total_seconds()
    if can.lease is not None:
        lengths = {name: getattr(can.lease, name) for name in ("default", "shortest", "longest", "step")}
        out["lease"] = {
            **{name: "any" if each.days > 100_000_000 else each.total_seconds() for name, each in lengths.items()},
            "renewable": can.lease.renewable,
        }
    return out


async def tasks_left(me: asyncio.Task[Any] | None) -> set[asyncio.Task[Any]]:
    end = time.monotonic() + TASKS_END_SECONDS
    while (left := {task for task in asyncio.all_tasks() if task is not me}) and time.monotonic() < end:
        await asyncio.sleep(0.005)
    return left


def _error_text(context: dict[str, Any]) -> str:
    error = context.get("exception")
    return f"{context['message']}{f': {error!r}' if error else ''}"


def _stacks() -> str:
    stacks = io.StringIO()
    for task in asyncio.all_tasks():
        stacks.write(f"\n{task!r}\n")
        task.print_stack(file=stacks)
    return stacks.getvalue()
