"""An `App` in a FastAPI or Starlette application: what requests and orchestrators are told, under a real server too."""

import asyncio
import signal
import subprocess
import sys
import time
from collections.abc import AsyncIterator
from typing import Any

import httpx
import pytest
from fastapi import Depends, FastAPI
from starlette.applications import Starlette

import acemq
from acemq import AceMQ, App, ClosedError, ConfigurationError, Message, Topology
from acemq.contrib.fastapi import health_router, messaging
from acemq.contrib.starlette import health_routes
from tests.app.conftest import Start
from tests.app.conftest import start as start
from tests.conftest import StartRabbitMQ
from tests.contrib.web_server import ROOT, Uvicorn
from tests.contrib.web_server import uvicorn as uvicorn
from tests.crash.recording import Recorder
from tests.services import RabbitMQ
from tests.support.waiting import LIMIT_SECONDS, until, until_async

HEALTH = "/health/acemq"


def client(web: Any) -> httpx.AsyncClient:
    return httpx.AsyncClient(transport=httpx.ASGITransport(web), base_url="http://shop")


async def statuses(shop: httpx.AsyncClient) -> list[int]:
    """Of live, ready and the connection."""
    return [(await shop.get(HEALTH + path)).status_code for path in ("/live", "/ready", "")]


def shop_with(app: App) -> FastAPI:
    web = FastAPI(lifespan=app.lifespan)
    web.include_router(health_router(app))
    connection = Depends(messaging(app))

    @web.post("/orders/{order}")
    async def place(order: str, mq: AceMQ = connection) -> str:
        await mq.send("orders", order)
        return order

    return web


async def test_a_request_publishes_and_a_handler_receives_it() -> None:
    app, shipped = App("memory://"), asyncio.Queue[str]()
    app.declare(Topology().queue("orders"))

    @app.consume("orders", str)
    async def ship(message: Message[str]) -> None:
        shipped.put_nowait(message.payload)

    web = shop_with(app)
    async with app.lifespan(web), client(web) as shop:
        assert (await shop.post("/orders/o-1")).json() == "o-1"
        assert await shipped.get() == "o-1"
        assert await statuses(shop) == [200, 200, 200]
        answer = (await shop.get(HEALTH)).json()
        assert [part["status"] for part in answer["parts"]] == ["up", "up"]  # the connection and the consumer


async def test_a_failed_service_makes_the_process_not_live_and_other_requests_go_on(
    caplog: pytest.LogCaptureFixture,
) -> None:
    app, failing = App("memory://"), asyncio.Event()

    @app.running
    async def carrier(mq: AceMQ) -> AsyncIterator[None]:
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(fail())
            yield

    async def fail() -> None:
        await failing.wait()
        raise OSError("the carrier is gone")

    web = shop_with(app)
    web.get("/prices")(lambda: "4.50")
    host = app.lifespan(web)
    await host.__aenter__()
    async with client(web) as shop:
        assert await statuses(shop) == [200, 200, 200]
        failing.set()

        async def is_not_live() -> bool:
            return (await shop.get(HEALTH + "/live")).status_code == 503

        await until_async(is_not_live)
        assert "background task 'carrier' raised" in (await shop.get(HEALTH + "/live")).json()["detail"]
        assert (await shop.get("/prices")).status_code == 200
        async with asyncio.timeout(LIMIT_SECONDS):
            with pytest.raises(ClosedError, match="background task 'carrier' raised"):
                await shop.post("/orders/o-1")
    assert [record.levelname for record in caplog.records if record.levelno >= 40] == ["ERROR"]
    with pytest.raises(ExceptionGroup) as raised:
        await host.__aexit__(None, None, None)
    assert raised.group_contains(OSError, match="the carrier is gone")


async def test_a_mounted_application_says_that_its_lifespan_does_not_run() -> None:
    app, web = App("memory://"), FastAPI()
    web.mount("/shop", shop_with(app))
    async with web.router.lifespan_context(web), client(web) as shop:
        with pytest.raises(ClosedError, match="servers run no lifespan of a mounted application"):
            await shop.post("/shop/orders/o-1")
        answers = [await shop.get("/shop" + HEALTH + path) for path in ("/live", "/ready", "")]
        assert [each.status_code for each in answers] == [200, 503, 503]
        assert "app.lifespan()" in answers[2].json()["detail"]


