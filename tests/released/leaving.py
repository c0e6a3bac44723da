"""Workflows and sagas, one for each place at which a job can wait. As a program, it leaves them there."""

import asyncio
import json
import sys
from datetime import timedelta

from acemq import FatalError, RetryPolicy, Saga
from acemq.jobs import JobContext, Jobs, JobSnooze, current_job
from acemq.jobs.stores.registry import job_store_at

HOUR, DAY = timedelta(hours=1), timedelta(days=1)
IN_A_DAY = RetryPolicy.fixed(2, DAY)


class Program:
    """`is_first`: the services are down. Each call is noted in `calls`, by the place of its job."""

    def __init__(self, jobs, *, is_first):
        self.jobs, self.calls, self._is_first = jobs, {}, is_first
        self.child = jobs.task("child", keep_result=DAY)(self._child)
        self.flow = jobs.task("flow", retry=IN_A_DAY)(self._flow)
        saga = Saga("saga", str).step("reserve", self._reserve).undo(self._release).step("charge", self._charge)
        self.saga = jobs.saga(saga, retry=IN_A_DAY)

    async def _note(self, place: str, what: str) -> None:
        self.calls.setdefault(place, []).append(what)

    async def _call(self, place: str, what: str) -> None:
        await self._note(place, what)
        if self._is_first:
            raise ConnectionRefusedError

    async def _child(self, value: str) -> str:
        return value

    async def _flow(self, job: JobContext, place: str) -> JobSnooze | None:
        await job.step("first", self._note, place, "first")
        if place == "snooze" and self._is_first:
            return JobSnooze(DAY)
        await job.step("last", self._note, place, f"last {await self._wait(job, place)}")
        return None

    async def _wait(self, job, place):
        match place:
            case "sleep":
                return await job.sleep("nap", 14 * DAY)
            case "signal" | "saga signal":
                return await job.wait_for("go", str)
            case "queued signal":
                return await job.wait_for("item", str, signal="go", timeout=30 * DAY)
            case "any signal":
                return (await job.wait_for_any("any", {"go": str, "stop": None}))[1]
            case "branches":
                return (await asyncio.gather(job.wait_for("go", str), job.sleep("nap", DAY)))[0]
            case "task retry":
                return await job.step("call", self._call, place, "call")
            case "step retry":
                return await job.step("call", self._call, place, "call", retry=IN_A_DAY)
            case "children" | "sleep before children" | "trial before children" | "saga children" | "own lock":
                child = self.child.options(delay=HOUR, lock=place if place == "own lock" else None)
                handle = await job.step("start", child.enqueue, "child")
                await job.sleep("nap", {"sleep": 2 * HOUR, "trial": 14 * DAY}.get(place.split()[0], 0))
                return (await job.wait_for_jobs("all", [handle]))[0]
        return None

    async def _reserve(self, place: str) -> None:
        await self._note(place, "reserve")

    async def _release(self, place: str, reserved: None) -> None:
        await self._call(place, "release")

    async def _charge(self, place: str) -> None:
        await self._note(place, f"charge {await self._wait(current_job(), place)}")
        if place == "saga undo":
            raise FatalError("declined")
        if place == "saga retry" and self._is_first:
            raise ConnectionRefusedError
        if place == "saga doubt":
            raise TimeoutError if self._is_first else ConnectionRefusedError


async def leave(url, places):
    store = job_store_at(url)
    await store.create()
    program, ids = Program(Jobs(store), is_first=True), {}
    async with program.jobs as jobs:
        for place in places:
            task = program.saga if place.startswith("saga") else program.flow
            ids[place] = (await task.options(lock=place).enqueue(place)).id
        await jobs.run("default", until_idle=True)
    return ids, program.calls


if __name__ == "__main__":
    print(json.dumps(asyncio.run(leave(sys.argv[1], sys.argv[2:]))))
