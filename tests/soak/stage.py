"""The stages of `bad_day.py` and `rollback.py` in `tests/support`, with real servers and processes of `payments`."""

import asyncio
import itertools
import os
import signal
import sys
from collections import defaultdict
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress

import httpx
import msgspec
from sqlalchemy import NullPool, text
from sqlalchemy.ext.asyncio import create_async_engine

from acemq.jobs import Jobs
from tests.crash.process import Worker
from tests.crash.recording import Recorder
from tests.services import free_ports
from tests.services.server import LOOPBACK
from tests.soak.plan import BuildPlan, Plan, freeze_file, outage_file
from tests.support.bad_day import LOOK_SECONDS, PARTITIONS, seconds_until
from tests.support.proxy import Proxy
from tests.support.waiting import LIMIT_SECONDS

FAILOVER_SECONDS = 5
REQUEST_SECONDS = 3
REQUESTS_AT_ONCE = 10
PAYMENTS_PER_TRANSFER = 10
RIGHT_TRANSFERS = (["withdraw", "refused", "refund", "close"], ["withdraw", "refused", "deposit", "close"])
"""A deposit is tried again if its worker was lost before it had recorded the failure."""


class Stage:
    def __init__(self, servers, folder, stack):
        self.servers = servers
        self._stack = stack
        self._record = str(folder / "history")
        self._log = folder / "payments.log"
        self.history = Recorder(self._record)
        self._proxies = {}
        self._addresses = {}
        """The processes that take requests. The first one gets them until it fails."""
        self._client = httpx.AsyncClient(timeout=LIMIT_SECONDS, trust_env=False)
        stack.push_async_callback(self._client.aclose)
        self._payments = itertools.count()
        self._statements = itertools.count()
        self._requests = asyncio.Semaphore(REQUESTS_AT_ONCE)
        self.transfers = []

    # Processes

    async def start(self, partitions, build=None):
        database = self.servers.database
        proxy = await self._stack.enter_async_context(Proxy(LOOPBACK, database.port))
        url = self.servers.urls({database.port: proxy.port})["database"]
        broker = url if self.servers.broker is database else self.servers.broker.url
        (port,) = free_ports(1)
        plan = Plan(self._record, port, partitions, build)
        environment = {"ACEMQ_URL": broker, "DATABASE_URL": _with_driver(url)}
        known = len(self.history.lines())  # The system reuses the ids of processes.
        process = Worker("tests.soak.payments", plan, self._log, own_session=True, **environment)
        self._stack.callback(process.bury)

        def has_noted(what):
            return any((line.what, line.pid) == (what, process.pid) for line in self.history.lines()[known:])

        await seconds_until(lambda: has_noted("owns") or not process.is_running)
        if has_noted("refused"):
            return None
        assert has_noted("owns"), process.last_words()
        self._proxies[process] = proxy
        self._addresses[process] = f"http://{LOOPBACK}:{port}"
        return process

    async def stop(self, process):
        del self._addresses[process]
        process.terminate()
        await seconds_until(lambda: not process.is_running)
        assert process.exit_code == 0, process.last_words()

    def kill(self, process):
        del self._addresses[process]
        process.kill()

    def owned(self, process):
        return set(self.history.lines("owns", pid=process.pid)[-1].id.split(",")) - {""}

    # Work

    async def send(self, entry):
        key, number = entry
        payment = {"id": f"{key}/{number}", "account": key, "cents": 1}
        path = "/payments"
        if next(self._payments) % PAYMENTS_PER_TRANSFER == 0:
            path = "/transfers"
            self.transfers.append(payment["id"])
        async with self._requests:
            while not await self._post(path, payment):
                await asyncio.sleep(LOOK_SECONDS)

    async def _post(self, path, payment):
        process, address = next(iter(self._addresses.items()))
        with suppress(httpx.TransportError):
            response = await self._client.post(address + path, json=payment, timeout=REQUEST_SECONDS)
            if response.status_code in (httpx.codes.ACCEPTED, httpx.codes.CONFLICT):
                return True
        if process in self._addresses:
            self._addresses[process] = self._addresses.pop(process)
        return False

    async def enqueue(self):
        self._statement = f"statement-{next(self._statements)}"
        address = next(iter(self._addresses.values()))
        (await self._client.post(f"{address}/statements/{self._statement}")).raise_for_status()

    def job_runs(self):
        return self.history.ids(self._statement)

    # Results and reports

    async def bookings(self):
        rows = await self._select("SELECT payment, at FROM effects ORDER BY id")
        return [(*_entry_of(payment), at) for payment, at in rows]

    async def wrong_payments(self):
        rows = await self._select("SELECT id, balance, risk, notice FROM bookings")
        return [payment for payment, *state in rows if state != [_entry_of(payment)[1] + 1, "low", "booked"]]

    def wrong_transfers(self):
        """A step runs at least once, so the bank ignores a repeated call."""
        actions = defaultdict(list)
        for call in dict.fromkeys(self.history.ids("bank")):
            payment, action = call.split(":")
            actions[payment].append(action)
        return [payment for payment in self.transfers if actions[payment] not in RIGHT_TRANSFERS]

    async def dead_jobs(self):
        async with Jobs(self.servers.database.url) as jobs:
            return (await jobs.dead.page()).rows

    async def used_attempts(self):
        return int((await self._select("SELECT sum(attempts) FROM acemq_outbox"))[0][0])

    async def _select(self, statement):
        engine = create_async_engine(_with_driver(self.servers.database.url), poolclass=NullPool)
        async with engine.connect() as connection:
            return (await connection.execute(text(statement))).all()

    async def health(self):
        responses = await asyncio.gather(*(self._client.get(f"{each}/health") for each in self._addresses.values()))
        return [response.json()["status"] for response in responses]

    def log(self):
        return self._log.read_text()

    async def overview(self, job_store):
        options = ("--url", self.servers.broker.url, "--jobs", job_store, "--timeout", "20s", "--wide")
        output = {"stdout": asyncio.subprocess.PIPE, "stderr": asyncio.subprocess.STDOUT}
        command = await asyncio.create_subprocess_exec(sys.executable, "-m", "acemq", "overview", *options, **output)
        overview = (await command.communicate())[0].decode()
        with self._log.with_name("overviews.log").open("a") as kept:
            print(overview, file=kept)
        return overview

    # Faults

    async def fail_over(self):
        primary = self.servers.database
        standby = await asyncio.to_thread(primary.make_standby)
        self._stack.callback(standby.discard)
        await asyncio.sleep(FAILOVER_SECONDS)  # The replica catches up.
        primary.freeze()
        self._stack.callback(primary.freeze, False)
        await asyncio.sleep(FAILOVER_SECONDS)
        await asyncio.to_thread(standby.take_over, primary)
        for proxy in self._proxies.values():
            proxy.lead_to(standby.port)
        self.servers = self.servers.with_database(standby)

    async def freeze(self, process):
        request = freeze_file(self._record, process.pid)
        request.touch()
        await seconds_until(lambda: not request.exists())
        assert not request.exists(), "the process has handled no payment"

    @asynccontextmanager
    async def frozen(self, process):
        await self.freeze(process)
        yield
        os.kill(process.pid, signal.SIGCONT)

    @contextmanager
    def gateway_away(self):
        outage_file(self._record).touch()
        yield
        outage_file(self._record).unlink()

    @contextmanager
    def cut_off(self, process):
        proxy = self._proxies[process]
        proxy.refuse()
        proxy.cut()
        yield
        proxy.refuse(False)

    @contextmanager
    def broker_frozen(self):
        with ExitStack() as thaw:
            for node in self.servers.nodes("broker"):
                node.freeze()
                thaw.callback(node.freeze, False)
            yield


class DeployStage:
    """Its processes book payments like all others, and also run one of the two builds."""

    def __init__(self, stage, name, job_store):
        self._stage, self._name, self._job_store = stage, name, job_store
        self._log_start = len(stage.log())

    async def start(self, is_new):
        return await self._stage.start(PARTITIONS, BuildPlan(self._name, self._job_store, is_new))

    async def stop(self, process):
        await self._stage.stop(process)

    def effects(self):
        return [msgspec.json.decode(each) for each in self._stage.history.ids(self._name)]

    async def reports(self):
        lines = (await self._stage.overview(self._job_store)).splitlines()
        subjects = {"overview": "stalled", "health of jobs": "jobs.worker", "health of steps": "quotes.priced"}
        reports = {source: "\n".join(each for each in lines if word in each) for source, word in subjects.items()}
        return reports | {"log": self._stage.log()[self._log_start :]}


def _entry_of(payment):
    key, number = payment.split("/")
    return key, int(number)


def _with_driver(url):
    return url.replace("postgresql:", "postgresql+asyncpg:").replace("mariadb:", "mariadb+asyncmy:")
