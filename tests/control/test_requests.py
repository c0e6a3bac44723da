"""What a process does with the requests on `acemq.control`."""

import asyncio
import json
import os
from datetime import timedelta

import pytest

import acemq
from acemq import App, ApplyMode, ConfigurationError, HealthPart, Topology, TopologyMode
from acemq.control.messages import private_queue
from acemq.engine.connection import runtime_of
from acemq.jobs import Actor, Jobs
from acemq.jobs.stores.memory import MemoryJobStore
from acemq.ops.processes import control
from acemq.testing import MessageHarness
from acemq.transports.memory import MemoryBroker
from tests.control.ledger import PARTITION, Entry, Ledger
from tests.support.waiting import until, until_async

AMY = {"by": Actor(by="amy", via="cli"), "wait": timedelta(milliseconds=100)}
LONG = timedelta(seconds=20)


async def status(mq, count=1):
    found = await control.read_processes(mq, wait=LONG, until=lambda found: len(found.answers) >= count)
    return found.answers


def outcomes(result):
    return sorted(each.outcome for each in result.answers)


def logged(caplog, logger="acemq.audit"):
    return [each.message for each in caplog.records if each.name == logger]


def broker_of(url):
    return MemoryBroker.named(url.removeprefix("memory://"))


async def send_raw(mq, request):
    """Ask as a client in another language would. The answers arrive in the queue `answers`."""
    await runtime_of(mq).transport.apply(private_queue("answers", "answer.r1"), ApplyMode.CREATE)
    await mq.publish("acemq.control", "request", json.dumps({"id": "r1", **request}).encode())


async def next_answer(mq):
    return json.loads((await mq.pull("answers", bytes, wait=LONG)).payload)


async def ask_raw(mq, request):
    await send_raw(mq, request)
    return await next_answer(mq)


# The status


async def test_a_process_reports_its_consumers_and_halts_without_bodies(ledger, mq):
    await ledger.halt(2)
    (answer,) = await status(mq)
    process = answer.process
    assert (process.name, process.pid, process.version, process.control) == (
        "books",
        os.getpid(),
        acemq.__version__,
        "all",
    )
    assert {each.queue: each.state for each in answer.consumers} == {
        f"ledger.{PARTITION}": "halted",
        f"ledger.{1 - PARTITION}": "running",
        "ledger-notes": "running",
    }
    assert sum(each.counters["acked"] for each in answer.consumers) == 1
    (halt,) = answer.halts
    assert (halt.name, halt.partition, halt.message_id, halt.key) == ("ledger", PARTITION, "m-2", "a")
    (problem,) = (part for part in answer.health if part.status != "up")
    assert f"acemq ordered resume ledger {PARTITION}" in problem.detail
    assert f"acemq ordered skip ledger {PARTITION} --message m-2" in problem.detail


async def test_a_partition_belongs_to_its_active_consumer_and_not_to_the_standby(ledger, mq, tmp_path, url):
    async with Ledger(tmp_path, url, name="another").running():
        standby, _ = answers = await status(mq, 2)
    assert {each.state for each in standby.consumers if each.queue != "ledger-notes"} == {"standby"}
    assert [(each.state, each.process.name) for each in control.Processes(answers).partitions] == [
        ("running", "books")
    ] * 2


async def test_a_health_check_that_hangs_does_not_hide_a_halt(ledger, mq):
    async def hangs() -> HealthPart:
        await asyncio.Event().wait()

    ledger.app.mq.add_health("database", hangs)
    await ledger.halt(1)
    (answer,) = await status(mq)
    assert (answer.health, len(answer.halts)) == (None, 1)


async def test_asking_leaves_nothing_on_the_broker(mq, url):
    assert await control.read_processes(mq) == control.Processes()
    assert not await mq.exists("acemq.control", "exchange")
    async with acemq.connect(url, control="resume"):
        await status(mq)
        assert len(broker_of(url).queues) == 1
    assert await control.read_processes(mq) == control.Processes()
    assert not broker_of(url).queues


async def test_asking_ends_while_the_clock_stands():
    async with MessageHarness(control="resume") as h:
        assert len((await control.read_processes(h.mq, wait=AMY["wait"])).answers) == 1


# Acts


async def test_a_partition_is_resumed_only_at_the_message_that_the_request_names(ledger, mq, caplog):
    await ledger.halt(2)
    ledger.closed.write_text("")
    async with Jobs(MemoryJobStore()) as jobs:
        assert outcomes(await control.resume_partition(mq, "ledger", PARTITION, "m-1", jobs=jobs, **AMY)) == [
            "not_here"
        ]
        assert ledger.halted_at == "m-2"
        assert (await control.resume_partition(mq, "ledger", PARTITION, "m-2", jobs=jobs, **AMY)).affected == 1
        (record,) = (await jobs.audit.page()).rows
    await until(lambda: ledger.booked == [1, 2, 3])
    assert (record.by, record.action, record.sample) == ("amy", "resume_partition", ("m-2",))
    assert f"amy (control): resume_partition ledger.{PARTITION} at message m-2: 1 affected" in logged(caplog)


