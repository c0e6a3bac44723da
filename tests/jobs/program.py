"""A worker whose process tests kill: `python -m tests.jobs.program PLAN`. It notes each start and end of a handler."""

import asyncio
import logging
import os
import re
import signal
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import timedelta
from typing import Any

import msgspec
import sqlalchemy as sa

from acemq import Ack, FatalError, RetryPolicy
from acemq.jobs import JobContext, JobIdempotency, Jobs
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin
from tests.jobs.databases import async_engine, job_store
from tests.support.waiting import until

SECONDS = {"heartbeat": 0.3, "fetch_lease": 60, "recovery_interval": 0.3, "poll": 0.2, "drain": 30, "stop_grace": 20}
"""Options of a worker that looks often, and whose leases outlast a busy machine."""
SHORT_LEASES = {"heartbeat": 0.5, "heartbeat_timeout": 2, "fetch_lease": 2}
AT_ONCE = RetryPolicy.fixed(3, timedelta(0))
IN_AN_HOUR = RetryPolicy.fixed(3, timedelta(hours=1))
STEPS = ("before-fetch", "after-fetch", "after-start", "in-handler", "after-handler", "before-settle", "after-settle")


class Plan(msgspec.Struct, omit_defaults=True):
    url: str
    """Of the database with the jobs."""
    record: str
    """File of the recorder."""
    queues: tuple[str, ...] = ("default",)
    concurrency: int = 10
    times: dict[str, float] = {}
    """Those that differ from `SECONDS`."""
    dies: str = ""
    """The step at which it kills itself, the first time that it has jobs; one of `STEPS`."""
    dies_at_each: bool = False
    """Become one process for each of `STEPS`, which works on the queue of that name."""
    stops_before_commit: bool = False
    """Send itself SIGSTOP in the first transaction that changes a job after the cue `stop`."""


class Tasks:
    """The tasks of all workers. Each notes its runs with attempt and fence."""

    def __init__(self, jobs: Jobs, recorder: Recorder, plan: Plan) -> None:
        self.jobs, self._recorder, self._plan = jobs, recorder, plan
        self.engine = async_engine("sqlite://" if plan.url.startswith("redis") else plan.url)
        by_cue = JobIdempotency(key=lambda cue: cue, retention=timedelta(days=1))
        self.once = jobs.task("once", retry=AT_ONCE)(self._work)
        self.again = jobs.task("again", retry=AT_ONCE, retry_after_crash=True)(self._work)
        self.pay = jobs.task("pay", retry=RetryPolicy.fixed(50, timedelta(0)), retry_after_crash=True)(self._pay)
        self.wait = jobs.task("wait", retry=IN_AN_HOUR)(self._wait)
        self.wait_again = jobs.task("wait-again", retry=IN_AN_HOUR, retry_after_crash=True)(self._wait)
        self.wait_keyed = jobs.task("wait-keyed", idempotency=by_cue)(self._wait)
        self.ignore = jobs.task("ignore")(self._ignore)
        self.refuse = jobs.task("refuse")(self._refuse)
        self.hang = jobs.task("hang")(self._hang)
        self.poll = jobs.task("poll")(self._poll)
        self.kill = jobs.task("kill", retry=AT_ONCE, retry_after_crash=True)(die)

    @contextmanager
    def _noted(self, job: JobContext) -> Iterator[None]:
        self._recorder.note("began", job.id, job.attempt, job.fence)
        try:
            yield
        except BaseException:
            self._recorder.note(job.cancelled or "failed", job.id, job.attempt, job.fence)
            raise
        self._recorder.note("ended", job.id, job.attempt, job.fence)

    async def _work(self, job: JobContext, seconds: float = 0, failures: int = 0) -> None:
        with self._noted(job):
            await asyncio.sleep(seconds)  # the other jobs of the batch begin
            if self._plan.dies == "in-handler":
                die()
            if job.attempt <= failures:
                raise OSError("gone")

    async def _pay(self, job: JobContext) -> None:
        with self._noted(job):
            await self._add_payment(job)

    async def _add_payment(self, job: JobContext) -> None:
        async with self.engine.begin() as connection:
            await connection.execute(sa.text("INSERT INTO payments VALUES (:id)"), {"id": job.id})
            await job.finish_in(connection)
            if self._plan.dies == "in-handler":
                die()

    async def _wait(self, job: JobContext, cue: str = "go", then: str = "succeed") -> Ack | None:
        """Wait until the test notes the cue, for all processes or for this one."""
        with self._noted(job):
            await until(lambda: bool({"-", str(os.getpid())} & set(self._recorder.ids(cue))), within=600)
            match then:
                case "fail":
                    raise OSError("gone")
                case "reject":
                    return Ack.reject("not wanted")
                case "release":
                    return Ack.in_progress(timedelta(hours=1))
                case "pay":
                    await self._add_payment(job)
                case "report":
                    job.progress(percent=50)
                    await asyncio.Event().wait()
                case "block":
                    self._block()
            return None

    def _block(self) -> None:
        self._recorder.note("blocks")
        while not self._recorder.lines("unblock"):
            time.sleep(0.01)

    async def _ignore(self, job: JobContext) -> None:
        with self._noted(job):
            with suppress(asyncio.CancelledError):
                await asyncio.Event().wait()
            await asyncio.Event().wait()

    async def _refuse(self, job: JobContext) -> None:
        with self._noted(job), suppress(asyncio.CancelledError):
            await asyncio.Event().wait()
        raise FatalError("half done")

    def _hang(self, job: JobContext) -> None:
        with self._noted(job):
            threading.Event().wait()

    def _poll(self, job: JobContext) -> None:
        with self._noted(job):
            while True:
                job.raise_if_cancelled()
                time.sleep(0.01)


