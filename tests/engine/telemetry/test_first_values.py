"""Series that alerts read begin at 0, and each metric has a help text."""

from datetime import timedelta

import pytest
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from opentelemetry.sdk.metrics.view import View

import acemq
from acemq import Ack, FatalError, MemoryJobStore, MemoryOutboxStore, StoreError, Topology
from acemq.jobs import Jobs
from tests.engine.telemetry.meters import points, provide, sdk_calls
from tests.support.waiting import until

__all__ = ["provide", "sdk_calls"]


def totals(reader, name):
    return {point.attributes.get("queue"): point.value for point in points(reader)[name]}


@pytest.mark.parametrize("fast", [False, True])
@pytest.mark.parametrize(
    ("answer", "dead"),
    [(Ack.retry(FatalError("no")), 1), (Ack.reject("no"), 1), (Ack.park("no"), 1), (Ack.release(), 0)],
    ids=["fatal", "rejected", "parked", "released"],
)
async def test_the_first_dead_letter_of_any_type_grows_a_series_that_began_at_0(provide, name, fast, answer, dead):
    provide(reader := InMemoryMetricReader(), fast=fast)
    answers = [None, answer]

    async def handle(message):
        return answers.pop()

    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("q"))
        async with mq.consume("q", str, handle):
            assert totals(reader, "acemq.dead.letters.total") == {"q": 0}
            await mq.send("q", "first", type="new")
            await until(lambda: len(answers) == dead)
    assert totals(reader, "acemq.dead.letters.total") == {"q": dead}


@pytest.mark.parametrize("fast", [False, True])
async def test_a_worker_begins_the_series_of_its_queues_at_0(provide, fast):
    provide(reader := InMemoryMetricReader(), fast=fast)
    async with Jobs(MemoryJobStore()) as jobs:
        jobs.task("nothing")(lambda: None)
        async with jobs.work("a", "b"):
            for metric in ("dead.total", "run.total", "lag", "running"):
                assert totals(reader, f"acemq.job.{metric}") == {"a": 0, "b": 0}


async def test_each_instrument_has_a_help_text(provide, name):
    provider = provide(InMemoryMetricReader())
    async with acemq.connect(f"memory://{name}"), Jobs(MemoryJobStore()):
        made = provider.get_meter("org.acemq.amqp")._instrument_id_instrument.values()
    assert [each.name for each in made if not each.description] == ["acemq.flush"]  # which never has a value


async def test_a_histogram_that_a_view_only_renames_stays_fast(provide, sdk_calls, name):
    view = View(instrument_name="acemq.publish.duration", name="messaging.client.operation.duration")
    provide(reader := InMemoryMetricReader(), views=[view])
    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send("q", 1)
    assert [point.count for point in points(reader)["messaging.client.operation.duration"]] == [1]
    assert "acemq.publish.duration" not in sdk_calls


@pytest.mark.filterwarnings("ignore:.*is no outbox")
async def test_a_relay_that_cannot_read_its_outbox_reports_no_age(provide, name, monkeypatch):
    provide(reader := InMemoryMetricReader())
    monkeypatch.setattr("acemq.patterns.outbox.relay.MAINTENANCE_INTERVAL", timedelta(milliseconds=10))
    store = MemoryOutboxStore(max_attempts=1)
    await store.add(acemq.OutboxRecord.of("", "q", 1, envelope=acemq.Envelope.of("int", id="r-1")))
    await store.failed("r-1", "too large", (await store.claim(1)).token)

    async def fails():
        raise StoreError("the database is away")

    async with acemq.connect(f"memory://{name}") as mq, mq.outbox(store).relay():
        await until(lambda: "acemq.outbox.oldest" in points(reader))
        assert [each.value for each in points(reader)["acemq.outbox.retired"]] == [1]
        monkeypatch.setattr(store, "status", fails)
        await until(lambda: "acemq.outbox.oldest" not in points(reader))
