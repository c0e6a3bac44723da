"""The whole way of the flights on three nodes, while workers and a node die."""

import asyncio
import os
import re
import signal

import pytest
from confluent_kafka import ElectionType, TopicPartition
from confluent_kafka.admin import NewTopic

import acemq
from acemq import Topology
from acemq.engine.connection import runtime_of
from acemq.ops.setup.doctor import run_checks
from tests.crash.conftest import workers as workers
from tests.crash.journey import EXPECTED, FLIGHTS, PATIENCE_SECONDS, journey_on
from tests.services.kafka import ADMIN
from tests.stores.places import url_for
from tests.support.waiting import LIMIT, until, until_async
from tests.transports.kafka.client import SECONDS, Inbox, OtherProgram, results

KILLS = 20
SESSION_SECONDS = 6


def leader_of_the_ledger(cluster):
    found = OtherProgram(cluster.address, "").admin.list_topics(timeout=SECONDS).topics
    assert {len(each.replicas) for topic in found.values() for each in topic.partitions.values()} == {3}
    return cluster.nodes[found["flights.ledger"].partitions[0].leader]


@pytest.mark.full
@pytest.mark.timeout(600)
async def test_a_queue_is_read_while_the_coordinator_of_its_group_dies_and_returns(kafka_cluster):
    other, inbox = OtherProgram(kafka_cluster.address, ""), Inbox()
    async with acemq.connect(kafka_cluster.url) as mq:
        await mq.declare(Topology().queue("orders", partitions=3))
        await mq.send("orders", 1)
        async with mq.consume("orders", int, inbox.handle):
            await inbox.has(1)
            coordinator = other.group("orders").coordinator.id
        kafka_cluster.nodes[coordinator].kill()
        try:
            await mq.send_many("orders", range(2, 30), timeout=LIMIT)
            async with mq.consume("orders", int, inbox.handle):
                await inbox.has(29)
        finally:
            await asyncio.to_thread(kafka_cluster.start)

        async def has_returned():
            assert (await mq.depth("orders")).ready == 0
            fresh = OtherProgram(kafka_cluster.address, "")
            fresh.admin.elect_leaders(ElectionType.PREFERRED).result(SECONDS)
            offsets = fresh.admin.list_topics(timeout=SECONDS).topics["__consumer_offsets"]
            return coordinator in {each.leader for each in offsets.partitions.values()}

        await until_async(has_returned, within=120)
        assert (await mq.depth("orders")).ready == 0  # This first asks the node that is no longer in charge.
    assert sorted(inbox.payloads) == [*range(1, 30)]


@pytest.mark.full
@pytest.mark.timeout(600)
async def test_offsets_are_known_after_a_leader_has_moved_between_live_nodes(kafka_cluster):
    def leaders():
        topic = OtherProgram(kafka_cluster.address, "").admin.list_topics("moving", timeout=SECONDS).topics["moving"]
        return {each.leader for each in topic.partitions.values()}

    async def has_returned():
        other.admin.elect_leaders(ElectionType.PREFERRED, [TopicPartition(*each) for each in moving]).result(SECONDS)
        return leaders() == {0, 1, 2}

    moving = [("moving", number) for number in range(3)]
    async with acemq.connect(kafka_cluster.url) as mq:
        await mq.declare(Topology().queue("moving", partitions=3))
        await mq.send_many("moving", range(9))
    kafka_cluster.nodes[0].kill()
    try:
        await until(lambda: leaders() == {1, 2}, within=120)
    finally:
        await asyncio.to_thread(kafka_cluster.start)
    other = OtherProgram(kafka_cluster.address, "")
    async with acemq.connect(kafka_cluster.url) as mq:
        admin = runtime_of(mq).transport._parts.admin
        assert sum((await admin.ends(moving)).values()) == 9
        await until_async(has_returned, within=120)
        assert sum((await admin.ends(moving)).values()) == 9  # The client still has the epoch of the last leader.


