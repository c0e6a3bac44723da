"""Subscriptions go through two years with two workers, ten kills and two deploys that change their code."""

import asyncio
import os
import signal
from collections import defaultdict
from datetime import timedelta

import pytest

from acemq.jobs import Dedupe, JobFilter, Jobs, Place, Until
from tests.crash.process import Workers
from tests.jobs.databases import job_store, new_database
from tests.jobs.program import Plan
from tests.jobs.subscriptions_program import FEES, MONTH, Calendar, register
from tests.support.waiting import until

CUSTOMERS = range(100)
MONTHS = range(24)
KILLS = (1, 3, 5, 8, 10, 13, 15, 17, 20, 22)
"""A worker is killed at the beginning of these months. In each fifth, the jobs restart."""
DEPLOYS = (7, 13)
"""Each comes at the end of its month, when the jobs have records of past months."""


class Billing:
    def __init__(self, workers, jobs, calendar):
        self._recorder, self._jobs, self._calendar = workers.recorder, jobs, calendar

    def skip(self, time=timedelta(), deploys=0):
        ahead, earlier = self._calendar.read()
        self._calendar.write(ahead + time, earlier + deploys)

    def charged_in(self, month):
        return {line.deliveries for line in self._recorder.lines("plan") if line.attempt == month}

    async def kill(self, parent):
        """Return when its next process works."""

        def processes():
            return [line.pid for line in self._recorder.lines("ready") if line.id == str(parent.pid)]

        earlier = processes()
        os.kill(earlier[-1], signal.SIGKILL)
        await until(lambda: processes() != earlier)

    async def recover(self):
        """Let the leases and then the delays of their jobs pass. A worker would distrust a clock that has stepped."""
        self.skip(timedelta(minutes=2))
        await self._jobs.store.recover(len(CUSTOMERS))
        self.skip(timedelta(minutes=10))

    async def until_charged(self, month, customers):
        async with asyncio.timeout(120):
            while len(self.charged_in(month)) < customers:
                await asyncio.sleep(0.1)

    async def finish(self, month):
        """Return when all jobs wait for the next month."""
        await self.until_charged(month, len(CUSTOMERS))
        async with asyncio.timeout(120):
            while True:
                jobs = (await self._jobs.read.page(Place.ACTIVE, JobFilter(), most=len(CUSTOMERS))).rows
                if min(job.due_at for job in jobs) > self._calendar.now() + MONTH / 2:
                    return
                await asyncio.sleep(0.3)


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.parametrize("kind", ["postgresql", "redis"])
async def test_each_month_is_charged_once_and_no_change_reaches_the_past(request, tmp_path, kind):
    url, orders = new_database(request, kind), set()
    with Workers(tmp_path) as workers:
        calendar = Calendar(workers.record)
        calendar.write(timedelta(), 0)
        async with Jobs(job_store(url, create_schema=True, clock=calendar)) as jobs:
            subscription, billing = register(jobs, workers.recorder, 0), Billing(workers, jobs, calendar)
            await jobs.enqueue_many(
                subscription.options(dedupe=Dedupe(str(each), until=Until.DONE)).call(each, 0) for each in CUSTOMERS
            )
            plan = Plan(url, workers.record, concurrency=25)
            pair = [workers.run("tests.jobs.subscriptions_program", plan) for _ in range(2)]
            await until(lambda: len(workers.recorder.lines("ready")) == 2)
            for month in MONTHS:
                billing.skip(MONTH + timedelta(days=1) if month else timedelta())
                for customer in CUSTOMERS[month % 20 :: 20]:
                    assert await subscription.signal(str(customer), "order", month, id=str(month))
                    orders.add((customer, month))
                if month in KILLS:
                    await billing.until_charged(month, 1)
                    await billing.kill(pair[month % 2])
                    await billing.recover()
                await billing.finish(month)
                if month in DEPLOYS:
                    billing.skip(deploys=1)
                    for worker in pair:
                        await billing.kill(worker)
        lines = [line for line in workers.recorder.lines() if line.what != "ready"]

    keys = defaultdict(set)
    for line in lines:
        keys[line.what, line.deliveries, line.attempt].add(line.id)
    months = {"plan": MONTHS} | {fee: MONTHS[month + 1 :] for fee, month in zip(FEES, DEPLOYS, strict=True)}
    expected = {(what, customer, month) for what in months for customer in CUSTOMERS for month in months[what]}
    assert keys.keys() == expected | {("order", *each) for each in orders}
    assert {len(each) for each in keys.values()} == {1}, "a repeat has the key of its first call"
    assert len({line.id for line in lines}) == len(keys), "no two bookings share a key"
