"""A client certificate is renewed while its service runs."""

import asyncio
import logging
from contextlib import suppress
from itertools import count

import pytest
import trustme
from confluent_kafka.admin import NewTopic

import acemq
from acemq import AcemqError
from tests.services.kafka import ADMIN, PASSWORD, KafkaCluster
from tests.support.waiting import until, until_async
from tests.transports.kafka.client import Inbox, OtherProgram, results

pytestmark = [pytest.mark.full, pytest.mark.timeout(600)]


def certificate_of(authority):
    return authority.issue_cert("shop.test").private_key_and_cert_chain_pem.bytes()


async def test_a_node_that_refuses_the_old_certificate_gets_the_new_one(tmp_path, caplog):
    caplog.set_level(logging.INFO, "acemq.kafka")
    old, new, cluster, inbox = trustme.CA(), trustme.CA(), KafkaCluster(), Inbox()
    own, trusted = tmp_path / "own.pem", tmp_path / "nodes.pem"
    own.write_bytes(certificate_of(old))
    trusted.write_bytes(b"".join((node.home / "ca.pem").read_bytes() for node in cluster.nodes))
    for node in cluster.nodes:
        (node.home / "ca.pem").write_bytes(old.cert_pem.bytes() + new.cert_pem.bytes())
    hosts = ",".join(f"127.0.0.1:{node.ports['STRICT']}" for node in cluster.nodes)
    url = f"kafkas://{ADMIN}:{PASSWORD}@{hosts}?sasl=scram-sha-256&tls_ca_file={trusted}&tls_cert_file={own}"

    async def send_to_a_healthy_node():
        for number in count():
            await mq.send("audit", number, timeout=60)

    async def is_sent():
        with suppress(AcemqError):
            return await mq.send("payments", 2, timeout=5)

    with cluster:
        other, restarted = OtherProgram(cluster.address, ""), cluster.nodes[2]
        places, alone = {"audit": 0, "payments": 2}, {"min.insync.replicas": "1"}
        topics = [NewTopic(name, 1, replica_assignment=[[node]], config=alone) for name, node in places.items()]
        results(other.admin.create_topics(topics))
        async with acemq.connect(url) as mq:
            await mq.declare(acemq.Topology().queue("audit", partitions=1).queue("payments", partitions=1))
            async with mq.consume("payments", int, inbox.handle), asyncio.TaskGroup() as tasks:
                await mq.send("payments", 1, timeout=60)
                await inbox.has(1)
                sending = tasks.create_task(send_to_a_healthy_node())

                renewed = certificate_of(new)
                own.write_bytes(renewed[: len(renewed) // 2])
                await asyncio.to_thread(restarted.stop)
                (restarted.home / "ca.pem").write_bytes(new.cert_pem.bytes())
                await asyncio.to_thread(restarted.start)
                assert "certificates were renewed" not in caplog.text

                own.write_bytes(renewed)
                await until_async(is_sent, within=120)
                await until(lambda: 2 in inbox.payloads, within=120)
                sending.cancel()
        audited = [int(each.value()) for each in other.read("audit")]
    assert audited == [*range(len(audited))]
