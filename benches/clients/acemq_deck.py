"""`acemq deck` beside `task.waiting` succeeded jobs and a fifth as many dead ones, while five browsers refresh."""

import asyncio
import sys
import time
from collections.abc import AsyncGenerator, Mapping
from contextlib import asynccontextmanager, nullcontext, suppress
from statistics import mean

import httpx
import psutil

from acemq.deck.visit import REFRESH_HEADER
from acemq.jobs import DeadReason, JobFilter, Jobs
from acemq.jobs.stores.registry import backend_of, job_store_at
from benches.clients.acemq_operating import fill
from benches.deck import VIEWS
from benches.running import Figures, Meter, Task, serve

_OPEN = ("overview", "queue", "active", "succeeded_of_queue", "dead_of_fault")
"""The view of each browser."""
_REFRESH_SECONDS = 5.0
_CALLS = 3
_JOBS_PER_ENQUEUE = 5_000


async def watch(task: Task) -> Figures:
    options = {"create_schema": True} if backend_of(task.url) == "sql" else {}
    async with Jobs(job_store_at(task.url, **options)) as jobs:
        await fill(jobs, task.url, task.waiting)
        (fault,) = await jobs.dead.faults(JobFilter(reason=DeadReason.FATAL), newest=1)
        addresses = {name: each.format(fault=fault.fault, job=fault.sample) for name, each in VIEWS.items()}
        async with _deck(task.url) as (browser, process):
            async with _refreshing(browser, addresses):
                figures = {f"{name}_ms": await _slowest_ms(browser, each) for name, each in addresses.items()}
            return figures | await _rates(jobs, task, browser, addresses, process)


@asynccontextmanager
async def _deck(url: str) -> AsyncGenerator[tuple[httpx.AsyncClient, psutil.Process]]:
    words = ("-m", "acemq", "deck", "--port", "0", "--jobs", url)
    process = await asyncio.create_subprocess_exec(sys.executable, *words, stdout=asyncio.subprocess.PIPE)
    try:
        assert process.stdout is not None
        link = await anext(line.decode().strip() async for line in process.stdout if line.startswith(b"http"))
        async with httpx.AsyncClient(base_url=link.partition("?")[0], timeout=60, trust_env=False) as browser:
            await browser.get(link)
            yield browser, psutil.Process(process.pid)
    finally:
        with suppress(ProcessLookupError):
            process.terminate()
        await process.wait()


@asynccontextmanager
async def _refreshing(browser: httpx.AsyncClient, addresses: Mapping[str, str]) -> AsyncGenerator[None]:
    async def refresh(number: int, address: str) -> None:
        await asyncio.sleep(number * _REFRESH_SECONDS / len(_OPEN))
        while True:
            (await browser.get(address, headers={REFRESH_HEADER: "1"})).raise_for_status()
            await asyncio.sleep(_REFRESH_SECONDS)

    async with asyncio.TaskGroup() as group:
        tabs = [group.create_task(refresh(number, addresses[name])) for number, name in enumerate(_OPEN)]
        yield
        for each in tabs:
            each.cancel()


async def _slowest_ms(browser: httpx.AsyncClient, address: str) -> float:
    """The slowest call counts, as the others may get a reading that browsers share."""
    took: list[float] = []
    for _ in range(_CALLS):
        began = time.perf_counter()
        page = (await browser.get(address, headers={"Sec-Fetch-Site": "same-origin"})).raise_for_status()
        took.append(time.perf_counter() - began)
        assert "no answer" not in page.text, address
    return round(max(took) * 1_000, 1)


async def _rates(
    jobs: Jobs, task: Task, browser: httpx.AsyncClient, addresses: Mapping[str, str], deck: psutil.Process
) -> Figures:
    """A worker runs for one refresh interval at a time: alone, watched, watched, alone."""
    meter, backlog, deck_seconds = Meter(0, 0), 0, 0.0
    rates: dict[bool, list[float]] = {False: [], True: []}

    @jobs.task("count")
    async def count() -> None:
        nonlocal backlog
        backlog -= 1
        meter.hit()

    for is_watched in (False, True, True, False):
        while backlog < task.count:
            backlog += len(await jobs.enqueue_many([count.call()] * _JOBS_PER_ENQUEUE))
        meter, before = Meter(task.count, _REFRESH_SECONDS), sum(deck.cpu_times()[:2])
        async with jobs.work("default", concurrency=100):
            async with _refreshing(browser, addresses) if is_watched else nullcontext():
                await meter.over.wait()
        rates[is_watched].append(meter.figures()["rate"])
        deck_seconds += sum(deck.cpu_times()[:2]) - before
    return {
        "rate": round(mean(rates[False])),
        "rate_kept": round(mean(rates[True]) / mean(rates[False]), 3),
        "deck_cpu_ms_per_refresh": round(deck_seconds * 1_000 / len(rates[True]) / len(_OPEN), 1),
    }


if __name__ == "__main__":
    serve({"watch": watch})
