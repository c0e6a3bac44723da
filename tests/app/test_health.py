"""`acemq run --health-port`: what an orchestrator is told while a worker starts, works, stands still and stops."""

import re
import signal
import socket
import struct
import urllib.request
from urllib.error import URLError

import pytest

from acemq.cli.exit_codes import ExitCode
from tests.app.conftest import Start
from tests.app.probing import WORKER, answers, asked
from tests.services import free_ports
from tests.support.waiting import LIMIT_SECONDS, until


@pytest.mark.full
async def test_live_and_ready_follow_the_life_of_a_worker(start: Start) -> None:
    (port,) = free_ports(1)
    (start.folder / "shop.py").write_text(WORKER)
    worker = start("shop:app", "--health-port", str(port), url="memory://")
    await until(answers(port, 200, 503, 503))  # while it is imported
    with socket.create_connection(("127.0.0.1", port)) as balancer:  # which ends its check with a reset
        balancer.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    (start.folder / "imported").touch()
    await worker.shows("computing")
    await until(answers(port, 200, 200, 200))
    assert asked(port, "/health/acemq/ready") == asked(port, "/ready") == (200, {"status": "up"})
    assert [part["status"] for part in asked(port, "/health/acemq")[1]["parts"]] == ["up", "up", "up"]
    assert asked(port, "/metrics")[0] == 404
    (start.folder / "computed").touch()
    worker.send(signal.SIGTERM)
    await worker.shows("ending")
    assert asked(port, "/live")[0] == 200
    assert asked(port, "/ready") == (503, {"status": "down", "detail": "stopping"})
    (start.folder / "ended").touch()
    assert await worker.ended() == ExitCode.DONE, worker.output
    assert "Traceback" not in worker.output


@pytest.mark.full
async def test_a_worker_whose_event_loop_stands_still_is_not_live_until_it_turns_again(start: Start) -> None:
    (port,) = free_ports(1)
    (start.folder / "shop.py").write_text(WORKER)
    (start.folder / "imported").touch()
    worker = start("shop:app", "--health-port", str(port), url="memory://", FIRST="blocks")
    await worker.shows("blocking")
    await until(lambda: asked(port, "/live")[0] == 503)
    assert "the event loop has stood still for" in asked(port, "/live")[1]["detail"]
    (start.folder / "gone on").touch()
    await until(answers(port, 200, 200, 200))


@pytest.mark.full
async def test_metrics_count_what_the_worker_has_handled(start: Start) -> None:
    pytest.importorskip("opentelemetry.exporter.prometheus")
    (port,) = free_ports(1)
    (start.folder / "shop.py").write_text(WORKER)
    for name in ("imported", "computed"):
        (start.folder / name).touch()
    start("shop:app", "--metrics-port", str(port), url="memory://")

    def counted() -> bool:
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=LIMIT_SECONDS) as answer:
                text = answer.read().decode()
        except URLError:
            return False
        return re.search(r'^acemq_consume_total\{.*outcome="acked".*\} 1\.0$', text, re.MULTILINE) is not None

    await until(counted)


@pytest.mark.full
async def test_a_port_in_use_ends_it_before_it_imports(start: Start) -> None:
    (start.folder / "shop.py").write_text("print('imported')")
    with socket.create_server(("", 0)) as taken:
        port = taken.getsockname()[1]
        worker = start("shop:app", "--health-port", str(port), url="memory://")
        assert await worker.ended() == ExitCode.ATTENTION
    assert worker.output == f"--health-port={port} cannot be used: Address already in use\n"


BLOCKS_WHEN_TOLD = """
import asyncio, time
from pathlib import Path
from acemq import App, Topology

app = App(name="worker")
app.declare(Topology().queue("blocks"))

@app.on_start
async def begin(mq):
    await mq.send("blocks", 1)

@app.consume("blocks", int)
async def block(message):
    while not Path("block").exists():
        await asyncio.sleep(0.01)
    print("blocking", flush=True)
    while not Path("go on").exists():
        time.sleep(0.01)
"""


async def test_a_signal_ends_readiness_while_the_event_loop_is_blocked(start: Start) -> None:
    (port,) = free_ports(1)
    (start.folder / "shop.py").write_text(BLOCKS_WHEN_TOLD)
    worker = start("shop:app", "--health-port", str(port), url="memory://")
    await worker.shows("worker has started")
    (start.folder / "block").touch()
    await worker.shows("blocking")
    assert asked(port, "/ready") == (200, {"status": "up"})
    worker.send(signal.SIGTERM)
    await until(lambda: asked(port, "/ready") == (503, {"status": "down", "detail": "stopping"}))
    (start.folder / "go on").touch()
    assert await worker.ended() == ExitCode.DONE, worker.output
