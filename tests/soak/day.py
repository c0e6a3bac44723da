"""The whole bad day: all events in random order, with a kill after each."""

import asyncio
import itertools
import os
import re
import time
from contextlib import AsyncExitStack
from datetime import UTC, datetime
from random import Random

import acemq
from benches.running import cpu_count, current_commit
from tests.services import KafkaCluster, RedisServer
from tests.soak.day_results import DayResult
from tests.soak.plan import GATEWAY_AWAY
from tests.soak.servers import restart, title_of
from tests.soak.stage import DeployStage, Stage
from tests.support.bad_day import CALM_SECONDS, EVEN_SECONDS, BadDay
from tests.support.builds import payload_field_and_class, pipeline_step_and_type
from tests.support.rollback import BESIDE_OLD, play_rollback
from tests.support.rollback import NAME as ROLLBACK

EVENTS = {
    "short-outage": lambda day: day.gateway_away(3),
    "long-outage": lambda day: day.long_outage(),
    "scaling": lambda day: day.scaling(),
    "database-cut": lambda day: day.database_cut(),
    "other-number": lambda day: day.other_number(),
    "failover": lambda day: day.failover(),
    "frozen-broker": lambda day: day.long_freeze(),
    "frozen-process": lambda day: day.frozen_process(),
    "rollback": lambda day: day.rollback(),
}
VICTIMS = ("process", "broker", "database")

ROUND_SECONDS = 800
"""The time of all events and their kills, without the two long outages and the time of two builds together."""
MIN_OUTAGE_SECONDS = 70
MAX_OUTAGE_SECONDS = 600
REPORT_SECONDS = 60
"""After so long a standstill, the health, the log and the overview must tell of it."""
KILL_BOUND_SECONDS = 60
LAST_JOBS_SECONDS = 300
NO_ANSWER = "no answer|not answer|silent|heartbeat|timed out"
WAITS_ON_KAFKA = (
    "On Kafka, this figure leaves out the ordered queue and the pipeline whose messages the old build cannot decode.\n"
    "A process cannot pass a partition on, so such a message can [wait until the old build stops]"
    "(../../docs/transports/kafka.md#what-differs).\n"
    "The other figures include both."
)


async def play_day(servers, folder, events, *, seed, seconds, rate):
    """Play each event once, and then more of them until the time is over."""
    titles = {"broker": title_of(servers.broker), "database": title_of(servers.database)}
    commit = current_commit()
    outage_seconds = min(max((seconds - ROUND_SECONDS) / 2.5, MIN_OUTAGE_SECONDS), MAX_OUTAGE_SECONDS)
    began = time.time()
    await servers.create_tables()
    async with AsyncExitStack() as stack:
        stage = Stage(servers, folder, stack)
        day = WholeDay(stage, Random(seed), rate=rate, outage_seconds=outage_seconds)
        figures = await day.run(lambda: day.play(events, began + seconds))
        return DayResult(
            **titles,
            seed=seed,
            date=datetime.now(UTC).date().isoformat(),
            commit=commit,
            cpus=cpu_count(),
            seconds=round(time.time() - began),
            outage_seconds=outage_seconds,
            rate=rate,
            events=day.played,
            payments=len(await stage.bookings()),
            workflows=len(stage.transfers),
            figures=figures,
            caveats=day.caveats,
        )


class WholeDay(BadDay):
    def __init__(self, stage, draw, *, rate, outage_seconds):
        super().__init__(stage, rate=rate)
        self._draw, self._outage_seconds = draw, outage_seconds
        self.played, self.caveats = [], {}

    async def play(self, names, end):
        for name, victim in zip(self._rounds(names), self._rounds(VICTIMS), strict=True):
            if len(self.played) >= len(names):
                if time.time() >= end:
                    return
                self._outage_seconds = MIN_OUTAGE_SECONDS
            self.played.append(name)
            await self._show(name, EVENTS[name](self))
            await self._show(f"kill of a {victim}", self._kill(victim))

    def _rounds(self, names):
        return itertools.chain.from_iterable(self._draw.sample(names, len(names)) for _ in itertools.count())

    async def _show(self, name, event):
        """Print the time of the logs, and the load, which tells whether the machine may have broken a bound."""
        known = len(self._figures)
        print(f"{datetime.now():%T} {name}", flush=True)
        await event
        await self._scale_to(2)
        self._note("uneven shares before the next event, s", await self._until_even(), EVEN_SECONDS)
        for figure in self._figures[known:]:
            print(f"  {figure}")
        print(f"  load of the machine: {os.getloadavg()[0]:.1f}", flush=True)

    async def long_outage(self):
        reports = self._read_reports("the handler's system is away", GATEWAY_AWAY)
        await self.gateway_away(self._outage_seconds, reports)

    async def long_freeze(self):
        await self.broker_frozen(self._outage_seconds, self._read_reports("the broker freezes", NO_ANSWER))

    async def _read_reports(self, name, cause):
        stage = self._stage
        log_start = len(stage.log())
        await asyncio.sleep(REPORT_SECONDS)
        log = stage.log()[log_start:]
        health, overview = await asyncio.gather(stage.health(), stage.overview(stage.servers.database.url))
        self._note(f"{name}: processes that say up after a minute", health.count("up"), 0)
        self._note(f"{name}: logs without the cause", int(not re.search(cause, log)), 0)
        self._note(f"{name}: overviews without the cause", int(not re.search(cause, overview)), 0)

    async def rollback(self):
        began = time.time()
        servers = self._stage.servers
        name = f"deploy{len(self.played)}"
        job_store = servers.broker.url
        if not isinstance(servers.broker, RedisServer):
            job_store = await asyncio.to_thread(servers.database.create_database, name)
            store = acemq.DbJobStore(job_store)
            await store.create()
            await store.close()
        waiting = []
        if isinstance(servers.broker, KafkaCluster):
            waiting = [payload_field_and_class, pipeline_step_and_type]
            self.caveats[BESIDE_OLD] = WAITS_ON_KAFKA
        await self._scale_to(1)
        async with acemq.connect(servers.broker.url) as mq:
            stage = DeployStage(self._stage, name, job_store)
            pace = {"together_seconds": self._outage_seconds / 2, "rate": 0.5}
            self._figures += await play_rollback(stage, mq, lambda: mq.jobs(job_store), waiting_changes=waiting, **pace)
        self._note(f"{ROLLBACK}: standstill, s", await self._longest_standstill(began), 60)

    async def _kill(self, victim):
        began = time.time()
        if victim == "process":
            name = "one process is killed inside once(): standstill, s"
            process = self._processes.pop(self._draw.randrange(len(self._processes)))
            await self._stage.freeze(process)
            self._stage.kill(process)
        else:
            name = f"a server of the {victim} is killed: standstill, s"
            await restart(self._draw.choice(self._stage.servers.nodes(victim)), after=self._draw.uniform(0, 2))
        await asyncio.gather(self._scale_to(2), asyncio.sleep(CALM_SECONDS))
        self._note(name, await self._longest_standstill(began), KILL_BOUND_SECONDS)

    async def _check_results(self):
        await super()._check_results()
        stage = self._stage
        end = time.time() + LAST_JOBS_SECONDS
        while (stage.wrong_transfers() or await stage.wrong_payments()) and time.time() < end:
            await asyncio.sleep(2)
        for name, found in {
            "payments with a wrong balance, review or notice": await stage.wrong_payments(),
            "workflows that are unfinished or moved money twice": stage.wrong_transfers(),
            "dead jobs": await stage.dead_jobs(),
        }.items():
            self._note(name, len(found), 0)
            if found:
                print(f"{name}, such as {found[:3]}")
