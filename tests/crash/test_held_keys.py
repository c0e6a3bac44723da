"""Five of 1,000 accounts fail, on real servers, among kills, a freeze and a changing number of processes.

`ACEMQ_HELD_SECONDS=600` sets how long they fail, and `-s` shows the times. Only the simulation judges those.
"""

import asyncio
import os
import signal
import sys
from contextlib import asynccontextmanager, contextmanager
from pathlib import Path

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from tests.stores.places import url_for
from tests.support.bad_day import BadDay, ledger_of, seconds_until

SECONDS = float(os.environ.get("ACEMQ_HELD_SECONDS", "30"))

pytestmark = [pytest.mark.full, pytest.mark.timeout(SECONDS + 400)]


class Stage:
    def __init__(self, folder, engine, ledger, variables):
        self._folder, self._engine, self.send = folder, engine, ledger.send
        self._variables = os.environ | variables | {"PYTHONPATH": str(Path(__file__).parents[2])}
        self.processes = []

    async def start(self, partitions):
        with (self._folder / "bank.log").open("a") as log:
            process = await asyncio.create_subprocess_exec(
                sys.executable, "-m", "tests.crash.held_ledger", cwd=self._folder, env=self._variables, stderr=log
            )
        self.processes.append(process)
        await seconds_until((self._folder / f"owned-{process.pid}").exists)
        return process

    async def stop(self, process):
        process.terminate()
        assert await process.wait() == 0

    async def kill(self, process):
        if process.returncode is None:
            process.kill()
        await process.wait()

    @asynccontextmanager
    async def frozen(self, process):
        request = self._folder / f"freeze-{process.pid}"
        request.touch()
        await seconds_until(lambda: not request.exists())
        yield
        process.send_signal(signal.SIGCONT)

    @contextmanager
    def keys_failing(self, keys):
        for key in keys:
            (self._folder / f"locked-{key}").touch()
        yield
        for key in keys:
            (self._folder / f"locked-{key}").unlink()

    def owned(self, process):
        return set((self._folder / f"owned-{process.pid}").read_text().split())

    async def bookings(self):
        async with self._engine.connect() as connection:
            return (await connection.execute(text("SELECT account, number, at FROM booked ORDER BY id"))).all()

    async def used_attempts(self):
        return 0


@pytest.mark.parametrize(("broker", "concurrency"), [("rabbit_url", 0), ("redis_url", 8), ("postgres_url", 0)])
async def test_the_others_go_on_and_all_are_booked_once_and_in_order(request, tmp_path, broker, concurrency):
    url = request.getfixturevalue(broker)
    database = url_for("postgresql", request, tmp_path)
    engine = create_async_engine(database)
    async with engine.begin() as connection:
        await connection.execute(text("CREATE TABLE booked (id SERIAL, account TEXT, number INT, at FLOAT)"))
    if broker == "postgres_url":
        await acemq.App(url, database=engine).create_tables()
    variables = {"ACEMQ_URL": url, "BANK_DATABASE": database, "BANK_CONCURRENCY": str(concurrency)}
    async with acemq.connect(url) as mq:
        stage = Stage(tmp_path, engine, await ledger_of(mq).declare(), variables)
        day = BadDay(stage, rate=15, keys=1_000)
        try:
            figures = await day.run(lambda: day.failing_keys(SECONDS))
        finally:
            await asyncio.gather(*map(stage.kill, stage.processes))
            await engine.dispose()
    print("", *figures, sep="\n")
    assert figures[-1].holds
    log = (tmp_path / "bank.log").read_text()
    assert all(f"key 'account-{number}' of 'accounts' is held" in log for number in range(5))
