"""What each worker of the soak runs: it sends and handles all flows. `python -m tests.soak.program PLAN`."""

import asyncio
import itertools
import logging
import random
import sys
import threading
import time
import zlib
from contextlib import AsyncExitStack, suppress
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

import msgspec
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import (
    Backoff,
    ConfigurationError,
    DbOutboxStore,
    FatalError,
    Message,
    NotWaitingError,
    PartitionFailure,
    RetryPolicy,
    Saga,
)
from acemq.jobs import (
    Dedupe,
    JobContext,
    JobFilter,
    Jobs,
    JobState,
    JobView,
    Misfire,
    Overlap,
    Place,
    Retention,
    current_job,
)
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin
from tests.soak.checker import GROUP_CAP, GROUP_MEMBERS, PIPELINE_STEPS, SLEEP_SECONDS
from tests.soak.malloc import heap_megabytes

log = logging.getLogger("soak")

SECOND = timedelta(seconds=1)
LEASE = 5 * SECOND
"""Of messages, outbox records and jobs."""
KEPT = 600 * SECOND
"""Retention of jobs. It is short, so that the stores stop growing."""
RETRY = RetryPolicy.fixed(100, SECOND / 10)
WORKERS = 3
PARTITIONS = 8
KEYS = {"outbox": 10, "ordered": 20, "pipeline": 40, "job": 4, "saga": 2, "workflow": 2, "group": 2}
"""Keys of each sender. It sends one number of all its keys at once."""
SHARES = {
    "outbox": 0.15,
    "ordered": 0.3,
    "pipeline": 0.55,
    "job": 0.01,
    "saga": 0.005,
    "workflow": 0.005,
    "group": 0.003,
}
"""Of the rate. The flows of jobs come on top of the messages."""
CATCH_UP_SECONDS = 20
"""After an outage, a sender makes up for this much time."""
FAILURE_SHARE = 0.002
# Handlers take a while, so that most kills meet one.
HANDLER_SECONDS = 0.005
STEP_SECONDS = 0.05
MAX_CALL_SECONDS = 4
LATE_SHARE = 0.1
MAX_LATE_SECONDS = 12
"""Longer than a floor lasts, so that looks happen while the transaction is open."""


class Plan(msgspec.Struct, frozen=True, kw_only=True):
    name: str
    """Unique in the run, also after a restart."""
    record: str
    broker: str
    database: str
    job_store: str
    rate: float
    """Messages a second from this process."""
    seed: int
    commits_late: bool = False


class Reply(msgspec.Struct, frozen=True):
    """The signal that a workflow gets from its child job."""

    text: str
    number: int
    share: float

    def __str__(self):
        return f"{zlib.crc32(repr(self).encode()):x}"


def hold_file(record, flow):
    """While this file exists, senders begin nothing of the flow."""
    return Path(record).with_name(f"hold-{flow}")


def quiet_file(record):
    """While this file exists, the senders are held for a quiet minute. They do not make up for that time."""
    return Path(record).with_name("quiet")


def key_of(id):
    return id.rpartition("/")[0]


def number_of(id):
    return int(id.rpartition("/")[2])


async def repeat(call, *arguments):
    """Try until the call succeeds, as a caller does that must not lose its work."""
    while True:
        try:
            return await call(*arguments)
        except ConfigurationError:
            raise
        except Exception as error:  # drivers have errors of their own
            if random.random() < 0.02:  # an outage makes thousands
                log.warning("trying again after %r", error)
            await asyncio.sleep(0.5)


