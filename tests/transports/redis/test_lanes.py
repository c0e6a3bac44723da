"""Priority lanes on Redis. `tests/engine/consuming/test_lanes.py` has what all transports share."""

import pytest

import acemq
from acemq import CapabilityError, ConfigurationError, Topology
from tests.support.waiting import refused_at_once


async def test_wrong_priority_is_refused_before_the_first_byte(redis_server, proxy):
    async with acemq.connect(redis_server.url_through(proxy.port)) as mq:
        await mq.declare(Topology().queue("plain").queue("q", priorities="lanes"))
        before = dict(proxy.taken)
        refusal = await refused_at_once(lambda: mq.send("plain", 1, priority=2), CapabilityError)
        assert (refusal.transport, refusal.option) == ("queue 'plain' on redis", "priority=2")
        with pytest.raises(ConfigurationError, match="priority=3"):
            await mq.send("q", 1, priority=3)
        with pytest.raises(ConfigurationError, match="priority=7"):
            await mq.send_many("q", [1], priority=7)
        with pytest.raises(ConfigurationError, match="priority=4"):
            mq.publisher("", "q", int, priority=4)
        assert proxy.taken == before
