"""The example service as processes, by the commands of its compose file: what is ordered is shipped, and only once."""

import asyncio
import re
import secrets
import shutil
import signal
import subprocess
import sys
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
import pytest
import yaml
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine, create_async_engine

import acemq
from tests.app.conftest import Command
from tests.app.conftest import rabbit_host as rabbit_host
from tests.services import free_ports
from tests.support.waiting import until_async

ROOT = Path(__file__).parents[2]
SERVICE = ROOT / "examples" / "service"
COMPOSE = yaml.safe_load((SERVICE / "compose.yaml").read_text())
MODULES = {"acemq": ["-m", "acemq.cli"], "uvicorn": ["-m", "uvicorn"], "python": []}

RECORD_IN_SQLITE = [
    "CREATE TABLE shippings (order_id TEXT)",
    "CREATE TRIGGER record AFTER UPDATE ON orders BEGIN INSERT INTO shippings VALUES (new.id); END",
]
RECORD_IN_POSTGRESQL = [
    "CREATE TABLE shippings (order_id TEXT)",
    """CREATE FUNCTION record() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        INSERT INTO shippings VALUES (new.id);
        RETURN new;
    END $$""",
    "CREATE TRIGGER record AFTER UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION record()",
]
FAIL_FIRST = """CREATE FUNCTION fail_first() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    -- A sequence also counts what is rolled back.
    IF new.item::int % 10 = 0 AND nextval('attempts_' || new.item) = 1 THEN
        IF new.item::int % 50 = 0 THEN PERFORM pg_sleep(60); END IF;
        RAISE 'the first attempt fails';
    END IF;
    RETURN new;
END $$"""
POOL = 5
"""Connections, fewer than there are handlers."""
CONNECTIONS = "SELECT state FROM pg_stat_activity WHERE datname = current_database() AND pid != pg_backend_pid()"


class Shop:
    """A copy of the example, whose database records each shipping. No process outlives the test."""

    def __init__(self, folder: Path, broker: str, database: str, processes: ExitStack) -> None:
        self.broker, self._folder, self._processes = broker, folder, processes
        self.engine: AsyncEngine = create_async_engine(database)
        self._environment = {"ACEMQ_URL": broker, "DATABASE_URL": database, "PYTHONPATH": str(ROOT)}
        assert self._environment.keys() > COMPOSE["x-shop"]["environment"].keys()
        for module in SERVICE.glob("*.py"):
            shutil.copy(module, folder)

    def limit_connections(self) -> None:
        """To `POOL` in each pool. The log has each failed attempt."""
        module = self._folder / "database.py"
        limited = module.read_text().replace("engine(URL)", f"engine(URL, pool_size={POOL}, max_overflow=0)")
        assert limited != module.read_text()
        module.write_text(f"{limited}\nimport logging\nlogging.getLogger('acemq').setLevel('DEBUG')\n")

    def start(self, service: str, *words: str) -> Command:
        """The command of the compose file, or that of the image."""
        (of_image,) = re.findall(r"^CMD (\[.*\])$", (SERVICE / "Dockerfile").read_text(), re.MULTILINE)
        program, *given = COMPOSE["services"][service].get("command", yaml.safe_load(of_image))
        output = self._folder / f"{service}-{secrets.token_hex(4)}"
        command = [sys.executable, *MODULES[program], *given, *words]
        return self._processes.enter_context(Command(command, self._folder, output, self._environment))

    def start_worker(self) -> Command:
        return self.start("worker", "--health-port", str(free_ports(1)[0]))

    async def create_tables(self) -> None:
        assert await self.start("tables").ended() == 0
        is_sqlite = self.engine.dialect.name == "sqlite"
        await self.execute(*(RECORD_IN_SQLITE if is_sqlite else RECORD_IN_POSTGRESQL))

    async def execute(self, *statements: str) -> None:
        async with self.engine.begin() as connection:
            for statement in statements:
                await connection.execute(text(statement))

    async def column(self, query: str) -> list[Any]:
        async with self.engine.connect() as connection:
            return list((await connection.execute(text(query))).scalars())

    async def shipped(self) -> Counter[str]:
        return Counter(await self.column("SELECT order_id FROM shippings"))

    @asynccontextmanager
    async def web(self) -> AsyncIterator[httpx.AsyncClient]:
        (port,) = free_ports(1)
        server = self.start("web", "--host", "127.0.0.1", "--port", str(port))
        await server.shows("Uvicorn running on")
        async with httpx.AsyncClient(base_url=f"http://127.0.0.1:{port}", timeout=30) as client:
            yield client
        await server.ends_on()
        assert "Finished server process" in server.output
        assert "Traceback" not in server.output

    async def place(self, web: httpx.AsyncClient, orders: int) -> list[str]:
        """Eight at once."""
        turn = asyncio.Semaphore(8)

        async def place(number: int) -> str:
            async with turn:
                answer = await web.post("/orders", json={"item": str(number)})
            assert answer.status_code == 201, answer.text
            order: str = answer.json()["id"]
            return order

        return await asyncio.gather(*map(place, range(orders)))

    async def left(self) -> dict[str, int]:
        """The messages in the queue, and those that have failed."""
        async with acemq.connect(self.broker) as mq:
            return {queue: (await mq.depth(queue)).ready for queue in ("orders", "orders.dlq")}


