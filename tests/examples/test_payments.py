"""The example with one `App` for web processes and workers: by its own test, and as processes with RabbitMQ."""

from __future__ import annotations

import json
import subprocess
import sys
from contextlib import ExitStack
from itertools import count
from pathlib import Path

import httpx
import pytest

import acemq
from tests.app.conftest import Command
from tests.app.conftest import rabbit_host as rabbit_host
from tests.services import free_ports
from tests.waiting import until_async

ROOT = Path(__file__).parents[2]
APP = "examples.payments.app:app"
QUEUES = ("received", "clearing.screen", "clearing.post", "ledger.0", "ledger.1")


@pytest.mark.full
def test_the_example_passes_its_own_test():
    command = [sys.executable, "-m", "pytest", "--quiet", "-p", "no:cacheprovider", "examples/payments"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=100, check=False)
    assert "1 passed" in done.stdout, done.stdout + done.stderr


@pytest.mark.slow
async def test_web_processes_start_without_the_broker_and_leave_the_work_to_the_worker(
    rabbit_host, rabbit_url, proxy, proxied, tmp_path
):
    environment = {"ACEMQ_URL": rabbit_host.replace(rabbit_url, proxied), "PYTHONPATH": str(ROOT)}
    numbers, ports = count(), free_ports(2)
    with ExitStack() as processes:

        def start(*words):
            output = tmp_path / f"output-{next(numbers)}"
            return processes.enter_context(Command([sys.executable, "-m", *words], tmp_path, output, environment))

        async def doctor():
            command = start("acemq", "doctor", "--topology", APP, "--json")
            await command.ended(within=60)
            return {check["what"]: check for check in json.loads(command.output)["items"]}

        assert await start("examples.payments.database").ended(within=60) == 0
        assert (await doctor()).keys() >= {f"queue {queue}" for queue in QUEUES}  # all are missing

        proxy.refuse()
        servers = [start("uvicorn", "examples.payments.web:web", "--port", str(port)) for port in ports]
        for server in servers:
            await server.shows("Uvicorn running", within=90)
        webs = [f"http://127.0.0.1:{port}" for port in ports]
        async with httpx.AsyncClient(timeout=60) as client, acemq.connect(rabbit_host) as mq:

            async def send(web, kind):
                return await client.post(f"{web}/accounts/ada/{kind}", json={"cents": 100})

            sent = [await send(web, "payments") for web in webs]
            assert (await send(webs[0], "corrections")).status_code == 503  # after 10 s
            assert [(await client.get(f"{web}/health/acemq/live")).status_code for web in webs] == [200, 200]

            proxy.refuse(False)

            async def are_connected():
                return all([(await client.get(f"{web}/health/acemq")).json()["status"] == "up" for web in webs])

            await until_async(are_connected, within=60)
            sent += [await send(web, "corrections") for web in webs]
            assert [each.status_code for each in sent] == [202] * 4
            depths = [await mq.depth(queue) for queue in QUEUES]
            assert (sum(each.ready for each in depths), sum(each.consumers for each in depths)) == (2, 0)

            worker = start("acemq", "run", APP)

            async def bookings():
                return [(await client.get(f"{webs[0]}/bookings/{each.json()['id']}")).json() for each in sent]

            async def are_done():
                return all(each.get("has_receipt") for each in await bookings())

            await until_async(are_done, within=60)
            assert sorted(each["balance"] for each in await bookings()) == [100, 200, 300, 400]
        assert {check["verdict"] for check in (await doctor()).values()} == {"ok"}
        assert (await worker.ends_on())[0] == 0, worker.output
        assert "consumes outbox acemq_outbox, ledger, clearing.screen, clearing.post, received" in worker.output
        for server in servers:
            await server.ends_on()
            assert "Finished server process" in server.output
            assert "Traceback" not in server.output