async def test_starlette_has_the_same_health_checks_on_a_path_of_ones_own() -> None:
    app = App("memory://")
    web = Starlette(routes=health_routes(app, "/messaging"), lifespan=app.lifespan)
    async with app.lifespan(web), client(web) as shop:
        assert (await shop.get("/messaging")).json()["status"] == "up"
        assert (await shop.get("/messaging/live")).json() == {"status": "up"}
        assert (await shop.head("/messaging/ready")).status_code == 200
    for path in ("messaging", "/messaging/", "/", ""):
        with pytest.raises(ConfigurationError, match="begin with a slash and not end with one"):
            health_routes(app, path)


@pytest.mark.full
@pytest.mark.parametrize(
    ("module", "others"),
    [
        ("fastapi", "aio_pika django"),
        ("starlette", "aio_pika django fastapi"),
        ("aio_pika", "django fastapi starlette"),
        ("django", "aio_pika fastapi starlette"),
    ],
)
def test_a_module_imports_only_the_framework_it_is_for(module: str, others: str) -> None:
    code = f"import sys, acemq.contrib.{module}; print([each for each in {others.split()} if each in sys.modules])"
    done = subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, text=True, check=True)
    assert done.stdout == "[]\n"


# Under uvicorn


async def answers(shop: httpx.AsyncClient) -> bool:
    try:
        await shop.get("/")
    except httpx.TransportError:
        return False
    return True


@pytest.mark.full
@pytest.mark.timeout(250)
async def test_the_example_serves_while_the_broker_is_away_and_publishes_every_order_when_it_is_back(
    uvicorn: Uvicorn, start_rabbitmq: StartRabbitMQ, postgres_url: str
) -> None:
    broker = start_rabbitmq()
    await asyncio.to_thread(broker.stop)
    database = postgres_url.replace("postgresql:", "postgresql+asyncpg:")
    program = "tests.contrib.outbox_shop:web"
    server, address = uvicorn(program, modules=ROOT, ACEMQ_URL=broker.url, DATABASE_URL=database)
    placed = 0
    seen: list[list[int]] = []

    async with httpx.AsyncClient(base_url=address, timeout=30) as shop:

        async def order_until(health: int) -> float:
            """Place an order every 0.2 s, until the health of the connection has this status; the seconds it took."""
            nonlocal placed
            began = time.monotonic()
            while True:
                assert (await shop.post(f"/orders/o-{placed}")).status_code == 200
                placed += 1
                seen.append(await statuses(shop))
                if seen[-1][2] == health:
                    return time.monotonic() - began
                assert time.monotonic() - began < 2 * LIMIT_SECONDS, seen[-1]  # a pause between connects can be 30 s
                await asyncio.sleep(0.2)

        await until_async(lambda: answers(shop))
        await order_until(503)
        await asyncio.to_thread(broker.start)
        await order_until(200)
        await asyncio.to_thread(broker.stop)
        assert await order_until(503) > 8
        await asyncio.to_thread(broker.start)
        await order_until(200)

        def all_shipped() -> bool:
            return {f"shipping o-{number}" for number in range(placed)} <= set(server.output.splitlines())

        await until(all_shipped)
    assert all(live == ready == 200 for live, ready, _ in seen)
    code, _ = await server.ends_on()
    assert code in (0, -15), server.output
    assert "Traceback" not in server.output


WORKERS = """
import os
from datetime import timedelta
from typing import Annotated
from fastapi import Depends, FastAPI
from acemq import AceMQ, App, Message, Topology
from acemq.contrib.fastapi import messaging

app = App(name="shop")
queue = os.environ["QUEUE"]
app.declare(Topology().queue(queue))

@app.consume(queue, str)
async def ship(message: Message[str]) -> None:
    os.write(1, f"shipping {message.payload}\\n".encode())  # in one piece, as two processes share the output

web = FastAPI(lifespan=lambda web: app.lifespan(web, consume="CONSUME" in os.environ))

@web.post("/orders/{order}")
async def place(order: str, mq: Annotated[AceMQ, Depends(messaging(app))]) -> str:
    await mq.send(queue, order, delay=timedelta(seconds=0.5))
    return order
"""


