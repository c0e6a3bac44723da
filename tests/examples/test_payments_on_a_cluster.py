"""The payments service during a rolling restart of three RabbitMQ nodes."""

import asyncio
import itertools
import time
from collections import Counter

import httpx
import pytest

import acemq
from tests.examples.payments_service import start as start
from tests.services import free_ports
from tests.stores.places import place_at, url_for
from tests.support.waiting import LIMIT_SECONDS, until, until_async

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]

ACCOUNTS, PARTITIONS, ROUNDS = 23, 8, 2
PAUSE_SECONDS = 0.1
TOO_MUCH = -(10**9)


class Payments:
    """Sends payments one after the other. Each must be done within the suite's limit of 30 s."""

    def __init__(self, port, place, tasks):
        self._url, self._place, self._tasks = f"http://127.0.0.1:{port}/payments", place, tasks
        self.sent, self.waits, self._done = [], {}, set()

    async def send(self, is_over):
        async with httpx.AsyncClient(timeout=LIMIT_SECONDS) as client:
            while not is_over.is_set():
                number = len(self.sent)
                cents = TOO_MUCH if number % 10 == 9 else number + 1
                payment = {"id": f"p-{number}", "account": f"a-{number % ACCOUNTS}", "cents": cents}
                assert (await client.post(self._url, json=payment)).status_code == 202
                self.sent.append(payment)
                self._tasks.create_task(self._follow(payment["id"]))
                await asyncio.sleep(PAUSE_SECONDS)

    async def _follow(self, payment):
        began = time.monotonic()
        await until(lambda: payment in self._done)
        self.waits[payment] = time.monotonic() - began

    async def watch(self):
        done = f"SELECT id FROM bookings WHERE risk IS NOT NULL AND (balance IS NOT NULL OR cents = {TOO_MUCH})"
        while True:
            self._done = {payment for (payment,) in await self._place.execute(done)}
            await asyncio.sleep(2 * PAUSE_SECONDS)

    async def until_each_account_moves(self):
        first = len(self.sent)
        for number in range(first, first + 2 * ACCOUNTS):
            await until(lambda number=number: f"p-{number}" in self.waits)

    def balances(self):
        """The balance after each payment. Every other order gives other numbers."""
        totals, balances = Counter(), {}
        for payment in self.sent:
            if payment["cents"] != TOO_MUCH:
                totals[payment["account"]] += payment["cents"]
                balances[payment["id"]] = totals[payment["account"]]
        return balances


async def test_a_rolling_restart_loses_and_reorders_nothing(rabbit_cluster, start, request, tmp_path):
    database = url_for("postgresql", request, tmp_path)
    environment, (port,) = {"DATABASE_URL": database, "ACEMQ_URL": rabbit_cluster.url}, free_ports(1)
    web = start("uvicorn", "examples.payments.app:web", "--port", str(port), "--no-access-log", **environment)
    await web.shows("Uvicorn running")
    worker = start("acemq", "run", "examples.payments.app:app", **environment)
    async with place_at("postgresql", database) as place, asyncio.TaskGroup() as tasks:
        payments, is_over = Payments(port, place, tasks), asyncio.Event()
        watching, sending = tasks.create_task(payments.watch()), tasks.create_task(payments.send(is_over))
        await payments.until_each_account_moves()
        for _, node in itertools.product(range(ROUNDS), rabbit_cluster.nodes):
            await asyncio.to_thread(node.stop)
            await payments.until_each_account_moves()
            await asyncio.to_thread(node.start)
            await payments.until_each_account_moves()
        is_over.set()
        await sending
        await until(lambda: len(payments.waits) == len(payments.sent))
        watching.cancel()
        print(f"{len(payments.sent)} payments; the longest standstill took {max(payments.waits.values()):.1f} s")

        async def all_are_notified():
            booked = await place.execute("SELECT id, balance FROM bookings WHERE notice = 'booked'")
            return dict(booked) == payments.balances()

        await until_async(all_are_notified)
    refused, dead = {each["id"] for each in payments.sent if each["cents"] == TOO_MUCH}, set()
    async with acemq.connect(rabbit_cluster.url) as mq:

        async def all_are_dead_lettered():
            for partition in range(PARTITIONS):
                for each in await mq.pull_many(f"ledger.{partition}.dlq", dict, most=100):
                    dead.add(each.payload["id"])
                    await each.accept()
            return dead == refused

        await until_async(all_are_dead_lettered)
    assert (await worker.ends_on())[0] == 0, worker.output
    await web.ends_on()
    assert "topology is missing" not in web.output + worker.output
