"""One run of the soak: starts the workers, kills, and waits until all work has ended."""

import asyncio
import itertools
import os
import signal
import time
from collections import Counter, defaultdict
from contextlib import AsyncExitStack
from dataclasses import replace
from datetime import UTC, datetime
from statistics import median

from benches.running import cpu_count, current_commit
from tests.crash.process import Worker
from tests.crash.recording import Recorder
from tests.services import RIPE
from tests.soak.backup import begin_backup
from tests.soak.checker import FLOWS, MESSAGE_FLOWS, SERVERS, Checker
from tests.soak.kills import SURVIVOR, draw_kills
from tests.soak.program import SHARES, WORKERS, Plan, hold_file, quiet_file
from tests.soak.results import MIN_GROWTH_SECONDS, Growth, Result
from tests.soak.servers import restart, title_of
from tests.support import processes
from tests.support.proxy import WAYS

LOOK_SECONDS = 0.5
PROGRESS_SECONDS = 60
MAX_BACKLOG_SECONDS = 60
"""Senders pause while a flow has the work of so many seconds open. This bounds the queues and the checker."""
PATIENCE_SECONDS = 60
"""After the last kill, work counts as lost when none has ended or become due for this long."""
MAX_START_SECONDS = 300
QUIET_SECONDS = 60
"""Time without faults and sends before files are counted. After a fault, clients of Kafka stay open for up to 30 s."""
QUIET_SAMPLES = 21
"""The count is their median, because the schedule and the polls continue."""