@pytest.mark.full
@pytest.mark.parametrize(("environment", "consumers"), [({}, 1), ({"CONSUME": "1"}, 3)])
async def test_each_web_process_consumes_unless_it_is_told_not_to(
    environment: dict[str, str], consumers: int, uvicorn: Uvicorn, start: Start, rabbitmq: RabbitMQ
) -> None:
    (uvicorn.folder / "shop.py").write_text(WORKERS)
    queue = f"web-{len(environment)}"
    environment = {**environment, "QUEUE": queue, "ACEMQ_URL": rabbitmq.url}
    web, address = uvicorn("shop:web", "--workers", "2", modules=uvicorn.folder, **environment)
    worker = start("shop:app", **environment)
    try:
        await worker.shows("shop has started")
        await until(lambda: web.output.count("Application startup complete") == 2)
        counts = {each["name"]: each["consumers"] for each in rabbitmq.list_queues("name", "consumers")}
        assert counts[queue] == consumers
        async with httpx.AsyncClient(base_url=address, timeout=30) as shop:
            for number in range(10):
                assert (await shop.post(f"/orders/o-{number}")).status_code == 200

        def shipped() -> list[str]:
            return [line for line in f"{web.output}{worker.output}".splitlines() if line.startswith("shipping")]

        await until(lambda: len(shipped()) >= 10)
    finally:
        await web.ends_on()  # its own children would outlive a killed one
    await worker.ends_on()
    assert sorted(shipped()) == [f"shipping o-{number}" for number in range(10)]


STREAM = """
import asyncio
from fastapi import FastAPI
from fastapi.responses import StreamingResponse
from tests.app.shop import app

web = FastAPI(lifespan=app.lifespan)

@web.get("/events")
async def events() -> StreamingResponse:
    async def endless():
        while True:
            yield b"tick"
            await asyncio.sleep(0.1)
    return StreamingResponse(endless())
"""


@pytest.mark.full
@pytest.mark.parametrize("signals", [(signal.SIGTERM,), (signal.SIGTERM, signal.SIGINT)], ids=["once", "twice"])
async def test_a_stop_with_an_endless_request_settles_each_message_once_or_leaves_it(
    signals: tuple[signal.Signals, ...], uvicorn: Uvicorn, rabbit_url: str, name: str
) -> None:
    (uvicorn.folder / "web.py").write_text(STREAM)
    record = uvicorn.folder / "record"
    recorder = Recorder(record)
    words = ("--timeout-graceful-shutdown", "3" if len(signals) == 1 else "3600")
    environment = {"QUEUE": name, "RECORD": str(record), "ACEMQ_URL": rabbit_url}
    async with acemq.connect(rabbit_url) as mq:
        server, address = uvicorn("web:web", *words, modules=uvicorn.folder, **environment)
        await server.shows("Application startup complete")
        receipts = await mq.send_many(name, [{"do": "wait", "seconds": 0.5}] * 200)
        sent = {each.message_id for each in receipts}
        async with httpx.AsyncClient(base_url=address, timeout=30) as shop, shop.stream("GET", "/events") as events:
            ticks = events.aiter_bytes()  # the connection closes with it
            assert await anext(ticks) == b"tick"
            await until(lambda: len(recorder.ids("ended")) >= 5)
            for number in signals:
                server.send(number)
                await server.shows("Waiting for connections to close")
            await server.ended()
        ended = recorder.ids("ended")
        assert len(set(ended)) == len(ended)
        left: set[str] = set()

        async def handle(message: Message[object]) -> None:
            left.add(message.id)

        async with mq.consume(name, object, handle):
            await until(lambda: left | set(ended) == sent)
        if len(signals) == 1:
            assert not left & set(ended)
            assert len(ended) == len(recorder.ids("began"))
        assert "Task was destroyed" not in server.output
        output = server.output.replace(sys.prefix, "").replace(sys.base_prefix, "")  # Python's path may name acemq.
        assert "acemq" not in output.partition("Waiting for connections to close")[2].replace("acemq: shop", "")
        for suffix in ("", ".dlq", ".parked", ".blocking", ".gone"):
            await mq.delete(f"{name}{suffix}")
