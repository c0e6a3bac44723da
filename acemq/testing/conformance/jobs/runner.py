"""Runs one scenario for a job store in an event loop of its own."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

import msgspec

from acemq.jobs.values import JobStoreCapabilities
from acemq.testing.conformance.jobs.bench import Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.runner import (
    SCENARIO_SECONDS,
    Test,
    Undeclared,
    as_test,
    result_of,
    run_strictly,
    tasks_left,
)
from acemq.testing.conformance.scenario import Scenario, ScenarioResult
from acemq.testing.conformance.timing import time_factor

type JobBody = Callable[[Any, Bench], Coroutine[Any, Any, None]]


def job_scenario(id: str, title: str, *needs: str) -> Callable[[JobBody], Test]:
    """Turn a coroutine function into a test function. `needs`: capabilities without which it is skipped."""
    assert set(needs) <= set(JobStoreCapabilities.__struct_fields__), needs
    return lambda body: as_test(Scenario(id, title, needs), body, run_job_scenario)


def run_job_scenario(suite: JobStoreHooks, which: Scenario, body: JobBody) -> ScenarioResult:
    """Run a scenario and the census. Its errors are part of the result and not raised."""

    def run(result: ScenarioResult) -> None:
        slips = run_strictly(_run(suite, which, body, result), debug=suite.stress)
        assert not slips, "; ".join(slips)

    return result_of(suite, which, run)


async def _run(suite: JobStoreHooks, which: Scenario, body: JobBody, result: ScenarioResult) -> None:
    bench = Bench(suite)
    seconds = SCENARIO_SECONDS * time_factor()
    limit = asyncio.timeout(seconds)
    bench.renew_time_limit = lambda: limit.reschedule(asyncio.get_running_loop().time() + seconds)
    try:
        async with limit:
            await bench.begin()
            can = bench.store.capabilities
            result.label = result.label or f"jobs on {bench.store.name}"
            result.capabilities = msgspec.structs.asdict(can)
            missing = [need for need in which.needs if not getattr(can, need)]
            if missing:
                raise Undeclared(", ".join(missing))
            await body(suite, bench)
            await bench.take_census()
    except TimeoutError as error:
        if limit.expired():
            raise AssertionError(f"{which.id} hangs: its time limit of {seconds:g} s has passed") from error
        raise
    finally:
        await bench.close()
        result.measured = bench.measured
    left = await tasks_left(asyncio.current_task())
    assert not left, f"tasks left behind: {left}"