async def test_a_repeated_skip_skips_no_second_message(ledger, mq):
    await ledger.halt(1, 2)
    both = await asyncio.gather(*(control.skip_message(mq, "ledger", PARTITION, "m-1", **AMY) for _ in range(2)))
    assert sorted(map(outcomes, both)) == [["done"], ["not_here"]]
    await until(lambda: ledger.halted_at == "m-2")
    assert outcomes(await control.skip_message(mq, "ledger", PARTITION, "m-1", **AMY)) == ["not_here"]
    assert (ledger.halted_at, (await mq.depth(f"ledger.{PARTITION}.dlq")).ready) == ("m-2", 1)


async def test_a_repeated_skip_spares_a_second_message_with_the_same_id(ledger, mq):
    await ledger.halt(1, 2, ids="twin")
    since = (await status(mq))[0].halts[0].since
    assert outcomes(await control.skip_message(mq, "ledger", PARTITION, "twin", since=since, **AMY)) == ["done"]
    await until(lambda: ledger.halted_at is not None)
    assert outcomes(await control.skip_message(mq, "ledger", PARTITION, "twin", since=since, **AMY)) == ["not_here"]


async def test_a_request_that_arrives_twice_is_done_once_and_gets_the_same_answer(ledger, mq):
    await ledger.halt(1)
    resume = {"action": "resume_partition", "by": "amy", "target": "ledger", "partition": PARTITION}
    first, second = [await ask_raw(mq, {**resume, "message_id": "m-1"}) for _ in range(2)]
    assert first == second
    assert (first["outcome"], ledger.queue.counters.resumed) == ("done", 1)


async def test_a_skip_that_cannot_end_yet_is_reported_as_begun(ledger, mq, url, caplog):
    await ledger.halt(1)
    broker_of(url).stall("settle")
    try:
        request = {"action": "skip_message", "by": "amy", "target": "ledger", "partition": PARTITION}
        assert (await ask_raw(mq, {**request, "message_id": "m-1"}))["outcome"] == "begun"
    finally:
        broker_of(url).release("settle")
    assert (await next_answer(mq))["outcome"] == "done"


async def test_consumers_are_paused_and_resumed_by_their_queue(ledger, mq):
    assert (await control.pause_consumers(mq, "ledger-notes", **AMY)).affected == 1
    await mq.send("ledger-notes", 7)
    await ledger.queue.send(Entry("a", 1))
    await until(lambda: ledger.booked == [1])
    assert ledger.notes == []
    assert (await control.resume_consumers(mq, "ledger-notes", **AMY)).affected == 1
    await until(lambda: ledger.notes == [7])


async def test_the_name_of_an_ordered_queue_pauses_all_its_partitions(ledger, mq):
    assert (await control.pause_consumers(mq, "ledger", **AMY)).affected == 2
    assert [each.state for each in control.Processes(await status(mq)).partitions] == ["paused"] * 2
    await ledger.queue.send(Entry("a", 1))
    await control.resume_consumers(mq, "ledger", **AMY)
    await until(lambda: ledger.booked == [1])


async def test_by_default_a_process_neither_skips_nor_pauses_and_says_how_to_allow_it(tmp_path, url, mq):
    async with Ledger(tmp_path, url).running() as ledger, Jobs(MemoryJobStore()) as jobs:
        await ledger.halt(1)
        for result in (
            await control.skip_message(mq, "ledger", PARTITION, "m-1", jobs=jobs, **AMY),
            await control.pause_consumers(mq, "ledger", jobs=jobs, **AMY),
            await control.resume_consumers(mq, "ledger", jobs=jobs, **AMY),
        ):
            assert (result.affected, result.skipped) == (0, {"refused": 1})
            assert "ACEMQ_CONTROL=all" in result.answers[0].detail
        assert ledger.halted_at == "m-1"
        assert "paused" not in {each.state for each in (await status(mq))[0].consumers}
        assert not (await jobs.audit.page()).rows


async def test_an_interrupted_act_is_audited(ledger, mq, url):
    async with Jobs(MemoryJobStore()) as jobs:
        pausing = asyncio.create_task(control.pause_consumers(mq, "ledger", by=AMY["by"], jobs=jobs, wait=LONG))

        async def is_paused():
            return control.Processes(await status(mq)).partitions[0].state == "paused"

        await until_async(is_paused)
        await until(lambda: not broker_of(url).snapshot())
        pausing.cancel()
        await asyncio.wait({pausing})
        assert [each.action for each in (await jobs.audit.page()).rows] == ["pause_consumers"]