class Soak:
    def __init__(self, servers, folder, *, seed, seconds, rate, kills_per_minute, has_backup=False):
        self._servers, self._folder, self._seed, self._seconds, self._rate = servers, folder, seed, seconds, rate
        self._plan = draw_kills(seed, seconds, kills_per_minute)
        self._has_backup = has_backup
        self._record = str(folder / "history")
        self._history, self._checker = Recorder(self._record), Checker()
        self._workers, self._names, self._proxies = {}, {}, {}
        self._starts = itertools.count()
        self._busy = defaultdict(asyncio.Lock)
        """A victim suffers one kill at a time."""
        self._kills, self._megabytes, self._files = Counter(), [], []
        self._quiet_files = []
        """The survivor's files after each quiet minute. A run that is too short to judge growth has none."""
        self._is_sending = False
        self._paused_seconds, self._looked_at = 0.0, time.monotonic()

    async def run(self):
        titles = title_of(self._servers.broker), title_of(self._servers.database)
        commit = current_commit()
        await self._servers.create_tables()
        async with AsyncExitStack() as stack:
            for number, server in itertools.product(range(WORKERS), SERVERS):
                self._proxies[number, server] = {
                    port: await stack.enter_async_context(proxy)
                    for port, proxy in self._servers.proxies(server, number).items()
                }
            stack.callback(lambda: [worker.bury() for worker in self._workers.values()])
            self._look()
            async with asyncio.TaskGroup() as tasks:
                watching = tasks.create_task(self._watch())
                await asyncio.gather(*map(self._start, range(WORKERS)))
                if self._has_backup:
                    await asyncio.to_thread(begin_backup, self._servers)
                await asyncio.sleep(RIPE)
                await self._play()
                watching.cancel()
        self._look()
        return self._result(*titles, commit)

    async def _play(self):
        """Send and kill until all work has ended. In a long run, a quiet minute follows each half."""
        is_long = self._seconds >= MIN_GROWTH_SECONDS
        first_second, middle = int(time.time()), self._seconds / 2 if is_long else 0
        if is_long:
            await self._send_and_kill(0, middle)
            await self._await_the_rest()
            await self._count_files_when_quiet()
        await self._send_and_kill(middle, self._seconds)
        self._history.note("due", f"{first_second}/{int(time.time())}")
        await self._await_the_rest()
        self._checker.finish()  # before the quiet minute, which must not give late work more time
        if is_long:
            await self._count_files_when_quiet()

    async def _send_and_kill(self, since, until):
        """Play the plan between two of its seconds, and return when the last fault has ended."""
        self._is_sending = True
        async with asyncio.TaskGroup() as kills:
            for kill in self._plan:
                if since <= kill.at < until:
                    kills.create_task(self._carry_out(replace(kill, at=kill.at - since)))
            await asyncio.sleep(until - since)
            self._is_sending = False

    async def _count_files_when_quiet(self):
        quiet_file(self._record).touch()
        await asyncio.sleep(QUIET_SECONDS)
        samples = []
        for _ in range(QUIET_SAMPLES):
            samples.append(self._count_files())
            await asyncio.sleep(LOOK_SECONDS)
        self._quiet_files.append(median(samples))
        quiet_file(self._record).unlink()

    async def _await_the_rest(self):
        fewest, since = None, time.monotonic()
        while time.monotonic() - max(since, self._checker.last_due_at / 1e9) < PATIENCE_SECONDS:
            await asyncio.sleep(2 * LOOK_SECONDS)
            self._look()
            if not (left := len(self._checker.unfinished())):
                return
            if fewest is None or left < fewest:
                fewest, since = left, time.monotonic()

    # Watching

    async def _watch(self):
        reported = time.monotonic()
        while True:
            await asyncio.sleep(LOOK_SECONDS)
            self._look()
            for number, worker in self._workers.items():
                if not worker.is_running and not self._busy[number].locked() and self._names[number]:
                    self._checker.violate("workers that crashed", f"{self._names[number]}: {worker.last_words()}")
                    self._names[number] = None
            if self._is_sending:
                self._measure()
            if time.monotonic() - reported >= PROGRESS_SECONDS:
                reported = time.monotonic()
                self._print_progress()

    def _look(self):
        self._history.note("tick")
        self._checker.read(self._history.take_new())
        full = [flow for flow in FLOWS if self._checker.backlog(flow) > MAX_BACKLOG_SECONDS * self._rate * SHARES[flow]]
        before, self._looked_at = self._looked_at, time.monotonic()
        if full and self._is_sending:
            self._paused_seconds += self._looked_at - before
        for flow in FLOWS:
            if flow in full or not self._is_sending:
                hold_file(self._record, flow).touch()
            else:
                hold_file(self._record, flow).unlink(missing_ok=True)

    def _measure(self):
        if (survivor := self._workers[SURVIVOR]).is_running:
            self._megabytes.append(processes.resident_bytes(survivor.pid) / 2**20)
            self._files.append(self._count_files())

    def _count_files(self):
        """Return the open files of the survivor, or 0 if it has crashed, which fails the run by itself."""
        survivor = self._workers[SURVIVOR]
        return processes.process(survivor.pid).num_fds() if survivor.is_running else 0

    def _print_progress(self):
        checker = self._checker
        accepted = sum(checker.counts[flow]["accepted"] for flow in MESSAGE_FLOWS)
        backlogs = ", ".join(f"{flow} {checker.backlog(flow):,}" for flow in FLOWS)
        violations = f"{checker.violations.total():,} violations"
        print(f"{self._kills.total():,} kills, {accepted:,} messages, {violations}; open: {backlogs}", flush=True)

    # Killing

    async def _carry_out(self, kill):
        await asyncio.sleep(kill.at)
        victim, act = {
            "worker killed": (kill.worker, self._kill_worker),
            "worker frozen": (kill.worker, self._freeze_worker),
            "broker killed": ("broker", self._kill_server),
            "database killed": ("database", self._kill_server),
            "broker frozen": ("broker", self._freeze_server),
            "database frozen": ("database", self._freeze_server),
            "connections cut": ((kill.worker, kill.server), self._cut),
            "connections silent": ((kill.worker, kill.server), self._silence),
        }[kill.kind]
        async with self._busy[victim]:
            if not self._is_sending or (victim in self._workers and not self._workers[victim].is_running):
                return
            self._kills[kill.kind] += 1
            name = victim if victim in SERVERS else self._names[kill.worker]
            label = f"{name}/{datetime.now():%T} {kill.kind} {victim}".replace(
                " ", "_"
            )  # the time of the workers' logs
            self._history.note("fault:begins", label)
            await act(victim, kill.seconds)
            self._history.note("fault:ends", label)

    async def _kill_worker(self, number, seconds):
        self._workers[number].bury()
        self._history.note("killed", self._names[number])
        await asyncio.sleep(seconds)
        await self._start(number)

    async def _freeze_worker(self, number, seconds):
        os.kill(self._workers[number].pid, signal.SIGSTOP)
        await asyncio.sleep(seconds)
        os.kill(self._workers[number].pid, signal.SIGCONT)

    async def _kill_server(self, name, seconds):
        """Kill the server, or the nodes of a cluster in turn."""
        nodes = self._servers.nodes(name)
        server = nodes[(self._kills[f"{name} killed"] - 1) % len(nodes)]
        await restart(server, after=seconds)

    async def _freeze_server(self, name, seconds):
        nodes = self._servers.nodes(name)
        server = nodes[(self._kills[f"{name} frozen"] - 1) % len(nodes)]
        server.freeze()
        try:
            await asyncio.sleep(seconds)
        finally:
            server.freeze(False)

    async def _cut(self, way, seconds):
        proxies = self._proxies[way].values()
        for proxy in proxies:
            proxy.refuse()
            proxy.cut()
        await asyncio.sleep(seconds)
        for proxy in proxies:
            proxy.refuse(False)

    async def _silence(self, way, seconds):
        """Hold back all bytes, and deliver them late: a call that has timed out can still take effect."""
        proxies = self._proxies[way].values()
        for proxy, each in itertools.product(proxies, WAYS):
            proxy.swallow(each)
        await asyncio.sleep(seconds)
        for proxy in proxies:
            proxy.release()

    async def _start(self, number):
        name = f"w{number}.{next(self._starts)}"
        proxies = self._proxies[number, "broker"] | self._proxies[number, "database"]
        urls = self._servers.urls({port: proxy.port for port, proxy in proxies.items()})
        work = {"rate": self._rate / WORKERS, "seed": self._seed, "commits_late": self._has_backup}
        plan = Plan(name=name, record=self._record, **work, **urls)
        log = self._folder / f"worker-{number}.log"
        worker = Worker("tests.soak.program", plan, log, own_session=True)
        self._checker.ready.discard(worker.pid)  # the system reuses ids
        self._workers[number], self._names[number] = worker, name
        began = time.monotonic()
        while worker.pid not in self._checker.ready:
            if not worker.is_running or time.monotonic() - began > MAX_START_SECONDS:
                raise RuntimeError(f"worker {name} did not start:\n{worker.last_words()}")
            await asyncio.sleep(LOOK_SECONDS)

    def _result(self, broker, database, commit):
        checker = self._checker
        return Result(
            broker=broker,
            database=database,
            seed=self._seed,
            date=datetime.now(UTC).date().isoformat(),
            commit=commit,
            cpus=cpu_count(),
            seconds=self._seconds,
            kills=dict(self._kills),
            counts={flow: dict(counts) for flow, counts in checker.counts.items()},
            violations=dict(checker.violations),
            examples=dict(checker.examples),
            late_writes=checker.late_writes,
            longest_wait_seconds=round(checker.longest_wait_seconds, 1),
            longest_standstill_seconds=round(checker.longest_standstill[0], 1),
            longest_standstill_of=checker.longest_standstill[1],
            longest_delay_seconds=checker.longest_delay_seconds,
            rate=self._rate,
            paused_seconds=round(self._paused_seconds, 1),
            megabytes=Growth.of(self._megabytes),
            files=Growth(*self._quiet_files) if self._quiet_files else Growth.of(self._files),
            megabytes_on_disk=self._servers.megabytes_on_disk(),
        )