@pytest.fixture(params=["files", "servers"])
def shop(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Shop]:
    if request.param == "files":
        # Short: a killed worker's messages are delivered again after it.
        broker, database = (
            f"sqlite:///{tmp_path}/broker.db?lease=2",
            f"sqlite+aiosqlite:///{tmp_path}/shop.db?timeout=30",
        )
    else:
        broker = request.getfixturevalue("rabbit_host")
        database = request.getfixturevalue("postgres_url").replace("postgresql:", "postgresql+asyncpg:")
    with ExitStack() as processes:
        yield Shop(tmp_path, broker, database, processes)


@pytest.mark.full
async def test_an_order_that_is_placed_is_shipped(shop: Shop) -> None:
    await shop.create_tables()
    worker = shop.start_worker()
    async with shop.web() as web:
        (order,) = await shop.place(web, 1)

        async def is_shipped() -> bool:
            return (await web.get(f"/orders/{order}")).json()["shipped_at"] is not None

        await until_async(is_shipped)
        assert (await web.get("/orders/other")).status_code == 404
    assert (await worker.ends_on())[0] == 0, worker.output
    assert await shop.shipped() == {order: 1}
    await shop.engine.dispose()


@pytest.mark.full
async def test_each_order_is_shipped_once_although_workers_are_killed(shop: Shop) -> None:
    await shop.create_tables()
    async with shop.web() as web:
        orders = await shop.place(web, 300)
    for killed in (1, 2):
        worker = shop.start_worker()

        async def has_begun(more_than: int = len(await shop.shipped())) -> bool:
            return len(await shop.shipped()) > more_than

        await until_async(has_begun, within=60)
        worker.send(signal.SIGKILL)
        assert await worker.ended() == -9
        assert len(await shop.shipped()) < len(orders), f"worker {killed} had nothing left to do"
    worker = shop.start_worker()

    async def all_are_shipped() -> bool:
        return len(await shop.shipped()) == len(orders)

    async def duplicates_are_gone() -> bool:
        """A relay that was killed before it marked its records leaves them to be published again."""
        pending = await shop.column("SELECT id FROM acemq_outbox WHERE published_at IS NULL")
        async with acemq.connect(shop.broker) as mq:
            depth = await mq.depth("orders")
        return not (pending or depth.ready or depth.held)

    await until_async(all_are_shipped, within=90)
    await until_async(duplicates_are_gone, within=90)
    assert (await worker.ends_on())[0] == 0, worker.output
    assert await shop.shipped() == dict.fromkeys(orders, 1)
    assert await shop.left() == {"orders": 0, "orders.dlq": 0}
    await shop.engine.dispose()


@pytest.mark.full
@pytest.mark.parametrize("shop", ["servers"], indirect=True)
async def test_no_session_is_shared_or_left_open_by_failed_handlers(shop: Shop) -> None:
    shop.limit_connections()
    await shop.create_tables()
    await shop.execute(
        *(f"CREATE SEQUENCE attempts_{number}" for number in range(0, 300, 10)),
        FAIL_FIRST,
        "CREATE TRIGGER then_fail AFTER UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION fail_first()",
    )
    async with shop.web() as web:
        orders = await shop.place(web, 300)
    worker = shop.start_worker()

    async def all_are_shipped() -> bool:
        return len(await shop.shipped()) == len(orders)

    await until_async(all_are_shipped, within=60)

    async def only_the_pools_are_left() -> bool:
        states = await shop.column(CONNECTIONS)
        # The relay has its own pool, and the watch has one connection.
        return len(states) <= 2 * POOL + 1 and "idle in transaction" not in states

    await until_async(only_the_pools_are_left)
    assert (await worker.ends_on())[0] == 0, worker.output
    failed = re.findall(r"acemq\.message\.retried: attempt .*", worker.output)
    assert sum("the first attempt fails" in each for each in failed) == 24
    assert sum("timed out after 5 s" in each for each in failed) == len(failed) - 24 >= 6, failed
    assert await shop.shipped() == dict.fromkeys(orders, 1)
    assert await shop.left() == {"orders": 0, "orders.dlq": 0}
    await shop.engine.dispose()


@pytest.mark.full
def test_a_copy_of_the_example_passes_its_own_tests(tmp_path: Path) -> None:
    copy = shutil.copytree(SERVICE, tmp_path / "copy", ignore=shutil.ignore_patterns("__pycache__"))
    command = [sys.executable, "-m", "pytest", "--quiet"]
    done = subprocess.run(command, cwd=copy, capture_output=True, text=True, timeout=100, check=False)
    assert re.search(r"^2 passed", done.stdout, re.MULTILINE), done.stdout + done.stderr


@pytest.mark.full
def test_the_web_process_does_not_import_the_handlers() -> None:
    subprocess.run(
        [sys.executable, "-c", "import sys, web; assert 'worker' not in sys.modules"], cwd=SERVICE, check=True
    )
