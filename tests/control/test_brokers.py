"""Control on real brokers. The slow tests run the service and the commands as processes."""

import asyncio
import json
import os
import re
import shlex
import subprocess
import sys
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path

import pytest

import acemq
from acemq import Backoff, Topology
from acemq.jobs import Actor, Jobs
from acemq.jobs.stores.registry import job_store_at
from acemq.ops.processes import control
from tests.control.ledger import PARTITION, Entry, Ledger, described_on
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async

ROOT = Path(__file__).parents[2]
QUICKLY = Backoff(first=timedelta(milliseconds=20), ceiling=timedelta(milliseconds=100))


@pytest.fixture(params=full_after(1, ["sqlite", "rabbitmq", "redis", "postgresql"]))
def url(request, tmp_path):
    if request.param == "sqlite":
        return f"sqlite:///{tmp_path}/broker.db"
    if request.param == "postgresql":
        url = request.getfixturevalue("postgres_url")
        return f"{url}{'&' if '?' in url else '?'}create_schema=true"
    return request.getfixturevalue({"rabbitmq": "rabbit_url", "redis": "redis_url"}[request.param])


@pytest.fixture
def queue(name):
    return f"ledger-{name[-8:]}"


async def until_it_answers(mq):
    async def answers():
        return bool((await control.read_processes(mq, until=lambda found: found.answers)).answers)

    await until_async(answers)


async def test_a_halt_is_found_and_skipped_from_another_connection(url, mq, tmp_path, queue):
    async with Ledger(tmp_path, url, queue=queue, control="all").running() as ledger:
        await ledger.halt(1)
        found = await control.read_processes(mq, wait=timedelta(seconds=20), until=lambda found: found.halts)
        (halt,) = [each for each in found.halts if (each.name, each.partition) == (queue, PARTITION)]
        request = (mq, queue, PARTITION, halt.message_id)
        skipping = asyncio.create_task(
            control.skip_message(*request, since=halt.since, by=Actor(by="amy"), wait=timedelta(seconds=20))
        )
        await until(lambda: ledger.booked == [2, 3])
        skipping.cancel()
        await asyncio.wait({skipping})
    assert not await mq.exists(f"acemq.control.{found.answers[0].process.id}")
    assert (await mq.pull(f"{queue}.{PARTITION}.dlq", bytes, wait=timedelta(seconds=5))).id == "m-1"


@pytest.mark.full
async def test_an_app_that_starts_without_its_broker_listens_later(proxy, proxied, rabbit_url, tmp_path, queue, caplog):
    proxy.refuse()
    ledger = Ledger(tmp_path, proxied, queue=queue, reconnect=QUICKLY)
    async with acemq.connect(rabbit_url) as mq, ledger.app.lifespan(wait=False):
        await until(lambda: ledger.app.mq.state.last_error is not None)
        proxy.refuse(False)
        await until_it_answers(mq)
    assert "without control" not in caplog.text


async def test_a_reconnect_is_not_taken_for_a_lost_topology(proxy, proxied, rabbit_url, caplog):
    async with acemq.connect(rabbit_url) as mq, acemq.connect(proxied, control="resume", reconnect=QUICKLY) as process:
        await until_it_answers(mq)
        proxy.cut()
        await until(lambda: process.state.generation == 2)
        await until_it_answers(mq)
        assert process.state.restores == 0
    assert "topology is missing" not in caplog.text


@pytest.mark.full
async def test_an_app_whose_user_may_not_declare_the_exchange_logs_one_line_and_runs_on(rabbitmq, queue, caplog):
    await asyncio.to_thread(rabbitmq.ctl, "add_user", queue, "pw")
    try:
        own = rf"^({queue}.*|amq\.default)$"
        await asyncio.to_thread(rabbitmq.ctl, "set_permissions", queue, own, own, own)
        app, handled = acemq.App(rabbitmq.url_as(queue, "pw")), []
        app.declare(Topology().queue(queue, exclusive=True))
        app.consume(queue, int, declare=False)(lambda message: handled.append(message.payload))
        async with app.lifespan():
            await app.mq.send(queue, 1)
            await until(lambda: handled == [1] and "without control" in caplog.text)
            assert ((await app.mq.health()).status, app.mq.state.generation) == ("up", 1)
    finally:
        await asyncio.to_thread(rabbitmq.ctl, "delete_user", queue)
    (line,) = (each.message for each in caplog.records if each.levelname != "INFO")
    assert 'control="off"' in line


