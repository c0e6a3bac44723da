"""A deploy changes the pattern of a subscription and is rolled back, with the last release beside this version."""

import asyncio
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

import pytest

import acemq
from tests.released import THIS_VERSION
from tests.released.outbox_process import program
from tests.support.waiting import until_async
from tests.transports.shipping import acemq_command
from tests.transports.shipping import orders as orders
from tests.transports.shipping import url as url

pytestmark = [pytest.mark.full, pytest.mark.timeout(300)]

SOURCE = Path(__file__).with_name("subscribing.py").read_text()
NARROW, WIDE = "order.paid", "order.*"
KEYS_OF = {NARROW: {"order.paid"}, WIDE: {"order.paid", "order.placed"}}


class Build:
    """One process of the service."""

    def __init__(self, talk, orders, pattern):
        self.pattern = pattern
        self._orders, (self._tell, self._said) = orders, talk

    async def ask(self, line):
        self._tell(line)
        return (await asyncio.to_thread(self._said)).split()

    async def start(self):
        await self.ask(f"start {self._orders} {self.pattern}")


class Shop:
    """Publishes the events, takes the operator's steps, and knows what must have been handled."""

    def __init__(self, mq, url, orders, builds):
        self._mq, self._url, self._orders, self._builds = mq, url, orders, builds
        self._queue = f"{orders}.shipping"
        self._sent = 0
        self.wanted = set()

    async def publish(self, *, wanted_by):
        for key in [*sorted(KEYS_OF[WIDE])] * 10:
            self._sent += 1
            await self._mq.publish(self._orders, key, event := f"{key}:{self._sent}", mandatory=False)
            if key in KEYS_OF[wanted_by]:
                self.wanted.add(event)

    async def handled(self):
        return Counter([event for build in self._builds for event in await build.ask("handled")])

    async def until_wanted_are_handled(self, pattern=WIDE):
        wanted = {event for event in self.wanted if event.partition(":")[0] in KEYS_OF[pattern]}

        async def are_handled():
            return wanted <= set(await self.handled())

        await until_async(are_handled)

    async def until_drained(self):
        async def is_drained():
            depth = await self._mq.depth(self._queue)
            return not (depth.ready or depth.held)

        await until_async(is_drained)

    async def deploy(self, leaving, coming):
        """The leaving build runs alone with both bindings first, as when the other one's consumer is still starting."""
        await coming.start()
        await coming.ask("stop")
        await self.publish(wanted_by=coming.pattern)
        await self.until_wanted_are_handled(leaving.pattern)  # The others wait for the coming build.
        await coming.start()
        await self.publish(wanted_by=coming.pattern)
        await leaving.ask("stop")
        await self.publish(wanted_by=coming.pattern)
        await self.until_drained()
        await self._run("replay", f"{self._queue}.parked")
        await self._run("topology", "unbind", self._queue, self._orders, leaving.pattern)
        await self.publish(wanted_by=coming.pattern)
        await self.until_wanted_are_handled()
        await self.until_drained()

    async def _run(self, *words):
        ended = await acemq_command(self._url, *words, "--yes")
        assert ended.exit_code == 0, ended.output


@pytest.mark.parametrize("url", ["rabbitmq", "kafka", "redis", "postgresql"], indirect=True)
@pytest.mark.parametrize(("before", "after"), [(WIDE, NARROW), (NARROW, WIDE)], ids=["narrowing", "widening"])
async def test_each_wanted_event_is_handled_once_through_a_deploy_and_its_rollback(
    released, url, orders, before, after
):
    with ExitStack() as running:
        old, new = (
            Build(running.enter_context(program(version, url, SOURCE)), orders, pattern)
            for version, pattern in ((released, before), (THIS_VERSION, after))
        )
        await old.start()
        async with acemq.connect(url) as mq:
            shop = Shop(mq, url, orders, (old, new))
            await shop.publish(wanted_by=before)
            await shop.until_wanted_are_handled()
            await shop.deploy(old, new)
            await shop.deploy(new, old)
        got_by_new = await new.ask("stop")
        await old.ask("stop")
        handled = await shop.handled()
    assert {event: handled[event] for event in shop.wanted} == dict.fromkeys(shop.wanted, 1)
    assert {event.partition(":")[0] for event in got_by_new} == KEYS_OF[after]
