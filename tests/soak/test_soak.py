"""Short runs of the soak, with one round of kills."""

import sys

import pytest

from tests.soak.runner import Soak
from tests.soak.servers import WITHOUT_DISK, start_servers

pytestmark = [
    pytest.mark.full,
    pytest.mark.timeout(900),
    pytest.mark.skipif(sys.platform != "linux", reason="the soak has run only on Linux"),
]


async def soak(broker, folder):
    with start_servers(broker) as servers:
        result = await Soak(servers, folder, seed=1, seconds=72, rate=80, kills_per_minute=10).run()
    print(result)
    return result


async def test_all_patterns_together_keep_their_guarantees(tmp_path):
    result = await soak("redis", tmp_path)
    assert result.failures == []
    assert result.kills.keys() >= {"worker killed", "broker killed", "database killed", "connections cut"}
    assert all(counts["handled"] for counts in result.counts.values())


async def test_a_broker_that_keeps_nothing_on_disk_fails(tmp_path):
    result = await soak(WITHOUT_DISK, tmp_path)
    assert result.violations["lost"]