@pytest.mark.full
async def test_an_idle_process_with_control_asks_redis_no_more_than_an_idle_consumer(redis_url):
    import redis.asyncio

    async def commands_while_idle():
        async with redis.asyncio.from_url(redis_url) as client:
            await asyncio.sleep(0.5)
            before = (await client.info("stats"))["total_commands_processed"]
            await asyncio.sleep(6)
            return (await client.info("stats"))["total_commands_processed"] - before

    async with acemq.connect(redis_url) as mq:
        await mq.declare(Topology().queue("q"))
        async with mq.consume("q", int, lambda message: None):
            of_consumer = await commands_while_idle()
    async with acemq.connect(redis_url, control="all"):
        of_control = await commands_while_idle()
    assert of_control <= of_consumer * 1.5  # a round more or less falls into the time


@pytest.mark.full
async def test_a_partition_halted_in_one_process_is_resumed_and_skipped_from_a_shell(url, mq, tmp_path, queue):
    store, log, files = f"sqlite:///{tmp_path}/jobs.db", tmp_path / "log", Ledger(tmp_path)
    given = {"ACEMQ_URL": url, "ACEMQ_JOBS_URL": store, "LEDGER": queue, "LEDGER_FOLDER": str(tmp_path)}
    environment = {**os.environ, **given, "ACEMQ_OPERATOR": "amy"}

    @contextmanager
    def service(**more):
        words = [sys.executable, "-m", "acemq", "run", "tests.control.ledger:app"]
        with log.open("w") as out, subprocess.Popen(words, cwd=ROOT, env=environment | more, stderr=out) as process:
            try:
                yield
            finally:
                process.terminate()

    async def shell(line):
        words = [sys.executable, "-m", *shlex.split(line)]
        return await asyncio.to_thread(subprocess.run, words, cwd=ROOT, env=environment, capture_output=True, text=True)

    async def commands_at(message):
        """Return the two commands that the log names for a halt."""
        await until(lambda: f"--message {message}" in log.read_text(), within=60)
        return re.findall(r"`(acemq ordered .*?)`", log.read_text())[-2:]

    files.closed.write_text("a1 a2 a3")
    ledger = await described_on(mq, queue).declare()
    for number in (1, 2, 3, 4):
        await ledger.send(Entry("a", number), message_id=f"m-{number}")

    async with Jobs(job_store_at(store)) as jobs:
        with service():
            resume, skip = await commands_at("m-1")
            listed = await shell("acemq ordered ls --json")
            assert listed.returncode == 1
            assert json.loads(listed.stdout)["items"][PARTITION]["halt"]["message_id"] == "m-1"
            refused = await shell(f"{skip} --yes")
            assert refused.returncode == 3
            assert "ACEMQ_CONTROL=all" in refused.stderr
            files.closed.write_text("a2 a3")
            assert (await shell(resume)).returncode == 0
            await commands_at("m-2")
        with service(ACEMQ_CONTROL="all"):
            _, skip = await commands_at("m-2")
            assert (await shell(f"{skip} --yes --by bob")).returncode == 0
            await commands_at("m-3")
            assert (await shell(f"{skip} --yes --by bob")).returncode == 2
            assert "bob (control): skip_message" in log.read_text()
        records = [(each.by, each.action, each.sample) for each in (await jobs.audit.page()).rows]
    assert records == [("bob", "skip_message", ("m-2",)), ("amy", "resume_partition", ("m-1",))]
    assert files.booked == [1]
    assert (await mq.depth(f"{queue}.{PARTITION}.dlq")).ready == 1


@pytest.mark.full
@pytest.mark.parametrize("kind", ["redis", "postgresql"])
async def test_a_process_answers_again_after_a_restart_of_its_server(request, kind, caplog):
    server = request.getfixturevalue(f"start_{kind}")()
    url = server.url if kind == "redis" else f"{server.url}?create_schema=true"
    async with acemq.connect(url, control="resume", reconnect=QUICKLY) as process:
        await until_it_answers(process)
        await asyncio.to_thread(server.kill)
        await until(lambda: process.state.phase != "connected")
        await asyncio.to_thread(server.restart)
        async with acemq.connect(url) as mq:
            await until_it_answers(mq)
    assert "bug in acemq" not in caplog.text