# Bad requests


async def test_malformed_and_huge_requests_cause_one_line_and_the_process_goes_on(ledger, mq, url, caplog):
    pause = {"id": "r1", "action": "pause_consumers", "by": "amy", "target": "ledger"}
    huge, bad_id = json.dumps({**pause, "more": "x" * 1_000_000}), json.dumps({**pause, "id": "#\n"})
    for body in (b"", b"\xff\x00", b"[1]", b'{"id":"\xff"}', b'{"x":' + b"[" * 15_000, huge.encode(), bad_id.encode()):
        for _ in range(10):
            await mq.publish("acemq.control", "request", body)
    assert {each.state for each in (await status(mq))[0].consumers} == {"running"}
    assert sum("cannot read the request" in line for line in logged(caplog, "acemq")) == 1
    assert not broker_of(url).snapshot()


@pytest.mark.parametrize(
    ("request_", "reason"),
    [
        ({"action": "reboot"}, "reboot"),
        ({"action": "pause_consumers", "target": "ledger"}, "names no operator"),
        ({"action": "skip_message", "by": "amy", "partition": "five"}, "partition"),
    ],
)
async def test_a_wrong_request_is_refused_with_the_reason(ledger, mq, request_, reason):
    answer = await ask_raw(mq, request_)
    assert answer["outcome"] == "refused"
    assert reason in answer["detail"]


async def test_the_name_of_an_operator_cannot_forge_a_line_of_the_log(ledger, mq, caplog):
    await ask_raw(mq, {"action": "pause_consumers", "by": "amy\n\x1b[2J", "target": "ledger-notes"})
    assert logged(caplog) == [r"amy\n\x1b[2J (control): pause_consumers ledger-notes: 1 affected"]


# Who listens


@pytest.mark.parametrize(
    ("options", "variable", "consume", "expected"),
    [
        ({}, None, True, ["resume"]),
        ({"topology": TopologyMode.VERIFY}, None, True, ["resume"]),
        ({"topology": TopologyMode.NONE}, None, True, []),
        ({}, None, False, []),
        ({"control": "off"}, None, True, []),
        ({"control": "resume"}, "all", True, ["all"]),
        ({}, "off", True, []),
    ],
)
async def test_which_app_listens(url, mq, monkeypatch, options, variable, consume, expected):
    await mq.declare(Topology().queue("q"))
    monkeypatch.setenv("ACEMQ_CONTROL", variable or "")
    app = App(url, **options)
    app.consume("q", int, declare=False)(lambda message: None)
    async with app.lifespan(consume=consume):
        found = await control.read_processes(mq, wait=LONG, until=lambda found: found.answers)
    assert [each.process.control for each in found.answers] == expected


async def test_the_harness_and_a_plain_connection_ignore_the_variable(tmp_path, url, monkeypatch):
    monkeypatch.setenv("ACEMQ_CONTROL", "all")
    async with MessageHarness(Ledger(tmp_path, control="all").app) as h, acemq.connect(url) as plain:
        assert not await h.mq.exists("acemq.control", "exchange")
        assert not await plain.exists("acemq.control", "exchange")


async def test_a_wrong_value_is_refused_before_the_start(tmp_path, url, monkeypatch):
    with pytest.raises(ConfigurationError, match='control=True must be "off", "resume" or "all"'):
        acemq.connect(url, control=True)
    monkeypatch.setenv("ACEMQ_CONTROL", "on")
    with pytest.raises(ConfigurationError, match="ACEMQ_CONTROL='on' must be"):
        await Ledger(tmp_path, url).app.run()


async def test_control_is_no_part_of_topology_health_or_interceptors(url, mq):
    seen = []

    class Watcher(acemq.PublishInterceptor):
        def before_publish(self, draft):
            seen.append(draft)

    async with acemq.connect(url, control="all", interceptors=[Watcher()]) as process:
        (answer,) = await status(mq)
        assert (process.declared(), seen, answer.consumers) == (Topology(), [], ())
        assert [part.name for part in (await process.health()).parts] == ["connection"]


@pytest.mark.parametrize("event", [lambda broker: broker.disconnect("cut", client="books"), MemoryBroker.wipe])
async def test_a_process_answers_again_after_a_lost_connection_or_topology(ledger, mq, url, event):
    event(broker_of(url))

    async def answers():
        return bool((await control.read_processes(mq, wait=AMY["wait"])).answers)

    await until_async(answers)
