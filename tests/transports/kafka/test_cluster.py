"""The whole way of the flights on three nodes, while workers and a node die."""

import asyncio
import os
import signal

import pytest

import acemq
from acemq import Topology
from tests.crash.conftest import workers as workers
from tests.crash.test_whole_way import EXPECTED, journey_on
from tests.stores.places import url_for
from tests.transports.kafka.client import SECONDS, Inbox, OtherProgram, results
from tests.waiting import LIMIT

KILLS = 20
SESSION_SECONDS = 6


def leader_of_the_ledger(cluster):
    found = OtherProgram(cluster.address, "").admin.list_topics(timeout=SECONDS).topics
    assert {len(each.replicas) for topic in found.values() for each in topic.partitions.values()} == {3}
    return cluster.nodes[found["flights.ledger"].partitions[0].leader]


@pytest.mark.slow
@pytest.mark.timeout(600)
async def test_a_consumer_starts_while_the_coordinator_of_its_group_is_dead(kafka_cluster):
    other, inbox = OtherProgram(kafka_cluster.address, ""), Inbox()
    async with acemq.connect(kafka_cluster.url) as mq:
        await mq.declare(Topology().queue("orders", partitions=3))
        await mq.send("orders", 1)
        async with mq.consume("orders", int, inbox.handle):
            await inbox.has(1)
            (group,) = results(other.admin.describe_consumer_groups(["orders"]))
        kafka_cluster.nodes[group.coordinator.id].kill()
        try:
            await mq.send_many("orders", range(2, 30), timeout=LIMIT)
            async with mq.consume("orders", int, inbox.handle):
                await inbox.has(29)
        finally:
            await asyncio.to_thread(kafka_cluster.start)
    assert sorted(inbox.payloads) == [*range(1, 30)]


@pytest.mark.slow
@pytest.mark.timeout(1800)
async def test_the_tables_equal_those_of_a_calm_run(kafka_cluster, workers, request, tmp_path):
    url = f"{kafka_cluster.url}?session_timeout={SESSION_SECONDS}"
    async with journey_on(url, url_for("postgresql", request, tmp_path), workers) as journey:
        for kill in range(KILLS):
            await journey.until_written((kill + 1) / (KILLS + 2))
            match kill:
                case 2:
                    os.kill(journey.running[-1].pid, signal.SIGSTOP)
                    await asyncio.sleep(2 * SESSION_SECONDS)
                    os.kill(journey.running[-1].pid, signal.SIGCONT)
                case 6:
                    leader_of_the_ledger(kafka_cluster).kill()
                case 10:
                    await asyncio.to_thread(kafka_cluster.start)
                case 12:
                    for _ in range(3):
                        journey.start_process()
                case 17:
                    leaving = [journey.running.pop() for _ in range(4)]
                    for process in leaving:
                        process.ask_to_end()
                    assert {await process.ended() for process in leaving} == {0}
            journey.replace_oldest()
        await journey.finish()

        assert await journey.tables() == EXPECTED