class Program:
    def __init__(self, plan):
        self._plan, self._note = plan, Recorder(plan.record).note
        self._random = random.Random(f"{plan.seed} {plan.name}")
        self._engine = create_async_engine(plan.database.replace("://", "+asyncpg://"))
        self._broker_engine = None
        if plan.broker.startswith("postgresql:"):
            self._broker_engine = create_async_engine(plan.broker.partition("?")[0].replace("://", "+asyncpg://"))
        retention = Retention(done=KEPT, dead=KEPT, every=KEPT / 10)
        self._jobs = Jobs(plan.job_store, retry=RETRY, retention=retention)
        self._declare_jobs()

    async def run(self):
        async with AsyncExitStack() as stack, asyncio.TaskGroup() as tasks:
            await self._open(lambda opening: repeat(lambda: stack.enter_async_context(opening())))
            self._note("ready")
            for flow, send in (
                ("outbox", self._commit),
                ("ordered", self._send_ordered),
                ("pipeline", partial(self._send_each, self._pipeline.send)),
                ("job", partial(self._enqueue, self._job)),
                ("saga", partial(self._enqueue, self._saga)),
                ("workflow", partial(self._enqueue, self._workflow)),
                ("group", self._enqueue_groups),
            ):
                tasks.create_task(self._send(flow, send))
            tasks.create_task(self._resume_partitions())
            tasks.create_task(self._note_memory())
            tasks.create_task(self._note_delays())

    async def _open(self, enter):
        reconnect = Backoff(ceiling=2 * SECOND)
        mq = await enter(lambda: acemq.connect(self._plan.broker, retry=RETRY, reconnect=reconnect))
        self._ordered = await repeat(
            mq.ordered("ledger", str)
            .partitions(PARTITIONS)
            .keyed_by(key_of)
            .on_failure(PartitionFailure.RETRY_IN_PLACE, delay=SECOND / 20)
            .sharing()
            .declare
        )
        await enter(lambda: self._ordered.consume(self._handle, prefetch=10))
        pipeline = mq.pipeline("orders", str)
        for number in range(1, PIPELINE_STEPS + 1):
            pipeline = pipeline.step(f"step-{number}", partial(self._step, number), concurrency=40, prefetch=80)
        self._pipeline = await enter(pipeline.start)
        self._outbox = mq.outbox(DbOutboxStore(self._engine, lease=LEASE, keep=60 * SECOND))
        await enter(self._outbox.relay)
        times = {"heartbeat": SECOND, "heartbeat_timeout": LEASE, "fetch_lease": LEASE, "recovery_interval": SECOND}
        await enter(lambda: self._jobs.work("default", "groups", concurrency=20, **times))
        await repeat(self._jobs.queues.cap_groups, "groups", GROUP_CAP)

    async def _note_memory(self):
        while True:
            used, gaps = heap_megabytes()
            self._note("memory", f"{sys.getallocatedblocks()}/{used:.1f}/{gaps:.1f}")
            await asyncio.sleep(5)

    # Sending

    def _interval_of(self, flow):
        return KEYS[flow] / (self._plan.rate * SHARES[flow])

    async def _send(self, flow, send):
        keys = [f"{flow}/{self._plan.name}-{n}" for n in range(KEYS[flow])]
        interval, hold = self._interval_of(flow), hold_file(self._plan.record, flow)
        due = time.monotonic()
        for number in itertools.count():
            while hold.exists():
                if quiet_file(self._plan.record).exists():
                    due = time.monotonic()
                await asyncio.sleep(0.2)
            ids = [f"{key}/{number}" for key in keys]
            for id in ids:
                self._note("sending", id)
            await send(ids)
            due = max(due, time.monotonic() - CATCH_UP_SECONDS) + interval
            await asyncio.sleep(due - time.monotonic())

    async def _send_each(self, send, ids):
        async def send_one(id):
            await repeat(send, id)
            self._note("accepted", id)

        await asyncio.gather(*map(send_one, ids))

    async def _send_ordered(self, ids):
        if self._broker_engine is None or not self._is_late():
            return await self._send_each(self._ordered.send, ids)
        return await self._commit_late(self._broker_engine, lambda to, id: self._ordered.send(id, transaction=to), ids)

    def _is_late(self):
        return self._plan.commits_late and self._random.random() < LATE_SHARE

    async def _commit_late(self, engine, write, ids):
        """Keep the transaction open while the work of other senders is committed and handled."""

        async def commit():
            async with engine.begin() as connection:
                for id in ids:
                    await write(connection, id)
                await asyncio.sleep(self._random.uniform(0, MAX_LATE_SECONDS))

        await repeat(commit)
        for id in ids:
            self._note("accepted", id)

    async def _add_record(self, connection, id):
        # The messages go to a partition, whose consumer shows the order in which they were published.
        queue = self._ordered.queues[self._ordered.partition_of(key_of(id))]
        await self._outbox.bind(connection).send(queue, id, key=key_of(id), message_id=id)

    async def _commit(self, ids):
        if self._is_late():
            await self._commit_late(self._engine, self._add_record, ids)
            return

        async def write(ids, is_committed):
            async with self._engine.connect() as connection:
                for id in ids:
                    await self._add_record(connection, id)
                await (connection.commit() if is_committed else connection.rollback())

        await repeat(write, ids, True)
        for id in ids:
            self._note("accepted", id)
        if self._random.random() < 0.1:
            await repeat(write, [ids[0].replace("/", "/rolled-back-", 1)], False)

    async def _enqueue_in(self, connection, id):
        once = Dedupe(id, until=KEPT)
        job = await self._job.options(dedupe=once, lock=key_of(id)).enqueue_in(connection, id)
        await self._witness.options(dedupe=once, after=[job.id], after_end=True).enqueue_in(connection, id)

    async def _enqueue(self, task, ids):
        if task is self._job and self._plan.job_store == self._plan.database and self._is_late():
            await self._commit_late(self._engine, self._enqueue_in, ids)
            return
        calls = []
        for id in ids:
            once = Dedupe(id, until=KEPT)  # an enqueue that has failed may have stored its jobs
            calls.append(task.options(dedupe=once, lock=key_of(id) if task is self._job else None).call(id))
            calls.append(self._witness.options(dedupe=once, after=[len(calls) - 1], after_end=True).call(id))
        await self._store(calls, ids)

    async def _enqueue_groups(self, ids):
        calls = []
        for id in ids:
            for number in range(GROUP_MEMBERS):
                once = Dedupe(f"{id}/{number}", until=KEPT)
                calls.append(self._member.options(dedupe=once, group=key_of(id)).call(id, number))
            members = list(range(len(calls) - GROUP_MEMBERS, len(calls)))
            calls.append(self._join.options(dedupe=Dedupe(id, until=KEPT), after=members).call(id))
        await self._store(calls, ids)

    async def _store(self, calls, ids):
        await repeat(self._jobs.enqueue_many, calls)
        for id in ids:
            self._note("accepted", id)

    # Handling messages

    async def _handle(self, message: Message[str]) -> None:
        await self._work_or_fail(HANDLER_SECONDS)
        self._note("handled", message.payload)

    async def _step(self, number: int, id: str) -> str:
        await self._work_or_fail(STEP_SECONDS)
        self._note(f"step:{number}", id)
        return id

    async def _work_or_fail(self, seconds):
        await asyncio.sleep(seconds)
        if self._random.random() < FAILURE_SHARE:
            raise ConnectionError("a failure of the handler, on purpose")

    async def _resume_partitions(self):
        """Be the operator: a partition halts at a message that 15 kills have met."""
        while True:
            await asyncio.sleep(1)
            for number, halt in self._ordered.halted_partitions.items():
                self._note("halted", str(number))
                log.warning("resuming %s", halt)
                self._ordered.resume(number)

    # Jobs

    def _declare_jobs(self):
        jobs = self._jobs
        self._job = jobs.task("work", retry_after_crash=True, keep_result=KEPT)(self._work)
        self._witness = jobs.task("witness", retry_after_crash=True)(self._note_end)
        self._workflow = jobs.task("workflow", retry_after_crash=True, keep_result=KEPT)(self._wait)
        self._child = jobs.task("child", retry_after_crash=True)(self._reply)
        self._member = jobs.task("member", queue="groups", retry_after_crash=True, keep_result=KEPT)(self._take_part)
        self._join = jobs.task("join", retry_after_crash=True)(self._note_results)
        tick = jobs.task("tick", retry_after_crash=True)(self._tick)
        jobs.schedule("tick", "@every 1s", tick.call(), misfire=Misfire.ALL, overlap=Overlap.ALLOW)
        self._saga = jobs.saga(
            Saga("order", str)
            .step("pay", partial(self._call, "pay"))
            .undo(partial(self._undo, "refund"))
            .step("reserve", partial(self._call, "reserve"))
            .undo(partial(self._undo, "release"))
            .step("book", self._book)
        )

    async def _work(self, job: JobContext, id: str) -> int:
        self._note("began", id, job.fence)
        await job.step("step", self._call, "step", id)
        await self._call("finish", id)
        if self._plan.job_store == self._plan.database and self._random.random() < 0.5:
            async with self._engine.begin() as connection:
                await job.finish_in(connection, result=job.fence)
        return job.fence

    async def _call(self, name: str, id: str) -> None:
        await self._take_a_while()
        self._note(f"call:{name}", id, current_job().fence)

    async def _take_a_while(self):
        # At a lower rate calls take longer, so that as many of them run at a time.
        seconds = self._random.uniform(0, min(self._interval_of("job") / 6, MAX_CALL_SECONDS))
        # Like a plain function, it cannot be cancelled. Or a worker that has lost a job would never try to write.
        with suppress(asyncio.CancelledError):
            await asyncio.sleep(seconds)

    async def _undo(self, name: str, id: str, result: None) -> None:
        await self._call(name, id)

    async def _book(self, id: str) -> None:
        fails = number_of(id) % 3 == 1
        await self._call("fail" if fails else "book", id)
        if fails:
            raise FatalError("a failure of the step, on purpose")

    async def _note_end(self, job: JobContext, id: str) -> None:
        """Write into the history how the store says that a job has ended."""
        (other,) = job.after
        record = await self._jobs.get(other)
        # A job that has succeeded keeps the reason of its last failure.
        outcome = "missing" if record is None else record.reason if record.state is JobState.DEAD else record.state
        self._note(f"ended:{outcome}", id, job.results.get(other) or 0)

    async def _note_delays(self):
        """A store delays a job that it has recovered, by more with each attempt."""
        after = None
        while True:
            page = await repeat(self._jobs.read.page, Place.ACTIVE, JobFilter(state=JobState.PENDING), after)
            for job in page.rows:
                if job.view is JobView.RETRYING and (left := job.due_at - datetime.now(UTC)) > SECOND:
                    id = next(iter(job.arguments.values()), "schedule")  # a saga calls it `subject`
                    self._note(f"delayed:{left.total_seconds():.1f}", id)
            if (after := page.next) is None:
                await asyncio.sleep(3)

    async def _tick(self, job: JobContext) -> None:
        self._note("occurrence", f"{job.scheduled_for.timestamp():.0f}/{job.id}")

    # Workflows and groups

    async def _wait(self, job: JobContext, id: str) -> int:
        await self._recorded(job, "prepare", id)
        await job.step("child", self._child.enqueue, id, job.id)
        # A timeout races with the signal. Without one, a lost signal leaves the workflow standing.
        timeout = 2 * SECOND if number_of(id) % 3 == 1 else None
        try:
            self._note(f"signal:{await job.wait_for('reply', Reply, timeout=timeout)}", id)
        except TimeoutError:
            self._note("signal:timeout", id)
        self._note("asleep", id)
        await job.sleep("pause", SLEEP_SECONDS * SECOND)
        self._note("awake", id)
        await self._recorded(job, "ship", id)
        self._note("call:finish", id, job.fence)
        return job.fence

    async def _recorded(self, job, name, id):
        async def step() -> None:
            self._note(f"part:{name}", id, job.fence)
            await self._call(name, id)

        await job.step(name, step)
        self._note(f"done:{name}", id, job.fence)

    async def _reply(self, id: str, parent: str) -> None:
        """Send two signals, of which at most the first may count. Some come before the wait."""
        if number_of(id) % 3:
            await self._take_a_while()
        for _ in range(2):
            reply = Reply(f'"{id}" für 5 €\n', self._random.getrandbits(63), self._random.random())
            self._note(f"offered:{reply}", id)
            try:
                if await self._jobs.signal(parent, "reply", reply):
                    self._note(f"signal:{reply}", id)
            except NotWaitingError as error:
                if not error.is_repeat:
                    self._note("signal:timeout", id)

    async def _take_part(self, job: JobContext, id: str, number: int) -> str:
        self._note(f"part:{number}", id, job.fence)
        await self._take_a_while()
        self._note(f"done:{number}", id, job.fence)
        return f"{number}.{job.fence}"

    async def _note_results(self, job: JobContext, id: str) -> None:
        self._note("joined:" + "+".join(job.results.get(each, "") for each in job.after), id)


if __name__ == "__main__":
    logging.basicConfig(format="%(asctime)s %(name)s: %(message)s")
    threading.Thread(target=end_with_stdin, daemon=True).start()
    asyncio.run(Program(msgspec.json.decode(sys.argv[1], type=Plan)).run())
