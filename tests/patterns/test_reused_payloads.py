"""A generator that fills one object anew for each row has each value sent, or is refused before any is."""

from dataclasses import dataclass

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import App, Routes, Topology
from acemq.errors import ConfigurationError
from acemq.testing import MessageHarness


@dataclass
class Sample:
    value: int = 0


def refilled():
    sample = Sample()
    for sample.value in range(3):
        yield sample


async def test_an_outbox_writes_each_value(tmp_path):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'meters.db'}")
    app, got = App("memory://", name="meters", database=engine), []
    app.declare(Topology().queue("samples"))
    outbox = app.outbox()

    @app.consume("samples", Sample)
    async def note(sample: Sample):
        got.append(sample.value)

    await app.create_tables()
    async with MessageHarness(app) as harness:
        async with engine.begin() as connection:
            await outbox.bind(connection).send_many("samples", refilled())
        await harness.run_until_idle()
    await engine.dispose()
    assert sorted(got) == [0, 1, 2]


async def test_an_ordered_queue_refuses_it_but_sends_a_list_or_a_repeated_text():
    app, got = App("memory://", name="meters"), []
    samples = app.ordered("samples", Sample | str).keyed_by(lambda _: "meter")

    @samples.consume()
    async def note(sample: Sample | str):
        got.append(sample)

    async with MessageHarness(app) as harness:
        with pytest.raises(ConfigurationError, match=r"yields the same Sample twice.*yield a new object"):
            await samples.send_many(refilled())
        await samples.send_many([Sample(7)] * 2)
        await samples.send_many("tick" for _ in range(2))
        await harness.run_until_idle()
    assert got == [Sample(7), Sample(7), "tick", "tick"]


@pytest.mark.parametrize(
    ("routes", "method"), [(Routes().command(Sample), "send_many"), (Routes().event(Sample), "publish_many")]
)
async def test_a_bus_refuses_it(routes, method):
    async with acemq.connect("memory://") as mq:
        with pytest.raises(ConfigurationError, match="yields the same Sample twice"):
            await getattr(mq.bus(routes), method)(refilled())