def stop_before_commit(recorder: Recorder) -> None:
    @sa.event.listens_for(sa.Engine, "after_cursor_execute", named=True)
    def stop(statement: str, **_: object) -> None:
        if re.match(r"UPDATE \S*acemq_jobs ", statement) and recorder.lines("stop") and not recorder.lines("stopped"):
            recorder.note("stopped")
            os.kill(os.getpid(), signal.SIGSTOP)


def die() -> None:
    os.kill(os.getpid(), signal.SIGKILL)


class DyingStore:
    """Kills the process at a step of the worker, once there are jobs."""

    def __init__(self, plan: Plan) -> None:
        self._store, self.dies = job_store(plan.url), plan.dies

    def __getattr__(self, name: str) -> Any:
        return getattr(self._store, name)

    async def fetch(self, request: Any) -> Any:
        if self.dies == "before-fetch":
            die()
        if self.dies == "after-fetch":  # a fetch that starts its jobs is the step after-start
            request = msgspec.structs.replace(request, start=None)
        found = await self._store.fetch(request)
        if any(self.dies == ("after-start" if job.is_started else "after-fetch") for job in found.jobs):
            die()
        return found

    async def start(self, starts: Any) -> Any:
        started = await self._store.start(starts)
        if self.dies == "after-start":
            die()
        return started

    async def settle(self, outcomes: Any) -> Any:
        if self.dies == "before-settle":
            die()
        written = await self._store.settle(outcomes)
        if self.dies == "after-settle":
            die()
        return written


async def dies_after_handler(job: JobContext, proceed: Any) -> Any:
    await proceed()
    die()


def times(**changed: float) -> dict[str, Any]:
    """Return `SECONDS` with these changes, as options of a worker."""
    return {name: timedelta(seconds=seconds) for name, seconds in (SECONDS | changed).items()}


async def main(plan: Plan) -> int:
    recorder = Recorder(plan.record)
    store = DyingStore(plan)
    async with Jobs(store, on_diagnostic=lambda each: recorder.note(each.name, each.message_id or "-")) as jobs:
        tasks = Tasks(jobs, recorder, plan)
        if plan.stops_before_commit:
            stop_before_commit(recorder)
        if plan.dies == "after-handler":
            jobs.use(dies_after_handler)
        recorder.note("ready")
        result = await jobs.run(*plan.queues, concurrency=plan.concurrency, **times(**plan.times))
    await tasks.engine.dispose()
    return 0 if result.is_clean else 5


def divide(plan: Plan) -> Plan:
    """Return the plan of a child. The parent ends here, with 0 if all its children were killed."""
    children: list[int] = []
    for step in STEPS:
        if (child := os.fork()) == 0:
            return msgspec.structs.replace(plan, queues=(step,), dies=step)
        children.append(child)
    statuses = {os.waitpid(child, 0)[1] for child in children}
    sys.exit(0 if statuses == {signal.SIGKILL} else 1)


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(process)d %(levelname)s %(message)s")
    plan = msgspec.json.decode(sys.argv[1], type=Plan)
    if plan.dies_at_each:
        plan = divide(plan)
    threading.Thread(target=end_with_stdin, daemon=True).start()
    sys.exit(asyncio.run(main(plan)))
