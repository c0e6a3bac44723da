"""What an exclusive consumer does when it is cut off, on each transport whose exclusive queues have a lease."""

import asyncio

import acemq
from acemq import Topology
from tests.support.waiting import QUICK, until


async def check_starts_nothing_when_cut_off(direct_url, proxied_url, proxy, *, is_silent):
    """Its running handler ends after the successor has handled all messages.

    The caller shortens that lease, and the wait for an acknowledgement.
    """
    begun, ended, taken_over, may_end = [], [], [], asyncio.Event()

    async def hold(message):
        begun.append(message.payload)
        await may_end.wait()
        ended.append(message.payload)

    async with acemq.connect(direct_url) as beside, acemq.connect(proxied_url, reconnect=QUICK) as mq:
        await beside.declare(Topology().queue("q"))
        await beside.send_many("q", range(5))
        old = await mq.consume("q", int, hold, exclusive=True, concurrency=1, prefetch=5)
        await until(lambda: begun and old.waiting == 4)
        if is_silent:
            proxy.swallow("to_server")
        else:
            proxy.refuse()
            proxy.cut()
        async with beside.consume("q", int, lambda each: taken_over.append(each.payload), exclusive=True) as new:
            await until(lambda: new.settled == 5)
        may_end.set()
        await until(lambda: ended and not old.in_flight)
        await beside.send("q", 5)
        assert begun == [0]
        proxy.release()
        proxy.refuse(False)
        await until(lambda: 5 in ended)
    assert (begun, sorted(taken_over)) == ([0, 5], [0, 1, 2, 3, 4])