@pytest.mark.full
async def test_the_doctor_warns_of_a_topic_that_confirms_what_one_node_has(kafka_cluster):
    url = f"{kafka_cluster.url}?prefix=doctor.&partitions=1"
    async with acemq.connect(url) as mq:
        await mq.declare(Topology().queue("safe").queue("risky", native={"kafka": {"min.insync.replicas": 1}}))
    report = await run_checks(url, within=LIMIT)
    (warning,) = (each.detail for each in report.checks if each.verdict != "ok")
    assert warning.startswith("doctor.risky: min.insync.replicas=1")


@pytest.mark.full
@pytest.mark.timeout(1800)
async def test_the_tables_equal_those_of_a_calm_run(kafka_cluster, workers, request, tmp_path):
    url = f"{kafka_cluster.url}?session_timeout={SESSION_SECONDS}"
    database = url_for("postgresql", request, tmp_path)

    async def until_members(count):
        async def has_them():
            await asyncio.sleep(0.5)
            return (await mq.depth("flights.ledger.0")).consumers == count

        for process in journey.running:
            await process.ready(within=PATIENCE_SECONDS)
        await until_async(has_them, within=PATIENCE_SECONDS)

    async with journey_on(url, database, workers, flights=()) as journey, acemq.connect(url) as mq:
        await until_members(2)
        for kill in range(KILLS):
            # Each round has its own flights, so that its fault meets work on a fast machine, too.
            await journey.send(FLIGHTS[kill::KILLS], 2)
            await journey.until_written((kill + 0.1) / KILLS)
            match kill:
                case 0:
                    os.kill(journey.running[0].pid, signal.SIGSTOP)
                    await until_members(1)
                    os.kill(journey.running[0].pid, signal.SIGCONT)
                    await until_members(2)
                    journey.running.reverse()  # It must go on with its work, so the other one is killed.
                case 6:
                    leader_of_the_ledger(kafka_cluster).kill()
                case 9:
                    await asyncio.to_thread(kafka_cluster.start)
                case 12:
                    for _ in range(3):
                        journey.start_process()
                    await until_members(5)
                case 16:
                    await until_members(5)
                    leaving = [journey.running.pop() for _ in range(4)]
                    for process in leaving:
                        process.ask_to_end()
                    assert {await process.ended(within=PATIENCE_SECONDS) for process in leaving} == {0}
                    await until_members(1)
            journey.replace_oldest()
        await journey.finish()

        assert await journey.tables() == EXPECTED


@pytest.mark.full
@pytest.mark.timeout(600)
async def test_a_partition_whose_leader_cannot_be_reached_is_named(kafka_cluster, caplog):
    """One node comes back with an address that leads nowhere, and stays the leader."""
    other, inbox = OtherProgram(kafka_cluster.address, "astray."), Inbox()

    async with acemq.connect(f"{kafka_cluster.nodes[0].url_of(ADMIN)}?prefix=astray.") as mq:
        await mq.declare(Topology().queue("first", partitions=1))
        topology = other.admin.list_topics(timeout=SECONDS).topics["astray.acemq.topology"]
        other.commit("orders", "first", 0)
        number = min({0, 1, 2} - {topology.partitions[0].leader, other.group("orders").coordinator.id})
        results(other.admin.create_topics([NewTopic("astray.orders", 1, replica_assignment=[[number]])]))
        await until(lambda: "orders" in other.topics())
        await mq.declare(Topology().queue("orders"))
        await mq.consume("orders", int, inbox.handle)
        await mq.send("orders", 1)
        await inbox.has(1)
        node = kafka_cluster.nodes[number]
        file = node.home / "server.properties"
        settings = file.read_text()
        advertised = re.search(r"advertised.listeners=.*", settings)[0]
        file.write_text(f"{settings}{advertised.replace(str(node.ports['SASL']), str(node.dead_port))}\n")
        try:
            await asyncio.to_thread(node.restart)
            text = f"partition 0 of topic 'astray.orders'.* because the leader 127.0.0.1:{node.dead_port} does not"
            await until(lambda: re.search(text, caplog.text), within=120)
            assert re.search(text, mq.state.recent_loss)
            with pytest.raises(acemq.AcemqError):  # An unknown depth is not 0.
                await mq.depth("orders")
        finally:
            file.write_text(settings)
            await asyncio.to_thread(node.restart)
        await until(lambda: mq.state.recent_loss is None, within=120)
