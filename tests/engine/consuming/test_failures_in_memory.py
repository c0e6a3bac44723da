"""The variables of a failed handler are freed without Python's collector."""

import gc
import weakref

import pytest

import acemq
from acemq import RetryPolicy, Topology
from tests.support.waiting import until


class Scan: ...


@pytest.mark.parametrize("options", [{}, {"handler_timeout": 60}], ids=["no limit", "time limit"])
@pytest.mark.parametrize("is_plain", [True, False], ids=["def", "async def"])
async def test_a_failed_handler_leaves_no_variables(is_plain, options, name, caplog):
    caplog.set_level("CRITICAL", "acemq")  # a kept record would keep its error
    scans = weakref.WeakSet()

    def read(message):
        scans.add(scan := Scan())
        raise ConnectionError(f"the archive of {scan} is away")

    async def read_async(message):
        read(message)

    gc.disable()
    try:
        async with acemq.connect(f"memory://{name}", retry=RetryPolicy.none()) as mq:
            await mq.declare(Topology().queue("scans", dead_letter=True))
            async with mq.consume("scans", int, read if is_plain else read_async, **options) as consumer:
                await mq.send_many("scans", range(5))
                await until(lambda: consumer.counters.dead_lettered == 5 and not scans)
    finally:
        gc.enable()
